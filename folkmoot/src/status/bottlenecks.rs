//! Names the disks and links that slow a group down, for `folkmoot doctor` (pure).
//!
//! One slow disk can make the whole group seem slow, so members measure their own disks and links, and tell each other.
//! The plain diagnosis can only say "the disk of b is slow or has failed". This module replaces that with "the disk of
//! b is slow, and takes up to 1.2 s to sync".

use group::Group;
use group::fitness::{Bottleneck, BottleneckKind, Fitness};

use super::finding::{Finding, FindingKind};

/// Adds a finding for each bottleneck, in place of any that says the same without a measurement.
pub(crate) fn diagnose(group: &Group, findings: &mut Vec<Finding>) {
    for found in group.bottlenecks().into_iter().filter_map(|bottleneck| describe(bottleneck, group)) {
        // Either end of a link may come first.
        findings.retain(|other| other.kind != found.kind || other.members.iter().any(|it| !found.members.contains(it)));
        findings.push(found);
    }
}

fn describe(Bottleneck { member, kind, delay, .. }: Bottleneck, group: &Group) -> Option<Finding> {
    let name = group.name_of(member);
    let seconds = delay.as_secs_f64();
    match kind {
        // The member's condition reports a failed disk, which has no speed.
        BottleneckKind::Disk if delay.is_zero() || group.fitness_of(member) == Fitness::Broken => None,
        BottleneckKind::Disk => {
            let problem = format!("the disk of {name} is slow, and takes up to {seconds:.1} s to sync");
            Some(Finding::new(FindingKind::SlowDisk, vec![name], problem))
        }
        BottleneckKind::Link(other) => {
            let other = group.name_of(other);
            let problem =
                format!("the link between {name} and {other} is too slow, and messages wait {seconds:.0} s for it");
            Some(Finding::new(FindingKind::SlowLink, vec![name, other], problem))
        }
        BottleneckKind::Lag => {
            let problem = format!("{name} is catching up with the log over its link, and is {seconds:.0} s behind");
            Some(Finding::new(FindingKind::CatchingUp, vec![name], problem))
        }
        _ => None,
    }
}
