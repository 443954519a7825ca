//! People who write secrets, and take them back.

use history::MessageId;
use rand::RngExt as _;
use rand::rngs::SmallRng;
use simulator::sim::{HostId, World};

use crate::alerts::pick;

/// The number of latest messages that half of all retractions and edits are about. They may not be confirmed yet.
const RECENT: usize = 2;

/// The people at all members.
#[derive(Default)]
pub(crate) struct Writers {
    /// The original messages, each with the host through which it was sent.
    written: Vec<(HostId, MessageId)>,
}

impl Writers {
    /// Does something random at a host. An edit is made where the message was written.
    pub(crate) fn act(&mut self, world: &mut World, host: HostId, dice: &mut SmallRng) {
        match dice.random_range(0..14) {
            0 => _ = world.set_secret_topic(host, None),
            1 => _ = world.set_secret_topic(host, Some("db")),
            2..=4 if !self.written.is_empty() => {
                let (author, id) = self.pick_message(dice);
                world.retract_secret(if dice.random() { author } else { host }, id);
            }
            5 | 6 if !self.written.is_empty() => {
                let (author, id) = self.pick_message(dice);
                world.edit_secret(author, id);
            }
            7 => {
                let other = pick(&[world.running(), vec![host]].concat(), dice);
                self.written.extend(world.say_secret_twice(host, other).map(|id| (host, id)));
            }
            _ => self.written.extend(world.say_secret(host).map(|id| (host, id))),
        }
    }

    fn pick_message(&self, dice: &mut SmallRng) -> (HostId, MessageId) {
        let first = if dice.random() { self.written.len().saturating_sub(RECENT) } else { 0 };
        pick(&self.written[first..], dice)
    }
}
