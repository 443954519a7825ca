//! Finds the problems of this host that no other member can see, such as a disk that is nearly full.
//!
//! `folkmoot doctor` reports each problem with its remedy, as a finding. If Ana runs it on host a and only that host
//! were examined, it would call the group healthy while the disk of host b fills up. So each host examines itself, for
//! its own `doctor` or for another member's.
//!
//! An audit reads the data directory to find damage, which takes long. An examination goes by the result of the last
//! audit, so it is cheap to ask for.

use std::time::Duration;

use chat::output::{ChatAnswer, FileCount};
use futures::channel::oneshot;
use futures::future::OptionFuture;
use group::Now;
use member::reports::HostReport;
use member::{Answer, Member};
use transport::runtime::{spawn_blocking, timeout};

use super::calls::Context;
use super::findings::host_findings;
use super::monitor::Monitor;
use super::outputs::Outputs;
use crate::platform::{free_inodes, free_space, used_space_ratio};
use crate::status::finding::{Finding, FindingKind};
use crate::status::{capacity, defects, files, foreigners, laptops, voters};
use crate::storage::Storage;

/// The longest wait for the disk. A disk that does not answer yields no finding here, because its writes report that.
const DISK_TIMEOUT: Duration = Duration::from_secs(2);

/// The facts about this host that take a moment to find out. Each is `None` if it is unknown.
pub(crate) struct Examination {
    free: FreeSpace,
    /// The index after which the disk has all messages.
    log_base: Option<u64>,
    /// The shared files that this member lacks, or that have too few copies.
    missing_files: Option<FileCount>,
}

/// What is left on the file system of the data directory.
#[derive(Default)]
pub(crate) struct FreeSpace {
    bytes: Option<u64>,
    inodes: Option<u64>,
    /// The used part of its bytes, where 1 is all of them.
    pub(crate) used_ratio: Option<f64>,
}

impl FreeSpace {
    /// Measures on another thread, because a disk may hang. Without a disk or an answer, everything is unknown.
    pub(crate) fn measure(storage: Option<&Storage>) -> impl Future<Output = Self> + Send + use<> {
        let path = storage.map(|storage| storage.details().path);
        async move {
            let Some(path) = path else { return Self::default() };
            let measure = move || Self {
                bytes: free_space(&path),
                inodes: free_inodes(&path),
                used_ratio: used_space_ratio(&path),
            };
            timeout(DISK_TIMEOUT, spawn_blocking(measure)).await.and_then(Result::ok).unwrap_or_default()
        }
    }
}

impl Examination {
    /// Begins to gather the facts. The future borrows nothing, so the driver goes on while somebody waits for it.
    pub(crate) fn begin(cx: &mut Context<'_>) -> impl Future<Output = Self> + Send + use<> {
        let (caller, missing) = oneshot::channel();
        cx.member.file_copies().count_missing(cx.outputs.replies.add(caller), cx.now);
        let storage = cx.outputs.storage.as_ref();
        let base = OptionFuture::from(storage.map(Storage::log_base));
        let free = FreeSpace::measure(storage);
        async move {
            let (free, base, missing) = futures::join!(free, timeout(DISK_TIMEOUT, base), missing);
            Self {
                free,
                // The disk may have timed out, or there may be none.
                log_base: base.flatten().flatten(),
                missing_files: if let Ok(Answer::Chat(ChatAnswer::FilesCounted(count))) = missing {
                    count
                } else {
                    None
                },
            }
        }
    }

    /// Begins an examination that another member has asked for, together with an audit if none has passed yet.
    ///
    /// The first audit is not due until a while after the start, so a healthy new group would be told to run `doctor`
    /// again. This host's own `doctor` does not come here, because it always runs an audit itself.
    pub(super) fn begin_for_peer(cx: &mut Context<'_>) -> impl Future<Output = Self> + Send + use<> {
        let unaudited = cx.outputs.storage.as_ref().filter(|storage| storage.audit_report().passed_at.is_none());
        let audit = OptionFuture::from(unaudited.map(Storage::audit));
        let examination = Self::begin(cx);
        async move {
            // The audit's result is not needed here, because `report` reads it from the storage.
            let (examination, _) = futures::join!(examination, timeout(DISK_TIMEOUT, audit));
            examination
        }
    }

    /// Returns the findings that follow from the examination, which the monitor's regular diagnosis lacks.
    pub(crate) fn findings(&self, member: &Member, outputs: &Outputs) -> Vec<Finding> {
        let group = member.group();
        let me = group.name();
        let intact = outputs.storage.as_ref().filter(|storage| storage.damage().is_none());
        let mut findings = outputs.layers.concerns.map(|concerns| concerns(me)).unwrap_or_default();
        findings.extend(intact.and_then(|storage| defects::diagnose_pending(group, &storage.audit_report())));
        findings.extend(defects::diagnose_backfill(me, member.holes().holders()));
        findings.extend(files::diagnose_missing(me, self.missing_files.map(|count| count.missing)));
        findings.extend(self.missing_files.and_then(|count| files::diagnose_at_risk(me, count.at_risk)));
        findings.extend(self.missing_files.and_then(|count| files::diagnose_refused(me, count.refused)));
        findings.extend(self.free.bytes.and_then(|free| capacity::diagnose_disk(me, free)));
        findings.extend(self.free.inodes.and_then(|free| capacity::diagnose_inodes(me, free)));
        findings
    }

    /// Returns this host's answer to `doctor`, with everything that the other members cannot know by themselves.
    pub(crate) fn report(&self, monitor: &Monitor, member: &Member, outputs: &Outputs, now: Now) -> HostReport {
        let group = member.group();
        let mut findings = self.findings(member, outputs);
        findings.extend(host_findings(member, outputs, now));
        findings.extend(voters::diagnose(group, now.instant).filter(|found| found.kind == FindingKind::OutdatedVoters));
        findings.extend(voters::diagnose_lone_founder(group, monitor.has_seed()));
        findings.extend(voters::diagnose_seated_observer(group));
        findings.extend(voters::diagnose_lag(group, now.instant));
        // The group hears of damage anyway, but perhaps only after this answer.
        let storage = outputs.storage.as_ref();
        if storage.and_then(Storage::damage).is_some() {
            findings.push(defects::damaged(group, group.me().id));
        }
        // Laptops come and go, so the findings that presume members which are always on do not apply to them.
        laptops::excuse_absence(&mut findings, member);
        findings.sort_by_key(|finding| finding.kind.urgency());
        let mut findings: Vec<_> = findings.into_iter().map(Finding::into_text).collect();
        // An old member may have tried only this host.
        findings.extend(foreigners::diagnose_locked_out(group, now.instant).into_iter().map(|found| found.finding));
        HostReport {
            findings,
            audit_age: storage.and_then(|storage| storage.audit_report().passed_at?.elapsed().ok()),
            log_base: self.log_base,
            trims_log: storage.is_some_and(Storage::trims_log),
            is_keeper: member.people().record_keepers().contains(&group.me().id),
            pager: member.people().pager_options().cloned(),
        }
    }
}
