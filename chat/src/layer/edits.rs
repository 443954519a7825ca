//! The wait within an edit. The earlier text is retracted only once its correction is [stored](crate::durability), so
//! an interrupted edit leaves one or both texts, and never neither.
//!
//! Suppose that Ana corrects a message, and the correction is not stored within `TIMEOUT`. She gets an error, and both
//! texts stay. If the correction is confirmed later, the wait begins again, and the edit ends without her.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use group::Group;
use history::MessageId;

use crate::chat::Chat;
use crate::disk::DiskError;
use crate::durability::{Durability, Goal, Message, Ticket, Verdict};
use crate::messages::edits::EditError;
use crate::output::{ChatAnswer, NotStored, Outbox, Output};

/// How long the author waits. A member that has forwarded the command waits twice as long.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The edits that wait for their corrections to be stored before they retract the earlier text.
#[derive(Clone, Debug, Default)]
pub struct Edits {
    /// The corrections that are not stored yet, each with its author's request, unless the author has had an answer.
    unstored: BTreeMap<Ticket, Option<u64>>,
    /// The corrections that were not stored in time, and get another chance once they are confirmed. The backlog of
    /// unconfirmed messages bounds their number.
    overdue: BTreeSet<MessageId>,
}

impl Edits {
    /// Begins the wait for the correction `id`. If there is a `request`, [`ChatAnswer::Edited`] follows with that
    /// number.
    pub fn watch(&mut self, request: Option<u64>, id: MessageId, durability: &mut Durability, now: Instant) {
        let ticket = durability.watch_posted(Message { id, goal: Goal::Confirmed, deadline: now + TIMEOUT });
        self.unstored.insert(ticket, request);
    }

    /// Ends an edit, if the verdict is about its correction.
    pub fn handle_verdict(&mut self, verdict: Verdict, chat: &mut Chat, outbox: &mut Outbox, now: Instant) {
        let Some(request) = self.unstored.remove(&verdict.ticket) else { return };
        let correction = verdict.message;
        let outcome = match verdict.outcome {
            Ok(()) => Ok((correction, chat.finish_edit(correction, now))),
            Err(NotStored::DisksFailed) => Err(DiskError::UnstoredPost.into()),
            Err(NotStored::Alone | NotStored::Late) => Err(EditError::Unfinished),
        };
        if let Some(request) = request {
            if outcome.is_err() {
                self.overdue.insert(correction);
            }
            outbox.push_back(Output::Answer(request, ChatAnswer::Edited(outcome)));
        }
    }

    /// Returns true if no overdue correction awaits its second chance.
    pub fn is_idle(&self) -> bool {
        self.overdue.is_empty()
    }

    /// Gives an overdue correction its second chance. Returns true if there was one.
    pub fn poll(&mut self, group: &Group, durability: &mut Durability, now: Instant) -> bool {
        if !group.has_quorum() || group.have_all_disks_failed() {
            return false;
        }
        let Some(&correction) = self.overdue.iter().find(|id| group.has_confirmed(**id)) else { return false };
        self.overdue.remove(&correction);
        self.watch(None, correction, durability, now);
        true
    }
}
