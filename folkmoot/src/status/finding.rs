//! The kinds of faults and risks that `doctor` reports, and their remedies.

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
    /// The group could be raised to a higher level.
    OldLevel,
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
    /// A member without `--keep` lacks the beginning of the history, of which another member has more.
    HistoryGap,
    /// A member accepts more than one secret, as it should only during a rotation.
    UnfinishedRotation,
    /// With fixed voters, this member lacks shared files that no voter holds, or has refused some that have one copy.
    FilesAtRisk,
    /// This member's small quota has no room for shared files that have too few copies.
    RefusedFiles,
    /// The group has several fixed voters or spares, but only one host pages its accounts.
    SolePager,
    /// The group has several fixed voters or spares, but only one host keeps its accounts' private messages.
    SoleKeeper,
    /// The members that page accounts differ in `--notify-repeat` or `--notify-fallback`.
    MixedPaging,
    /// The group has fixed voters and accounts, but no host with both a disk and a page for their private messages.
    NoKeeper,
    /// Accounts exist twice, because both sides of a partition, restore or takeover have added or renewed them.
    DuplicateAccounts,
    /// The group has several fixed voters or spares, but only one host in reach has the job.
    SoleWorker,
    /// A host's clock differs from the others' by a minute or more.
    ClockSkew,
    /// A run of a once-key has failed, was lost or was missed in the last 24 hours.
    FailedRuns,
    /// This member was started as an observer, but is still a voter.
    SeatedObserver,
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
    /// Advice does not make `folkmoot doctor` fail, or a script would press for a restart or an irreversible upgrade.
    pub fn is_advice(self) -> bool {
        matches!(
            self,
            Self::OldLevel
                | Self::OutdatedVoters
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
                | Self::SoleKeeper
                | Self::NoKeeper
                | Self::MixedPaging
                | Self::SoleWorker
                | Self::ClockSkew
                | Self::FailedRuns
        )
    }

    /// Returns true if it fails `doctor --cluster`, which operators wait for at the end of a procedure.
    #[doc(hidden)]
    pub fn fails_cluster(self) -> bool {
        !self.is_advice() || matches!(self, Self::FilesAtRisk | Self::SoleKeeper | Self::UnfinishedRotation)
    }

    /// Returns a key that sorts the most serious kinds first.
    pub(crate) fn urgency(self) -> impl Ord {
        let is_about_work = (Self::WorkStalled..=Self::MixedCommands).contains(&self);
        let is_about_data = self == Self::DamagedSnapshot || (Self::DamagedStore..=Self::LostFacts).contains(&self);
        let is_split = matches!(self, Self::HistoryDiverged | Self::LeftBehind | Self::SecondGroup);
        (!is_split, self != Self::NoQuorum, !is_about_data, !is_about_work, self)
    }

    #[doc(hidden)]
    pub fn remedy(self) -> &'static str {
        match self {
            Self::NoQuorum => {
                "bring the missing voters back; if they are gone for good, run `folkmoot takeover` with their names, \
                 which loses the writes that only they had"
            }
            Self::AddressLost => "restart that member with --bind 0.0.0.0, which follows changes of address",
            Self::MtuBlackHole => {
                "lower the tunnel's MTU, clamp the MSS, or set net.ipv4.tcp_mtu_probing=1 on both hosts"
            }
            Self::SinglePointOfFailure => "run a second member that everybody can dial, or connect the hosts by a VPN",
            Self::QuorumAtRisk => "run at least three members on separate hosts, and bring back any that are missing",
            Self::Undialable | Self::CannotDial => {
                "open or forward the TCP port of that address, and check --bind and --advertise of the member there"
            }
            Self::LossyLink => "check the Wi-Fi, VPN or load on both hosts, and raise --timeout if members drop out",
            Self::TimeoutTooShort => {
                "raise --timeout to four round trips; otherwise the leader may fail to renew its lease in time, and \
                 /leader may answer no on every member"
            }
            Self::SlowDisk => {
                "check the free space and the load of that disk, or move the member's --data-dir to a local SSD"
            }
            Self::MixedVersions => "upgrade the older members, one at a time",
            Self::MixedTimeouts => "restart the members one at a time with the same --timeout",
            Self::WorkStalled => {
                "repair or restart a member that has the job or other work; `folkmoot status` shows the state of each \
                 member"
            }
            Self::WorkUnproved => {
                "check the job and its --job-check on the leader; if the leader's version is too old to report on the \
                 job, upgrade it"
            }
            Self::Barred => {
                "repair that host, or raise --check-interval if its check is only slow; the member runs no job until \
                 then, and becomes available again by itself"
            }
            Self::Resting => {
                "repair the job on that member, then run `folkmoot step-down NAME` with its name to move the job \
                 there; without that command, the member takes the job back from a healthy member only a few times"
            }
            Self::MixedCommands => "give all members the same command, or run each job in a --group of its own",
            Self::OldLevel => "run `folkmoot upgrade`, once you no longer need a way back to an earlier version",
            Self::OutdatedVoters => {
                "set that member's --voters to the group's number, and list all voters and spares in its --leader; \
                 this can wait for its next restart"
            }
            Self::ResizeStalled => {
                "start the spares that are lacking, or cancel the change by running `folkmoot voters N` with the \
                 present number of voters"
            }
            Self::LacksLocks => "start or restart those members with --locks, one at a time",
            Self::CatchingUp => {
                "if this lasts, read that member's warnings, give it a faster link, or write less to the group for a \
                 while"
            }
            Self::DamagedSnapshot => {
                "check the member's disk, and do not restart the member until `folkmoot doctor` no longer reports this"
            }
            Self::SlowLink => "check the bandwidth and load of both hosts, or write less",
            Self::HistoryDiverged => {
                "either side may hold acknowledged writes that the other lacks, so run `folkmoot backup` on each side \
                 and choose the side to keep; then stop all members of the other side, and start them with empty data \
                 directories and a remaining member in --leader"
            }
            Self::DamagedStore => {
                "check the member's disk, but do not restart the member yourself: it exits by itself once the other \
                 voters have a quorum without it, and fetches a new copy of the data when it is started again"
            }
            Self::VoterInDoubt => {
                "bring back the missing voters; going on without them by `folkmoot takeover` would lose the writes \
                 that only they have"
            }
            Self::LostFacts => {
                "check the member's disk, set up the guests, accounts, hooks, rooms and topics again, retract again \
                 any message that has reappeared, and then delete that folder"
            }
            Self::MissingFiles => {
                "wait until that member has fetched the files before you retire another host; if this lasts, check its \
                 --file-quota and free disk space"
            }
            Self::FilesAtRisk => {
                "retire no host until that member has copied the files, and raise its --file-quota if this lasts"
            }
            Self::RefusedFiles => "raise that member's --file-quota before you retire a host that holds those files",
            Self::WithheldWrites => {
                "the group does not have those writes, so check the keys and jobs that the member's clients used \
                 around the takeover; restarting that member clears this advice"
            }
            Self::StrandedMessages => {
                "before you retire that host, move its data directory to the new host, or save it with `folkmoot \
                 backup PATH --files DIR`"
            }
            Self::AwaitingVoters => "none is needed; if a laptop is gone for good, run `folkmoot remove NAME --lost`",
            Self::FilesElsewhere => {
                "none is needed; the files can be fetched whenever a laptop that holds them is online"
            }
            Self::LeftBehind | Self::SecondGroup | Self::ForeignMembers => {
                "decide which group should go on, stop the members of the other, and start them with empty data \
                 directories and a member of the remaining group in --leader; if both groups should go on, give each \
                 its own secret"
            }
            Self::HistoryGap => {
                "back up a member that has the older messages before you retire it; to fetch them, start the member \
                 that lacks them with an empty data directory while all others run; if it does not need them, give it \
                 --keep"
            }
            Self::UnfinishedRotation => {
                "finish the change of the secret: run `folkmoot secret promote` on every host, take any step that \
                 `folkmoot doctor` then names for accounts, and only then run `folkmoot secret drop` on every host"
            }
            Self::AuditPending => "run `folkmoot doctor` again in a minute",
            Self::Quarantined => "check the member's disk, and delete that folder once the group is healthy",
            Self::DamagedFile => {
                "check the member's disk; then bring back a member that holds the file, send the file again, or delete \
                 the damaged copy with `folkmoot discard ID`"
            }
            Self::RestoredHooks => {
                "for each hook, run `folkmoot hook confirm NAME` to keep it or `folkmoot hook revoke NAME` to end it; \
                 then test every sender, because hook URLs made after the backup no longer work"
            }
            Self::NearLimit => "make room before it is full",
            Self::Certificate => "put a valid certificate and key at --web-cert and --web-key, which needs no restart",
            Self::LapsedAccounts => {
                "run `folkmoot person remove NAME` for people who have left; then run `folkmoot person confirm --all` \
                 to keep the others' sign-in links, or `folkmoot person renew NAME` to give somebody a new link"
            }
            Self::DuplicateAccounts => {
                "run `folkmoot person renew NAME` for each, which merges both under a new link; if they are different \
                 people, remove one by the id in `folkmoot person list` instead"
            }
            Self::UnconfirmedAccounts => {
                "to keep them signed in, run `folkmoot web close` and `folkmoot person confirm --all` before `folkmoot \
                 secret drop`"
            }
            Self::UnknownCallee => "correct the name where it is configured, or run `folkmoot person add NAME`",
            Self::SolePager => {
                "give another host the same --notify-person, or nobody is paged while the only such host is down"
            }
            Self::SoleKeeper => "give another host a --data-dir, and a --web page that people can reach",
            Self::NoKeeper => "give a host a --data-dir, and a --web page that people can reach",
            Self::MixedPaging => {
                "restart those members with the same value, or the repeat of an alert and the news of its end may page \
                 nobody"
            }
            Self::AlertsFull => {
                "have your monitoring resolve the alerts that are over, or close them with `folkmoot alerts close ID`"
            }
            Self::SeatedObserver => {
                "make sure that a spare is running, which is a member with a data directory and without --observer, and \
                 then restart the observer, which hands its seat over when it stops cleanly"
            }
            Self::SoleWorker => "start the member of another host with the same `run --on-leader` command",
            Self::ClockSkew => {
                "set the clocks right, for example with NTP; if a key of `run --once` contains the date, a wrong clock \
                 runs the command twice, and uses up the key of a later run"
            }
            Self::FailedRuns => {
                "`folkmoot runs` lists the runs that went wrong; check what each has done before you run it again"
            }
            Self::NotifyFailed | Self::PagingFailed => {
                "check the command, and read the chat for the calls that it missed"
            }
        }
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

pub(super) fn list(names: &[Name]) -> String {
    names.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
}
