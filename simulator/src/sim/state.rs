//! The replicated state of the simulated application.

use group::service::Progress;
use member::state::Snapshot;

/// A hash of all entries that the state has applied, and how far it has come.
#[derive(Clone, Debug, Default)]
pub(crate) struct State {
    pub(crate) progress: Progress,
    pub(crate) hash: u64,
}

impl State {
    pub(crate) fn index(&self) -> u64 {
        self.progress.position().index()
    }

    pub(crate) fn snapshot(&self) -> Snapshot {
        Snapshot { position: self.progress.position(), size: self.index() }
    }
}
