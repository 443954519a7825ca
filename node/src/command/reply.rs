//! The outcome of a command, as fields for programs and as text for people.
//!
//! A command can come from a program, a terminal or a browser, and all of them get the same [`Reply`]. For `leader`, a
//! program reads its serialized fields, such as `"name":"ana"`, while [`shown()`] gives a person the sentence "ana
//! leads since ...". Some commands get no sentence, because the person sees their effect in the chat anyway.
//!
//! The serialized form is a public interface. It has no tag, since the caller knows what it has asked. Fields that only
//! the sentence needs are skipped, and `fields.rs` writes the variants whose JSON has another shape.

use std::collections::BTreeMap;

use folkmoot::text::{self, escape};
use folkmoot::{
    Address, Attachment, Details, Fence, FileSpace, HeldLock, Index, Kept, KeptState, Leader, Level, MessageId, Name,
    Node, PeerId, Posts, Proposal, ProposalState, Status, Tags, Timestamp, Topic, WorkStatus,
};
use secure::Invitation;
use serde::Serialize;

use super::doctor::DoctorReply;
use super::error::CommandError;
use super::fields::{self, Tagged};
use super::text::alerts::AlertReply;
use super::text::guest_url::GuestUrl;
use super::text::hooks::HookReply;
use super::text::inquired::Inquired;
use super::text::level::LevelNotice;
use super::text::people::{self, PeopleReply};
use super::text::rooms::RoomReply;
use super::text::shown::Shown;
use super::text::takeover::{self, TakeoverReport};
use super::text::{files, format, history, locks, notices, phrases, proposals, runs};
use super::wire::{Fetched, KeyedRun, MissedRun};
use super::wording::Wording;
use crate::display::qr;

/// The outcome of a command.
pub(crate) type Outcome = Result<Reply, CommandError>;

