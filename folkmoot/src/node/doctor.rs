//! Gathers the problems that `folkmoot doctor` reports, each with its remedy.
//!
//! The rules are in `crate::status`. This module fetches the facts that take a while, side by side and without holding
//! up the member. [`Node::diagnose`] covers what this member sees, and audits its own disk.
//!
//! That is not enough to call a group healthy: if Ana runs `doctor` on host a, the disk of host b may be nearly full.
//! So [`Doctor::diagnose_cluster`] also asks every other host to examine itself.

use std::collections::BTreeMap;
use std::time::Duration;

use group::{Ended, Name};
use member::Answer;
use member::reports::{HostAnswer, PassedOver};
use transport::runtime;

use super::Node;
use crate::answer::wrong_answer;
use crate::driver::{Examination, StateAudit};
use crate::status::cluster::Diagnosis;
use crate::status::finding::Finding;
use crate::status::{coverage, disks, files, foreigners, laptops, overview, setup};
use crate::storage::{Job, Storage};

/// How long a diagnosis waits for the audit of the store.
const AUDIT_TIMEOUT: Duration = Duration::from_secs(2);

impl Node {
    /// Returns the faults and risks in the part of the group that this member reaches, the most serious first. It
    /// also audits this member's data directory, and has a damaged snapshot of the state written again. The audit of a
    /// long history goes on after the call, and a later one reports its result.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn diagnose(&self) -> Result<Vec<Finding>, Ended> {
        let ((), examination, lost_files) =
            futures::try_join!(self.audit_store(), self.examine(), self.lost_files().list())?;
        let damage = self.audit_state().await?;
        self.call(move |cx| {
            let mut findings = cx.findings();
            findings.extend(damage);
            findings.extend(files::diagnose_lost(&lost_files));
            findings.extend(examination.findings(cx.member, cx.outputs));
            findings.extend(setup::sole_worker(cx.member, cx.now));
            findings.extend(setup::failed_runs(cx.member, cx.now));
            laptops::excuse_absence(&mut findings, cx.member);
            findings.sort_by_key(|finding| finding.kind.urgency());
            findings
        })
        .await
    }

    /// Returns this member's name, and every host's answer including its own.
    async fn ask_hosts(&self) -> Result<(Name, BTreeMap<Name, HostAnswer>), Ended> {
        let others = self.ask_member(|member, request, now| member.reports().ask_hosts(request, now));
        let (others, examination) = futures::try_join!(others, self.examine())?;
        let Answer::HostsAnswered(mut answers) = others else { return Err(wrong_answer()) };
        self.call(move |cx| {
            let me = cx.member.group().name().clone();
            answers
                .insert(me.clone(), HostAnswer::Report(examination.report(cx.monitor, cx.member, cx.outputs, cx.now)));
            (me, answers)
        })
        .await
    }

    /// Gathers the facts about this host, such as the free space on its disk.
    async fn examine(&self) -> Result<Examination, Ended> {
        Ok(self.call(|mut cx| Examination::begin(&mut cx)).await?.await)
    }

    /// Checks the data directory for damage, and tells the member of any. A long audit goes on after the wait has
    /// ended.
    async fn audit_store(&self) -> Result<(), Ended> {
        let Some(audit) = self.call(|cx| cx.outputs.storage.as_ref().map(Storage::audit)).await? else { return Ok(()) };
        runtime::timeout(AUDIT_TIMEOUT, audit).await;
        self.call(|cx| {
            if let Some(what) = cx.outputs.storage.as_ref().and_then(Storage::damage) {
                cx.member.handle_damage(what, cx.now);
            }
        })
        .await
    }

    /// Checks the snapshot of the replicated state, if there is one. Returns a finding if it has to be saved again.
    async fn audit_state(&self) -> Result<Option<Finding>, Ended> {
        let Some(audit) = self.call(|cx| StateAudit::begin(cx.member, cx.outputs)).await? else { return Ok(None) };
        let audit = audit.await;
        self.call(move |cx| audit.finish(cx.member)).await
    }
}

