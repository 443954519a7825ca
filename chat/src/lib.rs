//! The chat above a [`group::Group`]: rooms, replies, edits, guests, private messages, files, alerts and paging.
//!
//! This crate is internal to Folkmoot, and may change with any release. Programs use the crate `folkmoot`.
//!
//! This crate reads no clock, opens no socket or file, starts no task and draws no random number. It says what it needs
//! as an [`output`], and knows nothing of the crates `member` and `services`.
//!
//! The group knows none of these features. To it every message is an ordinary one whose text stands alone. The rest
//! travels in annotations, facts and other envelopes, which it only passes on.
//!
//! # Terms
//!
//! - An [`Annotation`] is the entry just before its message in the history. It names the message replied to, an
//!   attached file, or the key by which readers recognise a repeat.
//! - *Facts* are what must hold whatever becomes of the history: retractions, edits, guests, hooks, rooms and the
//!   topic. They form a set that members compare at each contact. So they need no leader or quorum, and neither a merge
//!   nor a snapshot can undo one. Those that version 0.1.1 does not know form a second set, the *extended* facts.
//! - A *guest* chats in a browser, through a member that is their *home*. An *account* is a guest with a reserved name.
//! - A *hook* is an incoming webhook: a named token that can only post.
//! - A person's *record* has their private messages and read marks. Several members hold copies of it.
//! - A *call* asks that one person be paged about one message. A *pager* is a member that runs a command to do so.
//!
//! # Where to read
//!
//! The lower tier is [`Chat`], the state of one member's chat, with what it is composed of:
//!
//! | modules | subject |
//! | --- | --- |
//! | `chat`, `action`, `update` | its commands, what it asks for, and what the application is told |
//! | `fact`, `facts` | the kinds of facts, how they spread, and what follows from them |
//! | `messages`, `annotation` | rooms, the topic, edits, retractions and erasure |
//! | `syntax`, [`mention`], [`markup`] | what a text says |
//! | `private`, `names` | waiting private messages, and whom a name means |
//! | `guests`, `access` | who may chat in a browser, and hooks |
//! | [`mod@file`], `alert` | how files are named and verified, and which alerts are copies |
//!
//! The upper tier has the parts that work on both the chat and the group. The crate `member` owns and polls them:
//!
//! | modules | subject |
//! | --- | --- |
//! | [`layer`], [`holdback`] | the way of the group's events through the chat to the application |
//! | [`durability`] | the wait until a message or a change would survive the death of this member |
//! | [`alerts`] | the delivery of hooks' alerts, and the list of the open ones |
//! | [`people`], [`personal`], [`call`] | a person's devices, their record, and paging |
//! | [`files`] | three copies of each shared file |
//! | [`backfill`] | the old messages that a disk lacks |
//! | [`identity`] | who may take a name |

mod access;
mod action;
mod alert;
pub mod alerts;
mod annotation;
mod archive;
pub mod backfill;
pub mod call;
mod chat;
mod disk;
pub mod durability;
mod fact;
mod facts;
pub mod file;
pub mod files;
mod fixed_voters;
#[cfg(any(test, fuzzing))]
pub mod fuzz;
mod guests;
pub mod holdback;
mod id;
pub mod identity;
mod label;
pub mod layer;
mod limits;
pub mod markup;
pub mod mention;
mod messages;
mod names;
pub mod output;
pub mod people;
pub mod personal;
mod private;
mod setup;
mod syntax;
mod update;

pub use crate::access::accounts::{Account, AccountError};
pub use crate::access::hooks::{Hook, HookError};
pub use crate::access::sign_ins::BrowserKind;
pub use crate::action::Action;
pub use crate::alert::{Alert, AlertError};
pub use crate::annotation::Annotation;
pub use crate::archive::{ArchivePage, PageDraft};
pub use crate::chat::Chat;
pub use crate::chat::feed::Verdict;
pub use crate::chat::links::Confirmation;
pub use crate::chat::uploads::FileLimits;
pub use crate::disk::DiskError;
pub use crate::fact::{Receipt, erases_topic};
pub use crate::facts::message::AlertRequest;
pub use crate::guests::{Bearer, EndedLink, Guest, Guests, SecretTag};
pub use crate::id::{CLIENT_SERIAL, FileId, HookId, MessageKey, ParseIdError, Person, Token};
pub use crate::label::split as split_label;
pub use crate::limits::{Capacity, Full};
pub use crate::messages::edits::EditError;
pub use crate::messages::erasure::Eraser;
pub use crate::messages::handle::MessageHandle;
pub use crate::messages::mentioned::Mentioned;
pub use crate::messages::rooms::{Room, RoomChange, RoomError, RoomList};
pub use crate::messages::search::{Extent, Scope, Search};
pub use crate::messages::topic::{Topic, TopicError};
pub use crate::names::ambiguity::AmbiguousName;
pub use crate::names::authors::StoredAuthor;
pub use crate::names::directory::Role;
pub use crate::private::mailbox::{KeepError, Kept, KeptState};
pub use crate::private::repeats::{Fingerprint, FirstSending, Progress};
pub use crate::private::retention;
pub use crate::setup::{Reading, Setup};
pub use crate::syntax::{AlertState, Callees, Headline, Parts, Reaction, ReactionError, RoomName, RoomNameError};
pub use crate::update::{Stage, Transfer, Update};

/// The alerts in hooks' messages, for the other crates of this workspace.
pub mod alerting {
    pub use crate::annotation::{AlertAction, AlertReply};
    pub use crate::id::AlertId;
    pub use crate::label::strip as strip_label;
    pub use crate::syntax::{
        Calls, Description, Gist, Identity, Neighbours, Report, Reported, ShownAlert, Source, TAKEN, Urgency,
        alert_named, layout, spell_out_ok,
    };
}
