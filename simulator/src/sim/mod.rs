//! Whole groups in one process, on a simulated clock and network, replayed exactly from a seed.
//!
//! Each process runs the production overlay and dialler ([`overlay`]) and the production [`member::Member`], which is
//! the group with all its layers. Connections, disks and clocks are simulated. Nothing here sleeps, depends on the real time or
//! draws a number that does not follow from the seed, so the same seed and schedule give the same [`Trace`].
//!
//! A schedule is data: [`Rule`]s say what happens to traffic, and [`Act`]s what happens to processes. The
//! [invariants](crate::invariants) are checked after every step. The first violation ends the run with its seed and the
//! tail of the trace.
//!
//! ```
//! use std::time::Duration;
//!
//! use simulator::sim::World;
//!
//! let mut world = World::new(1);
//! let hosts = world.group_of(5);
//! world.crash(hosts[0]);
//! let took = world.settle().expect("the group agrees on its oldest member");
//! assert!(took < Duration::from_secs(1));
//! assert_eq!(world.leader(), Some(hosts[1]));
//! ```
//!
//! A [`World`] owns these parts and routes `event`s between them:
//!
//! | part | owns |
//! | --- | --- |
//! | `scheduler` | the clock, the event queue and the random numbers |
//! | `network` | addresses, latency, fault rules, connections and their health |
//! | `disks` | durable state and pending disk jobs |
//! | `processes` | the hosts, and the memory of the process on each |
//! | `mutations` | injected bugs and the hostile member |
//! | `observer` | the trace and the invariants |
//!
//! For each event, a `driver` borrows the parts and runs one process. A `client` gives that process commands. `plan`
//! holds schedules, and `scale` measures large groups.

mod client;
mod disks;
mod driver;
mod event;
mod ids;
mod mutations;
mod network;
mod observer;
mod payload;
mod plan;
mod processes;
mod scale;
mod scheduler;
mod state;
mod timing;
mod world;

pub use self::ids::{Access, HostId};
pub use self::mutations::Mutation;
pub use self::network::{Counters, Latency};
pub use self::observer::Trace;
pub use self::plan::{Act, Chat, Identity, Load, Plan, Rule, Start, Verdict, Who, Whom};
pub use self::scale::{Messages, Scale};
pub use self::timing::{HEARTBEAT, TIMEOUT};
pub use self::world::World;
pub use self::world::damage::{DiskImage, Evidence};
pub use self::world::histories::Backup;
pub use crate::workload::{Health, Probe, Program, Workload};
