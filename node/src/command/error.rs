//! The errors of commands, each with its code for programs.
//!
//! Each operation of the library has an error type of its own. [`CommandError`] gathers them, and adds the refusals
//! that arise in this program, so that every front end reports a failure in the same way. A person reads the sentence,
//! such as "this member has no page: start it with --web PORT". A program also gets a stable code, here `no_page`, from
//! `error/code.rs`.
//!
//! Where the library wraps one error in another, the conversions at the end unwrap it. So a text that is too long has
//! the same code whether it was said, edited or sent with a file.

mod code;

use chat::output::NotStored;
use folkmoot::{
    AccountError, AllowError, CalcError, ChangeError, ClaimError, DiskError, EditError, Ended, FileError, FileId, Full,
    HistoryError, Hook, HookError, InviteOnceError, KeepError, LeaderError, LockError, MsgError, Name, NameRefusal,
    PeerId, PostError, ProposeError, RemoveError, RoomError, SayError, StepDownError, TakeoverError, TopicError,
    UpgradeError, UserRefusal, VoteError, VotersError, text,
};
use member::takeovers::NotLost;
use thiserror::Error;

use super::alert_names::NothingToTake;
use super::wording::Wording;

/// The reasons why a request is not a command. Each has a sentence for people.
#[derive(PartialEq, Eq, Debug, Error)]
pub(crate) enum BadCommand {
    /// This version has no command of that name.
    #[error("{0}")]
    Unknown(String),
    #[error("{0}")]
    Invalid(String),
}

