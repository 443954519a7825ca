//! The calls that a member knows: those that are open, and those that must not be paged again. Both outlast a restart.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::alerting::{AlertId, Report};
use chat::retention::{UNREAD_LIFETIME, age};
use chat::{Person, Record};
use group::{Now, Private, Timestamp};
use history::MessageId;
use overlay::{PeerId, decode};
use tracing::{info, warn};

use crate::board::Key;
use crate::call::{Call, CallId, OwnCall};
use crate::output::{Outbox, Output};

/// The kind of the accounts' rows. Each has the time of its last change, and the call unless that is closed.
const KIND: &str = "call";

/// The time in which a person can read a call instead of being paged. The pagers also hear of each other's claims in it.
pub(super) const GRACE: Duration = Duration::from_secs(10);

/// The time in which a pager hears what the others claim, or have paged or retracted in its absence.
pub(super) const LISTENING: Duration = Duration::from_secs(3);

/// How long a call is worth a page. A closed one is remembered twice as long.
pub(super) const CALL_LIFETIME: Duration = Duration::from_secs(3600);

/// How long it is remembered that somebody was paged about an outage, so that they hear of its end.
const RECEIPT_LIFETIME: Duration = Duration::from_secs(30 * 24 * 3600);

/// The most open calls by people, and the bytes of their texts. Alerts have as much room again, and so have repeats.
const MAX_OPEN: usize = 2_048;
const MAX_OPEN_BYTES: usize = 16 << 20;

/// The most closed calls, and the most receipts. Either fit one envelope.
const MAX_CLOSED: usize = 16_384;

/// The parts of the owner's private message that its call lacks: the author, the text and the time.
type PrivateParts = (PeerId, String, Timestamp);

#[derive(Clone, Debug, Default)]
pub(super) struct Calls {
    pub(super) is_owners: bool,
    /// True if nothing else shows or keeps the owner's private messages. Their calls then last as long as unread ones.
    pub(super) is_only_reader: bool,
    pub(super) open: BTreeMap<CallId, Open>,
    /// What the open calls take: people's, alerts and repeats.
    used: [Usage; 3],
    closed: Ledger,
    receipts: Ledger,
    rows: Vec<Record>,
    changes: Vec<OwnCall>,
}

#[derive(Clone, Debug)]
pub(super) struct Open {
    pub(super) call: Call,
    pub(super) subject: Subject,
    since: Timestamp,
    /// The earliest time for its next run.
    pub(super) due: Instant,
    pub(super) failures: u32,
    /// Those of its failures in which no other topic had a part.
    pub(super) own_failures: u32,
    /// True if it has failed while a later call got through. It is then retried on its own, and holds up nothing.
    pub(super) is_aside: bool,
    /// True once any run has failed here, so that all other pagers go first.
    pub(super) is_yielded: bool,
}

/// What a call is about.
#[derive(Clone, Debug)]
pub(super) enum Subject {
    Chat,
    Alerts(Arc<Report>),
    /// An alert that is still untaken, and when its outage began.
    Repeat(Key, Timestamp),
}

/// What calls with much the same text have in common.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Topic {
    Alert(AlertId),
    Message(MessageId),
}

#[derive(Clone, Copy, Debug, Default)]
struct Usage {
    calls: usize,
    bytes: usize,
}

#[derive(Clone, Debug, Default)]
struct Ledger {
    ids: BTreeSet<CallId>,
    by_age: BTreeSet<(Timestamp, CallId)>,
}

impl Calls {
    pub(super) fn restore(
        rows: &[Record],
        is_owners: bool,
        mut subject_of: impl FnMut(&Call) -> Subject,
        now: Instant,
    ) -> Self {
        let mut calls = Self { is_owners, ..Self::default() };
        let kind = calls.kind();
        // An account's row ends before the optional private parts.
        let padding: &[u8] = if is_owners { &[] } else { &[0] };
        for row in rows.iter().filter(|row| row.kind == kind) {
            let bytes = [&row.key, row.value.as_deref().unwrap_or_default(), padding].concat();
            match decode::<(CallId, _, Option<Call>, Option<PrivateParts>)>(&bytes) {
                Ok((id, wall, Some(mut call), parts)) => {
                    call.details.private = parts.map(|(from_id, text, sent_at)| Private {
                        id: id.message,
                        from: call.from.clone(),
                        from_id,
                        to: call.to.clone(),
                        text,
                        sent_at,
                    });
                    let subject = subject_of(&call);
                    calls.add(call, subject, Now { instant: now, wall });
                }
                Ok((id, wall, None, _)) => calls.close(id, wall),
                Err(error) => warn!(%error, "a stored call is damaged"),
            }
        }
        calls.rows.retain(|row| row.value.is_none());
        calls
    }

