//! Compares the group's level before and after a command that needs level 4, so that the reply can tell of it.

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
