//! The part of a status for which the member asks others.
//!
//! Most of `folkmoot status` is what the member knows by itself. These fields add whether its history is complete, and
//! why the member that is preferred as leader does not lead. Without that remark, an operator who gave a host the
//! highest `--priority` would see another one lead, and no reason.

use folkmoot::text::escape;
use folkmoot::{Name, Timestamp};
use member::reports::PassedOver;
use serde::{Serialize, Serializer};
use serde_json::json;

use super::format::{between, span};

#[derive(Debug, Default, Serialize)]
pub(crate) struct Inquired {
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "of_passed_over")]
    pub(crate) passed_over: Option<PassedOver>,
    #[serde(flatten)]
    pub(crate) wholeness: Option<Wholeness>,
    /// The number of `--voters`, for a guest. Others get it among the details.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) fixed_voters: Option<usize>,
}

/// Whether the member has both ends of the history.
#[derive(Debug, Serialize)]
pub(crate) struct Wholeness {
    pub(crate) current: bool,
    /// The members from which it is still fetching older messages.
    pub(crate) lacks_older: Vec<Name>,
}

impl Inquired {
    /// Says why the highest rank does not lead.
    pub(crate) fn remark(&self, now: Timestamp) -> Option<String> {
        let PassedOver { name, reason, until } = self.passed_over.as_ref()?;
        let until =
            until.map(|end| format!(" at least until {end} (in {})", span(between(now, end)))).unwrap_or_default();
        Some(format!("{name} ranks higher, but waits{until}: {}", escape(reason)))
    }
}

fn of_passed_over<S: Serializer>(waiting: &Option<PassedOver>, serializer: S) -> Result<S::Ok, S::Error> {
    let fields = |PassedOver { name, reason, until }: &PassedOver| json!({ "name": name, "reason": reason, "until": until.map(|time| time.to_string()) });
    waiting.as_ref().map(fields).serialize(serializer)
}
