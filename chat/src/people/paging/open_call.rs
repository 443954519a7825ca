//! One call that still awaits its page, with what this pager has learnt from trying to send it.
//!
//! `@ana @ben look` makes two calls, one for each person. Pagers exchange and store only the [`Call`] itself.
//! [`OpenCall`] adds what is local to one pager: when the call is due, and how it has failed.
//!
//! The failures tell a broken push service from one text that the service refuses. For example, if the page about
//! `DiskFull` fails while a later one about `HighLoad` gets through, the text is to blame. The first call is then
//! quarantined: it is retried on its own, and the person's other pages do not wait for it.

use std::sync::Arc;
use std::time::Instant;

use group::Timestamp;
use history::MessageId;
use tracing::info;

use crate::alerting::{AlertId, Report};
use crate::alerts::board::Key;
use crate::call::Call;

/// The target of the log events about calls. Operators filter by it, so it does not follow the name of this file.
const LOG_TARGET: &str = "member::people::paging::calls";

/// A call that is neither paged nor read yet.
#[derive(Clone, Debug)]
pub(super) struct OpenCall {
    pub(super) call: Call,
    pub(super) subject: Subject,
    pub(super) opened_at: Timestamp,
    /// The earliest time at which the paging command may run for it.
    pub(super) due: Instant,
    /// The number of failed runs of the command that included it.
    pub(super) failures: u32,
    /// The number of those runs that had no other [`Topic`] in them. Only these can show that its text is to blame.
    pub(super) solo_failures: u32,
    /// True if the service seems to refuse its text. It is then retried on its own, and holds up no other call.
    pub(super) is_quarantined: bool,
    /// True once any run has failed at this member while the call was open. All other pagers then go first with it.
    pub(super) is_yielded: bool,
}

/// What a call is about.
#[derive(Clone, Debug)]
pub(super) enum Subject {
    /// A message that reports no alerts.
    Chat,
    /// A message with one or more alerts. The calls of all its recipients share the parsed report.
    Alerts(Arc<Report>),
    /// A reminder of an alert that nobody has taken, for `--notify-repeat`. It has no message of its own.
    Repeat {
        /// The alert's key in the table of alerts.
        key: Key,
        /// When the outage began. This tells it from earlier and later outages of the same alert.
        episode: Timestamp,
    },
}

/// Groups the calls with much the same text. A service that refuses one of them probably refuses them all.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Topic {
    /// The repeats of an alert, and the messages that have only this alert.
    Alert(AlertId),
    /// Any other message.
    Message(MessageId),
}

/// A call's position in its person's queue. The oldest sorts first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Position {
    time: Timestamp,
    message: MessageId,
}

impl OpenCall {
    pub(super) fn new(call: Call, subject: Subject, opened_at: Timestamp, due: Instant) -> Self {
        Self { call, subject, opened_at, due, failures: 0, solo_failures: 0, is_quarantined: false, is_yielded: false }
    }

    /// Returns true if a run with this call has failed, and its own text is not known to be the cause.
    pub(super) fn is_failing(&self) -> bool {
        self.failures > 0 && !self.is_quarantined
    }

    pub(super) fn topic(&self) -> Topic {
        match &self.subject {
            Subject::Repeat { key: (_scope, alert), .. } => Topic::Alert(*alert),
            Subject::Alerts(report) if report.alerts.len() == 1 => Topic::Alert(report.alerts[0].identities[0].id),
            Subject::Alerts(_) | Subject::Chat => Topic::Message(self.call.id.message),
        }
    }

    pub(super) fn position(&self) -> Position {
        let time = match self.call.sent_at() {
            // Messages do not always arrive in the order in which they were sent, so the sender's time counts. But a
            // sender whose clock is ahead must not put its call behind later ones.
            Some(sent_at) => sent_at.min(self.opened_at),
            // A private call has no such time.
            None => self.opened_at,
        };
        Position { time, message: self.call.id.message }
    }

    /// Logs what has become of this call, without its text.
    pub(super) fn log(&self, what: &str, reason: Option<&str>) {
        let Call { id, to, from, .. } = &self.call;
        // A field that is `None` is left out of the log.
        let alert = match self.topic() {
            Topic::Alert(alert) => Some(alert),
            Topic::Message(_) => None,
        };
        let failures = if self.failures > 0 { Some(self.failures) } else { None };
        info!(
            target: LOG_TARGET,
            to = to.as_str(),
            from = from.as_str(),
            call = %id.message,
            alert = alert.map(tracing::field::display),
            failures,
            reason,
            "{what}"
        );
    }
}
