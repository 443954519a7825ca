//! What `doctor` advises for each kind of finding.
//!
//! A remedy is printed after its problem and a colon, so it begins in lower case, and "that member" is the one which
//! the problem names.

use super::FindingKind;

impl FindingKind {
    /// Returns what an operator should usually do about a finding of this kind.
    #[doc(hidden)]
    pub fn remedy(self) -> &'static str {
        match self {
            Self::AddressLost => network::ADDRESS_LOST,
            Self::MtuBlackHole => network::MTU_BLACK_HOLE,
            Self::SinglePointOfFailure => network::SINGLE_POINT_OF_FAILURE,
            Self::Undialable | Self::CannotDial => network::CANNOT_DIAL,
            Self::LossyLink => network::LOSSY_LINK,
            Self::TimeoutTooShort => network::TIMEOUT_TOO_SHORT,
            Self::SlowLink => network::SLOW_LINK,
            Self::MixedTimeouts => network::MIXED_TIMEOUTS,
            Self::NoQuorum => voters::NO_QUORUM,
            Self::QuorumAtRisk => voters::QUORUM_AT_RISK,
            Self::OutdatedVoters => voters::OUTDATED_VOTERS,
            Self::OutdatedLevel => voters::OUTDATED_LEVEL,
            Self::ResizeStalled => voters::RESIZE_STALLED,
            Self::VoterInDoubt => voters::VOTER_IN_DOUBT,
            Self::AwaitingVoters => voters::AWAITING_VOTERS,
            Self::SeatedObserver => voters::SEATED_OBSERVER,
            Self::WorkStalled => work::WORK_STALLED,
            Self::WorkUnproved => work::WORK_UNPROVED,
            Self::Barred => work::BARRED,
            Self::Resting => work::RESTING,
            Self::MixedCommands => work::MIXED_COMMANDS,
            Self::SoleWorker => work::SOLE_WORKER,
            Self::UnusedJob => work::UNUSED_JOB,
            Self::LacksLocks => work::LACKS_LOCKS,
            Self::ClockSkew => work::CLOCK_SKEW,
            Self::FailedRuns => work::FAILED_RUNS,
            Self::SlowDisk => disks::SLOW_DISK,
            Self::DamagedSnapshot => disks::DAMAGED_SNAPSHOT,
            Self::DamagedStore => disks::DAMAGED_STORE,
            Self::LostFacts => disks::LOST_FACTS,
            Self::AuditPending => disks::AUDIT_PENDING,
            Self::Quarantined => disks::QUARANTINED,
            Self::CatchingUp => histories::CATCHING_UP,
            Self::HistoryDiverged => histories::HISTORY_DIVERGED,
            Self::WithheldWrites => histories::WITHHELD_WRITES,
            Self::StrandedMessages => histories::STRANDED_MESSAGES,
            Self::LeftBehind | Self::SecondGroup | Self::ForeignMembers => histories::SECOND_GROUP,
            Self::HistoryGap => histories::HISTORY_GAP,
            Self::MissingFiles => files::MISSING_FILES,
            Self::FilesAtRisk => files::FILES_AT_RISK,
            Self::RefusedFiles => files::REFUSED_FILES,
            Self::FilesElsewhere => files::FILES_ELSEWHERE,
            Self::DamagedFile => files::DAMAGED_FILE,
            Self::LostFiles => files::LOST_FILES,
            Self::LapsedAccounts => people::LAPSED_ACCOUNTS,
            Self::DuplicateAccounts => people::DUPLICATE_ACCOUNTS,
            Self::UnconfirmedAccounts => people::UNCONFIRMED_ACCOUNTS,
            Self::UnconfirmedMembers => people::UNCONFIRMED_MEMBERS,
            Self::UnknownCallee => people::UNKNOWN_CALLEE,
            Self::NoPager => people::NO_PAGER,
            Self::SolePager => people::SOLE_PAGER,
            Self::MixedPaging => people::MIXED_PAGING,
            Self::AlertsFull => people::ALERTS_FULL,
            Self::NotifyFailed | Self::PagingFailed => people::COMMAND_FAILED,
            Self::MixedVersions => upkeep::MIXED_VERSIONS,
            Self::UnfinishedRotation => upkeep::UNFINISHED_ROTATION,
            Self::RestoredHooks => upkeep::RESTORED_HOOKS,
            Self::NearLimit => upkeep::NEAR_LIMIT,
            Self::Certificate => upkeep::CERTIFICATE,
        }
    }
}

