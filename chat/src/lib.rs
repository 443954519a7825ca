//! The chat's features above a [`group::Group`]: rooms, replies, edits, retractions, guests, waiting messages, files and hooks.
//!
//! This crate is internal to Folkmoot, and may change with any release. Programs use the crate `folkmoot`.
//!
//! This crate reads no clock, opens no socket or file, starts no task and draws no random number. The crate `folkmoot`
//! drives it.
//!
//! The group knows none of these features. To it every message is an ordinary one whose text stands alone, and the rest
//! travels in two kinds of envelope that it only passes on:
//!
//! - An [`Annotation`] is the entry just before its message in the history. It names the message replied to, an
//!   attached file, or the key by which readers recognise a repeat.
//! - *Facts* are what must hold whatever becomes of the history: retractions, edits, guests, hooks, rooms and the topic. They form a
//!   set that only grows, which members compare at each contact. So they need no leader or quorum, and neither a merge
//!   nor a snapshot can undo one. Those that version 0.1.1 does not know form a second set, the *extended* facts.
//!
//! [`Chat`] joins these parts. The module [`mod@file`] describes files, whose bytes never pass through it.
//!
//! # Where to read
//!
//! - **One member's chat:** `chat` has [`Chat`], and its folder the commands. `action` is what it asks of its driver,
//!   `message` what it sends to other members, `record` what it keeps on disk, and `update` what the application is
//!   told.
//! - **Facts:** `fact` has their kinds, `facts` the two sets and what follows from them, and `gossip` the comparison by
//!   which they spread.
//! - **Public messages:** `feed` gives each its `annotation` and drops repeats. `hidden` knows what is retracted, and
//!   `edits` orders the versions of a message. `rooms` and `topic` have the chat's rooms and its topic. `archive` has the
//!   pages in which old messages reach a member that lacks them.
//! - **Erasing:** `erasure` finds the entries of the messages in `retractions`, and `remains` says what is left of them.
//! - **What a text says:** `syntax` reads its room, its reaction and its alerts. `mention` finds whom it calls, and
//!   `markup` its code and colours.
//! - **Private messages:** they wait in the sender's `mailbox` and arrive in an `inbox`. `repeats` recognises one that
//!   is sent again, and `retention` says how long they last. `people` remembers who is here and who was.
//! - **Who may chat in a browser:** `guests` decides that, and `accounts` reserves names. `revocations` and `alignment`
//!   keep out those who have lost their access.
//! - **Hooks and files:** `hooks` has the tokens that can only post, and `alerts` recognises copies of their messages.
//!   `file` names and verifies files, and `uploads` tracks them until their message is sent.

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
pub use crate::limits::{Capacity, Full};
pub use crate::messages::edits::EditError;
pub use crate::messages::erasure::Eraser;
pub use crate::messages::handle::MessageHandle;
pub use crate::messages::mentioned::Mentioned;
pub use crate::messages::rooms::{Room, RoomChange, RoomError, RoomList};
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
