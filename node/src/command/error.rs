//! The errors of commands, each with its code for programs.

use folkmoot::text::{self, TextError};
use folkmoot::{
    AccountError, AllowError, CalcError, ClaimError, EditError, Ended, FileError, FileId, Full, HistoryError, Hook,
    HookError, InviteOnceError, KeepError, LeaderError, LockError, LockRefusal, MsgError, Name, NameRefusal, PeerId,
    PostError, ProposeError, RemoveError, RemoveRefusal, RoomError, SayError, StepDownError, TakeoverError, TopicError,
    UpgradeError, UserRefusal, VoteError, VotersError,
};
use member::takeovers::NotLost;
use thiserror::Error;

use super::wire::Cause;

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
    #[error("{0}: @history shows the messages with their numbers")]
    NoMessage(String),
    #[error("{0}: `alerts` lists them")]
    NoAlert(String),
    #[error("{0}")]
    PagingFailed(String),
    /// A handle names no message, or several. The text says what to type instead.
    #[error("{0}")]
    Handle(String),
    #[error("this member has no page: start it with --web PORT")]
    NoPage,
    #[error("no member in reach could take a hook's alerts: start one of this version with --web PORT")]
    NoReceiver,
    #[error("this member has no copy of the file {0}: @files lists those that it has")]
    NoCopy(FileId),
    #[error("nobody was removed: a gateway's client has that name now; the absent member's id is {0}")]
    NameInUse(PeerId),
    #[error("nobody was removed: the leader is too old to tell that member from another {0}: upgrade the leader")]
    Ambiguous(Name),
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
    #[error("nothing was done, because no disk in reach takes writes: make room or repair one, and try again")]
    NoWorkingDisk,
    #[error(
        "this is done, but a restart would undo it, because no disk in reach takes writes: make room or repair one \
         while the members keep running"
    )]
    Unstored,
    #[error("it was created, but no disk in reach could store it: repair one, then remove it and create it again")]
    UnstoredToken,
    #[error(
        "the message waits, but this member's disk does not work, so a restart can lose it: repair the disk, or send \
         it from another member"
    )]
    UnstoredMessage,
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
    #[error("a takeover needs a majority of --voters: start {0} more with an empty --data-dir first")]
    TooFewDisks(usize),
    /// A refused takeover, and a finding about another group in reach.
    #[error("{0}; {1}")]
    BesideForeigners(Box<Self>, String),
    #[error("this member is from before a restore: {0}")]
    LeftBehind(String),
    #[error(
        "nobody was removed: the group would lose its quorum without {0}: first replace any missing voter, or if it is \
         the only voter, stop it while a spare is running"
    )]
    NeededVoter(Name),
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
    /// The same, because the leader takes over only if it is told so directly.
    #[error("{0}")]
    OldLeader(String),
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
        if let FileError::Say(error) = error { error.into() } else { Self::File(error) }
    }
}

impl CommandError {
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

    /// Returns what sets this error apart from others with its code, where programs need to know.
    pub(crate) fn cause(&self) -> Option<Cause> {
        match self {
            Self::Bad(BadCommand::Unknown(_)) => Some(Cause::UnknownCommand),
            Self::File(FileError::Expired(_)) => Some(Cause::Expired),
            _ => None,
        }
    }

