//! Delivers the member's events to everybody who reads them.
//!
//! A *reader* is one stream of events with a bounded queue. The application gets the first at the start, the gateway
//! for chat clients has one, and *subscribers*, such as a console or a web page, can be added at any time. If Ben says
//! something, Ana's console and her browser each get a copy of that event.
//!
//! Events are gathered, and [`Readers::flush`] delivers them together, so that a reader wakes once for many. While a
//! reader's queue is full, the driver stops reading its links for a limited time, as `backpressure` explains.

use std::mem::discriminant;
use std::time::{Duration, Instant};

use chat::Update;
use futures::FutureExt;
use futures::future::{pending, select_all};
use group::{News, Report};

use super::backpressure::ReaderWait;
use crate::events::{EventSender, Events, Item, events};

/// A reader of events.
#[derive(Debug)]
pub(crate) struct Reader {
    sender: EventSender,
    /// Returns true for the events that the reader gets. Without this filter it gets all of them.
    wants: Option<fn(&News) -> bool>,
    /// True unless it is the application's first stream or the gateway's.
    is_subscriber: bool,
    wait: ReaderWait,
}

/// All readers of events.
#[derive(Debug)]
pub(crate) struct Readers {
    readers: Vec<Reader>,
    /// The events that wait for `flush`.
    pending: Vec<Item>,
    /// The latest report of each kind. A report describes a lasting state, such as a gap in the history, so each new
    /// stream begins with these.
    reports: Vec<Report>,
    /// The longest time for which the driver waits for a reader that takes no events.
    max_wait: Duration,
    /// True if nobody reads private messages on the application's first stream, and no pager passes them to a person.
    is_unattended: bool,
}

impl Reader {
    /// Creates a reader of all events, and its stream.
    pub(crate) fn new() -> (Self, Events) {
        let (sender, events) = events();
        (Self { sender, wants: None, is_subscriber: false, wait: ReaderWait::default() }, events)
    }

    /// Creates a further reader of all events, and its stream.
    pub(crate) fn subscriber() -> (Self, Events) {
        let (reader, events) = Self::new();
        (Self { is_subscriber: true, ..reader }, events)
    }

    /// Creates a reader of some events, and its stream.
    pub(crate) fn of(wants: fn(&News) -> bool) -> (Self, Events) {
        let (reader, events) = Self::new();
        (Self { wants: Some(wants), ..reader }, events)
    }

    fn wants(&self, item: &Item) -> bool {
        let Some(wants) = self.wants else { return true };
        match item {
            Item::News(news) => wants(news),
            // The filter knows only plain events, so an update passes only if it can be expressed as one.
            Item::Update(update) => match update.clone().and_then(Update::into_event) {
                Some(event) => wants(&event.into()),
                None => false,
            },
        }
    }
}

impl Readers {
    /// Begins with these readers. The other arguments are described at the fields of the same names.
    pub(crate) fn new(readers: Vec<Reader>, max_wait: Duration, is_unattended: bool) -> Self {
        Self { readers, pending: Vec::new(), reports: Vec::new(), max_wait, is_unattended }
    }

    /// Adds a reader of all events from now on.
    pub(crate) fn subscribe(&mut self) -> Events {
        // The events so far belong only to the earlier readers.
        self.flush();
        let (reader, events) = Reader::subscriber();
        reader.sender.push(self.reports.iter().map(|report| Update::Report(report.clone()).into()));
        self.readers.push(reader);
        events
    }

    /// Adds an event, which the next `flush` delivers.
    pub(crate) fn push(&mut self, news: impl Into<Item>) {
        self.pending.push(news.into());
    }

    /// Passes on a report, unless it repeats the last of its kind.
    pub(super) fn report(&mut self, report: Report) {
        if !self.reports.contains(&report) {
            self.reports.retain(|earlier| discriminant(earlier) != discriminant(&report));
            self.reports.push(report.clone());
            self.push(Update::Report(report));
        }
    }

    /// Returns true if somebody would see a private message. Otherwise its sender is told that it was not delivered.
    pub(super) fn is_attended(&self) -> bool {
        !self.is_unattended || self.readers.iter().any(|reader| reader.is_subscriber && !reader.sender.is_abandoned())
    }

