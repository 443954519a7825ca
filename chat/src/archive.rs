//! The pages in which one member gives another the old messages that its disk lacks.
//!
//! A page speaks for a range of indexes: it has all the chat there, and nothing else. If Ana's host lacks #51 to #90, a
//! page for #70 to #90 closes that part of the [gap](Gaps), even if only three of those entries are messages. A page is
//! gathered from its newest entry downwards, because people miss the recent messages first.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use group::body::Body;
use group::layer;
use history::{Gaps, Index, LogRecord, MAX_BODY_BYTES, MessageId};
use serde::{Deserialize, Serialize};

use crate::annotation::{Annotation, Key};
use crate::chat::Chat;

/// The size at which a page is full. Live messages wait behind a page on a thin link, so it is small.
const MAX_PAGE_BYTES: usize = 64 << 10;

/// The most indexes that a page speaks for. It bounds the work of one read where the history has little chat.
const MAX_PAGE_INDEXES: u64 = 16_384;

/// The approximate size of an entry without its body.
const LINE_OVERHEAD: usize = 128;

/// The chat in a range of indexes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchivePage {
    indexes: Range<u64>,
    /// The messages and their annotations, the newest first.
    lines: Vec<(Index, LogRecord)>,
    /// The keys of its messages. A retraction may name only the key, and its annotation may be in the next page.
    keys: BTreeMap<MessageId, Key>,
}

/// A page that is being gathered.
#[derive(Debug)]
pub struct PageDraft {
    page: ArchivePage,
    bytes: usize,
}

impl PageDraft {
    /// Begins a page that ends where `wanted` ends, at a member with these gaps. Returns `None` if it lacks that index.
    pub fn begin(wanted: Range<u64>, gaps: &Gaps) -> Option<Self> {
        let mut start = wanted.start.max(wanted.end.saturating_sub(MAX_PAGE_INDEXES)).max(1);
        for gap in gaps.ranges().iter().filter(|gap| gap.start < wanted.end) {
            start = start.max(gap.end);
        }
        let page = ArchivePage { indexes: start..wanted.end, lines: Vec::new(), keys: BTreeMap::new() };
        if page.indexes.is_empty() { None } else { Some(Self { page, bytes: 0 }) }
    }

    /// Returns the indexes whose entries the caller must [add](Self::add), the newest first.
    pub fn indexes(&self) -> Range<u64> {
        self.page.indexes()
    }

    /// Adds the next older entry, if it is chat. Returns false if the page is full, and so begins after that entry.
    pub fn add(&mut self, index: Index, record: &LogRecord) -> bool {
        if !is_archived(&record.body) {
            return true;
        }
        self.bytes += LINE_OVERHEAD + record.body.len();
        if self.bytes > MAX_PAGE_BYTES && !self.page.lines.is_empty() {
            self.page.indexes.start = index.number() + 1;
            return false;
        }
        self.page.lines.push((index, record.clone()));
        true
    }

    /// Returns the ids of the messages so far.
    pub fn messages(&self) -> impl Iterator<Item = MessageId> {
        self.page.lines.iter().filter(|(_, record)| Body::is_line(&record.body)).map(|(_, record)| record.id)
    }

    /// Completes the page, given the annotations of its [messages](Self::messages).
    pub fn finish(mut self, annotations: &BTreeMap<MessageId, Annotation>) -> ArchivePage {
        for (id, annotation) in annotations {
            self.page.keys.extend(annotation.key.map(|key| (*id, key)));
        }
        self.page
    }

    /// Completes the page by looking for those annotations among all entries of the history.
    pub fn finish_among<'a>(self, lines: impl Iterator<Item = (MessageId, &'a [u8])>) -> ArchivePage {
        let messages: BTreeSet<MessageId> = self.messages().collect();
        let mut annotations = BTreeMap::new();
        for (id, body) in lines {
            let message = MessageId { number: id.number.saturating_add(1), ..id };
            if let Some((tag, content)) = layer::annotation(body)
                && messages.contains(&message)
            {
                annotations.extend(Annotation::decode(tag, content).map(|annotation| (message, annotation)));
            }
        }
        self.finish(&annotations)
    }
}

impl ArchivePage {
    /// Returns the indexes that the page speaks for.
    pub fn indexes(&self) -> Range<u64> {
        self.indexes.clone()
    }

    /// Returns its entries, the newest first.
    pub fn lines(&self) -> &[(Index, LogRecord)] {
        &self.lines
    }

    /// Returns the approximate size of its entries.
    pub fn weight(&self) -> usize {
        self.lines.iter().map(|(_, record)| LINE_OVERHEAD + record.body.len()).sum()
    }

    /// Returns true if an honest member could answer a request for these indexes with this page.
    pub fn answers(&self, wanted: &Range<u64>) -> bool {
        let is_sound = |(index, record): &(Index, LogRecord)| {
            self.indexes.contains(&index.number()) && is_archived(&record.body) && record.body.len() <= MAX_BODY_BYTES
        };
        self.indexes.end == wanted.end
            && wanted.contains(&self.indexes.start)
            && self.lines.is_sorted_by(|(newer, _), (older, _)| newer > older)
            && self.lines.iter().all(is_sound)
    }

    /// Makes the page begin after an index.
    pub fn cut_through(&mut self, last: u64) {
        self.indexes.start = self.indexes.start.max(last.saturating_add(1));
        self.lines.retain(|(index, _)| index.number() > last);
    }

    /// Takes the text out of the messages that are retracted or edited away, and the names out of their files.
    pub fn withhold_retracted(&mut self, chat: &Chat) {
        let mut eraser = chat.eraser();
        for (id, key) in &self.keys {
            if eraser.retractions.keys.contains(key) {
                eraser.repeats.insert((*id, Some(*key)));
            }
        }
        if chat.is_erasing() {
            for (_, record) in &mut self.lines {
                record.erase(&eraser);
            }
        } else {
            // Below level 4, the disk may go back to version 0.1.6, which would pass a tombstone on as a true entry.
            self.lines
                .retain(|(_, record)| !history::is_tombstone(&record.body) && record.erased(&eraser, None).is_none());
        }
    }
}

/// Returns true for the body of a message or its annotation.
fn is_archived(body: &[u8]) -> bool {
    Body::is_line(body) || layer::annotation(body).is_some_and(|(tag, _)| tag == Annotation::TAG)
}
