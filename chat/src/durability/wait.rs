//! The steps that all waits share: a write to this member's disk, a pause, and questions to the peers.
//!
//! A caller such as `folkmoot say` hears of success only once its message would survive the death of this member. The
//! member's own disk is asked first. If that is slow, broken or absent, one peer that vouches for its copy is enough.
//! `Progress` tracks both ways, and the modules `message` and `change` decide when to take each step.

use std::time::Instant;

use group::rpc::Rpc;
use group::{Group, Now};
use overlay::PeerId;
use serde::Serialize;

use super::Ticket;
use crate::chat::Chat;
use crate::output::{Barrier, ChatDiskAction, Outbox, Output};

/// What a wait may look at and use while it advances.
pub(super) struct Context<'a> {
    pub(super) ticket: Ticket,
    pub(super) has_disk: bool,
    pub(super) chat: &'a Chat,
    pub(super) group: &'a Group,
    pub(super) disk_questions: &'a mut Rpc<Ticket>,
    pub(super) memory_questions: &'a mut Rpc<Ticket>,
    pub(super) outbox: &'a mut Outbox,
    pub(super) now: Now,
}

/// How far one wait has come.
#[derive(Clone, Debug)]
pub(super) struct Progress {
    pub(super) own: Write,
    pub(super) peer_copy: PeerCopy,
    /// The peers are not asked before this time.
    pub(super) pause: Option<Instant>,
}

/// The state of the write to this member's disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Write {
    Unsent,
    Pending,
    Done,
    /// There is no disk, or it has failed.
    Impossible,
}

/// The state of the questions to the peers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum PeerCopy {
    Unasked,
    Asked {
        unanswered: usize,
    },
    /// One of them has vouched for its copy.
    Vouched,
    /// None of those that were asked has.
    Refused,
    /// There was nobody to ask.
    Absent,
}

impl Progress {
    pub(super) fn new() -> Self {
        Self { own: Write::Unsent, peer_copy: PeerCopy::Unasked, pause: None }
    }

    /// Begins with a pause.
    pub(super) fn until(end: Instant) -> Self {
        Self { pause: Some(end), ..Self::new() }
    }

    pub(super) fn handle_written(&mut self, is_written: bool) {
        self.own = if is_written { Write::Done } else { Write::Impossible };
    }

    pub(super) fn handle_answer(&mut self, has_vouched: bool) {
        let PeerCopy::Asked { unanswered } = self.peer_copy else { return };
        self.peer_copy = if has_vouched {
            PeerCopy::Vouched
        } else if unanswered > 1 {
            PeerCopy::Asked { unanswered: unanswered - 1 }
        } else {
            PeerCopy::Refused
        };
    }

    /// Asks this member's disk for a write, once, and gives up on a disk that does not work.
    pub(super) fn write(&mut self, barrier: Barrier, cx: &mut Context<'_>) {
        if self.own != Write::Done && !cx.has_working_disk() {
            self.own = Write::Impossible;
        } else if self.own == Write::Unsent {
            cx.outbox.push_back(Output::Disk(ChatDiskAction::Flush(barrier)));
            self.own = Write::Pending;
        }
    }

    /// Asks those of the peers with a working disk that `is_suitable` accepts to store something.
    pub(super) fn ask_disks(
        &mut self,
        question: &impl Serialize,
        is_suitable: impl Fn(PeerId) -> bool,
        deadline: Instant,
        cx: &mut Context<'_>,
    ) {
        let mut asked = 0;
        for peer in cx.group.reachable() {
            if cx.disk_questions.reaches(peer) && cx.group.has_working_disk(peer) && is_suitable(peer) {
                cx.disk_questions.ask(peer, question, cx.ticket, deadline, cx.outbox);
                asked += 1;
            }
        }
        self.await_answers(asked);
    }

    pub(super) fn await_answers(&mut self, unanswered: usize) {
        self.peer_copy = if unanswered == 0 { PeerCopy::Absent } else { PeerCopy::Asked { unanswered } };
    }

    /// Ends a pause that is over.
    pub(super) fn handle_timeout(&mut self, now: Instant) {
        if self.pause.is_some_and(|end| end <= now) {
            self.pause = None;
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.pause
    }
}

impl Context<'_> {
    pub(super) fn has_working_disk(&self) -> bool {
        self.has_disk && self.group.disk_trouble().is_none()
    }
}
