//! The codes by which programs tell the errors of commands apart.
//!
//! An error's sentence is for people, and may be reworded. A program looks at the code instead, which is a stable word
//! such as `no_quorum`, `unknown_member` or `quota`. The codes are coarser than the library's errors: a lack of quorum
//! is `no_quorum` whether it has stopped a vote, a removal or a claim.
//!
//! This file is the whole mapping, with one function for each of the library's error types. `left` means that the
//! member is no longer in its group.

use folkmoot::text::TextError;
use folkmoot::{
    AccountError, AllowError, CalcError, ClaimError, EditError, FileError, HistoryError, HookError, InviteOnceError,
    KeepError, LeaderError, LockError, LockRefusal, MsgError, NameRefusal, PostError, ProposeError, RemoveError,
    RemoveRefusal, RoomError, SayError, StepDownError, TakeoverError, TakeoverRefusal, TopicError, UpgradeError,
    VoteError, VotersError,
};
use member::takeovers::NotLost;

use super::{BadCommand, CommandError};
use crate::command::wire::Cause;

impl CommandError {
    /// Returns what sets this error apart from others with its code, where programs need to know.
    pub(crate) fn cause(&self) -> Option<Cause> {
        match self {
            Self::Bad(BadCommand::Unknown(_)) => Some(Cause::UnknownCommand),
            Self::File(FileError::Expired(_)) => Some(Cause::Expired),
            Self::FileAway(_) => Some(Cause::Away),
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
            Self::Say(error) => say_code(error),
            Self::Msg(error) => msg_code(error),
            Self::Leader(error)
            | Self::Calc(CalcError::Leader(error))
            | Self::Remove(RemoveError::Leader(error))
            | Self::Allow(AllowError::Leader(error)) => leader_code(error),
            Self::Remove(RemoveError::Refused(RemoveRefusal::Unknown)) | Self::Away(_) => "unknown_member",
            Self::Remove(RemoveError::Refused(_) | RemoveError::NeededVoter(_)) => "not_removable",
            Self::Remove(RemoveError::NoQuorum) => "no_quorum",
            Self::NotLost(NotLost::Unknown) | Self::OnlyAwaited(_) | Self::Several(_) => "unknown_member",
            Self::NotLost(_) => "not_removable",
            Self::StillAwaited(_) => "no_quorum",
            Self::Allow(AllowError::NotBarred(_)) => "not_barred",
            Self::Invite(InviteOnceError::Full) => "busy",
            Self::Invite(_) | Self::AddressLost(..) => "no_invitation",
            Self::NoDisk => "no_disk",
            Self::Backup(_) | Self::Disk(_) | Self::Topic(TopicError::Disk(_)) => "disk_failed",
            Self::NotStored(_) => "not_stored",
            Self::StalledBackup => "disk_stalled",
            Self::NameRefused { refusal: NameRefusal::Invalid(_), .. } => "bad_name",
            Self::NameRefused { .. } | Self::HookName(_) | Self::Reserved(_) => "name_in_use",
            Self::Calc(CalcError::Expression(_)) => "bad_expression",
            Self::Vote(error) => vote_code(error),
            Self::NoAlert(_) => "unknown_alert",
            Self::PagingFailed(_) => "paging_failed",
            Self::NoCopy(_) | Self::WriteOffNeedsDisk(_) | Self::NoFile(_) | Self::FileAway(_) => "unknown_file",
            Self::Observer => "observer",
            Self::NoPage | Self::NoReceiver => "no_page",
            Self::NoMessage(_) | Self::NothingToTake(_) | Self::Handle(_) => "unknown_message",
            Self::Post(error) => post_code(error),
            Self::Keep(error) => keep_code(error),
            Self::Full(_) => "quota",
            Self::Propose(error) => propose_code(error),
            Self::NoProposal(_) | Self::NoOpenProposal | Self::SeveralOpenProposals(_) => "unknown_proposal",
            Self::History(error) => history_code(error),
            Self::NameInUse(_) => "not_removable",
            Self::TooFewDisks(_) => "too_few_disks",
            Self::BesideForeigners(refusal, _) | Self::BesideFailedDisks(refusal, _) => refusal.code(),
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
            Self::Ended(_) | Self::Topic(_) => "left",
        }
    }
}

fn text_code(error: &TextError) -> &'static str {
    match error {
        TextError::Empty => "empty",
        TextError::TooLong(_) => "too_long",
    }
}

fn say_code(error: &SayError) -> &'static str {
    match error {
        SayError::Text(error) => text_code(error),
        SayError::BacklogFull(_) => "backlog_full",
        SayError::Ended(_) => "left",
    }
}

fn msg_code(error: &MsgError) -> &'static str {
    match error {
        MsgError::Text(error) => text_code(error),
        MsgError::UnknownMember(_) => "unknown_member",
        MsgError::Ended(_) => "left",
    }
}

fn keep_code(error: &KeepError) -> &'static str {
    match error {
        KeepError::Disk(_) => "disk_failed",
        KeepError::Text(error) => text_code(error),
        KeepError::Unknown(_)
        | KeepError::Revoked(_)
        | KeepError::Ambiguous(_)
        | KeepError::Duplicated(_)
        | KeepError::Several(_)
        | KeepError::Lapsed(_)
        | KeepError::NoLastingIdentity(_)
        | KeepError::Removed(_) => "unknown_member",
        KeepError::Ended(_) => "left",
        _ => "quota",
    }
}

fn post_code(error: &PostError) -> &'static str {
    match error {
        PostError::Disk(_) => "disk_failed",
        PostError::Unknown(_) => "unknown_message",
        PostError::Reaction(_) => "bad_reaction",
        PostError::NotAuthor(_) => "not_author",
        _ => "quota",
    }
}

fn leader_code(error: &LeaderError) -> &'static str {
    match error {
        LeaderError::NoLeader => "no_leader",
        LeaderError::Ended(_) => "left",
    }
}

fn vote_code(error: &VoteError) -> &'static str {
    match error {
        VoteError::BacklogFull(_) => "backlog_full",
        VoteError::NoQuorum => "no_quorum",
        VoteError::UnknownProposal(_) => "unknown_proposal",
        VoteError::NotAnElector => "not_an_elector",
        VoteError::Ended(_) => "left",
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
        RoomError::Disk(_) => "disk_failed",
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
        EditError::Disk(_) => "disk_failed",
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
        AccountError::Disk(_) => "disk_failed",
        AccountError::Exists(_)
        | AccountError::Taken(_)
        | AccountError::TakenAsNick(..)
        | AccountError::LookAlike(..) => "name_in_use",
        AccountError::Special(_) => "bad_name",
        AccountError::Unknown(_) | AccountError::NoAccount(_) | AccountError::Ambiguous(_) => "unknown_member",
        AccountError::Protected => "not_removable",
        AccountError::NotModerator
        | AccountError::Restored(_)
        | AccountError::Duplicated(_)
        | AccountError::StillOpen => "bad_command",
        AccountError::Ended(_) | AccountError::SignedOut => "left",
        _ => "quota",
    }
}

fn hook_code(error: &HookError) -> &'static str {
    match error {
        HookError::Disk(_) => "disk_failed",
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
        TakeoverError::Unable(TakeoverRefusal::TooFewDisks) => "too_few_disks",
        TakeoverError::Unable(_) => "no_quorum",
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
