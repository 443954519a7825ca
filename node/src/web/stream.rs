//! The body of a response to `GET /events`: the chat's events for one reader, as server-sent events.
//!
//! An [`EventStream`] first sends its opening, which describes the present state. After that it is only a position in
//! the journal, the buffer of recent events that all streams share. It reads from there when the connection can take
//! more, so a slow browser needs no queue of its own. If it falls so far behind that its next event is gone, the stream
//! ends, and the browser opens another.

use std::cell::RefCell;
use std::convert::Infallible;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use chat::personal::Device;
use hyper::body::{Body, Bytes, Frame};
use hyper::rt::{Sleep, Timer as _};

use super::connection::Clock;
use super::journal::{Journal, Reader, Receipt};
use super::local_guests::Presence;
use super::tally::Share;

/// The time between signs of life. A page that gets none for a while knows that its member hangs.
const BEAT_INTERVAL: Duration = Duration::from_secs(2);

/// A sign of life: a comment, which no reader takes for an event.
const BEAT: &[u8] = b":\n\n";

/// The first lines of a stream, about the present state. Empty if the stream goes on after a break.
#[derive(Default)]
pub(super) struct Opening {
    pub(super) text: String,
    /// The place of the text in the sum of those that users have not taken yet.
    pub(super) unread: Option<Share>,
    /// The receipt for the private messages in the text.
    pub(super) receipt: Option<Receipt>,
}

/// An open stream of events.
pub(super) struct EventStream {
    journal: Rc<RefCell<Journal>>,
    number: u64,
    reader: Reader,
    device: Device,
    /// The number of the next event.
    next: u64,
    opening: Opening,
    beat: Pin<Box<dyn Sleep>>,
    /// The places of the stream in the sums of open streams: that of the page, and that of its user.
    _shares: (Share, Option<Presence>),
    /// True if the client acknowledges private messages. Otherwise they count as delivered once the connection has them.
    sends_receipts: bool,
}

impl EventStream {
    /// Begins a stream with the event of number `next`. `number` is that of the connection, which has no other stream.
    pub(super) fn new(
        journal: Rc<RefCell<Journal>>,
        number: u64,
        reader: Reader,
        (opening, next): (Opening, u64),
        shares: (Share, Option<Presence>),
        sends_receipts: bool,
    ) -> Self {
        let beat = Clock.sleep(BEAT_INTERVAL);
        let device = shares.1.as_ref().map_or(Device::Sole, Presence::device);
        Self { journal, number, reader, device, next, opening, beat, _shares: shares, sends_receipts }
    }
}

impl Body for EventStream {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let this = &mut *self;
        let frame = |part: Bytes| Poll::Ready(Some(Ok(Frame::data(part))));
        if !this.opening.text.is_empty() {
            return frame(std::mem::take(&mut this.opening.text).into());
        }
        // The connection asks for more only when it has sent nearly all of the opening.
        this.opening.unread = None;
        let mut journal = this.journal.borrow_mut();
        if !this.sends_receipts {
            this.opening.receipt.take().into_iter().for_each(Receipt::send);
            journal.acknowledge(this.reader, this.next);
        }
        let Some((part, next)) = journal.read(this.reader, this.device, this.next) else { return Poll::Ready(None) };
        this.next = next;
        if !part.is_empty() {
            return frame(part);
        }
        journal.wait(this.reader, this.number, cx.waker());
        if this.beat.as_mut().poll(cx).is_pending() {
            return Poll::Pending;
        }
        this.beat = Clock.sleep(BEAT_INTERVAL);
        frame(Bytes::from_static(BEAT))
    }
}

impl Drop for EventStream {
    fn drop(&mut self) {
        self.journal.borrow_mut().forget(self.reader, self.number);
    }
}