/// The remedies for links, addresses and timeouts.
mod network {
    pub(super) const ADDRESS_LOST: &str = "restart that member with --bind 0.0.0.0, which follows changes of address";
    pub(super) const MTU_BLACK_HOLE: &str =
        "lower the tunnel's MTU, clamp the MSS, or set net.ipv4.tcp_mtu_probing=1 on both hosts";
    pub(super) const SINGLE_POINT_OF_FAILURE: &str =
        "run a second member that everybody can dial, or connect the hosts by a VPN";
    pub(super) const CANNOT_DIAL: &str =
        "open or forward the TCP port of that address, and check --bind and --advertise of the member there";
    pub(super) const LOSSY_LINK: &str =
        "check the Wi-Fi, VPN or load on both hosts, and raise --timeout if members drop out";
    pub(super) const TIMEOUT_TOO_SHORT: &str = "\
        raise --timeout to four round trips; otherwise the leader may fail to renew its lease in time, and /leader \
        may answer no on every member";
    pub(super) const SLOW_LINK: &str = "check the bandwidth and load of both hosts, or write less";
    pub(super) const MIXED_TIMEOUTS: &str = "restart the members one at a time with the same --timeout";
}

/// The remedies for voters and their quorum.
mod voters {
    pub(super) const NO_QUORUM: &str = "\
        bring the missing voters back; if they are gone for good, run `folkmoot takeover` with their names, which \
        loses the writes that only they had";
    pub(super) const QUORUM_AT_RISK: &str =
        "run at least three members on separate hosts, and bring back any that are missing";
    pub(super) const OUTDATED_VOTERS: &str = "\
        set that member's --voters to the group's number, and list all voters and spares in its --leader; this can \
        wait for its next restart";
    pub(super) const OUTDATED_LEVEL: &str = "\
        run `folkmoot upgrade --to 4` once you no longer need the way back to version 0.1.6, and have upgraded the \
        members that are away";
    pub(super) const RESIZE_STALLED: &str = "\
        start the spares that are lacking, or cancel the change by running `folkmoot voters N` with the present \
        number of voters";
    pub(super) const VOTER_IN_DOUBT: &str = "\
        bring back the missing voters; going on without them by `folkmoot takeover` would lose the writes that only \
        they have";
    pub(super) const AWAITING_VOTERS: &str =
        "none is needed; if a laptop is gone for good, run `folkmoot remove NAME --lost`";
    pub(super) const SEATED_OBSERVER: &str = "\
        make sure that a spare is running, which is a member with a data directory and without --observer, and then \
        restart the observer, which hands its seat over when it stops cleanly";
}

/// The remedies for jobs, locks and once-keys.
mod work {
    pub(super) const WORK_STALLED: &str =
        "repair or restart a member that has the job or other work; `folkmoot status` shows the state of each member";
    pub(super) const WORK_UNPROVED: &str = "\
        check the job and its --job-check on the leader; if the leader's version is too old to report on the job, \
        upgrade it";
    pub(super) const BARRED: &str = "\
        repair that host, or raise --check-interval if its check is only slow; the member runs no job until then, \
        and becomes available again by itself";
    pub(super) const RESTING: &str = "\
        repair the job on that member, then run `folkmoot step-down NAME` with its name to move the job there; \
        without that command, the member takes the job back from a healthy member only a few times";
    pub(super) const MIXED_COMMANDS: &str =
        "give all members the same command, or run each job in a --group of its own";
    pub(super) const SOLE_WORKER: &str = "start the member of another host with the same `run --on-leader` command";
    pub(super) const UNUSED_JOB: &str = "\
        if this host should run that job, start its member with `folkmoot run --on-leader -- COMMAND`, or enable the \
        unit folkmoot-job@GROUP instead of folkmoot@GROUP; a host that should only vote needs nothing";
    pub(super) const LACKS_LOCKS: &str = "start or restart those members with --locks, one at a time";
    pub(super) const CLOCK_SKEW: &str = "\
        set the clocks right, for example with NTP; if a key of `run --once` contains the date, a wrong clock runs \
        the command twice, and uses up the key of a later run";
    pub(super) const FAILED_RUNS: &str =
        "`folkmoot runs` lists the runs that went wrong; check what each has done before you run it again";
}

/// The remedies for slow and damaged disks.
mod disks {
    pub(super) const SLOW_DISK: &str =
        "check the free space and the load of that disk, or move the member's --data-dir to a local SSD";
    pub(super) const DAMAGED_SNAPSHOT: &str =
        "check the member's disk, and do not restart the member until `folkmoot doctor` no longer reports this";
    pub(super) const DAMAGED_STORE: &str = "\
        check the member's disk, but do not restart the member yourself: it exits by itself once the other voters \
        have a quorum without it, and fetches a new copy of the data when it is started again";
    pub(super) const LOST_FACTS: &str = "\
        check the member's disk, set up the guests, accounts, hooks, rooms and topics again, retract again any \
        message that has reappeared, and then delete that folder";
    pub(super) const AUDIT_PENDING: &str = "run `folkmoot doctor` again in a minute";
    pub(super) const QUARANTINED: &str = "check the member's disk, and delete that folder once the group is healthy";
}

