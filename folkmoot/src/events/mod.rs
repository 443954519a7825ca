//! The bounded queue that takes a member's events to the application.
//!
//! The application may be slow, or not read at all. That must neither fill the memory nor cost the member its links, so
//! the queue has two limits. Suppose that Ben floods the chat while Ana's program is busy:
//!
//! 1. At 1,024 events the queue counts as *full*. Her member stops reading its links for a moment, so a program that
//!    does read misses nothing.
//! 2. If she still takes nothing, the member goes on. At the second limit the queue discards the oldest events, and she
//!    later gets [`Event::Lagged`] with their number.
//!
//! The reader takes all that waits at once, so a flood costs one lock for many events. The same queue serves [`Events`]
//! and [`Updates`], and the first skips what is not a plain event.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::iter;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

use chat::Update;
use futures::Stream;
use futures::task::AtomicWaker;
use group::{Event, News};

/// The number of events at which the member stops reading its links: a hundred kilobytes of messages of usual length.
const FULL: usize = 1024;

/// The number of bytes of text and casts at which the member stops reading its links.
const FULL_BYTES: usize = 4 * 1024 * 1024;

/// The number of events at which there is room again. To wake the member for each event would cost more than it gains.
const ROOM: usize = FULL / 2;

/// The most events that may wait. It is far above [`FULL`], because the member handles each read of a link whole, and
/// one read can hold many tiny frames.
const MAX_EVENTS: usize = FULL + 65_536;

/// The most bytes that may wait.
const MAX_EVENT_BYTES: usize = 32 * 1024 * 1024;

/// What waits in the queue: the events of one batch, which stay together until somebody takes them, or one update.
#[derive(Clone, Debug)]
pub(crate) enum Item {
    News(News),
    /// The update is `None` once it has been taken.
    Update(Option<Update>),
}

impl Item {
    /// Returns the number of events that have not been taken yet.
    fn left(&self) -> usize {
        match self {
            Self::News(news) => news.left(),
            Self::Update(update) => update.iter().len(),
        }
    }

    fn bytes(&self) -> usize {
        match self {
            Self::News(news) => news.bytes(),
            Self::Update(Some(Update::Annotated(message, _))) => message.text.len(),
            Self::Update(Some(Update::Event(event))) => event.bytes(),
            Self::Update(_) => 0,
        }
    }

    fn next(&mut self) -> Option<Update> {
        match self {
            Self::News(news) => news.next().map(Update::Event),
            Self::Update(update) => update.take(),
        }
    }
}

impl From<News> for Item {
    fn from(news: News) -> Self {
        Self::News(news)
    }
}

impl From<Event> for Item {
    fn from(event: Event) -> Self {
        Self::News(event.into())
    }
}

impl From<Update> for Item {
    fn from(update: Update) -> Self {
        match update {
            Update::Event(event) => event.into(),
            update => Self::Update(Some(update)),
        }
    }
}

#[derive(Debug, Default)]
struct Shared {
    queue: Mutex<Queue>,
    /// Wakes the reader when there are events.
    filled: AtomicWaker,
    /// Wakes the member when the reader has taken them.
    drained: AtomicWaker,
}

#[derive(Debug, Default)]
struct Queue {
    news: VecDeque<Item>,
    /// The number of events in them.
    events: usize,
    /// The number of bytes of text and casts in the events.
    bytes: usize,
    /// The number of events that were discarded since the reader last took any.
    discarded: u64,
    /// True if no more events come.
    ended: bool,
    /// True if the application takes no more events.
    abandoned: bool,
}