    /// Returns the code of the error, a stable word for programs.
    pub(crate) fn code(&self) -> &'static str {
        match self {
            Self::Bad(_) | Self::Invalid(_) => "bad_command",
            Self::Busy(_)
            | Self::Unread
            | Self::Crowded(_)
            | Self::TooManyHolders(_)
            | Self::TooManyFollowers(_)
            | Self::Unanswered => "busy",
            Self::Say(SayError::Text(error))
            | Self::Msg(MsgError::Text(error))
            | Self::Keep(KeepError::Text(error)) => text_code(error),
            Self::Say(SayError::BacklogFull(_)) | Self::Vote(VoteError::BacklogFull(_)) => "backlog_full",
            Self::Msg(MsgError::UnknownMember(_)) | Self::Remove(RemoveError::Refused(RemoveRefusal::Unknown)) => {
                "unknown_member"
            }
            Self::Leader(LeaderError::NoLeader)
            | Self::Calc(CalcError::Leader(LeaderError::NoLeader))
            | Self::Remove(RemoveError::Leader(LeaderError::NoLeader))
            | Self::Allow(AllowError::Leader(LeaderError::NoLeader)) => "no_leader",
            Self::Remove(RemoveError::Refused(_)) => "not_removable",
            Self::NotLost(NotLost::Unknown) | Self::OnlyAwaited(_) => "unknown_member",
            Self::NotLost(_) => "not_removable",
            Self::StillAwaited(_) => "no_quorum",
            Self::OldLeader(_) => "not_leader",
            Self::Allow(AllowError::NotBarred(_)) => "not_barred",
            Self::Invite(InviteOnceError::Full) => "busy",
            Self::Invite(_) | Self::AddressLost(..) => "no_invitation",
            Self::NoDisk => "no_disk",
            Self::Backup(_) | Self::NoWorkingDisk | Self::Unstored | Self::UnstoredToken | Self::UnstoredMessage => {
                "disk_failed"
            }
            Self::StalledBackup => "disk_stalled",
            Self::NameRefused { refusal: NameRefusal::Invalid(_), .. } => "bad_name",
            Self::NameRefused { .. } | Self::HookName(_) | Self::Reserved(_) => "name_in_use",
            Self::Calc(CalcError::Expression(_)) => "bad_expression",
            Self::Vote(VoteError::NoQuorum) => "no_quorum",
            Self::NoAlert(_) => "unknown_alert",
            Self::PagingFailed(_) => "paging_failed",
            Self::NoCopy(_) => "unknown_file",
            Self::NoPage | Self::NoReceiver => "no_page",
            Self::NoMessage(_) | Self::Handle(_) | Self::Post(PostError::Unknown(_)) => "unknown_message",
            Self::Post(PostError::Reaction(_)) => "bad_reaction",
            Self::Post(PostError::NotAuthor(_)) => "not_author",
            Self::Keep(
                KeepError::Unknown(_)
                | KeepError::Revoked(_)
                | KeepError::Ambiguous(_)
                | KeepError::Lapsed(_)
                | KeepError::Removed(_),
            )
            | Self::Away(_) => "unknown_member",
            Self::Keep(KeepError::Ended(_)) => "left",
            Self::Post(_) | Self::Keep(_) | Self::Full(_) => "quota",
            Self::Propose(error) => propose_code(error),
            Self::NoProposal(_) | Self::Vote(VoteError::UnknownProposal(_)) => "unknown_proposal",
            Self::Vote(VoteError::NotAnElector) => "not_an_elector",
            Self::History(error) => history_code(error),
            Self::NeededVoter(_) | Self::Ambiguous(_) | Self::NameInUse(_) => "not_removable",
            Self::TooFewDisks(_) => "too_few_disks",
            Self::BesideForeigners(refusal, _) => refusal.code(),
            Self::LeftBehind(_) => "left_behind",
            Self::StepDown(error) => step_down_code(error),
            Self::Claim(error) => claim_code(error),
            Self::Upgrade(error) => upgrade_code(error),
            Self::Voters(error) => voters_code(error),
            Self::Held { .. } => "held",
            Self::NotRunning => "stale_handle",
            Self::Lock(error) => lock_code(error),
            Self::Takeover(error) => takeover_code(error),
            Self::File(error) => file_code(error),
            Self::Account(error) => account_code(error),
            Self::Room(error) => room_code(error),
            Self::Edit(error) => edit_code(error),
            Self::Hook(error) => hook_code(error),
            Self::Topic(TopicError::TooLong(_)) => "too_long",
            Self::Ended(_)
            | Self::Say(SayError::Ended(_))
            | Self::Msg(MsgError::Ended(_))
            | Self::Leader(LeaderError::Ended(_))
            | Self::Calc(CalcError::Leader(LeaderError::Ended(_)))
            | Self::Remove(RemoveError::Leader(LeaderError::Ended(_)))
            | Self::Allow(AllowError::Leader(LeaderError::Ended(_)))
            | Self::Vote(VoteError::Ended(_))
            | Self::Topic(_) => "left",
        }
    }
}

fn text_code(error: &TextError) -> &'static str {
    match error {
        TextError::Empty => "empty",
        TextError::TooLong(_) => "too_long",
    }
}

fn history_code(error: &HistoryError) -> &'static str {
    match error {
        HistoryError::Words(_) => "no_words",
        HistoryError::Gone(_) => "gone",
        HistoryError::Short(_) => "busy",
        HistoryError::Disk(_) => "disk_failed",
        HistoryError::Ended(_) => "left",
    }
}

fn propose_code(error: &ProposeError) -> &'static str {
    match error {
        ProposeError::Empty => "empty",
        ProposeError::Text(error) => text_code(error),
        ProposeError::TooMany => "too_many_proposals",
        ProposeError::NoQuorum => "no_quorum",
        ProposeError::BacklogFull(_) => "backlog_full",
        ProposeError::Ended(_) => "left",
    }
}

