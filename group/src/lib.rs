//! The state machine of one group member: election, membership, chat history and requests. No I/O.
//!
//! This crate is internal to Folkmoot, and may change with any release. Programs use the crate `folkmoot`.
//!
//! The crate `folkmoot` drives a [`Group`] with sockets and timers, and the simulator drives it without them.
//!
//! # Where to read
//!
//! - **One member:** `group` has [`Group`], which takes the inputs. The top of `group.rs` has a map of its parts. The
//!   rules of the election and of the log are in the crates `election` and `history`.
//! - **Between members:** `message` has the messages, and `envelope` those that were added after the protocol was
//!   frozen. `body` has the bodies of the log's records, and `private_line` a private message.
//! - **Who is in the group:** `roster` lists everybody, `presence` knows who is here, and `register` who was removed.
//!   `name` and `key` say when two names are the same, and `kinship` whether a peer is of a remembered group.
//! - **What follows from the log:** `fold` derives it, with `proposals` and the record of `leaders`.
//! - **Services:** `lease` has the leader's permission to work. `service` has fixed voters, jobs that run once and
//!   replicated state, and `awaited` names the voters for whom a group waits.
//! - **Who can lead:** `fitness` judges a member, `condition` is what it tells the others about itself, and `delay`
//!   says why it does not take the lead yet.
//! - **For the application:** `event`, `news`, `report`, `reply`, `fence` and `error` are what it gets, and `limits` and
//!   `text` bound what it gives. `pattern`, `words` and `filter` serve searches, and `calc` does the arithmetic of a
//!   request.
//! - **Layers above:** they plug in at `layer`, and `tags` lists the tags of their envelopes. `rpc` pairs their
//!   requests to other members with the answers, and `record` has the rows that they keep on the disk.
//!
//! # Terms
//!
//! These words have a meaning of their own throughout the crate. `docs/glossary.md` has those that users see.
//!
//! - The *roster* is the leader's list of everybody in the group. Its *register* holds the decisions to *bar* a removed
//!   peer or to let it back in. A *partner* is a peer that is both reachable and in the roster. Only partners take part
//!   in elections and receive new records.
//! - A *user* is anybody in the chat, and takes part through a member, their *home*. Each member is the home of its own
//!   user, and of the clients of its *gateway*, a port for people who run no member.
//! - A *run* is one lifetime of a member's process. The *rank* by which the election prefers members is their priority,
//!   and then their order of joining.
//! - A *record* is a log entry that an author has sent, such as a chat message or a vote on a proposal. It waits in the
//!   *pool* until it is *confirmed*, or *decided*, which both mean committed. A *note* is an entry of the leader's own.
//! - The *history* is the replicated log together with the pool. The log can branch, and each branch is called a
//!   history too. A second one begins if members found a group apart, or with a *takeover*, the decision to go on
//!   without lost voters. When two meet, one gives way.
//! - A group with *fixed voters* was founded with `--voters`, and is identified by its initial configuration. It has a
//!   set number of *seats* for voters. A *spare* is a member that could take one, and an *observer* never does.
//! - A group's *level* is the version of the rules by which its members read the log.
//! - The application holds a *guard* for as long as it works under the leader's lease.
//!
//! # Driving it
//!
//! The driver passes in one input at a time, each with the present moment; [`Now::instant`] never goes back. Some
//! inputs come from the network: the reachable peers and their frames ([`Group::handle_reachable`],
//! [`Group::handle_frames`], ...). The others are commands of the application ([`Group::say`], [`Group::leave`], ...).
//! After each input, the driver:
//!
//! 1. calls [`Group::poll_output`] until it returns `None`, and does what each [`Output`] says. Before each output,
//!    and after the last, it takes all of [`Group::poll_layer_input`];
//! 2. calls [`Group::poll_timeout`], and waits for that instant or the next input, whichever is first. At that instant
//!    it calls [`Group::handle_timeout`].
//!
//! If a timer and other input are both due, the timer goes first: after a pause of the process, all other input is old.
//! Reachability should be an equivalence relation, as [`overlay`] makes it. The group ignores the frames of unreachable
//! peers.
//!
//! This crate reads no clock, opens no socket and starts no task: the same inputs lead to the same outputs.
//!
//! # Example
//!
//! A chat of three without a socket: the example delivers every message at once.
//!
//! ```
//! # #![allow(clippy::disallowed_methods)]
//! use std::time::{Duration, Instant, SystemTime};
//!
//! use group::{Event, Group, Memory, Now, Output, Settings};
//! use overlay::{Incarnation, PeerId, PeerInfo};
//!
//! let names = ["alice", "bob", "carol"];
//! let peers = names.map(|name| {
//!     let id = PeerId::random();
//!     let address = format!("{name}:8000").parse().unwrap();
//!     PeerInfo { id, incarnation: Incarnation::only(id), name: name.into(), address, priority: 0 }
//! });
//! let mut now = Now { instant: Instant::now(), wall: SystemTime::now().into() };
//! let mut groups = peers.clone().map(|me| {
//!     // Alice founds the group, the others join through her.
//!     let seeds = if me.name == "alice" { Vec::new() } else { vec![peers[0].address.clone()] };
//!     let settings = Settings {
//!         name: me.name.parse().unwrap(),
//!         me,
//!         seeds,
//!         fallbacks: Vec::new(),
//!         join_timeout: Duration::from_secs(10),
//!         heartbeat: Duration::from_millis(250),
//!         timeout: Duration::from_secs(1),
//!         seed: 1,
//!         memory: Memory::default(),
//!         disk: None,
//!     };
//!     Group::new(settings, now)
//! });
//! for (at, group) in groups.iter_mut().enumerate() {
//!     peers.iter().filter(|peer| peer.id != peers[at].id).for_each(|peer| group.handle_reachable(peer.clone(), true, now));
//! }
//!
//! let mut heard = Vec::new();
//! for step in 0..400 {
//!     if step == 200 {
//!         groups[1].say(peers[1].id, "hello, everybody".into(), now).unwrap();
//!     }
//!     now.instant += Duration::from_millis(5);
//!     groups.iter_mut().for_each(|group| group.handle_timeout(now));
//!     while let Some((at, output)) = groups.iter_mut().enumerate().find_map(|(at, group)| Some((at, group.poll_output()?))) {
//!         match output {
//!             Output::Send(to, message) => {
//!                 let frame = message.to_frame().unwrap();
//!                 for (peer, group) in peers.iter().zip(&mut groups).filter(|(peer, _)| to.contains(&peer.id)) {
//!                     group.handle_frames(peers[at].id, vec![frame.clone().into()], now);
//!                 }
//!             }
//!             Output::News(news) => {
//!                 for event in news {
//!                     if let Event::Message(message) = event {
//!                         heard.push((names[at], message.from.to_string()));
//!                     }
//!                 }
//!             }
//!             _ => {}
//!         }
//!     }
//! }
//! heard.sort();
//! assert_eq!(heard, names.map(|name| (name, "bob".to_owned())));
//! assert!(groups.iter().all(|group| group.leader().is_some_and(|leader| leader.id == peers[0].id)));
//! ```

