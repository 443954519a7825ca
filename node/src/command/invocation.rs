//! A command with the room for which it is meant, and the ways to carry it out: for the member, a user or a moderator.
//!
//! For example, `{"do":"history","room":"db"}` is [`Command::History`] with the room `db`. Who may run a command does
//! not depend on the room, so the [rules](super::rules) see only the command.

use folkmoot::{AccountError, Node, Person, User};

use super::arguments::PeopleCommand;
use super::author::Author;
use super::reply::Outcome;
use super::rules::Permission;
use super::{Command, failed_disks, members_only, removal, reread, rooms};

/// A command and its room.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Invocation {
    pub(crate) command: Command,
    /// The name of the room, if one was given and the command [takes one](Command::takes_room).
    pub(crate) room: Option<String>,
}

impl From<Command> for Invocation {
    fn from(command: Command) -> Self {
        Self { command, room: None }
    }
}

impl Invocation {
    /// Returns a command as a person means it who has typed it in a room. A reply stays with the message it answers.
    pub(crate) fn typed_in(room: Option<String>, command: Command) -> Self {
        let is_reply = matches!(command, Command::Say { reply_to: Some(_), .. });
        if command.takes_room() && !is_reply { Self { command, room } } else { command.into() }
    }

    /// Carries out the command for the member itself.
    pub(crate) async fn run(self, node: &Node) -> Outcome {
        self.run_for(None, node).await
    }

    /// Carries out the command for a user of this member, if it is permitted.
    pub(crate) async fn run_as(self, user: &User, node: &Node) -> Outcome {
        match self.command.permission() {
            Permission::MembersOnly => Err(members_only(node).await),
            _ => self.run_for(Some(user), node).await,
        }
    }

    /// Carries out a [moderation](Command::is_moderation) for a moderator, who may be a user of another member.
    pub(crate) async fn moderate(self, moderator: Person, node: &Node) -> Outcome {
        let name = node.lobby().guests().moderator(moderator).cloned().ok_or(AccountError::NotModerator)?;
        match self.command {
            Command::Topic(text) => rooms::topic(node, self.room.as_deref(), text, Some(name)).await,
            Command::Room(command) => command.run(node, Some(name)).await,
            Command::Retract { message } => Author::new(node, None, None).take_down(moderator, message).await,
            Command::Remove { name, .. } => removal::remove_as(node, moderator, name).await,
            Command::People(close @ PeopleCommand::SetClosed(true)) => close.run(node).await,
            _ => Err(members_only(node).await),
        }
    }

    /// Carries out a command that a user is permitted, or any for the member itself.
    async fn run_for(self, user: Option<&User>, node: &Node) -> Outcome {
        if self.command.grants_access() {
            reread::reread_secrets().await;
        }
        let outcome = self.command.dispatch(self.room.as_deref(), user, node).await;
        failed_disks::explain(outcome, node).await
    }
}
