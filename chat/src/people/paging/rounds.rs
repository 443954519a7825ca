//! Pages people again and again about an alert that nobody has taken, for `--notify-repeat`.
//!
//! The time since an outage began is divided into *rounds* of the given interval. In each round but the zeroth, this
//! opens a call for a page for everybody whom the alert mentions, and for the fallback account. With an interval of
//! five minutes, an alert for `@ben` at 10:00:00 pages him at 10:00:10 through its own message. Round 1 pages him at
//! 10:05:10, round 2 at 10:10:10, and so on until somebody takes the alert, it ends, or its last message is a day old.
//!
//! Rounds are counted from the time in the outage's first message, which the table of alerts calls its *episode*. So
//! all pagers derive the same call ids without telling each other, and can agree on which of them sends each page.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use group::{Message, Now, Timestamp};

use super::calls::{Calls, GRACE, SETTLING_TIME};
use super::open_call::Subject;
use super::recipients::{Recipients, Role};
use crate::alerts::board::{Key, Row, View};
use crate::annotation::Annotation;
use crate::call::{Call, CallId};
use crate::id::Person;

/// The delay from the start of an outage to that of round 0.
///
/// A round's calls are due [`SETTLING_TIME`] after they open. Together that makes [`GRACE`], so a repeat is due a whole
/// number of intervals after an account's first page.
const OPENING_DELAY: Duration = GRACE.saturating_sub(SETTLING_TIME);

/// The most by which the calls of a round that was noticed late are backdated. This shortens their settling time.
const MAX_BACKDATING: Duration = Duration::from_millis(1_200);

/// Remembers which rounds have been opened.
#[derive(Clone, Debug)]
pub(super) struct Rounds {
    interval: Duration,
    /// The latest round of each alert that has been dealt with, whether or not it needed calls.
    handled: BTreeMap<Key, Round>,
    /// The version of the table of alerts at the last look, if it had nothing that could repeat.
    idle_version: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Round {
    /// When the outage began.
    episode: Timestamp,
    number: u64,
}

/// A round that has begun, and has not been dealt with yet.
struct Unhandled<'a> {
    row: &'a Row,
    round: Round,
    /// The number of rounds since the last one that was dealt with, or the maximum if there was none.
    rounds_behind: u64,
}

impl Rounds {
    pub(super) fn new(interval: Duration) -> Self {
        Self { interval, handled: BTreeMap::new(), idle_version: None }
    }

    /// Opens the calls of the rounds that have begun since the last look.
    pub(super) fn open(&mut self, calls: &mut Calls, role: &Role, view: View<'_>, now: Now) {
        self.handled.retain(|key, _| view.table.get(*key).is_some_and(|row| may_repeat(row, view, now.wall)));
        let mut unhandled = self.find_unhandled(view, now.wall);
        // There may not be room for all calls, so the alerts that have missed the most rounds go first.
        unhandled.sort_by_key(|it| Reverse(it.rounds_behind));

        // Most looks open nothing, and need no index of names.
        let recipients = LazyCell::new(|| Recipients::new(role, view));
        for Unhandled { row, round, .. } in unhandled {
            // In round 0, the alert's own message pages people.
            let needs_calls = round.number > 0 && !row.is_taken(view.chat);
            if needs_calls {
                let opened_at = self.backdate(row, round, now);
                let has_room = open_round(row, round, &recipients, calls, view, opened_at);
                if !has_room {
                    // This round and the remaining ones stay unhandled, so the next look tries them again.
                    return;
                }
            }
            self.handled.insert(row.key(), round);
        }
    }

    /// Returns true if no round can begin until the table of alerts changes.
    pub(super) fn is_idle(&self, view: View<'_>) -> bool {
        self.idle_version == Some(view.table.version)
    }

    /// Returns the latest round whose page is due. Round 1 is due one interval after an account's first page.
    pub(super) fn due_round(&self, row: &Row, now: Timestamp) -> u64 {
        self.whole_intervals(outage_age(row, now).saturating_sub(GRACE))
    }

