//! The commands of the application. This file defines each once: its arguments, its effect, its limits and who
//! may run it.
//!
//! A front end reads the [`Arguments`] in its own form, and shows the [`Outcome`] in its own way.

mod error;
mod fields;
pub(crate) mod json;
pub(crate) mod paging;
pub(crate) mod plain;
pub(crate) mod reply;
pub(crate) mod text;
pub(crate) mod typed;

use std::time::Duration;

pub(crate) use self::error::CommandError;
use self::paging::{MAX_LINES, USUAL_LINES};
pub(crate) use self::reply::{Outcome, Reply};
use crate::cli::links::links;
use crate::cli::qr;
use crate::{
    Delivery, HistoryQuery, Index, MessageId, Name, NameRefusal, Node, PeerId, Proposal, ProposalState, RemoveError,
    RemoveRefusal, Status, User, UserRefusal, VoteError,
};

/// The definition of a command.
pub(crate) struct Definition {
    /// The form of the command.
    pub(crate) form: Form,
    /// For a shell subcommand: the JSON field of each argument, and the line for the help.
    pub(crate) shell: Option<(&'static [&'static str], &'static str)>,
    /// Reads the arguments.
    read: fn(&mut dyn Arguments) -> Result<Command, String>,
}

/// The form of a command, for the help.
pub(crate) struct Form {
    /// The name.
    pub(crate) name: &'static str,
    /// The arguments, as a person names them.
    pub(crate) arguments: &'static str,
    /// The effect, in a few words.
    pub(crate) does: &'static str,
}

const fn define(
    name: &'static str,
    arguments: &'static str,
    does: &'static str,
    read: fn(&mut dyn Arguments) -> Result<Command, String>,
) -> Definition {
    Definition { form: Form { name, arguments, does }, shell: None, read }
}

impl Definition {
    const fn in_shell(self, fields: &'static [&'static str], help: &'static str) -> Self {
        Self { shell: Some((fields, help)), ..self }
    }
}

/// The time for which a one-time invitation is good, unless somebody wants another, in seconds.
pub(crate) const DAY: u64 = 24 * 60 * 60;

/// The longest such time: 30 days.
const MAX_INVITED: u64 = 30 * DAY;

