//! A bounded buffer of the latest events, from which the event streams of all browsers read (pure).
//!
//! Each browser follows the chat through server-sent events. An event is encoded once and numbered here, and a stream
//! is only a position in the [`Journal`]. Suppose that Ana's phone sleeps after event 40. Its browser comes back with
//! the id of that event, and goes on with 41. If that has been dropped, or the member has restarted, the stream begins
//! anew with the present state. So a slow reader holds up nobody, and cannot make the buffer grow.
//!
//! Private messages pass through the same buffer, marked with their only [`Reader`]: the owner, who runs this member,
//! or a guest, who has only a browser. Such a message is not delivered just because it is here, so the journal holds
//! back its [`Receipt`] until the reader has it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::task::Waker;

use bytes::Bytes;
use chat::personal::{Device, Report};
use folkmoot::{MessageId, Node, Person};

/// The most bytes of events that wait for slow or broken streams. A stream that is further behind begins anew.
const MAX_BYTES: usize = 4 * 1024 * 1024;

/// The memory of an event beside its text.
const OVERHEAD: usize = 64;

/// The size of one part of a stream, in bytes: more follows once that is written.
const PART: usize = 16 * 1024;

/// The most private messages to the owner whose receipts are awaited. The member keeps fewer than these unseen.
const MAX_OWNER_RECEIPTS: usize = 4096;

/// What an event is about, where the journal treats it differently.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Subject {
    /// A message to everyone, which may be retracted.
    Message(MessageId),
    /// A private message to the member itself. Those of guests come from their records.
    OwnersPrivate,
    Other,
}

/// A person who reads events.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Reader {
    /// The member itself.
    Owner,
    /// A guest of the group.
    Guest(Person),
}

#[derive(Debug)]
struct Entry {
    subject: Subject,
    /// The only reader; `None`: everybody reads it.
    only: Option<Reader>,
    /// The only kind of device at which they do.
    device: Option<Device>,
    /// The private message in it, if that counts as delivered although no receipt has named it.
    presumed: Option<MessageId>,
    line: String,
}

/// A part of a stream that is the same for every reader.
#[derive(Debug)]
struct SharedPart {
    from: u64,
    next: u64,
    text: Bytes,
}

/// What to do once a reader has a private message.
#[derive(Debug)]
pub(super) enum Receipt {
    /// Tell its sender.
    Guest(Node, Person, MessageId),
    /// Tell the member, which may be keeping it.
    Owner(Node, MessageId),
}

impl Receipt {
    fn message(&self) -> MessageId {
        match self {
            Self::Guest(.., id) | Self::Owner(_, id) => *id,
        }
    }

    pub(super) fn send(self) {
        match self {
            Self::Guest(node, guest, id) => node.devices().report_for(guest, Report::Received(id)),
            Self::Owner(node, id) => node.inbox().mark_seen(id),
        }
    }
}

/// The events, and the streams that wait for more.
#[derive(Debug, Default)]
pub(super) struct Journal {
    /// This run of the member, so that nobody goes on in another.
    run: u64,
    /// The number of the first event that is still here.
    first: u64,
    entries: VecDeque<Entry>,
    bytes: usize,
    /// The private messages that their readers have not acknowledged, by the numbers of their events.
    unseen: BTreeMap<(Reader, u64), Receipt>,
    /// The owner's private messages from before `first`, and their bytes. Their senders were told that they are delivered, so
    /// public chat must not push them out.
    owners: (VecDeque<String>, usize),
    waiting: BTreeMap<(Reader, u64), Waker>,
    /// The bytes that were added since all streams were last woken.
    unannounced: usize,
    /// The last public part that was read, until the entries change. Streams that are woken together all ask for it.
    shared: Option<SharedPart>,
    has_ended: bool,
}

impl Journal {
    pub(super) fn new(run: u64) -> Self {
        Self { run, ..Self::default() }
    }

    /// Returns the number of the next event.
    pub(super) fn end(&self) -> u64 {
        self.first + self.entries.len() as u64
    }

    /// Adds an event. Streams go on after [`Journal::wake`].
    pub(super) fn push(&mut self, only: Option<Reader>, line: String) {
        self.push_about(Subject::Other, only, line);
    }

