//! What a person reads about waiting messages, revocations, hooks, the topic and files (pure).
//!
//! These sentences are gathered here so that the replies to commands and the events of several front ends use the same
//! words. Each function only formats its arguments. A waiting message is a private one whose recipient is away, and a
//! hook is a secret URL through which another program posts to the chat.
//!
//! Changes such as a new topic or a revoked URL spread from member to member, without a quorum. So they succeed even
//! while some members are away, and [`unreached()`] adds who lacks them, as in "the topic is set; not reached yet: cy".

use chat::file::size;
use folkmoot::text::escape;
use folkmoot::{Attachment, Hook, Kept, KeptState, Name, PeerId, Stage, Topic, Transfer};

use super::ids::Ids;
use super::phrases::list;
use super::shown::Shown;

/// `to` is already escaped.
pub(crate) fn kept(to: &str, state: KeptState) -> Shown {
    match state {
        KeptState::Delivered => Shown::News(format!("**your waiting message is delivered to {to}**")),
        KeptState::Expired => {
            Shown::Complaint(format!("your message to {to} has expired: {to} did not come back, or has lost access"))
        }
        KeptState::Retracted => Shown::Complaint(format!("your waiting message to {to} is retracted")),
        _ => Shown::Answer(format!(
            "waiting: {to} gets your message on returning, while this member runs (see @waiting)"
        )),
    }
}

pub(crate) fn deposited(to: &str) -> Shown {
    Shown::Answer(format!("waiting: {to} gets your message on returning, even if you leave (see @waiting)"))
}

pub(crate) fn waiting(all: &[Kept], removed: &[PeerId]) -> String {
    let row = |Kept { to, to_id, sent_at, state, .. }: &Kept| {
        if *state == KeptState::Waiting && removed.contains(to_id) {
            format!("{sent_at}  to {to}: undelivered, because {to} was removed: send it again if {to} joins anew")
        } else {
            format!("{sent_at}  to {to}: {}", format!("{state:?}").to_lowercase())
        }
    };
    if all.is_empty() { "no message waits".into() } else { all.iter().map(row).collect::<Vec<_>>().join("\n") }
}

/// The refusal of a private answer to somebody who cannot return under the same identity.
pub(crate) const SENDER_GONE: &str =
    "nothing was sent: the recipient is unknown, or has left or restarted; @msg NAME TEXT writes to whoever has a name";

/// Announces a guest or a gateway's client with a name that another had last. It may be one person with a new browser.
pub(crate) fn namesake(name: &Name) -> Shown {
    Shown::News(format!("**{name} is joining the chat as a new guest, and may not be the earlier {name}**"))
}

/// Returns the clause about members that lack a change, or nothing.
pub(crate) fn unreached(names: &[Name]) -> String {
    if names.is_empty() { String::new() } else { format!("; not reached yet: {}", list(names)) }
}

/// Says that the leader has taken over by itself.
pub(crate) fn healed(voters: &[Name]) -> String {
    let (verb, votes) = if voters.len() == 1 { ("has", "vote") } else { ("have", "votes") };
    format!("{} {verb} ended, so the group goes on without their {votes}", list(voters))
}

pub(crate) fn omitted(count: u64) -> String {
    let older = if count == 1 { "1 older message is".into() } else { format!("{count} older messages are") };
    format!("{older} omitted, because this member did not learn in time what is retracted: see the history")
}

pub(crate) fn link_revoked(names: &[Name]) -> String {
    format!("\n**the earlier URL and its guests are revoked{}**", unreached(names))
}

/// Returns the answer about the topic. `unreached_by` is there if this member has just set it.
pub(crate) fn topic(topic: Option<&Topic>, unreached_by: Option<&[Name]>) -> String {
    match (topic.filter(|topic| !topic.text.is_empty()), unreached_by) {
        (Some(_), Some(names)) => format!("the topic is set{}", unreached(names)),
        (None, Some(names)) => format!("the topic is cleared{}", unreached(names)),
        (Some(Topic { text, by, at, .. }), None) => format!("{} (set by {by} at {at})", escape(text)),
        (None, None) => "there is no topic: a member sets one with /topic TEXT".into(),
    }
}

pub(crate) fn new_topic(topic: &Topic) -> String {
    if topic.text.is_empty() {
        "**there is no topic now**".into()
    } else {
        format!("**topic: {}**", escape(&topic.text))
    }
}

pub(crate) fn hooks(all: &[Hook]) -> String {
    let row = |Hook { name, by, created, room, .. }: &Hook| {
        let room = room.as_ref().map(|room| format!(", posts to #{room}")).unwrap_or_default();
        format!("{name}  created by {by} at {created}{room}")
    };
    if all.is_empty() {
        "there is no hook: @hook new NAME creates one".into()
    } else {
        all.iter().map(row).collect::<Vec<_>>().join("\n")
    }
}

pub(crate) fn hook_created(urls: &[String], is_any_local: bool, names: &[Name]) -> Shown {
    let advice = "whoever has one of these URLs can post, and they are not shown again; give a sender all of them";
    let reach = if is_any_local {
        "; a loopback URL works only on its member's machine: for other senders, restart that member with --web-bind \
         once its network is up"
    } else {
        ""
    };
    Shown::Command(format!("{}\n**{advice}{reach}{}**", urls.join("\n"), unreached(names)))
}

pub(crate) fn stored(file: &Attachment, copies: usize, ids: Ids) -> String {
    let holders = if copies == 1 { "this member alone".into() } else { format!("{copies} members") };
    format!("{} is stored at {holders}: {}", file.name.as_str(), ids.of_file(file.id))
}

/// Returns the text of a file's message together with the command that saves the file.
pub(crate) fn with_fetch(text: &str, id: impl std::fmt::Display) -> String {
    format!("{text}: @fetch {id} PATH")
}

pub(crate) fn transfer(Transfer { name, stage, done, total, .. }: &Transfer) -> String {
    let stage = match stage {
        Stage::Reading => "read",
        Stage::Copying => "copied to other members",
        Stage::Fetching => "fetched",
        _ => "transferred",
    };
    format!("{}: {} of {} {stage}", escape(name), size(*done), size(*total))
}

/// The end of a [trouble with the disk](disk_trouble).
pub(crate) const DISK_WORKS: &str = "the disk works again";

pub(crate) fn disk_trouble(trouble: &str) -> String {
    format!(
        "the disk takes nothing, so this member stops voting, and holds new messages in memory until it can write: {}",
        escape(trouble)
    )
}

/// Returns the notice for a removal that has ended the earlier invitations of a group of laptops.
pub(crate) fn invitations_ended(unreached: &[Name]) -> String {
    let ended = "earlier invitations admit nobody new, and `invite` shows the next one";
    if unreached.is_empty() {
        return ended.to_owned();
    }
    format!("{ended}; until they meet a laptop that knows of this, they still work at: {}", list(unreached))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_hook_warns_only_of_loopback_urls() {
        for is_any_local in [true, false] {
            let shown = hook_created(&[], is_any_local, &[]);
            assert!(matches!(shown, Shown::Command(text) if text.contains("--web-bind") == is_any_local));
        }
    }
}