/// The remedies for histories that lag, lack a part or have split.
mod histories {
    pub(super) const CATCHING_UP: &str =
        "if this lasts, read that member's warnings, give it a faster link, or write less to the group for a while";
    pub(super) const HISTORY_DIVERGED: &str = "\
        either side may hold acknowledged writes that the other lacks, so run `folkmoot backup PATH --stale` on each \
        side and choose the side to keep; then stop all members of the other side, and start them with empty data \
        directories and a remaining member in --leader";
    pub(super) const WITHHELD_WRITES: &str = "\
        the group does not have those writes, so check the keys and jobs that the member's clients used around the \
        takeover; restarting that member clears this advice";
    pub(super) const STRANDED_MESSAGES: &str = "\
        before you retire that host, move its data directory to the new host, or save it with `folkmoot backup PATH`";
    pub(super) const SECOND_GROUP: &str = "\
        decide which group should go on, stop the members of the other, and start them with empty data directories \
        and a member of the remaining group in --leader; if both groups should go on, give each its own secret";
    pub(super) const HISTORY_GAP: &str = "\
        keep those members running until it has finished; if it does not need the messages, give it --keep";
}

/// The remedies for shared files.
mod files {
    pub(super) const MISSING_FILES: &str = "\
        wait until that member has fetched the files before you retire another host; if this lasts, check its \
        --file-quota and free disk space";
    pub(super) const FILES_AT_RISK: &str =
        "retire no host until that member has copied the files, and raise its --file-quota if this lasts";
    pub(super) const REFUSED_FILES: &str =
        "raise that member's --file-quota before you retire a host that holds those files";
    pub(super) const FILES_ELSEWHERE: &str =
        "none is needed; the files can be fetched whenever a laptop that holds them is online";
    pub(super) const LOST_FILES: &str = "\
        if a backup, an old data directory or a person still has the file, share it again with `folkmoot send`; if it \
        is gone for good, write it off with `folkmoot discard ID`";
    pub(super) const DAMAGED_FILE: &str = "\
        check the member's disk; then bring back a member that holds the file, send the file again, or delete the \
        damaged copy with `folkmoot discard ID`";
}

/// The remedies for accounts and paging.
mod people {
    pub(super) const LAPSED_ACCOUNTS: &str = "\
        run `folkmoot person remove NAME` for people who have left; then run `folkmoot person confirm --all` to keep \
        the others' sign-in links, or `folkmoot person renew NAME` to give somebody a new link";
    pub(super) const DUPLICATE_ACCOUNTS: &str = "\
        run `folkmoot person renew NAME` for each, which merges both under a new link; if they are different people, \
        remove one by the id in `folkmoot person list` instead";
    pub(super) const UNCONFIRMED_ACCOUNTS: &str = "\
        to keep them signed in, run `folkmoot web close` and `folkmoot person confirm --all` before `folkmoot secret \
        drop`";
    pub(super) const UNCONFIRMED_MEMBERS: &str = "\
        it could be the removed person under another name, so ask its owner whether that is their id; then run \
        `folkmoot allow ID`, or else `folkmoot remove ID`";
    pub(super) const UNKNOWN_CALLEE: &str =
        "correct the name where it is configured, or run `folkmoot person add NAME`";
    pub(super) const NO_PAGER: &str =
        "start a host with --notify-person CMD, or with `--notify-person true` if nobody wants pages any more";
    pub(super) const SOLE_PAGER: &str =
        "give another host the same --notify-person, or nobody is paged while the only such host is down";
    pub(super) const MIXED_PAGING: &str =
        "restart those members with the same value, or the repeat of an alert and the news of its end may page nobody";
    pub(super) const ALERTS_FULL: &str =
        "have your monitoring resolve the alerts that are over, or close them with `folkmoot alerts close ID`";
    pub(super) const COMMAND_FAILED: &str = "check the command, and read the chat for the calls that it missed";
}

/// The remedies for versions, secrets and limits.
mod upkeep {
    pub(super) const MIXED_VERSIONS: &str = "upgrade the older members, one at a time";
    pub(super) const UNFINISHED_ROTATION: &str = "\
        finish the change of the secret: run `folkmoot secret promote` on every host, take any step that `folkmoot \
        doctor` then names for accounts, and only then run `folkmoot secret drop` on every host";
    pub(super) const RESTORED_HOOKS: &str = "\
        for each hook, run `folkmoot hook confirm NAME` to keep it or `folkmoot hook revoke NAME` to end it; then \
        test every sender, because hook URLs made after the backup no longer work";
    pub(super) const NEAR_LIMIT: &str = "make room before it is full";
    pub(super) const CERTIFICATE: &str =
        "put a valid certificate and key at --web-cert and --web-key, which needs no restart";
}
