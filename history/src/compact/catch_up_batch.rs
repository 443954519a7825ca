//! The leader's news for members without a vote, which get entries only once they are decided.
//!
//! Such a member usually has Ana's message already, because she has sent it to everybody. So the leader only names it
//! ("worth a name" means long enough for that to pay), and the receiver fills the content in from its own pool of
//! unconfirmed records before its log sees the batch. If it cannot, it fetches the entries as after any loss.

use serde::{Deserialize, Serialize};

use super::{CompactEntries, Received, is_worth_a_name};
use crate::log::{CatchUpBatch, RunningHash};
use crate::{HistoryId, Log, LogMessage, Peer};

/// A [`Learn`](LogMessage::Learn) without the messages that its receivers have from their authors.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CompactCatchUpBatch<P> {
    history_id: HistoryId<P>,
    from: u64,
    hash: Option<RunningHash>,
    entries: CompactEntries<P>,
    decided: u64,
}

impl<P: Peer> CompactCatchUpBatch<P> {
    /// Returns `None` if no message is long enough to be worth a name.
    pub(super) fn new(catch_up_batch: &CatchUpBatch<P>, log: Option<&mut Log<P>>) -> Option<Self> {
        let CatchUpBatch { history_id, from, hash, ref entries, decided } = *catch_up_batch;
        let entries = CompactEntries::new(entries, is_worth_a_name, || log?.chain_at(from))?;
        Some(Self { history_id, from, hash, entries, decided })
    }

    pub(super) fn weight(&self) -> usize {
        self.entries.weight()
    }

    /// Returns true if the log needs these entries next, and a third member may still deliver messages that they name.
    pub(super) fn awaits_author(&self, sender: P, received: Received<'_, P>, log: &Log<P>) -> bool {
        self.is_next(sender, log) && self.entries.awaits_author(sender, received, log)
    }

    /// Returns the whole message if the log can use it. Otherwise it counts as lost, and the next beat causes a fetch.
    pub(super) fn complete(self, sender: P, received: Received<'_, P>, log: &mut Log<P>) -> Option<LogMessage<P>> {
        let received = self.is_next(sender, log).then_some(received);
        let Self { history_id, from, hash, entries, decided } = self;
        Some(LogMessage::Learn(CatchUpBatch {
            history_id,
            from,
            hash,
            entries: entries.complete(received, from, log)?,
            decided,
        }))
    }

    fn is_next(&self, sender: P, log: &Log<P>) -> bool {
        log.leader() == Some(sender) && self.from == log.decided()
    }
}