/// The reply to a command. Serialized, it has the fields that programs read.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum Reply {
    Said {
        #[serde(serialize_with = "text::display")]
        message: MessageId,
    },
    #[serde(serialize_with = "fields::of_sent")]
    Sent {
        message: MessageId,
        /// True if the receiver's peer has acknowledged the message.
        delivered: bool,
        /// Only for a message that may wait.
        state: Option<KeptState>,
        is_deposited: bool,
        to: String,
        text: String,
    },
    /// A private message found no room in its recipient's record. Programs see an undelivered one, with a reason.
    #[serde(serialize_with = "fields::of_record_full")]
    RecordFull {
        message: MessageId,
        to: String,
        text: String,
    },
    Waiting {
        #[serde(serialize_with = "fields::of_kept")]
        messages: Vec<Kept>,
        /// The removed members, whose messages wait only in case they are let back in.
        #[serde(skip)]
        removed: Vec<PeerId>,
    },
    Retracted {
        #[serde(serialize_with = "text::display")]
        message: MessageId,
        unreached: Vec<Name>,
        /// Who still has the text, and whether its alerts stay open.
        notice: String,
        #[serde(flatten)]
        level: LevelNotice,
    },
    #[serde(serialize_with = "fields::of_stored")]
    Stored {
        file: Attachment,
        message: MessageId,
        copies: usize,
    },
    Fetched(Fetched),
    Files(#[serde(serialize_with = "fields::of_space")] FileSpace),
    Discarded {
        /// True if no member had a copy.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        written_off: bool,
    },
    GuestRemoved {
        #[serde(serialize_with = "text::display")]
        id: PeerId,
        notice: String,
        /// The number of retracted files.
        files: usize,
        unreached: Vec<Name>,
        hooks: Vec<Name>,
        #[serde(skip)]
        name: String,
        #[serde(flatten)]
        url: GuestUrl,
        #[serde(flatten)]
        level: LevelNotice,
    },
    Renamed {
        name: String,
    },
    Members(Tagged),
    #[serde(serialize_with = "fields::of_leader")]
    Leader {
        leader: Option<Leader>,
        fence: Option<Fence>,
        /// True if this member holds the lease.
        lease: bool,
        tags: Tags,
    },
    SteppedDown {
        leader: Leader,
    },
    Voters {
        voters: usize,
        #[serde(skip)]
        missing: Vec<Name>,
    },
    Locks {
        locks: Vec<HeldLock>,
        /// When each was granted. It stands apart because released programs compare whole locks.
        since: BTreeMap<String, String>,
    },
    Unlocked {
        name: String,
        holder: String,
        wait_ms: u64,
    },
    Runs {
        runs: Vec<KeyedRun>,
        /// False if the list may be out of date.
        current: bool,
        missed: Vec<MissedRun>,
        /// The key or family that was asked for.
        #[serde(skip_serializing_if = "Option::is_none")]
        key: Option<String>,
        /// False below level 4, where a restart can lose durations and outputs.
        #[serde(skip)]
        keeps_outcomes: bool,
    },
    Upgraded {
        level: Level,
    },
    Leaders {
        leaders: Vec<Leader>,
    },
    #[serde(serialize_with = "fields::of_history")]
    History {
        posts: Posts,
        /// The first index that this member has, if that is later than the one asked for.
        first: Option<Index>,
    },
    /// The results of a search, and how many of them a person is shown. A program may get more, so that it can page.
    #[serde(serialize_with = "fields::of_found")]
    Found(Posts, usize),
    Calculated {
        #[serde(serialize_with = "fields::number")]
        value: f64,
    },
    Proposed {
        #[serde(serialize_with = "text::display")]
        proposal: MessageId,
    },
    Voted {
        state: ProposalState,
    },
    /// The group decided the proposal before the vote.
    Decided {
        state: ProposalState,
        #[serde(skip)]
        number: u64,
    },
    Proposals {
        proposals: Vec<Proposal>,
    },
    Removed {
        #[serde(serialize_with = "text::display")]
        id: PeerId,
        /// The way back that is still open, and the commands that close it.
        notice: String,
        hooks: Vec<Name>,
        #[serde(skip)]
        name: String,
        /// The parts of the notice that are about rare dangers. A terminal prints each by itself.
        #[serde(skip)]
        warnings: Vec<String>,
        /// The laptops that still take earlier invitations, if the removal has ended those.
        #[serde(skip_serializing_if = "Option::is_none")]
        unreached: Option<Vec<Name>>,
        #[serde(flatten)]
        url: GuestUrl,
        #[serde(flatten)]
        level: LevelNotice,
    },
    Allowed {
        #[serde(skip)]
        peer: PeerId,
    },
    #[serde(serialize_with = "fields::of_invitation")]
    Invited {
        invitation: Invitation,
        seconds: u64,
    },
    #[serde(serialize_with = "fields::of_any_invitation")]
    InvitedAll {
        /// `None` if the group has no secret.
        invitation: Option<Invitation>,
    },
    TakenOver {
        #[serde(skip)]
        lost: Vec<String>,
        #[serde(flatten)]
        report: Option<TakeoverReport>,
    },
    Status {
        group: String,
        #[serde(flatten)]
        status: Box<Status>,
        work: Box<WorkStatus>,
        /// The ids of the members at which no person sits.
        headless: Vec<String>,
        /// Guests of the page do not get these.
        #[serde(flatten)]
        details: Option<Box<Details>>,
        #[serde(flatten)]
        inquired: Box<Inquired>,
    },
    Diagnosis(DoctorReply),
    Topic {
        #[serde(flatten, serialize_with = "fields::of_topic")]
        topic: Option<Topic>,
        /// After a change, the members that do not have it yet.
        #[serde(skip_serializing_if = "Option::is_none")]
        unreached: Option<Vec<Name>>,
        #[serde(flatten)]
        level: LevelNotice,
    },
    Hook(HookReply),
    Web {
        link: String,
        /// After a revocation, the members that still honour the old link.
        #[serde(skip_serializing_if = "Option::is_none")]
        unreached: Option<Vec<Name>>,
        /// The rows of the QR code: `1` for a dark module.
        qr: Vec<String>,
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        closed: bool,
        /// After a revocation, the accounts that it has ended.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        accounts: Vec<Name>,
    },
    People(PeopleReply),
    Room(RoomReply),
    Alerts(AlertReply),
    /// The events follow.
    Following {},
    /// A guest has left, and their token is revoked.
    SignedOut(LevelNotice),
    /// The member is to leave, once open commands have their replies.
    Leaving,
}

fn invited(invitation: &Invitation, lifetime: Option<u64>) -> Shown {
    let notices: String =
        phrases::notices(invitation, lifetime).iter().map(|notice| format!("**{notice}**\n")).collect();
    Shown::Command(notices + &invitation.to_text())
}

