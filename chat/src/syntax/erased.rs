//! Writes and reads the alerts in what remains of an erased message.
//!
//! They are a line after the rest, which has their states and the hashes by which they are identified, but none of
//! their words. It is part of the stored format.

use group::Timestamp;
use secure::base32;
use serde::{Deserialize, Serialize};

use super::identity::{Identity, Source};
use super::mark::AlertState;
use super::report::{Calls, Description, RETRACTED, Report, Reported};
use crate::label;
use crate::mention::Audience;

/// The start of the line with the alerts. Nobody types its control character.
pub(crate) const ALERTS_MARK: &str = "\n\u{7f}alerts ";

/// A [`Report`] without its words. The order of the fields is part of the stored format.
#[derive(Serialize, Deserialize)]
struct ErasedReport {
    alerts: Vec<ErasedAlert>,
    superseded: Vec<Identity>,
    source: Option<Source>,
}

/// One of its alerts. The order of the fields is part of the stored format.
#[derive(Serialize, Deserialize)]
struct ErasedAlert {
    identities: Vec<Identity>,
    /// `None` if the sender gave no state.
    is_firing: Option<bool>,
    calls: Calls,
    started_at: Option<Timestamp>,
}

/// Returns the alerts in the remains of a hook's message, or `None` for any other text.
pub(crate) fn read(text: &str) -> Option<Report> {
    let (_, encoded) = label::strip(text).strip_prefix(RETRACTED)?.split_once(ALERTS_MARK)?;
    let ErasedReport { alerts, superseded, source } = overlay::decode(&base32::decode(encoded)?).ok()?;
    if alerts.is_empty() || alerts.iter().any(|alert| alert.identities.is_empty()) {
        return None;
    }
    let reported = |alert: ErasedAlert| Reported {
        identities: alert.identities,
        state: alert.is_firing.map(|is_firing| if is_firing { AlertState::Firing } else { AlertState::Resolved }),
        description: Description { calls: alert.calls, ..Description::retracted().clone() },
        started_at: alert.started_at,
    };
    Some(Report { alerts: alerts.into_iter().map(reported).collect(), superseded, source })
}

/// Encodes as many of a report's alerts as fit into so many bytes. That is some hundreds.
pub(crate) fn write(report: Report, audience: &Audience, room: usize) -> String {
    let erased = |alert: Reported| ErasedAlert {
        identities: alert.identities,
        is_firing: alert.state.map(|state| state == AlertState::Firing),
        calls: alert.description.calls.erased(audience),
        started_at: alert.started_at,
    };
    let alerts = report.alerts.into_iter().map(erased).collect();
    let mut report = ErasedReport { alerts, superseded: report.superseded, source: report.source };
    loop {
        if let Ok(bytes) = overlay::encode(&report)
            && (8 * bytes.len()).div_ceil(5) <= room
        {
            return base32::encode(&bytes);
        }
        // A report that supersedes earlier alerts would end those that are left out here.
        report.superseded.clear();
        report.alerts.truncate((report.alerts.len() * 7 / 8).max(1));
    }
}
