//! The part of a disk that goes into a backup. This mirrors `store::backup`.

use std::collections::BTreeSet;

use bytes::Bytes;
use chat::Chat;
use group::Record;
use group::layer::is_chat;
use group::service::Level;
use history::{Durable, LogRecord, MessageId, RunningHash};
use overlay::PeerId;

use super::Contents;

impl Contents {
    /// Returns the decided entries, the saved state, the facts and the unconfirmed chat, without identity or votes.
    /// Returns `None` if the disk lacks the history or the state.
    pub(crate) fn backup(&self) -> Option<Self> {
        if self.log.decided == 0 || self.saved.index() < self.log.base {
            return None;
        }
        let mut backup = Self { log: self.decided_log(), ..self.clone() };
        backup.witness = Default::default();
        backup.syncs = 0;
        backup.last_run = None;
        backup.lineage = Default::default();
        backup.records.retain(|(kind, _), _| [Record::MESSAGE, Record::EXTENDED_FACT].contains(&kind.as_str()));
        backup.drop_pending_writes();
        if backup.level.max(backup.upgrade.level) >= Level::FOUR {
            backup.erase(Chat::new(PeerId::new(Default::default()), backup.records(), testkit::start()).eraser());
        }
        Some(backup)
    }

    /// Returns the running hash at the last stored entry.
    pub(crate) fn last_hash(&self) -> RunningHash {
        let start = self.log.start.as_ref().map(|snapshot| snapshot.hash).unwrap_or_default();
        self.log.entries.iter().fold(start, |hash, entry| hash.then(&entry))
    }

    fn decided_log(&self) -> Durable<PeerId> {
        let log = &self.log;
        let decided = log.decided.max(log.snapshot.as_ref().map_or(0, |snapshot| snapshot.index));
        Durable {
            promised: log.accepted.filter(|ballot| ballot.history_id != ballot.history_id.unstamped()),
            decided,
            snapshot: log.snapshot.clone(),
            base: log.base,
            entries: log.entries.iter().take((decided - log.base) as usize).collect(),
            start: log.start.clone(),
            ..Durable::default()
        }
    }

    /// A pool stops at a hole in a session, so the chat behind a dropped write is also saved as displaced.
    fn drop_pending_writes(&mut self) {
        let logged: BTreeSet<MessageId> = self.logged_lines().collect();
        self.pool.retain(|id, _| !logged.contains(id));
        let pending: Vec<LogRecord> = self.pool.values().cloned().collect();
        self.pool.retain(|_, record| is_chat(&record.body));
        for session in pending.chunk_by(|one, next| one.id.session == next.id.session) {
            let Some(last) = session.iter().rposition(|record| is_chat(&record.body)) else { continue };
            for record in session[..=last].iter().skip_while(|record| is_chat(&record.body)) {
                let body = if is_chat(&record.body) { record.body.clone() } else { Bytes::new() };
                self.displaced
                    .entry((record.lamport, record.id.session))
                    .or_insert(LogRecord { body, ..record.clone() });
            }
        }
    }
}
