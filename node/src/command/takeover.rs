//! The command `takeover`, which goes on without voters that are gone for good.

use folkmoot::{FindingKind, Node, Timestamp};
use member::takeovers::{GiveUpError, TakenOver};
use serde::Serialize;

use super::error::CommandError;
use super::lost;
use super::reply::{Outcome, Reply};
use super::text::format::{between, span};

/// What the reply to a forwarded takeover adds.
#[derive(Debug, Serialize)]
pub(crate) struct TakeoverReport {
    /// True if a quorum has followed.
    quorum: bool,
    /// The last index that the survivors have of the old history.
    kept_through: u64,
    #[serde(serialize_with = "text_or_null")]
    last_write: Option<Timestamp>,
}

/// Begins a takeover if this member leads. That is what programs get, unless they ask for forwarding.
pub(super) async fn at_leader(node: &Node, lost: Vec<String>) -> Outcome {
    with_causes(node, async {
        if let lacking @ 1.. = node.disks_lacking().await? {
            return Err(CommandError::TooFewDisks(lacking));
        }
        node.takeover(lost.clone()).await?;
        Ok(Reply::TakenOver { lost, report: None })
    })
    .await
}

/// Has the leader take over, and waits a while for a quorum. It succeeds if a takeover has begun.
pub(super) async fn at_any_member(node: &Node, lost: Vec<String>) -> Outcome {
    with_causes(node, async {
        match node.request_takeover(lost.clone()).await? {
            Ok(TakenOver { has_quorum, kept_through, last_write }) => {
                let report = TakeoverReport { quorum: has_quorum, kept_through, last_write };
                Ok(Reply::TakenOver { lost, report: Some(report) })
            }
            Err(GiveUpError::Awaited(_) | GiveUpError::Unfinished(_)) => Err(CommandError::StillAwaited(
                "the leader has not begun a takeover: run `folkmoot doctor` there to see why".into(),
            )),
            Err(error) => Err(lost::explain(error, |why| why)),
        }
    })
    .await
}

/// Tries a takeover. A refusal names the members of other groups and histories, which may be the ones that are missed.
async fn with_causes(node: &Node, takeover: impl Future<Output = Outcome>) -> Outcome {
    let mut causes = node.diagnose_foreigners().await?;
    // A new host may have joined an old laptop. A takeover there would bring back what the restore was meant to undo.
    if let Some(found) = causes.iter().find(|found| found.kind == FindingKind::LeftBehind) {
        return Err(CommandError::LeftBehind(found.to_string()));
    }
    let mut refusal = match takeover.await {
        Ok(reply) => return Ok(reply),
        Err(refusal) => refusal,
    };
    causes.extend(node.details().await?.halt);
    for cause in causes {
        refusal = CommandError::BesideForeigners(Box::new(refusal), cause.to_string());
    }
    Err(refusal)
}

/// Formats the reply for people.
pub(super) fn text(lost: &[String], report: Option<&TakeoverReport>, now: Timestamp) -> String {
    let headline = format!("going on without {}", lost.join(", "));
    let Some(report) = report else { return headline };
    let age = match report.last_write {
        Some(time) => format!("its last write is from {time} ({} ago)", span(between(time, now))),
        None => "it has no write whose time is known".into(),
    };
    let quorum = if report.quorum {
        "the group has a quorum again"
    } else {
        "no quorum has followed yet: check `folkmoot status`, and repeat the command if none comes"
    };
    let index = report.kept_through;
    format!("{headline}\nthe survivors' data ends at #{index}, and {age}; anything later is lost\n{quorum}")
}

fn text_or_null<S: serde::Serializer>(time: &Option<Timestamp>, serializer: S) -> Result<S::Ok, S::Error> {
    time.map(|time| time.to_string()).serialize(serializer)
}
