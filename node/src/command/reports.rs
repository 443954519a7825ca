//! The commands that report on the member and its group.

use folkmoot::{Details, Finding, FindingKind, Node, Status};

use super::error::CommandError;
use super::reply::{Outcome, Reply};
use super::wire::{Diagnosis, KeyedRun};
use crate::display::concerns;

pub(super) async fn leader(node: &Node) -> Outcome {
    let Status { leader, fence, .. } = node.status().await?;
    let mut tags = node.tags().await?;
    let tags = leader.as_ref().and_then(|leader| tags.remove(&leader.id)).unwrap_or_default();
    Ok(Reply::Leader { leader, fence, lease: node.lease().await?.is_some(), tags })
}

/// Completes a status. Guests get it without `details`.
pub(crate) async fn status(node: &Node, status: Status, details: Option<Details>) -> Outcome {
    let headless = node.headless().await?.iter().map(ToString::to_string).collect();
    Ok(Reply::Status {
        group: node.group().into(),
        status: status.into(),
        work: node.work().await?.into(),
        headless,
        details,
    })
}

pub(super) async fn diagnosis(node: &Node) -> Outcome {
    let mut findings = node.diagnose().await?;
    findings.extend(concerns::findings(&node.status().await?.name));
    let certificate_expires = concerns::certificate_expiry().map(|time| time.to_string());
    Ok(Reply::Diagnosis(Diagnosis { findings, certificate_expires }))
}

/// Fails if the machine no longer has the address on which the member listens.
pub(super) async fn check_address(node: &Node) -> Result<(), CommandError> {
    let Status { name, address, .. } = node.status().await?;
    let is_lost = |finding: &Finding| finding.kind == FindingKind::AddressLost && finding.members.contains(&name);
    let lost = node.diagnose().await?.into_iter().find(is_lost);
    lost.map_or(Ok(()), |finding| Err(CommandError::AddressLost(address, finding.remedy)))
}

pub(super) async fn runs(node: &Node) -> Outcome {
    let list = node.runs().await?;
    let runs = list.runs.iter().map(|it| KeyedRun { key: it.title(), run: (&it.run).into() }).collect();
    Ok(Reply::Runs { runs, current: list.is_current, missed: list.missed.into_iter().map(Into::into).collect() })
}

pub(super) fn locks(locks: Vec<folkmoot::HeldLock>) -> Reply {
    let since = locks.iter().filter_map(|lock| Some((lock.name.clone(), lock.since?.to_string()))).collect();
    Reply::Locks { locks, since }
}
