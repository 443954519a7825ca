//! Routes each output of a member to the invariants that it concerns.

use std::collections::VecDeque;
use std::time::Instant;

use chat::output::{ChatAction, ChatObservation};
use chat::{KeptState, Update};
use group::layer::RequestNumber;
use group::{AllowError, Direct, Event, Message, Private, RemoveError, UserRefusal};
use history::{Entry, Index, Log, MessageId, Session};
use member::{Answer, AppAction, Membership, Observation, Output};
use overlay::PeerId;
use services::output::{ServiceAction, ServiceAnswer};

use super::erasure::is_erased;
use super::in_place::Place;
use super::{Invariants, Verdict, fences};

impl Invariants {
    /// Checks an output of a member. The rules of the group also hold for the events that the chat hides.
    ///
    /// # Errors
    ///
    /// It does not fit an earlier one.
    pub fn hear(&mut self, run: u32, log: &Log<PeerId>, output: &Output, now: Instant) -> Verdict {
        match output {
            Output::App(action) => self.hear_action(run, log, action, now),
            Output::News(news) => news.clone().try_for_each(|event| self.hear_shown(run, log, &event, now)),
            Output::Update(update) => self.hear_update(run, log, update, now),
            Output::Answer(request, answer) => self.hear_answer(*request, answer),
            Output::Membership(Membership::Admitted(members)) => self.owners.admitted(run, members),
            Output::Membership(Membership::Refused(_)) => {
                self.owners.me(run).map_or(Ok(()), |me| self.names.check_refused(me))
            }
            Output::Observation(observation) => self.hear_observation(run, log, observation, now),
            Output::Net(_) | Output::Disk(_) | Output::File(_) | Output::Presence(_) | Output::Membership(_) => Ok(()),
        }
    }

    fn hear_action(&mut self, run: u32, log: &Log<PeerId>, action: &AppAction, now: Instant) -> Verdict {
        match action {
            AppAction::User(user, Ok(name)) => self.names.check_seated(*user, name),
            AppAction::Delivery { message, is_delivered } => self.hear_outcome(*message, *is_delivered, now),
            AppAction::Execute(task) => {
                self.requests.executions += 1;
                let settled = if self.spread.is_lossy() { fences::SETTLED_WITH_LOSS } else { fences::SETTLED };
                let in_reach = self.spread.reached_since(run, now, settled);
                self.fences.note_given(task.ballot, &in_reach, now)?;
                self.proposals.note_begun(run, task)
            }
            AppAction::Chat(ChatAction::Replicated { upload, copies }) => self.copies.note_reported(*upload, *copies),
            AppAction::Service(ServiceAction::Submitted(request, id)) => {
                self.requests.note_answer(*request, id.is_some())
            }
            AppAction::Service(ServiceAction::ReadIndex(request, index)) => {
                // A read that waits for an undecided takeover is served in the history that this begins.
                let history = if Some(log.decided()) < *index { log.accepted_history() } else { log.history_id() };
                index.map_or(Ok(()), |index| self.services.check_read(*request, history, index))?;
                self.requests.note_answer(*request, index.is_some())
            }
            _ => Ok(()),
        }
    }

    fn hear_update(&mut self, run: u32, log: &Log<PeerId>, update: &Update, now: Instant) -> Verdict {
        match update {
            Update::Annotated(message, annotation) => {
                self.rooms.note_shown(run, message.id);
                if self.authors.note_if_announced(message, annotation) {
                    self.once.note_said(message.id);
                    self.retractions.note_sent(message.id, annotation);
                }
                self.hear_shown(run, log, &Event::Message(message.clone()), now)
            }
            Update::Moving(event) => {
                self.coverage.moving += 1;
                self.hear_shown(run, log, event, now)
            }
            Update::Retracted(id) => {
                self.archive.note_retracted(*id);
                self.retractions.note_time(run, *id, now);
                self.retractions.note_reported(run, *id)
            }
            Update::Omitted(count) => {
                self.coverage.omitted += 1;
                self.retractions.note_omitted(run, *count);
                Ok(())
            }
            Update::Kept(kept) if kept.state == KeptState::Delivered => {
                self.coverage.mail += 1;
                self.people.note_delivered(kept.id).unwrap_or_else(|| self.mailbox.note_delivered(kept.id))
            }
            Update::Kept(kept) if kept.state == KeptState::Expired => {
                self.mailbox.note_expired(kept.id).map_or(Ok(()), |person| self.revocations.note_given_up(run, person))
            }
            _ => Ok(()),
        }
    }

