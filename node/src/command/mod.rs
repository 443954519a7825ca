//! The commands of the application: what each does.
//!
//! [`table`] has their names, arguments and help, and [`rules`] says who may run them.
//!
//! A front end reads the [`Arguments`] in its own form, runs the command as an [`Invocation`], and shows the
//! [`Outcome`] in its own way.
//!
//! So `{"do":"nick","name":"rob"}` from a program and `@nick rob` from a person both become the same [`Command`], and
//! are carried out by the same code. [`Command::dispatch()`] is the one exhaustive match over all commands. It calls
//! the member directly where that is all there is to do, and otherwise the file for the command's subject.

pub(crate) mod ack;
mod aftermath;
mod alert_names;
mod alerts;
mod arguments;
mod author;
pub(crate) mod backup;
pub(crate) mod chosen_name;
pub(crate) mod definition;
pub(crate) mod doctor;
mod error;
pub(crate) mod failed_disks;
mod fields;
mod file_names;
mod files;
mod handles;
mod held;
mod hooks;
mod invocation;
pub(crate) mod json;
pub(crate) mod level_watch;
mod lost;
mod messages;
pub(crate) mod paging;
pub(crate) mod people;
pub(crate) mod plain;
mod removal;
pub(crate) mod reply;
pub(crate) mod reports;
mod requests;
pub(crate) mod reread;
mod rooms;
mod rules;
mod table;
mod takeover;
pub(crate) mod test_page;
pub(crate) mod text;
pub(crate) mod typed;
pub(crate) mod wire;
pub(crate) mod wording;

use std::ops::Range;
use std::path::PathBuf;

use folkmoot::{Level, MessageId, MessageKey, Node, PeerId, Query, Status, Timestamp, User, VoteError};

pub(crate) use self::arguments::level;
pub(crate) use self::arguments::{Arguments, Destination, Motion, RoomCommand, TakeoverRoute, Target};
use self::arguments::{HookCommand, PeopleCommand};
pub(crate) use self::author::Author;
pub(crate) use self::definition::{Form, Handling, Report, Wait};
pub(crate) use self::error::{BadCommand, CommandError};
pub(crate) use self::files::resolve_file;
pub(crate) use self::held::{Held, LockRequest, OnceRequest, Promises, Withdrawal};
pub(crate) use self::invocation::Invocation;
pub(crate) use self::reply::{Outcome, Reply};
pub(crate) use self::rooms::without_oldest;
pub(crate) use self::rules::Permission;
pub(crate) use self::table::{DAY, definitions, read, subcommands};
use crate::display::links::links;

/// A command with its arguments.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Command {
    /// A message to everyone. A reply to a private message is private too.
    Say {
        text: String,
        reply_to: Option<Target>,
        /// With a key, the command is safe to repeat.
        key: Option<MessageKey>,
    },
    /// A private message.
    Msg {
        to: String,
        text: String,
        /// True if it waits while its recipient is away.
        may_wait: bool,
        /// With a key, the command is safe to repeat at the same member.
        key: Option<MessageKey>,
        /// With a key and this time, a message that may wait is safe to repeat at any member.
        written_at: Option<Timestamp>,
    },
    Waiting,
    Retract {
        message: Target,
    },
    Edit {
        message: Target,
        text: String,
    },
    React {
        message: Target,
        with: String,
        is_on: bool,
        key: Option<MessageKey>,
    },
    /// Takes a message, or else the latest alert.
    Ack {
        message: Option<Target>,
        key: Option<MessageKey>,
    },
    Alerts,
    /// Closes the alert whose id begins with these digits.
    CloseAlert(String),
    TakeAlert(String),
    GiveBackAlert(String),
    Room(RoomCommand),
    Send {
        path: PathBuf,
    },
    Fetch {
        /// Its id, or the start of it: see [`resolve_file`].
        file: String,
        output: Destination,
    },
    Files,
    Discard(String),
    Nick {
        name: String,
    },
    Members,
    Leader,
    Leaders,
    StepDown {
        heir: Option<String>,
    },
    Upgrade(Option<Level>),
    Voters(usize),
    Locks,
    Unlock(String),
    /// The runs of a key or a family, or else all.
    Runs(Option<String>),
    Held(Held),
    Streamed(Streamed),
    History {
        query: Query,
        /// A query from an index on begins at the next message of this period.
        period: Option<Range<Timestamp>>,
    },
    Find(MessageId),
    Search(Query),
    /// Sets the topic, or asks for it.
    Topic(Option<String>),
    Hook(HookCommand),
    People(PeopleCommand),
    Calc {
        expression: String,
    },
    Propose {
        text: String,
    },
    Vote {
        on: Motion,
        consent: bool,
    },
    Proposals,
    Remove {
        name: String,
        /// True if even an account's files are to go.
        with_files: bool,
    },
    /// Removes an absent member, and gives up its vote.
    RemoveLost {
        name: String,
    },
    Allow {
        peer: PeerId,
    },
    Invite {
        /// The time within which one newcomer must use it. Without one, it is for anybody who reads it.
        seconds: Option<u64>,
    },
    /// Goes on without voters that are gone for good.
    Takeover {
        lost: Vec<String>,
        route: TakeoverRoute,
    },
    Status {
        /// True if the member first catches up, and also says whether its history is whole.
        is_current: bool,
    },
    Doctor,
    /// The link to this member's page for others.
    Web {
        /// True for another link, which revokes the earlier ones.
        is_new: bool,
    },
    /// The events from now on. Most front ends show them anyway.
    Events,
    Leave,
}

