//! Names the failed disks in the errors that they cause.
//!
//! Without a quorum, a command's error advises to wait, or to start more members. If the quorum is gone because the
//! voters' disks are full, neither helps, so the error first says where to make room.

use folkmoot::Node;

use super::error::CommandError;

/// The codes of the errors that the lack of a quorum causes.
const FOR_LACK_OF_A_QUORUM: [&str; 4] = ["no_quorum", "no_leader", "too_few_disks", "backlog_full"];

/// Adds the failed disks to an error, if they may be its cause. Its code stays the same.
pub(crate) async fn explain<T>(outcome: Result<T, CommandError>, node: &Node) -> Result<T, CommandError> {
    match outcome {
        Err(error) if may_come_from_disks(&error) => match node.doctor().explain_failed_disks().await {
            Ok(Some(disks)) => Err(CommandError::BesideFailedDisks(Box::new(error), disks)),
            Ok(None) | Err(_) => Err(error),
        },
        outcome => outcome,
    }
}

fn may_come_from_disks(error: &CommandError) -> bool {
    match error {
        CommandError::BesideForeigners(refusal, _) => may_come_from_disks(refusal),
        // A voter whose disk has failed counts as missing, so the names that a person gives seem incomplete.
        CommandError::Takeover(_) => true,
        _ => FOR_LACK_OF_A_QUORUM.contains(&error.code()),
    }
}
