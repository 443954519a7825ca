//! The report on the group's work that one member gives to people and their monitoring.
//!
//! Suppose that the group has a job, which only the leader may run. When Ana runs `folkmoot status`, a [`WorkStatus`]
//! tells her that the job runs at host b, and a [`MemberWork`] for each member tells her that a is resting because its
//! job ended with 1.
//!
//! The report is made from the candidacies in which members announce whether they can work. The finer tiers by which
//! they choose a leader are reduced here to four states, and `docs/reference/work.md` describes those.

use std::fmt;
use std::time::Duration;

use group::{Name, Timestamp};
use serde::{Serialize, Serializer};

use super::candidacy::{Activity, Candidacy, Tier};

/// The time without running work after which every member reports that work as *stalled*. An ordinary failover is
/// shorter.
pub const STALL_AFTER: Duration = Duration::from_secs(15);

/// Who does the group's work, or why nobody does.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct WorkStatus {
    /// The member whose job runs, or whose program holds a guard. A new attempt after a failure counts once it has
    /// lasted.
    pub at: Option<Name>,
    /// When the running work began, by the clock of the member that does it.
    #[serde(serialize_with = "text_or_null")]
    pub since: Option<Timestamp>,
    /// True if some member has work, or had some until it failed, finished or became unreachable.
    pub expected: bool,
    /// True if expected work has not run for [`STALL_AFTER`].
    pub stalled: bool,
    /// The whole seconds for which this member has seen no expected work run.
    pub down_s: u64,
    /// Why expected work does not run, or why this member cannot vouch for it: it has not passed its job check yet, or
    /// the leader has not reported its work yet.
    pub why: Option<String>,
    /// True if the work may be running, but this member has been unable to vouch for it for [`STALL_AFTER`].
    pub unproved: bool,
    /// The reachable members that report their state, sorted by name.
    pub members: Vec<MemberWork>,
}

/// One member's part in the work.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct MemberWork {
    /// The member's name.
    pub name: Name,
    /// Whether it may be given the work.
    pub state: WorkState,
    /// What keeps it from working, as a clause such as "its host check fails".
    pub reason: Option<String>,
    /// How often its work has failed, as long as the group has remembered its name.
    pub restarts: u32,
    /// The file name of its job.
    pub program: Option<String>,
    /// True if a person should look at it: it rests, has stopped retrying its work, or is barred by something like its
    /// host check. Merely being unfit, as while it catches up or leaves, does not count.
    #[serde(skip)]
    pub is_faulty: bool,
}

/// Whether a member may be given the work.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum WorkState {
    /// It only votes, because it has neither work nor a host check, or because its job has ended with success.
    Idle,
    /// It has work or a host check, and nothing speaks against it.
    Eligible,
    /// It may not work at present, for example because its host check fails, its disk hangs, it is behind the log, or
    /// it is leaving.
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
    fn from(Candidacy { name, tier, reason, activity, record, program, .. }: &Candidacy) -> Self {
        let state = match tier {
            Tier::Idle => WorkState::Idle,
            Tier::Checked | Tier::Ready => WorkState::Eligible,
            Tier::Barred | Tier::Unfit => WorkState::Barred,
            Tier::Resting | Tier::Due => WorkState::Resting,
        };
        // A member that has failed even after its longest rest is ready, but takes the work from nobody. Unless it is
        // reported, such a broken standby would count as healthy for good. While it makes another attempt it is not
        // reported, because that may show a repair.
        let has_given_up = *tier == Tier::Ready && *activity == Activity::None && record.is_exhausted();
        let is_faulty = has_given_up || matches!(tier, Tier::Barred | Tier::Resting | Tier::Due);
        let restarts = record.restarts;
        Self { name: name.clone(), state, reason: reason.clone(), restarts, program: program.clone(), is_faulty }
    }
}

/// Shows the state with its reason, such as "a is resting: its job ended with 1". The reason is not escaped.
impl fmt::Display for MemberWork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is {}", self.name, self.state.as_str())?;
        if let Some(reason) = &self.reason { write!(f, ": {reason}") } else { Ok(()) }
    }
}

/// Serialises a time in its readable form.
fn text_or_null<S: Serializer>(time: &Option<Timestamp>, serializer: S) -> Result<S::Ok, S::Error> {
    time.map(|time| time.to_string()).serialize(serializer)
}

#[cfg(test)]
mod tests {
    use super::super::candidacy::{Activity, Candidacy, Tier};
    use super::super::record::{Failure, Record};
    use super::{MemberWork, Timestamp};

    #[test]
    fn a_member_that_has_stopped_retrying_is_faulty_until_it_works() {
        let is_faulty = |rests: u8, activity: Activity| {
            let mut record = Record::default();
            (0..rests).for_each(|_| record.fail(Failure::Fatal(String::new())));
            record.is_resting = false;
            let candidacy = Candidacy {
                name: "a".parse().unwrap(),
                run: 1,
                tier: Tier::Ready,
                reason: Some("its work kept failing".into()),
                activity,
                expects_work: true,
                program: None,
                record,
                machine: None,
                is_releasing: false,
            };
            MemberWork::from(&candidacy).is_faulty
        };
        assert!(!is_faulty(6, Activity::None));
        assert!(is_faulty(7, Activity::None));
        assert!(!is_faulty(7, Activity::Running(Timestamp::from_millis(1))));
    }
}
