//! The parts of a member that the handling of people works on, but does not own.
//!
//! Devices, deposits and paging all need the chat, the group and the queue of outputs. `Member` owns those, and lends
//! them for the length of one call, so that each method takes one argument instead of six. For example, a pager looks
//! up an account in `cx.chat`, and pushes the page to `cx.outbox`, from which the driver takes it and does the I/O.

use std::collections::BTreeSet;

use group::{Group, Now};
use overlay::PeerId;

use crate::alerts::board::{Board, View};
use crate::chat::Chat;
use crate::output::Outbox;

/// What a member lends to this layer for one call.
#[derive(Debug)]
pub struct Context<'a> {
    /// The chat.
    pub chat: &'a mut Chat,
    /// The group.
    pub group: &'a mut Group,
    /// The table of open alerts.
    pub board: &'a Board,
    /// The outputs that wait for the driver.
    pub outbox: &'a mut Outbox,
    /// The reachable peers whose hellos have arrived.
    pub peers: &'a mut BTreeSet<PeerId>,
    /// The time of the call.
    pub now: Now,
}

impl Context<'_> {
    /// Returns the same context at another time. A repeated message bears the time of its first attempt.
    pub(super) fn at(&mut self, now: Now) -> Context<'_> {
        Context { chat: self.chat, group: self.group, board: self.board, outbox: self.outbox, peers: self.peers, now }
    }

    /// Returns a read-only view of the open alerts at this moment.
    pub(super) fn view(&self) -> View<'_> {
        View { table: &self.board.table, chat: self.chat, group: self.group, now: self.now.wall }
    }

    /// Returns this member's id.
    pub(super) fn me(&self) -> PeerId {
        self.group.me().id
    }
}
