//! Leader election, locks and a group chat inside your program, with no server to run.
//!
//! Every member has a TCP link to every other, and one of them leads. If it dies, the others elect the next.
//!
//! # Work only while leading
//!
//! Run this service as three processes. One of them works, and if it dies or is cut off, another takes over.
//!
//! ```no_run
//! use std::error::Error;
//! use std::time::Duration;
//!
//! use folkmoot::{Config, Ended, Fence, Node};
//!
//! async fn take_turns(node: &Node) -> Result<(), Ended> {
//!     loop {
//!         // Only one member at a time gets past this line.
//!         let guard = node.leading().await?;
//!         let outcome = tokio::select! {
//!             biased; // A lost lease cancels the work, even if that is ready to go on.
//!             () = guard.lost() => continue,
//!             // Each later leader has a greater fencing token.
//!             outcome = work(guard.fence()) => outcome,
//!         };
//!         match outcome {
//!             Err(error) => guard.fail(error),
//!             Ok(()) => {
//!                 drop(guard);
//!                 // Another member gets the lease. If none can take it, this one works again.
//!                 let _ = node.step_down(None).await;
//!             }
//!         }
//!         tokio::time::sleep(Duration::from_secs(1)).await;
//!     }
//! }
//!
//! async fn work(fence: Fence) -> std::io::Result<()> {
//!     loop {
//!         println!("working with the token {fence}");
//!         tokio::time::sleep(Duration::from_secs(1)).await;
//!     }
//! }
//!
//! #[tokio::main(flavor = "current_thread")]
//! async fn main() -> Result<(), Box<dyn Error>> {
//!     // Each process has its own name, port and directory.
//!     let mut config = Config::new("ann".parse()?);
//!     config.port = 9001;
//!     config.data_dir = Some("ann-data".into());
//!     for voter in ["127.0.0.1:9001", "127.0.0.1:9002", "127.0.0.1:9003"] {
//!         config.leaders.push(voter.parse()?);
//!     }
//!     let (node, _) = Node::builder(config).voters(3).start().await?;
//!     tokio::select! {
//!         ended = take_turns(&node) => ended?,
//!         signal = tokio::signal::ctrl_c() => signal?,
//!     }
//!     // Without this, the end of the process looks like a crash to the others.
//!     node.leave().await;
//!     Ok(())
//! }
//! ```
//!
//! [`Node::leading`] waits for the lease, which takes a majority of the [voters](Builder::voters). A process can be
//! paused beyond the end of its lease, so send the [`Fence`] with every write, and have your database refuse a token
//! lower than the greatest that it has seen. The example `leading` is this service, ready to be deployed.
//!
//! The library has threads of its own, so it works under tokio or any other executor. Members also share
//! [locks](Lock) and [replicated state](StateMachine).
//!
//! # Chat
//!
//! [`Node::start`] starts a member from a [`Config`] alone. Its handle sends messages and requests, and the [`Events`]
//! deliver everything that happens. The program `folkmoot` is this library with a console or JSON in front.
//!
//! ```
//! use futures::StreamExt;
//! use folkmoot::{Config, Event, Node, runtime};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! runtime::block_on(async {
//!     let (alice, _) = Node::start(Config::new("alice".parse()?)).await?;
//!     let mut config = Config::new("bob".parse()?);
//!     config.leaders.push(alice.address().clone());
//!     let (bob, mut events) = Node::start(config).await?;
//!     alice.say("hello, bob").await?;
//!     while let Some(event) = events.next().await {
//!         if let Event::Message(message) = event {
//!             assert_eq!((message.from.as_str(), &*message.text), ("alice", "hello, bob"));
//!             break;
//!         }
//!     }
//!     bob.leave().await;
//!     # alice.leave().await;
//!     # Ok(())
//! })
//! # }
//! ```
//!
//! # Guarantees
//!
//! `say` and `cast` wait up to `timeout` when a peer's queue is full. A slow peer catches up later. Without
//! [`Config::data_dir`] a member writes no file. It starts no thread beside the runtime's, except for a search, a host
//! name, a gateway, files and request handlers. With a data directory, SQLite has threads of its own. The library
//! prints nothing.
//!
//! # Logging
//!
//! Diagnostics go to `tracing`. This crate's targets begin with `node::`, like those of the program, so the filter
//! `node=debug` selects them.
//!
//! # Where to read
//!
//! This section is for readers of the source. The protocols are in other crates, and do no I/O: `election` chooses the
//! leader, `history` keeps the log, `group` runs both, and `member` adds the chat, locks and work. This crate connects
//! one such member to the disk, the clock and the sockets of the crate `transport`.
//!
//! - **The API:** `node` has [`Node`], its other handles, and the start of a member. `settings` has [`Config`].
//!   `events` is what the application is told, and `status` is what it can ask. `internal` is only for the program.
//! - **The loop:** `driver` is the member's event loop. It gives the member its inputs, and carries out its outputs.
//!   Its opening follows a chat message from [`Node::say`] to the socket. `messaging` and `notice` are what other
//!   threads send to it, and `answer` helps them with what comes back.
//! - **Beside the loop:** `storage` works with the data directory, and `transfer` moves files between members.
//!   `services` has the guards of the lease, locks, request handlers and replicated state.
//! - **Who gets in:** `admission` has secrets and invitations. `gateway` serves simple chat clients over TCP, within
//!   the limits in `clients`.
//! - **The machine:** `time` has the clocks, and `platform` what differs between operating systems.