/// All commands.
pub(crate) static COMMANDS: &[Definition] = &[
    define("say", "TEXT", "says a text to everyone", |given| Ok(Command::Say { text: given.text("text")? }))
        .in_shell(&["text"], "Say a text to everyone"),
    define("msg", "NAME TEXT", "private: reaches that member alone", |given| {
        Ok(Command::Msg { to: given.name("to")?, text: given.text("text")? })
    })
    .in_shell(&["to", "text"], "Send a private message"),
    define("nick", "NAME", "asks for another name, which everybody sees", |given| {
        Ok(Command::Nick { name: given.name("name")? })
    }),
    define("members", "", "the leader's list: name, id, address, priority, who leads, how long a member", |_| {
        Ok(Command::Members)
    })
    .in_shell(&[], "List the members"),
    define("leader", "", "who leads, since when, in which epoch, and why that member", |_| Ok(Command::Leader))
        .in_shell(&[], "Show who leads, and why"),
    define("leaders", "", "the last 20 leaders, and why each of them led", |_| Ok(Command::Leaders))
        .in_shell(&[], "Show the last leaders, and why each of them led"),
    define("history", "[N]", "the last N lines (20) with their places and times; · marks one without a place", history)
        .in_shell(&["last"], "Show the last N lines [default: 20]"),
    define("search", "WORDS", "the last 20 lines that have all the words", |given| {
        Ok(Command::Search { words: given.text("words")?, last: lines(given.number("last")?) })
    })
    .in_shell(&["words"], "Show the last 20 lines that have all the words"),
    define("calc", "EXPRESSION", "asks the leader for the value of an expression, such as 2*(3+4)", |given| {
        Ok(Command::Calc { expression: given.text("expression")? })
    }),
    define("propose", "TEXT", "puts a proposal (a joke, a rule, a decision) to all members", |given| {
        Ok(Command::Propose { text: given.text("text")? })
    }),
    define("consent", "N", "consents to proposal number N, which is accepted when all do", |given| {
        Ok(Command::Vote { on: given.proposal("proposal")?, consent: true })
    }),
    define("reject", "N", "rejects proposal number N, for all", |given| {
        Ok(Command::Vote { on: given.proposal("proposal")?, consent: false })
    }),
    define("proposals", "", "open and decided proposals", |_| Ok(Command::Proposals)),
    define("remove", "NAME", "removes a member for good, from everybody", |given| {
        Ok(Command::Remove { name: given.name("name")? })
    })
    .in_shell(&["name"], "Remove a member for good, from everybody"),
    define("allow", "ID", "lets a removed member back in; @status lists them", |given| {
        let id = given.name("id")?;
        let peer = id.parse().map_err(|_| {
            format!("`{}` is not an id: @status lists those of removed members", crate::text::escape(&id))
        })?;
        Ok(Command::Allow { peer })
    })
    .in_shell(&["id"], "Let a removed member back in, by the id that `status` shows"),
    define("invite", "[once]", "prints an invitation, which one newcomer can use within a day", |given| {
        let seconds = given.number("seconds")?.unwrap_or(DAY);
        if !(1..=MAX_INVITED).contains(&seconds) {
            return Err(format!("an invitation lasts for 1 to {MAX_INVITED} seconds, not {seconds}"));
        }
        Ok(Command::Invite { seconds })
    }),
    define("takeover", "NAMES", "goes on without members that are dead", |given| {
        Ok(Command::Takeover { lost: given.names("lost")? })
    }),
    define("status", "", "this member's links, its leader, what is confirmed, whether there is a quorum", |_| {
        Ok(Command::Status)
    })
    .in_shell(&[], "Show its links, its leader, and whether there is a quorum"),
    define("doctor", "", "faults and risks in the group's network, each with its remedy", |_| Ok(Command::Doctor))
        .in_shell(&[], "Check the group's network, and exit with 1 if there are findings"),
    define("web", "", "the link with which others join in a browser, also as a QR code", |_| Ok(Command::Web)),
    define("events", "", "shows what happens from now on", |_| Ok(Command::Events))
        .in_shell(&[], "Show what happens, until the member leaves"),
    define("leave", "", "leaves the group and ends the program", |_| Ok(Command::Leave)),
];

/// The arguments of a command, in the form of a front end: programs name them, and a person types them in their order.
///
/// An error is a sentence for people.
pub(crate) trait Arguments {
    /// Returns the name of a member.
    fn name(&mut self, field: &str) -> Result<String, String>;

    /// Returns the names of members.
    fn names(&mut self, field: &str) -> Result<Vec<String>, String>;

    /// Returns a text, which ends a typed line.
    fn text(&mut self, field: &str) -> Result<String, String>;

    /// Returns a number, or `None` without one.
    fn number(&mut self, field: &str) -> Result<Option<u64>, String>;

    /// Returns a place in the history, or `None` without one.
    fn place(&mut self, field: &str) -> Result<Option<Index>, String>;

    /// Returns the proposal to vote on.
    fn proposal(&mut self, field: &str) -> Result<Motion, String>;
}

/// Reads the command of this name.
///
/// # Errors
///
/// There is no such command, or its arguments are invalid.
pub(crate) fn read(name: &str, given: &mut dyn Arguments) -> Result<Command, String> {
    if let Some(command) = COMMANDS.iter().find(|command| command.form.name == name) {
        return (command.read)(given);
    }
    let names: Vec<_> = COMMANDS.iter().map(|command| command.form.name).collect();
    let (last, others) = names.split_last().expect("there are commands");
    Err(format!("there is no command {name:?}: {} and {last} are known", others.join(", ")))
}

