//! What programs and people ask of a member, whichever history it is in.

use rand::RngExt as _;
use rand::rngs::SmallRng;
use services::keyspace::{Condition, Operation, Query};
use services::locks::{LockOptions, Request};
use simulator::sim::{HostId, World};

use super::write;
use crate::erasure::Writers;
use crate::locks::{create, session};
use crate::services::{SECOND, STEP};

/// The clients of all members. They use few names, so that the histories conflict.
#[derive(Default)]
pub(super) struct Clients {
    sessions: u64,
    /// The people who write secrets, if the plan is about erasing.
    pub(super) writers: Option<Writers>,
}

impl Clients {
    /// Makes one random request.
    pub(super) fn act(&mut self, world: &mut World, host: HostId, dice: &mut SmallRng) {
        if let Some(writers) = &mut self.writers
            && dice.random_bool(0.8)
        {
            return writers.act(world, host, dice);
        }
        let name = ["a", "b"][dice.random_range(0..2)];
        match dice.random_range(0..12) {
            0..=2 => _ = world.say(host, 1),
            3 => world.claim(host, &format!("key {}", dice.random_range(0..6))),
            4..=7 if world.workload(host).has_keyspace => self.use_keyspace(world, host, name, dice),
            4 => world.read(host),
            _ => write(world, host, name, dice.random()),
        }
    }

    fn use_keyspace(&mut self, world: &mut World, host: HostId, name: &str, dice: &mut SmallRng) {
        let ttl = SECOND * dice.random_range(1..5);
        let request = match dice.random_range(0..7) {
            0 | 1 => {
                let mut options = LockOptions::default();
                options.ttl = ttl;
                options.waits = dice.random();
                return world.lock(host, name, options, STEP * dice.random_range(0..80));
            }
            2 => {
                self.sessions += 1;
                create(self.sessions, ttl)
            }
            3 => Request::Renew(session(self.sessions)),
            4 => {
                let value = dice.random::<u64>().to_string().into();
                let condition = Condition::Acquire(session(self.sessions));
                Request::Write(Operation::Put { key: "held".into(), value, flags: 0, condition })
            }
            5 => Request::Write(Operation::Delete(name.into(), None)),
            _ => Request::Read(Query::Key(name.into())),
        };
        world.ask_keyspace(host, request);
    }
}
