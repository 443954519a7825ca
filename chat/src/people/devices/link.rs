//! Keeps one peer's copy of one guest's record (their private messages and read marks) up to date with ours.
//!
//! Every change to our copy has a version number. A [`Link`] remembers the version through which the peer has
//! acknowledged everything, and sends what came after it as a *delta*. Only one delta is under way at a time, and it is
//! repeated with a growing pause until it is acknowledged. The peer does the same in the other direction.
//!
//! ```text
//! this member, at version 9                  peer, which has acknowledged version 5
//!     Update(after 5, through 9)  -------->
//!                                 <--------  Ack(after 5, through 9), once it has tried to write that to its disk
//! ```
//!
//! Versions mean nothing after a restart, and a copy can be deleted. So each message also names the *incarnation* of
//! its sender's copy. When the peer's incarnation changes, the link starts again from version 0.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::record::{Delta, PersonalRecord};

/// The time after which a delta is first sent again.
const RETRY: Duration = Duration::from_secs(1);

/// That time doubles up to this limit, so that repeats cannot fill a slow connection.
const MAX_RETRY: Duration = Duration::from_secs(16);

/// What follows the person in an envelope with [`TAG_DEVICES`](group::tags::TAG_DEVICES). The layout is part of the
/// protocol.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Message {
    /// Changes to merge and acknowledge. It also subscribes its sender to the receiver's changes.
    Update(ReplicaStatus, Delta),
    /// The answer to an `Update`. It follows once the delta is on the disk, if the member has one.
    Ack(Ack),
    /// The answer of a member that has no copy of the record, and wants none.
    Unsubscribe,
}

/// What a member says about its own copy.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct ReplicaStatus {
    /// A number that changes when the member restarts, or deletes its copy.
    pub(super) incarnation: u64,
    /// Present if the member takes itself for the guest's home. It is the [`version`](crate::guests::Guest::version) of
    /// the guest that says so, and rises whenever they move.
    pub(super) home_at: Option<u64>,
    /// True if a device of the guest is connected to it.
    pub(super) has_device: bool,
    /// True if it has chosen the receiver as the record's [standby](super::standby), which must keep its copy.
    pub(super) wants_standby: bool,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Ack {
    /// The status of the member that acknowledges.
    pub(super) by: ReplicaStatus,
    /// The incarnation of the copy from which the delta came. `after` and `through` are the delta's versions there.
    pub(super) incarnation: u64,
    pub(super) after: u64,
    pub(super) through: u64,
    /// False if the member has no disk, or the write has failed.
    pub(super) is_on_disk: bool,
}

/// What this member knows about one peer's copy.
#[derive(Clone, Debug, Default)]
pub(super) struct Link {
    peer: Option<ReplicaStatus>,
    /// The peer's version at which it reported that status.
    status_version: u64,
    /// Our version through which the peer has everything.
    acked: u64,
    /// True if some of what the peer has acknowledged is only in its memory.
    is_volatile: bool,
    /// When the delta that is under way is sent again.
    retry_at: Option<Instant>,
    backoff: Duration,
}

impl Link {
    /// Notes the status in an update whose delta ends at the peer's version `through`.
    pub(super) fn handle_update(&mut self, status: ReplicaStatus, through: u64) {
        self.check_incarnation(status);
        // An update that was overtaken must not bring back an older status.
        if self.status_version <= through {
            self.status_version = through;
            self.peer = Some(status);
        }
    }

    pub(super) fn handle_ack(&mut self, ack: Ack) {
        self.check_incarnation(ack.by);
        let leaves_no_gap = ack.after <= self.acked;
        let is_progress = self.acked < ack.through;
        if leaves_no_gap && is_progress {
            self.acked = ack.through;
            if !ack.is_on_disk {
                self.is_volatile = true;
            }
            self.reset_backoff();
        }
    }

    /// Lets the next delta go at once, without waiting for an answer to the last.
    pub(super) fn reset_backoff(&mut self) {
        self.retry_at = None;
        self.backoff = Duration::ZERO;
    }

