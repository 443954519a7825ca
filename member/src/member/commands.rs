//! What the application can tell a member to do. Each command goes to the part that carries it out.
//!
//! A command never blocks. One that takes time gets a `request` number from its caller: `hand_over`, for example, asks
//! the leader to step down, and an answer with that number follows among the outputs once a successor leads. The
//! commands cover the chat, the work that only the leader may do, the operator's changes to the group, and the
//! replicated state machine.

use bytes::Bytes;
use chat::alerts::posting;
use chat::output::ChatAnswer;
use chat::{Alert, AlertError, Annotation, Person, identity};
use group::service::{Level, StepDownError, Stoppability, VoterCount};
use group::{Name, NameRefusal, Now, SayError};
use history::MessageId;
use overlay::PeerId;
use services::locks::LockCommands;
use services::once::Runs;

use super::Member;
use super::parts::{Departure, Part as _};
use crate::operations::{Handover, Operation, Upgrade, VoterChange};
use crate::output::{Answer, AppAction, Output};

impl Member {
    /// Sends a message to everyone, as [`group::Group::say`] does. If its annotation has the key of a recent message, it sends
    /// nothing and returns that one's id.
    ///
    /// # Errors
    ///
    /// Those of [`group::Group::say`].
    pub fn say(
        &mut self,
        author: PeerId,
        text: String,
        annotation: Option<&Annotation>,
        now: Now,
    ) -> Result<MessageId, SayError> {
        let Some(annotation) = annotation else { return self.group.say(author, text.into(), now) };
        let id = match self.chat().original(annotation) {
            Some(original) => original,
            None => self.group.say(author, annotation.draft(text), now)?,
        };
        // In the same step, so that no crash leaves a message whose file counts as a failed upload.
        self.chat_mut().attach_for(author, id, annotation, now);
        Ok(id)
    }

    /// Takes an alert from its sender, and has it posted here or at another member. [`ChatAnswer::Alert`] follows
    /// within 9 s, and is `Ok` only if the message would survive the death of the member that posted it.
    pub fn deliver_alert(&mut self, request: u64, alert: Alert, now: Now) {
        self.alerts.deliver(request, alert, now.instant);
    }

    /// Posts an alert that `receiver` got from its sender, unless it is a copy. Either way, returns its message.
    ///
    /// # Errors
    ///
    /// See [`AlertError`].
    pub fn post_alert(&mut self, alert: &Alert, receiver: PeerId, now: Now) -> Result<MessageId, AlertError> {
        posting::post(alert, receiver, &self.board.table, self.chat.get_mut(), &mut self.group, now)
    }

    /// Ends an upload, as [`chat::Chat::end_upload`] does, and asks for no more copies of its file.
    pub fn end_upload(&mut self, upload: u64, is_announced: bool, now: Now) {
        self.files.cancel(upload);
        self.chat_mut().end_upload(upload, is_announced, now.instant);
    }

    /// Revokes a guest's token, and takes down their files and waiting messages. Those of an account stay, unless this is
    /// asked `with_files`. [`ChatAnswer::GuestRemoved`] follows.
    pub fn remove_guest(&mut self, request: u64, guest: Person, with_files: bool, now: Now) {
        // A stranger who floods must be gone in one step, but the team still needs a former colleague's runbook.
        if with_files || !self.chat().guests().has_had_account(guest) {
            self.remove_guest_as(request, guest, self.group.name().clone(), now);
        } else {
            let receipt = self.chat_mut().shut_out(guest, now.instant);
            self.outbox
                .push_back(Output::Answer(request, Answer::Chat(ChatAnswer::GuestRemoved { receipt, files: 0 })));
        }
    }

    /// Asks for the admission of a user, as [`group::Group::admit_user`] does. A guest is refused the name of a member with
    /// a data directory, even an [absent one](Self::absent_owner).
    pub fn admit_user(&mut self, user: PeerId, name: Name, now: Now) {
        if identity::is_refused(user, &name, self.chat(), &self.group) {
            return self.outbox.push_back(Output::App(AppAction::User(user, Err(NameRefusal::InUse.into()))));
        }
        self.group.admit_user(user, name, now);
    }

    /// Asks for another name, as [`group::Group::rename`] does, with the same exception.
    pub fn rename(&mut self, request: u64, user: PeerId, name: Name, now: Now) {
        if identity::is_refused(user, &name, self.chat(), &self.group) {
            let refused = Answer::Renamed(Err(NameRefusal::InUse.into()));
            return self.outbox.push_back(Output::Answer(request, refused));
        }
        self.group.rename(request, user, name, now);
    }

