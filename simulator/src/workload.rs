//! What a host has installed, and how well that works. It outlasts the host's processes.

use std::time::Duration;

use services::work::WorkSetup;

/// The work and the checks of a host with fixed voters.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Workload {
    /// What asks for the lease.
    pub program: Program,
    /// What becomes of the work once it runs.
    pub health: Health,
    /// The result of the host check, if there is one.
    pub host_check: Option<Probe>,
    /// True if a check notices work that hangs.
    pub has_job_check: bool,
    /// False for a plain member, which lacks the group's state machine.
    pub has_state_machine: bool,
    /// True if that machine is the keyspace of `--locks`.
    pub has_keyspace: bool,
    /// True if the member has `--announce`.
    pub announces: bool,
    /// What becomes of its `--notify-person` command, if it has one. This needs no fixed voters.
    pub pager: Option<Probe>,
    /// True for a laptop, which has a disk but must get no seat.
    pub is_observer: bool,
    /// True if the member has `--join-only`.
    pub joins_only: bool,
    /// False if its quota for files is used up.
    pub has_room_for_files: bool,
    /// False if the commands of `run --once` fail to start.
    pub can_start_commands: bool,
}

/// The kinds of work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Program {
    /// Nothing runs, or the program beside the member has died.
    None,
    /// A program that takes guards, and takes the next one a second after a failure.
    Guard,
    /// A job under `--restart on-failure`.
    Job,
    /// A job under `--restart never`, whose failure ends its member.
    ExitingJob,
}

/// What becomes of work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Health {
    /// It succeeds.
    Well,
    /// It fails after this time.
    Fails(Duration),
    /// It never ends, and does nothing.
    Hangs,
}

/// The result of a check.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Probe {
    /// It succeeds.
    Passes,
    /// It fails at once.
    Fails,
    /// It is killed when its time is up.
    Hangs,
}

impl Default for Workload {
    fn default() -> Self {
        let (program, health) = (Program::Guard, Health::Well);
        Self {
            program,
            health,
            host_check: None,
            has_job_check: false,
            has_state_machine: true,
            has_keyspace: false,
            announces: false,
            pager: None,
            is_observer: false,
            joins_only: false,
            has_room_for_files: true,
            can_start_commands: true,
        }
    }
}

impl Workload {
    /// Returns true if its member would start work when its turn came.
    pub fn would_start(&self) -> bool {
        self.program != Program::None && self.host_check.is_none_or(|check| check == Probe::Passes)
    }

    /// Returns true if that work would succeed.
    pub fn would_succeed(&self) -> bool {
        self.would_start() && self.health == Health::Well
    }

    pub(crate) fn setup(&self) -> WorkSetup {
        WorkSetup {
            program: matches!(self.program, Program::Job | Program::ExitingJob).then(|| "job".into()),
            has_host_check: self.host_check.is_some(),
            has_job_check: self.has_job_check,
            ..WorkSetup::default()
        }
    }
}
