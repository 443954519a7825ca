//! The commands that report on the member and its group.

use folkmoot::{Details, Finding, FindingKind, Node, Status};

use super::error::CommandError;
use super::fields::Tagged;
use super::reply::{Outcome, Reply};
use super::text::inquired::{Inquired, Wholeness};
use super::wire::KeyedRun;

pub(super) async fn members(node: &Node) -> Outcome {
    let list = node.members().await?;
    Ok(Reply::Members(Tagged { list, tags: node.tags().await?, missing: node.voters().missing().await? }))
}

pub(super) async fn leader(node: &Node) -> Outcome {
    let Status { leader, fence, .. } = node.status().await?;
    let mut tags = node.tags().await?;
    let tags = leader.as_ref().and_then(|leader| tags.remove(&leader.id)).unwrap_or_default();
    Ok(Reply::Leader { leader, fence, lease: node.lease().await?.is_some(), tags })
}

pub(super) async fn status(node: &Node, wholeness: Option<Wholeness>) -> Outcome {
    let mut passed_over = node.doctor().passed_over().await?;
    let status = node.status().await?;
    // It may have taken the lead meanwhile.
    passed_over.take_if(|waiting| status.leader.as_ref().is_none_or(|leader| leader.name == waiting.name));
    let details = Some(status.details.clone());
    complete(node, status, details, Inquired { passed_over, wholeness, fixed_voters: None }).await
}

/// The status comes last, so that its `confirmed` covers what the quorum has vouched for.
pub(super) async fn current_status(node: &Node) -> Outcome {
    let (reached, lacks_older) =
        futures::try_join!(node.doctor().catch_up(), node.doctor().holders_of_older_messages())?;
    status(node, Some(Wholeness { current: reached.is_some(), lacks_older })).await
}

/// Guests get no details, and cause no questions to other members.
pub(crate) async fn guest_status(node: &Node, status: Status) -> Outcome {
    // Their page needs this to tell an outage of the group's services from a laptop that is closed.
    let fixed_voters = status.details.fixed_voters;
    complete(node, status, None, Inquired { fixed_voters, ..Inquired::default() }).await
}

async fn complete(node: &Node, status: Status, details: Option<Details>, inquired: Inquired) -> Outcome {
    let headless = node.headless().await?.iter().map(ToString::to_string).collect();
    Ok(Reply::Status {
        group: node.group().into(),
        status: status.into(),
        work: node.work().await?.into(),
        headless,
        details: details.map(Box::new),
        inquired: inquired.into(),
    })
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