    /// Returns the commands about once-keys.
    pub fn runs(&mut self) -> Runs<'_> {
        self.claims.runs(&mut self.group, &mut self.outbox)
    }

    /// Returns the commands about keys and named locks.
    pub fn locks(&mut self) -> LockCommands<'_> {
        LockCommands::new(self.locks.as_mut(), &mut self.group, &mut self.outbox)
    }

    /// Asks for a [`ServiceAction::Guard`](services::output::ServiceAction::Guard) as soon as this member holds the
    /// lease.
    pub fn request_guard(&mut self) {
        self.guards.set_requested(true);
    }

    /// Notes that nobody waits for a guard any longer.
    pub fn cancel_guard(&mut self) {
        self.guards.set_requested(false);
    }

    /// Bars this member from work for a reason that no check shows, or lifts that.
    pub fn set_obstruction(&mut self, reason: Option<String>) {
        self.work.set_obstruction(reason);
    }

    /// Says whether this member is permitted to stop its job. Unless it is, it keeps the lead until it leaves.
    pub fn set_stoppability(&mut self, stoppability: Stoppability, now: Now) {
        self.group.handle_stoppability(stoppability, now);
    }

    /// Leaves this member without work, because its job has ended with success.
    /// [`ServiceAnswer::RerunJob`](services::output::ServiceAnswer::RerunJob) follows once a person names it in a
    /// [step-down](Self::step_down).
    pub fn finish_job(&mut self, request: u64) {
        self.work.finish_job(request);
    }

    /// Like [`group::Group::step_down`], but with fixed voters it prefers an heir that can work. There any member can name the
    /// heir, whose rest then ends.
    ///
    /// # Errors
    ///
    /// Those of [`group::Group::step_down`], or the heir must not work.
    pub fn step_down(&mut self, heir: Option<&str>, now: Now) -> Result<(), StepDownError> {
        self.work.step_down(heir, &mut self.group, &mut self.outbox, now)
    }

    /// Does the same, and waits for the successor. [`Answer::HandedOver`] follows.
    pub fn hand_over(&mut self, request: u64, heir: Option<&str>, now: Now) {
        match self.step_down(heir, now) {
            Ok(()) => self.operations.add(request, Operation::Handover(Handover::new(heir, &self.group))),
            Err(error) => self.outbox.push_back(Output::Answer(request, Answer::HandedOver(Err(error)))),
        }
    }

    /// Raises the group to `goal`, unless it has reached that. [`Answer::Upgraded`] follows.
    pub fn upgrade_to(&mut self, request: u64, goal: Level, now: Now) {
        match Upgrade::begin(goal, &mut self.group, now) {
            Ok(upgrade) => self.operations.add(request, Operation::Upgrade(upgrade)),
            Err(error) => self.outbox.push_back(Output::Answer(request, Answer::Upgraded(Err(error)))),
        }
    }

    /// Changes the number of fixed voters. [`Answer::VotersChanged`] follows.
    pub fn set_voters(&mut self, request: u64, count: VoterCount, now: Now) {
        match VoterChange::begin(count, &mut self.group, now) {
            Ok(change) => self.operations.add(request, Operation::Voters(change)),
            Err(error) => self.outbox.push_back(Output::Answer(request, Answer::VotersChanged(Err(error)))),
        }
    }

    /// Lets a spare take this member's seat, because the member is about to [leave](Self::leave).
    pub fn give_up_seat(&mut self, now: Now) {
        self.group.give_up_seat(now);
    }

    /// Leaves the group, as [`group::Group::leave`] does. The others remember how its work has gone.
    pub fn leave(&mut self, now: Now) {
        self.work.leave(&self.guards, &self.group, &mut self.outbox, now.instant);
        if let Some(locks) = &mut self.locks {
            locks.holds.leave(&mut self.group, &mut self.outbox, now);
        }
        self.claims.leave(now.instant);
        self.claims.poll(&self.work, &mut self.group, &mut self.outbox, now);
        Departure::poll(self, now);
    }

    /// Appends an entry for the state machine once there is a quorum and room.
    /// [`ServiceAction::Submitted`](services::output::ServiceAction::Submitted) follows.
    pub fn submit(&mut self, request: u64, kind: u16, bytes: Bytes, now: Now) {
        self.requests.submit(request, kind, bytes, now.instant);
    }

    /// Drops the unsent writes whose number `is_wanted` rejects, without an answer.
    pub fn retain_writes(&mut self, is_wanted: impl Fn(u64) -> bool) {
        self.requests.retain_writes(is_wanted);
    }

    /// Begins a linearizable read. [`ServiceAction::ReadIndex`](services::output::ServiceAction::ReadIndex) follows.
    pub fn read(&mut self, request: u64, now: Now) {
        self.requests.read(request, &mut self.group, now);
    }
}