    fn hear_answer(&mut self, request: RequestNumber, answer: &Answer) -> Verdict {
        match answer {
            Answer::Members(answer) => self.requests.note_answer(request, answer.is_ok()),
            Answer::Calculated(answer) => self.requests.note_answer(request, answer.is_ok()),
            Answer::Requested(answer) => self.requests.note_answer(request, answer.is_ok()),
            Answer::Proposed(answer) => self.requests.note_answer(request, answer.is_ok()),
            Answer::Voted(answer) => self.requests.note_answer(request, answer.is_ok()),
            Answer::Renamed(answer) => {
                self.coverage.wishes += u64::from(answer.is_ok());
                self.requests.note_answer(request, *answer != Err(UserRefusal::NoLeader))
            }
            Answer::Removed(answer) => {
                self.coverage.removals += u64::from(answer.is_ok());
                self.requests
                    .note_answer(request, !matches!(answer, Err(RemoveError::Leader(_) | RemoveError::NoQuorum)))
            }
            Answer::Allowed(answer) => {
                self.coverage.allowed += u64::from(answer.is_ok());
                self.requests.note_answer(request, !matches!(answer, Err(AllowError::Leader(_))))
            }
            Answer::VotersChanged(verdict) => self.voters.note_verdict(request, verdict),
            Answer::GivenUp(verdict) => self.lost.note_verdict(request, verdict),
            Answer::TakenOver(verdict) => self.lost.note_verdict(request, &verdict.clone().map(drop)),
            Answer::Service(ServiceAnswer::Claimed(verdict)) => self.requests.note_answer(request, verdict.is_ok()),
            Answer::Service(ServiceAnswer::Keyspace(answer)) => self.requests.note_answer(request, answer.is_ok()),
            _ => Ok(()),
        }
    }

    fn hear_observation(&mut self, run: u32, log: &Log<PeerId>, observation: &Observation, now: Instant) -> Verdict {
        match observation {
            Observation::Chat(ChatObservation::Hidden(event)) => {
                if let Event::Message(message) = event {
                    self.coverage.hidden += 1;
                    self.retractions.note_hidden(run, message.id)?;
                }
                self.hear_unless_held(run, log, event, now)
            }
            // The log may have changed by the time that it comes again, so it is compared with the log now.
            Observation::Chat(ChatObservation::Held(event)) => {
                self.held.entry(run).or_default().push_back(event.clone());
                self.hear_event(run, log, event, now)
            }
            Observation::TakeoverBegun => {
                self.logs.histories.note_takeover(log.me());
                self.lost.check_takeover(now)
            }
            Observation::Chat(ChatObservation::AlertPosted(..)) | Observation::HealingBegun => Ok(()),
        }
    }

    fn hear_shown(&mut self, run: u32, log: &Log<PeerId>, event: &Event, now: Instant) -> Verdict {
        if let Event::Message(message) = event {
            self.people.note_message(run, message.id);
            self.retractions.note_shown(run, message.id)?;
            // A peer whose hello was lost exchanges no facts until that is repeated.
            let peers = if self.spread.was_lossy(now) { Vec::new() } else { self.spread.reached(run) };
            self.retractions.check_order(run, (message.id, message.earlier), &peers)?;
        }
        self.names.hear(run, event);
        self.hear_unless_held(run, log, event, now)
    }

    /// Events that were held must come again in their order, and no other about a message may overtake them.
    fn hear_unless_held(&mut self, run: u32, log: &Log<PeerId>, event: &Event, now: Instant) -> Verdict {
        let is_about_a_message =
            matches!(event, Event::Message(_) | Event::Confirmed { .. } | Event::Unconfirmed { .. });
        match self.held.get_mut(&run).filter(|_| is_about_a_message).and_then(VecDeque::pop_front) {
            Some(held) if held == *event => Ok(()),
            Some(held) => Err(format!("facts first: {event:?} has overtaken {held:?}")),
            None => self.hear_event(run, log, event, now),
        }
    }

