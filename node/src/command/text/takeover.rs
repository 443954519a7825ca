//! What the reply to `takeover` says.
//!
//! With `folkmoot takeover`, an operator has the group go on without voters that are gone for good. Whatever only they
//! had is lost. So the reply says where the surviving history ends, by index and by time, and whether the group has a
//! quorum again.

use folkmoot::Timestamp;
use serde::Serialize;

/// What the reply to a forwarded takeover adds.
#[derive(Debug, Serialize)]
pub(crate) struct TakeoverReport {
    /// True if a quorum has followed.
    pub(crate) quorum: bool,
    #[serde(skip)]
    pub(crate) was_automatic: bool,
    /// The last index that the survivors have of the old history.
    pub(crate) kept_through: u64,
    #[serde(serialize_with = "text_or_null")]
    pub(crate) last_write: Option<Timestamp>,
}

/// Formats the reply for people.
pub(crate) fn text(lost: &[String], report: Option<&TakeoverReport>) -> String {
    let headline = format!("going on without {}", lost.join(", "));
    let Some(report) = report else { return headline };
    if report.was_automatic {
        return format!("{headline}: the group has done that by itself, and has a quorum");
    }
    let last_write = match report.last_write {
        Some(time) => format!("its last write is no later than {time}"),
        None => "the time of its last write is not known".into(),
    };
    let quorum = if report.quorum {
        "the group has a quorum again"
    } else {
        "no quorum has followed yet: check `folkmoot status`, and repeat the command if none comes"
    };
    let index = report.kept_through;
    format!("{headline}\nthe survivors' data ends at #{index}, and anything later is lost\n{last_write}\n{quorum}")
}

fn text_or_null<S: serde::Serializer>(time: &Option<Timestamp>, serializer: S) -> Result<S::Ok, S::Error> {
    time.map(|time| time.to_string()).serialize(serializer)
}
