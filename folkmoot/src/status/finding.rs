//! The faults and risks that `folkmoot doctor` reports, and how much each kind matters.
//!
//! A [`Finding`] is a problem with its remedy, as in "the group depends on b, and would split without it: run a second
//! member that everybody can dial". Its kind lets programs tell findings apart, and decides three things here: where it
//! stands in the list, whether `doctor` fails or only advises, and whether a member also logs it unasked.

mod remedy;

use std::fmt;

use group::Name;
use member::reports::HostFinding;
use serde::{Deserialize, Serialize};

/// A fault or a risk, with its remedy.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Finding {
    /// The kind, for programs.
    pub kind: FindingKind,
    /// The members concerned. Where one of them is at fault, it comes first.
    pub members: Vec<Name>,
    /// What is wrong, for people.
    pub problem: String,
    /// What to do about it.
    pub remedy: &'static str,
}

/// The kinds of findings. Those up to `MixedTimeouts` stand in the order of their seriousness.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum FindingKind {
    /// Too many voters are missing to confirm anything.
    NoQuorum,
    /// A member's machine no longer has the address on which it listens.
    AddressLost,
    /// A link seems to drop large packets only.
    MtuBlackHole,
    /// A member's death would split the group.
    SinglePointOfFailure,
    /// A voter's death would cost the quorum.
    QuorumAtRisk,
    /// Nobody can dial a member.
    Undialable,
    /// Some members cannot dial another.
    CannotDial,
    /// A link often loses or delays packets.
    LossyLink,
    /// A link's round trip is too long to renew a lease in time.
    TimeoutTooShort,
    /// A member's disk is slow or has failed.
    SlowDisk,
    /// Members run different versions.
    MixedVersions,
    /// Members have different timeouts.
    MixedTimeouts,
    /// Work is expected, and has run nowhere for a while.
    WorkStalled,
    /// Work may be running, but has not passed its check for a while, or its leader is too old to report it.
    WorkUnproved,
    /// A member must not work: its host check fails, or its last job cannot be stopped.
    Barred,
    /// A member's work has failed, so that others go first.
    Resting,
    /// Members have different jobs.
    MixedCommands,
    /// This member has used most of a lasting limit.
    NearLimit,
    /// The certificate of this member's page has expired or soon will, or its files cannot be used.
    Certificate,
    /// This member's `--notify` command has failed, so that somebody may not have been paged.
    NotifyFailed,
    /// This member was started with an earlier number of voters, or a sole voter does not list its spares.
    OutdatedVoters,
    /// A change of the number of voters has lost the spares that it needs.
    ResizeStalled,
    /// A member with a data directory lacks `--locks`, or the group lacks the level for them.
    LacksLocks,
    /// A member is far behind the log, or this one lacks the state that the log leads to.
    CatchingUp,
    /// This member's snapshot of the state is damaged or gone.
    DamagedSnapshot,
    /// Messages keep queueing up on a link.
    SlowLink,
    /// Members have confirmed different entries.
    HistoryDiverged,
    /// A member's data directory is damaged, or cannot be checked.
    DamagedStore,
    /// A voter's disk may have lost writes, so it waits for the other voters.
    VoterInDoubt,
    /// This sole voter has lost its guests and hooks to damage.
    LostFacts,
    /// This member has replaced a damaged store, which still takes up space.
    Quarantined,
    /// This member's copy of a shared file was damaged.
    DamagedFile,
    /// A restore has brought back hooks, which may have been revoked after the backup.
    RestoredHooks,
    /// Accounts can no longer sign in, because their guest URL has ended.
    LapsedAccounts,
    /// This member's `--notify-person` command has failed, or its fallback was removed.
    PagingFailed,
    /// The first audit of this member's data directory has not finished, so damage there may still be unknown.
    AuditPending,
    /// This member lacks shared files that have too few copies, as a new host does at first.
    MissingFiles,
    /// A member has messages outside the log, which a host that replaces it would not get.
    StrandedMessages,
    /// The laptops of a saved group chat on while voters are away, and their messages are confirmed later.
    AwaitingVoters,
    /// This laptop lacks files of its saved group that few others hold.
    FilesElsewhere,
    /// This member had writes that a takeover gave up, and has kept them out of the group's history.
    WithheldWrites,
    /// A group that was restored from a backup answers, and none of this member's own voters does.
    LeftBehind,
    /// A restore or a second founding has left two groups in reach of each other, and the other may have a quorum.
    SecondGroup,
    /// Members of another group are in reach and kept out, such as those from before a restore.
    ForeignMembers,
    /// The links of accounts belong to a secret that is still accepted, but no longer in use.
    UnconfirmedAccounts,
    /// An alert that nobody has taken, or `--notify-fallback`, names only people who do not exist.
    UnknownCallee,
    /// The list of open alerts has had no room for some.
    AlertsFull,
    /// A member is still fetching older messages from others.
    HistoryGap,
    /// A member accepts more than one secret, as it should only during a rotation.
    UnfinishedRotation,
    /// With fixed voters, this member lacks shared files that no voter holds, or has refused some that have one copy.
    FilesAtRisk,
    /// This member's small quota has no room for shared files that have too few copies.
    RefusedFiles,
    /// The group has several fixed voters or spares, but only one host pages its accounts.
    SolePager,
    /// The members that page accounts differ in `--notify-repeat` or `--notify-fallback`.
    MixedPaging,
    /// Accounts exist twice, because both sides of a partition, restore or takeover have added or renewed them.
    DuplicateAccounts,
    /// The group has several fixed voters or spares, but only one host in reach has the job.
    SoleWorker,
    /// This member's settings name a job in `FOLKMOOT_JOB`, which it does not run.
    UnusedJob,
    /// A host's clock differs from the others' by a minute or more.
    ClockSkew,
    /// A run of a once-key has failed, was lost or was missed in the last 24 hours.
    FailedRuns,
    /// This member was started as an observer, but is still a voter.
    SeatedObserver,
    /// The group has paged its accounts before, but no host in reach does so any more.
    NoPager,
    /// No member holds a shared file that has not expired.
    LostFiles,
    /// Every member understands a higher level than the group has.
    OutdatedLevel,
    /// A removal among laptops has shut out members that the remover did not know.
    UnconfirmedMembers,
}

