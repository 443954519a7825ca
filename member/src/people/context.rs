//! What the parts of this layer work on.

use std::collections::BTreeSet;

use chat::Chat;
use group::{Group, Now};
use overlay::PeerId;

use crate::board::{Board, View};
use crate::output::Outbox;

pub(crate) struct Context<'a> {
    pub(crate) chat: &'a mut Chat,
    pub(crate) group: &'a mut Group,
    pub(crate) board: &'a Board,
    pub(crate) outbox: &'a mut Outbox,
    /// The reachable peers that have this layer.
    pub(crate) peers: &'a mut BTreeSet<PeerId>,
    pub(crate) now: Now,
}

impl Context<'_> {
    pub(super) fn view(&self) -> View<'_> {
        View { table: &self.board.table, chat: self.chat, group: self.group, now: self.now.wall }
    }

    pub(super) fn me(&self) -> PeerId {
        self.group.me().id
    }
}
