//! Plays the program around a member: it takes the outputs of the upper layers, and does their tasks in simulated time.
//!
//! The member makes every decision. This file only stands in for threads, files and people.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chat::{Guests, Person};
use group::service::{Progress, RunState};
use services::once::{ClaimError, Verdict};
use services::state::{Outcome, Task};

use super::Driver;
use crate::invariants::services::fold;
use crate::sim::disks::{self, Contents};
use crate::sim::event::Input;
use crate::sim::ids::HostId;
use crate::sim::mutations::Mutation;
use crate::sim::processes::KEEP_ENTRIES;
use crate::sim::state::State;

/// How long the state machine takes for a task, and the disk for a measurement.
const TASK_TIME: Range<Duration> = Duration::ZERO..Duration::from_millis(10);

/// How long a snapshot takes to download.
const DOWNLOAD_TIME: Range<Duration> = Duration::ZERO..Duration::from_secs(3);

/// How long the run of a key takes.
const RUN_TIME: Range<Duration> = Duration::ZERO..Duration::from_secs(2);

impl Driver<'_> {
    /// Tells a process that is not a member yet who answers at the founders' addresses. Returns true if that is news.
    pub(super) fn list_founders(&mut self) -> bool {
        let Some(founders) = self.others.list(self.host()).filter(|_| !self.group().is_member()) else { return false };
        let (me, peering) = (self.process.info.id, &self.process.peering);
        let found = |at: HostId| if at == self.host() { Some(me) } else { peering.found_at(&at.address()) };
        let listed: Vec<_> = founders.iter().map(|at| (at.address(), found(*at))).collect();
        let is_news = self.process.application.listed.replace(listed.clone()).as_ref() != Some(&listed);
        is_news.then(|| self.call(|group, now| group.handle_listed(listed, now))).is_some()
    }

    // The page.

    /// Judges tokens by these guests from now on, and lets go of those who are revoked or have moved.
    pub(super) fn handle_guests(&mut self, guests: Arc<Guests>) {
        let (me, application) = (self.process.info.id, &mut self.process.application);
        let is_gone = |user: &_| guests.get(Person::of(*user)).is_none_or(|guest| guest.home != me);
        let gone: Vec<_> = application.seated.iter().copied().filter(is_gone).collect();
        application.seated.retain(|user| !is_gone(user));
        application.guests = guests;
        for user in gone {
            self.call(|group, now| group.drop_user(user, overlay::Unreachable::Left, now));
        }
    }

    // Keys that run once.

    /// Runs the key of a claim that has won. Some runs are lost, and some never begin.
    pub(super) fn handle_verdict(&mut self, claim: u64, verdict: &Result<Verdict, ClaimError>) {
        let Some(key) = self.process.application.claims.remove(&claim) else { self.fail("answers a claim twice") };
        if let Ok(Verdict::Taken(run)) = verdict {
            let records_beginning = self.group().has_begun(key).is_some();
            let is_true = self.invariants().claims.note_taken(run, records_beginning);
            self.check(is_true);
        }
        if let Ok(Verdict::Won(id)) = *verdict {
            let history = self.group().history().log().history_id();
            let is_first = self.invariants().claims.note_won(history, key, (claim, id));
            self.check(is_first);
            let log = self.process.group().history().log();
            let is_new = self.observer.invariants_mut().claims.note_place(key, claim, log.lineage(), log.decided());
            self.check(is_new);
            self.process.member_mut().runs().begin_run(claim);
            let ends = [None, Some(RunState::Lost), Some(RunState::Finished(claim as u8))];
            let (end, takes) = (ends[usize::from(self.scheduler.random::<u8>()) % 3], self.scheduler.between(RUN_TIME));
            self.input_after(takes, Input::RunEnded(claim, end));
        }
    }

    // The state machine.

    pub(crate) fn stop_state_machine(&mut self) {
        self.process.application.has_stopped = true;
        self.input(Input::Outcome(Outcome::Stopped("simulated".into())));
    }

    pub(super) fn begin_task(&mut self, task: Task) {
        let (takes, input) = match task {
            Task::RefuseReads(_) => return,
            Task::Stage(image) => {
                return self.process.application.state =
                    State { progress: image.progress, hash: 0, keyspace: image.keyspace };
            }
            Task::Sync => return self.submit(disks::Job::Sync(self.group().confirmed())),
            Task::Install(_, offer) if offer.position.has_diverged(self.group().history().log()) => {
                self.fail("state equivalence: it downloads the state of another history")
            }
            Task::Install(peer, offer) => {
                if self.disk().log.decided < offer.position.index() {
                    self.fail("safe saving: it downloads a state that is ahead of the stored log");
                }
                let state = self.disks.contents(peer).map(|disk| disk.saved.clone());
                (DOWNLOAD_TIME, Input::Downloaded(peer, state.filter(|state| state.snapshot() == offer).map(Box::new)))
            }
            task => (TASK_TIME, Input::Task(task)),
        };
        let takes = self.scheduler.between(takes) + self.process.application.task_delay;
        self.input_after(takes, input);
    }

    pub(super) fn finish_task(&mut self, task: Task) -> Outcome {
        match task {
            Task::Read(index) => Outcome::Read(self.disk().read_after(index)),
            Task::FindStart(index) => Outcome::Start(self.disk().snapshot_before(index).map(Progress::at)),
            Task::Apply(excerpt) => {
                let State { progress, hash, .. } = &mut self.process.application.state;
                progress.advance(&excerpt, |entry| *hash = fold(*hash, entry.index.number(), entry.id));
                Outcome::Applied(progress.position())
            }
            Task::Save => {
                let state = self.process.application.state.clone();
                let snapshot = state.snapshot();
                let confirmed = self.disk().log.decided;
                if confirmed < state.index() && !snapshot.position.has_diverged(self.group().history().log()) {
                    self.fail("safe saving: the state is saved ahead of the stored log");
                }
                if !self.mutations.has(&Mutation::UnsavedState) {
                    self.disk().saved = state;
                }
                self.invariants().services.saves += 1;
                Outcome::Saved(snapshot)
            }
            Task::Reset => self.load(State::default()),
            task => self.fail(&format!("cannot do {task:?}")),
        }
    }

    /// Loads a peer's snapshot, unless the peer had replaced it or is out of reach by now.
    pub(super) fn finish_download(&mut self, peer: overlay::PeerId, state: Option<State>) -> Outcome {
        let Some(mut state) = state.filter(|_| self.process.overlay.is_reachable(peer)) else {
            return Outcome::Failed("its transfer broke off".into());
        };
        if self.mutations.has(&Mutation::SkippedGap) {
            state.hash = self.process.application.state.hash;
        }
        self.invariants().services.transfers += 1;
        self.load(state)
    }

    // Retention.

    pub(super) fn begin_measuring(&mut self) {
        let takes = self.scheduler.between(TASK_TIME);
        self.input_after(takes, Input::Measured);
    }

    /// Reports the size of the stored log in entries, and deletes its oldest part if the member agrees.
    pub(super) fn finish_measuring(&mut self) {
        let (now, disk) = (self.now(), self.disk());
        let (used, oldest, saved) = (disk.stored_entries().count() as u64, disk.oldest_part(), disk.saved.index());
        let expired = oldest.filter(|_| used > KEEP_ENTRIES);
        let report = expired.map(|part| (part.index, disk.has_entries(part)));
        if self.process.member_mut().handle_usage(used, report, now)
            && let Some(part) = expired
        {
            let saved = saved.max(self.others.state_origin(self.process) - 1);
            let is_covered = self.invariants().services.note_trim(part.index, saved);
            self.check(is_covered);
            self.submit(disks::Job::Delete(part));
        }
    }

    fn load(&mut self, state: State) -> Outcome {
        self.disk().saved = state.clone();
        self.process.member_mut().handle_keyspace(state.image());
        self.process.application.state = state;
        Outcome::Loaded(self.process.application.state.snapshot())
    }

    fn disk(&mut self) -> &mut Contents {
        self.disks.get_mut(self.process.info.id).expect("a fixed voter has a disk").contents_mut()
    }
}
