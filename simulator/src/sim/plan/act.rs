//! Faults and commands, as data.

use std::time::Duration;

use super::rules::Rule;
use crate::sim::ids::HostId;

/// Something that is done to the world, as data.
#[derive(Clone, PartialEq, Debug)]
pub enum Act {
    /// A process starts on a host where none runs.
    Start(Start),
    /// A process ends without a word: its connections end, its address refuses.
    Crash(Whom),
    /// Its machine loses its power: nothing comes from there any longer.
    PowerOff(Whom),
    /// It crashes, and starts again so much later.
    Restart(Whom, Identity, Duration),
    /// Its machine loses its power, and boots so much later with its disk intact or wiped.
    Reboot(Whom, Identity, Duration),
    /// Its machine gets another IP address.
    Move(Whom),
    /// It is stopped: its timers will be late.
    Pause(Whom),
    /// It goes on.
    Resume(Whom),
    /// The one that was stopped first goes on.
    ResumeAny,
    /// Its owner tells it to leave.
    Leave(Whom),
    /// Its wall clock is set by so many milliseconds.
    JumpClock(Whom, i64),
    /// The link of two breaks, and both ends see it.
    Break(Whom, Whom),
    /// Its owner says a line of so many bytes to everyone.
    Say(Whom, usize),
    /// Its owner says something to whoever has the name of a host.
    Msg(Whom, HostId),
    /// Its owner asks for the members.
    Ask(Whom),
    /// Somebody wants to use its gateway, under one of a few names.
    AdmitUser(Whom, u8),
    /// One of those that use its gateway is gone.
    DropUser(Whom),
    /// One of its users asks for another name: itself, or one of its gateway. Which one, and for which name, follows
    /// from the number.
    Rename(Whom, usize),
    /// One of those that use gateways says a line of so many bytes to everyone; which one follows from the number.
    SayAs(usize, usize),
    /// One of those that use gateways says something to a member alone; which one, and to whom, follows from the
    /// numbers.
    MsgAs(usize, usize),
    /// Its owner says something to one of those that use gateways; to which one follows from the number.
    MsgUser(Whom, usize),
    /// Its disk does nothing for so long.
    HangDisk(Whom, Duration),
    /// Its owner says that whichever voters are missing are dead.
    Takeover(Whom),
    /// A fault rule, which counts from that moment.
    Rule(Rule),
    /// All rules end.
    Heal,
    /// Its owner asks the leader for the value of an expression.
    Calc(Whom),
    /// Its owner asks the leader for what a program does there.
    Request(Whom),
    /// Its owner puts a proposal to all.
    Propose(Whom),
    /// Its owner votes on an open proposal; which one, and how, follows from the number.
    Vote(Whom, usize),
    /// Its owner removes a member, which the number picks.
    Remove(Whom, usize),
    /// Its owner lets the peer back in that was removed last.
    Allow(Whom),
    /// Somebody uses a feature of the chat there. The number picks the message, the guest or the recipient.
    Chat(Whom, Chat, usize),
}

/// A use of the chat's features.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Chat {
    /// A message with one of a few keys, so that some are repeats.
    SayWithKey,
    /// The retraction of one of the latest messages.
    Retract,
    /// A private message that waits while its recipient is away.
    Keep,
    /// A new guest joins by the guest URL.
    Enrol,
    /// The same under the name of a member that is away.
    Squat,
    /// A guest of this member leaves a waiting message, of 64 bytes for each unit of the number.
    KeepAsGuest,
    /// A guest of this member sends a file.
    Upload,
    /// The same as in version 0.1.1, which recorded no owner for the file.
    UploadUnowned,
    /// A guest is removed, with their files and waiting messages.
    RemoveGuest,
    /// So many retractions of messages from long ago, which push the others out of a greeting.
    RetractOld,
    /// A guest presents their token, which may be from another member or revoked.
    Return,
    /// A guest's token is revoked.
    Revoke,
    /// The guest URL is replaced, which revokes all guests.
    ReplaceLink,
}

/// A process to be started.
#[derive(Clone, PartialEq, Debug)]
pub struct Start {
    /// The host at which it runs.
    pub host: HostId,
    /// The hosts through which it joins; it is a founder if there are none.
    pub via: Vec<HostId>,
    /// The higher leads.
    pub priority: u16,
    /// Another name than that of its host.
    pub name: Option<String>,
}

/// The process to which something happens.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Whom {
    /// The process on a host.
    At(HostId),
    /// The process that leads.
    Leader,
    /// One of those that run; which one follows from the number.
    Any(usize),
}

/// The identity of a process that starts again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Identity {
    /// It is the same, in a later run.
    Kept,
    /// It is another, as without a data directory.
    Lost,
}

impl Start {
    /// A process that joins through others, under the name of its host.
    pub fn joining(host: HostId, via: &[HostId]) -> Self {
        Self { host, via: via.to_vec(), priority: 0, name: None }
    }
}
