//! The callers that wait for an answer, each with the event that brings it.

use std::collections::BTreeMap;

use chat::Kept;
use futures::channel::oneshot;
use group::{AppendError, BacklogFull, Delivery, Ended, Entry, Member, SayError};
use history::{Fate, Index, MessageId};

use super::callers::{Caller, Kind};
use crate::messaging::commands::Submit;
use crate::settings::error::BuildError;

type Condition = fn(&member::Member) -> bool;

/// The caller that waits until the member has started.
type Started = oneshot::Sender<Result<Vec<Member>, BuildError>>;

/// A function that is told how many bytes are copied. It must not block.
type Progress = Box<dyn Fn(u64) + Send + Sync>;

struct Upload {
    progress: Progress,
    caller: oneshot::Sender<usize>,
}

/// All callers that wait.
#[derive(Default)]
pub(crate) struct Replies {
    /// The caller that waits for the start. `None` once the driver has answered it.
    started: Option<Started>,
    /// The answers about messages that are not out yet. All callers of one turn wake up together.
    sent: Vec<(Submit, Result<(), SayError>)>,
    /// The caller of each open request, by the request's number.
    requests: BTreeMap<u64, Caller>,
    next_request: u64,
    deliveries: BTreeMap<MessageId, Vec<oneshot::Sender<Delivery>>>,
    /// The callers that wait until the group confirms their entries.
    entries: BTreeMap<MessageId, oneshot::Sender<Result<Index, AppendError>>>,
    /// The callers that wait until this member has confirmed the history up to an index.
    indexes: BTreeMap<Index, Vec<oneshot::Sender<()>>>,
    /// The callers that wait until the member is in some state.
    informed: Vec<(Condition, oneshot::Sender<()>)>,
    /// The callers that wait until other members have copied a file, by the number of its upload.
    uploads: BTreeMap<u64, Upload>,
    /// The callers that wait for the first attempt to deliver a private message that may wait.
    attempts: BTreeMap<MessageId, Vec<oneshot::Sender<Kept>>>,
    /// The callers that wait until the member has left.
    ends: Vec<oneshot::Sender<()>>,
}

impl Replies {
    pub(crate) fn new(started: Started) -> Self {
        // A leader remembers the numbers of requests, so another run of this peer must not use them again.
        Self { started: Some(started), next_request: rand::random::<u64>() >> 1, ..Self::default() }
    }

    /// Notes the answer about messages. [`flush`](Self::flush) passes it on.
    pub(super) fn note_sent(&mut self, submit: Submit, outcome: Result<(), SayError>) {
        self.sent.push((submit, outcome));
    }

    /// Answers the callers whose messages were sent, or whose condition holds.
    pub(super) fn flush(&mut self, member: &member::Member) {
        let informed = self.informed.extract_if(.., |(holds, caller)| caller.is_canceled() || holds(member));
        informed.for_each(|(_, caller)| _ = caller.send(()));
        self.sent.drain(..).for_each(|(submit, outcome)| submit.finish(outcome));
    }

    /// Notes the caller of a new request. Returns the request's number, which its answer will have.
    pub(crate) fn add(&mut self, caller: Caller) -> u64 {
        let id = self.next_number();
        self.requests.insert(id, caller);
        id
    }

    /// Starts a request of the driver's own, and returns its answer.
    pub(super) fn ask<T>(&mut self, kind: Kind<T>, start: impl FnOnce(u64)) -> oneshot::Receiver<T> {
        let (caller, answer) = oneshot::channel();
        start(self.add(kind(caller)));
        answer
    }

    /// Returns a number that no other request has.
    pub(crate) fn next_number(&mut self) -> u64 {
        self.next_request += 1;
        self.next_request
    }

    /// Returns the channel for the outcome of a private message.
    pub(crate) fn await_delivery(&mut self, id: MessageId) -> oneshot::Receiver<Delivery> {
        let (reply, delivery) = oneshot::channel();
        self.deliveries.entry(id).or_default().push(reply);
        delivery
    }

    pub(crate) fn await_entry(&mut self, id: MessageId, caller: oneshot::Sender<Result<Index, AppendError>>) {
        self.entries.insert(id, caller);
    }

    pub(crate) fn await_index(&mut self, index: Index, caller: oneshot::Sender<()>) {
        self.indexes.entry(index).or_default().push(caller);
    }

    pub(crate) fn await_state(&mut self, condition: Condition, caller: oneshot::Sender<()>) {
        self.informed.push((condition, caller));
    }