    /// Opens a call, unless it is known. Returns false if there is no room.
    pub(super) fn add(&mut self, call: Call, subject: Subject, now: Now) -> bool {
        if self.is_closed(call.id) || self.open.contains_key(&call.id) {
            return true;
        }
        let used = &mut self.used[subject.class()];
        if used.calls >= MAX_OPEN || used.bytes >= MAX_OPEN_BYTES {
            return false;
        }
        used.calls += 1;
        used.bytes += call.text_bytes();
        let delay = match subject {
            Subject::Repeat(..) => LISTENING,
            _ if self.is_owners => Duration::ZERO,
            _ => GRACE,
        };
        // A restarted pager finds its repeats in the table of alerts.
        if !call.id.is_derived() {
            self.store(call.id, Some(&call), now.wall);
            self.changes.push(OwnCall::Opened(call.id.message, call.sent_at()));
        }
        let due = now.instant + delay;
        let open = Open {
            call,
            subject,
            since: now.wall,
            due,
            failures: 0,
            own_failures: 0,
            is_aside: false,
            is_yielded: false,
        };
        self.open.insert(open.call.id, open);
        true
    }

    pub(super) fn close(&mut self, id: CallId, now: Timestamp) {
        self.remove(id);
        let kind = self.kind();
        let (ledger, lifetime) = if id.is_receipt() {
            (&mut self.receipts, RECEIPT_LIFETIME)
        } else {
            (&mut self.closed, 2 * CALL_LIFETIME)
        };
        if !ledger.ids.insert(id) {
            return;
        }
        while let Some(&(at, oldest)) = ledger.by_age.first()
            && (ledger.ids.len() > MAX_CLOSED || age(at, now) > lifetime)
        {
            ledger.by_age.pop_first();
            ledger.ids.remove(&oldest);
            self.rows.push(Record::delete(kind, &oldest));
        }
        ledger.by_age.insert((now, id));
        self.store(id, None, now);
        if !id.is_derived() {
            self.changes.push(OwnCall::Closed(id.message));
        }
    }

    /// Closes a call that needs no page from this member.
    pub(super) fn skip(&mut self, id: CallId, reason: &str, now: Timestamp) {
        if let Some(open) = self.open.get(&id) {
            open.log("a page is skipped", Some(reason));
        }
        self.close(id, now);
    }

    /// Drops an open call, without a record that would count as a page.
    pub(super) fn forget(&mut self, id: CallId) {
        self.remove(id);
        if !id.is_derived() {
            self.rows.push(Record::delete(self.kind(), &id));
            self.changes.push(OwnCall::Cancelled(id.message));
        }
    }

    /// Gives up the calls that are too old, and returns their number.
    pub(super) fn expire(&mut self, now: Timestamp) -> usize {
        let old = self.select(|open| age(open.since, now) > self.lifetime(&open.call));
        for id in &old {
            self.open[id].log("a page is given up", Some("its call is too old"));
            self.close(*id, now);
        }
        old.len()
    }

    /// Hands the changes to the driver.
    pub(super) fn flush(&mut self, outbox: &mut Outbox) {
        if !self.rows.is_empty() {
            outbox.push_back(Output::Store(std::mem::take(&mut self.rows)));
        }
        if !self.changes.is_empty() {
            outbox.extend(self.changes.drain(..).filter(|_| self.is_owners).map(Output::OwnCall));
        }
    }

    pub(super) fn select(&self, is_wanted: impl Fn(&Open) -> bool) -> Vec<CallId> {
        self.open.values().filter(|open| is_wanted(open)).map(|open| open.call.id).collect()
    }

    pub(super) fn is_closed(&self, id: CallId) -> bool {
        if id.is_receipt() { &self.receipts } else { &self.closed }.ids.contains(&id)
    }

    /// Returns the closed calls, and the receipts.
    pub(super) fn closed(&self) -> [Vec<CallId>; 2] {
        [&self.closed, &self.receipts].map(|ledger| ledger.ids.iter().copied().collect())
    }

    /// Returns true if a call is closed under any of the links that its person has had.
    pub(super) fn is_closed_for(&self, message: MessageId, identities: &[Person]) -> bool {
        identities.iter().any(|&person| self.is_closed(CallId { message, person }))
    }

