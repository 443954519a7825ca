//! The queue of entries that say that a run has begun or ended.
//!
//! A member that has won a once-key tells the log how the run goes. It cannot always append at once, because the
//! backlog of unconfirmed entries has a limit. Dropping such an entry would leave the run without its end, so the
//! entries wait here, and are appended in order as room appears.
//!
//! A caller may also want to know when its entry is safe. For example, a backup exits with 3 during an outage, and its
//! caller reports that as request 7. The end waits here until the backlog has room, and then until a quorum has
//! confirmed it. Only then does the caller get `ServiceAnswer::RunEnded` with that number.

use std::collections::VecDeque;

use group::service::{RunKey, RunState};
use group::{Group, Now};
use history::MessageId;

use crate::output::verdict::RunDetails;
use crate::output::{Outbox, Output, ServiceAnswer};

#[derive(Clone, Debug, Default)]
pub(super) struct Updates {
    /// The updates that wait for room in the backlog.
    unsent: VecDeque<Update>,
    /// The appended ends for which a caller waits. The group confirms them in this order.
    unconfirmed_ends: VecDeque<UnconfirmedEnd>,
}

#[derive(Clone, Debug)]
struct Update {
    /// The run's key, and the id of the entry that claimed it.
    claim: (RunKey, MessageId),
    change: Change,
    /// The request that waits for the confirmation, if any.
    request: Option<u64>,
}

#[derive(Clone, Debug)]
enum Change {
    Begun,
    /// The run is about to end.
    Described(RunDetails),
    /// Without a state, the run never began, and its claim is withdrawn.
    Ended(Option<RunState>),
}

#[derive(Clone, Copy, Debug)]
struct UnconfirmedEnd {
    claim: (RunKey, MessageId),
    /// The id of the entry that ends the run.
    entry: MessageId,
    request: u64,
}

impl Updates {
    pub(super) fn push_begin(&mut self, claim: (RunKey, MessageId)) {
        self.unsent.push_back(Update { claim, change: Change::Begun, request: None });
    }

    pub(super) fn push_details(&mut self, claim: (RunKey, MessageId), details: RunDetails) {
        self.unsent.push_back(Update { claim, change: Change::Described(details), request: None });
    }

    pub(super) fn push_end(&mut self, claim: (RunKey, MessageId), state: Option<RunState>, request: Option<u64>) {
        self.unsent.push_back(Update { claim, change: Change::Ended(state), request });
    }

    /// Appends as many updates as the backlog has room for.
    pub(super) fn append(&mut self, group: &mut Group, now: Now) {
        while let Some(&Update { claim, ref change, request }) = self.unsent.front() {
            let appended = match change {
                Change::Begun => group.begin_run(claim, now),
                Change::Described(details) => group.describe_run(claim, details.duration, &details.output, now),
                Change::Ended(state) => group.end_run(claim, *state, now),
            };
            // The backlog is full. This update stays at the front, so that no end overtakes its beginning.
            let Ok(entry) = appended else { return };
            self.unsent.pop_front();
            if let Some(request) = request {
                self.unconfirmed_ends.push_back(UnconfirmedEnd { claim, entry, request });
            }
        }
    }

    /// Answers the requests whose ends are confirmed.
    pub(super) fn answer_confirmed(&mut self, group: &Group, outbox: &mut Outbox) {
        while let Some(&UnconfirmedEnd { entry, request, .. }) = self.unconfirmed_ends.front() {
            if !group.backlog().has_settled(entry) {
                return;
            }
            self.unconfirmed_ends.pop_front();
            // An entry also settles if it is dropped when two histories meet. Its request then gets no answer.
            if group.has_confirmed(entry) {
                outbox.push_back(Output::Answer(request, ServiceAnswer::RunEnded));
            }
        }
    }

    /// Returns true if an update about a claim is not appended yet, or a caller waits for its confirmation.
    pub(super) fn contains(&self, claim: (RunKey, MessageId)) -> bool {
        self.unsent.iter().any(|update| update.claim == claim)
            || self.unconfirmed_ends.iter().any(|end| end.claim == claim)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.unsent.is_empty() && self.unconfirmed_ends.is_empty()
    }
}
