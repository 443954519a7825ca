//! The composition of a member's layers.
//!
//! The chat and the services are sets of small state machines that all work on one [`Group`]. [`Member`] owns them, and
//! lends each what it needs for a call. When a program drops a guard of the lease, for example, the member tells both
//! the part that judges its work and the one that counts the guards. `parts` puts the parts in order, `polling` runs
//! them, and the other modules have the inputs and commands by subject.

mod alerts;
mod commands;
mod parts;
mod people;
mod polling;
mod private;
mod reports;
mod rooms;
mod storage;
mod takeovers;

use std::collections::{BTreeSet, VecDeque};
use std::time::Instant;

use chat::alerts::Alerts;
use chat::alerts::board::Board;
use chat::backfill::Backfill;
use chat::durability::Durability;
use chat::files::Files;
use chat::identity::{self, Removable};
use chat::layer::{ChatLayer, Edits, Erasure, authors};
use chat::people::own_mail::OwnMail;
use chat::people::{People, Removals};
use chat::{Chat, Reading, SecretTag, holdback};
use group::{Group, Name, Now, Settings};
use history::Ballot;
use overlay::PeerId;
use services::guards::{Guards, LeaseState};
use services::keyspace::{SessionId, Terms};
use services::locks::{LockStatus, Locks};
use services::machine::Choice;
use services::once::{Claims, MissedRun};
use services::state::{Image, Replica, Requests};
use services::work::{CheckRun, Failure, Work, WorkStatus};

use crate::audits::Audits;
use crate::embargo::Embargo;
use crate::healing::Healing;
use crate::incidents::{Incidents, RunCounts};
use crate::inquiries::Inquiries;
use crate::operations::Operations;
use crate::output::Output;
use crate::retention::Retention;
use crate::setup::Setup;
use crate::takeovers::Takeovers;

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
    people: People,
    /// `None` without a disk, because nothing waits for such a member.
    own_mail: Option<OwnMail>,
    peers_with_accounts: BTreeSet<PeerId>,
    work: Work,
    guards: Guards,
    claims: Claims,
    incidents: Incidents,
    requests: Requests,
    replica: Option<Replica>,
    choice: Choice,
    locks: Option<Locks>,
    alerts: Alerts,
    board: Board,
    edits: Edits,
    backfill: Backfill,
    erasure: Erasure,
    operations: Operations,
    takeovers: Takeovers,
    healing: Healing,
    files: Files,
    durability: Durability,
    inquiries: Inquiries,
    audits: Option<Audits>,
    removals: Removals,
    retention: Option<Retention>,
    embargo: Embargo,
    outbox: VecDeque<Output>,
}

impl Member {
    /// Creates a member, which begins to join or found its group.
    pub fn new(settings: Settings, mut setup: Setup, now: Now) -> Self {
        let me = settings.me.id;
        let seed = settings.seed;
        let has_disk = settings.disk.is_some();
        let machine = setup.machine();
        let has_keyspace = setup.keyspace.is_some();
        setup.service.has_keyspace = has_keyspace;
        let files = Files::new(me, has_disk, &setup.chat, seed);
        let claims = Claims::new(seed, &setup.chat.records, &settings.name);
        let mut outbox = VecDeque::new();
        let board = Board::new(&setup.chat.records, settings.disk.as_ref(), setup.chat.pages(), &mut outbox);
        let mut chat = Chat::new(me, setup.chat.records.clone(), now.instant);
        let people = People::new(&settings, &setup.chat, &chat, &mut outbox, now);
        chat.set_file_limits(setup.chat.files);
        authors::restore(setup.authors, &mut chat);
        let work = Work::new(setup.work, seed, machine, setup.service.stopping, now.instant);
        let mut group = Group::with_service(settings, setup.service, now);
        if setup.is_headless {
            group.announce_headless();
        }
        if matches!(setup.chat.reading, Reading::Later | Reading::AtTerminal) {
            group.defer_receipts();
        }
        if let Some(recovered) = setup.recovered {
            group.recover(recovered, now);
        }
        group.remember_members(chat.directory().members_with_disks());
        let replica =
            setup.snapshot.map(|saved| Replica::new(saved, has_keyspace, setup.log_base, seed, &mut group, now));
        Self {
            incidents: Incidents::new(setup.announces, &group, now.instant),
            group,
            chat: ChatLayer::new(chat, setup.chat.reading),
            people,
            own_mail: has_disk.then(OwnMail::default),
            peers_with_accounts: BTreeSet::new(),
            work,
            guards: Guards::default(),
            claims,
            requests: Requests::default(),
            replica,
            choice: Choice::new(machine),
            locks: setup.keyspace.map(|image| Locks::new(image, seed, now.instant)),
            alerts: Alerts::new(seed),
            board,
            edits: Edits::default(),
            backfill: Backfill::new(has_disk.then_some(setup.gaps), setup.keep, seed),
            erasure: Erasure::new(has_disk),
            operations: Operations::default(),
            takeovers: Takeovers::new(seed),
            healing: Healing::new(setup.presence, seed),
            files,
            durability: Durability::new(has_disk, seed),
            inquiries: Inquiries::new(seed),
            audits: (has_disk && setup.audits).then(|| Audits::new(seed, now.instant)),
            removals: Removals::default(),
            retention: setup.keep.map(Retention::new),
            embargo: Embargo::default(),
            outbox,
        }
    }