    pub(super) fn push_about(&mut self, subject: Subject, only: Option<Reader>, line: String) {
        self.add(Entry { subject, only, device: None, presumed: None, line });
    }

    /// Adds an event for a guest, and perhaps for only one kind of their devices.
    pub(super) fn push_to(&mut self, guest: Person, device: Option<Device>, line: String) {
        self.add(Entry { subject: Subject::Other, only: Some(Reader::Guest(guest)), device, presumed: None, line });
    }

    fn add(&mut self, entry: Entry) {
        self.shared = None;
        self.bytes += entry.line.len() + OVERHEAD;
        self.unannounced += entry.line.len() + OVERHEAD;
        self.entries.push_back(entry);
        while self.bytes > MAX_BYTES {
            let Some(oldest) = self.entries.pop_front() else { return };
            self.bytes -= oldest.line.len() + OVERHEAD;
            match oldest.only {
                _ if oldest.subject == Subject::OwnersPrivate => self.keep_for_owner(oldest.line),
                Some(reader) => drop(self.unseen.remove(&(reader, self.first))),
                None => {}
            }
            self.first += 1;
        }
    }

    fn keep_for_owner(&mut self, line: String) {
        let (lines, bytes) = &mut self.owners;
        *bytes += line.len();
        lines.push_back(line);
        while *bytes > MAX_BYTES
            && let Some(oldest) = lines.pop_front()
        {
            *bytes -= oldest.len();
        }
    }

    /// Removes a retracted message, so that a stream which goes on after a break does not get it.
    pub(super) fn retract(&mut self, id: MessageId) {
        self.shared = None;
        for entry in self.entries.iter_mut().filter(|entry| entry.subject == Subject::Message(id)) {
            self.bytes -= std::mem::take(&mut entry.line).len();
        }
    }

    /// Holds back the acknowledgement of the private message in the last event until its reader has it.
    pub(super) fn await_receipt(&mut self, reader: Reader, receipt: Receipt) {
        self.unseen.insert((reader, self.end() - 1), receipt);
        if reader == Reader::Owner && self.unseen.len() > MAX_OWNER_RECEIPTS {
            // The owner's sort first.
            self.unseen.pop_first();
        }
    }

    /// Acknowledges a reader's private messages before the event `next`.
    pub(super) fn acknowledge(&mut self, reader: Reader, next: u64) {
        while let Some((&key, _)) = self.unseen.range((reader, 0)..(reader, next)).next() {
            let Some(receipt) = self.unseen.remove(&key) else { return };
            if let Some(entry) = key.1.checked_sub(self.first).and_then(|offset| self.entries.get_mut(offset as usize))
            {
                entry.presumed = Some(receipt.message());
            }
            receipt.send();
        }
    }

    /// Acknowledges a reader's private messages up to this one.
    pub(super) fn acknowledge_message(&mut self, reader: Reader, id: MessageId) {
        let mut own = self.unseen.range((reader, 0)..(reader, self.end()));
        if let Some((&(_, number), _)) = own.rfind(|(_, receipt)| receipt.message() == id) {
            self.acknowledge(reader, number + 1);
        }
        for entry in self.entries.iter_mut().filter(|entry| entry.only == Some(reader)) {
            entry.presumed.take_if(|presumed| *presumed == id);
        }
    }

    /// Stops waiting for the receipts of messages that have been delivered, perhaps by another member.
    pub(super) fn cancel_receipts(&mut self, reader: Reader, delivered: &BTreeSet<MessageId>) {
        if !delivered.is_empty() {
            self.unseen.retain(|(other, _), receipt| *other != reader || !delivered.contains(&receipt.message()));
        }
    }

    /// Returns the recent private messages that count as delivered only because they were written to a stream, or
    /// because a later one was acknowledged.
    pub(super) fn presumed_delivered(&self, reader: Reader) -> BTreeSet<MessageId> {
        self.entries.iter().filter(|entry| entry.only == Some(reader)).filter_map(|entry| entry.presumed).collect()
    }

