//! Commands whose effect must outlast a restart do not report success while no disk can store it.

use folkmoot::Node;

use super::error::CommandError;
use super::reply::Outcome;

/// What a command needs of the group's disks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Durability {
    /// Nothing, or it has its own confirmation, as a message does.
    Unchecked,
    /// It is carried out in any case, because locking somebody out cannot wait for a repair.
    Reported,
    /// It is refused beforehand if possible, because an error afterwards would withhold a token that is shown only once.
    Required,
}

/// Returns true if this member has a data directory, and its writes fail or hang.
pub(super) async fn has_disk_failed(node: &Node) -> bool {
    node.details().await.is_ok_and(|details| details.disk.is_some_and(|disk| !disk.fit))
}

impl Durability {
    pub(crate) async fn check(self, node: &Node, command: impl Future<Output = Outcome>) -> Outcome {
        if self == Self::Required && node.have_all_disks_failed().await? {
            return Err(CommandError::NoWorkingDisk);
        }
        let reply = command.await?;
        // A member that has just left cannot tell, and its command has succeeded all the same.
        if self != Self::Unchecked && node.have_all_disks_failed().await == Ok(true) {
            return Err(if self == Self::Required { CommandError::UnstoredToken } else { CommandError::Unstored });
        }
        Ok(reply)
    }
}
