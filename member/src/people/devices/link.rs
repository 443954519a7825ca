//! The exchange of one guest's record between two members. Each sends one delta at a time, until it is acknowledged.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::record::{Delta, PersonalRecord};

/// The time after which a delta is sent again. It doubles up to the limit, so that repeats cannot fill a thin link.
const RETRY: Duration = Duration::from_secs(1);
const MAX_RETRY: Duration = Duration::from_secs(16);

/// What follows the person in an envelope with [`TAG_DEVICES`](crate::TAG_DEVICES).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Message {
    /// It also subscribes its sender to the receiver's changes.
    Update(Standing, Delta),
    /// It follows once the delta is on the disk, if there is one.
    Ack(Ack),
    /// The answer of a member that has no copy of the record, and wants none.
    Unsubscribe,
}

/// What a member says about its own copy.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Standing {
    /// A number that changes when the member restarts, or deletes its copy.
    pub(super) copy: u64,
    /// The version of the guest's seat, if that makes this member the home.
    pub(super) home_at: Option<u64>,
    pub(super) has_device: bool,
    /// True if it has chosen the receiver as the record's [standby](super::standby).
    pub(super) wants_standby: bool,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Ack {
    pub(super) by: Standing,
    /// The copy from which the delta came, and its versions there.
    pub(super) copy: u64,
    pub(super) after: u64,
    pub(super) through: u64,
    pub(super) is_on_disk: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Link {
    peer: Option<Standing>,
    /// The peer's version at which it said that.
    heard: u64,
    /// Our version through which the peer has everything.
    acked: u64,
    /// True if some of that is only in its memory.
    is_volatile: bool,
    retry_at: Option<Instant>,
    backoff: Duration,
}

impl Link {
    pub(super) fn handle_update(&mut self, from: Standing, through: u64) {
        self.meet(from);
        if self.heard <= through {
            self.heard = through;
            self.peer = Some(from);
        }
    }

    pub(super) fn handle_ack(&mut self, ack: Ack) {
        self.meet(ack.by);
        if (ack.after..ack.through).contains(&self.acked) {
            self.acked = ack.through;
            self.is_volatile |= !ack.is_on_disk;
            self.hurry();
        }
    }

    /// Lets the next delta go without waiting for the last.
    pub(super) fn hurry(&mut self) {
        self.retry_at = None;
        self.backoff = Duration::ZERO;
    }

    /// Returns the delta to send now.
    pub(super) fn poll(&mut self, record: &PersonalRecord, now: Instant) -> Option<Delta> {
        if self.has_all_of(record) || self.retry_at.is_some_and(|at| now < at) {
            return None;
        }
        self.backoff = (2 * self.backoff).clamp(RETRY, MAX_RETRY);
        self.retry_at = Some(now + self.backoff);
        Some(record.delta(self.acked))
    }

    /// Returns all deltas that the peer has not acknowledged.
    pub(super) fn remainder(&self, record: &PersonalRecord) -> impl Iterator<Item = Delta> {
        let after = |version| (version < record.version()).then(|| record.delta(version));
        std::iter::successors(after(self.acked), move |last| after(last.through))
    }

    pub(super) fn has_all_of(&self, record: &PersonalRecord) -> bool {
        record.version() <= self.acked
    }

    pub(super) fn wants_standby(&self) -> bool {
        self.peer.is_some_and(|peer| peer.wants_standby)
    }

    pub(super) fn is_volatile(&self) -> bool {
        self.is_volatile
    }

    /// Returns whether the peer serves a device, if it has said so as the home of this version of the seat.
    pub(super) fn has_device(&self, seat_version: u64) -> Option<bool> {
        self.peer.filter(|peer| peer.home_at == Some(seat_version)).map(|peer| peer.has_device)
    }

    /// Starts over if the peer has another copy than before, which may lack what the earlier one had.
    fn meet(&mut self, peer: Standing) {
        if self.peer.get_or_insert(peer).copy != peer.copy {
            *self = Self { peer: Some(peer), ..Self::default() };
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
        let by = Standing { copy: 8, home_at: Some(9), has_device: true, wants_standby: false };
        let update = Message::Update(by, Delta { after: 10, through: 11, entries: vec![entry], marks: Some(marks) });
        let ack = Message::Ack(Ack { by, copy: 12, after: 10, through: 11, is_on_disk: true });

        let standing = (8_u64, Some(9_u64), true, false);
        let entries = vec![(id, "ben", from_id, "ana", to_id, "hi", 5_u64, 6_u64, true, 0_u32)];
        let marks = Some((7_u64, 6_u64, vec![(id, 6_u64)], vec![("x", 6_u64, true)], true, vec![("db", 7_u64, 6_u64)]));
        let layout =
            ((0_u32, standing, [10_u64, 11], entries, marks), (1_u32, standing, [12_u64, 10, 11], true), 2_u32);
        assert_eq!(encode(&(update, ack, Message::Unsubscribe)).unwrap(), encode(&layout).unwrap());
    }
}