    /// Returns the owner's private messages that are still here.
    pub(super) fn owners_private(&self) -> Vec<String> {
        let recent = self.entries.iter().filter(|entry| entry.subject == Subject::OwnersPrivate);
        self.owners.0.iter().chain(recent.map(|entry| &entry.line)).cloned().collect()
    }

    /// Returns the number of streams that wait.
    pub(super) fn audience(&self) -> usize {
        self.waiting.len()
    }

    /// Wakes the streams that wait.
    pub(super) fn wake(&mut self) {
        self.unannounced = 0;
        std::mem::take(&mut self.waiting).into_values().for_each(Waker::wake);
    }

    /// Wakes one reader's streams. The others are woken only before they would lose their place.
    pub(super) fn wake_reader(&mut self, reader: Reader) {
        if self.unannounced > MAX_BYTES / 8 {
            return self.wake();
        }
        self.waiting.range((reader, 0)..=(reader, u64::MAX)).for_each(|(_, waker)| waker.wake_by_ref());
    }

    /// Notes that no more events come.
    pub(super) fn close(&mut self) {
        self.has_ended = true;
        self.wake();
    }

    /// Returns the next events for a reader from a number on, in the form of a stream, and the number to go on with.
    /// `None`: the stream ends, because the member has left or the next event is gone.
    pub(super) fn read(&mut self, reader: Reader, device: Device, from: u64) -> Option<(Bytes, u64)> {
        if let Some(shared) = self.shared.as_ref().filter(|shared| shared.from == from) {
            return Some((shared.text.clone(), shared.next));
        }
        let skipped = usize::try_from(from.checked_sub(self.first)?).ok()?;
        let mut part = String::new();
        let mut next = from;
        let mut is_public = true;
        for entry in self.entries.iter().skip(skipped) {
            if part.len() >= PART {
                break;
            }
            next += 1;
            is_public &= entry.only.is_none() && entry.device.is_none();
            let is_for_it =
                entry.only.is_none_or(|only| only == reader) && entry.device.is_none_or(|only| only == device);
            if is_for_it && !entry.line.is_empty() {
                part.push_str(&self.event(next, &entry.line));
            }
        }
        if part.is_empty() {
            return (!self.has_ended).then_some((Bytes::new(), next));
        }
        let text = Bytes::from(part);
        if is_public {
            self.shared = Some(SharedPart { from, next, text: text.clone() });
        }
        Some((text, next))
    }

    /// Wakes a stream at the next event.
    pub(super) fn wait(&mut self, reader: Reader, stream: u64, waker: &Waker) {
        self.waiting.insert((reader, stream), waker.clone());
    }

    /// Forgets a stream.
    pub(super) fn forget(&mut self, reader: Reader, stream: u64) {
        self.waiting.remove(&(reader, stream));
    }

    /// Returns a line in the form of a stream. Its id has the number of the event behind it. A browser repeats the last
    /// id when it comes back.
    fn event(&self, next: u64, line: &str) -> String {
        format!("id: {:x}-{next}\ndata: {line}\n\n", self.run)
    }

    /// Returns the first lines of a stream. Only the last can be resumed from: a stream that breaks earlier starts over.
    pub(super) fn opening(&self, lines: &[String], next: u64) -> String {
        let Some((last, others)) = lines.split_last() else { return String::new() };
        others.iter().map(|line| self.event(u64::MAX, line)).chain([self.event(next, last)]).collect()
    }

