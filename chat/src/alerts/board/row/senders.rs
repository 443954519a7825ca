//! What a row makes of the details that Alertmanager and Grafana give: when an outage began, and who reports it.
//!
//! The *start* is by the sender's clock, and tells one outage from the next. The *source* tells the senders apart that
//! post to one hook. Neither is fully reliable, so each rule here leaves the alert open when in doubt.

use std::time::Duration;

use group::Timestamp;
use history::MessageId;
use serde::{Deserialize, Serialize};

use super::{Row, Taker};
use crate::alerting::Source;
use crate::alerts::board::post::{Effect, Post, Stamp};

/// How much later than that of the open outage a start must be to mean a new outage. Two replicas of Prometheus notice
/// the same outage up to one evaluation apart, which is a minute by default.
const CLEARLY_LATER: Duration = Duration::from_secs(90);

/// How long after the sender's resolution a firing of the same outage may be a retry that has come late.
const LATE_RETRY: Duration = Duration::from_secs(60);

/// The end of an alert by a post that has left it out. That may be a mistake, as when the sender has just restarted and
/// knows only some of its alerts. The order of the fields is part of the stored format.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::alerts::board) struct Omission {
    message: MessageId,
    /// Those who had the alert until then.
    pub(super) takers: Vec<Taker>,
}

impl Row {
    /// Notes when the outage began that a message is about, and who has sent that message.
    pub(in crate::alerts::board) fn note_origin(
        &mut self,
        message: MessageId,
        started_at: Option<Timestamp>,
        source: Source,
    ) {
        if let Some(post) = self.post_mut(message) {
            post.started_at = started_at;
            post.source = source;
        }
    }

    /// Ends the alert because a message has left it out.
    pub(in crate::alerts::board) fn omit(&mut self, stamp: Stamp) {
        if self.position_for(&stamp) == self.posts.len() {
            self.omission = Some(Omission { message: stamp.id, takers: self.takers.clone() });
        }
        self.insert_in_order(stamp, Effect::Ends);
    }

    /// Takes back the omission that has ended the alert, if a firing with this start shows that its outage has gone on.
    pub(in crate::alerts::board) fn undo_omission(&mut self, started_at: Option<Timestamp>) {
        let Some(omission) = self.omission.take() else { return };
        let Some(at) = self.position_of(omission.message) else { return };
        if at + 1 == self.posts.len() && has_start(self.firings_before(at), started_at) {
            self.posts.pop();
            self.takers = omission.takers;
        }
    }

    /// Adds a stale resolution where it ends nothing: in front of the outage that is open.
    pub(in crate::alerts::board) fn insert_before_outage(&mut self, stamp: Stamp) {
        let at = self.position_for(&stamp);
        let first = at - self.firings_before(at).len();
        let sent_at = self.posts[first].stamp.sent_at;
        self.insert(first, Stamp { sent_at, ..stamp }, Effect::Resolves);
    }

    /// Returns true if a source has listed the alert in the outage that is open when a message is sent.
    pub(in crate::alerts::board) fn was_listed_by(&self, source: Source, stamp: &Stamp) -> bool {
        self.firings_before(self.position_for(stamp)).iter().any(|post| post.source == source)
    }

    /// Returns true if a source's complete list ends the alert.
    pub(in crate::alerts::board) fn is_ended_by_omission(&self, list: &Stamp, source: Source) -> bool {
        if self.position_of(list.id).is_some() || !self.was_listed_by(source, list) {
            return false;
        }
        // The list may arrive after the firing that would have undone it.
        let at = self.position_for(list);
        !self.firing_at(at).is_some_and(|next| has_start(self.firings_before(at), next.started_at))
    }

    /// Returns a source's first resolution that is newer than a message.
    pub(in crate::alerts::board) fn next_resolution(&self, stamp: &Stamp, source: Source) -> Option<&Post> {
        let newer = &self.posts[self.position_for(stamp)..];
        newer.iter().find(|post| post.effect == Effect::Resolves && post.source == source)
    }

    /// Returns true if a sender has resolved the outage with this start.
    pub(in crate::alerts::board) fn has_resolved(&self, started_at: Option<Timestamp>) -> bool {
        started_at.is_some() && self.posts.iter().any(|post| !post.fires() && post.started_at == started_at)
    }

    /// Returns true if a resolution only repeats that of an earlier outage, as a replica does that was stalled.
    /// `was_resolved` says that its start is known to have been resolved.
    pub(in crate::alerts::board) fn is_stale_resolution(
        &self,
        resolution: &Stamp,
        started_at: Option<Timestamp>,
        was_resolved: bool,
    ) -> bool {
        let open_since = latest_start(self.firings_before(self.position_for(resolution)));
        was_resolved && is_clearly_later(open_since, started_at)
    }

    /// Returns true if a firing with this start is another outage than the one that is open. That happens if the sender
    /// has sent no resolution between the two, as when somebody had silenced the alert there.
    pub(in crate::alerts::board) fn is_new_outage(&self, started_at: Option<Timestamp>) -> bool {
        is_clearly_later(started_at, latest_start(self.firings()))
    }

    /// Returns true if the sender has resolved this very outage a moment before its firing arrives. The firing is then
    /// either a late retry of an older post, or the alert has really come back. Nothing in the post tells which.
    pub(in crate::alerts::board) fn may_be_late_retry(&self, firing: &Stamp, started_at: Option<Timestamp>) -> bool {
        // Without the sender's time of the start, nothing suggests that it is the same outage.
        if started_at.is_none() {
            return false;
        }
        // The resolution need not be the last post, because the sender retries at each member separately.
        let earlier = &self.posts[..self.position_for(firing)];
        earlier.iter().any(|post| {
            let resolves_same_outage = post.effect == Effect::Resolves && post.started_at == started_at;
            let is_recent = firing.sent_at.saturating_since(post.stamp.sent_at) <= LATE_RETRY;
            resolves_same_outage && is_recent
        })
    }
}

fn has_start(firings: &[Post], started_at: Option<Timestamp>) -> bool {
    started_at.is_some() && firings.iter().any(|post| post.started_at == started_at)
}

fn latest_start(firings: &[Post]) -> Option<Timestamp> {
    firings.iter().filter_map(|post| post.started_at).max()
}

/// Returns true if both starts are known, and the first belongs to a later outage than the second.
fn is_clearly_later(start: Option<Timestamp>, other: Option<Timestamp>) -> bool {
    match (start, other) {
        (Some(start), Some(other)) => start.saturating_since(other) > CLEARLY_LATER,
        _ => false,
    }
}
