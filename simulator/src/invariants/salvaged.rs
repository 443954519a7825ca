//! Confirmed chat on a present member's disk ends up in the group's history, unless the log had already skipped it.
//!
//! That takes two checks: no leader skips chat that a disk in its reach holds, and at rest no disk holds chat that the
//! log could still take.

use std::collections::BTreeMap;
use std::ops::Range;

use group::body::Body;
use history::{Ballot, Entry, Index, Log, LogRecord, Session};
use overlay::PeerId;

use super::Verdict;

/// The numbers of a session that a leader leaves out of its log.
pub type Skip = (Session, Range<u64>);

/// The ballot and log length with which each leader was last seen.
#[derive(Debug, Default)]
pub struct Salvaged(BTreeMap<u32, (Ballot<PeerId>, u64)>);

impl Salvaged {
    /// Returns the skips that a process has proposed since the last look.
    pub fn look(&mut self, run: u32, log: &Log<PeerId>) -> Vec<Skip> {
        let Some(ballot) = log.established() else { return Vec::new() };
        let before = self.0.insert(run, (ballot, log.accepted_len())).filter(|(before, _)| *before == ballot);
        let Some((_, seen)) = before else { return Vec::new() };
        let entry = |at| log.accepted_entry(Index::new(at)?);
        let skip = |at| {
            let Entry::Skip { session, next } = *entry(at)? else { return None };
            let previous = (log.first_in_memory()..at).rev().find_map(|at| match &*entry(at)? {
                Entry::Record(record) if record.id.session == session => Some(record.id.number + 1),
                Entry::Skip { session: of, next } if *of == session => Some(*next),
                _ => None,
            });
            Some((session, previous.unwrap_or(log.applied().next(session).min(next - 1))..next))
        };
        (seen + 1..=log.accepted_len()).filter_map(skip).collect()
    }
}

/// Checks a new skip against the displaced lines of a disk in the leader's reach.
///
/// # Errors
///
/// The disk holds chat that the skip covers.
pub fn check_skip<'a>((session, numbers): &Skip, mut displaced: impl Iterator<Item = &'a LogRecord>) -> Verdict {
    let covered = displaced.find(|record| {
        record.id.session == *session && numbers.contains(&record.id.number) && Body::is_line(&record.body)
    });
    covered.map_or(Ok(()), |record| Err(format!("it skips {}, which a reachable disk holds", record.id)))
}

/// Checks the displaced lines of a member whose group has a quorum and is at rest.
///
/// # Errors
///
/// The log has neither confirmed nor skipped one that is chat.
pub fn check_at_rest<'a>(log: &Log<PeerId>, mut displaced: impl Iterator<Item = &'a LogRecord>) -> Verdict {
    let left = displaced
        .find(|record| log.applied().next(record.id.session) <= record.id.number && Body::is_line(&record.body));
    left.map_or(Ok(()), |record| Err(format!("the history lacks {}, which a reachable disk holds", record.id)))
}