/// The reasons why a command failed.
#[derive(Debug, Error)]
pub(crate) enum CommandError {
    #[error(transparent)]
    Bad(#[from] BadCommand),
    /// The command cannot be used here, or not with these arguments. The field is a sentence for people.
    #[error("{0}")]
    Invalid(String),
    /// As many commands as may wait for their replies do so already.
    #[error("{0} commands wait for their answers: wait for some of them")]
    Busy(usize),
    /// Too much output waits for its reader, who asks for a page of the history.
    #[error("too much output is unread: read it, then ask again")]
    Unread,
    #[error("this member has {0} users already: open the page of another")]
    Crowded(usize),
    #[error(transparent)]
    Full(#[from] Full),
    #[error("the member that serves you did not answer: this may or may not have been done")]
    Unanswered,
    #[error("there is no proposal #{0}")]
    NoProposal(u64),
    #[error("no proposal is open")]
    NoOpenProposal,
    #[error("{0} proposals are open, so give the number of one")]
    SeveralOpenProposals(usize),
    #[error("{0}: `folkmoot history` (@history in the chat) shows the messages with their numbers")]
    NoMessage(String),
    #[error("{0}: `alerts` lists them")]
    NoAlert(String),
    /// A plain `ack` has taken nothing.
    #[error("{0}")]
    NothingToTake(NothingToTake),
    #[error("{0}")]
    PagingFailed(String),
    /// A handle names no message, or several. The text says what to type instead.
    #[error("{0}")]
    Handle(String),
    #[error("this member has no page: start it with --web PORT")]
    NoPage,
    #[error("this member is an observer, and never gets a guard: start it without --observer, or ask at a voter")]
    Observer,
    #[error("no member in reach could take a hook's alerts: start one of this version with --web PORT")]
    NoReceiver,
    #[error(
        "this member has no copy of the file {0}: `folkmoot files` (@files in the chat) lists the files that it has"
    )]
    NoCopy(FileId),
    #[error(
        "no member holds the file {0}, but this one would forget that: discard it at a member with a data directory"
    )]
    WriteOffNeedsDisk(FileId),
    #[error("no file's id begins with {0}: `history` and `files` show the ids")]
    NoFile(String),
    /// A file that no member in reach has, but a laptop that is away may have.
    #[error("{}", FileError::Unavailable(*.0))]
    FileAway(FileId),
    #[error("nobody was removed: a gateway's client has that name now; the absent member's id is {0}")]
    NameInUse(PeerId),
    #[error("nobody was removed: {0}")]
    Several(chat::AmbiguousName),
    #[error("the name `{}` is refused: {refusal}: choose another", text::quote(name))]
    NameRefused { name: String, refusal: NameRefusal },
    #[error("the name `{}` is refused, because it looks like a hook's: choose another", text::quote(.0))]
    HookName(String),
    #[error(
        "nobody could use an invitation, because this member listens on {0}, which this machine no longer has: {1}"
    )]
    AddressLost(folkmoot::Address, &'static str),
    #[error("this member has no --data-dir, so there is nothing to back up: ask one that has")]
    NoDisk,
    #[error(transparent)]
    Disk(DiskError),
    #[error(transparent)]
    NotStored(#[from] NotStored),
    #[error("the backup is stuck, and this member's disk does not work: back up another member")]
    StalledBackup,
    #[error("{0}")]
    Backup(String),
    #[error(transparent)]
    Ended(#[from] Ended),
    #[error(transparent)]
    Say(#[from] SayError),
    #[error(transparent)]
    Msg(#[from] MsgError),
    #[error(transparent)]
    Leader(#[from] LeaderError),
    #[error(transparent)]
    History(#[from] HistoryError),
    #[error(transparent)]
    Calc(#[from] CalcError),
    #[error(transparent)]
    Propose(#[from] ProposeError),
    #[error(transparent)]
    Vote(#[from] VoteError),
    #[error(transparent)]
    Takeover(#[from] TakeoverError),
    #[error(
        "a takeover needs a majority of --voters: start {0} more with an empty --data-dir first, and with \
         --locks if the group has locks"
    )]
    TooFewDisks(usize),
    /// An error for lack of a quorum, and the disks that have failed, with their remedy.
    #[error("{1}; meanwhile, {0}")]
    BesideFailedDisks(Box<Self>, String),
    /// A refused takeover, and a finding about another group or history in reach.
    #[error("{0}; {1}")]
    BesideForeigners(Box<Self>, String),
    #[error("this member is from before a restore: {0}")]
    LeftBehind(String),
    #[error(transparent)]
    StepDown(#[from] StepDownError),
    #[error(transparent)]
    Claim(#[from] ClaimError),
    #[error(transparent)]
    Upgrade(#[from] UpgradeError),
    #[error(transparent)]
    Voters(#[from] VotersError),
    #[error("the lock `{}` is held by {holder}", text::quote(name))]
    Held { name: String, holder: String },
    #[error(transparent)]
    Lock(#[from] LockError),
    #[error("{0} connections hold a guard or a run already, or wait for one: `folkmoot doctor` says what for")]
    TooManyHolders(usize),
    #[error("{0} programs already follow this member's events: end one of them, or use another member")]
    TooManyFollowers(usize),
    #[error("this member knows of no such run that lacks an end and a connection")]
    NotRunning,
    #[error("nobody was removed: {0}")]
    Remove(#[from] RemoveError),
    #[error("nobody was removed: {0}")]
    NotLost(#[from] NotLost),
    #[error(
        "nobody was removed: {0} has gone, but the group waits for its vote: `remove {0} --lost` gives that up for good"
    )]
    OnlyAwaited(Name),
    /// Voters were given up, but there is no quorum yet. The field is a sentence for people.
    #[error("{0}")]
    StillAwaited(String),
    #[error(transparent)]
    Allow(#[from] AllowError),
    #[error(transparent)]
    Invite(#[from] InviteOnceError),
    #[error(transparent)]
    Keep(#[from] KeepError),
    #[error(transparent)]
    Hook(#[from] HookError),
    #[error(transparent)]
    Account(#[from] AccountError),
    #[error("{} is away, so nothing was sent: with --keep, or `keep` in JSON, the message waits", text::quote(.0))]
    Away(String),
    #[error("{0} is the name of an account: open its sign-in link if it is yours, or else choose another")]
    Reserved(Name),
    #[error(transparent)]
    Topic(#[from] TopicError),
    #[error(transparent)]
    Post(PostError),
    #[error(transparent)]
    File(FileError),
    #[error(transparent)]
    Room(RoomError),
    #[error(transparent)]
    Edit(EditError),
}

impl From<PostError> for CommandError {
    fn from(error: PostError) -> Self {
        match error {
            PostError::Say(error) => error.into(),
            PostError::History(error) => error.into(),
            PostError::Room(error) => error.into(),
            error => Self::Post(error),
        }
    }
}

impl<E: Into<Self>> From<ChangeError<E>> for CommandError {
    fn from(error: ChangeError<E>) -> Self {
        match error {
            ChangeError::Failed(error) => error.into(),
            ChangeError::Disk(error) => Self::Disk(error),
            _ => Self::Disk(DiskError::Unstored),
        }
    }
}

impl From<RoomError> for CommandError {
    fn from(error: RoomError) -> Self {
        if let RoomError::History(error) = error { error.into() } else { Self::Room(error) }
    }
}

impl From<EditError> for CommandError {
    fn from(error: EditError) -> Self {
        match error {
            EditError::Say(error) => error.into(),
            EditError::History(error) => error.into(),
            error => Self::Edit(error),
        }
    }
}

impl From<FileError> for CommandError {
    fn from(error: FileError) -> Self {
        match error {
            FileError::Say(error) => error.into(),
            FileError::History(error) => error.into(),
            error => Self::File(error),
        }
    }
}

impl CommandError {
    /// Returns its message. Only one that names alerts depends on the reader.
    pub(crate) fn text(&self, wording: Wording) -> String {
        match self {
            Self::NothingToTake(reason) => reason.text(wording),
            _ => self.to_string(),
        }
    }

    /// Returns the error of somebody who does not get a name.
    pub(crate) fn of_name(name: String, refusal: UserRefusal) -> Self {
        match refusal {
            UserRefusal::Name(NameRefusal::InUse) if name.parse().is_ok_and(|name| Hook::is_author(&name)) => {
                Self::HookName(name)
            }
            UserRefusal::Name(refusal) => Self::NameRefused { name, refusal },
            UserRefusal::NoLeader => LeaderError::NoLeader.into(),
            UserRefusal::Ended(ended) => ended.into(),
        }
    }
}
