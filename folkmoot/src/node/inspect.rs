//! What a member reports about itself and its group.

use std::time::Duration;

use chat::FileId;
use chat::mention::Callee;
use chat::{Capacity, Topic};
use group::fitness::Bottleneck;
use group::service::Unready;
use group::{Defects, Ended, Name};
use member::work::WorkStatus;
use overlay::PeerId;
use store::AuditReport;

use super::Node;
use crate::driver::StateAudit;
use crate::services::handlers::Fence;
use crate::status::Status;
use crate::status::diagnosis::Finding;
use crate::status::reports::Details;
use crate::status::{capacity, defects, files, foreigners, laptops};
use crate::storage::{Job, Storage};

/// How long a diagnosis waits for the audit of the store.
const AUDIT_TIMEOUT: Duration = Duration::from_secs(2);

impl Node {
    /// Returns the status of this peer.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn status(&self) -> Result<Status, Ended> {
        self.call(|cx| cx.status()).await
    }

    /// Returns the members' versions and the state of the data directory.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn details(&self) -> Result<Details, Ended> {
        self.call(|cx| cx.details()).await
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
            let (group, chat) = (cx.member.group(), cx.member.chat());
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

    /// Returns true if there are disks in reach, but none takes writes. A removal, a retraction or a similar change then
    /// holds only in memory, until a disk works again.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn have_all_disks_failed(&self) -> Result<bool, Ended> {
        self.call(|cx| cx.member.group().have_all_disks_failed()).await
    }

    /// Starts a sync, so that a member with nothing to write finds out whether its disk hangs.
    #[doc(hidden)]
    pub async fn probe_disk(&self) -> Result<(), Ended> {
        self.call(|cx| cx.outputs.storage.iter_mut().for_each(|storage| storage.push(Job::Probe))).await
    }

    /// Returns why a rollout must not go on to the next host yet, or `None` if this member is ready.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn unready(&self) -> Result<Option<Unready>, Ended> {
        let of_group = || self.call(|cx| cx.member.group().readiness(cx.now.instant).err());
        let unready = of_group().await?;
        // Files count only until the first success, or the loss of one holder would make all others unready.
        if unready.is_some() || !self.shared.files.may_await_copies() {
            return Ok(unready);
        }
        // A spare's success does not last, because it may rest on the copies of the host that it is about to replace.
        let is_spare = self.is_spare().await?;
        if self.count_missing_files(|id| self.shared.files.has_refused(id)).await? != Some(0) {
            return Ok(Some(Unready::MissingFiles));
        }
        if !is_spare {
            self.shared.files.note_complete();
        }
        of_group().await
    }

    async fn is_spare(&self) -> Result<bool, Ended> {
        self.call(|cx| {
            let log = cx.member.group().history().log();
            log.fixed_voters().is_some() && !log.voters().contains(&log.me())
        })
        .await
    }

    /// Returns the fencing token if this member holds the leader's lease at this moment. No two members of one history
    /// hold it at once, provided that none runs version 0.1.0 and their clocks drift by less than 2 %.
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

    /// Returns the faults and risks in the part of the group that this member reaches, the most serious first. It
    /// also audits this member's data directory, and has a damaged snapshot of the state written again. The audit of a
    /// long history goes on after the call, and a later one reports its result.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn diagnose(&self) -> Result<Vec<Finding>, Ended> {
        let (pending, missing, full) = futures::try_join!(self.audit_store(), self.audit_copies(), self.audit_space())?;
        let damage = self.audit_state().await?;
        self.call(move |cx| {
            let mut findings = cx.findings();
            findings.extend([damage, pending, missing, full].into_iter().flatten());
            laptops::excuse_absence(&mut findings, cx.member.group());
            findings.sort_by_key(|finding| finding.kind.urgency());
            findings
        })
        .await
    }

    /// Returns only the findings about other groups in reach, which wait for no disk.
    #[doc(hidden)]
    pub async fn diagnose_foreigners(&self) -> Result<Vec<Finding>, Ended> {
        let name = self.group().to_owned();
        self.call(move |cx| {
            let mut findings = Vec::new();
            foreigners::diagnose(cx.member.group(), &name, &mut findings, cx.now.instant);
            findings
        })
        .await
    }

    /// Returns a finding if no audit has come to a result yet.
    async fn audit_store(&self) -> Result<Option<Finding>, Ended> {
        let Some(audit) = self.call(|cx| cx.outputs.storage.as_ref().map(Storage::audit)).await? else {
            return Ok(None);
        };
        transport::runtime::timeout(AUDIT_TIMEOUT, audit).await;
        self.call(|cx| {
            let storage = cx.outputs.storage.as_ref()?;
            if let Some(what) = storage.damage() {
                cx.member.handle_damage(what, cx.now);
                return None;
            }
            defects::diagnose_pending(cx.member.group(), &storage.audit_report())
        })
        .await
    }

    /// A disk that does not answer yields no finding here, because the check of its writes reports it.
    async fn audit_space(&self) -> Result<Option<Finding>, Ended> {
        let Some(disk) = self.details().await?.disk else { return Ok(None) };
        let measure = transport::runtime::spawn_blocking(move || crate::platform::free_space(&disk.path));
        let Some(Ok(Some(free))) = transport::runtime::timeout(AUDIT_TIMEOUT, measure).await else { return Ok(None) };
        self.call(move |cx| capacity::diagnose_disk(cx.member.group().name(), free)).await
    }

    async fn audit_copies(&self) -> Result<Option<Finding>, Ended> {
        let held = &self.shared.files;
        if !held.takes_copies() {
            return Ok(None);
        }
        let count = self.count_missing_files(|id| held.has_small_quota() && held.has_refused(id)).await?;
        self.call(move |cx| files::diagnose_missing(cx.member.group().name(), count)).await
    }

    /// Returns `None` until this member knows which files there are. A new host learns that just after it has joined.
    async fn count_missing_files(&self, is_excused: impl Fn(FileId) -> bool) -> Result<Option<usize>, Ended> {
        if self.archive().await_facts().await.is_err() {
            return Ok(None);
        }
        let known = self.call(|cx| {
            let chat = cx.member.chat();
            chat.files().filter(|file| !chat.bringers(*file).is_empty()).collect::<Vec<_>>()
        });
        let wanted = known.await?.into_iter().filter(|id| !is_excused(*id)).collect();
        Ok(Some(self.shared.files.count_missing(wanted).await))
    }

    async fn audit_state(&self) -> Result<Option<Finding>, Ended> {
        let Some(audit) = self.call(|cx| StateAudit::begin(cx.member, cx.outputs)).await? else { return Ok(None) };
        let audit = audit.await;
        self.call(move |cx| audit.finish(cx.member)).await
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
        self.call(|cx| cx.usage()).await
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