    /// Does the work that is due, some of it in the next poll. An early call changes nothing.
    pub fn handle_timeout(&mut self, now: Now) {
        if self.group.poll_timeout().is_some_and(|due| due <= now.instant) {
            self.group.handle_timeout(now);
        }
        self.chat_mut().handle_timeout(now);
    }

    /// Takes the secrets that this member accepts, the one in use first. Call it whenever they may have changed.
    pub fn handle_secrets(&mut self, secrets: Vec<SecretTag>, now: Now) {
        self.chat.handle_secrets(secrets, now.instant);
    }

    /// See [`Chat::record_secret`].
    pub fn record_secret(&mut self, secret: SecretTag, replaced: Option<SecretTag>, now: Now) {
        self.chat_mut().record_secret(secret, replaced, now.instant);
    }

    /// Notes that the application has dropped one guard of the lease with this ballot, and whether its work has failed.
    pub fn handle_guard_dropped(&mut self, ballot: Ballot<PeerId>, failure: Option<Failure>, now: Now) {
        let lease = match self.group.lease_for_guards(now.instant) {
            Some((lease, _)) if lease.ballot == ballot => LeaseState::Current,
            _ => LeaseState::Ended,
        };
        self.work.handle_guard_dropped(lease, failure, now.instant);
        self.guards.handle_dropped(ballot, &mut self.group, &mut self.outbox, now);
    }

    /// Takes the result of a [`ServiceAction::Check`](services::output::ServiceAction::Check), with a few words about a
    /// failure, which all members get to see.
    pub fn handle_check(&mut self, run: CheckRun, result: Result<(), String>, now: Now) {
        self.work.handle_check(run, result, now.instant);
    }

    /// Takes the answer to [`ChatAction::FindAuthor`](chat::output::ChatAction::FindAuthor), which is `None` if this
    /// member cannot read that message.
    pub fn handle_author(&mut self, request: u64, author: Option<PeerId>, now: Now) {
        self.removals.handle_author(request, author, self.chat.get_mut(), &mut self.outbox, now.instant);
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

    /// Returns this member's copy of the keyspace, which may be stale.
    pub fn keyspace(&self) -> Option<&Image> {
        self.locks.as_ref().map(Locks::image)
    }

    /// Returns the state of `--locks`, if this member, another one or the group has that.
    pub fn lock_status(&self) -> Option<LockStatus> {
        LockStatus::of(self.keyspace(), &self.work, &self.group)
    }

    /// Returns the handle with which a granted lock can be resumed, and its terms.
    pub fn lock_handle(&self, request: u64) -> Option<(SessionId, &Terms)> {
        self.locks.as_ref()?.holds.granted(request)
    }

    /// Returns the runs that no host has started, as far as this member knows.
    pub fn missed_runs(&self, now: Now) -> Vec<MissedRun> {
        self.claims.misses.list(&self.group, now)
    }

    /// Returns how many of the group's runs have gone wrong since this member started.
    pub fn run_counts(&self) -> RunCounts {
        self.incidents.counts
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

    /// Returns the member that a name or an id means, if a restore has locked it out.
    pub fn locked_out_member(&self, given: &str, now: Now) -> Option<Removable> {
        identity::locked_out_member(given, self.chat(), &self.group, now.instant)
    }

    /// Returns false while this member has just joined or returned, and may not know which messages are retracted.
    pub fn has_facts(&self) -> bool {
        holdback::has_facts(self.chat(), &self.group)
    }
}
