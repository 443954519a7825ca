//! The way of a hook's alert from its sender to a place where it survives the death of its poster.
//!
//! ```text
//! sender --HTTP--> receiver --Post--> poster --Holds--> peers    (if no confirmation will do)
//! ```
//!
//! All receivers try the same poster first, so that it can recognise copies (decision 26). If a poster fails, the
//! receiver tries the next, and finally posts the alert itself. A failed attempt may have posted it already, but all
//! attempts have the same key, so readers get it once. The poster answers `Ok` only once the message is
//! [stored](crate::durability).

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use group::layer::LayerInput;
use group::rpc::{Ended, Requester, Rpc};
use group::tags::TAG_ALERT;
use group::{Group, Now, text};
use history::MessageId;
use overlay::PeerId;

use super::posting;
use crate::alert::{Alert, AlertError};
use crate::alerts::board::Table;
use crate::chat::Chat;
use crate::durability::{Durability, Goal, Message, Ticket, Verdict};
use crate::facts::message::AlertRequest;
use crate::output::{ChatAnswer, ChatObservation, NotStored, Outbox, Output};

/// The longest time for an alert. Alertmanager gives a request at least ten seconds.
const POST_TIMEOUT: Duration = Duration::from_secs(9);

/// The part of it that one other member may take.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(4);

/// The most unanswered alerts at a poster that still takes those of other members.
const MAX_SERVED: usize = 2048;

/// The alerts of hooks that are on their way through this member, from their arrival until they are stored.
#[derive(Clone, Debug)]
pub struct Alerts {
    /// The alerts from senders that have no poster yet.
    received: VecDeque<Received>,
    /// Those that another member has been asked to post.
    forwarded: Rpc<Delivery>,
    /// Those that this member is about to post.
    queue: VecDeque<Queued>,
    /// Those that it has posted, until they are stored.
    unstored: BTreeMap<Ticket, Caller>,
}

/// An alert that this member has received from its sender.
#[derive(Clone, Debug)]
struct Received {
    request: u64,
    alert: Alert,
    since: Instant,
}

/// The same, on its way to a poster.
#[derive(Clone, Debug)]
struct Delivery {
    request: u64,
    alert: Alert,
    /// The other members that have not been tried yet, in order.
    posters: VecDeque<PeerId>,
    /// The end of the present poster's time.
    attempt_deadline: Instant,
    deadline: Instant,
}

#[derive(Clone, Debug)]
struct Queued {
    alert: Alert,
    caller: Caller,
    since: Instant,
    deadline: Instant,
}

/// Who waits for the poster's answer.
#[derive(Clone, Copy, Debug)]
enum Caller {
    Driver(u64),
    Peer(Requester),
}

impl Alerts {
    /// Creates the part without any alert. `seed` is for its requests to other members.
    pub fn new(seed: u64) -> Self {
        Self {
            received: VecDeque::new(),
            forwarded: Rpc::new(TAG_ALERT, seed),
            queue: VecDeque::new(),
            unstored: BTreeMap::new(),
        }
    }

    /// Takes an alert from its sender.
    pub fn deliver(&mut self, request: u64, alert: Alert, now: Instant) {
        self.received.push_back(Received { request, alert, since: now });
    }

    /// Takes the requests and answers about alerts. Returns true if the input concerns nobody else.
    pub fn handle_input(&mut self, input: &LayerInput, group: &Group, outbox: &mut Outbox, now: Instant) -> bool {
        let LayerInput::Envelope(from, TAG_ALERT, content) = input else {
            return self.forwarded.handle_input(input);
        };
        let Some((requester, request)) = Requester::read(*from, content) else { return true };
        let caller = Caller::Peer(requester);
        match request {
            AlertRequest::Post(_) if self.queue.len() + self.unstored.len() >= MAX_SERVED => {
                caller.answer(Err(AlertError::Backlog), outbox);
            }
            AlertRequest::Post(alert) => {
                self.queue.push_back(Queued { alert, caller, since: now, deadline: now + ATTEMPT_TIMEOUT })
            }
            AlertRequest::Holds(id) => caller.answer(group.holds(id).then_some(()).ok_or(AlertError::Unsafe), outbox),
        }
        true
    }

    /// Answers for an alert, if the verdict is about its message.
    pub fn handle_verdict(&mut self, verdict: Verdict, chat: &mut Chat, outbox: &mut Outbox, now: Instant) {
        let Some(caller) = self.unstored.remove(&verdict.ticket) else { return };
        let outcome = match verdict.outcome {
            Ok(()) => Ok(()),
            Err(NotStored::DisksFailed) => Err(AlertError::Unstored),
            Err(NotStored::Alone | NotStored::Late) => Err(AlertError::Unsafe),
        };
        if outcome.is_err() {
            chat.expect_retry(verdict.message, now);
        }
        caller.answer(outcome, outbox);
    }

    /// Returns true if no alert waits for a poster, for its answer, or to be posted here.
    pub fn is_idle(&self) -> bool {
        self.received.is_empty() && self.queue.is_empty() && self.forwarded.is_idle()
    }

