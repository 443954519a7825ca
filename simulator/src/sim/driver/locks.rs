//! Plays the jobs under named locks, and the clients of the keyspace.

use std::time::Duration;

use bytes::Bytes;
use member::Answer;
use overlay::PeerId;
use services::keyspace::Refusal;
use services::locks::{LockError, LockEvent, LockOptions, Request, Response};
use services::output::ServiceAnswer;

use super::Driver;
use crate::invariants::History;
use crate::sim::event::Input;
use crate::sim::mutations::Mutation;
use crate::sim::processes::{LockedJob, STOPPING};

/// Marks the number of a request that a mutation repeats behind its caller's back.
const REPEATED: u64 = 1 << 63;

/// The first bytes of an answer to a renewal, which are its variant. The renewal itself has the same envelope tag.
const RENEWED: [u8; 4] = [0, 0, 0, 1];

impl Driver<'_> {
    pub(crate) fn lock(&mut self, name: &str, mut options: LockOptions, takes: Duration) {
        let request = self.scheduler.random::<u32>().into();
        options.stop_after = if self.mutations.has(&Mutation::NoStopping) { Duration::ZERO } else { STOPPING };
        self.log(format_args!("{} asks for the lock {name} as {request}: {options:?}", self.host()));
        self.process
            .application
            .locked
            .insert(request, LockedJob { name: name.into(), takes, granted: None, handle: None });
        self.step_member(|member, now| member.locks().lock(request, name, options, now));
    }

    /// Lets the jobs that have outlived the host's last process resume their locks, or release them if they have ended.
    pub(crate) fn resume_locks(&mut self) {
        let now = self.scheduler.now();
        for (request, job) in std::mem::take(&mut self.process.application.locked) {
            let Some(((handle, ttl), (token, killed_at))) = job.handle.zip(job.granted) else { continue };
            if killed_at <= now {
                self.call_member(|member, now| member.locks().release_earlier_lock(request, handle, now));
                continue;
            }
            self.process.application.locked.insert(request, job);
            if self.mutations.has(&Mutation::LocalResumption) {
                self.handle_lock(request, &LockEvent::Granted(token, now + ttl));
            } else {
                // A real client gives up at its deadline. The member must be safe even if it does not.
                self.call_member(|member, now| member.locks().resume_lock(request, handle, now));
            }
        }
    }

    pub(super) fn handle_lock(&mut self, request: u64, event: &LockEvent) {
        // The leader can answer a resumption before a member that has lost its log has a history again.
        let history = self.history().or_else(|| self.process.application.last_renewal_answer?.1);
        let handle = self.process.member().lock_handle(request).map(|(handle, terms)| (handle, terms.ttl));
        let (now, Some(job)) = (self.scheduler.now(), self.process.application.locked.get_mut(&request)) else {
            return;
        };
        let locks = &mut self.observer.invariants_mut().locks;
        let (verdict, ends_after) = match (event, job.granted) {
            (&LockEvent::Granted(token, until), Some((before, _))) => {
                job.granted = Some((token, until + STOPPING));
                (locks.note_resumed(history, &job.name, before, token, until + STOPPING, now), Some(job.takes))
            }
            (LockEvent::Failed(LockError::Refused(Refusal::SessionsFull)), _) => {
                (locks.note_crowded_out(history, &job.name), Some(Duration::ZERO))
            }
            (&LockEvent::Granted(token, until), None) => {
                job.handle = handle;
                job.granted = Some((token, until + STOPPING));
                (locks.note_granted(history, &job.name, token, until + STOPPING, now), Some(job.takes))
            }
            (&LockEvent::Extended(until), Some((token, _))) => {
                job.granted = Some((token, until + STOPPING));
                (locks.note_extended(history, &job.name, token, until + STOPPING, now), None)
            }
            (LockEvent::Lost | LockEvent::Failed(_), Some(_)) => {
                job.handle = None;
                (locks.note_lost(&job.name), Some(self.scheduler.between(Duration::ZERO..STOPPING)))
            }
            _ => (Ok(()), Some(Duration::ZERO)),
        };
        self.check(verdict);
        if let Some(delay) = ends_after {
            self.input_after(delay, Input::Unlock(request));
        }
    }

    /// Ends a job or its wait. Now and then its caller dies instead, and the job runs until its supervisor kills it.
    pub(crate) fn unlock(&mut self, request: u64) {
        let (now, Some(job)) = (self.scheduler.now(), self.process.application.locked.remove(&request)) else { return };
        let has_stopped = self.scheduler.chance(0.9);
        if let Some((token, killed_at)) = job.granted.filter(|_| has_stopped) {
            self.invariants().locks.note_stopped(&job.name, token, killed_at.min(now));
        }
        self.step_member(|member, now| member.locks().unlock(request, has_stopped, now));
    }

    pub(crate) fn ask_keyspace(&mut self, number: u64, request: Request) {
        let now = self.scheduler.now();
        self.log(format_args!("{} asks as {number}: {request:?}", self.host()));
        self.invariants().locks.note_request(number, request.clone(), now);
        match (request, self.process.member().keyspace()) {
            (Request::Renew(id), Some(image)) if self.mutations.has(&Mutation::LocalRenewals) => {
                let renewed = Response::Renewed(image.keyspace.session(id).cloned());
                self.handle_answer_to(number, Answer::Service(ServiceAnswer::Keyspace(Ok(renewed))));
            }
            (request, _) => self.step_member(|member, now| member.locks().ask_keyspace(number, request, now)),
        }
    }

    /// Returns false if no client waits for this answer.
    pub(super) fn handle_response(&mut self, number: u64, answer: &Result<Response, LockError>) -> bool {
        let index = self.process.member().keyspace().map_or(0, |image| image.progress.position().index());
        let now = self.scheduler.now();
        let history = if matches!(answer, Ok(Response::Renewed(_))) { self.renewing_history() } else { self.history() };
        let request = self
            .invariants()
            .locks
            .note_answer(history, number, answer, index, now)
            .unwrap_or_else(|what| self.fail(&what));
        if answer.is_err() && self.mutations.has(&Mutation::RepeatedWrites) {
            self.invariants().locks.note_request(number | REPEATED, request.clone(), now);
            self.call_member(|member, now| member.locks().ask_keyspace(number | REPEATED, request, now));
        }
        number < REPEATED
    }

    /// Returns the history that has just answered a renewal. It is that of the answer's sender, which may be a takeover
    /// ahead of this member's, and need not be the leader that this member follows by now.
    fn renewing_history(&mut self) -> History {
        match self.process.application.last_renewal_answer {
            Some((arrived_at, history)) if arrived_at == self.scheduler.now() => history,
            // A leader answers its own renewals without the network.
            _ => self.history(),
        }
    }

    /// Notes the history of any answer to a renewal among the frames that are about to be delivered.
    pub(super) fn note_renewal_answers(&mut self, from: PeerId, frames: &[Bytes]) {
        let header = group::layer::header(group::tags::TAG_RENEWAL);
        let is_answer = |frame: &Bytes| frame.strip_prefix(&header[..]).is_some_and(|it| it.starts_with(&RENEWED));
        if frames.iter().any(is_answer) {
            let me = self.process.info.id;
            let history = self.invariants().locks.answering_histories.get(&(from, me)).copied().flatten();
            self.process.application.last_renewal_answer = Some((self.scheduler.now(), history));
        }
    }

    pub(super) fn send_renewal(&mut self, mut to: PeerId, content: &[u8]) {
        if self.mutations.has(&Mutation::StickyRenewals) && !self.group().believes_to_lead() {
            to = *self.process.application.first_renewer.get_or_insert(to);
        }
        // The sender may have died or changed its history by the time that its answer arrives.
        if content.starts_with(&RENEWED) {
            let (me, history) = (self.process.info.id, self.history());
            self.invariants().locks.answering_histories.insert((me, to), history);
        }
        self.send_envelope(&[to], group::tags::TAG_RENEWAL, content);
    }
}
