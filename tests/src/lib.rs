//! Real meshes for tests: `node` processes on loopback, or on a [`Network`] of their own, watched through their JSON.
//!
//! A test starts a [`Cluster`], does something to one of its [`Peer`]s, and waits for what the others report:
//!
//! ```no_run
//! use mesh_tests::Cluster;
//!
//! let mesh = Cluster::of(["alice", "bob", "carol"]);
//! mesh.peer("alice").kill();
//! assert_eq!(mesh.agree().name, "bob");
//! ```
//!
//! The cluster also owns a [`Home`]: a temporary directory for data directories and control sockets, in which shell
//! commands run. [`Cluster::durable`] starts members that use it.
//!
//! These rules hold for every test:
//!
//! - The harness builds the program once, before the first test that runs it ([`program`]).
//! - Each cluster has its own group, so tests run side by side.
//! - Tests wait for events, for [`PATIENCE`] at most unless they name another limit. They do not sleep instead.
//! - A dropped owner ends its process, by its id.
//! - A failed test prints the last reports of each peer.
//!
//! The harness panics where a test would. Its messages name the peer, and the event that did not come.

mod bell;
pub mod browser;
mod cases;
pub mod client;
mod cluster;
mod control;
pub mod desktop;
pub mod doctor;
pub mod fates;
pub mod firefox;
mod heartbeats;
pub mod help;
mod home;
pub mod http;
pub mod kv;
mod launch;
mod network;
mod peer;
pub mod places;
mod polling;
pub mod ports;
mod private;
mod process;
pub mod program;
pub mod script;
mod seed;
mod slow_link;
mod thin_link;
pub mod traces;
pub mod vectors;
mod view;
pub mod votes;
pub mod watch;

pub use bell::{Bell, PATIENCE};
pub use cases::side_by_side;
pub use cluster::{Cluster, Recipe, unique_group};
pub use control::Control;
pub use heartbeats::Heartbeats;
pub use home::Home;
pub use launch::{Launch, Outcome};
pub use network::Network;
pub use peer::{Event, Peer};
pub use private::write_private;
pub use process::Process;
pub use seed::Seed;
pub use slow_link::{Delay, SlowLink};
pub use thin_link::ThinLink;
pub use view::{Seat, View};
