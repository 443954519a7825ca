//! What the reply to `takeover` says.

use folkmoot::Timestamp;
use serde::Serialize;

use super::format::{between, span};

/// What the reply to a forwarded takeover adds.
#[derive(Debug, Serialize)]
pub(crate) struct TakeoverReport {
    /// True if a quorum has followed.
    pub(crate) quorum: bool,
    /// The last index that the survivors have of the old history.
    pub(crate) kept_through: u64,
    #[serde(serialize_with = "text_or_null")]
    pub(crate) last_write: Option<Timestamp>,
}

/// Formats the reply for people.
pub(crate) fn text(lost: &[String], report: Option<&TakeoverReport>, now: Timestamp) -> String {
    let headline = format!("going on without {}", lost.join(", "));
    let Some(report) = report else { return headline };
    let age = match report.last_write {
        Some(time) => format!("its last write is from {time} ({} ago)", span(between(time, now))),
        None => "it has no write whose time is known".into(),
    };
    let quorum = if report.quorum {
        "the group has a quorum again"
    } else {
        "no quorum has followed yet: check `folkmoot status`, and repeat the command if none comes"
    };
    let index = report.kept_through;
    format!("{headline}\nthe survivors' data ends at #{index}, and {age}; anything later is lost\n{quorum}")
}

fn text_or_null<S: serde::Serializer>(time: &Option<Timestamp>, serializer: S) -> Result<S::Ok, S::Error> {
    time.map(|time| time.to_string()).serialize(serializer)
}