mod awaited;
pub mod body;
mod calc;
#[cfg(test)]
mod clock;
mod condition;
pub mod delay;
mod draft;
mod envelope;
mod error;
mod event;
mod fence;
mod filter;
pub mod fitness;
mod fold;
#[cfg(any(test, fuzzing))]
pub mod fuzz;
mod group;
mod key;
pub mod kinship;
pub mod layer;
mod leaders;
mod lease;
mod limits;
mod message;
mod name;
mod news;
mod pattern;
mod presence;
mod private_line;
mod proposals;
pub mod record;
mod register;
mod reply;
mod report;
mod roster;
pub mod rpc;
pub mod service;
pub mod tags;
pub mod text;
mod timestamp;
mod words;

pub use crate::awaited::{Awaited, AwaitedVoter};
pub use crate::body::{own_entry, user_id};
pub use crate::calc::ExpressionError;
pub use crate::condition::Condition;
pub use crate::draft::Draft;
pub use crate::error::{
    AllowError, AppendError, BacklogFull, CalcError, CastError, Ended, HistoryError, LeaderError, MsgError,
    NameRefusal, ProposeError, RemoveError, RemoveRefusal, RequestError, SayError, ServeError, TakeoverError,
    UserRefusal, VoteError,
};
pub use crate::event::{ByeReason, Entry, Event, Leader, LeftReason, Member, Message, Private, Via};
pub use crate::fence::Fence;
pub use crate::filter::TextFilter;
pub use crate::group::{
    Defects, Direct, Done, Group, HistoryQuery, Listed, Memory, Now, Outgoing, Output, Recovered, Restored, Searchable,
    Selection, Settings, Sizes, Task,
};
pub use crate::group::{Direction, Hole};
pub use crate::lease::Lease;
pub use crate::limits::{
    MAX_CAST_BYTES, MAX_ENTRY_BYTES, MAX_OPEN_PROPOSALS, MAX_REQUEST_BYTES, MAX_REQUEST_NAME_BYTES, MAX_REQUEST_NAMES,
};
pub use crate::message::CAST;
pub use crate::name::{Name, NameError};
pub use crate::news::News;
pub use crate::pattern::Pattern;
pub use crate::proposals::{Proposal, ProposalState};
pub use crate::record::Record;
pub use crate::register::{Barred, FormerRegister, Register};
pub use crate::reply::{Delivery, Line, Members, Page};
pub use crate::report::{Displaced, Report};
pub use crate::timestamp::Timestamp;
pub use crate::words::Words;
