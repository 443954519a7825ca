//! The methods of [`Node`] that ask about the member and its group, and change nothing.
//!
//! A health check, for example, calls [`Node::lease`] to learn whether this member may work. Only the member's event
//! loop may touch its state, so each method sends it a closure, and waits for the result. An answer therefore describes
//! one moment, as this member knows it. The only error is that the member has left.

use chat::mention::Callee;
use chat::output::ChatAnswer;
use chat::{Capacity, Topic};
use group::fitness::Bottleneck;
use group::service::Unready;
use group::{Defects, Ended, Fence, Name};
use member::Answer;
use overlay::PeerId;
use services::work::WorkStatus;
use store::AuditReport;

use super::Node;
use crate::answer::wrong_answer;
use crate::driver::FreeSpace;
use crate::status::Status;
use crate::storage::Storage;

impl Node {
    /// Returns the status of this peer.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn status(&self) -> Result<Status, Ended> {
        self.call(|cx| cx.status()).await
    }

    /// Returns the members in reach at which no person sits, such as those started with `--headless`.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn headless(&self) -> Result<Vec<PeerId>, Ended> {
        self.call(|cx| {
            let group = cx.member.group();
            group.roster().map(|member| member.rank.peer).filter(|peer| group.is_headless(*peer)).collect()
        })
        .await
    }

    /// Returns this member as somebody whom messages may call. The caller keeps it up to date with the events.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn callee(&self) -> Result<Callee, Ended> {
        self.call(|cx| {
            let group = cx.member.group();
            let chat = cx.member.chat();
            Callee::new(group.me().id, group.name().clone(), |name| chat.is_here(name))
        })
        .await
    }

    /// Returns the topic, if one was ever set. [`Update::Topic`](crate::Update::Topic) announces a change.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn topic(&self) -> Result<Option<Topic>, Ended> {
        self.call(|cx| cx.member.chat().topic().cloned()).await
    }

    /// Returns who does the group's work, or why nobody does, and the state of each member.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn work(&self) -> Result<WorkStatus, Ended> {
        self.call(|cx| cx.member.work(cx.now.instant)).await
    }

    /// Returns the disks and links that keep slowing down this member or a reachable one.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn bottlenecks(&self) -> Result<Vec<Bottleneck>, Ended> {
        self.call(|cx| cx.member.group().bottlenecks()).await
    }

    /// Returns true if there are disks in reach, but none takes writes. A removal, a retraction or a similar change
    /// then holds only in memory, until a disk works again.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn have_all_disks_failed(&self) -> Result<bool, Ended> {
        self.call(|cx| cx.member.group().have_all_disks_failed()).await
    }

    /// Returns why a rollout must not go on to the next host yet, or `None` if this member is ready.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn unready(&self) -> Result<Option<Unready>, Ended> {
        let asked = self.ask_member(|member, request, now| member.file_copies().check_readiness(request, now));
        let Answer::Chat(ChatAnswer::Readiness(verdict)) = asked.await? else { return Err(wrong_answer()) };
        Ok(verdict.err())
    }

    /// Returns the fencing token if this member holds the leader's lease at this moment. No two members of one history
    /// hold it at once, provided that their clocks drift by less than 2 %.
    ///
    /// After a clean handover, a guard can begin up to 50 ms before the lease counts here. A call in that time waits.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn lease(&self) -> Result<Option<Fence>, Ended> {
        while let Some((lease, begins)) = self.call(|cx| cx.lease()).await? {
            let now = transport::clock::now();
            if begins <= now {
                return Ok((now < lease.until).then_some(Fence(lease.ballot)));
            }
            transport::runtime::sleep(begins - now).await;
        }
        Ok(None)
    }

    /// Returns the members whose data directories are damaged, in doubt or have diverged, as far as that is known.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn defects(&self) -> Result<Defects, Ended> {
        self.call(|cx| cx.member.group().defects()).await
    }

    /// Returns what the audits of the data directory have shown, if there is one.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn audit_report(&self) -> Result<Option<AuditReport>, Ended> {
        self.call(|cx| cx.outputs.storage.as_ref().map(Storage::audit_report)).await
    }

    /// Returns the used part of each lasting limit, where 1 is all of it.
    ///
    /// # Errors
    ///
    /// The member has left.
    pub async fn usage(&self) -> Result<Vec<(Capacity, f64)>, Ended> {
        let (mut usage, space) = self.call(|cx| (cx.usage(), FreeSpace::measure(cx.outputs.storage.as_ref()))).await?;
        if let Some(ratio) = space.await.used_ratio {
            usage.push((Capacity::Disk, ratio));
        }
        Ok(usage)
    }

    /// Returns the names of the people whom this member knows and who are away, the latest first.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn away(&self) -> Result<Vec<Name>, Ended> {
        self.call(|cx| cx.member.chat().away()).await
    }
}
