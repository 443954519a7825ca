//! The commands of the application: what each does, and who may run it. [`table`] has their names and arguments.
//!
//! A front end reads the [`Arguments`] in its own form, and shows the [`Outcome`] in its own way.

mod arguments;
pub(crate) mod backup;
mod error;
mod fields;
mod hooks;
pub(crate) mod json;
mod messages;
pub(crate) mod paging;
pub(crate) mod plain;
mod removal;
pub(crate) mod reply;
pub(crate) mod reports;
mod table;
pub(crate) mod text;
pub(crate) mod typed;
pub(crate) mod wire;

use std::path::PathBuf;
use std::time::Duration;

use folkmoot::{
    Delivery, FileId, Index, LockOptions, MessageId, MessageKey, Name, NameRefusal, Node, PeerId, Proposal,
    ProposalState, Query, RunKey, Status, Timestamp, Token, User, UserRefusal, VoteError,
};

use self::arguments::HookCommand;
pub(crate) use self::arguments::{Arguments, Motion, Target};
pub(crate) use self::error::{BadCommand, CommandError};
use self::fields::Tagged;
pub(crate) use self::reply::{Outcome, Reply};
pub(crate) use self::table::{COMMANDS, DAY, Definition, Form, Handling, Report, Wait, read};
use crate::display::links::links;
use crate::display::qr;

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
    /// A message to everyone that is a reply, or has a key.
    Post {
        text: String,
        reply_to: Option<Target>,
        key: Option<MessageKey>,
    },
    /// A private message that waits while its recipient is away.
    Keep {
        to: String,
        text: String,
    },
    Waiting,
    Retract {
        message: Target,
    },
    Send {
        path: PathBuf,
    },
    Fetch {
        file: FileId,
        output: PathBuf,
    },
    Files,
    Discard(FileId),
    Nick {
        name: String,
    },
    Members,
    Leader,
    Leaders,
    StepDown {
        heir: Option<String>,
    },
    Upgrade,
    Voters(usize),
    Locks,
    Held(Held),
    Streamed(Streamed),
    History(Query),
    /// The history from an index on, which skips what was sent before a time as far as that is cheap.
    Since(Timestamp, Index, usize),
    Find(MessageId),
    Search(Query),
    /// Sets the topic, or asks for it.
    Topic(Option<String>),
    Hook(HookCommand),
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
    /// An invitation for anybody who reads it.
    InviteAll,
    Takeover {
        lost: Vec<String>,
    },
    Status,
    Doctor,
    /// The link to this member's page for others.
    Web,
    /// Another such link, which revokes the earlier ones.
    NewWeb,
    /// The events from now on. Most front ends show them anyway.
    Events,
    Leave,
}

/// A command about something that a connection holds until it ends. Only the control socket carries these out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Held {
    Lead,
    Lock(String, LockOptions, Promises),
    Alive,
    /// The end of the work under a guard, with the reason if it has failed.
    Release(Option<String>),
    Once(RunKey),
    /// The exit code of a run, or `None` if it never began.
    Finish(Option<u8>),
    /// The exit code of a run that another connection has won, with its key and claim.
    FinishEarlier(RunKey, MessageId, u8),
}

/// What a client that asks for a named lock promises to do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Promises {
    /// It sends `alive` regularly while it holds the lock.
    pub(crate) heartbeat: bool,
    /// It begins no work before its first `alive` is answered.
    pub(crate) handshake: bool,
}

