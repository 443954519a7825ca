//! The members of a group as one of them sees them: their identities, links and paths (pure).
//!
//! This crate is internal to Folkmoot, and may change with any release. Programs use the crate `folkmoot`.
//!
//! The crate opens no socket and reads no clock. A transport carries the messages of [`Overlay`] to its neighbours.
//!
//! - [`PeerId`], [`Incarnation`], [`Address`], [`PeerInfo`]: the identity of a peer, and of one run of it
//! - [`Overlay`]: link states, routes, and events for each peer that comes into reach or is lost
//! - [`Liveness`]: proof that a link works both ways
//! - [`Peering`]: the peers to dial, the time of each dial, and the connections that become links
//! - [`encode`] and [`decode`]: values as bytes
//!
//! # Where to read
//!
//! - **Making links:** `peering` decides whom to dial and when, and which connection becomes a link. `refusal` has the
//!   reasons why two peers are not linked.
//! - **Noticing a dead link:** `liveness` numbers the pings and judges their echoes. `adaptive_timeout` says how long a
//!   link may be silent, from its measured round trips.
//! - **Who reaches whom:** `overlay` tells the others of this peer's links, and finds the paths through theirs. `scale`
//!   slows routine traffic down as the group grows.
//! - **What goes in and out:** `peer` has the ids and addresses, and `event` the news for the application. `codec`
//!   turns values into bytes, and `class` says which messages may overtake others.
//! - **Errors:** `error` has those of parsing, and `wording` the names by which error messages refer to settings.
//!
//! # Example
//!
//! Alice and Carol have no link. They reach each other through Bob, until his link to Carol is cut.
//!
//! ```
//! # #![allow(clippy::disallowed_methods)]
//! use std::time::Instant;
//!
//! use overlay::{Incarnation, Overlay, PeerId, PeerInfo, Route, Unreachable};
//!
//! let mut now = Instant::now();
//! let me = |name: &str| {
//!     let id = PeerId::random();
//!     let address = format!("{name}:8000").parse().unwrap();
//!     PeerInfo { id, incarnation: Incarnation::only(id), name: name.into(), address, priority: 0 }
//! };
//! let peers = ["alice", "bob", "carol"].map(me);
//! let [alice, bob, carol] = [0, 1, 2].map(|at| peers[at].id);
//! let mut overlays = peers.clone().map(Overlay::new);
//!
//! for (one, other) in [(0, 1), (1, 2)] {
//!     overlays[one].handle_link_up(&peers[other], now);
//!     overlays[other].handle_link_up(&peers[one], now);
//! }
//! converse(&mut overlays, &peers, &mut now);
//! assert!(matches!(overlays[0].route(carol), Some(Route::Through(neighbour, _)) if neighbour == bob));
//!
//! overlays[1].handle_link_down(carol, Unreachable::Ended, now);
//! overlays[2].handle_link_down(bob, Unreachable::Ended, now);
//! converse(&mut overlays, &peers, &mut now);
//! assert!(!overlays[0].is_reachable(carol) && !overlays[2].is_reachable(alice));
//!
//! /// Delivers what each says to its neighbours, until nobody has anything to say.
//! fn converse(overlays: &mut [Overlay], peers: &[PeerInfo], now: &mut Instant) {
//!     loop {
//!         let said = overlays.iter_mut().zip(peers).find_map(|(overlay, info)| Some((info.id, overlay.poll_transmit()?)));
//!         if let Some((from, (to, message))) = said {
//!             for overlay in overlays.iter_mut().zip(peers).filter(|(_, info)| to.contains(&info.id)).map(|(overlay, _)| overlay) {
//!                 overlay.handle_message(from, message.clone(), *now);
//!             }
//!         } else if let Some(due) = overlays.iter().filter_map(Overlay::gathered_at).min() {
//!             *now = due;
//!             overlays.iter_mut().for_each(|overlay| overlay.handle_timeout(due));
//!         } else {
//!             return;
//!         }
//!     }
//! }
//! ```

mod adaptive_timeout;
mod class;
pub mod codec;
mod error;
mod event;
#[cfg(any(test, fuzzing))]
pub mod fuzz;
mod liveness;
mod overlay;
mod peer;
mod peering;
mod refusal;
mod scale;
pub mod wording;

pub use crate::adaptive_timeout::{AdaptiveTimeout, MAX_TIMEOUT_FACTOR};
pub use crate::class::Class;
pub use crate::codec::{MAX_MESSAGE_BYTES, decode, encode};
pub use crate::error::{AddressError, DecodeError};
pub use crate::event::{Event, Farewell, Unreachable};
pub use crate::liveness::{LinkHealth, Liveness, Ping};
pub use crate::overlay::{Change, LinkState, Message, Overlay, Relay, Route, Verdict, Version};
pub use crate::peer::{Address, Incarnation, MAX_PEER_NAME_BYTES, PeerId, PeerInfo};
pub use crate::peering::{Action, Connection, DialId, LONGEST_REDIAL_PAUSE, Peering};
pub use crate::refusal::{
    DialError, DialFailure, LEVEL_2_VERSION, LEVEL_3_VERSION, LEVEL_4_VERSION, PROTOCOL_VERSION, Refusal,
};
pub use crate::scale::{FANOUT, stretch};