/// Reads the command `history`, which returns the last lines, or those from a place on.
fn history(given: &mut dyn Arguments) -> Result<Command, String> {
    match (given.number("last"), given.place("from")) {
        (last, Ok(None)) => Ok(Command::History(HistoryQuery::Last(lines(last?)))),
        (Ok(None), Ok(Some(from))) => Ok(Command::History(HistoryQuery::From(from, MAX_LINES))),
        (Ok(None), Err(invalid)) => Err(invalid),
        _ => Err("the fields \"last\" and \"from\" exclude each other".into()),
    }
}

/// Returns the number of lines to return, at most [`MAX_LINES`].
fn lines(wanted: Option<u64>) -> usize {
    wanted.map_or(USUAL_LINES, |wanted| usize::try_from(wanted).unwrap_or(usize::MAX).min(MAX_LINES))
}

/// A command with its arguments.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Command {
    Say {
        text: String,
    },
    Msg {
        to: String,
        text: String,
    },
    Nick {
        name: String,
    },
    Members,
    Leader,
    Leaders,
    History(HistoryQuery),
    Search {
        words: String,
        last: usize,
    },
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
    },
    Allow {
        peer: PeerId,
    },
    /// An invitation for one newcomer, who must use it within this time.
    Invite {
        seconds: u64,
    },
    Takeover {
        lost: Vec<String>,
    },
    Status,
    Doctor,
    /// The link to this member's page for others.
    Web,
    /// The events from now on. Most front ends show them anyway.
    Events,
    Leave,
}

/// A proposal to vote on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Motion {
    /// Its id, for programs.
    Id(MessageId),
    /// Its number, for people.
    Number(u64),
}

/// What a command means for a user who takes part through this member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Permission {
    /// It acts in the user's name.
    Personal,
    /// It changes nothing, so the member answers it for anybody.
    Question,
    MembersOnly,
}

impl Command {
    /// Returns who may run the command, and whether it [waits](Self::waits).
    fn rules(&self) -> (Permission, bool) {
        use Permission::{MembersOnly, Personal, Question};
        match self {
            Self::Say { .. } | Self::Leave => (Personal, false),
            Self::Msg { .. } | Self::Nick { .. } | Self::Vote { .. } => (Personal, true),
            Self::Leader | Self::Leaders | Self::Proposals | Self::Status | Self::Web | Self::Events => {
                (Question, false)
            }
            Self::Members | Self::History(_) | Self::Search { .. } | Self::Calc { .. } => (Question, true),
            Self::Invite { .. } | Self::Takeover { .. } | Self::Doctor => (MembersOnly, false),
            Self::Propose { .. } | Self::Remove { .. } | Self::Allow { .. } => (MembersOnly, true),
        }
    }

    pub(crate) fn permission(&self) -> Permission {
        self.rules().0
    }

    /// Returns true if the command asks other members, or the disk. Such commands wait for their replies side by side,
    /// up to a bound.
    pub(crate) fn waits(&self) -> bool {
        self.rules().1
    }

    /// Carries out the command for a user of this member, if it is permitted.
    pub(crate) async fn run_as(self, user: &User, node: &Node) -> Outcome {
        match self {
            Self::Say { text } => Ok(Reply::Said { message: user.say(&text).await? }),
            Self::Msg { to, text } => {
                let Delivery { message, delivered } = user.msg(&to, &text).await?.await?;
                Ok(Reply::Sent { message, delivered, to, text })
            }
            Self::Nick { name } => rename(name, |name| user.rename(name)).await,
            Self::Vote { .. } => Err(VoteError::NotAnElector.into()),
            Self::Leave => Ok(Reply::Leaving),
            question if question.permission() == Permission::Question => question.run(node).await,
            _ => Err(CommandError::Invalid(format!("only members do that: ask {}", node.status().await?.name))),
        }
    }

    /// Returns true if the reply is a page of the history, which may be long.
    pub(crate) fn returns_page(&self) -> bool {
        matches!(self, Self::History(_) | Self::Search { .. })
    }