impl Shared {
    fn queue(&self) -> MutexGuard<'_, Queue> {
        // A panic of the holder left the queue whole.
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Queue {
    /// Adds an item, and discards the oldest ones while the queue is above its bound.
    fn push(&mut self, mut news: Item) {
        if self.is_full()
            && let Item::News(news) = &mut news
        {
            // A short cast can keep the whole buffer of a read alive, while only its own bytes are counted. Nobody
            // takes it soon, so it gets a copy of its own.
            news.detach();
        }
        self.bytes += news.bytes();
        self.events += news.left();
        self.news.push_back(news);
        while self.events > MAX_EVENTS || self.bytes > MAX_EVENT_BYTES {
            let Some(oldest) = self.news.pop_front() else { return };
            self.bytes -= oldest.bytes();
            self.events -= oldest.left();
            self.discarded += oldest.left() as u64;
        }
    }

    fn is_full(&self) -> bool {
        self.events >= FULL || self.bytes >= FULL_BYTES
    }

    fn has_room(&self) -> bool {
        self.events <= ROOM && self.bytes <= FULL_BYTES / 2
    }
}

/// The member's end of the queue.
#[derive(Debug)]
pub(crate) struct EventSender {
    shared: Arc<Shared>,
}

/// The events of a member's group, in order. The stream ends after [`Event::Bye`].
///
/// In a task on the member's own thread ([`spawn_on_event_loop`](crate::runtime::spawn_on_event_loop)), an event
/// arrives some ten microseconds sooner than on a thread that must first wake up.
///
/// The member stops reading its links when 1,024 events wait, or 4 MiB of text and casts. It reads on when you have
/// taken some, or after a fifth of its `timeout`. From then on it discards the oldest events above 66,560, or 32 MiB.
/// The next event is then [`Event::Lagged`].
#[derive(Debug)]
pub struct Events {
    shared: Arc<Shared>,
    /// The events taken from the queue, all at once.
    taken: VecDeque<Item>,
}

/// The events of a member's group together with replies, retractions, files and reports, in order and within the limits
/// of [`Events`].
#[derive(Debug)]
pub struct Updates(Events);

/// Creates both ends of a queue.
pub(crate) fn events() -> (EventSender, Events) {
    let shared = Arc::<Shared>::default();
    (EventSender { shared: shared.clone() }, Events { shared, taken: VecDeque::new() })
}

impl EventSender {
    /// Moves events into the queue, which discards the oldest above its bound. Returns false if nobody reads it any
    /// longer.
    pub(crate) fn push(&self, news: impl Iterator<Item = Item>) -> bool {
        let mut queue = self.shared.queue();
        if queue.abandoned {
            return false;
        }
        let mut is_filled = false;
        for news in news {
            queue.push(news);
            is_filled = true;
        }
        drop(queue);
        if is_filled {
            self.shared.filled.wake();
        }
        true
    }

    pub(crate) fn is_full(&self) -> bool {
        self.shared.queue().is_full()
    }

    pub(crate) fn is_abandoned(&self) -> bool {
        self.shared.queue().abandoned
    }