impl Finding {
    /// Creates a finding with the usual remedy for its kind.
    #[doc(hidden)]
    pub fn new(kind: FindingKind, members: Vec<Name>, problem: String) -> Self {
        Self { kind, members, problem, remedy: kind.remedy() }
    }

    /// Returns the form in which it travels to another member.
    pub(crate) fn into_text(self) -> HostFinding {
        let Self { kind, problem, remedy, .. } = self;
        HostFinding { kind: kind.to_string(), problem, remedy: remedy.into(), advice: !kind.fails_cluster() }
    }
}

impl FindingKind {
    /// Returns true if nothing is wrong, and the finding only suggests a step.
    ///
    /// Advice does not make `folkmoot doctor` fail, or a script would press for a restart.
    pub fn is_advice(self) -> bool {
        matches!(
            self,
            Self::OutdatedVoters
                | Self::OutdatedLevel
                | Self::SeatedObserver
                | Self::Quarantined
                | Self::AuditPending
                | Self::StrandedMessages
                | Self::AwaitingVoters
                | Self::FilesElsewhere
                | Self::WithheldWrites
                | Self::ForeignMembers
                | Self::UnfinishedRotation
                | Self::UnconfirmedAccounts
                | Self::UnknownCallee
                | Self::FilesAtRisk
                | Self::RefusedFiles
                | Self::SolePager
                | Self::MixedPaging
                | Self::SoleWorker
                | Self::UnusedJob
                | Self::ClockSkew
                | Self::FailedRuns
        )
    }

    /// Returns true if it fails `doctor --cluster`, which operators wait for at the end of a procedure. Two kinds of
    /// advice fail it too, because retiring the next host could lose files, or the old secret would still let people
    /// in.
    #[doc(hidden)]
    pub fn fails_cluster(self) -> bool {
        !self.is_advice() || matches!(self, Self::FilesAtRisk | Self::UnfinishedRotation)
    }

    /// Returns a key that sorts the most serious kinds first: a split history, a lost quorum, damaged data, trouble
    /// with the work, and then the rest in the order of their declaration.
    pub(crate) fn urgency(self) -> impl Ord {
        let is_about_work = (Self::WorkStalled..=Self::MixedCommands).contains(&self);
        let is_about_data = self == Self::DamagedSnapshot || (Self::DamagedStore..=Self::LostFacts).contains(&self);
        let is_split = matches!(self, Self::HistoryDiverged | Self::LeftBehind | Self::SecondGroup);
        // `false` sorts before `true`.
        (!is_split, self != Self::NoQuorum, !is_about_data, !is_about_work, self)
    }
}

impl Finding {
    /// Returns true if the member `me` should warn of this without being asked.
    pub(crate) fn is_warning_for(&self, me: &Name) -> bool {
        match self.kind {
            FindingKind::SinglePointOfFailure
            | FindingKind::WorkStalled
            | FindingKind::MixedCommands
            | FindingKind::OutdatedVoters
            | FindingKind::SeatedObserver
            | FindingKind::ResizeStalled
            | FindingKind::LacksLocks
            | FindingKind::HistoryDiverged
            | FindingKind::DamagedStore
            | FindingKind::VoterInDoubt
            | FindingKind::LostFacts
            | FindingKind::LeftBehind
            | FindingKind::SecondGroup
            | FindingKind::ForeignMembers
            | FindingKind::UnconfirmedMembers
            | FindingKind::NearLimit => true,
            FindingKind::MtuBlackHole | FindingKind::TimeoutTooShort => self.members.contains(me),
            FindingKind::AddressLost | FindingKind::Undialable | FindingKind::Barred => {
                self.members.first() == Some(me)
            }
            _ => false,
        }
    }
}

/// Shows the name that it has in JSON.
impl fmt::Display for FindingKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.problem, self.remedy)
    }
}

/// Joins names with commas.
pub(super) fn list(names: &[Name]) -> String {
    names.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
}
