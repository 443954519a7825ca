//! The texts of the keys on record, and who reports on their runs.
//!
//! A label decides nothing, so older members may ignore it. It follows each claim, and is sent again by a member that
//! has restarted during the run.

use std::collections::BTreeMap;

use bytes::Bytes;
use history::{MessageId, Session};
use serde::{Deserialize, Serialize};

use super::{Run, RunKey, RunName, RunState};
use crate::extension::{self, TAG_LABEL};

/// An entry of the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Label {
    pub(crate) claim: MessageId,
    pub(crate) name: RunName,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Labels {
    names: BTreeMap<RunKey, RunName>,
    /// The runs that have outlived the process that claimed them: the claim, and the process that took over.
    adopted: BTreeMap<RunKey, (MessageId, Session)>,
}

impl Label {
    pub(crate) fn is_label(body: &[u8]) -> bool {
        matches!(extension::annotation(body), Some((TAG_LABEL, _)))
    }

    pub(crate) fn read(body: &[u8]) -> Option<Self> {
        let (TAG_LABEL, content) = extension::annotation(body)? else { return None };
        overlay::decode(content).ok()
    }

    pub(crate) fn to_body(&self) -> Bytes {
        extension::annotation_body(TAG_LABEL, &overlay::encode(self).expect("a key fits a message"))
    }
}

impl Labels {
    /// Takes a label, and drops those of the keys that are no longer on `record`.
    pub(crate) fn apply<'a>(&mut self, author: Session, label: Label, record: impl Fn(RunKey) -> Option<&'a Run>) {
        let key = label.name.key();
        if author != label.claim.session {
            self.adopted.insert(key, (label.claim, author));
        }
        self.adopted.retain(|key, _| record(*key).is_some_and(|run| run.state == RunState::Running));
        if self.names.insert(key, label.name).is_none() {
            self.names.retain(|key, _| record(*key).is_some());
        }
    }

    pub(crate) fn name(&self, key: RunKey) -> Option<&RunName> {
        self.names.get(&key)
    }

    /// Returns the process that is to report the end of a claim's run.
    pub(crate) fn reporter(&self, key: RunKey, claim: MessageId) -> Session {
        self.adopted.get(&key).filter(|(of, _)| *of == claim).map_or(claim.session, |(_, session)| *session)
    }

    /// Returns as many labels as fit in the `room` that a snapshot has left, the shortest first.
    pub(crate) fn fitting(&self, room: usize) -> Self {
        const NAME_OVERHEAD: usize = 24;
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
