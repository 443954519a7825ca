//! The state of the group's work as one member sees it, for people and their monitoring.

use std::fmt;
use std::time::Duration;

use group::{Group, Name, Timestamp};
use serde::{Serialize, Serializer};

use super::candidacy::{Activity, Candidacy, Tier};

/// The time without running work after which every member reports a stall. An ordinary failover is shorter.
pub const STALL_AFTER: Duration = Duration::from_secs(15);

/// The most members whose reasons an explanation lists.
const MAX_REASONS: usize = 7;

/// Who does the group's work, or why nobody does.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct WorkStatus {
    /// The member whose job runs, or whose program holds a guard. A new attempt after a failure counts once it has lasted.
    pub at: Option<Name>,
    /// When that began, by that member's clock.
    #[serde(serialize_with = "text_or_null")]
    pub since: Option<Timestamp>,
    /// True if some member has work, or had some until it failed or became unreachable.
    pub expected: bool,
    /// True if expected work has not run for [`STALL_AFTER`].
    pub stalled: bool,
    /// The whole seconds for which this member has seen no expected work run.
    pub down_s: u64,
    /// The reason for that.
    pub why: Option<String>,
    /// The reachable members that report their state, by name.
    pub members: Vec<MemberWork>,
}

/// One member's part in the work.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct MemberWork {
    /// Its name.
    pub name: Name,
    /// Whether it may be given the work.
    pub state: WorkState,
    /// What keeps it from working, as a clause such as "its host check fails".
    pub reason: Option<String>,
    /// How often its work has failed, as long as the group has remembered its name.
    pub restarts: u32,
    /// The file name of its job.
    pub program: Option<String>,
    /// True if it is barred or resting for a reason that will not pass by itself, unlike catching up or leaving.
    #[serde(skip)]
    pub is_faulty: bool,
}

/// Whether a member may be given the work.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum WorkState {
    /// It has neither work nor a host check, and only votes.
    Idle,
    /// It has work or a host check, and nothing speaks against it.
    Eligible,
    /// Its host check fails, or it is unfit or behind.
    Barred,
    /// Its work has failed, so others go first.
    Resting,
}

impl WorkState {
    /// All states.
    pub const ALL: &[Self] = &[Self::Idle, Self::Eligible, Self::Barred, Self::Resting];

    /// Returns its name, as in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Idle => "idle",
            Self::Eligible => "eligible",
            Self::Barred => "barred",
            Self::Resting => "resting",
        }
    }
}

impl From<&Candidacy> for MemberWork {
    fn from(Candidacy { name, tier, reason, record, program, .. }: &Candidacy) -> Self {
        let state = match tier {
            Tier::Idle => WorkState::Idle,
            Tier::Checked | Tier::Ready => WorkState::Eligible,
            Tier::Barred | Tier::Unfit => WorkState::Barred,
            Tier::Resting | Tier::Due => WorkState::Resting,
        };
        let is_faulty = matches!(tier, Tier::Barred | Tier::Resting | Tier::Due);
        Self {
            name: name.clone(),
            state,
            reason: reason.clone(),
            restarts: record.restarts,
            program: program.clone(),
            is_faulty,
        }
    }
}

/// Shows the state with its reason, such as "a is resting: its job ended with 1". The reason is not escaped.
impl fmt::Display for MemberWork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is {}", self.name, self.state.as_str())?;
        self.reason.iter().try_for_each(|reason| write!(f, ": {reason}"))
    }
}

impl WorkStatus {
    /// `leader` is the leader's candidacy, and `down_for` the time without running work, if any is expected.
    pub(super) fn new<'a>(
        candidacies: impl Iterator<Item = &'a Candidacy>,
        absent: impl Iterator<Item = &'a Name>,
        leader: Option<&Candidacy>,
        down_for: Option<Duration>,
        group: &Group,
    ) -> Self {
        let mut members: Vec<_> = candidacies.map(MemberWork::from).collect();
        members.sort_by(|a, b| a.name.cmp(&b.name));
        let working = leader.and_then(|leader| match leader.activity {
            Activity::Running(since) => Some((leader.name.clone(), since)),
            Activity::Starting(since) if leader.record.failures == 0 => Some((leader.name.clone(), since)),
            Activity::Starting(_) | Activity::None => None,
        });
        let (at, since) = working.unzip();
        Self {
            expected: at.is_some() || down_for.is_some(),
            at,
            since,
            stalled: down_for.is_some_and(|time| STALL_AFTER <= time),
            down_s: down_for.unwrap_or_default().as_secs(),
            why: down_for.map(|_| explain(&members, absent, leader, group)),
            members,
        }
    }
}

fn explain<'a>(
    members: &[MemberWork],
    absent: impl Iterator<Item = &'a Name>,
    candidacy: Option<&Candidacy>,
    group: &Group,
) -> String {
    let leader = match group.leader() {
        _ if !group.has_quorum() => return "there is no quorum".into(),
        None => return "there is no leader".into(),
        Some(leader) => leader,
    };
    let name = &leader.name;
    let of_leader = match candidacy.map(|it| (it.tier, it.reason.is_some(), it.is_releasing)) {
        None if group.is_older(leader.id) => {
            Some(format!("{name} leads, and its version 0.1.1 does not report its work"))
        }
        Some((.., true)) => Some(format!("{name} is handing the lead over")),
        Some((Tier::Ready, false, _)) => Some(format!("{name} leads, and waits for the lease or between two runs")),
        None | Some((Tier::Idle | Tier::Checked, false, _)) => Some(format!("{name} leads and has no work")),
        Some(_) => None,
    };
    let troubled = members.iter().filter(|member| member.reason.is_some()).map(MemberWork::to_string);
    let absent = absent.map(|name| format!("{name} had work and is absent"));
    of_leader.into_iter().chain(troubled).chain(absent).take(MAX_REASONS).collect::<Vec<_>>().join("; ")
}

fn text_or_null<S: Serializer>(time: &Option<Timestamp>, serializer: S) -> Result<S::Ok, S::Error> {
    time.map(|time| time.to_string()).serialize(serializer)
}
