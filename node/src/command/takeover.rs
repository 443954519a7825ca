//! The command `takeover`, which goes on without voters that are gone for good.
//!
//! If two of three voters burn down, the third can never get a quorum. An operator then names the lost ones, and
//! accepts that whatever only they had is lost. The leader carries that out, so another member forwards the request.
//! The missed voters may in fact be running with another history, as after a restore from a backup, so the command
//! looks for that first.

use folkmoot::{FindingKind, Node};
use member::takeovers::{GiveUpError, TakenOver};

use super::arguments::TakeoverRoute;
use super::error::CommandError;
use super::lost;
use super::reply::{Outcome, Reply};
use super::text::takeover::TakeoverReport;

pub(super) async fn run(node: &Node, lost: Vec<String>, route: TakeoverRoute) -> Outcome {
    match route {
        TakeoverRoute::AtLeader => with_causes(node, at_leader(node, lost)).await,
        TakeoverRoute::Forward => with_causes(node, at_any_member(node, lost)).await,
        TakeoverRoute::GiveUp(voters) => lost::give_up(node, &voters).await,
    }
}

/// Begins a takeover if this member leads.
async fn at_leader(node: &Node, lost: Vec<String>) -> Outcome {
    if let lacking @ 1.. = node.disks_lacking().await? {
        return Err(CommandError::TooFewDisks(lacking));
    }
    node.takeover(lost.clone()).await?;
    Ok(Reply::TakenOver { lost, report: None })
}

/// Has the leader take over, and waits a while for a quorum. It succeeds if a takeover has begun.
async fn at_any_member(node: &Node, lost: Vec<String>) -> Outcome {
    match node.voters().request_takeover(lost.clone()).await? {
        Ok(TakenOver { has_quorum, was_automatic, kept_through, last_write }) => {
            let report = TakeoverReport { quorum: has_quorum, was_automatic, kept_through, last_write };
            Ok(Reply::TakenOver { lost, report: Some(report) })
        }
        Err(GiveUpError::Awaited(_) | GiveUpError::Unfinished(_)) => Err(CommandError::StillAwaited(
            "the leader has not begun a takeover: run `folkmoot doctor` there to see why".into(),
        )),
        Err(error) => Err(lost::explain(error, |why| why)),
    }
}

/// Tries a takeover. A refusal names the members of other groups and histories, which may be the ones that are missed.
async fn with_causes(node: &Node, takeover: impl Future<Output = Outcome>) -> Outcome {
    let mut causes = node.doctor().diagnose_foreigners().await?;
    // A new host may have joined an old laptop. A takeover there would bring back what the restore was meant to undo.
    if let Some(found) = causes.iter().find(|found| found.kind == FindingKind::LeftBehind) {
        return Err(CommandError::LeftBehind(found.to_string()));
    }
    let mut refusal = match takeover.await {
        Ok(reply) => return Ok(reply),
        Err(refusal) => refusal,
    };
    causes.extend(node.status().await?.details.halt);
    for cause in causes {
        refusal = CommandError::BesideForeigners(Box::new(refusal), cause.to_string());
    }
    Err(refusal)
}
