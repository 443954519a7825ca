//! The calls that one pager knows, kept so that a restart neither loses a page nor sends it again.
//!
//! A call is *open* until it is paged, read or given up, and is then remembered as *closed*, so that it does not open
//! again when a peer or the history shows the message once more. For example, `@ana look` opens a call that is due in
//! ten seconds. If Ana reads it in time, the call closes without a page.
//!
//! Two kinds of call id are *derived* from an alert instead of naming a message. A *repeat* is a reminder of an alert
//! that nobody has taken. A *receipt* is only ever closed, and says that a person was paged about an outage.
//!
//! Changes are collected as rows for the disk, and [`Calls::flush`] hands them to the driver.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use group::{Now, Private, Record, Timestamp};
use history::MessageId;
use overlay::{PeerId, decode};
use tracing::warn;

use super::open_call::{OpenCall, Subject};
use crate::call::{Call, CallId, OwnCall};
use crate::chat::Chat;
use crate::id::Person;
use crate::output::{ChatAction, Outbox, Output};
use crate::private::retention::{UNREAD_LIFETIME, age};

const LOG_TARGET: &str = "member::people::paging::calls";

/// The kind of the rows with the accounts' calls. Each has the time of its last change, and the call unless
/// that is closed.
const KIND: &str = "call";

/// The time in which a person can read a call instead of being paged. The pagers also hear of each other's
/// claims in it.
pub(super) const GRACE: Duration = Duration::from_secs(10);

/// The time that a pager needs to hear what the others claim, or have paged or retracted in its absence.
pub(super) const SETTLING_TIME: Duration = Duration::from_secs(3);

/// How long a call is worth a page, unless its alert still needs somebody. A closed one is remembered twice as long.
pub(super) const CALL_LIFETIME: Duration = Duration::from_secs(3600);

/// How long it is remembered that somebody was paged about an outage, so that they hear of its end.
const RECEIPT_LIFETIME: Duration = Duration::from_secs(30 * 24 * 3600);

/// The most open calls of each kind of [`Subject`].
const MAX_OPEN: usize = 2_048;

/// The bytes of text from which no further call of the same kind of [`Subject`] opens.
const MAX_OPEN_BYTES: usize = 16 << 20;

/// The most closed calls, and the most receipts. Either list fits into one message to a peer.
const MAX_CLOSED: usize = 16_384;

/// The stored parts of a private message to the owner that its call lacks: the author, the text and the time.
type PrivateParts = (PeerId, String, Timestamp);

/// A stored row's key, followed by its value. The call is `None` if it is closed.
type StoredCall = (CallId, Timestamp, Option<Call>, Option<PrivateParts>);

/// The open and closed calls of one paging command.
#[derive(Clone, Debug, Default)]
pub(super) struct Calls {
    /// True if these calls are for the person who runs the member (`--notify`), and false if they are for the accounts.
    pub(super) is_owners: bool,
    /// True if nothing else shows or keeps the owner's private messages. Their calls then last as long as unread ones.
    pub(super) is_only_reader: bool,
    pub(super) open: BTreeMap<CallId, OpenCall>,
    quotas: Quotas,
    closed: ClosedSet,
    receipts: ClosedSet,
    /// The writes and deletions that the driver has not been given yet.
    rows: Vec<Record>,
    /// The changes that the driver has not been told yet. It keeps a file of its own about the owner's calls.
    changes: Vec<OwnCall>,
}

/// The room that the open calls take. Each kind has its own, so that a storm of alerts cannot crowd out people's calls.
#[derive(Clone, Copy, Debug, Default)]
struct Quotas {
    chat: Usage,
    alerts: Usage,
    repeats: Usage,
}

#[derive(Clone, Copy, Debug, Default)]
struct Usage {
    calls: usize,
    bytes: usize,
}

/// Closed ids, which can be looked up and also dropped in the order of their closing.
#[derive(Clone, Debug, Default)]
struct ClosedSet {
    ids: BTreeSet<CallId>,
    by_age: BTreeSet<(Timestamp, CallId)>,
}

