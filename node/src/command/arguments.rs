//! The trait through which a command reads its arguments from any front end, and the types of those arguments.
//!
//! A program sends `{"do":"msg","to":"bob","text":"hi"}`, and a person types `@msg bob hi`. The command is defined only
//! once: it asks [`Arguments`] for the name `to`, and then for the text `text`. The implementation for JSON looks each
//! up by its field, while that for typed lines takes the next words. So a command must ask in the order in which people
//! type.

use std::fmt::Display;
use std::path::PathBuf;
use std::str::FromStr;

use folkmoot::internal::MessageHandle;
use folkmoot::{Index, Level, MessageId, Name, RoomChange, text};
use group::AwaitedVoter;

/// The arguments of a command, in the form of a front end: programs name them, and a person types them in their order.
///
/// An error is a sentence for people.
pub(crate) trait Arguments {
    /// Returns the name of a member.
    fn name(&mut self, field: &str) -> Result<String, String>;

    /// Returns the name of a member, or `None` without one.
    fn name_if_any(&mut self, field: &str) -> Result<Option<String>, String>;

    /// Returns the names of members.
    fn names(&mut self, field: &str) -> Result<Vec<String>, String>;

    /// Returns a text, which ends a typed line.
    fn text(&mut self, field: &str) -> Result<String, String>;

    /// Returns such a text, or `None` without one.
    fn text_if_any(&mut self, field: &str) -> Result<Option<String>, String>;

    /// Returns a name that a person types after the name of its field, as in `new NAME`, or `None` without one.
    fn keyword(&mut self, field: &str) -> Result<Option<String>, String>;

    /// Returns one or more such names, which end a typed line.
    fn keyword_list(&mut self, field: &str) -> Result<Option<Vec<String>>, String>;

    /// Returns whether a setting is turned on or off, if it is given. A person types its name, or `no-` and its name.
    fn setting(&mut self, field: &str) -> Result<Option<bool>, String>;

    /// Returns the path of a file, which ends a typed line.
    fn path(&mut self, field: &str) -> Result<PathBuf, String>;

    /// Returns a number, or `None` without one.
    fn number(&mut self, field: &str) -> Result<Option<u64>, String>;

    /// Returns an index in the history, or `None` without one.
    fn place(&mut self, field: &str) -> Result<Option<Index>, String>;

    /// Returns the message that the command concerns.
    fn message(&mut self, field: &str) -> Result<Target, String>;

    /// Returns true if a switch is on. A person types its name.
    fn switch(&mut self, field: &str) -> Result<bool, String>;

    /// Returns the one of several switches that is on, if any.
    fn one_of(&mut self, fields: &[&'static str]) -> Result<Option<&'static str>, String>;

    /// Returns an optional text that only programs give.
    fn option(&mut self, field: &str) -> Result<Option<String>, String>;

    /// Returns the proposal to vote on.
    fn proposal(&mut self, field: &str) -> Result<Motion, String>;
}

/// A proposal to vote on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Motion {
    /// Its id, for programs.
    Id(MessageId),
    /// Its number, for people.
    Number(u64),
    /// The only one that is open.
    OnlyOpen,
}

/// A message that a command concerns.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Target {
    /// Its id, for programs.
    Id(MessageId),
    /// Its index, for people.
    Index(Index),
    /// Its handle, which terminals show while it has no index.
    Handle(MessageHandle),
    /// The last one that the person wrote.
    OwnLast,
}

impl FromStr for Target {
    type Err = String;

    fn from_str(given: &str) -> Result<Self, String> {
        let index = || given.trim_start_matches('#').parse().ok().and_then(Index::new).map(Self::Index);
        let handle = || MessageHandle::parse(given).map(Self::Handle);
        given.parse().ok().map(Self::Id).or_else(index).or_else(handle).ok_or_else(|| {
            format!(
                "`{}` is no message: give its id, a number such as #12, or a handle such as %kqxvtr",
                text::quote(given)
            )
        })
    }
}

/// Where a fetched file goes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Destination {
    Path(PathBuf),
    /// Under its own name into this folder. An empty path means the current one.
    Folder(PathBuf),
}

/// How a takeover is carried out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum TakeoverRoute {
    /// This member begins it, and only if it leads. Scripts and programs get that, unless they ask for forwarding.
    AtLeader,
    /// Any member passes it on to the leader, and waits a while for a quorum.
    Forward,
    /// Any member gives up exactly these voters, in place of the names in the command. A person at a terminal has
    /// confirmed them, in a group without fixed voters.
    GiveUp(Vec<AwaitedVoter>),
}

/// What a member does with the group's hooks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum HookCommand {
    List,
    New { name: Name, room: Option<String> },
    Move { name: String, room: String },
    Revoke(String),
    Confirm(String),
}

/// What somebody does with the group's rooms.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum RoomCommand {
    List,
    /// Describes a room. A front end for people writes there from then on.
    Show(String),
    Change(String, RoomChange),
}

/// What a member does about the people who take part in browsers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum PeopleCommand {
    List,
    Add {
        name: String,
        is_moderator: bool,
    },
    Remove(String),
    /// Without `is_moderator`, the role stays.
    Renew {
        name: String,
        is_moderator: Option<bool>,
    },
    /// Keeps the links of these accounts, or of all.
    Confirm(Option<Vec<String>>),
    /// Pages somebody at once.
    Test(String),
    /// Closes the guest URL to newcomers (true), or opens it.
    SetClosed(bool),
}

/// Parses the number of a level that this version understands.
pub(crate) fn level(given: &str) -> Result<Level, String> {
    given.parse().ok().and_then(Level::new).ok_or_else(|| {
        format!("`{}` is not a level that this version knows: choose from 1 to {}", text::quote(given), Level::LATEST)
    })
}

pub(super) fn parse<T: FromStr<Err: Display>>(given: &str, what: &str) -> Result<T, String> {
    given.parse().map_err(|why| format!("`{}` is not {what}: {why}", text::quote(given)))
}