    /// Takes the next step for any alert. Returns true if there was one.
    pub fn poll(
        &mut self,
        table: &Table,
        chat: &mut Chat,
        group: &mut Group,
        durability: &mut Durability,
        outbox: &mut Outbox,
        now: Now,
    ) -> bool {
        let may_go = |since| !posting::must_wait(since, chat, group, now.instant);
        if self.received.front().is_some_and(|first| may_go(first.since))
            && let Some(received) = self.received.pop_front()
        {
            let caller = Caller::Driver(received.request);
            match received.route(chat, group) {
                Ok(delivery) => self.try_next_poster(delivery, outbox, now.instant),
                Err(error) => caller.answer(Err(error), outbox),
            }
            return true;
        }
        if let Some(attempt) = self.forwarded.poll(now.instant) {
            self.handle_attempt(attempt, outbox, now.instant);
            return true;
        }
        if self.queue.front().is_some_and(|first| chat.hook_author(first.alert.hook).is_ok() || may_go(first.since))
            && let Some(queued) = self.queue.pop_front()
        {
            let Queued { caller, deadline, .. } = queued;
            match queued.post(table, chat, group, outbox, now) {
                // For a copy this is the original's message, which may not be stored yet either.
                Ok(id) => {
                    let ticket = durability.watch_posted(Message { id, goal: Goal::Confirmed, deadline });
                    self.unstored.insert(ticket, caller);
                }
                Err(error) => caller.answer(Err(error), outbox),
            }
            return true;
        }
        false
    }

    /// Returns the earliest time at which an alert stops waiting for an arriving member, or a request to a poster is
    /// due.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let waiting = [self.received.front().map(|first| first.since), self.queue.front().map(|first| first.since)];
        let released = waiting.into_iter().flatten().map(|since| since + posting::ARRIVAL_TIMEOUT);
        released.chain(self.forwarded.poll_timeout()).min()
    }

    fn handle_attempt(&mut self, attempt: Ended<Delivery>, outbox: &mut Outbox, now: Instant) {
        let may_repeat = now < attempt.purpose.attempt_deadline && self.forwarded.reaches(attempt.peer);
        match attempt.answer() {
            // Trying elsewhere after these refusals would get round a revocation or the hook's rate limit.
            Some(outcome @ (Ok(()) | Err(AlertError::Unknown | AlertError::TooFast))) => {
                Caller::Driver(attempt.purpose.request).answer(outcome, outbox);
            }
            // Only the route has changed, and the other receivers still send their copies to this poster.
            None if attempt.is_unanswered() && may_repeat => {
                self.forward(attempt.peer, attempt.purpose, outbox);
            }
            _ => self.try_next_poster(attempt.purpose, outbox, now),
        }
    }

    fn forward(&mut self, poster: PeerId, delivery: Delivery, outbox: &mut Outbox) {
        let request = AlertRequest::Post(delivery.alert.clone());
        let deadline = delivery.attempt_deadline;
        self.forwarded.ask(poster, &request, delivery, deadline, outbox);
    }

    fn try_next_poster(&mut self, mut delivery: Delivery, outbox: &mut Outbox, now: Instant) {
        let caller = Caller::Driver(delivery.request);
        let deadline = delivery.deadline;
        if deadline <= now {
            caller.answer(Err(AlertError::Unsafe), outbox);
        } else if let Some(poster) = delivery.posters.pop_front() {
            delivery.attempt_deadline = deadline.min(now + ATTEMPT_TIMEOUT);
            self.forward(poster, delivery, outbox);
        } else {
            self.queue.push_back(Queued { alert: delivery.alert, caller, since: now, deadline });
        }
    }
}

impl Queued {
    fn post(
        self,
        table: &Table,
        chat: &mut Chat,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> Result<MessageId, AlertError> {
        let Self { mut alert, caller, .. } = self;
        let receiver = match caller {
            Caller::Driver(_) => group.me().id,
            Caller::Peer(requester) => requester.peer,
        };
        chat.place_alert(&mut alert, true);
        let message = posting::post(&alert, receiver, table, chat, group, now)?;
        outbox.push_back(Output::Observation(ChatObservation::AlertPosted(message, Box::new(alert))));
        Ok(message)
    }
}

impl Received {
    fn route(self, chat: &Chat, group: &Group) -> Result<Delivery, AlertError> {
        let Self { request, mut alert, since } = self;
        text::check(&alert.text).map_err(|_| AlertError::Text)?;
        chat.place_alert(&mut alert, false);
        let mut posters = VecDeque::from(posting::posters(alert.hook, chat, group)?);
        posters.retain(|poster| *poster != group.me().id);
        Ok(Delivery { request, alert, posters, attempt_deadline: since, deadline: since + POST_TIMEOUT })
    }
}

impl Caller {
    fn answer(self, outcome: Result<(), AlertError>, outbox: &mut Outbox) {
        match self {
            Self::Driver(request) => outbox.push_back(Output::Answer(request, ChatAnswer::Alert(outcome))),
            Self::Peer(requester) => requester.answer(&outcome, outbox),
        }
    }
}
