//! The parts of a member that the handling of people works on, but does not own.
//!
//! Devices, deposits and paging all need the chat, the group and the queue of outputs. `Member` owns those, and lends
//! them for the length of one call, so that each method takes one argument instead of six. For example, a pager looks
//! up an account in `cx.chat`, and pushes the page to `cx.outbox`, from which the driver takes it and does the I/O.

use std::collections::BTreeSet;

use chat::Chat;
use group::{Group, Now};
use overlay::PeerId;

use crate::board::{Board, View};
use crate::output::Outbox;

/// What a member lends to this layer for one call.
pub(crate) struct Context<'a> {
    pub(crate) chat: &'a mut Chat,
    pub(crate) group: &'a mut Group,
    /// The table of open alerts.
    pub(crate) board: &'a Board,
    /// The outputs that wait for the driver.
    pub(crate) outbox: &'a mut Outbox,
    /// The reachable peers whose hellos have arrived.
    pub(crate) peers: &'a mut BTreeSet<PeerId>,
    pub(crate) now: Now,
}

impl Context<'_> {
    /// Returns a read-only view of the open alerts at this moment.
    pub(super) fn view(&self) -> View<'_> {
        View { table: &self.board.table, chat: self.chat, group: self.group, now: self.now.wall }
    }

    /// Returns this member's id.
    pub(super) fn me(&self) -> PeerId {
        self.group.me().id
    }
}