    fn remove(&mut self, id: CallId) {
        if let Some(open) = self.open.remove(&id) {
            let used = &mut self.used[open.subject.class()];
            used.calls -= 1;
            used.bytes -= open.call.text_bytes();
        }
    }

    fn store(&mut self, id: CallId, call: Option<&Call>, now: Timestamp) {
        let private = call.and_then(|call| call.details.private.as_ref());
        let parts = private.map(|private| (private.from_id, &private.text, private.sent_at));
        let kind = self.kind();
        self.rows.push(if self.is_owners {
            Record::put(kind, &id, &(now, call, parts))
        } else {
            Record::put(kind, &id, &(now, call))
        });
    }

    fn lifetime(&self, call: &Call) -> Duration {
        if self.is_only_reader && call.details.private.is_some() { UNREAD_LIFETIME } else { CALL_LIFETIME }
    }

    fn kind(&self) -> &'static str {
        if self.is_owners { Record::OWN_CALL } else { KIND }
    }
}

impl Open {
    /// Logs what has become of this call, without its text.
    pub(super) fn log(&self, what: &str, reason: Option<&str>) {
        let Call { id, to, from, .. } = &self.call;
        let alert = if let Topic::Alert(alert) = self.topic() { Some(alert) } else { None };
        info!(
            to = to.as_str(),
            from = from.as_str(),
            call = %id.message,
            alert = alert.map(tracing::field::display),
            failures = (self.failures > 0).then_some(self.failures),
            reason,
            "{what}"
        );
    }

    pub(super) fn topic(&self) -> Topic {
        match &self.subject {
            Subject::Repeat((_, alert), _) => Topic::Alert(*alert),
            Subject::Alerts(report) if report.alerts.len() == 1 => Topic::Alert(report.alerts[0].identities[0].id),
            _ => Topic::Message(self.call.id.message),
        }
    }

    /// Returns its position in its queue. Messages do not always arrive in the order in which they were sent.
    pub(super) fn order(&self) -> (Timestamp, MessageId) {
        (self.call.sent_at().map_or(self.since, |sent_at| sent_at.min(self.since)), self.call.id.message)
    }
}

impl Subject {
    fn class(&self) -> usize {
        match self {
            Self::Chat => 0,
            Self::Alerts(_) => 1,
            Self::Repeat(..) => 2,
        }
    }
}

#[cfg(test)]
mod tests {
    use chat::Annotation;
    use group::{Message, Name};
    use history::Session;
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_private_message_that_only_the_pager_reads_lasts_as_long_as_an_unread_one() {
        let mut calls = restored_calls();
        calls.is_only_reader = true;
        assert_eq!(calls.expire(just_after(CALL_LIFETIME)), 1);
        assert_eq!(calls.expire(just_after(UNREAD_LIFETIME - CALL_LIFETIME)), 0);
        let left = calls.open.values().next().unwrap();
        assert_eq!(left.call.details.private.as_ref().unwrap().text, "psst");
        assert_eq!(calls.expire(just_after(UNREAD_LIFETIME)), 1);
    }

    #[test]
    fn a_private_message_with_another_reader_is_given_up_like_any_call() {
        assert_eq!(restored_calls().expire(just_after(CALL_LIFETIME)), 2);
    }

    fn just_after(time: Duration) -> Timestamp {
        Timestamp::from_millis(time.as_secs() * 1000 + 1)
    }

    /// Returns a private and a public call for the owner, as a restart finds them.
    fn restored_calls() -> Calls {
        let id = |number| MessageId { session: Session::new(Uuid::from_u128(1)), number };
        let from_id = PeerId::new(Uuid::from_u128(2));
        let [from, to] = ["ben", "ana"].map(|name| name.parse::<Name>().unwrap());
        let person = Person([3; 6]);
        let sent_at = Timestamp::from_millis(0);
        let said = Message { id: id(0), from: from.clone(), from_id, text: "@ana".into(), sent_at, earlier: false };
        let public = Call::public(said, Annotation::default(), person, to.clone());
        let mut private = Call::private(CallId { message: id(1), person }, from.clone(), to.clone());
        private.details.private = Some(Private { id: id(1), from, from_id, to, text: "psst".into(), sent_at });
        let now = Now { instant: testkit::start(), wall: sent_at };
        let mut calls = Calls { is_owners: true, ..Calls::default() };
        for call in [public, private] {
            assert!(calls.add(call, Subject::Chat, now));
        }
        Calls::restore(&calls.rows, true, |_| Subject::Chat, now.instant)
    }
}
