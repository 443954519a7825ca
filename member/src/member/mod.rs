//! The composition of a member's layers, and the order in which they are polled.

use std::time::Instant;

use bytes::Bytes;
use chat::{Alert, AlertError, Annotation, Chat, HookId, KeepError, Kept, SecretTag};
use group::service::{Position, RunKey, RunState, StepDownError};
use group::{Group, Name, NameRefusal, Now, SayError, Settings};
use history::{Ballot, MessageId};
use overlay::PeerId;

use crate::alerts;
use crate::chat_layer::{ChatLayer, Reading};
use crate::claims::Claims;
use crate::guards::Guards;
use crate::holdback;
use crate::identity::{self, Removable};
use crate::locks::{LockError, LockEvent, LockOptions, LockStatus, Locks, Request};
use crate::machine::Choice;
use crate::output::{Outbox, Output};
use crate::retention::Retention;
use crate::setup::Setup;
use crate::state::{Image, Outcome, Replica, Requests, Snapshot};
use crate::work::{CheckRun, Failure, Work, WorkStatus};

/// One member: a [`Group`] with the chat, its work, the lease's guards, claims, replicated state and retention above it.
///
/// # Driving it
///
/// 1. If [`poll_timeout`](Self::poll_timeout) has passed, call [`handle_timeout`](Self::handle_timeout) before any other
///    input. A process that was suspended must doubt its lead before it believes what others sent meanwhile.
/// 2. Pass in what has arrived. Inputs and commands that have no method here go straight to the
///    [group](Self::group_mut) or the [chat](Self::chat_mut).
/// 3. Carry out each [`poll_output`](Self::poll_output) in order, until there is none.
/// 4. Wait for more input, or for the timeout.
#[derive(Clone, Debug)]
pub struct Member {
    group: Group,
    chat: ChatLayer,
    work: Work,
    guards: Guards,
    claims: Claims,
    requests: Requests,
    replica: Option<Replica>,
    choice: Choice,
    locks: Option<Locks>,
    retention: Option<Retention>,
    outbox: Outbox,
}

impl Member {
    /// Creates a member, which begins to join or found its group.
    pub fn new(settings: Settings, mut setup: Setup, now: Now) -> Self {
        let (machine, has_keyspace) = (setup.machine(), setup.keyspace.is_some());
        setup.service.has_keyspace = has_keyspace;
        let (mut chat, seed) = (Chat::new(settings.me.id, setup.records, now.instant), settings.seed);
        chat.set_file_limits(setup.files);
        let work = Work::new(setup.work, seed, machine, setup.service.stopping, now.instant);
        let mut group = Group::with_service(settings, setup.service, now);
        group.enable_extensions();
        if setup.is_headless {
            group.announce_headless();
        }
        if setup.reading == Reading::Later {
            group.defer_receipts();
        }
        if let Some(recovered) = setup.recovered {
            group.recover(recovered, now);
        }
        let replica =
            setup.snapshot.map(|saved| Replica::new(saved, has_keyspace, setup.log_base, seed, &mut group, now));
        let (claims, (guards, requests, outbox)) = (Claims::new(seed), Default::default());
        let retention = setup.keep.map(Retention::new);
        let chat = ChatLayer::new(chat, setup.reading);
        let (choice, locks) = (Choice::new(machine), setup.keyspace.map(|image| Locks::new(image, seed, now.instant)));
        Self { group, chat, work, guards, claims, requests, replica, choice, locks, retention, outbox }
    }

    /// Returns the next thing to do.
    ///
    /// # Polling order
    ///
    /// A step runs only when all before it are idle, and polling starts over after each step that did something.
    ///
    /// 1. **The group, one output at a time.** The chat takes its envelopes and acts first, so a message never overtakes
    ///    its own annotation or retraction. The later steps see a group that has handled all its log's events.
    /// 2. **Older messages** go on once the peers' facts are here, and **waiting messages** go to those who are back.
    /// 3. **Work:** the member judges its fitness, announces it, and steers the lead. One that must not work has given
    ///    up the lease by the next step.
    /// 4. **Guards** follow the lease, before anything that may take long.
    /// 5. **The state machine** gets its next task, and then its reads, writes and **locks** go on.
    /// 6. **Claims** go on, callers get their verdicts, and the news of runs is appended.
    /// 7. **Retention**, the group's duties and its reads of displaced messages, which only ask for the disk.
    pub fn poll_output(&mut self, now: Now) -> Option<Output> {
        while self.outbox.is_empty() && self.step(now) {}
        self.outbox.pop_front()
    }