    /// Delivers the events so far, and forgets the readers that are gone.
    pub(super) fn flush(&mut self) {
        if self.pending.is_empty() {
            return;
        }
        let pending = &mut self.pending;
        let mut readers_left = self.readers.len();
        // `push` returns false for a reader whose stream was dropped.
        self.readers.retain(|reader| {
            readers_left -= 1;
            if readers_left == 0 {
                // The last reader gets the originals, so the usual case of a single reader costs no copy.
                reader.sender.push(pending.drain(..).filter(|item| reader.wants(item)))
            } else {
                reader.sender.push(pending.iter().filter(|item| reader.wants(item)).cloned())
            }
        });
        // Without any reader, the events are still here.
        pending.clear();
    }

    /// Returns true if the driver waits for a reader that is behind.
    pub(super) fn are_behind(&mut self, now: Instant) -> bool {
        let mut is_behind = false;
        // `waits` also begins and ends the wait for each reader, so the loop must visit all of them.
        for reader in &mut self.readers {
            is_behind |= reader.wait.waits(reader.sender.is_full(), self.max_wait, now);
        }
        is_behind
    }

    /// Returns the time at which the earliest of the present waits reaches its limit.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let earliest = self.readers.iter().filter_map(|reader| reader.wait.waits_since()).min()?;
        Some(earliest + self.max_wait)
    }

    /// Waits until a reader for which the driver waits has taken some events. Without such a reader it waits for ever.
    pub(super) async fn room(&self) {
        let full = self.readers.iter().filter(|reader| reader.wait.waits_since().is_some());
        let rooms: Vec<_> = full.map(|reader| reader.sender.room().boxed()).collect();
        // `select_all` panics on an empty list.
        if rooms.is_empty() {
            return pending().await;
        }
        select_all(rooms).await;
    }
}

#[cfg(test)]
mod tests {
    use group::Event;

    use super::*;

    fn lines(lines: u64) -> Event {
        Event::Skipped { lines }
    }

    #[test]
    fn each_reader_gets_the_events_that_it_wants_and_one_that_is_gone_costs_nothing() {
        let (reader, mut first) = Reader::of(|news| !matches!(news.event(), Some(Event::Quorum { .. })));
        let mut readers = Readers::new(vec![reader], Duration::from_millis(200), false);
        readers.push(lines(1));
        let mut second = readers.subscribe();
        let quorum = Event::Quorum { held: true, missing: Vec::new() };
        readers.push(quorum.clone());
        readers.push(lines(2));
        readers.flush();
        assert_eq!([(); 3].map(|()| first.ready()), [Some(lines(1)), Some(lines(2)), None]);
        assert_eq!([(); 3].map(|()| second.ready()), [Some(quorum), Some(lines(2)), None]);
        drop(first);
        readers.push(lines(3));
        readers.flush();
        assert_eq!((second.ready(), readers.readers.len()), (Some(lines(3)), 1));
    }

    #[test]
    fn a_later_reader_begins_with_the_latest_report_of_each_kind() {
        let mut readers = Readers::new(Vec::new(), Duration::ZERO, false);
        let missed = |index| Report::Missed(history::Index::new(index).unwrap());
        [1, 2, 2].into_iter().for_each(|index| readers.report(missed(index)));
        assert_eq!(readers.subscribe().updates().all_ready().collect::<Vec<_>>(), [Update::Report(missed(2))]);
    }

    #[test]
    fn the_driver_waits_for_the_one_reader_that_is_behind() {
        let (reader, mut slow) = Reader::new();
        let (start, limit) = (Instant::now(), Duration::from_millis(200));
        let mut readers = Readers::new(vec![reader], limit, false);
        let mut quick = readers.subscribe();
        assert!(!readers.are_behind(start) && readers.room().now_or_never().is_none());
        (0..5_000).for_each(|count| readers.push(lines(count)));
        readers.flush();
        while quick.ready().is_some() {}
        assert!(readers.are_behind(start) && readers.poll_timeout() == Some(start + limit));
        assert!(readers.room().now_or_never().is_none());
        while slow.ready().is_some() {}
        assert!(!readers.are_behind(start + limit / 2) && readers.poll_timeout().is_none());
    }
}