    /// Returns the rounds that have begun since the last look, and notes whether any alert can repeat at all.
    fn find_unhandled<'a>(&mut self, view: View<'a>, now: Timestamp) -> Vec<Unhandled<'a>> {
        self.idle_version = Some(view.table.version);
        let mut unhandled = Vec::new();
        for row in view.table.iter() {
            if !may_repeat(row, view, now) {
                continue;
            }
            self.idle_version = None;
            let number = self.whole_intervals(outage_age(row, now).saturating_sub(OPENING_DELAY));
            let round = Round { episode: row.latest().episode, number };
            let rounds_behind = match self.handled.get(&row.key()) {
                Some(last) if *last == round => continue,
                Some(last) => number.abs_diff(last.number),
                None => u64::MAX,
            };
            unhandled.push(Unhandled { row, round, rounds_behind });
        }
        unhandled
    }

    /// Returns the time at which the calls of a round count as opened.
    ///
    /// The table is looked at only once a second. A call must still fall due together with its round, or it could miss
    /// the page that bundles the person's other alerts of that round.
    fn backdate(&self, row: &Row, round: Round, now: Now) -> Now {
        let since_round_zero = outage_age(row, now.wall).saturating_sub(OPENING_DELAY);
        let lateness = since_round_zero.saturating_sub(self.interval.saturating_mul(round.number as u32));
        let instant = now.instant.checked_sub(lateness.min(MAX_BACKDATING)).unwrap_or(now.instant);
        Now { instant, ..now }
    }

    fn whole_intervals(&self, time: Duration) -> u64 {
        (time.as_millis() / self.interval.as_millis().max(1)) as u64
    }
}

fn outage_age(row: &Row, now: Timestamp) -> Duration {
    now.saturating_since(row.latest().episode)
}

/// Returns true if an alert repeats unless it is taken.
fn may_repeat(row: &Row, view: View<'_>, now: Timestamp) -> bool {
    let latest = row.latest();
    let mentions_anybody = !row.description.calls.is_empty();
    if !latest.fires() || !mentions_anybody || !row.is_fresh(now) {
        return false;
    }
    // An alert from a backup may have ended long ago.
    if view.chat.was_restored_between(latest.stamp.sent_at, now) {
        return false;
    }
    // This member may have missed the alert's end in a gap of its history. The other members would then see no open
    // alert, so nobody there could take it and stop the pages.
    if let Some((last_missed_index, _)) = view.table.losses.gap
        && let Some(index) = latest.stamp.index
        && index <= last_missed_index
    {
        return false;
    }
    true
}

/// Opens one round's call for each person whom an alert repeats to. Returns false as soon as there is no room.
fn open_round(
    row: &Row,
    round: Round,
    recipients: &Recipients<'_>,
    calls: &mut Calls,
    view: View<'_>,
    now: Now,
) -> bool {
    let mut people = recipients.called_by_alert(&row.description.calls);
    people.extend(recipients.fallback);
    for person in people {
        let Some(recipient) = recipients.people.get(&person) else { continue };
        forget_earlier_rounds(row, round, person, calls);
        // A call needs a message, so this stands in for one. Its text is written when it is paged.
        let message = Message {
            id: CallId::of_round(row.identity.id, round.episode, round.number, person).message,
            from: row.hook.clone(),
            from_id: Person::HOOK.user_id(view.group.me().id, 0),
            text: String::new(),
            sent_at: now.wall,
            earlier: false,
        };
        let call = Call::public(message, Annotation::default(), person, recipient.name.clone());
        let has_room = calls.add(call, Subject::Repeat { key: row.key(), episode: round.episode }, now);
        if !has_room {
            return false;
        }
    }
    true
}

/// Drops a person's open calls for the rounds before this one, so that they do not pile up behind a failing command.
fn forget_earlier_rounds(row: &Row, round: Round, person: Person, calls: &mut Calls) {
    let id_of = |number| CallId::of_round(row.identity.id, round.episode, number, person);
    // Ids sort by round before person, so this range has other people's calls too.
    let in_earlier_rounds = calls.open.range(id_of(0)..id_of(round.number)).map(|(id, _)| *id);
    let earlier: Vec<_> = in_earlier_rounds.filter(|id| id.person == person).collect();
    // The oldest call has counted the failures, on which the back-off depends. So it stays until a page gets through.
    let previous_was_paged = calls.is_closed(id_of(round.number - 1));
    let kept = if previous_was_paged { 0 } else { 1 };
    for id in earlier.into_iter().skip(kept) {
        calls.forget(id);
    }
}