    /// Waits until there is room again.
    pub(crate) async fn room(&self) {
        poll_fn(|cx| {
            self.shared.drained.register(cx.waker());
            let queue = self.shared.queue();
            if queue.abandoned || queue.has_room() { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
}

impl Drop for EventSender {
    fn drop(&mut self) {
        self.shared.queue().ended = true;
        self.shared.filled.wake();
    }
}

impl Events {
    /// Returns the next event, if there is one already.
    ///
    /// To take many events at once costs less than to wait for each.
    #[inline]
    pub fn ready(&mut self) -> Option<Event> {
        // Within a batch, skip the conversion to an update and back. It would cost more than decoding the message.
        if let Some(Item::News(news)) = self.taken.front_mut()
            && news.left() > 1
            && let event @ Some(_) = news.next()
        {
            return event;
        }
        self.all_ready().next()
    }

    /// Returns the events that are there already. The iterator ends even while a flood goes on.
    pub fn all_ready(&mut self) -> impl Iterator<Item = Event> {
        self.ready_updates().filter_map(Update::into_event)
    }

    /// Turns this stream into one that also has replies, retractions, files and reports.
    pub fn updates(self) -> Updates {
        Updates(self)
    }

    /// Returns the updates that are there already. It refills only once, or a flood would keep it from ever ending.
    fn ready_updates(&mut self) -> impl Iterator<Item = Update> {
        let mut is_refilled = false;
        iter::from_fn(move || {
            self.take().or_else(|| {
                if !std::mem::replace(&mut is_refilled, true) {
                    self.refill();
                }
                self.take()
            })
        })
    }

    /// Polls for the next update that `pick` accepts, and drops those before it.
    fn poll<T>(&mut self, cx: &mut Context<'_>, pick: impl Fn(Update) -> Option<T>) -> Poll<Option<T>> {
        let next = |events: &mut Self| iter::from_fn(|| events.take()).find_map(&pick);
        if let Some(event) = next(self) {
            return Poll::Ready(Some(event));
        }
        // The waker is registered before the queue is read, so that an event in between still wakes the reader.
        self.shared.filled.register(cx.waker());
        let more = self.refill();
        match next(self) {
            Some(event) => Poll::Ready(Some(event)),
            None if more => Poll::Pending,
            None => Poll::Ready(None),
        }
    }

    /// Returns the next of the updates taken from the queue.
    fn take(&mut self) -> Option<Update> {
        loop {
            let news = self.taken.front_mut()?;
            let event = news.next();
            if news.left() == 0 {
                self.taken.pop_front();
            }
            if event.is_some() {
                return event;
            }
        }
    }

    /// Takes all events that wait, once `taken` is used up. Returns true if more may come.
    fn refill(&mut self) -> bool {
        if self.taken.capacity() > FULL {
            // The flood is over, or pauses. This returns its memory.
            self.taken = VecDeque::new();
        }
        let mut queue = self.shared.queue();
        std::mem::swap(&mut queue.news, &mut self.taken);
        queue.events = 0;
        queue.bytes = 0;
        let discarded = std::mem::take(&mut queue.discarded);
        let ended = queue.ended;
        drop(queue);
        if discarded > 0 {
            self.taken.push_front(Event::Lagged { events: discarded }.into());
        }
        self.shared.drained.wake();
        !ended
    }
}

impl Stream for Events {
    type Item = Event;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Event>> {
        self.poll(cx, Update::into_event)
    }
}

impl Updates {
    /// Returns the updates that are there already, as [`Events::all_ready`] does.
    pub fn all_ready(&mut self) -> impl Iterator<Item = Update> {
        self.0.ready_updates()
    }
}

impl Stream for Updates {
    type Item = Update;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Update>> {
        self.0.poll(cx, Some)
    }
}

impl Drop for Events {
    fn drop(&mut self) {
        let mut queue = self.shared.queue();
        queue.abandoned = true;
        queue.news = VecDeque::new();
        queue.events = 0;
        queue.bytes = 0;
        drop(queue);
        self.shared.drained.wake();
    }
}

#[cfg(test)]
mod tests {
    use futures::{FutureExt, StreamExt};

    use super::*;

    fn lines(range: std::ops::Range<u64>) -> impl Iterator<Item = Item> {
        range.map(|lines| Event::Skipped { lines }.into())
    }

    #[test]
    fn events_come_out_in_order_and_the_stream_ends_with_the_member() {
        let (outbox, mut events) = events();
        outbox.push(lines(0..3));
        outbox.push(lines(3..5));
        drop(outbox);
        let all: Vec<_> = transport::runtime::block_on(events.by_ref().collect());
        assert_eq!(all, (0..5).map(|lines| Event::Skipped { lines }).collect::<Vec<_>>());
    }

    #[test]
    fn all_events_that_are_there_come_at_once_and_later_ones_do_not() {
        let (outbox, mut events) = events();
        outbox.push(lines(0..3));
        assert!(events.ready().is_some());
        outbox.push(lines(3..5));
        let seen = events.all_ready().inspect(|_| _ = outbox.push(lines(0..1))).count();
        assert_eq!(seen, 2 + 2 + 2, "those taken before, and those in the queue at their end");
    }

    #[test]
    fn a_full_mailbox_has_room_again_when_it_is_emptied() {
        let (outbox, mut events) = events();
        outbox.push(lines(0..FULL as u64));
        assert!(outbox.is_full() && outbox.room().now_or_never().is_none());
        assert!(events.ready().is_some());
        assert!(outbox.room().now_or_never().is_some());
    }

    #[test]
    fn above_the_bound_the_oldest_are_discarded_and_counted() {
        let (outbox, mut events) = events();
        outbox.push(lines(0..MAX_EVENTS as u64 + 7));
        assert_eq!(events.ready(), Some(Event::Lagged { events: 7 }));
        assert_eq!(events.ready(), Some(Event::Skipped { lines: 7 }));
    }

    #[test]
    fn long_events_fill_a_mailbox_sooner() {
        let (outbox, mut events) = events();
        let from = overlay::PeerId::random();
        let long = |count| (0..count).map(|_| Event::Cast { from, bytes: vec![7; 64 * 1024].into() }.into());
        outbox.push(long(FULL_BYTES / (64 * 1024)));
        assert!(outbox.is_full() && outbox.room().now_or_never().is_none());
        outbox.push(long(MAX_EVENT_BYTES / (64 * 1024)));
        assert_eq!(events.ready(), Some(Event::Lagged { events: (FULL_BYTES / (64 * 1024)) as u64 }));
        assert!(!outbox.is_full() && outbox.room().now_or_never().is_some());
    }

    #[test]
    fn in_a_full_mailbox_a_short_cast_keeps_no_long_buffer() {
        let (outbox, mut events) = events();
        outbox.push(lines(0..FULL as u64));
        let buffer = bytes::Bytes::from(vec![7; 32 * 1024]);
        outbox.push(std::iter::once(Event::Cast { from: overlay::PeerId::random(), bytes: buffer.slice(..1) }.into()));
        assert!(buffer.is_unique());
        let last = std::iter::from_fn(|| events.ready()).last();
        assert!(matches!(last, Some(Event::Cast { bytes, .. }) if *bytes == [7]));
    }

    #[test]
    fn a_mailbox_that_nobody_reads_any_longer_is_never_full() {
        let (outbox, events) = events();
        drop(events);
        assert!(!outbox.push(lines(0..2 * MAX_EVENTS as u64)));
        assert!(!outbox.is_full() && outbox.room().now_or_never().is_some());
    }
}
