//! Keeps the callers that wait for the member, until the thing that each waits for has happened.
//!
//! The driver never waits on behalf of a caller. When Ana's program appends an entry to the history, for example, the
//! driver passes it to the member, keeps her channel here under the entry's id, and goes on. Once the group has
//! confirmed the entry at an index, [`Replies::handle_entries`] sends her that index.
//!
//! Each `await_*` method registers a caller, and each `handle_*` method answers those whom an output concerns. A caller
//! may have stopped waiting, so a failure to send is ignored. If the member ends first, the channels are dropped, which
//! their callers see as the error `Ended`.

use std::collections::BTreeMap;

use chat::Kept;
use futures::channel::oneshot;
use group::layer::RequestNumber;
use group::{AppendError, Delivery, Member, News, SayError};
use history::{Fate, Index, MessageId};
use member::Answer;

use crate::messaging::commands::Submit;
use crate::settings::error::StartError;

/// A test of whether the member is in the state for which a caller waits.
type Condition = fn(&member::Member) -> bool;

/// The caller that waits until the member has started.
type Started = oneshot::Sender<Result<Vec<Member>, StartError>>;

/// A function that is told how many bytes are copied. It must not block.
type Progress = Box<dyn Fn(u64) + Send + Sync>;

/// A caller that waits until other members have copied its file. The answer is the number of copies.
struct Upload {
    progress: Progress,
    caller: oneshot::Sender<usize>,
}

/// Chat messages that the member has taken or refused, and whose caller has not heard that yet.
struct Sent {
    submit: Submit,
    outcome: Result<(), SayError>,
}

/// A caller that waits until a condition holds.
struct Watcher {
    condition: Condition,
    caller: oneshot::Sender<()>,
}

/// All callers that wait.
#[derive(Default)]
pub(crate) struct Replies {
    /// The caller that waits for the start. `None` once the driver has answered it.
    started: Option<Started>,
    /// The answers about chat messages. They wait for `flush`, so that all callers of one turn wake up together.
    sent: Vec<Sent>,
    /// The caller of each open request, by the request's number.
    requests: BTreeMap<RequestNumber, oneshot::Sender<Answer>>,
    /// The number that the latest request has got.
    last_request: u64,
    /// The callers that wait to hear whether a private message was delivered.
    deliveries: BTreeMap<MessageId, Vec<oneshot::Sender<Delivery>>>,
    /// The callers that wait until the group confirms their entries.
    entries: BTreeMap<MessageId, oneshot::Sender<Result<Index, AppendError>>>,
    /// The callers that wait until this member has confirmed the history up to an index.
    indexes: BTreeMap<Index, Vec<oneshot::Sender<()>>>,
    /// The callers that wait until the member is in some state.
    watchers: Vec<Watcher>,
    /// The callers that wait until other members have copied a file, by the number of its upload.
    uploads: BTreeMap<u64, Upload>,
    /// The callers that wait for the first attempt to deliver a private message that is kept until its recipient
    /// is there.
    attempts: BTreeMap<MessageId, Vec<oneshot::Sender<Kept>>>,
    /// The callers that wait until the member has left.
    ends: Vec<oneshot::Sender<()>>,
}

impl Replies {
    pub(crate) fn new(started: Started) -> Self {
        // A leader remembers the numbers of requests, so this peer must not use them again after a restart.
        // They begin at random, in the lower half of the range so that counting up cannot overflow.
        Self { started: Some(started), last_request: rand::random::<u64>() >> 1, ..Self::default() }
    }

    /// Notes the answer about messages. [`flush`](Self::flush) passes it on.
    pub(super) fn note_sent(&mut self, submit: Submit, outcome: Result<(), SayError>) {
        self.sent.push(Sent { submit, outcome });
    }

    /// Answers the callers whose messages were sent, or whose condition holds.
    pub(super) fn flush(&mut self, member: &member::Member) {
        let is_done = |watcher: &mut Watcher| watcher.caller.is_canceled() || (watcher.condition)(member);
        for watcher in self.watchers.extract_if(.., is_done) {
            let _ = watcher.caller.send(());
        }
        for Sent { submit, outcome } in self.sent.drain(..) {
            submit.finish(outcome);
        }
    }

