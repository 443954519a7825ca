//! Holds the frames that wait to be written to one link, and decides which go next. It does no I/O.
//!
//! Suppose that host a sends a megabyte of history to host b, and an election begins. If the vote waited behind the
//! history, it might come too late. So the queue has two lanes: *urgent* frames (elections, pings) overtake *bulk*
//! (everything else). Each lane keeps its frames in chunks of about 16 KiB at most. The link's writer task takes a few
//! chunks at a time, so an urgent frame waits for one write at most.
//!
//! The size of a write follows the link's speed. A *fast* link gets several chunks at once, which saves system calls. A
//! *thin* link, one on which bulk has had to wait although little was written, gets only a small slice of a chunk.
//!
//! If a produces faster than b reads, three limits apply:
//!
//! 1. Above [`HIGH_WATER_BYTES`] the queue is *behind*, and *holds* the senders that can wait, until it is below
//!    [`LOW_WATER_BYTES`]. `supervisor` releases them after the `timeout`, because a hung peer must not stop the chat
//!    (decision 2 in `docs/decisions`).
//! 2. At [`MAX_QUEUE_BYTES`] the queue refuses more bulk. The layers above deal with that loss.
//! 3. If a queue that is behind writes less than [`PROGRESS_BYTES`] in the time for which its link may be silent,
//!    `supervisor` ends the link. A slow link that makes progress stays up.

use std::time::Instant;

use bytes::Bytes;
use overlay::MAX_MESSAGE_BYTES;

use crate::chunks::{CHUNK_BYTES, Chunks};
use crate::error::SendError;
use crate::frame::{self, HEADER_BYTES, Kind, PIECE_BYTES};
use crate::relay::RELAYED_BYTES;

/// The most bulk that may wait for one link, in bytes: a few of the longest messages. A peer that is further behind is
/// better served by catching up afterwards than by a longer queue.
pub(crate) const MAX_QUEUE_BYTES: usize = 4 * MAX_MESSAGE_BYTES;

/// The amount of bulk above which a queue is behind, in bytes. A longer queue would not make a link faster. These bytes
/// wait here and not in the kernel, so an urgent frame can still overtake them.
pub(crate) const HIGH_WATER_BYTES: usize = 256 * 1024;

/// The length below which a queue has caught up, in bytes: low enough that senders do not wake for a few frames.
pub(crate) const LOW_WATER_BYTES: usize = HIGH_WATER_BYTES / 2;

/// The most urgent bytes that wait: a few thousand control messages. A link on which more pile up is not alive.
const MAX_URGENT_QUEUE_BYTES: usize = 1024 * 1024;

/// The most bytes of frames in one write. Beyond this a system call's cost no longer shows.
const WRITE_BYTES: usize = 4 * CHUNK_BYTES;

/// The bytes that a queue which is behind must write to count as making progress. This is one full write, less one
/// chunk because the last chunk may be short.
const PROGRESS_BYTES: usize = WRITE_BYTES - CHUNK_BYTES;

/// The bytes written between two pings that show a link to be fast: 8 Mbit/s at the default heartbeat.
const FAST_BYTES: usize = 256 * 1024;

/// The most bulk in one write to a thin link: 64 ms at 256 kbit/s. A whole chunk would hold up a lease's renewal for
/// half a second.
const SLICE_BYTES: usize = 2 * 1024;

/// The number of pings for which a link counts as thin after bulk has had to wait for it: about ten seconds at the
/// default heartbeat.
const THIN_PINGS: u8 = 40;

/// The next step of the writer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Next {
    /// The writer writes the chunks that it got, then calls [`Queue::wrote`].
    Write,
    /// No frame waits.
    Idle,
    /// All frames were written, the farewell last: the writer closes the sending side.
    End,
}

