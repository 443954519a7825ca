//! Lets the reply to a command say whether the command has raised the group's level, or was limited by it.
//!
//! The level is the version of the rules that a group follows, and level 4 shuts release 0.1.6 out. Some commands take
//! their full effect only there, and raise the level if they can. If Ana retracts a password, she must learn either
//! that the group has risen for good, or that the text is still on the disks and why. So a command notes the obstacles
//! to level 4 before it acts, and compares them afterwards.

use folkmoot::{Ended, LevelObstacles, Node};

use super::text::level::{LevelNotice, TakenBack, notice};

/// The obstacles to level 4 before a command, or `None` if the group was there already.
pub(crate) struct LevelWatch(Option<LevelObstacles>);

impl LevelWatch {
    pub(crate) async fn begin(node: &Node) -> Result<Self, Ended> {
        Ok(Self(node.level_obstacles().await?))
    }

    /// Returns the notice for the command's reply.
    pub(crate) async fn end(self, taken_back: TakenBack, node: &Node) -> Result<LevelNotice, Ended> {
        let Some(before) = self.0 else { return Ok(LevelNotice::default()) };
        Ok(notice(&before, node.level_obstacles().await?.as_ref(), taken_back))
    }
}