    /// Carries out the command.
    pub(crate) async fn run(self, node: &Node) -> Outcome {
        Ok(match self {
            Self::Say { text } => Reply::Said { message: node.say(&text).await? },
            Self::Msg { to, text } => {
                let Delivery { message, delivered } = node.msg(&to, &text).await?;
                Reply::Sent { message, delivered, to, text }
            }
            Self::Nick { name } => rename(name, |name| node.rename(name)).await?,
            Self::Members => Reply::Members(node.members().await?),
            Self::Leader => {
                let Status { leader, fence, .. } = node.status().await?;
                Reply::Leader { leader, fence, lease: node.lease().await?.is_some() }
            }
            Self::Leaders => Reply::Leaders { leaders: node.leaders().await? },
            Self::History(query @ HistoryQuery::From(..)) => {
                Reply::History(paging::keep_first(node.history(query).await?))
            }
            Self::History(query) => Reply::History(paging::keep_last(node.history(query).await?)),
            Self::Search { words, last } => {
                Reply::Found(paging::keep_last(node.history(HistoryQuery::Search(words, last)).await?))
            }
            Self::Calc { expression } => Reply::Calculated { value: node.calc(&expression).await? },
            Self::Propose { text } => Reply::Proposed { proposal: node.propose(&text).await? },
            Self::Vote { on: Motion::Id(id), consent } => Reply::Voted { state: node.vote(id, consent).await? },
            Self::Vote { on: Motion::Number(number), consent } => {
                let all = node.proposals().await?;
                let found = all.into_iter().find(|proposal| proposal.number == number);
                match found.ok_or(CommandError::NoProposal(number))? {
                    Proposal { id, state: ProposalState::Open, .. } => {
                        Reply::Voted { state: node.vote(id, consent).await? }
                    }
                    Proposal { state, .. } => Reply::Decided { state, number },
                }
            }
            Self::Proposals => Reply::Proposals { proposals: node.proposals().await? },
            Self::Remove { name } => {
                let wanted = name.parse().map_err(|_| RemoveError::from(RemoveRefusal::Unknown))?;
                let id = node.remove(wanted).await?;
                let is_open = node.status().await?.secrets.is_empty();
                Reply::Removed { id, notice: if is_open { OPEN_GROUP } else { SECRET_KEPT }, name }
            }
            Self::Allow { peer } => {
                node.allow(peer).await?;
                Reply::Allowed { peer }
            }
            Self::Invite { seconds } => {
                Reply::Invited { invitation: node.access().invite_once(Duration::from_secs(seconds))?, seconds }
            }
            Self::Takeover { lost } => {
                node.takeover(lost.clone()).await?;
                Reply::TakenOver { lost }
            }
            Self::Status => Reply::Status {
                group: node.group().to_owned(),
                status: node.status().await?.into(),
                details: Some(node.details().await?),
            },
            Self::Doctor => Reply::Diagnosis { findings: node.diagnose().await? },
            Self::Web => {
                let link = &links().ok_or(CommandError::NoPage)?.users;
                Reply::Web { link, qr: qr::rows(link).unwrap_or_default() }
            }
            Self::Events => Reply::Following {},
            Self::Leave => Reply::Leaving,
        })
    }
}

/// Asks for another name, with the function that does it for the member or for a user.
async fn rename<R>(name: String, rename: impl FnOnce(Name) -> R) -> Outcome
where
    R: Future<Output = Result<(), UserRefusal>>,
{
    let renamed = match name.parse() {
        Ok(name) => rename(name).await,
        Err(invalid) => Err(NameRefusal::Invalid(invalid).into()),
    };
    match renamed {
        Ok(()) => Ok(Reply::Renamed { name }),
        Err(refusal) => Err(CommandError::of_name(name, refusal)),
    }
}

/// The notice about a removed member of a group with a secret.
const SECRET_KEPT: &str = "it still has the group's secret, and can join under another id: change the secret, as \
                           `folkmoot secret --help` says";

/// The notice about a removed member of a group without a secret.
const OPEN_GROUP: &str = "this group has no secret, so anybody can join under another id: `folkmoot secret new` makes \
                          one";

#[cfg(test)]
#[path = "command_tests.rs"]
mod tests;