/// The outgoing frames of one link.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    urgent: Chunks,
    bulk: Chunks,
    /// The bytes of bulk that the writer has taken and not yet written. They still count towards the limits.
    writing: usize,
    /// The time at which the queue fell behind or last made progress, or `None` if it is not behind.
    behind_since: Option<Instant>,
    /// The time since which senders have been held. Unlike `behind_since`, progress does not move it.
    holding_since: Option<Instant>,
    /// The number of bytes written since `behind_since`.
    written_behind: usize,
    /// The bytes written since the last ping.
    written_this_interval: usize,
    /// The bytes written between the last two pings.
    written_last_interval: usize,
    /// The number of pings until the link no longer counts as thin.
    thin_for: u8,
    /// The goodbye of a peer that leaves. It is in neither lane, because it must follow everything in both.
    farewell: Option<Bytes>,
    stage: Stage,
}

/// The stages of a queue on its way to the end.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
enum Stage {
    /// The queue takes everything.
    #[default]
    Open,
    /// The farewell is queued. The queue takes no more messages. It still takes control frames, because the link must
    /// keep proving itself with pings until the rest is written.
    Ending,
    /// The writer has stopped. The queue takes nothing.
    Closed,
}

impl Queue {
    /// Queues a frame that overtakes bulk. It is at most [`PIECE_BYTES`] long.
    pub(crate) fn push_urgent(&mut self, kind: Kind, body: &[u8]) -> Result<(), SendError> {
        if body.len() > PIECE_BYTES {
            return Err(SendError::TooLong(body.len()));
        }
        if !self.accepts(kind) {
            return Err(SendError::NotLinked);
        }
        if self.urgent.bytes() + HEADER_BYTES + body.len() > MAX_URGENT_QUEUE_BYTES {
            return Err(SendError::Full);
        }
        self.urgent.push(kind, &[body]);
        Ok(())
    }

    /// Queues a message of a bulk kind, in pieces if it is long. On an error nothing of it is queued.
    pub(crate) fn push_bulk(&mut self, kind: Kind, message: &[u8], now: Instant) -> Result<(), SendError> {
        if message.len() > MAX_MESSAGE_BYTES + RELAYED_BYTES {
            return Err(SendError::TooLong(message.len()));
        }
        self.check_room(kind, message.len() + HEADER_BYTES)?;
        self.bulk.push(kind, &[message]);
        self.note_length(now);
        Ok(())
    }

    /// Queues chunks of frames that other links share. It takes all or none, because a message may span two chunks.
    pub(crate) fn push_chunks(&mut self, chunks: &[Bytes], now: Instant) -> Result<(), SendError> {
        self.check_room(Kind::Bulk, chunks.iter().map(Bytes::len).sum())?;
        for chunk in chunks {
            self.bulk.push_shared(chunk);
        }
        self.note_length(now);
        Ok(())
    }

    /// Returns true if no frame waits, and the queue is still open.
    pub(crate) fn is_idle(&self) -> bool {
        self.urgent.is_empty() && self.bulk.is_empty() && self.stage == Stage::Open
    }

    /// Returns true if bulk has lately waited for this link, although it carried little.
    pub(crate) fn is_thin(&self) -> bool {
        self.thin_for > 0 && !self.is_fast()
    }

    /// Returns the bytes of all frames that are queued or being written.
    pub(crate) fn bytes(&self) -> usize {
        self.urgent.bytes() + self.bulk_bytes()
    }

    fn check_room(&self, kind: Kind, bytes: usize) -> Result<(), SendError> {
        if !self.accepts(kind) {
            Err(SendError::NotLinked)
        } else if self.bulk_bytes() + bytes > MAX_QUEUE_BYTES {
            Err(SendError::Full)
        } else {
            Ok(())
        }
    }

    /// Returns the bytes of bulk that are queued or being written.
    fn bulk_bytes(&self) -> usize {
        self.bulk.bytes() + self.writing
    }

    /// Marks the queue as behind if it has just passed the high-water mark.
    fn note_length(&mut self, now: Instant) {
        if self.bulk_bytes() > HIGH_WATER_BYTES && self.behind_since.is_none() {
            self.behind_since = Some(now);
            self.holding_since = Some(now);
            self.written_behind = 0;
        }
    }

    /// Queues the last frame of all. The writer still writes the frames before it.
    pub(crate) fn push_farewell(&mut self, body: &[u8]) {
        if self.stage == Stage::Open {
            let mut frame = Vec::new();
            frame::push_frame(&mut frame, Kind::Control, &[body]);
            self.farewell = Some(frame.into());
            self.stage = Stage::Ending;
        }
    }

