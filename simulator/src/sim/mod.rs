//! Whole groups in one process, on a simulated clock and network, replayed exactly from a seed.
//!
//! Each peer is the production overlay and dialler ([`overlay`]) and the production mind ([`group`]), with election and
//! history in it, driven as the driver drives them. What stands in for something else is the network: TCP connections
//! ([`World::rule`] says what befalls them), and the two timers. Nothing here sleeps, reads a clock or draws a number
//! that does not follow from the seed: the same seed and the same schedule give the same [`Trace`].
//!
//! A schedule is data: [`Rule`]s say what becomes of what one place sends to another, [`Act`]s what happens to
//! processes. After every step the [invariants](crate::invariants) are looked at; the first that does not hold ends the
//! run with its seed and the last lines of the trace.
//!
//! ```
//! use std::time::Duration;
//!
//! use simulator::sim::World;
//!
//! let mut world = World::new(1);
//! let places = world.group_of(5);
//! world.crash(places[0]);
//! let took = world.settle().expect("the group agrees on its oldest member");
//! assert!(took < Duration::from_secs(1));
//! assert_eq!(world.leader(), Some(places[1]));
//! ```
//!
//! The files: `world` the clock and the queue of what happens next; `process` and `peer` one process, with what it
//! wants done; `life` how it starts and ends; `owners` and `asking` what owners do, `users` what users of gateways do;
//! `network`, `delivery`, `health` what becomes of what is sent and of links; `connections` how a connection comes to
//! be a link; `disk` what survives a process; `act` and `rules` schedules, `plan` random ones, with what `stories`
//! tells; `checks` what must hold, `views` what there is to see, `trace` what happened; `mutation` rules switched off
//! by a wrapper, to show that it is noticed; `hostile` and `troubled` a member that sends anything; `scale` large
//! groups; `services` fixed voters, jobs and replicated state.

mod act;
mod acting;
mod addresses;
mod application;
mod asking;
mod checks;
mod clock;
mod connections;
mod delivery;
mod disk;
mod disks;
mod health;
mod hostile;
mod life;
mod link;
mod mutating;
mod mutation;
mod network;
mod owners;
mod peer;
mod plan;
mod process;
mod rules;
mod scale;
mod services;
mod state;
mod stories;
mod trace;
mod troubled;
mod users;
mod views;
mod world;

use std::fmt;
use std::ops::Range;
use std::time::Duration;

use overlay::Address;

pub use self::act::{Act, Identity, Start, Whom};
pub use self::mutation::Mutation;
pub use self::plan::Plan;
pub use self::rules::{Rule, Verdict, Who};
pub use self::scale::{Messages, Scale};
pub use self::trace::Trace;
pub use self::world::{Counters, Weather, World};

/// The interval at which links and leaders prove that they live.
pub const HEARTBEAT: Duration = Duration::from_millis(250);

/// The time for which a link or a leader may be silent.
pub const TIMEOUT: Duration = Duration::from_secs(1);

/// The delay after which a process looks at a timer that is due.
const LATE: Range<Duration> = Duration::ZERO..Duration::from_millis(3);

/// A place at which a process runs: a machine with an address. Faults of the network befall places; processes come and
/// go there.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Place(u16);

impl Place {
    /// The place of a number.
    pub fn at(index: usize) -> Self {
        Self(u16::try_from(index).expect("far fewer places than ports"))
    }

    /// Its number.
    pub fn index(self) -> usize {
        usize::from(self.0)
    }

    /// The place at an address: each has a port of its own.
    fn of(address: &Address) -> Self {
        Self(address.host_and_port().1 - 1)
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "p{}", self.0)
    }
}
