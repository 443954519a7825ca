//! Collects the confirmed messages that a pager would otherwise never see.
//!
//! A member that pages people normally learns of each message from an event, but there are two cases without one:
//!
//! - The member starts, or returns after an absence. Events show only the last of the messages that it has missed.
//! - The member has stopped waiting for a message and has skipped it, but the log confirms that message after all.
//!
//! The board reads every confirmed entry anyway, so it passes them through a [`Backfill`]. For example, a pager is off
//! for an hour, in which somebody writes `@ana call me` and then a thousand other messages. When it is back, all of
//! them go into [`Missed::messages`], where the pager finds the one for Ana. The pager ignores those that it has seen
//! before.

use std::collections::VecDeque;
use std::ops::Range;

use group::{Group, Message};
use history::{Log, MessageId, Session};
use overlay::PeerId;

use super::scanner::{Scanned, Wanted};
use crate::annotation::Annotation;

/// The most ranges of skipped messages that are looked for. The pager has reported each as a loss, so the oldest can
/// go.
const MAX_SKIPPED: usize = 256;

/// The confirmed messages that no event may have shown.
#[derive(Clone, Debug, Default)]
pub struct Missed {
    /// The messages that were read from the log while the member started or returned.
    pub(crate) messages: Vec<(Message, Annotation)>,
    /// The messages that were skipped, and confirmed later.
    pub(crate) late: Vec<(Message, Annotation)>,
    /// True if some messages were deleted from the log before this member could read them.
    pub(crate) has_gap: bool,
}

/// Decides which confirmed messages the pager needs, and keeps them until it takes them.
#[derive(Clone, Debug, Default)]
pub(super) struct Backfill {
    missed: Missed,
    /// True while events show every message, apart from skipped ones.
    has_caught_up: bool,
    /// The numbers of the skipped messages in each author's session, the newest range first.
    skipped: VecDeque<(Session, Range<u64>)>,
}

impl Backfill {
    pub(super) fn handle_skipped(&mut self, session: Session, numbers: Range<u64>) {
        self.skipped.push_front((session, numbers));
        self.skipped.truncate(MAX_SKIPPED);
    }

    /// Notes whether the member has caught up. `is_reader_behind` says that the board has confirmed entries left to
    /// read.
    pub(super) fn review(&mut self, is_reader_behind: bool, group: &Group) {
        if !group.is_member() || group.is_catching_up() {
            self.has_caught_up = false;
        } else if !is_reader_behind {
            self.has_caught_up = true;
        }
        // Otherwise nothing changes: the reader is briefly behind after every entry, which is no absence.
    }

    /// Keeps those of the confirmed messages that no event may have shown.
    pub(super) fn collect(&mut self, messages: Vec<Scanned>, has_lost_entries: bool) {
        self.missed.has_gap = has_lost_entries && !self.has_caught_up;
        for Scanned { message, annotation, .. } in messages {
            if self.was_skipped(message.id) {
                self.missed.late.push((message, annotation));
            } else if !self.has_caught_up {
                self.missed.messages.push((message, annotation));
            }
        }
    }

    /// Stops looking for the skipped messages that the log has passed. The board must have read the log to its end.
    pub(super) fn forget_settled(&mut self, log: &Log<PeerId>) {
        self.skipped.retain(|(session, numbers)| log.applied().next(*session) < numbers.end);
    }

    /// Returns what was collected since the last call, if anything.
    pub(super) fn take(&mut self) -> Option<Missed> {
        let Missed { messages, late, has_gap } = &self.missed;
        if messages.is_empty() && late.is_empty() && !has_gap {
            return None;
        }
        Some(std::mem::take(&mut self.missed))
    }

    /// Returns which messages the board must decode. Any message can call somebody, so a search needs them all.
    pub(super) fn wanted(&self) -> Wanted {
        if self.has_caught_up && self.skipped.is_empty() { Wanted::AlertsAndReplies } else { Wanted::All }
    }

    fn was_skipped(&self, id: MessageId) -> bool {
        self.skipped.iter().any(|(session, numbers)| *session == id.session && numbers.contains(&id.number))
    }
}