/// Formats the outcome of a command. Returns `None` if the person needs no answer.
pub(crate) fn shown(
    outcome: &Outcome,
    node: &Node,
    ids: format::Ids,
    wording: Wording,
    now: Timestamp,
) -> Option<Shown> {
    let answer = match outcome {
        Ok(Reply::Said { .. } | Reply::Renamed { .. } | Reply::Proposed { .. }) => return None,
        Ok(Reply::Voted { .. } | Reply::Following {} | Reply::Leaving) => return None,
        Ok(Reply::SignedOut(level)) => level.text.clone()?,
        Ok(Reply::Sent { delivered: true, to, text, .. }) => return Some(format::delivered(to, text, now)),
        Ok(Reply::Sent { to, state, is_deposited, .. }) => {
            return Some(undelivered(&escape(to), *state, *is_deposited));
        }
        Ok(Reply::RecordFull { to, .. }) => {
            let to = escape(to);
            return complaint(format!("not delivered: {to} has no room for more unread private messages from you"));
        }
        Ok(Reply::Decided { state, number }) => {
            return complaint(format!("proposal #{number} is decided already: {}", state.as_str()));
        }
        Ok(Reply::Web { link, unreached, closed, accounts, .. }) => {
            return Some(web(link, unreached.as_deref(), *closed, accounts));
        }
        Ok(Reply::People(reply)) => return Some(reply.shown(link_warning)),
        Ok(Reply::Invited { invitation, seconds }) => return Some(invited(invitation, Some(*seconds))),
        Ok(Reply::InvitedAll { invitation: Some(invitation) }) => return Some(invited(invitation, None)),
        Ok(Reply::InvitedAll { invitation: None }) => {
            return Some(format::way_in(&node.current_address(), node.group()));
        }
        Ok(Reply::Members(tagged)) => members(tagged, node.id(), ids, now),
        Ok(Reply::Leader { leader, tags, .. }) if tags.is_empty() => format::leader(leader.as_ref(), now),
        Ok(Reply::Leader { leader, tags, .. }) => format!("{}\n{tags}", format::leader(leader.as_ref(), now)),
        Ok(Reply::SteppedDown { leader }) => format!("{} leads now", leader.name),
        Ok(Reply::Voters { voters, missing }) => resized(*voters, missing),
        Ok(Reply::Upgraded { level }) => format!("the group is at level {level}"),
        Ok(Reply::Locks { locks, .. }) => locks::list(locks, now),
        Ok(Reply::Unlocked { name, holder, wait_ms }) => locks::revoked(name, holder, *wait_ms),
        Ok(Reply::Runs { runs, current, missed, key, keeps_outcomes }) => {
            let list = runs::list(runs, missed, key.as_deref(), *current);
            if *keeps_outcomes { list } else { list + runs::why_incomplete(runs) }
        }
        Ok(Reply::Leaders { leaders }) => format::leaders(leaders),
        Ok(Reply::History { posts: page, .. }) => {
            return Some(history::with_warning(history::last(history::rows(page), page.more), page));
        }
        Ok(Reply::Found(page, wanted)) => {
            let page = page.clone().last(*wanted);
            return Some(history::with_warning(history::found(history::rows(&page), page.is_partial()), &page));
        }
        Ok(Reply::Waiting { messages, removed }) => notices::waiting(messages, removed),
        Ok(Reply::Retracted { unreached, notice, level, .. }) => {
            format!("retracted, but {notice}{}{}", notices::unreached(unreached), level.line())
        }
        Ok(Reply::Stored { file, copies, .. }) => notices::stored(file, *copies, format::Ids::Whole),
        Ok(Reply::Fetched(Fetched { output, size })) => {
            format!("saved {} ({})", escape(output), chat::file::size(*size))
        }
        Ok(Reply::Discarded { written_off: true }) => "no member holds this file, so it is written off".into(),
        Ok(Reply::Discarded { written_off: false }) => {
            "this member's copy is deleted; the file is gone unless another member has one".into()
        }
        Ok(Reply::Files(space)) => files::space(space, format::Ids::Whole),
        Ok(Reply::GuestRemoved { name, notice, unreached, url, level, .. }) => {
            let unreached = notices::unreached(unreached);
            format!("{} is removed; {notice}{unreached}{}{}", escape(name), url.lines(), level.line())
        }
        Ok(Reply::Calculated { value }) => value.to_string(),
        Ok(Reply::Proposals { proposals }) => proposals::all(proposals),
        Ok(Reply::Removed { id, notice, name, url, level, .. }) => {
            let name = escape(name);
            format!("{name} is removed (@allow {id} lets it back in, or `folkmoot allow` with that id); {notice}")
                + &url.lines()
                + &level.line()
        }
        Ok(Reply::Diagnosis(reply)) => reply.text(),
        Ok(Reply::Topic { topic, unreached, level }) => {
            notices::topic(topic.as_ref(), unreached.as_deref()) + &level.line()
        }
        Ok(Reply::Room(reply)) => reply.text(),
        Ok(Reply::Alerts(reply)) => reply.text(wording, now),
        Ok(Reply::Hook(reply)) => return Some(reply.shown(is_local, now)),
        Ok(Reply::Allowed { peer }) => format!("{peer} may join again"),
        Ok(Reply::TakenOver { lost, report }) => takeover::text(lost, report.as_ref()),
        Ok(Reply::Status { group, status, work, details, inquired, .. }) => {
            format::status(status, work, details.as_deref(), group, node.gateway(), inquired.remark(now))
        }
        Err(error) => return complaint(failure(error, wording)),
    };
    Some(Shown::Answer(answer))
}

