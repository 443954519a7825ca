//! Asks every member in reach which of some files it holds, and then which of them have expired there.
//!
//! A [survey](super::survey) only looks for copies to count. A *search* also finds out who has not answered, because
//! its caller wants to know whether a file is lost: see [`Whereabouts`]. Each peer is asked at its own pace, so one
//! that hangs does not use up the time of the others.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use group::rpc::Ended;
use overlay::PeerId;

use super::questions::{Questions, Task};
use crate::file::{Holdings, Request};
use crate::id::FileId;
use crate::output::Whereabouts;

/// How long a caller waits. A peer that has not answered for all files by then counts as silent.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(2);

/// The most files in one question.
const SEARCH_BATCH: usize = 1_024;

#[derive(Clone, Debug)]
pub(super) struct Search {
    pub(super) deadline: Instant,
    pub(super) found: Whereabouts,
    /// The peers that have an open question.
    asking: BTreeMap<PeerId, Progress>,
}

/// How far one peer has got through the list of files.
#[derive(Clone, Debug)]
struct Progress {
    subject: Subject,
    /// The number of files for which it has answered.
    done: usize,
    /// Those of them that it has named.
    named: BTreeSet<FileId>,
}

#[derive(Clone, Copy, Debug)]
enum Subject {
    Copies,
    Expiry,
}

impl Search {
    /// Begins a search. `with_disks` are the other members that have a data directory, even if they are away.
    pub(super) fn begin(
        files: Vec<FileId>,
        with_disks: BTreeSet<PeerId>,
        questions: &mut Questions<'_>,
        now: Instant,
    ) -> Self {
        let in_reach = questions.peers();
        let mut possible_holders = with_disks;
        possible_holders.extend(&in_reach);
        let found = Whereabouts { files, possible_holders, ..Whereabouts::default() };
        let mut search = Self { deadline: now + SEARCH_TIMEOUT, found, asking: BTreeMap::new() };
        for peer in in_reach {
            search.advance(peer, Progress::new(Subject::Copies), questions);
        }
        search
    }

    pub(super) fn handle_answer(&mut self, ended: &Ended<Task>, questions: &mut Questions<'_>) {
        let Some(mut progress) = self.asking.remove(&ended.peer) else { return };
        let answer: Option<Vec<FileId>> = match progress.subject {
            Subject::Copies => ended.answer::<Holdings>().map(|holdings| holdings.files),
            Subject::Expiry => ended.answer(),
        };
        let Some(named) = answer else { return };
        let batch = self.next_batch(&progress);
        progress.done += batch.len();
        progress.named.extend(named.into_iter().take(batch.len()));
        self.advance(ended.peer, progress, questions);
    }

    pub(super) fn has_ended(&self, now: Instant) -> bool {
        self.asking.is_empty() || self.deadline <= now
    }

    /// Asks a peer its next question, or records its whole answer.
    fn advance(&mut self, peer: PeerId, progress: Progress, questions: &mut Questions<'_>) {
        let batch = self.next_batch(&progress).to_vec();
        if !batch.is_empty() {
            let request = match progress.subject {
                Subject::Copies => Request::Holdings(batch),
                Subject::Expiry => Request::Expired(batch),
            };
            questions.ask(peer, &request);
            self.asking.insert(peer, progress);
            return;
        }
        match progress.subject {
            Subject::Copies => {
                self.found.held.insert(peer, progress.named);
                self.advance(peer, Progress::new(Subject::Expiry), questions);
            }
            Subject::Expiry => _ = self.found.expired.insert(peer, progress.named),
        }
    }

    fn next_batch(&self, progress: &Progress) -> &[FileId] {
        let rest = &self.found.files[progress.done..];
        &rest[..rest.len().min(SEARCH_BATCH)]
    }
}

impl Progress {
    fn new(subject: Subject) -> Self {
        Self { subject, done: 0, named: BTreeSet::new() }
    }
}
