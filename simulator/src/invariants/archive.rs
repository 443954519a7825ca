//! The promises about everything that is not erased.
//!
//! - **Unchanged lines:** every stored copy of a message or an annotation has the same bytes, until it is retracted.
//! - **Kept lines:** a disk loses no confirmed message, unless that is retracted or `--keep` deletes it. While there is
//!   only one history, the message also stays at its index, even if a snapshot replaces the log.
//! - **Filled holes:** at rest, the disks of a group have the same messages at the same indexes.

use std::collections::{BTreeMap, BTreeSet};

use group::body::Body;
use group::layer::is_chat;
use history::{HistoryId, LogRecord, MessageId};
use overlay::PeerId;

use super::Verdict;

/// A line on a disk.
#[derive(Clone, Debug)]
pub struct Row {
    /// Its index, if readers of the history get it as confirmed.
    pub index: Option<u64>,
    /// The line.
    pub record: LogRecord,
}

/// The indexes of the confirmed messages on a disk.
type Confirmed = BTreeMap<MessageId, u64>;

/// The lines on all disks.
#[derive(Debug, Default)]
pub struct Archive {
    /// The first stored copy of each message and annotation.
    first_copies: BTreeMap<MessageId, LogRecord>,
    /// The messages of which some member has reported the retraction.
    retracted: BTreeSet<MessageId>,
    /// The other ids of a message that was sent through several members.
    repeats: BTreeMap<MessageId, Vec<MessageId>>,
    /// What each disk had after its last commit.
    confirmed: BTreeMap<PeerId, Confirmed>,
    /// The histories that members have been in.
    histories: BTreeSet<HistoryId<PeerId>>,
}

impl Archive {
    /// Notes that these messages have the same key, so that the retraction of one is that of all.
    pub fn note_repeats(&mut self, ids: &[MessageId]) {
        self.repeats.extend(ids.iter().map(|id| (*id, ids.to_vec())));
        if ids.iter().any(|id| self.retracted.contains(id)) {
            self.retracted.extend(ids);
        }
    }

    /// Notes that a member reports a retraction.
    pub fn note_retracted(&mut self, id: MessageId) {
        self.retracted.insert(id);
        self.retracted.extend(self.repeats.get(&id).into_iter().flatten());
    }

    /// Notes the history of a member.
    pub fn note_history(&mut self, history: HistoryId<PeerId>) {
        self.histories.insert(history);
    }

    /// Notes that `--keep` may have deleted anything from a disk.
    pub fn note_trimmed(&mut self, disk: PeerId) {
        self.confirmed.remove(&disk);
    }

    /// Takes the lines of a disk after a commit.
    ///
    /// # Errors
    ///
    /// One has changed, or a confirmed message has gone.
    pub fn note_stored(&mut self, disk: PeerId, rows: &[Row]) -> Verdict {
        rows.iter().try_for_each(|row| self.check_unchanged(disk, &row.record))?;
        let confirmed = self.confirmed_messages(rows);
        for (id, index) in self.confirmed.get(&disk).into_iter().flatten() {
            if confirmed.get(id) == Some(index) || self.retracted.contains(id) {
                continue;
            }
            if self.histories.len() == 1 {
                return Err(format!("kept lines: {id} is no longer #{index} on the disk of {disk}"));
            }
            // In a merge, the messages of the history that gives way wait on the disk for their new indexes.
            if !rows.iter().any(|row| row.record.id == *id) {
                return Err(format!("kept lines: the disk of {disk} has lost {id}, which was #{index}"));
            }
        }
        self.confirmed.insert(disk, confirmed);
        Ok(())
    }

    /// Checks the lines on the disks of a group at rest.
    ///
    /// # Errors
    ///
    /// One lacks a confirmed message that another has, or has it at another index.
    pub fn check_at_rest(&self, disks: &BTreeMap<PeerId, Vec<Row>>) -> Verdict {
        let all: Vec<_> = disks.iter().map(|(disk, rows)| (disk, self.confirmed_messages(rows))).collect();
        for (id, index) in all.iter().flat_map(|(_, confirmed)| confirmed) {
            if let Some((disk, _)) = all.iter().find(|(_, other)| other.get(id) != Some(index)) {
                return Err(format!("filled holes: the disk of {disk} lacks {id} as #{index}"));
            }
        }
        Ok(())
    }

    fn check_unchanged(&mut self, disk: PeerId, record: &LogRecord) -> Verdict {
        match self.first_copies.get(&record.id) {
            // A write is replaced by a placeholder if its history gives way, so only the chat is compared.
            None if is_chat(&record.body) => _ = self.first_copies.insert(record.id, record.clone()),
            Some(first) if first != record && !self.retracted.contains(&record.id) => {
                return Err(format!("unchanged lines: the disk of {disk} has {record:?} in place of {first:?}"));
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns the confirmed messages among some rows, except those that are retracted.
    fn confirmed_messages(&self, rows: &[Row]) -> Confirmed {
        let messages =
            rows.iter().filter(|row| Body::is_line(&row.record.body) && !self.retracted.contains(&row.record.id));
        messages.filter_map(|row| Some((row.record.id, row.index?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::forged::{history_id, line, peer};
    use super::*;

    fn row(index: Option<u64>, number: u64, text: &str) -> Row {
        let body = [&[0; 4], text.as_bytes()].concat().into();
        Row {
            index,
            record: LogRecord { id: line(number), lamport: number + 1, after: None, heads: vec![], body, author: None },
        }
    }

    #[test]
    fn only_a_retracted_message_may_change_or_go() {
        let mut archive = Archive::default();
        archive.note_stored(peer(1), &[row(Some(2), 0, "a"), row(Some(3), 1, "b")]).unwrap();
        archive.note_retracted(line(0));
        archive.note_stored(peer(1), &[row(Some(2), 0, ""), row(Some(3), 1, "b")]).unwrap();
        archive.note_stored(peer(1), &[row(Some(3), 1, "b")]).unwrap();
        assert!(archive.note_stored(peer(2), &[row(Some(3), 1, "")]).is_err());
        assert!(archive.note_stored(peer(1), &[]).is_err());
    }

    #[test]
    fn a_message_loses_its_index_only_where_histories_meet() {
        let mut archive = Archive::default();
        archive.note_history(history_id(1));
        archive.note_stored(peer(1), &[row(Some(2), 0, "a")]).unwrap();
        assert!(archive.note_stored(peer(1), &[row(None, 0, "a")]).is_err());
        archive.note_history(history_id(2));
        archive.note_stored(peer(1), &[row(None, 0, "a")]).unwrap();
    }

    #[test]
    fn a_hole_at_rest_is_noticed() {
        let disks = [(peer(1), vec![row(Some(2), 0, "a")]), (peer(2), vec![row(None, 0, "a")])].into();
        assert!(Archive::default().check_at_rest(&disks).is_err());
    }
}