/// The examinations that only the commands `doctor` and `status` and the health checks need.
#[derive(Clone, Copy, Debug)]
pub struct Doctor<'a> {
    node: &'a Node,
}

impl Node {
    /// Returns the further examinations of this member and its group.
    #[doc(hidden)]
    pub fn doctor(&self) -> Doctor<'_> {
        Doctor { node: self }
    }
}

impl Doctor<'_> {
    /// Returns only the findings about other groups in reach, which wait for no disk.
    pub async fn diagnose_foreigners(self) -> Result<Vec<Finding>, Ended> {
        let name = self.node.group().to_owned();
        self.node
            .call(move |cx| {
                let mut findings = Vec::new();
                foreigners::diagnose(cx.member.group(), &name, &mut findings, cx.now.instant);
                findings
            })
            .await
    }

    /// Returns true if the machine no longer has the address on which this member listens. [`Node::diagnose`] says so
    /// too, but reads the whole data directory.
    pub async fn has_lost_address(self) -> Result<bool, Ended> {
        self.node
            .call(|cx| {
                let group = cx.member.group();
                group.conditions().get(&group.me().id).is_some_and(|own| own.has_lost_address)
            })
            .await
    }

    /// Returns which disks have failed and what to do, if there are any while the group has no quorum.
    pub async fn explain_failed_disks(self) -> Result<Option<String>, Ended> {
        self.node.call(|cx| disks::explain_lost_quorum(cx.member.group())).await
    }

    /// Returns the findings of [`Node::diagnose`], together with what the other members find on their own hosts.
    pub async fn diagnose_cluster(self) -> Result<Diagnosis, Ended> {
        let clocks = self.node.ask_member(|member, request, now| member.reports().compare_clocks(request, now));
        let (mut findings, (me, answers), clocks) =
            futures::try_join!(self.node.diagnose(), self.node.ask_hosts(), clocks)?;
        let Answer::ClocksCompared(offsets) = clocks else { return Err(wrong_answer()) };
        findings.extend(setup::clocks(&offsets));
        let needs = self.node.call(|cx| coverage::Needs::of(cx.member)).await?;
        findings.extend(coverage::diagnose(&answers, needs));
        let locked_out =
            self.node.call(|cx| foreigners::diagnose_locked_out(cx.member.group(), cx.now.instant)).await?;
        let overview = self.node.call(|cx| overview::describe(cx.member, cx.now.instant)).await?;
        Ok(Diagnosis { overview, ..Diagnosis::new(&me, findings, locked_out, &answers) })
    }

    /// Returns the members from which this one is still fetching older messages.
    pub async fn holders_of_older_messages(self) -> Result<Vec<Name>, Ended> {
        self.node.call(|cx| cx.member.holes().holders()).await
    }

    /// Starts a sync, so that a member with nothing to write finds out whether its disk hangs.
    pub async fn probe_disk(self) -> Result<(), Ended> {
        self.node.call(|cx| cx.outputs.storage.iter_mut().for_each(|storage| storage.push(Job::Probe))).await
    }

    /// Waits a moment until this member has all that is confirmed anywhere. Returns the index that a quorum vouched
    /// for.
    pub async fn catch_up(self) -> Result<Option<u64>, Ended> {
        let asked = self.node.ask_member(|member, request, now| member.reports().catch_up(request, now));
        let Answer::CaughtUp(index) = asked.await? else { return Err(wrong_answer()) };
        Ok(index)
    }

    /// Returns why the highest-ranked member in reach does not lead, if another does.
    pub async fn passed_over(self) -> Result<Option<PassedOver>, Ended> {
        let asked = self.node.ask_member(|member, request, now| member.reports().explain_lead(request, now));
        let Answer::LeadExplained(why) = asked.await? else { return Err(wrong_answer()) };
        Ok(why)
    }
}