    /// Notes the caller of a new request. Returns the request's number, which its answer will have.
    pub(crate) fn add(&mut self, caller: oneshot::Sender<Answer>) -> RequestNumber {
        let id = self.next_number();
        self.requests.insert(id, caller);
        id
    }

    /// Returns a number that no other request has.
    pub(crate) fn next_number(&mut self) -> u64 {
        self.last_request += 1;
        self.last_request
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
        self.watchers.push(Watcher { condition, caller });
    }

    pub(crate) fn await_copies(&mut self, upload: u64, progress: Progress, caller: oneshot::Sender<usize>) {
        self.uploads.insert(upload, Upload { progress, caller });
    }

    pub(crate) fn await_attempt(&mut self, id: MessageId, caller: oneshot::Sender<Kept>) {
        let callers = self.attempts.entry(id).or_default();
        // A message that is repeated under the same key has the same id. Callers that gave up must not pile up there.
        callers.retain(|earlier| !earlier.is_canceled());
        callers.push(caller);
    }

    pub(crate) fn await_end(&mut self, caller: oneshot::Sender<()>) {
        self.ends.push(caller);
    }

    /// Returns true while the caller of the start has no answer.
    pub(super) fn is_starting(&self) -> bool {
        self.started.is_some()
    }

    /// Answers the caller of the start. Later calls change nothing.
    pub(super) fn handle_start(&mut self, outcome: Result<Vec<Member>, StartError>) {
        if let Some(started) = self.started.take() {
            let _ = started.send(outcome);
        }
    }

    /// Ends a request, and answers its caller if there is one.
    pub(super) fn handle_answer(&mut self, request: RequestNumber, answer: Answer) {
        if let Some(caller) = self.requests.remove(&request) {
            let _ = caller.send(answer);
        }
    }

    /// Tells the caller of an upload how many bytes the other members have copied so far.
    pub(super) fn handle_replicating(&self, upload: u64, bytes: u64) {
        if let Some(upload) = self.uploads.get(&upload) {
            (upload.progress)(bytes);
        }
    }

    /// Answers the caller of an upload whose copying has ended.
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

    /// Answers the callers that wait for this attempt to deliver a private message. Returns true if any was still
    /// there.
    pub(super) fn handle_attempt(&mut self, kept: &Kept) -> bool {
        let callers = self.attempts.remove(&kept.id).unwrap_or_default();
        let mut has_told_any = false;
        for caller in callers {
            has_told_any |= caller.send(kept.clone()).is_ok();
        }
        has_told_any
    }

    /// Answers the callers whose entries are confirmed.
    pub(super) fn handle_entries(&mut self, news: &News) {
        if self.entries.is_empty() {
            return;
        }
        for (id, index) in news.entries() {
            if let Some(reply) = self.entries.remove(&id) {
                let _ = reply.send(Ok(index));
            }
        }
    }

    /// Answers the callers whose entries will never be reported as confirmed, and who would otherwise wait for ever.
    ///
    /// That happens if this member gets a snapshot in place of the part of the log that has the entry. It also happens
    /// if the entry is *withheld*: given up because it was written for another history. Only such an entry has a
    /// `fate`.
    pub(super) fn handle_covered(
        &mut self,
        is_settled: impl Fn(MessageId) -> bool,
        fate: impl Fn(MessageId) -> Option<Fate>,
    ) {
        // The group settles a member's entries in their order, so the search ends at the first that is still open.
        while let Some(first) = self.entries.first_entry()
            && is_settled(*first.key())
        {
            let error = match fate(*first.key()) {
                // The entry is confirmed, but its index is unknown.
                None => AppendError::Unplaced,
                // The entry will never be confirmed.
                Some(Fate::Skipped) => AppendError::Dropped,
                // The entry may or may not be confirmed.
                Some(Fate::Unknown) => AppendError::Unknown,
            };
            let _ = first.remove().send(Err(error));
        }
    }

    /// Answers the callers whose index is confirmed.
    pub(super) fn handle_confirmed(&mut self, confirmed: u64) {
        while let Some(first) = self.indexes.first_entry()
            && first.key().number() <= confirmed
        {
            for reply in first.remove() {
                let _ = reply.send(());
            }
        }
    }

    /// Answers the callers that wait for the end. All others see that their channel has closed.
    pub(super) fn handle_end(self) {
        for reply in self.ends {
            let _ = reply.send(());
        }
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