    /// Returns the number of the next event for a stream that broke. `None`: it must begin anew.
    pub(super) fn resume(&self, last_id: &str) -> Option<u64> {
        let (run, next) = last_id.split_once('-')?;
        let next = next.parse().ok()?;
        (run == format!("{:x}", self.run) && (self.first..=self.end()).contains(&next)).then_some(next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reader_gets_what_is_for_all_and_its_own() {
        let mut journal = Journal::new(0xab);
        let dora = Reader::Guest(Person([1; 6]));
        journal.push(None, "one".into());
        journal.push(Some(dora), "two".into());
        journal.push(Some(Reader::Owner), "three".into());
        let owners = "id: ab-1\ndata: one\n\nid: ab-3\ndata: three\n\n";
        assert_eq!(journal.read(Reader::Owner, Device::Sole, 0), Some((owners.into(), 3)));
        assert_eq!(journal.read(dora, Device::Sole, 1), Some(("id: ab-2\ndata: two\n\n".into(), 3)));
        assert_eq!(journal.read(dora, Device::Sole, 2), Some((Bytes::new(), 3)));
        journal.close();
        assert_eq!(
            (journal.read(dora, Device::Sole, 2), journal.read(dora, Device::Sole, 1).map(|(_, next)| next)),
            (None, Some(3))
        );
    }

    #[test]
    fn readers_share_a_part_only_while_it_is_public_and_current() {
        let mut journal = Journal::new(7);
        let dora = Reader::Guest(Person([1; 6]));
        let read = |journal: &mut Journal, reader| journal.read(reader, Device::Sole, 0).unwrap().0;
        let id: MessageId = "00000000-0000-0000-0000-000000000007:1".parse().unwrap();
        journal.push_about(Subject::Message(id), None, "oops".into());
        journal.push(None, "hi".into());
        let owners = read(&mut journal, Reader::Owner);
        assert_eq!(read(&mut journal, dora).as_ptr(), owners.as_ptr());

        journal.retract(id);
        assert_eq!(read(&mut journal, dora), "id: 7-2\ndata: hi\n\n");

        journal.push(Some(Reader::Owner), "secret".into());
        assert!(read(&mut journal, Reader::Owner).ends_with(b"secret\n\n"));
        assert_eq!(read(&mut journal, dora), "id: 7-2\ndata: hi\n\n");
        assert!(read(&mut journal, Reader::Owner).ends_with(b"secret\n\n"));
    }

    #[test]
    fn a_broken_stream_goes_on_behind_its_last_event_and_in_another_run_anew() {
        let mut journal = Journal::new(7);
        (0..3).for_each(|n| journal.push(None, n.to_string()));
        assert_eq!((journal.resume("7-0"), journal.resume("7-3")), (Some(0), Some(3)));
        for unknown in ["8-0", "7-4", "7-18446744073709551615", "7-18446744073709551616", "7", "", "7--1", "x-0"] {
            assert_eq!(journal.resume(unknown), None, "{unknown}");
        }
    }

    #[test]
    fn a_stream_too_far_behind_ends_and_begins_anew() {
        let mut journal = Journal::new(7);
        let line = "x".repeat(1024 * 1024);
        (0..9).for_each(|_| journal.push(None, line.clone()));
        assert!(journal.bytes <= MAX_BYTES && journal.end() == 9);
        assert_eq!((journal.read(Reader::Owner, Device::Sole, 0), journal.resume("7-0")), (None, None));
        assert_eq!(journal.read(Reader::Owner, Device::Sole, 8).unwrap().1, 9);
    }

    #[test]
    fn public_chat_does_not_push_out_the_owners_private_messages() {
        let mut journal = Journal::new(7);
        journal.push_about(Subject::OwnersPrivate, Some(Reader::Owner), "hi".into());
        journal.push(None, "x".repeat(MAX_BYTES));
        assert_eq!(journal.owners_private(), ["hi"]);
    }

    #[test]
    fn one_readers_events_wake_the_others_only_in_time_to_keep_their_place() {
        let mut journal = Journal::new(7);
        let dora = Person([1; 6]);
        journal.wait(Reader::Owner, 0, Waker::noop());
        let mut events = 0;
        while journal.audience() == 1 {
            journal.push_to(dora, None, "x".repeat(10_000));
            journal.wake_reader(Reader::Guest(dora));
            assert!(journal.read(Reader::Owner, Device::Sole, 0).is_some());
            events += 1;
        }
        assert!(events > 10);
    }

    #[test]
    fn a_long_backlog_comes_in_parts() {
        let mut journal = Journal::new(7);
        (0..100).for_each(|_| journal.push(None, "x".repeat(1000)));
        let (part, next) = journal.read(Reader::Owner, Device::Sole, 0).unwrap();
        assert!(part.len() < 2 * PART && next < 20, "{} bytes, {next}", part.len());
    }
}
