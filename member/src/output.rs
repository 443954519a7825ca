//! What a member asks of its driver.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;

use chat::{Alert, AlertError, ArchivePage, EditError, Eraser, FileId, Guests, Receipt, Record, RoomList, Update};
use group::extension::Extension;
use group::service::{Duty, Level, Machine, StepDownError, Unready, UpgradeError, VotersError};
use group::{Event, Leader, Lease, Name};
use history::{DisplacedRead, MessageId};
use overlay::PeerId;

use crate::barrier::Barrier;
use crate::call::{Call, OwnCall};
use crate::check::CheckRun;
use crate::file_description::FileDescription;
use crate::lost::{GiveUpError, TakenOver};
use crate::presence::PresenceFile;
use crate::reports::{ClockOffsets, FileCount, HostAnswer, NotStored, PassedOver, Settlement};
use crate::response::{LockError, LockEvent, Response};
use crate::task::Task;
use crate::verdict::{ClaimError, RunList, Verdict};
use crate::whereabouts::Whereabouts;

pub(crate) type Outbox = VecDeque<Output>;

/// An action for the driver. A `u64` in first position is the number that the driver gave to a request.
#[derive(Clone, Debug)]
pub enum Output {
    /// An output of the group that no layer changes.
    Group(group::Output),
    /// A duty of a group with fixed voters.
    Duty(Duty),
    /// A read of displaced messages, to serve after all writes so far: see [`group::Group::handle_displaced`].
    ReadDisplaced(DisplacedRead),
    /// An envelope to send: its receivers, tag and content.
    Send(Vec<PeerId>, u16, Vec<u8>),
    /// A change of the reachable peers, or an envelope that belongs to a transfer or a guest's command.
    Extension(Extension),
    /// Records of the chat to put on the disk, if there is one.
    Store(Vec<Record>),
    /// Messages to erase on the disk, after all writes and records so far. Its files must then lose every earlier
    /// version of the records too. [`Member::handle_erased`](crate::Member::handle_erased) takes the outcome.
    Erase(Eraser),
    /// A file that no message refers to any longer.
    DeleteFile(FileId),
    /// The guests, by which the driver must judge tokens from now on.
    Guests(Arc<Guests>),
    /// News for the application.
    Update(Update),
    /// An event about a retracted or repeated message, which the application must not get.
    Hidden(Event),
    /// An event that waits for the facts of the peers, for a driver that traces. It comes again in another output.
    Held(Event),
    /// Hand this to [`Member::handle_flushed`](crate::Member::handle_flushed) once the disk has passed it.
    Flush(Barrier),
    /// One guard of the lease, for all who [asked](crate::Member::request_guard).
    Guard(Lease),
    /// The new end of all guards, or `None` to end them now. If they have lapsed meanwhile, which their holders may have
    /// seen, leave them so and call [`group::Group::forfeit_lease`].
    ExtendGuards(Option<Instant>),
    /// A person wants this member's [finished job](crate::Member::finish_job) to run again.
    RerunJob(u64),
    /// A check to run: see [`Member::handle_check`](crate::Member::handle_check).
    Check(CheckRun),
    /// The outcome of a [claim](crate::Member::claim).
    Claimed(u64, Result<Verdict, ClaimError>),
    /// The group has confirmed the [end of a run](crate::Member::end_run).
    RunEnded(u64),
    /// The id of a [write's](crate::Member::submit) entry, or `None` if it was never sent.
    Submitted(u64, Option<MessageId>),
    /// The index that the state must reach for a [read](crate::Member::read), or `None` if no quorum answered.
    ReadIndex(u64, Option<u64>),
    /// Work for the state machine or its disk.
    State(Task),
    /// A request to measure the stored log: see [`Member::handle_usage`](crate::Member::handle_usage).
    MeasureLog,
    /// The answer to a [request for the keyspace](crate::Member::ask_keyspace).
    Answered(u64, Result<Response, LockError>),
    /// News of a [named lock](crate::Member::lock).
    Lock(u64, LockEvent),
    /// The group has this state machine, and this member another. It must leave.
    OtherMachine(Machine),
    /// This message carries an alert, or the one that the alert repeats. Only a driver that traces needs to know.
    AlertPosted(MessageId, Box<Alert>),
    /// The answer for the sender of an [alert](crate::Member::deliver_alert).
    AlertAnswered(u64, Result<(), AlertError>),
    /// The verdict on a [change of the voters](crate::Member::set_voters).
    VotersChanged(u64, Result<(), VotersError>),
    /// The verdict on an upgrade.
    Upgraded(u64, Result<Level, UpgradeError>),
    /// The verdict on a [handover](crate::Member::hand_over), with the successor.
    HandedOver(u64, Result<Leader, StepDownError>),
    /// A message to look up in the history: see [`Member::handle_author`](crate::Member::handle_author).
    FindAuthor(u64, MessageId),
    /// A guest is [removed](crate::Member::remove_guest), along with so many files.
    GuestRemoved(u64, Receipt, usize),
    /// Another member has copied so many bytes of a [new file](crate::Member::replicate).
    Replicating(u64, u64),
    /// The copying has ended, and so many members hold that file, this one included.
    Replicated(u64, usize),
    /// A request for the files that the driver holds: see [`Member::handle_files`](crate::Member::handle_files).
    ListFiles,
    /// The question whether it still holds one: see [`Member::handle_file_check`](crate::Member::handle_file_check).
    CheckFile(FileId),
    /// A request to sync the disk, only to [measure](crate::Member::handle_disk) how long that takes.
    ProbeDisk,
    /// A request to verify the saved state: see [`Member::handle_audit`](crate::Member::handle_audit).
    AuditState,
    /// A request to verify this member's copy of a file, and to replace it if it is damaged.
    AuditFile(FileId),
    /// The [list of runs](crate::Member::list_runs).
    Runs(u64, Result<RunList, ClaimError>),
    /// A guest is [placed](crate::Member::place_guest): true if the driver must take them, and false if their home stays.
    Placed(u64, bool),
    /// A request to page an account, and then to call [`Member::handle_paged`](crate::Member::handle_paged).
    Page(Box<Call>),
    /// This pager has given up calls, or has not seen messages that may have had some.
    CallsMissed,
    /// The rooms, by which the driver must read messages from now on.
    Rooms(Arc<RoomList>),
    /// The outcome of an [edit](crate::Member::edit): the correction, and the receipt for what it has replaced.
    Edited(u64, Result<(MessageId, Option<Receipt>), EditError>),
    /// The answer to `Reports::compare_clocks`.
    ClocksCompared(u64, ClockOffsets),
    /// The verdict on giving up voters, which is `Ok` once messages are confirmed again.
    GivenUp(u64, Result<(), GiveUpError>),
    /// The verdict on a request for a takeover (`LostVoters::request_takeover`), which is `Ok` if one has begun.
    TakenOver(u64, Result<TakenOver, GiveUpError>),
    /// This leader has begun a takeover for either command. The driver need not do anything.
    TakeoverBegun,
    /// The new content of this member's presence file.
    WritePresence(Box<PresenceFile>),
    /// A request for the presence files: see [`Member::handle_presence`](crate::Member::handle_presence).
    ReadPresence,
    /// This leader has begun a takeover by itself. The driver need not do anything.
    HealingBegun,
    /// A message with a file to look up: see `FileCopies::handle_description`.
    DescribeFile(MessageId),
    /// A request to take an extra copy of a file, and then to call
    /// `FileCopies::handle_extra_copy`.
    CopyFile(FileId, FileDescription),
    /// The driver's copies of these files count among their three, so none of them may give way as an extra one.
    PinFiles(Vec<FileId>),
    /// A read of the entries after this index, to serve after all writes so far: see
    /// [`Member::handle_stored_log`](crate::Member::handle_stored_log).
    ReadLog(u64),
    /// A read of the newest page within these indexes for a peer, to serve after all writes so far: see
    /// [`Member::handle_archive_read`](crate::Member::handle_archive_read).
    ReadArchive(PeerId, Range<u64>),
    /// Old messages to write after all writes so far, and before any later one. Then call
    /// [`Member::handle_archive_stored`](crate::Member::handle_archive_stored).
    StoreArchive(Box<ArchivePage>),
    /// A message to look up on the disk: see [`Member::handle_found`](crate::Member::handle_found).
    FindMessage(MessageId),
    /// News of a call for the person who runs the member.
    OwnCall(OwnCall),
    /// The verdict on a change (`Changes::settle`).
    Settled(u64, Settlement),
    /// The verdict on a [message](crate::Member::settle_message).
    MessageSettled(u64, Result<(), NotStored>),
    /// The verdict of `Reports::catch_up`.
    CaughtUp(u64, Option<u64>),
    /// The question which of these files the driver lacks: see `FileCopies::handle_lacking`.
    FindLacking(u64, Vec<FileId>),
    /// The number of missing files (`FileCopies::count_missing`), unless the member has not learnt of them yet.
    FilesCounted(u64, Option<FileCount>),
    /// What the other members know of some files (`FileCopies::search`).
    FilesSearched(u64, Box<Whereabouts>),
    /// The verdict on its readiness (`FileCopies::check_readiness`).
    Readiness(u64, Result<(), Unready>),
    /// Another member asks about this host: see `Reports::handle_host_report`.
    ExamineHost,
    /// The answers of the other hosts (`Reports::ask_hosts`).
    HostsAnswered(u64, BTreeMap<Name, HostAnswer>),
    /// The answer to `Reports::explain_lead`.
    LeadExplained(u64, Option<PassedOver>),
}
