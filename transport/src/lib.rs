//! A full mesh of encrypted links between the members of a group.
//!
//! This crate is internal to Folkmoot, and may change with any release. Programs use the crate `folkmoot`.
//!
//! A member listens, dials its seeds and every member that it hears of, and keeps exactly one link to each. A link
//! counts only while it works both ways: a fault in one direction takes it down at both ends.
//!
//! A peer is *reachable* if a path of links leads to it ([`overlay`]). All members agree on who is reachable, whichever
//! links are broken. Neighbours relay the frames of peers that have no link to each other. The layers above get frames,
//! [`Event::Reachable`], [`Event::Unreachable`] with a reason, and [`Event::Path`] when a path changes. Their own
//! messages are bytes. These arrive at most once, and in order per pair while the path stays the same.
//!
//! This crate knows no chat command, no leader and no member list. It repairs no loss, because the layers above must do
//! so anyway. It never waits for a slow peer: a queue has a bound, and a link that is stuck for the timeout goes down.
//! It never allocates by a length that a stranger claims, and no input from the network makes it panic.
//!
//! # Terms
//!
//! - A *link* is the one encrypted TCP connection between two peers, which are then *neighbours*.
//! - A *link state* is a peer's list of its neighbours.
//! - A *run* is one life of a peer's process.
//!
//! # Where to read
//!
//! - **The interface:** `mesh` has [`Mesh`], with `config`, `event` and `error`. `shared` is the state behind it.
//! - **A message's way to the socket:** `mesh` takes it, `connection` picks the link, and `link` puts it into its
//!   `queue`. The writer in `link` takes it from there to `record_writer`, which encrypts it and writes it to the
//!   socket. `frame`, `chunks` and `batch` pack messages, and `congestion` tells senders to pause.
//! - **Its way back:** `reader` decrypts it, `connection` delivers or forwards it, and `events` hands it to the
//!   application. `relay` has the header of a message that travels through other peers.
//! - **Heartbeats and their timeout:** `supervisor` pings the links and takes down the silent ones. `heartbeat` works
//!   out the interval and the timeout, which `config` sets to 250 ms and 1 s by default. `overlay::Liveness` judges the
//!   answers.
//! - **Making a link:** `dial` or `accept`, then `handshake`, which sends the messages of `control` over a `wire`. Then
//!   `shared` starts the link. `probe` makes a handshake without a link.
//! - **Who gets in:** `handshake_filter` checks the secret, `tickets` the one-time invitations, `versions` the release,
//!   and `local` and `certificates` the identities. `strangers` bounds the connections that wait, and `renewal`
//!   replaces links when the secret changes.
//! - **The machine:** [`runtime`] has tasks, timers and sockets, with `signal` and `lock` beside it. [`clock`],
//!   `addresses` and `platform` ask the operating system. `tcp` serves clients that are no peers.
//! - **Records:** `meter` counts the traffic, and `connection_log` logs the fate of each connection.
//!
//! # Example
//!
//! ```
//! use futures::StreamExt;
//! use transport::{Class, Config, Event, Mesh};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! transport::runtime::block_on(async {
//!     let (alice, _alices_events) = Mesh::listen(Config::new("alice")).await?;
//!     let (bob, mut bobs_events) = Mesh::listen(Config::new("bob")).await?;
//!     alice.add_seed(bob.me().address.clone());
//!     while let Some(event) = bobs_events.next().await {
//!         match event {
//!             Event::Reachable { peer, .. } => bob.send(peer.id, Class::Bulk, b"hello, alice")?,
//!             other => panic!("{other:?}"),
//!         }
//!         break;
//!     }
//!     # Ok(())
//! })
//! # }
//! ```

mod accept;
mod addresses;
mod batch;
mod certificates;
mod chunks;
pub mod clock;
mod config;
mod congestion;
mod connection;
mod connection_log;
mod control;
mod dial;
mod error;
mod event;
mod events;
mod frame;
#[cfg(any(test, fuzzing))]
pub mod fuzz;
mod handshake;
mod handshake_filter;
mod heartbeat;
mod keys;
mod link;
mod local;
mod lock;
mod mesh;
mod meter;
mod platform;
mod probe;
mod queue;
mod reader;
mod record_writer;
mod relay;
mod renewal;
mod rolls;
pub mod runtime;
mod shared;
mod signal;
mod strangers;
mod supervisor;
mod tcp;
mod tickets;
mod versions;
mod wire;

pub use crate::addresses::interface_addresses;
pub use crate::batch::Batch;
pub use crate::config::Config;
pub use crate::connection_log::{CONNECTIONS, OtherEnd};
pub use crate::error::{ConfigError, ListenError, SendError};
pub use crate::event::Event;
pub use crate::events::Events;
pub use crate::frame::PIECE_BYTES;
pub use crate::keys::KeptRoll;
pub use crate::link::MAX_URGENT_BYTES;
pub use crate::mesh::{LinkStatus, Mesh};
pub use crate::meter::Traffic;
pub use crate::probe::{probe, redeem};
pub use crate::strangers::{Source, Strangers, oldest_of_crowd};
pub use crate::tcp::{PlainListener, PlainStream, next_connection};
pub use crate::tickets::{Ticket, TicketState};
pub use ::overlay::{Address, Class, DialError, DialFailure, Incarnation, PeerId, PeerInfo, Refusal, Unreachable};