    /// Returns the delta to send, if the peer lacks anything and the last one has had its time.
    pub(super) fn poll(&mut self, record: &PersonalRecord, now: Instant) -> Option<Delta> {
        let awaits_ack = self.retry_at.is_some_and(|at| now < at);
        if self.has_all_of(record) || awaits_ack {
            return None;
        }
        self.backoff = (2 * self.backoff).clamp(RETRY, MAX_RETRY);
        self.retry_at = Some(now + self.backoff);
        Some(record.delta(self.acked))
    }

    /// Returns all that the peer has not acknowledged, in as many deltas as it takes.
    pub(super) fn unacknowledged(&self, record: &PersonalRecord) -> Vec<Delta> {
        let mut deltas = Vec::new();
        let mut version = self.acked;
        while version < record.version() {
            let delta = record.delta(version);
            version = delta.through;
            deltas.push(delta);
        }
        deltas
    }

    /// Returns true if the peer has acknowledged the present version of our copy.
    pub(super) fn has_all_of(&self, record: &PersonalRecord) -> bool {
        self.has_version(record.version())
    }

    /// Returns true if the peer has acknowledged everything through a version of our copy.
    pub(super) fn has_version(&self, version: u64) -> bool {
        version <= self.acked
    }

    /// Returns true if the peer relies on this member to keep its copy.
    pub(super) fn wants_standby(&self) -> bool {
        self.peer.is_some_and(|peer| peer.wants_standby)
    }

    pub(super) fn is_volatile(&self) -> bool {
        self.is_volatile
    }

    /// Returns whether the peer serves a device, or `None` until it has said so as the home of this version
    /// of the guest.
    pub(super) fn has_device(&self, guest_version: u64) -> Option<bool> {
        let peer = self.peer?;
        if peer.home_at == Some(guest_version) { Some(peer.has_device) } else { None }
    }

    /// Starts over if the peer has another copy than before, which may lack what the earlier one had.
    fn check_incarnation(&mut self, status: ReplicaStatus) {
        match self.peer {
            None => self.peer = Some(status),
            Some(known) if known.incarnation != status.incarnation => {
                *self = Self { peer: Some(status), ..Self::default() };
            }
            Some(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use group::{Private, Timestamp};
    use history::{MessageId, Session};
    use overlay::{PeerId, encode};
    use uuid::Uuid;

    use super::*;
    use crate::personal::{Entry, Marks};

    /// The rows on the disk have the same entries and marks.
    #[test]
    fn messages_keep_their_layout() {
        let id = MessageId { session: Session::new(Uuid::from_u128(1)), number: 2 };
        let [from_id, to_id] = [3, 4].map(|number| PeerId::new(Uuid::from_u128(number)));
        let [from, to] = ["ben", "ana"].map(|name| name.parse().unwrap());
        let [sent_at, time] = [5, 6].map(Timestamp::from_millis);
        let entry = Entry::new(Private { id, from, from_id, to, text: "hi".into(), sent_at }, to_id, true, time);
        let mutes = [("x".into(), (time, true))].into();
        let rooms = [("db".into(), (7, time))].into();
        let marks = Marks { index: 7, time, read: [(id, time)].into(), mutes, reports_reading: true, rooms };
        let by = ReplicaStatus { incarnation: 8, home_at: Some(9), has_device: true, wants_standby: false };
        let update = Message::Update(by, Delta { after: 10, through: 11, entries: vec![entry], marks: Some(marks) });
        let ack = Message::Ack(Ack { by, incarnation: 12, after: 10, through: 11, is_on_disk: true });

        let standing = (8_u64, Some(9_u64), true, false);
        let entries = vec![(id, "ben", from_id, "ana", to_id, "hi", 5_u64, 6_u64, true, 0_u32)];
        let marks = Some((7_u64, 6_u64, vec![(id, 6_u64)], vec![("x", 6_u64, true)], true, vec![("db", 7_u64, 6_u64)]));
        let layout =
            ((0_u32, standing, [10_u64, 11], entries, marks), (1_u32, standing, [12_u64, 10, 11], true), 2_u32);
        assert_eq!(encode(&(update, ack, Message::Unsubscribe)).unwrap(), encode(&layout).unwrap());
    }
}
