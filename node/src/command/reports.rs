//! Carries out the commands that report on a member and its group: `members`, `leader`, `status`, `runs` and `locks`.
//!
//! Each asks the member a few questions, and joins the answers into the reply that all front ends share. The group can
//! change between two questions, which is why their order matters in places.
//!
//! `status` has three forms. The usual one says what this member knows. [`current_status()`] first catches up with a
//! quorum, so that a backup or an export can tell whether it is complete. [`guest_status()`] is the reduced one for
//! guests in a browser.

use folkmoot::internal::RunDetails;
use folkmoot::{Details, FindingKind, Level, Node, RunKey, RunName, Status};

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
    let reached = node.doctor().catch_up().await?;
    let lacks_older = node.doctor().holders_of_older_messages().await?;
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
    if node.doctor().has_lost_address().await? {
        return Err(CommandError::AddressLost(node.status().await?.address, FindingKind::AddressLost.remedy()));
    }
    Ok(())
}

/// Lists the runs of the key or family that the `filter` names, or all without one.
pub(super) async fn runs(node: &Node, filter: Option<String>) -> Outcome {
    let mut list = node.runs().await?;
    if let Some(filter) = &filter {
        list.runs.retain(|run| is_selected(run.key, run.name.as_ref(), filter));
        list.missed.retain(|miss| is_selected(miss.key, miss.name.as_ref(), filter));
    }
    let asked_for = filter.as_deref().and_then(|filter| filter.parse::<RunName>().ok());
    let mut runs = Vec::new();
    if let Some(name) = &asked_for
        && let Some((run, RunDetails { duration, output })) = node.jobs().old_run(name.key()).await?
    {
        // The key may have shrunk since the list was made.
        list.runs.retain(|listed| listed.key != name.key());
        let output = if output.is_empty() { None } else { Some(output) };
        runs.push(KeyedRun::new(name.as_str().into(), run.into(), duration, output));
    }
    for recorded in list.runs {
        let run = (&recorded.run).into();
        runs.push(match &asked_for {
            // The group may know only the hash of the key that the caller has just typed.
            Some(name) if name.key() == recorded.key => {
                KeyedRun::new(name.as_str().into(), run, recorded.duration, recorded.output)
            }
            _ => KeyedRun::new(recorded.title(), run, recorded.duration, None),
        });
    }
    let missed = list.missed.into_iter().map(Into::into).collect();
    let keeps_outcomes = node.status().await?.details.level >= Some(Level::FOUR);
    Ok(Reply::Runs { runs, current: list.is_current, missed, key: filter, keeps_outcomes })
}

fn is_selected(key: RunKey, name: Option<&RunName>, filter: &str) -> bool {
    filter.parse() == Ok(key) || name.is_some_and(|name| name.family_name().is_called(filter))
}

pub(super) fn locks(locks: Vec<folkmoot::HeldLock>) -> Reply {
    let since = locks.iter().filter_map(|lock| Some((lock.name.clone(), lock.since?.to_string()))).collect();
    Reply::Locks { locks, since }
}