    /// Returns the next moment at which work is due.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let dues = [
            self.group.poll_timeout(),
            self.chat.poll_timeout(),
            self.work.poll_timeout(),
            self.claims.poll_timeout(),
            self.requests.poll_timeout(),
            self.replica.as_ref().and_then(Replica::poll_timeout),
            self.locks.as_ref().and_then(Locks::poll_timeout),
            self.retention.as_ref().and_then(Retention::poll_timeout),
        ];
        dues.into_iter().flatten().min()
    }

    /// Does the work that is due, some of it in the next poll. An early call changes nothing.
    pub fn handle_timeout(&mut self, now: Now) {
        if self.group.poll_timeout().is_some_and(|due| due <= now.instant) {
            self.group.handle_timeout(now);
        }
        self.chat_mut().handle_timeout(now);
    }

    /// Notes that all writes up to this ticket would survive a crash.
    pub fn handle_written(&mut self, ticket: u64, now: Now) {
        self.group.handle_written(ticket, now);
        if let Some(replica) = &mut self.replica {
            replica.handle_written(ticket);
        }
    }

    /// Takes the outcome of the last [`Output::State`].
    pub fn handle_outcome(&mut self, mut outcome: Outcome, now: Now) {
        let Self { group, replica: Some(replica), locks, outbox, .. } = self else { return };
        let Some(locks) = locks else { return replica.handle_outcome(outcome, group, outbox, now) };
        locks.handle_outcome(&mut outcome, group);
        let mut tasks = Outbox::new();
        replica.handle_outcome(outcome, group, &mut tasks, now);
        locks.run_tasks(tasks, replica, group, outbox, now);
    }

    /// Returns the snapshot of the state that the disk should have.
    pub fn saved_state(&self) -> Option<Snapshot> {
        self.replica.as_ref().map(Replica::saved)
    }

    /// Takes the position of the intact snapshot that was `found` on disk after [`saved_state`](Self::saved_state) had
    /// returned `expected`. Returns true if that one is damaged or gone, in which case the state is saved again.
    pub fn handle_audit(&mut self, expected: Snapshot, found: Option<Position>) -> bool {
        self.replica.as_mut().is_some_and(|replica| replica.handle_audit(expected, found))
    }

    /// Takes the keyspace that the driver has loaded, just before the [`Outcome::Loaded`].
    pub fn handle_keyspace(&mut self, image: Image) {
        if let Some(locks) = &mut self.locks {
            locks.load(image);
        }
    }

    /// Takes the answer to [`Output::MeasureLog`]: the bytes `used`, and the part of the log that is beyond the limit,
    /// as its last index and whether it has entries of the application.
    ///
    /// Returns true if the driver must delete that part, and then call [`handle_deleted`](Self::handle_deleted).
    pub fn handle_usage(&mut self, used: u64, expired: Option<(u64, bool)>, now: Now) -> bool {
        let Self { group, replica, locks, retention: Some(retention), .. } = self else { return false };
        // A saved keyspace holds nothing of the application's entries, so it cannot replace them.
        let is_covered = locks.is_none() || expired.is_none_or(|(_, has_entries)| !has_entries);
        retention.handle_usage(used, expired, group, replica.as_mut().filter(|_| is_covered), now)
    }

    /// Notes that the expired part of the log is deleted, or that this has failed.
    pub fn handle_deleted(&mut self, is_deleted: bool, now: Now) {
        if let Some(retention) = &mut self.retention {
            retention.schedule(is_deleted, now.instant);
        }
    }

    /// Takes the secrets that this member accepts, the one in use first. Call it whenever they may have changed.
    pub fn handle_secrets(&mut self, secrets: Vec<SecretTag>, now: Now) {
        self.chat.handle_secrets(secrets, now.instant);
    }

    /// Sends a message to everyone, as [`Group::say`] does. If its annotation has the key of a recent message, it sends
    /// nothing and returns that one's id.
    ///
    /// # Errors
    ///
    /// Those of [`Group::say`].
    pub fn say(
        &mut self,
        author: PeerId,
        text: String,
        annotation: Option<&Annotation>,
        now: Now,
    ) -> Result<MessageId, SayError> {
        let Some(annotation) = annotation else { return self.group.say(author, text, now) };
        let id = match self.chat().original(annotation) {
            Some(original) => original,
            None => self.group.say_annotated(author, text, (Annotation::TAG, &annotation.encode()), now)?,
        };
        // In the same step, so that no crash leaves a message whose file counts as a failed upload.
        self.chat_mut().attach_for(author, id, annotation, now);
        Ok(id)
    }

    /// Posts an alert that `receiver` got from its sender, unless it is a copy. Either way, returns its message.
    ///
    /// # Errors
    ///
    /// See [`AlertError`].
    pub fn post_alert(&mut self, alert: &Alert, receiver: PeerId, now: Now) -> Result<MessageId, AlertError> {
        alerts::post(alert, receiver, self.chat.get_mut(), &mut self.group, now)
    }

    /// Asks for the admission of a user, as [`Group::admit_user`] does. A guest is refused the name of a member with
    /// a data directory, even an [absent one](Self::absent_owner).
    pub fn admit_user(&mut self, user: PeerId, name: Name, now: Now) {
        if identity::is_refused(user, &name, self.chat(), &self.group) {
            return self.outbox.push_back(Output::Group(group::Output::User(user, Err(NameRefusal::InUse.into()))));
        }
        self.group.admit_user(user, name, now);
    }

    /// Asks for another name, as [`Group::rename`] does, with the same exception.
    pub fn rename(&mut self, request: u64, user: PeerId, name: Name, now: Now) {
        if identity::is_refused(user, &name, self.chat(), &self.group) {
            let refused = group::Output::Renamed(request, Err(NameRefusal::InUse.into()));
            return self.outbox.push_back(Output::Group(refused));
        }
        self.group.rename(request, user, name, now);
    }

    /// Sends a private message that waits here for as long as its recipient is away.
    ///
    /// # Errors
    ///
    /// See [`KeepError`].
    pub fn keep(&mut self, author: PeerId, to: &str, text: String, now: Now) -> Result<Kept, KeepError> {
        let id = self.group.next_private_id();
        self.chat_mut().keep(id, author, to, text, now)
    }

    /// Asks for an [`Output::Guard`] as soon as this member holds the lease.
    pub fn request_guard(&mut self) {
        self.guards.set_requested(true);
    }

    /// Notes that nobody waits for a guard any longer.
    pub fn cancel_guard(&mut self) {
        self.guards.set_requested(false);
    }

    /// Notes that the application has dropped one guard of the lease with this ballot, and whether its work has failed.
    pub fn handle_guard_dropped(&mut self, ballot: Ballot<PeerId>, failure: Option<Failure>, now: Now) {
        let is_current = self.group.lease_for_guards(now.instant).is_some_and(|(lease, _)| lease.ballot == ballot);
        self.work.handle_guard_dropped(is_current, failure, now.instant);
        self.guards.handle_dropped(ballot, &mut self.group, &mut self.outbox, now);
    }

    /// Takes the result of an [`Output::Check`], with a few words about a failure, which all members get to see.
    pub fn handle_check(&mut self, run: CheckRun, result: Result<(), String>, now: Now) {
        self.work.handle_check(run, result, now.instant);
    }

    /// Bars this member from work for a reason that no check shows, or lifts that.
    pub fn set_obstruction(&mut self, reason: Option<String>) {
        self.work.set_obstruction(reason);
    }

    /// Like [`Group::step_down`], but with fixed voters it prefers an heir that can work. There any member can name the
    /// heir, whose rest then ends.
    ///
    /// # Errors
    ///
    /// Those of [`Group::step_down`], or the heir must not work.
    pub fn step_down(&mut self, heir: Option<&str>, now: Now) -> Result<(), StepDownError> {
        self.work.step_down(heir, &mut self.group, &mut self.outbox, now)
    }

    /// Leaves the group, as [`Group::leave`] does. The others remember how its work has gone.
    pub fn leave(&mut self, now: Now) {
        self.work.leave(&self.guards, &self.group, &mut self.outbox, now.instant);
        if let Some(locks) = &mut self.locks {
            locks.holds.leave(&mut self.group, &mut self.outbox, now);
        }
        self.group.leave(now);
    }

    /// Claims a key. [`Output::Claimed`] follows within the [`confirm_timeout`](crate::confirm_timeout).
    pub fn claim(&mut self, request: u64, key: RunKey, now: Now) {
        if let Err(error) = self.claims.claim(request, key, &self.group, now.instant) {
            self.outbox.push_back(Output::Claimed(request, Err(error)));
        }
    }

    /// Records that the caller of a claim knows that it has won. Later claims of the key wait for this.
    pub fn begin_run(&mut self, claim: u64) {
        self.claims.begin(claim, &self.group);
    }

    /// Like [`end_run`](Self::end_run), for the [winning](crate::Verdict::Won) claim of an earlier run of this member.
    pub fn end_earlier_run(&mut self, claim: (RunKey, MessageId), state: RunState, request: u64) {
        self.claims.report_end(claim, Some(state), Some(request));
    }

    /// Records how the run of a claim has ended; without a state it never began, and the key is free again. If there is a
    /// `request`, [`Output::RunEnded`] follows. Nothing happens to a claim that has failed or has ended already.
    pub fn end_run(&mut self, claim: u64, state: Option<RunState>, request: Option<u64>) {
        self.claims.end(claim, state, request);
    }

    /// Appends an entry for the state machine once there is a quorum and room. [`Output::Submitted`] follows.
    pub fn submit(&mut self, request: u64, kind: u16, bytes: Bytes, now: Now) {
        self.requests.submit(request, kind, bytes, now.instant);
    }

    /// Drops the unsent writes whose number `is_wanted` rejects, without an answer.
    pub fn retain_writes(&mut self, is_wanted: impl Fn(u64) -> bool) {
        self.requests.retain_writes(is_wanted);
    }

    /// Begins a linearizable read. [`Output::ReadIndex`] follows.
    pub fn read(&mut self, request: u64, now: Now) {
        self.requests.read(request, &mut self.group, now);
    }

    /// Begins a request for the keyspace. [`Output::Answered`] follows.
    pub fn ask_keyspace(&mut self, number: u64, request: Request, now: Now) {
        let locks = self.locks.as_mut().ok_or(LockError::Disabled);
        if let Err(error) = locks.and_then(|locks| locks.ask(number, request, &mut self.group, now)) {
            self.outbox.push_back(Output::Answered(number, Err(error)));
        }
    }

    /// Asks for a named lock, of which [`Output::Lock`] tells from now on.
    pub fn lock(&mut self, request: u64, name: &str, options: LockOptions, now: Now) {
        let (locks, terms) =
            (self.locks.as_mut().ok_or(LockError::Disabled), options.terms(name, self.group.name().as_str()));
        if let Err(error) = locks.and_then(|locks| locks.holds.add(request, terms?, options.waits, now.instant)) {
            self.outbox.push_back(Output::Lock(request, LockEvent::Failed(error)));
        }
    }

    /// Releases a named lock, or stops waiting for it. Unless its work `has_stopped`, it is left to expire.
    pub fn unlock(&mut self, request: u64, has_stopped: bool, now: Now) {
        match &mut self.locks {
            Some(locks) if has_stopped => locks.holds.release(request, &mut self.outbox, now.instant),
            Some(locks) => locks.holds.abandon(request),
            None => {}
        }
    }

    /// Returns the group, for its inputs and commands. Only the member may poll it.
    pub fn group_mut(&mut self) -> &mut Group {
        &mut self.group
    }

    /// Returns the chat, for its commands. Only the member may poll it.
    pub fn chat_mut(&mut self) -> &mut Chat {
        self.chat.get_mut()
    }

    /// Returns the group.
    pub fn group(&self) -> &Group {
        &self.group
    }

    /// Returns who does the group's work, or why nobody does.
    pub fn work(&self, now: Instant) -> WorkStatus {
        self.work.status(&self.group, now)
    }

    /// Returns true while the leader, here or elsewhere, waits for its work to stop before it hands over.
    pub fn is_leader_releasing(&self) -> bool {
        self.work.is_leader_releasing(&self.group)
    }

    /// Returns this member's copy of the keyspace, which may be stale.
    pub fn keyspace(&self) -> Option<&Image> {
        self.locks.as_ref().map(Locks::image)
    }

    /// Returns the state of `--locks`, if this member, another one or the group has that.
    pub fn lock_status(&self) -> Option<LockStatus> {
        LockStatus::of(self.keyspace(), &self.work, &self.group)
    }

    /// Returns the chat.
    pub fn chat(&self) -> &Chat {
        self.chat.get()
    }

    /// Returns the member with a data directory to which a name belongs, if it is away and not removed.
    pub fn absent_owner(&self, name: &Name) -> Option<PeerId> {
        identity::absent_owner(name, self.chat(), &self.group)
    }

    /// Returns whom a name or an id means in a removal. A name means its present holder, or else its absent
    /// owner, or else the guest who had it last.
    pub fn whom_to_remove(&self, given: &str) -> Option<Removable> {
        identity::whom_to_remove(given, self.chat(), &self.group)
    }

    /// Returns the members to ask for [posting](Self::post_alert) a hook's alert, in order. The last is this member. All who
    /// reach each other begin with the same one, which therefore recognises copies.
    ///
    /// # Errors
    ///
    /// This member does not know the hook.
    pub fn alert_posters(&self, hook: HookId) -> Result<Vec<PeerId>, AlertError> {
        alerts::posters(hook, self.chat(), &self.group)
    }

    /// Returns the reachable members that take alerts from senders, each with the URL of its page.
    pub fn alert_receivers(&self) -> Vec<(PeerId, String)> {
        alerts::receivers(self.chat(), &self.group)
    }

    /// Returns false while this member has just joined or returned, and may not know which messages are retracted.
    pub fn has_facts(&self) -> bool {
        holdback::has_facts(self.chat(), &self.group)
    }

    /// Runs the first step of the polling order that has work. Returns true if another step may have some by now.
    fn step(&mut self, now: Now) -> bool {
        let Self { group, chat, work, guards, claims, requests, replica, choice, locks, retention, outbox } = self;
        choice.refuse_other(work, group, outbox);
        let output = group.poll_output();
        while let Some(extension) = group.poll_extension() {
            let is_taken = work.handle_extension(&extension, outbox, now.instant)
                || claims.handle_extension(&extension, outbox, now)
                || replica.as_mut().is_some_and(|replica| replica.handle_extension(&extension))
                || locks.as_mut().is_some_and(|locks| locks.handle_extension(&extension));
            if !is_taken {
                chat.handle_extension(extension, group, outbox, now);
            }
        }
        chat.drain_actions(outbox);
        if let Some(output) = output {
            match (&output, replica, retention) {
                (group::Output::Write(write), Some(replica), _) => replica.handle_write(write.ticket),
                (group::Output::Admitted(_), _, Some(retention)) => retention.schedule(true, now.instant),
                _ => {}
            }
            chat.handle_output(output, group, outbox, now);
            return true;
        }
        work.is_loading = locks.as_mut().is_some_and(|locks| locks.is_loading(group, now.instant));
        let has_worked = !outbox.is_empty()
            || chat.poll(group, outbox, now)
            || work.poll(guards, group, outbox, now)
            || guards.poll(group, outbox, now)
            || choice.poll(work, group, now)
            || replica.as_mut().is_some_and(|replica| match locks {
                Some(locks) => locks.poll(replica, work, group, outbox, now),
                None => replica.poll(group, outbox, now),
            })
            || requests.poll(group, outbox, now)
            || claims.poll(group, outbox, now);
        if !has_worked {
            let output = None
                .or_else(|| retention.as_mut()?.poll(now.instant).then_some(Output::MeasureLog))
                .or_else(|| group.poll_duty().map(Output::Duty))
                .or_else(|| group.poll_displaced().map(Output::ReadDisplaced));
            outbox.extend(output);
        }
        has_worked
    }
}
