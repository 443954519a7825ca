//! Reads every confirmed message once: from memory, or from the disk if the log has gone ahead.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::{Annotation, Person};
use group::body::Body;
use group::service::Position;
use group::{Message, extension};
use history::{Entries, Log, Regime, Say, Session};
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::output::{Outbox, Output};

/// The pause after the disk could not be read.
const RETRY: Duration = Duration::from_secs(1);

/// The most annotations that wait for their messages. Each is normally the entry just before.
const MAX_ANNOTATIONS: usize = 64;

/// The answer to [`Output::ReadLog`].
#[derive(Clone, Debug)]
pub enum StoredLog {
    /// The next entries, or none if they cannot be read.
    Entries(Entries<PeerId>),
    /// The disk has only the entries after this index.
    StartsAfter(u64),
}

#[derive(Clone, Debug)]
pub(super) struct Follower {
    pub(super) bookmark: Bookmark,
    /// The last index that was read. It is behind the bookmark while the follower catches up.
    pub(super) index: u64,
    /// The history in which the bookmark is known to lie.
    checked: Option<Regime<PeerId>>,
    disk: Disk,
}

/// The end of the log at the last look. It is stored only once everything before it is read.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Bookmark {
    position: Position,
    scanner: Scanner,
}

#[derive(Clone, Debug)]
enum Disk {
    Absent,
    Idle,
    /// The entries up to this index were asked for. It is 0 if the history has changed since.
    Reading(u64),
    Answered(StoredLog),
    FailedUntil(Instant),
}

/// Pairs messages with their annotations.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Scanner(BTreeMap<Session, (u64, Annotation)>);

pub(super) struct Scanned {
    pub(super) message: Message,
    pub(super) annotation: Annotation,
    pub(super) index: Option<u64>,
    pub(super) is_by_user: bool,
}

/// Which messages a scan returns.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Wanted {
    All,
    AlertsAndReplies,
}

pub(super) enum Step {
    Messages(Vec<Scanned>),
    /// The entries up to the new index are gone.
    Gap,
}

impl Follower {
    pub(super) fn new(bookmark: Bookmark, has_disk: bool) -> Self {
        let disk = if has_disk { Disk::Idle } else { Disk::Absent };
        Self { index: bookmark.position.index(), bookmark, checked: None, disk }
    }

    pub(super) fn handle_stored(&mut self, stored: StoredLog, now: Instant) {
        let Disk::Reading(last) = self.disk else { return };
        self.disk = match stored {
            _ if last <= self.index => Disk::Idle,
            StoredLog::Entries(entries) if entries.is_empty() => Disk::FailedUntil(now + RETRY),
            StoredLog::Entries(mut entries) => {
                entries.truncate(last - self.index);
                Disk::Answered(StoredLog::Entries(entries))
            }
            StoredLog::StartsAfter(index) => Disk::Answered(StoredLog::StartsAfter(index.min(last))),
        };
    }

    /// Looks at the end of the log. Returns true if that is in another history, which is then read from its start.
    pub(super) fn review(&mut self, log: &Log<PeerId>, now: Instant) -> bool {
        if self.poll_timeout().is_some_and(|at| at <= now) {
            self.disk = Disk::Idle;
        }
        // Within one history the log only grows, which spares the comparison of hashes.
        let has_diverged = self.checked != log.regime() && self.bookmark.position.has_diverged(log);
        if has_diverged {
            self.bookmark = Bookmark::default();
            self.index = 0;
            match &mut self.disk {
                Disk::Reading(last) => *last = 0,
                Disk::Answered(_) => self.disk = Disk::Idle,
                _ => {}
            }
        }
        if self.bookmark.position.index() < log.decided() {
            self.bookmark.position = Position::end_of(log);
        }
        self.checked = log.regime().filter(|_| self.bookmark.position.index() == log.decided());
        has_diverged
    }

    /// Reads on, unless that must wait for the disk.
    pub(super) fn advance(&mut self, log: &Log<PeerId>, wanted: Wanted, outbox: &mut Outbox) -> Option<Step> {
        let last_stored = log.first_in_memory() - 1;
        let next = match (log.decided_after(self.index), &self.disk) {
            (_, Disk::Reading(_) | Disk::FailedUntil(_)) => return None,
            (_, Disk::Answered(stored)) => {
                let stored = stored.clone();
                self.disk = Disk::Idle;
                stored
            }
            (Some(entries), _) => StoredLog::Entries(entries),
            (None, Disk::Absent) => StoredLog::StartsAfter(last_stored),
            (None, Disk::Idle) => {
                self.disk = Disk::Reading(last_stored);
                outbox.push_back(Output::ReadLog(self.index));
                return None;
            }
        };
        Some(match next {
            StoredLog::Entries(entries) => Step::Messages(self.scan(&entries, wanted)),
            StoredLog::StartsAfter(index) => {
                self.index = index;
                Step::Gap
            }
        })
    }

    pub(super) fn is_idle(&self, log: &Log<PeerId>) -> bool {
        let is_at_end = self.index == log.decided() && self.bookmark.position.index() == self.index;
        is_at_end && self.checked == log.regime() && self.poll_timeout().is_none()
    }

    pub(super) fn is_behind(&self) -> bool {
        self.index < self.bookmark.position.index()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        if let Disk::FailedUntil(at) = self.disk { Some(at) } else { None }
    }

    fn scan(&mut self, entries: &Entries<PeerId>, wanted: Wanted) -> Vec<Scanned> {
        let scanner = &mut self.bookmark.scanner;
        let mut found = Vec::new();
        for piece in entries.pieces() {
            // Plain messages, which are the most by far, are not even decoded.
            if let Some(batch) = piece.lines()
                && (wanted == Wanted::All
                    || scanner.0.contains_key(&batch.session())
                    || batch.bodies().any(|body| extension::annotation(body).is_some()))
            {
                let lines = (self.index + 1..).zip(batch.lines());
                found.extend(lines.filter_map(|(index, say)| scanner.read(&say, Some(index), wanted)));
            }
            self.index += piece.count();
        }
        found
    }
}

impl Scanner {
    pub(super) fn read(&mut self, say: &Say, index: Option<u64>, wanted: Wanted) -> Option<Scanned> {
        let previous = self.0.remove(&say.id.session);
        if let Some((tag, content)) = extension::annotation(&say.body) {
            if self.0.len() == MAX_ANNOTATIONS {
                self.0.pop_first();
            }
            self.0.insert(say.id.session, (say.id.number.checked_add(1)?, Annotation::decode(tag, content)?));
            return None;
        }
        let (_, annotation) = previous.filter(|(number, _)| *number == say.id.number).unwrap_or_default();
        if wanted != Wanted::All && annotation.reply_to.is_none() && !matches!(annotation.key, Some((Person::HOOK, _)))
        {
            return None;
        }
        let (from_id, Body::Line(line)) = Body::read(say)? else { return None };
        group::text::check(&line.text).ok()?;
        Some(Scanned {
            message: Message {
                id: say.id,
                from: line.name,
                from_id,
                text: line.text,
                sent_at: line.sent_at,
                earlier: true,
            },
            annotation,
            index,
            is_by_user: say.author.is_some_and(|author| author.is_user()),
        })
    }
}
