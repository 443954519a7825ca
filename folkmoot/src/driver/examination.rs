//! A look at this host, for its own `doctor` or for another member's. It goes by the last audit, so it is cheap to ask for.

use std::time::Duration;

use futures::future::OptionFuture;
use group::Now;
use member::Member;
use member::reports::{FileCount, HostReport};
use transport::runtime::{spawn_blocking, timeout};

use super::callers::Caller;
use super::calls::Context;
use super::monitor::{self, Monitor};
use super::outputs::Outputs;
use crate::platform::{free_inodes, free_space};
use crate::status::finding::{Finding, FindingKind};
use crate::status::{capacity, defects, files, laptops, voters};
use crate::storage::Storage;

/// The longest wait for the disk. One that does not answer yields no finding here, since its writes report it.
const DISK_TIMEOUT: Duration = Duration::from_secs(2);

/// What takes a moment to find out.
pub(crate) struct Examination {
    free_bytes: Option<u64>,
    free_inodes: Option<u64>,
    log_base: Option<u64>,
    missing_files: Option<FileCount>,
}

impl Examination {
    pub(crate) fn begin(cx: &mut Context<'_>) -> impl Future<Output = Self> + Send + use<> {
        let missing = cx
            .outputs
            .replies
            .ask(Caller::FilesCounted, |request| cx.member.file_copies().count_missing(request, cx.now));
        let storage = cx.outputs.storage.as_ref();
        let path = storage.map(|storage| storage.details().path);
        let base = OptionFuture::from(storage.map(Storage::log_base));
        let free = async move {
            let path = path?;
            timeout(DISK_TIMEOUT, spawn_blocking(move || (free_space(&path), free_inodes(&path)))).await?.ok()
        };
        async move {
            let (free, base, missing) = futures::join!(free, timeout(DISK_TIMEOUT, base), missing);
            let (free_bytes, free_inodes) = free.unwrap_or_default();
            Self { free_bytes, free_inodes, log_base: base.flatten().flatten(), missing_files: missing.unwrap_or(None) }
        }
    }

    /// Also runs the first audit, which is not due until a while after the start. This host's own `doctor` always runs one.
    pub(super) fn begin_for_peer(cx: &mut Context<'_>) -> impl Future<Output = Self> + Send + use<> {
        let unaudited = cx.outputs.storage.as_ref().filter(|storage| storage.audit_report().passed_at.is_none());
        let audit = OptionFuture::from(unaudited.map(Storage::audit));
        let examination = Self::begin(cx);
        async move { futures::join!(examination, timeout(DISK_TIMEOUT, audit)).0 }
    }

    /// Returns the findings that the monitor's regular diagnosis lacks.
    pub(crate) fn findings(&self, member: &Member, outputs: &Outputs) -> Vec<Finding> {
        let group = member.group();
        let me = group.name();
        let intact = outputs.storage.as_ref().filter(|storage| storage.damage().is_none());
        let mut findings = outputs.layers.concerns.map(|concerns| concerns(me)).unwrap_or_default();
        findings.extend(intact.and_then(|storage| defects::diagnose_pending(group, &storage.audit_report())));
        findings.extend(files::diagnose_missing(me, self.missing_files.map(|count| count.missing)));
        findings.extend(self.missing_files.and_then(|count| files::diagnose_at_risk(me, count.at_risk)));
        findings.extend(self.missing_files.and_then(|count| files::diagnose_refused(me, count.refused)));
        findings.extend(self.free_bytes.and_then(|free| capacity::diagnose_disk(me, free)));
        findings.extend(self.free_inodes.and_then(|free| capacity::diagnose_inodes(me, free)));
        findings
    }

    /// Returns all that the other members cannot know by themselves.
    pub(crate) fn report(&self, monitor: &Monitor, member: &Member, outputs: &Outputs, now: Now) -> HostReport {
        let group = member.group();
        let mut findings = self.findings(member, outputs);
        findings.extend(monitor::host_findings(member, outputs, now));
        findings.extend(voters::diagnose(group, now.instant).filter(|found| found.kind == FindingKind::OutdatedVoters));
        findings.extend(voters::diagnose_lone_founder(group, monitor.has_seed()));
        findings.extend(voters::diagnose_seated_observer(group));
        findings.extend(voters::diagnose_lag(group, now.instant));
        // The group hears of damage too, but perhaps only after this answer.
        let storage = outputs.storage.as_ref();
        findings.extend(storage.and_then(Storage::damage).map(|_| defects::damaged(group, group.me().id)));
        laptops::excuse_absence(&mut findings, group);
        findings.sort_by_key(|finding| finding.kind.urgency());
        HostReport {
            findings: findings.into_iter().map(Finding::into_text).collect(),
            audit_age: storage.and_then(|storage| storage.audit_report().passed_at?.elapsed().ok()),
            log_base: self.log_base,
            trims_log: storage.is_some_and(Storage::trims_log),
            is_keeper: member.deliveries().record_keepers().contains(&group.me().id),
            pager: member.paging().options().cloned(),
        }
    }
}
