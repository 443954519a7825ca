//! The messages that wait for their index in the history, and the notices about them (pure).
//!
//! The console never mentions a message that is confirmed within [`DELAYED_AFTER`]. That is the usual case, and a
//! notice for each would drown the conversation. If one waits for longer, a notice says that messages wait. A second
//! one says that they are confirmed.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use folkmoot::{Index, MessageId};

use crate::command::text::phrases::count;

/// The time that messages may wait, or a quorum may be missing, before a notice. Recovery from a death takes less.
pub(super) const DELAYED_AFTER: Duration = Duration::from_secs(2);

/// The time for counting messages that lose their indexes, before the notice. They lose them all at once.
const COUNTING: Duration = Duration::from_millis(200);

/// The most messages that the console watches. Without a quorum, the library bounds the backlog far below this.
const MAX_WATCHED: usize = 65_536;

/// The messages that wait for their indexes.
#[derive(Debug, Default)]
pub(super) struct WaitingLines {
    /// The messages in the order of their arrival, each with its time.
    waiting: BTreeMap<u64, (MessageId, Instant)>,
    /// The position of each message in that order.
    places: BTreeMap<MessageId, u64>,
    next: u64,
    /// True if the last notice said that messages wait.
    told: bool,
    /// The greatest confirmed index.
    last: Option<Index>,
    displaced: Option<Displaced>,
    expects_delays: bool,
}

/// Messages that have lost their indexes.
#[derive(Debug)]
struct Displaced {
    lines: u64,
    /// The first index that one of them had.
    from: Index,
    tell_at: Instant,
}

impl WaitingLines {
    /// Stops the notices about waiting messages. For people who chat in a group without fixed voters, these are
    /// ordinary messages. They hear only of numbers on their screen that have become wrong.
    pub(super) fn expect_delays(&mut self) {
        self.expects_delays = true;
    }

    /// Adds a message that has no index yet.
    pub(super) fn said(&mut self, id: MessageId, now: Instant) {
        if self.expects_delays || self.places.contains_key(&id) {
            return;
        }
        self.places.insert(id, self.next);
        self.waiting.insert(self.next, (id, now));
        self.next += 1;
        if self.waiting.len() > MAX_WATCHED
            && let Some((_, (oldest, _))) = self.waiting.pop_first()
        {
            self.places.remove(&oldest);
        }
    }

    /// Removes a message that has its index now. Returns a notice once no message has waited for long any more.
    pub(super) fn confirmed(&mut self, id: &MessageId, index: Index, now: Instant) -> Option<String> {
        if let Some(place) = self.places.remove(id) {
            self.waiting.remove(&place);
        }
        let last = self.last.map_or(index, |last| last.max(index));
        self.last = Some(last);
        if !self.told || self.overdue(now) {
            return None;
        }
        self.told = false;
        Some(format!("**confirmed up to #{last}**"))
    }

    /// Adds a message that lost its index and waits for another.
    pub(super) fn unconfirmed(&mut self, id: MessageId, was: Index, now: Instant) {
        self.said(id, now);
        self.last = self.last.min(Index::new(was.number() - 1));
        match &mut self.displaced {
            Some(displaced) => {
                displaced.lines += 1;
                displaced.from = displaced.from.min(was);
            }
            None => self.displaced = Some(Displaced { lines: 1, from: was, tell_at: now + COUNTING }),
        }
    }

    /// Forgets all messages. The console lost some events, so it no longer knows which messages wait.
    pub(super) fn forget(&mut self) {
        *self = Self { last: self.last, expects_delays: self.expects_delays, ..Self::default() };
    }