fn failure(error: &CommandError, wording: Wording) -> String {
    match error {
        // This has escaped the alerts' names itself, and may have several lines.
        CommandError::NothingToTake(reason) if wording == Wording::ForPeople => reason.text(wording),
        CommandError::NoProposal(_) | CommandError::SeveralOpenProposals(_) => {
            format!("{error}: @proposals lists them")
        }
        CommandError::BesideFailedDisks(error, disks) => {
            format!("{}; meanwhile, {}", escape(disks), failure(error, wording))
        }
        CommandError::Takeover(_)
        | CommandError::TooFewDisks(_)
        | CommandError::BesideForeigners(..)
        | CommandError::LeftBehind(_) => format!("nothing was taken over: {error}"),
        _ => escape(&error.to_string()).into_owned(),
    }
}

fn undelivered(to: &str, state: Option<KeptState>, is_deposited: bool) -> Shown {
    match state {
        Some(KeptState::Waiting) if is_deposited => notices::deposited(to),
        Some(state) => notices::kept(to, state),
        None => Shown::Complaint(format!("not delivered to {to} within 5 s: {to} may or may not have read it")),
    }
}

fn members(Tagged { list, tags, missing }: &Tagged, me: PeerId, ids: format::Ids, now: Timestamp) -> String {
    let tagged = list.members.iter().filter_map(|member| Some(format!("\n{}: {}", member.name, tags.get(&member.id)?)));
    format::members(list, missing, me, ids, now) + &tagged.collect::<String>()
}

fn resized(voters: usize, missing: &[Name]) -> String {
    match (voters, missing) {
        (1, _) => "the group has 1 voter, and stops if that one fails: `status` names it".into(),
        (_, []) => format!("the group has {voters} voters: `status` names them"),
        _ => format!("the group has {voters} voters, but gets no vote from {} at present", phrases::list(missing)),
    }
}

/// The notice below a link to a page that only this machine reaches.
const LOCAL_PAGE: &str = "\n**it works on this machine only: for phones, connect to their network, then restart with \
     --web-bind and --web-cert or --insecure-web**";

fn web(link: &str, unreached: Option<&[Name]>, is_closed: bool, accounts: &[Name]) -> Shown {
    let revoked = unreached.map(notices::link_revoked).unwrap_or_default() + &people::lapsed(accounts);
    let closed = if is_closed { format!("\n**{}**", people::CLOSED) } else { String::new() };
    Shown::Command(format!("{}\n{link}{}{revoked}{closed}", qr::draw(link).unwrap_or_default(), link_warning(link)))
}

fn link_warning(link: &str) -> &'static str {
    if is_local(link) { LOCAL_PAGE } else { "" }
}

/// Returns true if a link leads each machine to itself.
pub(crate) fn is_local(link: &str) -> bool {
    link.split('/').nth(2).and_then(|host| host.parse().ok()).is_some_and(|host: Address| host.is_local())
}

fn complaint(text: String) -> Option<Shown> {
    Some(Shown::Complaint(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_is_local_if_no_other_machine_can_follow_it() {
        for (link, local) in [
            ("http://localhost:8080/#token", true),
            ("http://127.0.0.2:8080/#token", true),
            ("http://[::1]:8080/#token", true),
            ("http://192.168.1.5:8080/#token", false),
            ("http://alice.lan:8080/#token", false),
        ] {
            assert_eq!(is_local(link), local, "{link}");
        }
    }
}
