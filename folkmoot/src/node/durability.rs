//! Makes a caller wait until its change is on a disk.
//!
//! Some changes spread beside the log, so that they need no quorum, and take effect at once. Suppose that Ana removes a
//! guest while all disks are full. The guest is out, but the next restart would let them back in, so Ana must not be
//! told that she has succeeded.
//!
//! Each such change therefore gives a `Receipt`. To *settle* it is to wait until a disk has stored the change, and a
//! moment longer for it to reach the other members. The member decides when that is so, and these methods ask it.

use chat::output::{ChatAnswer, NotStored, Settlement, Storage};
use chat::{DiskError, Receipt};
use group::Ended;
use history::MessageId;
use member::Answer;
use thiserror::Error;

use super::Node;
use crate::answer::wrong_answer;

/// The reasons why a change under [`Node::durably`] has failed.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum ChangeError<E> {
    /// Its own error.
    #[error(transparent)]
    Failed(E),
    /// It has taken effect, but no disk has stored it.
    #[error(transparent)]
    Disk(DiskError),
}

impl Node {
    /// Makes a change whose own error cannot report a failed disk, and waits until a disk has it.
    ///
    /// Use it for [`remove`](Self::remove), [`allow`](Self::allow), [`Lobby::remove`](crate::Lobby::remove),
    /// [`Lobby::replace_link`](crate::Lobby::replace_link) and [`People::set_closed`](crate::People::set_closed). The
    /// other changes have a variant `Disk` of their own.
    ///
    /// ```no_run
    /// # async fn example(node: folkmoot::Node) -> Result<(), Box<dyn std::error::Error>> {
    /// let (token, unreached) = node.durably(node.lobby().replace_link()).await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// See [`ChangeError`].
    pub async fn durably<T, E>(&self, change: impl Future<Output = Result<T, E>>) -> Result<T, ChangeError<E>> {
        let done = change.await.map_err(ChangeError::Failed)?;
        // A member that has just removed itself cannot tell, and its change has succeeded all the same.
        if let Ok(settlement) = self.settle(Vec::new()).await {
            settlement.stored().map_err(ChangeError::Disk)?;
        }
        Ok(done)
    }

    /// Waits until a message would survive the death of this member, or says why it would not.
    #[doc(hidden)]
    pub async fn settle_message(&self, message: MessageId) -> Result<Result<(), NotStored>, Ended> {
        let asked = self
            .ask_member(move |member, request, now| member.durability().settle_message(request, message, now.instant));
        let Answer::Chat(ChatAnswer::MessageSettled(verdict)) = asked.await? else { return Err(wrong_answer()) };
        Ok(verdict)
    }

    /// Waits for changes to be stored, and a moment for them to spread. Without receipts, it waits for all changes so
    /// far.
    pub(super) async fn settle(&self, receipts: Vec<Receipt>) -> Result<Settlement, Ended> {
        let asked = self.ask_member(|member, request, now| member.durability().settle(request, receipts, now.instant));
        let Answer::Chat(ChatAnswer::Settled(settlement)) = asked.await? else { return Err(wrong_answer()) };
        Ok(settlement)
    }

    /// Waits until this member's own disk has its records so far, or has failed.
    pub(super) async fn settle_locally(&self) -> Result<Storage, Ended> {
        let asked = self.ask_member(|member, request, now| member.durability().settle_locally(request, now.instant));
        let Answer::Chat(ChatAnswer::Settled(settlement)) = asked.await? else { return Err(wrong_answer()) };
        Ok(settlement.storage)
    }

    /// Fails if all disks in reach have failed. A token that is issued then would stop working at the next restart.
    pub(super) async fn require_disk(&self) -> Result<(), DiskError> {
        if self.have_all_disks_failed().await == Ok(true) { Err(DiskError::NoWorkingDisk) } else { Ok(()) }
    }
}