/// A command whose bytes travel on its connection. Only the control socket carries these out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Streamed {
    Upload { name: String, size: u64, room: Option<String> },
    Download { file: String, offset: u64 },
    Backup,
}

impl Command {
    /// Returns a message to everyone that is no reply, and has no key.
    pub(crate) fn say(text: impl Into<String>) -> Self {
        Self::Say { text: text.into(), reply_to: None, key: None }
    }

    async fn dispatch(self, room: Option<&str>, user: Option<&User>, node: &Node) -> Outcome {
        let author = Author::new(node, user, room);
        Ok(match self {
            Self::Say { text, reply_to, key } => author.post(&text, reply_to, key).await?,
            Self::Msg { to, text, may_wait: false, key, .. } => messages::msg(node, user, to, text, key).await?,
            Self::Msg { to, text, may_wait: true, key, written_at } => {
                author.written_at(written_at).keep(to, text, key).await?
            }
            Self::Waiting => author.waiting().await?,
            Self::Retract { message } => author.retract(message).await?,
            Self::Edit { message, text } => author.edit(message, &text).await?,
            Self::React { message, with, is_on, key } => author.react(message, &with, is_on, key).await?,
            Self::Ack { message, key } => author.ack(message, key).await?,
            Self::Alerts => alerts::list(node, room).await?,
            Self::CloseAlert(id) => alerts::close(node, user, &id).await?,
            Self::TakeAlert(id) => alerts::take(node, user, &id).await?,
            Self::GiveBackAlert(id) => alerts::give_back(node, user, &id).await?,
            Self::Nick { name } => requests::rename(node, user, name).await?,
            Self::Vote { .. } if user.is_some() => return Err(VoteError::NotAnElector.into()),
            Self::Send { path } => messages::send(node.speaker().in_room(room), path).await?,
            Self::Fetch { file, output } => files::fetch(node, &file, output).await?,
            Self::Members => reports::members(node).await?,
            Self::Leader => reports::leader(node).await?,
            Self::StepDown { heir } => Reply::SteppedDown { leader: node.step_down(heir.as_deref()).await? },
            Self::Voters(count) => requests::set_voters(node, count).await?,
            Self::Locks => reports::locks(node.locks().await?),
            Self::Unlock(name) => requests::unlock(node, name).await?,
            Self::Runs(filter) => reports::runs(node, filter).await?,
            Self::Upgrade(None) => Reply::Upgraded { level: node.upgrade().await? },
            Self::Upgrade(Some(goal)) => Reply::Upgraded { level: node.upgrade_to(goal).await? },
            Self::Held(_) | Self::Streamed(_) => {
                return Err(CommandError::Invalid("only the control socket takes this command".into()));
            }
            Self::Leaders => Reply::Leaders { leaders: node.leaders().await? },
            Self::History { query, period } => messages::history(node, room, query, period).await?,
            Self::Discard(file) => files::discard(node, &file).await?,
            Self::Files => messages::files(node, room).await?,
            Self::Find(id) => messages::find(node, id).await?,
            Self::Search(query) => messages::search(node, room, query).await?,
            Self::Topic(text) => rooms::topic(node, room, text, None).await?,
            Self::Room(command) => command.run(node, None).await?,
            Self::Hook(command) => command.run(node).await?,
            Self::People(command) => command.run(node).await?,
            Self::Calc { expression } => Reply::Calculated { value: node.calc(&expression).await? },
            Self::Propose { text } => Reply::Proposed { proposal: node.propose(&text).await? },
            Self::Vote { on, consent } => requests::vote(node, on, consent).await?,
            Self::Proposals => Reply::Proposals { proposals: node.proposals().await? },
            Self::Remove { name, with_files } => node.durably(removal::remove(node, name, with_files)).await?,
            Self::RemoveLost { name } => node.durably(lost::remove(node, &name)).await?,
            Self::Allow { peer } => node.durably(node.allow(peer)).await.map(|()| Reply::Allowed { peer })?,
            Self::Invite { seconds } => requests::invite(node, seconds).await?,
            Self::Takeover { lost, route } => takeover::run(node, lost, route).await?,
            Self::Status { is_current: false } => reports::status(node, None).await?,
            Self::Status { is_current: true } => reports::current_status(node).await?,
            Self::Doctor => Reply::Diagnosis(doctor::run(node).await?),
            Self::Web { is_new: false } if links().is_none() => return Err(CommandError::NoPage),
            Self::Web { is_new: false } => people::web(node, node.lobby().link().await?)?,
            Self::Web { is_new: true } => people::new_web(node).await?,
            Self::Events => Reply::Following {},
            Self::Leave => Reply::Leaving,
        })
    }
}

/// Returns the error for a user who asks for what only members may do.
pub(crate) async fn members_only(node: &Node) -> CommandError {
    let refuse = |status: Status| CommandError::Invalid(format!("only members do that: ask {}", status.name));
    node.status().await.map_or_else(CommandError::from, refuse)
}

#[cfg(test)]
mod rules_tests;
#[cfg(test)]
mod tests;
