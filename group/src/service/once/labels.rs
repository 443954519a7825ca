//! Keeps the texts of once-keys, and tracks which process is to report the end of each run.
//!
//! When host a claims the [once-key](super) `backup-2026-12-29`, so that no other host runs that job, the claim in the
//! log has only the hash of that text. So a follows it with a *label*, an entry with the text itself, which lets Ana
//! see a name in the list of runs.
//!
//! A run counts as lost once the process that claimed it is gone. But the command outlasts a restart of its member. The
//! new process, which has another session id, then sends the label again, and thereby *adopts* the run.
//!
//! A label never decides who wins a claim. So older members may ignore it, and a snapshot may leave it out.

use std::collections::BTreeMap;

use bytes::Bytes;
use history::{MessageId, Session};
use serde::{Deserialize, Serialize};

use super::{Run, RunKey, RunName, RunState};
use crate::layer::{self, TAG_LABEL};

/// An entry of the log that gives the text of a claim's key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Label {
    pub(crate) claim: MessageId,
    pub(crate) name: RunName,
}

/// The result of all labels so far.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Labels {
    names: BTreeMap<RunKey, RunName>,
    /// The runs that have outlived the process that claimed them, each with its claim and the session that adopted it.
    adopted: BTreeMap<RunKey, (MessageId, Session)>,
    /// The number of texts beyond which those of forgotten keys are dropped.
    #[serde(skip)]
    prune_above: usize,
}

impl Label {
    pub(crate) fn is_label(body: &[u8]) -> bool {
        matches!(layer::annotation(body), Some((TAG_LABEL, _)))
    }

    pub(crate) fn read(body: &[u8]) -> Option<Self> {
        let (TAG_LABEL, content) = layer::annotation(body)? else { return None };
        overlay::decode(content).ok()
    }

    pub(crate) fn to_body(&self) -> Bytes {
        layer::annotation_body(TAG_LABEL, &overlay::encode(self).expect("a key fits a message"))
    }
}

impl Labels {
    /// Applies a label from the session `author`. `record` looks up the run of a key that the group still remembers.
    pub(crate) fn apply<'a>(&mut self, author: Session, label: Label, record: impl Fn(RunKey) -> Option<&'a Run>) {
        let key = label.name.key();
        // A label from another process than the claimant is an adoption. It matters only until the run has ended.
        if author != label.claim.session {
            self.adopted.insert(key, (label.claim, author));
        }
        self.adopted.retain(|key, _| record(*key).is_some_and(|run| run.state == RunState::Running));
        self.names.insert(key, label.name);
        // Dropping the texts of forgotten keys takes a pass over all, so it waits until there are enough for that.
        if self.prune_above < self.names.len() {
            self.names.retain(|key, _| record(*key).is_some());
            self.prune_above = self.names.len() + self.names.len() / 16;
        }
    }

    pub(crate) fn name(&self, key: RunKey) -> Option<&RunName> {
        self.names.get(&key)
    }

    /// Returns the process that is to report the end of a claim's run.
    pub(crate) fn reporter(&self, key: RunKey, claim: MessageId) -> Session {
        match self.adopted.get(&key) {
            // An adoption may be left from an earlier claim of the same key, which says nothing about this one.
            Some(&(adopted_claim, adopter)) if adopted_claim == claim => adopter,
            _ => claim.session,
        }
    }

    /// Returns as much as fits into the `room`, in bytes, that a snapshot has left. Adoptions go first, because without
    /// its adoption a running job looks lost. Then come the shortest texts, so that as many keys as possible keep
    /// theirs.
    pub(crate) fn fitting(&self, room: usize) -> Self {
        // A text is stored with its key of 16 bytes and its length of 8.
        const NAME_OVERHEAD: usize = 24;
        // This is an upper bound for a key, a claim's id and a session.
        const ADOPTION_BYTES: usize = 72;
        let mut kept = Self::default();
        kept.adopted.extend(self.adopted.iter().take(room / ADOPTION_BYTES));
        let mut used = kept.adopted.len() * ADOPTION_BYTES;
        let mut names = Vec::from_iter(&self.names);
        names.sort_by_key(|(_, name)| name.as_str().len());
        for (key, name) in names {
            used += NAME_OVERHEAD + name.as_str().len();
            if room < used {
                break;
            }
            kept.names.insert(*key, name.clone());
        }
        kept
    }
}