impl Calls {
    /// Reads the calls from the stored rows. A call's subject is not stored, so `subject_of` derives it again.
    pub(super) fn restore(
        rows: &[Record],
        is_owners: bool,
        mut subject_of: impl FnMut(&Call) -> Subject,
        now: Instant,
    ) -> Self {
        let mut calls = Self { is_owners, ..Self::default() };
        let kind = calls.kind();
        // An account's row ends before the optional private parts. A zero byte reads as their absence.
        let padding: &[u8] = if is_owners { &[] } else { &[0] };
        for row in rows.iter().filter(|row| row.kind == kind) {
            let value = row.value.as_deref().unwrap_or_default();
            let bytes = [&row.key, value, padding].concat();
            match decode::<StoredCall>(&bytes) {
                Ok((id, opened_at, Some(mut call), parts)) => {
                    if let Some((from_id, text, sent_at)) = parts {
                        let from = call.from.clone();
                        let to = call.to.clone();
                        call.details.private = Some(Private { id: id.message, from, from_id, to, text, sent_at });
                    }
                    let subject = subject_of(&call);
                    calls.add(call, subject, Now { instant: now, wall: opened_at });
                }
                Ok((id, closed_at, None, _)) => calls.close(id, closed_at),
                Err(error) => warn!(target: LOG_TARGET, %error, "a stored call is damaged"),
            }
        }
        // What was just read need not be written again. Only the deletions of old closed calls remain to be done.
        calls.rows.retain(|row| row.value.is_none());
        calls
    }

    /// Opens a call, unless it is open or closed already. Returns false only if there is no room for it.
    pub(super) fn add(&mut self, call: Call, subject: Subject, now: Now) -> bool {
        if self.is_closed(call.id) || self.open.contains_key(&call.id) {
            return true;
        }
        let used = self.quotas.usage_mut(&subject);
        if used.calls >= MAX_OPEN || used.bytes >= MAX_OPEN_BYTES {
            return false;
        }
        used.calls += 1;
        used.bytes += call.text_bytes();
        let delay = if matches!(subject, Subject::Repeat { .. }) {
            // Nobody can read a repeat, so it waits only for the other pagers' claims.
            SETTLING_TIME
        } else {
            self.grace()
        };
        // An open repeat is not stored, because a restarted pager derives it from the table of alerts again.
        if !call.id.is_derived() {
            self.store(call.id, Some(&call), now.wall);
            self.changes.push(OwnCall::Opened(call.id.message, call.sent_at()));
        }
        self.open.insert(call.id, OpenCall::new(call, subject, now.wall, now.instant + delay));
        true
    }

    /// Remembers that a call needs no page. It need not be open: the news of its page can arrive before its message.
    pub(super) fn close(&mut self, id: CallId, now: Timestamp) {
        self.remove(id);
        if self.is_closed(id) {
            return;
        }
        let kind = self.kind();
        let lifetime = if id.is_receipt() { RECEIPT_LIFETIME } else { 2 * CALL_LIFETIME };
        let set = if id.is_receipt() { &mut self.receipts } else { &mut self.closed };
        while let Some(evicted) = set.pop_excess(lifetime, now) {
            self.rows.push(Record::delete(kind, &evicted));
        }
        set.insert(id, now);
        self.store(id, None, now);
        if !id.is_derived() {
            self.changes.push(OwnCall::Closed(id.message));
        }
    }

    /// Closes a call that needs no page from this member. If it was open, the log gets the reason.
    pub(super) fn skip(&mut self, id: CallId, reason: &str, now: Timestamp) {
        if let Some(open) = self.open.get(&id) {
            open.log("a page is skipped", Some(reason));
        }
        self.close(id, now);
    }

    /// Drops an open call without closing it, so that nothing takes it for paged.
    pub(super) fn forget(&mut self, id: CallId) {
        self.remove(id);
        if !id.is_derived() {
            self.rows.push(Record::delete(self.kind(), &id));
            self.changes.push(OwnCall::Cancelled(id.message));
        }
    }

    /// Erases the retracted text in the open calls. They stay open, because a retracted alert still pages.
    pub(super) fn erase(&mut self, chat: &Chat) {
        for id in self.select(|open| !open.call.id.is_derived() && open.call.is_retracted(chat)) {
            let Some(mut open) = self.open.remove(&id) else { continue };
            let bytes_before = open.call.text_bytes();
            if open.call.erase(chat) {
                let used = self.quotas.usage_mut(&open.subject);
                used.bytes = used.bytes - bytes_before + open.call.text_bytes();
                self.store(id, Some(&open.call), open.opened_at);
            }
            self.open.insert(id, open);
        }
    }

