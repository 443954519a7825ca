//! What a person reads about waiting messages, revocations and files (pure).

use chat::file::size;

use super::phrases::list;
use super::shown::Shown;
use crate::{Attachment, Kept, KeptState, Name, Stage, Transfer};

/// `to` is already escaped.
pub(crate) fn kept(to: &str, state: KeptState) -> Shown {
    match state {
        KeptState::Delivered => Shown::News(format!("**your waiting message is delivered to {to}**")),
        KeptState::Expired => Shown::Complaint(format!("your message to {to} has expired: {to} did not come back")),
        _ => Shown::Answer(format!(
            "waiting: {to} gets your message on returning, while this member runs (see @waiting)"
        )),
    }
}

pub(crate) fn waiting(all: &[Kept]) -> String {
    let row =
        |Kept { to, sent_at, state, .. }: &Kept| format!("{sent_at}  to {to}: {}", format!("{state:?}").to_lowercase());
    if all.is_empty() { "no message waits".into() } else { all.iter().map(row).collect::<Vec<_>>().join("\n") }
}

/// Returns the clause about members that lack a change, or nothing.
pub(crate) fn unreached(names: &[Name]) -> String {
    if names.is_empty() { String::new() } else { format!("; not reached yet: {}", list(names)) }
}

pub(crate) fn link_revoked(names: &[Name]) -> String {
    format!("\n**the earlier URL and its guests are revoked{}**", unreached(names))
}

pub(crate) fn stored(file: &Attachment, copies: usize) -> String {
    let holders = if copies == 1 { "this member alone".into() } else { format!("{copies} members") };
    format!("{} is stored at {holders}: {}", file.name.as_str(), file.id)
}

/// Returns the text of a file's message together with the command that saves the file.
pub(crate) fn with_fetch(text: &str, id: impl std::fmt::Display) -> String {
    format!("{text}: @fetch {id} PATH")
}

pub(crate) fn transfer(Transfer { name, stage, done, total }: &Transfer) -> String {
    let stage = match stage {
        Stage::Reading => "read",
        Stage::Copying => "copied to other members",
        Stage::Fetching => "fetched",
    };
    format!("{}: {} of {} {stage}", crate::text::escape(name), size(*done), size(*total))
}
