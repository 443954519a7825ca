//! The findings of `doctor`.

use std::collections::BTreeMap;
use std::time::Duration;

use group::{Ended, Name};
use member::Member;
use member::reports::HostAnswer;
use transport::runtime;

use super::Node;
use crate::driver::{Caller, Examination, StateAudit};
use crate::status::cluster::{self, Diagnosis};
use crate::status::finding::Finding;
use crate::status::{coverage, foreigners, laptops, setup};
use crate::storage::Storage;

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
        let ((), examination) = futures::try_join!(self.audit_store(), self.examine())?;
        let damage = self.audit_state().await?;
        self.call(move |cx| {
            let mut findings = cx.findings();
            findings.extend(damage);
            findings.extend(examination.findings(cx.member, cx.outputs));
            findings.extend(setup::sole_worker(cx.member, cx.now));
            findings.extend(setup::failed_runs(cx.member, cx.now));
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

    /// Adds what the other members find on their own hosts.
    #[doc(hidden)]
    pub async fn diagnose_cluster(&self) -> Result<Diagnosis, Ended> {
        let clocks = self.ask_member(Caller::ClocksCompared, Member::compare_clocks);
        let (mut findings, (me, answers), offsets) = futures::try_join!(self.diagnose(), self.ask_hosts(), clocks)?;
        findings.extend(setup::clocks(&offsets));
        let possible_hosts = self.call(|cx| coverage::possible_hosts(cx.member)).await?;
        findings.extend(coverage::diagnose(&answers, possible_hosts));
        Ok(Diagnosis::new(&me, findings, &answers))
    }

    /// Returns the members that have older messages than this one, although it is meant to keep all.
    #[doc(hidden)]
    pub async fn holders_of_older_messages(&self) -> Result<Vec<Name>, Ended> {
        let (me, answers) = self.ask_hosts().await?;
        Ok(cluster::with_older_entries(&me, &answers))
    }

    /// Returns this member's name, and every host's answer including its own.
    async fn ask_hosts(&self) -> Result<(Name, BTreeMap<Name, HostAnswer>), Ended> {
        let others = self.ask_member(Caller::HostsAnswered, Member::ask_hosts);
        let (mut answers, examination) = futures::try_join!(others, self.examine())?;
        self.call(move |cx| {
            let me = cx.member.group().name().clone();
            answers
                .insert(me.clone(), HostAnswer::Report(examination.report(cx.monitor, cx.member, cx.outputs, cx.now)));
            (me, answers)
        })
        .await
    }

    async fn examine(&self) -> Result<Examination, Ended> {
        Ok(self.call(|mut cx| Examination::begin(&mut cx)).await?.await)
    }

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

    async fn audit_state(&self) -> Result<Option<Finding>, Ended> {
        let Some(audit) = self.call(|cx| StateAudit::begin(cx.member, cx.outputs)).await? else { return Ok(None) };
        let audit = audit.await;
        self.call(move |cx| audit.finish(cx.member)).await
    }
}