    /// Drops the waiting frames and takes no more. Otherwise a queue without a writer would hold senders for ever.
    pub(crate) fn close(&mut self) {
        *self = Self { stage: Stage::Closed, ..Self::default() };
    }

    /// Returns the writer's next step, and moves the next frames to `chunks`.
    pub(crate) fn next(&mut self, chunks: &mut Vec<Bytes>) -> Next {
        if self.stage == Stage::Ending && self.farewell.is_none() {
            return Next::End;
        }
        let mut room = if self.is_fast() { WRITE_BYTES } else { CHUNK_BYTES };
        room -= self.urgent.drain(room, chunks);
        if self.is_thin() {
            // An urgent frame cannot overtake a write that has begun, so on a thin link each write must be short.
            self.bulk.slice_first(SLICE_BYTES);
            room = room.min(HEADER_BYTES + SLICE_BYTES);
        }
        self.writing = self.bulk.drain(room, chunks);
        if chunks.is_empty() {
            chunks.extend(self.farewell.take());
        }
        if chunks.is_empty() { Next::Idle } else { Next::Write }
    }

    /// Records that this many bytes were written.
    pub(crate) fn wrote(&mut self, bytes: usize, now: Instant) {
        self.writing = 0;
        self.written_behind += bytes;
        self.written_this_interval += bytes;
        if self.bulk_bytes() < LOW_WATER_BYTES {
            self.behind_since = None;
            self.holding_since = None;
        } else if self.behind_since.is_some() && self.written_behind >= PROGRESS_BYTES {
            // The link is slow but not stuck, so the time after which it is ended starts again.
            self.behind_since = Some(now);
            self.written_behind = 0;
        }
    }

    /// Ends an interval over which the link's speed is measured. The link calls this at each ping.
    pub(crate) fn end_interval(&mut self) {
        let is_held_up = self.bulk_bytes() > SLICE_BYTES && !self.is_fast();
        self.thin_for = if is_held_up { THIN_PINGS } else { self.thin_for.saturating_sub(1) };
        self.written_last_interval = self.written_this_interval;
        self.written_this_interval = 0;
    }

    /// Returns true if the link has lately been so fast that long writes delay nothing.
    pub(crate) fn is_fast(&self) -> bool {
        self.written_this_interval >= FAST_BYTES || self.written_last_interval >= FAST_BYTES
    }

    /// Returns the time since which the queue has been behind without making progress.
    pub(crate) fn behind_since(&self) -> Option<Instant> {
        self.behind_since
    }

    /// Returns the time since which senders have been waiting for this queue.
    pub(crate) fn holding_since(&self) -> Option<Instant> {
        self.holding_since
    }

    /// Stops holding senders. The queue holds them again only after it has caught up and fallen behind once more.
    pub(crate) fn release_senders(&mut self) {
        self.holding_since = None;
    }

