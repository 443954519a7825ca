//! A bully election among the peers that can reach each other.
//!
//! This crate reads no clock, opens no socket, starts no task, draws no random number and keeps nothing on disk. It
//! knows peers only by their ids. The application reports the reachable peers, the members and the messages. The crate
//! never makes two leaders of one epoch, and never goes back to an older epoch. It does not promise that no two peers
//! *believe* at one instant that they lead. No algorithm could.
//!
//! # Where to read
//!
//! - **The rule:** `bully` decides who claims the lead and who waits, by the order in `rank`. `preemption` and
//!   `backoff` delay a peer that outranks its leader, and `willingness` lets the application hold a peer back.
//! - **One peer:** `machine` has [`Bully`], which takes the inputs. It keeps what it knows of the others in `view`, and
//!   its role in `leadership` and `state`.
//! - **What goes in and out:** `message`, `epoch` and `event`. `config` has the heartbeat's interval and its timeout.
//!
//! # Overview
//!
//! The [`Rank`] orders the members: by priority, then by the length of their membership. The highest-ranked reachable
//! member should lead. A claim raises the [`Epoch`], which all messages of a leader carry. A receiver ignores a message
//! with an older epoch than its own, and answers with the newer one.
//!
//! A leader that **dies** becomes unreachable for everybody at once. The highest-ranked of the others claims without
//! asking: one message to each, one delay. If it does not claim, the others notice after an answer timeout and go on
//! without it.
//!
//! A leader that is only **silent** may be well, and the peer that misses it may be slow. So the seven highest-ranked
//! peers ask each other first. They act only if most of them miss the leader too. For the same reason, a process that
//! was **stopped** trusts nothing that it knew. When it wakes up, it stops leading and asks.
//!
//! After a partition heals, **two leaders meet**. The one with the heavier side stays, under an epoch above both.
//!
//! A member of **higher rank** than the leader does not take the lead at once. It catches up with the history and waits
//! for a while, longer after each recent fall. Then it asks, and the leader yields to it. A leader that **leaves**, or
//! whose disk hangs, yields by itself. A peer that cannot lead passes its turn on, and so does one that is not
//! [willing](Willingness).
//!
//! So each stable component soon follows its highest-ranked member that is fit and caught up. This takes
//! `timeout + heartbeat + 3 * answer_timeout + hold`, and nothing changes afterwards. An election costs n - 1 messages,
//! and at most 2 * 7 * 6 more if peers have to ask. The order is García-Molina's bully algorithm (*Elections in a
//! Distributed Computing System*, 1982). The questions follow the spirit of Lifeguard, and the self-suspicion that of
//! Redis Sentinel's tilt mode.
//!
//! # Driving it
//!
//! The application passes one input at a time, each with the present time, which never goes back. After each input it
//! calls, in this order:
//!
//! 1. [`Bully::poll_transmit`] until it is empty: send each message, or drop it if its receiver is unreachable;
//! 2. [`Bully::poll_event`] until it is empty: note or report the leader;
//! 3. [`Bully::poll_timeout`]: wait for that instant or for the next input, whichever is first.
//!
//! At that instant it calls [`Bully::handle_timeout`]; an early call changes nothing. If a timer and other input both
//! wait, the timer goes first: after a pause of the process all other input is old news.
//!
//! Reachability should be an equivalence, as the crate `overlay` makes it: if A reaches B and B reaches C, then A
//! reaches C. Each peer may learn of a change at its own moment. The application reports a peer as reachable before it
//! passes on the peer's messages: no peer follows an unreachable leader.
//!
//! ```
//! # #![allow(clippy::disallowed_methods)]
//! use election::{Bully, Config, Rank};
//! use std::time::Instant;
//!
//! let now = Instant::now();
//! let names = ["alice", "bob", "carol"];
//! let members: Vec<_> = (0..).zip(names).map(|(seniority, peer)| Rank { priority: 0, seniority, peer }).collect();
//! let mut peers = names.map(|name| Bully::new(name, Config::default(), now));
//!
//! // Alice founds the group and leads it. The others join.
//! peers[0].handle_founded(members[0], now);
//! let epoch = peers[0].epoch();
//! (1..3).for_each(|at| peers[at].handle_admitted(members[at], epoch, now));
//! for (at, peer) in peers.iter_mut().enumerate() {
//!     peer.handle_members(&members, now);
//!     names.iter().filter(|name| **name != names[at]).for_each(|name| peer.handle_reachable(*name, now));
//!     peer.handle_caught_up(true, now);
//! }
//! deliver(&mut peers, &names, now);
//! assert!(peers.iter().all(|peer| peer.leader() == Some("alice")));
//!
//! // Alice's process ends: the next in rank leads.
//! (1..3).for_each(|at| peers[at].handle_unreachable("alice", now));
//! deliver(&mut peers, &names, now);
//! assert!(peers[1..].iter().all(|peer| peer.leader() == Some("bob")));
//!
//! fn deliver(peers: &mut [Bully<&'static str>], names: &[&'static str], now: Instant) {
//!     while let Some((from, sent)) = peers.iter_mut().zip(names).find_map(|(peer, name)| Some((*name, peer.poll_transmit()?))) {
//!         let to = names.iter().position(|name| *name == sent.to).unwrap();
//!         peers[to].handle_message(from, sent.message, now);
//!     }
//! }
//! ```

mod backoff;
mod bully;
mod config;
mod epoch;
mod event;
mod leadership;
mod machine;
mod message;
mod preemption;
mod rank;
mod state;
mod view;
mod willingness;

#[doc(hidden)]
pub use backoff::Backoff;
pub use config::Config;
pub use epoch::Epoch;
pub use event::{Event, Reason, Transmit};
pub use machine::Bully;
pub use message::Message;
pub use rank::Rank;
pub use willingness::Willingness;