    /// Gives up the open calls that are too old, unless they are still needed. Returns their number.
    pub(super) fn expire(&mut self, is_needed: impl Fn(&OpenCall, &Self) -> bool, now: Timestamp) -> usize {
        let expired =
            self.select(|open| age(open.opened_at, now) > self.lifetime(&open.call) && !is_needed(open, self));
        for id in &expired {
            self.open[id].log("a page is given up", Some("its call is too old"));
            self.close(*id, now);
        }
        expired.len()
    }

    /// Hands the changes to the driver.
    pub(super) fn flush(&mut self, outbox: &mut Outbox) {
        if !self.rows.is_empty() {
            outbox.push_back(Output::Store(std::mem::take(&mut self.rows)));
        }
        if self.changes.is_empty() {
            return;
        }
        if self.is_owners {
            outbox.extend(self.changes.drain(..).map(|news| Output::App(ChatAction::OwnCall(news))));
        } else {
            self.changes.clear();
        }
    }

    /// Returns the time from a message until its page is due.
    pub(super) fn grace(&self) -> Duration {
        if self.is_owners { Duration::ZERO } else { GRACE }
    }

    /// Returns the ids of the open calls that meet a condition.
    pub(super) fn select(&self, is_wanted: impl Fn(&OpenCall) -> bool) -> Vec<CallId> {
        self.open.values().filter(|open| is_wanted(open)).map(|open| open.call.id).collect()
    }

    /// Returns true if a call or a receipt is closed.
    pub(super) fn is_closed(&self, id: CallId) -> bool {
        let set = if id.is_receipt() { &self.receipts } else { &self.closed };
        set.ids.contains(&id)
    }

    /// Returns true if a message's call is closed under any of a person's ids. Each renewal of an account adds an id.
    pub(super) fn is_closed_for(&self, message: MessageId, identities: &[Person]) -> bool {
        identities.iter().any(|&person| self.is_closed(CallId { message, person }))
    }

    /// Returns the closed calls, without the receipts.
    pub(super) fn closed_ids(&self) -> Vec<CallId> {
        self.closed.ids.iter().copied().collect()
    }

    pub(super) fn receipt_ids(&self) -> Vec<CallId> {
        self.receipts.ids.iter().copied().collect()
    }

    /// Takes a call out of the open ones, and frees its room.
    fn remove(&mut self, id: CallId) {
        if let Some(open) = self.open.remove(&id) {
            let used = self.quotas.usage_mut(&open.subject);
            used.calls -= 1;
            used.bytes -= open.call.text_bytes();
        }
    }

    /// Writes the row of an open call, or of a closed one if `call` is `None`.
    fn store(&mut self, id: CallId, call: Option<&Call>, now: Timestamp) {
        let row = if self.is_owners {
            // Only the owner's pages have the text of private messages.
            let private = call.and_then(|call| call.details.private.as_ref());
            let parts = private.map(|private| (private.from_id, &private.text, private.sent_at));
            Record::put(self.kind(), &id, &(now, call, parts))
        } else {
            Record::put(self.kind(), &id, &(now, call))
        };
        self.rows.push(row);
    }

    fn lifetime(&self, call: &Call) -> Duration {
        let is_only_copy = self.is_only_reader && call.details.private.is_some();
        if is_only_copy { UNREAD_LIFETIME } else { CALL_LIFETIME }
    }

    fn kind(&self) -> &'static str {
        if self.is_owners { Record::OWN_CALL } else { KIND }
    }
}

impl Quotas {
    fn usage_mut(&mut self, subject: &Subject) -> &mut Usage {
        match subject {
            Subject::Chat => &mut self.chat,
            Subject::Alerts(_) => &mut self.alerts,
            Subject::Repeat { .. } => &mut self.repeats,
        }
    }
}

impl ClosedSet {
    fn insert(&mut self, id: CallId, now: Timestamp) {
        self.ids.insert(id);
        self.by_age.insert((now, id));
    }

    /// Removes and returns the oldest id, if it has outlived `lifetime` or there is no room for another.
    fn pop_excess(&mut self, lifetime: Duration, now: Timestamp) -> Option<CallId> {
        let &(closed_at, oldest) = self.by_age.first()?;
        let is_full = self.ids.len() >= MAX_CLOSED;
        let has_expired = age(closed_at, now) > lifetime;
        if !is_full && !has_expired {
            return None;
        }
        self.by_age.pop_first();
        self.ids.remove(&oldest);
        Some(oldest)
    }
}

#[cfg(test)]
mod tests;
