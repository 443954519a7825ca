//! The user's private messages that still wait, and what leaving does to them.
//!
//! If Ana writes privately to Ben while he is away, her own member keeps the message until he returns. If she then
//! leaves, it is not delivered until she starts again, and without a working disk it is lost. She would not expect
//! that.
//!
//! So the console shows [`Undelivered::warning()`] at her first attempt to leave, and [`Undelivered::farewell()`] once
//! she has left. A message of which another member has taken a copy does not count, since that member can deliver it.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use folkmoot::{Kept, KeptState, MessageId, Node, runtime};

use crate::command::text::format::{between, span};
use crate::display::clock::now;

/// The time that messages on their way get to arrive, before the user is asked about them.
const GRACE: Duration = Duration::from_secs(1);

const LOOK_INTERVAL: Duration = Duration::from_millis(20);

/// A copy of the member's list, because a member that has ended cannot be asked. Clones share it.
#[derive(Clone)]
pub(super) struct Undelivered {
    messages: Arc<Mutex<Vec<Kept>>>,
    disk: Disk,
}

#[derive(Clone, Copy)]
enum Disk {
    Absent,
    Working,
    Failed,
}

impl Undelivered {
    pub(super) fn new(has_disk: bool) -> Self {
        Self { messages: Arc::default(), disk: if has_disk { Disk::Working } else { Disk::Absent } }
    }

    pub(super) async fn refresh(&self, node: &Node) {
        if let Ok(mut all) = node.speaker().kept().await {
            all.retain(|kept| kept.state == KeptState::Waiting && !kept.is_deposited);
            // Staying would not help a message to a removed member, which waits only in case they are let back in.
            if !all.is_empty()
                && let Ok(status) = node.status().await
            {
                all.retain(|kept| status.barred.iter().all(|removed| removed.id != kept.to_id));
            }
            *self.lock() = all;
        }
    }

    /// Waits a moment for the list to empty.
    pub(super) async fn settle(&self, node: &Node) {
        let deadline = Instant::now() + GRACE;
        while !self.lock().is_empty() && Instant::now() < deadline {
            runtime::sleep(LOOK_INTERVAL).await;
            self.refresh(node).await;
        }
    }

    pub(super) fn handle_state(&self, id: MessageId, state: KeptState) {
        self.lock().retain(|kept| kept.id != id || state == KeptState::Waiting);
    }

    pub(super) fn handle_disk(&mut self, has_failed: bool) {
        self.disk = if has_failed { Disk::Failed } else { Disk::Working };
    }

    /// Returns the warning for somebody who can still stay, if a message waits or the disk has failed.
    pub(super) fn warning(&self) -> Option<String> {
        let warning = match self.disk {
            Disk::Working => {
                self.list("if you leave, these private messages stay undelivered until you start again")?
            }
            Disk::Absent => {
                self.list("if you leave, these private messages are lost, because this member has no data directory")?
            }
            Disk::Failed => "the disk is full or has failed: if you leave before it works again, whatever this member \
                             holds only in memory is lost, unless another member has it"
                .into(),
        };
        Some(format!("{warning}\nto leave anyway, repeat @exit, Ctrl-C or Ctrl-D"))
    }

    /// Returns the last words of a member that has left, if a message waits.
    pub(super) fn farewell(&self, can_return: bool) -> Option<String> {
        self.list(match self.disk {
            Disk::Working if can_return => "still undelivered, and waiting for your next start",
            Disk::Working => "still undelivered, and lost unless this member can rejoin",
            Disk::Failed => "undelivered, and lost if they were written after the disk failed",
            Disk::Absent => "undelivered, and now lost",
        })
    }

    fn list(&self, heading: &str) -> Option<String> {
        let messages = self.lock();
        let row = |kept: &Kept| {
            format!("\n  your message to {}, written {} ago", kept.to, span(between(kept.sent_at, now())))
        };
        (!messages.is_empty()).then(|| format!("{heading}:{}", messages.iter().map(row).collect::<String>()))
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Kept>> {
        self.messages.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
