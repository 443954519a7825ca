//! `--notify-repeat`: opens a call for each round in which an alert is still untaken.
//!
//! Rounds are counted from the time in the alert's first message, so all pagers derive the same calls and can take turns.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::time::Duration;

use chat::{Annotation, Person};
use group::{Message, Now, Timestamp};

use super::callees::Recipients;
use super::calls::{Calls, GRACE, LISTENING, Subject};
use crate::board::{Key, Row, View};
use crate::call::{Call, CallId};

/// The delay from an alert to the start of its rounds. The rest of the grace period is for the pagers' claims.
const LEAD: Duration = GRACE.saturating_sub(LISTENING);

/// How much of that rest a late look at the table may use up.
const MAX_BACKDATING: Duration = Duration::from_millis(1_200);

#[derive(Clone, Debug)]
pub(super) struct Rounds {
    interval: Duration,
    /// The outage and the round for which each alert was last considered.
    considered: BTreeMap<Key, (Timestamp, u64)>,
    /// The version of the table, if it had nothing that could repeat.
    idle_at: Option<u64>,
}

impl Rounds {
    pub(super) fn new(interval: Duration) -> Self {
        Self { interval, considered: BTreeMap::new(), idle_at: None }
    }

    /// Opens the calls of the rounds that have begun.
    pub(super) fn open<'a>(
        &mut self,
        calls: &mut Calls,
        recipients: impl FnOnce() -> Recipients<'a>,
        view: View<'_>,
        now: Now,
    ) {
        let recipients = LazyCell::new(recipients);
        let may_repeat = |row: &Row| {
            // An alert from a backup may have ended long ago.
            let is_recent =
                row.is_fresh(now.wall) && !view.chat.was_restored_between(row.latest().stamp.sent_at, now.wall);
            // Nobody at another member could stop the pages for an alert whose end only this one has missed.
            let is_doubtful =
                view.table.losses.gap.zip(row.latest().stamp.index).is_some_and(|((gap, _), at)| at <= gap);
            row.latest().fires() && !row.description.calls.is_empty() && is_recent && !is_doubtful
        };
        self.considered.retain(|key, _| view.table.get(*key).is_some_and(may_repeat));
        self.idle_at = Some(view.table.version);
        let mut begun = Vec::new();
        for row in view.table.iter().filter(|row| may_repeat(row)) {
            self.idle_at = None;
            let current = (row.latest().episode, self.count(row, LEAD, now.wall));
            let last = self.considered.get(&row.key()).copied();
            if last != Some(current) {
                begun.push((last.map_or(u64::MAX, |(_, round)| current.1.abs_diff(round)), current, row));
            }
        }
        // If there is not room for all, those that have missed the most rounds go first.
        begun.sort_by_key(|(missed, ..)| std::cmp::Reverse(*missed));
        for (_, (episode, round), row) in begun {
            let is_due = round > 0 && row.is_open(view.chat) && !row.is_taken(view.chat);
            // The call must fall due together with its round, or it could miss the bundle of that round.
            let began = Self::age(row, LEAD, now.wall).saturating_sub(self.interval.saturating_mul(round as u32));
            let opened =
                Now { instant: now.instant.checked_sub(began.min(MAX_BACKDATING)).unwrap_or(now.instant), ..now };
            if is_due && !open_round(row, round, &recipients, calls, view, opened) {
                return;
            }
            self.considered.insert(row.key(), (episode, round));
        }
    }

    pub(super) fn is_idle(&self, view: View<'_>) -> bool {
        self.idle_at == Some(view.table.version)
    }

    /// Returns the latest round that is due. The first is due one interval after an account's first page.
    pub(super) fn round(&self, row: &Row, now: Timestamp) -> u64 {
        self.count(row, GRACE, now)
    }

    fn count(&self, row: &Row, delay: Duration, now: Timestamp) -> u64 {
        (Self::age(row, delay, now).as_millis() / self.interval.as_millis().max(1)) as u64
    }

    fn age(row: &Row, delay: Duration, now: Timestamp) -> Duration {
        now.saturating_since(row.latest().episode).saturating_sub(delay)
    }
}

/// Returns false if there is no room.
fn open_round(row: &Row, round: u64, recipients: &Recipients<'_>, calls: &mut Calls, view: View<'_>, now: Now) -> bool {
    let episode = row.latest().episode;
    let mut people = recipients.called_by(&row.description.calls);
    people.extend(recipients.fallback);
    people.into_iter().all(|person| {
        let id = |round| CallId::of_round(row.identity.id, episode, round, person);
        let Some(recipient) = recipients.people.get(&person) else { return true };
        let waiting = calls.open.range(id(0)..id(round)).filter(|(earlier, _)| earlier.person == person);
        // Rounds do not pile up behind a failing command. The oldest knows of the failures, so it stays until a page.
        let kept = usize::from(!calls.is_closed(id(round - 1)));
        for overtaken in waiting.skip(kept).map(|(earlier, _)| *earlier).collect::<Vec<_>>() {
            calls.forget(overtaken);
        }
        // Its text is written when it is paged.
        let message = Message {
            id: id(round).message,
            from: row.hook.clone(),
            from_id: Person::HOOK.user_id(view.group.me().id, 0),
            text: String::new(),
            sent_at: now.wall,
            earlier: false,
        };
        let call = Call::public(message, Annotation::default(), person, recipient.name.clone());
        calls.add(call, Subject::Repeat(row.key(), episode), now)
    })
}