    pub(crate) fn await_copies(&mut self, upload: u64, progress: Progress, caller: oneshot::Sender<usize>) {
        self.uploads.insert(upload, Upload { progress, caller });
    }

    pub(crate) fn await_attempt(&mut self, id: MessageId, caller: oneshot::Sender<Kept>) {
        let callers = self.attempts.entry(id).or_default();
        callers.retain(|earlier| !earlier.is_canceled());
        callers.push(caller);
    }

    pub(crate) fn await_end(&mut self, caller: oneshot::Sender<()>) {
        self.ends.push(caller);
    }

    pub(super) fn is_starting(&self) -> bool {
        self.started.is_some()
    }

    /// Answers the caller of the start. Later calls change nothing.
    pub(super) fn handle_start(&mut self, outcome: Result<Vec<Member>, BuildError>) {
        if let Some(started) = self.started.take() {
            let _ = started.send(outcome);
        }
    }

    /// Ends a request, and returns its caller if there is one.
    pub(crate) fn take(&mut self, request: u64) -> Option<Caller> {
        self.requests.remove(&request)
    }

    pub(super) fn handle_replicating(&self, upload: u64, bytes: u64) {
        if let Some(upload) = self.uploads.get(&upload) {
            (upload.progress)(bytes);
        }
    }

    pub(super) fn handle_replicated(&mut self, upload: u64, copies: usize) {
        if let Some(upload) = self.uploads.remove(&upload) {
            let _ = upload.caller.send(copies);
        }
    }

    pub(super) fn forget_upload(&mut self, upload: u64) {
        self.uploads.remove(&upload);
    }

    /// Answers the caller whose private message has an outcome.
    pub(super) fn handle_delivered(&mut self, message: MessageId, delivered: bool) {
        for reply in self.deliveries.remove(&message).unwrap_or_default() {
            let _ = reply.send(Delivery { message, delivered });
        }
    }

    /// Answers the caller that waits for this attempt. Returns false if there is none.
    pub(super) fn handle_attempt(&mut self, kept: &Kept) -> bool {
        let callers = self.attempts.remove(&kept.id).unwrap_or_default();
        callers.into_iter().filter_map(|caller| caller.send(kept.clone()).ok()).count() > 0
    }

    /// Answers the callers whose entries are confirmed.
    pub(super) fn handle_entries(&mut self, entries: &[Entry]) {
        for entry in entries {
            if let Some(reply) = self.entries.remove(&entry.id) {
                let _ = reply.send(Ok(entry.index));
            }
        }
    }

    /// Answers the callers whose entries are settled without an event, because a snapshot covers them or they were
    /// withheld. The group settles a member's entries in their order, so only the first needs checking.
    pub(super) fn handle_covered(
        &mut self,
        is_settled: impl Fn(MessageId) -> bool,
        fate: impl Fn(MessageId) -> Option<Fate>,
    ) {
        while let Some(first) = self.entries.first_entry().filter(|first| is_settled(*first.key())) {
            // The enum is frozen, so each outcome takes the variant that says whether it is safe to append again.
            let error = match fate(*first.key()) {
                None => AppendError::Unplaced,
                Some(Fate::Skipped) => BacklogFull.into(),
                Some(Fate::Unknown) => Ended.into(),
            };
            let _ = first.remove().send(Err(error));
        }
    }

    /// Answers the callers whose index is confirmed.
    pub(super) fn handle_confirmed(&mut self, confirmed: u64) {
        while let Some(first) = self.indexes.first_entry().filter(|first| first.key().number() <= confirmed) {
            first.remove().into_iter().for_each(|reply| _ = reply.send(()));
        }
    }

    /// Answers the callers that wait for the end. All others see that their channel has closed.
    pub(super) fn handle_end(self) {
        self.ends.into_iter().for_each(|reply| _ = reply.send(()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_waits_for_an_entry_that_a_snapshot_covers_has_an_answer() {
        let mut replies = Replies::new(oneshot::channel().0);
        let mut callers = [0, 1, 2].map(|number| {
            let (caller, answer) = oneshot::channel();
            replies.await_entry(format!("{}:{number}", uuid::Uuid::nil()).parse().unwrap(), caller);
            answer
        });
        replies.handle_covered(|id| id.number < 2, |_| None);
        let covered = Ok(Some(Err(AppendError::Unplaced)));
        assert_eq!(callers.each_mut().map(oneshot::Receiver::try_recv), [covered.clone(), covered, Ok(None)]);
    }
}