/// A command whose bytes travel on its connection. Only the control socket carries these out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Streamed {
    Upload { name: String, size: u64 },
    Download { file: FileId, offset: u64 },
    Backup,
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
            Self::Say { .. } | Self::Post { .. } | Self::Waiting | Self::Leave => (Personal, false),
            Self::Msg { .. } | Self::Keep { .. } | Self::Retract { .. } | Self::Nick { .. } | Self::Vote { .. } => {
                (Personal, true)
            }
            Self::Topic(Some(_)) | Self::Hook(_) | Self::Locks => (MembersOnly, true),
            Self::Leader
            | Self::Leaders
            | Self::Proposals
            | Self::Status
            | Self::Web
            | Self::Events
            | Self::Topic(None) => (Question, false),
            Self::Members
            | Self::History(_)
            | Self::Since(..)
            | Self::Find(_)
            | Self::Search { .. }
            | Self::Calc { .. } => (Question, true),
            Self::Invite { .. } | Self::Takeover { .. } | Self::Doctor | Self::Held(_) | Self::Discard(_) => {
                (MembersOnly, false)
            }
            Self::InviteAll | Self::Streamed(_) => (MembersOnly, false),
            Self::Propose { .. } | Self::Remove { .. } | Self::Allow { .. } | Self::Upgrade | Self::Voters(_) => {
                (MembersOnly, true)
            }
            Self::Send { .. } | Self::Fetch { .. } | Self::Files | Self::NewWeb | Self::StepDown { .. } => {
                (MembersOnly, true)
            }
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
        let speaker = node.speaker().for_user(user);
        match self {
            Self::Say { text } => Ok(Reply::Said { message: user.say(&text).await? }),
            Self::Msg { to, text } => {
                let Delivery { message, delivered } = user.msg(&to, &text).await?.await?;
                Ok(Reply::Sent { message, delivered, state: None, to, text })
            }
            Self::Post { text, reply_to, key } => messages::post(node, speaker.with_key(key), &text, reply_to).await,
            Self::Keep { to, text } => messages::keep(speaker, to, text).await,
            Self::Waiting => Ok(Reply::Waiting { messages: speaker.kept().await? }),
            Self::Retract { message } => messages::retract(node, speaker, message).await,
            Self::Nick { name } => rename(name, |name| user.rename(name)).await,
            Self::Vote { .. } => Err(VoteError::NotAnElector.into()),
            Self::Leave => Ok(Reply::Leaving),
            question if question.permission() == Permission::Question => question.run(node).await,
            _ => Err(members_only(node).await),
        }
    }

    /// Returns true if nothing happens twice when the command is carried out again.
    pub(crate) fn is_repeatable(&self) -> bool {
        !matches!(self, Self::Say { .. } | Self::Post { key: None, .. } | Self::Msg { .. } | Self::Keep { .. })
    }

    /// Returns true if the reply is a page of the history, which may be long.
    pub(crate) fn returns_page(&self) -> bool {
        matches!(self, Self::History(_) | Self::Since(..) | Self::Search { .. } | Self::Files)
    }

    /// Carries out the command.
    pub(crate) async fn run(self, node: &Node) -> Outcome {
        let speaker = node.speaker();
        Ok(match self {
            Self::Say { text } => Reply::Said { message: node.say(&text).await? },
            Self::Msg { to, text } => {
                let Delivery { message, delivered } = node.msg(&to, &text).await?;
                Reply::Sent { message, delivered, state: None, to, text }
            }
            Self::Post { text, reply_to, key } => messages::post(node, speaker.with_key(key), &text, reply_to).await?,
            Self::Keep { to, text } => messages::keep(speaker, to, text).await?,
            Self::Waiting => Reply::Waiting { messages: speaker.kept().await? },
            Self::Retract { message } => messages::retract(node, speaker, message).await?,
            Self::Send { path } => messages::send(speaker, path).await?,
            Self::Fetch { file, output } => Reply::Fetched(wire::Fetched {
                size: node.archive().save(file, output.clone()).await?,
                output: output.display().to_string(),
            }),
            Self::Nick { name } => rename(name, |name| node.rename(name)).await?,
            Self::Members => Reply::Members(Tagged { list: node.members().await?, tags: node.tags().await? }),
            Self::Leader => reports::leader(node).await?,
            Self::StepDown { heir } => Reply::SteppedDown { leader: node.step_down(heir.as_deref()).await? },
            Self::Voters(count) => {
                node.set_voters(count).await?;
                Reply::Voters { voters: count, missing: node.status().await?.missing }
            }
            Self::Locks => Reply::Locks { locks: node.locks().await? },
            Self::Upgrade => Reply::Upgraded { level: node.upgrade().await? },
            Self::Held(_) | Self::Streamed(_) => {
                return Err(CommandError::Invalid("only the control socket takes this command".into()));
            }
            Self::Leaders => Reply::Leaders { leaders: node.leaders().await? },
            Self::History(query) => messages::history(node, query, None).await?,
            Self::Since(time, from, most) => messages::history(node, Query::From(from, most), Some(time)).await?,
            Self::Discard(file) if node.archive().discard(file) => Reply::Discarded {},
            Self::Discard(file) => return Err(CommandError::NoCopy(file)),
            Self::Files => Reply::Files(node.archive().files(paging::MAX_FILES).await?),
            Self::Find(id) => messages::find(node, id).await?,
            Self::Search(query) => Reply::Found(paging::keep_last(node.archive().posts(query).await?)),
            Self::Topic(text) => messages::topic(node, text).await?,
            Self::Hook(command) => command.run(node).await?,
            Self::Calc { expression } => Reply::Calculated { value: node.calc(&expression).await? },
            Self::Propose { text } => Reply::Proposed { proposal: node.propose(&text).await? },
            Self::Vote { on, consent } => vote(node, on, consent).await?,
            Self::Proposals => Reply::Proposals { proposals: node.proposals().await? },
            Self::Remove { name } => removal::remove(node, name).await?,
            Self::Allow { peer } => {
                node.allow(peer).await?;
                Reply::Allowed { peer }
            }
            Self::Invite { seconds } => {
                reports::check_address(node).await?;
                Reply::Invited { invitation: node.access().invite_once(Duration::from_secs(seconds))?, seconds }
            }
            Self::InviteAll => {
                reports::check_address(node).await?;
                Reply::InvitedAll { invitation: node.access().invitation() }
            }
            Self::Takeover { lost } => {
                if let lacking @ 1.. = node.disks_lacking().await? {
                    return Err(CommandError::TooFewDisks(lacking));
                }
                node.takeover(lost.clone()).await?;
                Reply::TakenOver { lost }
            }
            Self::Status => reports::status(node, node.status().await?, Some(node.details().await?)).await?,
            Self::Doctor => reports::diagnosis(node).await?,
            Self::Web => web(&links().ok_or(CommandError::NoPage)?.page, node.lobby().link().await?, None),
            Self::NewWeb => new_web(node).await?,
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

async fn vote(node: &Node, on: Motion, consent: bool) -> Outcome {
    let id = match on {
        Motion::Id(id) => id,
        Motion::Number(number) => {
            let found = node.proposals().await?.into_iter().find(|proposal| proposal.number == number);
            match found.ok_or(CommandError::NoProposal(number))? {
                Proposal { id, state: ProposalState::Open, .. } => id,
                Proposal { state, .. } => return Ok(Reply::Decided { state, number }),
            }
        }
    };
    Ok(Reply::Voted { state: node.vote(id, consent).await? })
}

/// Replaces the guest URL. A member without a page revokes as well, and shows the new link to another's.
async fn new_web(node: &Node) -> Outcome {
    let other = node.lobby().pages().await?.pop().map(|(_, url)| url);
    let page = links().map(|links| links.page.clone()).or(other).ok_or(CommandError::NoPage)?;
    let (token, unreached) = node.lobby().replace_link().await?;
    Ok(web(&page, token, Some(unreached)))
}

pub(crate) fn web(page: &str, token: Token, unreached: Option<Vec<Name>>) -> Reply {
    let link = format!("{page}#{token}");
    Reply::Web { qr: qr::rows(&link).unwrap_or_default(), link, unreached }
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

#[cfg(test)]
mod tests;