mod admission;
mod answer;
mod clients;
mod driver;
mod events;
mod gateway;
#[doc(hidden)]
pub mod internal;
mod messaging;
mod node;
mod notice;
mod platform;
mod presence;
mod services;
mod settings;
mod status;
mod storage;
mod time;
mod transfer;

pub use crate::admission::access::Access;
pub use crate::admission::allow_file::{AllowFile, AllowFileError};
pub use crate::admission::gateway_token::{GatewayToken, GatewayTokenError};
pub use crate::admission::private_file::{PrivateFile, PrivateFileError};
pub use crate::admission::roll_file::RollFileError;
pub use crate::admission::secret_file::{SecretFile, SecretFileError};
pub use crate::admission::tickets::InviteOnceError;
pub use crate::events::{Events, Updates};
pub use crate::messaging::inbox::{PrivateLine, PrivateLines};
pub use crate::messaging::query::{Original, Post, Posts, Query};
pub use crate::messaging::user::User;
pub use crate::node::people::{ConfirmedAccounts, People, Spread};
pub use crate::node::{
    Archive, Builder, ChangeError, Claim, FileSpace, HeldFile, Hooks, Lobby, Node, PostError, Rooms, SentFile, Speaker,
    Turn,
};
pub use crate::services::handlers::{Job, Request, RequestId, Requests};
pub use crate::services::leading::Leading;
pub use crate::services::lock::{HeldLock, Lock, RevokedLock};
pub use crate::services::machine::{Replicated, StateMachine, SubmitError, Unavailable};
pub use crate::settings::config::{Config, ConfigError};
pub use crate::settings::error::StartError;
pub use crate::status::finding::{Finding, FindingKind};
pub use crate::status::reports::{Details, Disk};
pub use crate::status::{AcceptedSecret, BarredPeer, Link, Row, Status};
pub use crate::transfer::files::{Download, FileError};
pub use ::group::Defects;
pub use ::group::fitness::{Bottleneck, BottleneckKind};
pub use ::group::service::{
    Level, LevelObstacles, Obstacle, OldRun, RecordedRun, Run, RunKey, RunKeyError, RunName, RunState, StepDownError,
    Tag, TagError, Tags, Unready, UpgradeError, VoterCountError, VotersError,
};
pub use ::group::{
    AllowError, AppendError, BacklogFull, ByeReason, CalcError, CastError, Delivery, Displaced, Ended, Entry, Event,
    ExpressionError, Fence, HistoryError, Leader, LeaderError, LeftReason, Line, Member, Members, Message, MsgError,
    Name, NameError, NameRefusal, Page, Private, Proposal, ProposalState, ProposeError, RemoveError, RemoveRefusal,
    Report, RequestError, SayError, ServeError, TakeoverError, Timestamp, UserRefusal, Via, VoteError, text,
};
pub use ::services::keyspace::{Refusal as LockRefusal, Usage as LockUsage};
pub use ::services::locks::{LockError, LockOptions, LockStatus};
pub use ::services::once::{ClaimError, MissedRun, RunList};
pub use ::services::work::{MemberWork, WorkState, WorkStatus};
pub use bytes::Bytes;
pub use chat::file::Attachment;
pub use chat::{
    Account, AccountError, Alert, AlertError, AlertState, Annotation, Bearer, Capacity, DiskError, EditError, FileId,
    Full, Guest, Guests, Headline, Hook, HookError, HookId, KeepError, Kept, KeptState, MessageKey, Parts, Person,
    Reaction, ReactionError, Room, RoomChange, RoomError, RoomList, RoomName, RoomNameError, Stage, Token, Topic,
    TopicError, Transfer, Update, mention,
};
pub use history::{Index, MessageId, TakeoverRefusal};
pub use member::RunCounts;
pub use overlay::{Address, PeerId};
pub use secure::{Secret, SecretId, Secrets};
pub use store::{Aside, AuditReport, Keep, OpenError, Shortage, Syncs, Unusable, backup, file_id, lock};
pub use transport::{Traffic, runtime};

/// The targets of a fuzzer.
#[cfg(any(test, fuzzing))]
pub mod fuzz {
    pub use crate::admission::input::fuzz as input;
    pub use crate::gateway::fuzz::gateway;

    /// Reads any bytes as a snapshot of state, as the keyspace or an entry for it, as a candidacy for work, as a
    /// request for a takeover, as a message of a backfill, as a presence file, as a host's report, and as a tag.
    ///
    /// # Panics
    ///
    /// An accepted tag could break the line that shows it.
    pub fn services(bytes: &[u8]) {
        store::state::fuzz(bytes);
        ::services::keyspace::fuzz(bytes);
        ::services::work::fuzz(bytes);
        member::reports::fuzz(bytes);
        ::services::once::fuzz_miss(bytes);
        chat::backfill::fuzz(bytes);
        member::takeovers::fuzz(bytes);
        member::healing::fuzz(bytes);
        let mut tags = crate::Tags::default();
        let _ = String::from_utf8_lossy(bytes).parse().and_then(|tag| tags.insert(tag));
        assert!(!tags.to_string().contains(char::is_control));
    }

    #[test]
    fn the_corpus_of_services_finds_no_fault() {
        testkit::replay("services", services);
    }
}