    /// Returns the time at which the next notice may be due.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let oldest = if self.told { None } else { self.waiting.first_key_value() };
        let overdue = oldest.map(|(_, (_, since))| *since + DELAYED_AFTER);
        overdue.into_iter().chain(self.displaced.as_ref().map(|displaced| displaced.tell_at)).min()
    }

    /// Returns the notices that are due.
    pub(super) fn handle_timeout(&mut self, now: Instant) -> Vec<String> {
        let mut said = Vec::new();
        if let Some(Displaced { lines, from, .. }) = self.displaced.take_if(|displaced| displaced.tell_at <= now) {
            let lines = count(lines);
            said.push(if self.expects_delays {
                format!("**two histories have merged, so messages from #{from} on get new numbers: see @history**")
            } else {
                format!("**no longer confirmed: {lines} from #{from} on, which wait for another number**")
            });
        }
        if !self.told && self.overdue(now) {
            self.told = true;
            said.push(format!("**not confirmed yet: {}**", count(self.waiting.len() as u64)));
        }
        said
    }

    fn overdue(&self, now: Instant) -> bool {
        self.waiting.first_key_value().is_some_and(|(_, (_, since))| *since + DELAYED_AFTER <= now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(number: u64) -> MessageId {
        format!("01890a5d-ac96-774b-bcce-b302099a8057:{number}").parse().unwrap()
    }

    fn place(number: u64) -> Index {
        Index::new(number).unwrap()
    }

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn what_is_confirmed_soon_is_never_mentioned() {
        let (mut ticks, now) = (WaitingLines::default(), Instant::now());
        for n in 0..100 {
            ticks.said(id(n), now + ms(50 * n));
            assert_eq!(ticks.confirmed(&id(n), place(n + 1), now + ms(50 * n + 1_999)), None);
        }
        assert_eq!(ticks.poll_timeout(), None);
    }

    #[test]
    fn what_waits_is_mentioned_once_and_so_is_its_end() {
        let (mut ticks, now) = (WaitingLines::default(), Instant::now());
        (0..3).for_each(|n| ticks.said(id(n), now + ms(n)));
        assert_eq!(ticks.poll_timeout(), Some(now + DELAYED_AFTER));
        assert_eq!(ticks.handle_timeout(now + ms(1_999)), [""; 0]);
        assert_eq!(ticks.handle_timeout(now + ms(2_000)), ["**not confirmed yet: 3 messages**"]);
        ticks.said(id(3), now + ms(4_000));
        assert_eq!((ticks.poll_timeout(), ticks.handle_timeout(now + ms(9_000))), (None, Vec::new()));
        for n in 0..3 {
            assert_eq!(ticks.confirmed(&id(n), place(809 + n), now + ms(9_000)), None);
        }
        let end = ticks.confirmed(&id(3), place(812), now + ms(9_000));
        assert_eq!(end.as_deref(), Some("**confirmed up to #812**"));
        ticks.said(id(4), now + ms(10_000));
        assert_eq!(ticks.poll_timeout(), Some(now + ms(12_000)), "the next that waits is mentioned again");
        assert_eq!(ticks.handle_timeout(now + ms(12_000)), ["**not confirmed yet: 1 message**"]);
    }

    #[test]
    fn it_ends_when_nothing_has_waited_for_long_though_the_talk_goes_on() {
        let (mut ticks, now) = (WaitingLines::default(), Instant::now());
        ticks.said(id(0), now);
        ticks.handle_timeout(now + DELAYED_AFTER);
        ticks.said(id(1), now + ms(4_000));
        let end = ticks.confirmed(&id(0), place(7), now + ms(4_100));
        assert_eq!(end.as_deref(), Some("**confirmed up to #7**"));
    }

    #[test]
    fn what_comes_with_its_place_waits_for_nothing() {
        let (mut ticks, now) = (WaitingLines::default(), Instant::now());
        assert_eq!(ticks.confirmed(&id(0), place(1), now), None);
        assert_eq!(ticks.poll_timeout(), None);
    }

    #[test]
    fn places_that_are_taken_back_are_counted_and_told_together() {
        let (mut ticks, now) = (WaitingLines::default(), Instant::now());
        for n in 0..5 {
            ticks.said(id(n), now);
            ticks.confirmed(&id(n), place(n + 1), now);
        }
        (2..5).rev().for_each(|n| ticks.unconfirmed(id(n), place(n + 1), now));
        let told = ticks.handle_timeout(ticks.poll_timeout().unwrap());
        assert_eq!(told, ["**no longer confirmed: 3 messages from #3 on, which wait for another number**"]);
        assert_eq!(ticks.handle_timeout(now + DELAYED_AFTER), ["**not confirmed yet: 3 messages**"]);
        ticks.confirmed(&id(2), place(3), now + DELAYED_AFTER);
        ticks.confirmed(&id(3), place(4), now + DELAYED_AFTER);
        let end = ticks.confirmed(&id(4), place(5), now + DELAYED_AFTER);
        assert_eq!(end.as_deref(), Some("**confirmed up to #5**"), "the places of the other history do not count");
    }

    #[test]
    fn what_is_watched_is_bounded_and_can_be_forgotten() {
        let (mut ticks, now) = (WaitingLines::default(), Instant::now());
        (0..MAX_WATCHED as u64 + 5).for_each(|n| ticks.said(id(n), now));
        assert_eq!((ticks.waiting.len(), ticks.places.len()), (MAX_WATCHED, MAX_WATCHED));
        ticks.forget();
        assert_eq!(ticks.poll_timeout(), None);
    }
}