    /// Returns true if the queue still accepts frames of this kind.
    fn accepts(&self, kind: Kind) -> bool {
        match self.stage {
            Stage::Open => true,
            Stage::Ending => kind == Kind::Control,
            Stage::Closed => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frame::first_frame;

    fn written(queue: &mut Queue) -> Vec<(Kind, Vec<u8>)> {
        let mut frames = Vec::new();
        while let (Next::Write, bytes) = next(queue) {
            let mut rest = &bytes[..];
            while let Some(frame) = first_frame(rest).unwrap() {
                frames.push((frame.kind, frame.body.to_vec()));
                rest = &rest[HEADER_BYTES + frame.body.len()..];
            }
            queue.wrote(bytes.len(), Instant::now());
        }
        frames
    }

    /// Returns the writer's next step, with all bytes to write.
    fn next(queue: &mut Queue) -> (Next, Vec<u8>) {
        let mut chunks = Vec::new();
        (queue.next(&mut chunks), chunks.concat())
    }

    #[test]
    fn many_small_frames_travel_in_one_write() {
        let mut queue = Queue::default();
        for _ in 0..100 {
            queue.push_bulk(Kind::Bulk, b"Hi", Instant::now()).unwrap();
        }
        assert!(matches!(next(&mut queue), (Next::Write, bytes) if bytes.len() == 100 * (HEADER_BYTES + 2)));
        assert_eq!(next(&mut queue).0, Next::Idle);
    }

    #[test]
    fn urgent_frames_overtake_bulk_and_the_farewell_comes_last() {
        let mut queue = Queue::default();
        queue.push_bulk(Kind::Bulk, b"bulk", Instant::now()).unwrap();
        queue.push_urgent(Kind::Urgent, b"vote").unwrap();
        queue.push_farewell(b"bye");
        let bodies: Vec<_> = written(&mut queue).into_iter().map(|(_, body)| body).collect();
        assert_eq!(bodies, [b"vote".to_vec(), b"bulk".to_vec(), b"bye".to_vec()]);
        assert_eq!(next(&mut queue).0, Next::End);
    }

    #[test]
    fn behind_the_farewell_nothing_is_written() {
        let mut queue = Queue::default();
        queue.push_bulk(Kind::Bulk, b"bulk", Instant::now()).unwrap();
        queue.push_farewell(b"bye");
        assert_eq!(queue.push_bulk(Kind::Bulk, b"late", Instant::now()), Err(SendError::NotLinked));
        assert_eq!(queue.push_urgent(Kind::Urgent, b"late"), Err(SendError::NotLinked));
        queue.push_urgent(Kind::Control, b"ping").unwrap();
        assert_eq!(written(&mut queue).len(), 3);
        queue.push_urgent(Kind::Control, b"ping").unwrap();
        assert_eq!(next(&mut queue).0, Next::End);
    }

    #[test]
    fn a_closed_queue_takes_nothing_and_is_not_behind() {
        let mut queue = Queue::default();
        let message = vec![7; MAX_MESSAGE_BYTES];
        queue.push_bulk(Kind::Bulk, &message, Instant::now()).unwrap();
        queue.close();
        assert_eq!(queue.push_bulk(Kind::Bulk, &message, Instant::now()), Err(SendError::NotLinked));
        assert_eq!(queue.push_urgent(Kind::Control, b"ping"), Err(SendError::NotLinked));
        assert_eq!((queue.behind_since(), next(&mut queue).0), (None, Next::Idle));
    }

    #[test]
    fn a_long_message_is_cut_and_nothing_of_it_is_lost() {
        for length in [0, 1, PIECE_BYTES, PIECE_BYTES + 1, 2 * PIECE_BYTES, 5 * PIECE_BYTES + 7] {
            let message: Vec<u8> = (0..length).map(|n| n as u8).collect();
            let mut queue = Queue::default();
            queue.push_bulk(Kind::Bulk, &message, Instant::now()).unwrap();
            let frames = written(&mut queue);
            let (last, parts) = frames.split_last().unwrap();
            assert_eq!(last.0, Kind::Bulk);
            assert!(parts.iter().all(|(kind, body)| *kind == Kind::Part && body.len() == PIECE_BYTES));
            assert_eq!(frames.iter().flat_map(|(_, body)| body.clone()).collect::<Vec<_>>(), message);
        }
    }

    #[test]
    fn shared_chunks_keep_their_place_among_messages() {
        let mut queue = Queue::default();
        let mut shared = Vec::new();
        frame::push_frame(&mut shared, Kind::Bulk, &[b"second"]);
        queue.push_bulk(Kind::Bulk, b"first", Instant::now()).unwrap();
        queue.push_chunks(&[shared.into()], Instant::now()).unwrap();
        queue.push_bulk(Kind::Bulk, b"third", Instant::now()).unwrap();
        let bodies: Vec<_> = written(&mut queue).into_iter().map(|(_, body)| body).collect();
        assert_eq!(bodies, [b"first".to_vec(), b"second".to_vec(), b"third".to_vec()]);
        let long = Bytes::from(vec![0; MAX_QUEUE_BYTES + 1]);
        assert_eq!(queue.push_chunks(&[long], Instant::now()), Err(SendError::Full));
    }

    #[test]
    fn an_urgent_frame_waits_for_one_write_of_a_long_queue_at_most() {
        let mut queue = Queue::default();
        queue.push_bulk(Kind::Bulk, &vec![7; MAX_MESSAGE_BYTES], Instant::now()).unwrap();
        assert_eq!(next(&mut queue).1.len(), CHUNK_BYTES, "one chunk, until the link has proved fast");
        queue.wrote(FAST_BYTES, Instant::now());
        let (_, first) = next(&mut queue);
        assert!(first.len() > WRITE_BYTES - CHUNK_BYTES && first.len() <= WRITE_BYTES);
        queue.push_urgent(Kind::Urgent, b"vote").unwrap();
        assert!(next(&mut queue).1[HEADER_BYTES..].starts_with(b"vote"));
    }

    #[test]
    fn on_a_thin_link_an_urgent_frame_waits_for_one_slice_and_messages_stay_whole() {
        let mut queue = Queue::default();
        let messages = [11_000, 0, 7, SLICE_BYTES, 40_000].map(|len| (0..len).map(|n| n as u8).collect::<Vec<_>>());
        messages.iter().for_each(|message| queue.push_bulk(Kind::Bulk, message, Instant::now()).unwrap());
        queue.end_interval();
        let (_, first) = next(&mut queue);
        assert_eq!(first.len(), HEADER_BYTES + SLICE_BYTES);
        let mut arrived = vec![first[HEADER_BYTES..].to_vec()];
        for (kind, body) in written(&mut queue) {
            arrived.last_mut().unwrap().extend(body);
            arrived.extend((kind == Kind::Bulk).then(Vec::new));
        }
        assert_eq!(arrived[..arrived.len() - 1], messages);
        assert_eq!(queue.bytes(), 0);
    }

    #[test]
    fn a_full_queue_refuses_and_recovers_when_it_is_drained() {
        let mut queue = Queue::default();
        let message = vec![7; 100_000];
        let start = Instant::now();
        while queue.push_bulk(Kind::Bulk, &message, start).is_ok() {}
        assert_eq!(queue.push_bulk(Kind::Bulk, &message, start), Err(SendError::Full));
        assert_eq!(queue.behind_since(), Some(start));
        assert!(queue.bulk_bytes() <= MAX_QUEUE_BYTES);
        written(&mut queue);
        assert_eq!((queue.behind_since(), queue.bulk_bytes()), (None, 0));
        queue.push_bulk(Kind::Bulk, &message, start).unwrap();
    }

    #[test]
    fn a_queue_that_is_behind_but_makes_progress_is_not_stuck() {
        let mut queue = Queue::default();
        let start = Instant::now();
        while queue.push_bulk(Kind::Bulk, &[7; 1000], start).is_ok() {}
        let mut now = start;
        for _ in 0..8 {
            let (Next::Write, bytes) = next(&mut queue) else { panic!("the queue ran empty") };
            now += std::time::Duration::from_millis(400);
            queue.wrote(bytes.len(), now);
        }
        assert!(queue.behind_since().is_some_and(|since| since > start + std::time::Duration::from_secs(1)));
    }

    #[test]
    fn what_is_too_long_is_refused_whole() {
        let mut queue = Queue::default();
        let long = vec![0; MAX_MESSAGE_BYTES + RELAYED_BYTES + 1];
        assert_eq!(queue.push_bulk(Kind::Bulk, &long, Instant::now()), Err(SendError::TooLong(long.len())));
        assert!(queue.push_urgent(Kind::Urgent, &long).is_err());
        assert_eq!(next(&mut queue).0, Next::Idle);
    }

    #[test]
    fn urgent_frames_are_bounded_too() {
        let mut queue = Queue::default();
        while queue.push_urgent(Kind::Control, &[0; 1000]).is_ok() {}
        assert!(queue.urgent.bytes() <= MAX_URGENT_QUEUE_BYTES);
        assert_eq!(queue.push_urgent(Kind::Control, &[0; 1000]), Err(SendError::Full));
    }
}