fn file_code(error: &FileError) -> &'static str {
    match error {
        FileError::UnknownReply(_) => "unknown_message",
        FileError::TooLarge(_) => "too_large",
        FileError::Unavailable(_) | FileError::Retracted(_) | FileError::Expired(_) => "unknown_file",
        FileError::Room(error) => room_code(error),
        FileError::Thread(_) => "busy",
        FileError::Quota { .. } | FileError::Full(_) => "quota",
        _ => "bad_file",
    }
}

fn room_code(error: &RoomError) -> &'static str {
    match error {
        RoomError::Unknown(_) => "unknown_room",
        RoomError::Archived(_) => "archived_room",
        RoomError::Exists(_) => "name_in_use",
        RoomError::TooMany => "quota",
        RoomError::LongTopic(_) => "too_long",
        RoomError::History(_) => "busy",
        _ => "bad_name",
    }
}

fn edit_code(error: &EditError) -> &'static str {
    match error {
        EditError::Unknown(_) => "unknown_message",
        EditError::NotAuthor(_) => "not_author",
        EditError::Unfinished => "busy",
        EditError::Full(_) => "quota",
        EditError::Room(error) => room_code(error),
        _ => "not_editable",
    }
}

fn account_code(error: &AccountError) -> &'static str {
    match error {
        AccountError::Exists(_) | AccountError::Taken(_) => "name_in_use",
        AccountError::Special(_) => "bad_name",
        AccountError::Unknown(_) | AccountError::NoAccount(_) | AccountError::Ambiguous(_) => "unknown_member",
        AccountError::Protected => "not_removable",
        AccountError::NotModerator | AccountError::Restored(_) | AccountError::StillOpen => "bad_command",
        AccountError::Ended(_) => "left",
        _ => "quota",
    }
}

fn hook_code(error: &HookError) -> &'static str {
    match error {
        HookError::LongName => "bad_name",
        HookError::Exists(_) => "name_in_use",
        HookError::Unknown(_) => "unknown_hook",
        HookError::Room(error) => room_code(error),
        HookError::Ended(_) => "left",
        _ => "quota",
    }
}

fn takeover_code(error: &TakeoverError) -> &'static str {
    match error {
        TakeoverError::Held => "quorum_held",
        TakeoverError::NotLeader(_) => "not_leader",
        TakeoverError::Others(_) => "wrong_lost",
        TakeoverError::Ended(_) => "left",
    }
}

fn step_down_code(error: &StepDownError) -> &'static str {
    match error {
        StepDownError::NotLeader(_) => "not_leader",
        StepDownError::Unknown(_) => "unknown_member",
        StepDownError::Ended(_) => "left",
        _ => "no_successor",
    }
}

fn claim_code(error: &ClaimError) -> &'static str {
    match error {
        ClaimError::NeedsVoters => "no_voters",
        ClaimError::NoQuorum | ClaimError::Undecided(_) => "no_quorum",
        ClaimError::BacklogFull(_) => "backlog_full",
        ClaimError::Barred(_) => "barred",
        ClaimError::Ended(_) => "left",
        _ => "quota",
    }
}

fn upgrade_code(error: &UpgradeError) -> &'static str {
    match error {
        UpgradeError::NeedsVoters => "no_voters",
        UpgradeError::Unconfirmed => "no_quorum",
        UpgradeError::Ended(_) => "left",
        _ => "not_upgradable",
    }
}

fn voters_code(error: &VotersError) -> &'static str {
    match error {
        VotersError::NeedsVoters => "no_voters",
        VotersError::NoQuorum | VotersError::Unfinished => "no_quorum",
        VotersError::Ended(_) => "left",
        _ => "not_resizable",
    }
}

fn lock_code(error: &LockError) -> &'static str {
    match error {
        LockError::Disabled | LockError::NeedsUpgrade | LockError::NotBegun(_) => "no_locks",
        LockError::Refused(LockRefusal::SessionsFull) => "quota",
        LockError::Refused(_) => "bad_command",
        LockError::Diverged => "history_diverged",
        LockError::Busy | LockError::InUse => "busy",
        LockError::StaleHandle => "stale_handle",
        LockError::NotHeld | LockError::ChangedHands => "not_held",
        LockError::NeedsLevel3 => "needs_upgrade",
        LockError::Ended(_) => "left",
        _ => "no_leader",
    }
}
