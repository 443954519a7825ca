//! The replicated state of the simulated application.

use group::service::Progress;
use services::keyspace::Keyspace;
use services::state::{Image, Snapshot};

/// A hash of all entries that the state has applied, and how far it has come.
#[derive(Clone, Debug, Default)]
pub(crate) struct State {
    pub(crate) progress: Progress,
    pub(crate) hash: u64,
    /// With `--locks`, the keyspace that was last saved or loaded.
    pub(crate) keyspace: Keyspace,
}

impl State {
    pub(crate) fn index(&self) -> u64 {
        self.progress.position().index()
    }

    pub(crate) fn image(&self) -> Image {
        Image { progress: self.progress.clone(), keyspace: self.keyspace.clone() }
    }

    pub(crate) fn snapshot(&self) -> Snapshot {
        // Sizes count entries here. The state grows slowly, so that the log of a short run is cut often.
        Snapshot { position: self.progress.position(), size: self.index().div_ceil(16) }
    }
}
