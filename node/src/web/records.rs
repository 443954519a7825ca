//! Turns a guest's record, which has their private messages and how far they have read, into events for their browsers.
//!
//! Suppose that Ana chats from a phone and a laptop. A new stream on either needs the whole record, and a stream that
//! is open needs each change once, such as that she has read a message on the other device. A [`RecordFeed`] remembers
//! the last version that it has put into the journal, the buffer from which all open streams read. It fetches the
//! changes and the whole record in one request, so that nothing falls between a new stream's backlog and its first
//! event.
//!
//! A client that has not declared itself a sharing device, such as a bot, gets only the messages that it may not have
//! received yet.

use std::cell::RefCell;

use chat::personal::{Changes, Device, Entry, EntryState, Marks};
use folkmoot::mention::{Audience, may_mention};
use folkmoot::{Ended, MessageId, Node, Person, Private, Timestamp};
use futures::lock::Mutex;
use serde::Serialize;
use serde_json::json;

use super::journal::{Journal, Reader, Receipt};
use crate::command::json::{Object, audience, line, with_mentions};

/// The way of one guest's record into the journal.
#[derive(Debug)]
pub(super) struct RecordFeed {
    person: Person,
    /// The version of the record that the journal has.
    version: Mutex<Option<u64>>,
}

/// The private part of a stream's opening.
pub(super) struct Backlog {
    pub(super) lines: Vec<String>,
    pub(super) receipt: Option<Receipt>,
    /// The number of the journal's first event that is not among them.
    pub(super) next: u64,
}

struct Line {
    text: String,
    /// The message in it, if the guest has received it and not read it.
    unread: Option<MessageId>,
    /// The same, if its sender still waits for a receipt. Any other change is news only to a sharing device.
    awaited: Option<MessageId>,
}

#[derive(Serialize)]
struct Fields<'a, const N: usize> {
    #[serde(flatten)]
    private: &'a Private,
    #[serde(flatten)]
    more: Object<N>,
}

impl RecordFeed {
    pub(super) fn new(person: Person) -> Self {
        Self { person, version: Mutex::default() }
    }

    /// Puts the latest changes into the journal. Returns the backlog for the device that is `opening` a stream, if any.
    pub(super) async fn advance(
        &self,
        opening: Option<Device>,
        node: &Node,
        journal: &RefCell<Journal>,
    ) -> Result<Backlog, Ended> {
        let mut version = self.version.lock().await;
        let after = [version.unwrap_or(0), if opening.is_some() { 0 } else { u64::MAX }];
        let [news, all] = node.devices().record_changes(self.person, after).await?;
        let needs_names = news.added.iter().chain(&all.added).any(|entry| may_mention(&entry.private().text));
        let audience = if needs_names { audience(node).await } else { Audience::default() };
        let receipt = |id| Receipt::Guest(node.clone(), self.person, id);

        // At first no stream is open but one that resumes after a long break, which lacks only the undelivered messages.
        let is_first = version.is_none();
        *version = (*version).max(Some(news.version));
        let mut journal = journal.borrow_mut();
        let changed = news.added.iter().chain(&news.updated);
        let delivered = changed.filter(|entry| !entry.is_own && entry.state >= EntryState::Delivered);
        journal.cancel_receipts(Reader::Guest(self.person), &delivered.map(|entry| entry.id).collect());
        for line in lines(&news, &audience).filter(|line| !is_first || line.awaited.is_some()) {
            journal.push_to(self.person, line.awaited.is_none().then_some(Device::Sharing), line.text);
            if let Some(id) = line.awaited {
                journal.await_receipt(Reader::Guest(self.person), receipt(id));
            }
            journal.wake_reader(Reader::Guest(self.person));
        }

        let mut backlog = Backlog { lines: Vec::new(), receipt: None, next: journal.end() };
        // A bot would obey an acknowledged message twice, whereas a sharing device keeps track of what it has shown.
        let presumed = opening.map(|_| journal.presumed_delivered(Reader::Guest(self.person))).unwrap_or_default();
        let is_replayed = |line: &Line| {
            opening == Some(Device::Sharing)
                || line.awaited.is_some()
                || line.unread.is_some_and(|id| presumed.contains(&id))
        };
        for line in lines(&all, &audience).filter(is_replayed) {
            backlog.lines.push(line.text);
            backlog.receipt = line.awaited.map(receipt).or(backlog.receipt);
        }
        Ok(backlog)
    }
}

fn lines(changes: &Changes, audience: &Audience) -> impl Iterator<Item = Line> {
    let updated = changes.updated.iter().filter(|entry| entry.is_own || entry.state == EntryState::Read);
    let states = updated.map(|entry| {
        line("private_state", Object([("id", json!(entry.id.to_string())), ("state", json!(entry.state))]))
    });
    let others = changes.marks.iter().map(reading).chain(states).map(|text| Line { text, unread: None, awaited: None });
    others.chain(changes.added.iter().map(|entry| message(entry, audience)))
}

fn message(entry: &Entry, audience: &Audience) -> Line {
    let private = &entry.private();
    let is_read = entry.state == EntryState::Read;
    let text = if entry.is_own {
        let more = Object([("to_id", json!(entry.to_id.to_string())), ("state", json!(entry.state))]);
        line("private_sent", with_mentions(Fields { private, more }, audience, &private.text))
    } else {
        line(
            "private",
            with_mentions(Fields { private, more: Object([("read", json!(is_read))]) }, audience, &private.text),
        )
    };
    let unread = (!entry.is_own && !is_read).then_some(entry.id);
    let awaited = if entry.state == EntryState::Waiting { unread } else { None };
    Line { text, unread, awaited }
}

fn reading(marks: &Marks) -> String {
    let messages: Vec<_> = marks.read.keys().map(ToString::to_string).collect();
    let muted: Vec<_> = marks.mutes.iter().filter(|(_, (_, is_muted))| *is_muted).map(|(key, _)| key).collect();
    let position = |(index, time): &(u64, Timestamp)| json!({ "index": index, "time": time.as_millis() });
    let rooms = marks.rooms.iter().map(|(room, mark)| (room, position(mark))).collect();
    let time = marks.time.as_millis();
    line(
        "reading",
        Object([
            ("index", json!(marks.index)),
            ("time", json!(time)),
            ("messages", json!(messages)),
            ("muted", json!(muted)),
            ("rooms", rooms),
        ]),
    )
}