    fn hear_event(&mut self, run: u32, log: &Log<PeerId>, event: &Event, now: Instant) -> Verdict {
        if let Event::Private(private) = event {
            return self.hear_private(run, self.owners.me(run), private);
        }
        if let Event::Message(message) = event {
            self.check_authenticity(message)?;
            self.spread.note_shown(message.id, run, now);
            if message.earlier {
                self.once.note_earlier(run, message.id);
            }
        }
        if let Event::Skipped { lines } = event {
            self.spread.note_skipped(run, *lines);
        }
        match event {
            Event::Confirmed { id, index } => {
                self.coverage.user_lines += u64::from(self.authors.said(*id).is_some_and(|said| said.by_user));
                let (first, last) = (log.first_in_memory(), index.number());
                let skips =
                    |entry: &Entry<PeerId>, of: Session| matches!(entry, Entry::Skip { session, .. } if *session == of);
                let is_here =
                    |of| (first..last).filter_map(|at| log.get(Index::new(at)?)).any(|entry| skips(&entry, of));
                let leaves_out = |of| self.logs.left_out.contains(&of) || is_here(of);
                self.once.note_confirmed(run, *id, *index, leaves_out)?;
                let history_id = log.lineage().at(index.number()).filter(|_| index.number() <= log.decided());
                let place = log.hash_at(index.number()).map(|hash| Place { index: *index, hash, history_id });
                self.in_place.note_confirmed(run, *id, place)?;
                self.logs.causes.note_confirmed(run, *id, history_id);
                if log.fixed_voters().is_some() {
                    self.merged_chat.note_confirmed(log.me(), *id);
                }
            }
            Event::Unconfirmed { id, was } => {
                *self.unconfirmed.entry(run).or_default() += 1;
                self.once.note_unconfirmed(run, *id, *was)?;
                self.in_place.note_unconfirmed(run, *id, now);
                let begins_anew = self.in_place.begins_anew(run, now);
                let history = log.lineage().at(was.number()).filter(|_| !begins_anew);
                self.logs.causes.note_unconfirmed(run, *id, *was, history)?;
            }
            Event::Left { id, .. } => self.privates.note_lost(run, *id, now),
            Event::Entry(entry) => self.services.note_entry(log.lineage(), entry.index.number(), entry.id),
            Event::Alarm(what) => return Err(format!("an alarm: {what}")),
            _ => {}
        }
        self.coverage.note(event);
        self.coverage.user_renames += u64::from(self.owners.renames_one_of_two_users(run, event));
        self.owners.hear(run, event)
    }

    fn check_authenticity(&self, message: &Message) -> Verdict {
        match self.authors.said(message.id) {
            // The tombstone of a retracted message must still have its author.
            Some(said) if is_erased(message) && self.retractions.is_made(message.id) => {
                self.authors.note_shown(&Message { text: said.text.clone(), ..message.clone() })
            }
            _ => self.authors.note_shown(message),
        }
    }

    /// Something was said to a user of a gateway alone, who takes it or does not.
    ///
    /// # Errors
    ///
    /// It was not said so, or is shown twice.
    pub fn hear_direct(&mut self, run: u32, direct: &Direct, taken: bool) -> Verdict {
        if taken {
            return self.hear_private(run, Some(direct.user), &direct.private);
        }
        self.privates.note_untaken(direct.private.id);
        self.coverage.unread += 1;
        Ok(())
    }

    fn hear_private(&mut self, run: u32, shown_to: Option<PeerId>, private: &Private) -> Verdict {
        if self.authors.said(private.id).is_none() {
            return shown_to.map_or(Ok(()), |shown_to| self.mailbox.note_shown(run, shown_to, private));
        }
        shown_to.map_or(Ok(()), |shown_to| self.authors.note_private(shown_to, private))?;
        self.privates.note_shown(private.id, run)
    }

    fn hear_outcome(&mut self, id: MessageId, delivered: bool, now: Instant) -> Verdict {
        // A waiting message has an outcome for each attempt, and the chat reports the last.
        let Some(said) = self.authors.said(id) else { return Ok(()) };
        if delivered {
            self.coverage.private_by_user += u64::from(said.by_user);
            self.coverage.private_to_user += u64::from(said.to_user);
        }
        self.privates.note_outcome(id, delivered, now)
    }
}
