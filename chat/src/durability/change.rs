//! The verdict on a change beside the log, such as a revocation: who has it, and whether it survives a restart.
//!
//! A change counts as stored when this member's disk has it. If that is slow, broken or absent, a peer that has got the
//! change can vouch for its own disk.

use std::collections::BTreeSet;
use std::time::Duration;

use super::wait::{Context, PeerCopy, Progress, Write};
use crate::fact::Receipt;
use crate::output::{Barrier, Settlement, Storage};

/// The longest wait until the reachable members have a change.
pub(super) const SPREAD_TIMEOUT: Duration = Duration::from_secs(2);

/// The longest wait for a peer's disk after that. The shell waits longer than both together.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Clone, Debug)]
pub(crate) enum Change {
    /// Changes that spread to the other members. Without any receipt, it means all so far.
    Shared(Vec<Receipt>),
    /// The records so far, for which only this member's disk counts.
    Local,
}

impl Change {
    /// Returns the verdict once there is one. `unstored` has the earlier changes that no disk is known to have.
    pub(super) fn advance(
        &self,
        progress: &mut Progress,
        unstored: &mut Vec<Receipt>,
        cx: &mut Context<'_>,
    ) -> Option<Settlement> {
        progress.write(Barrier::Change { ticket: cx.ticket }, cx);
        progress.handle_timeout(cx.now.instant);
        let has_spread = self.receipts().iter().all(|receipt| cx.chat.has_spread(*receipt));
        if has_spread && progress.own != Write::Pending {
            progress.pause = None;
        }
        if progress.pause.is_some() {
            return None;
        }
        if progress.own != Write::Done && progress.peer_copy == PeerCopy::Unasked {
            self.ask_peers(progress, unstored, cx);
        }
        let storage = match (progress.own, progress.peer_copy) {
            (Write::Done, _) | (_, PeerCopy::Vouched) => Storage::Disk,
            (Write::Impossible, PeerCopy::Absent) if !self.expects_disk(cx) => Storage::Memory,
            (Write::Impossible, PeerCopy::Absent | PeerCopy::Refused) => Storage::Failed,
            _ => return None,
        };
        Some(self.settle(storage, unstored, cx))
    }

    /// Asks the peers that have the changes, and a disk for them.
    fn ask_peers(&self, progress: &mut Progress, unstored: &[Receipt], cx: &mut Context<'_>) {
        let Self::Shared(receipts) = self else {
            progress.peer_copy = PeerCopy::Absent;
            return;
        };
        let receipts = if receipts.is_empty() { unstored } else { receipts };
        let chat = cx.chat;
        let has_changes = |peer| receipts.iter().all(|receipt| chat.has_reached(peer, *receipt));
        progress.ask_disks(&(), has_changes, cx.now.instant + FLUSH_TIMEOUT, cx);
    }

    /// Returns true if some disk should have stored the change, so that memory alone is a failure.
    fn expects_disk(&self, cx: &Context<'_>) -> bool {
        match self {
            Self::Shared(_) => cx.has_disk || cx.group.have_all_disks_failed(),
            Self::Local => cx.has_disk,
        }
    }

    fn settle(&self, storage: Storage, unstored: &mut Vec<Receipt>, cx: &Context<'_>) -> Settlement {
        let mut unreached = BTreeSet::new();
        let was_observer = |peer| cx.group.voter_view().was_observer(peer);
        for receipt in self.receipts() {
            unreached.extend(cx.chat.unreached(*receipt, was_observer, cx.now.wall));
            if storage == Storage::Failed && !unstored.contains(receipt) {
                unstored.push(*receipt);
            }
        }
        Settlement { storage, unreached: unreached.into_iter().collect() }
    }

    fn receipts(&self) -> &[Receipt] {
        match self {
            Self::Shared(receipts) => receipts,
            Self::Local => &[],
        }
    }
}
