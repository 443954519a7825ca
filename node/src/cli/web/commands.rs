//! The commands of the page: those that JSON has, a typed line as on the console, and the join of a user.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::rc::Rc;

use futures::StreamExt as _;
use futures::executor::LocalSpawner;
use futures::task::LocalSpawnExt as _;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::json;
use transport::OtherEnd;

use super::callers::{Caller, Callers};
use super::journal::{Journal, Reader};
use super::latest::Latest;
use super::seats::JoinError;
use super::tally::Tally;
use crate::cli::command::json::{EventLines, Object, Request, Wishes, answer, error, outcome};
use crate::cli::command::paging::MAX_BEFORE_PAGE_BYTES;
use crate::cli::command::plain::{self, Typed};
use crate::cli::command::{self, Command, CommandError, Outcome, Permission, Reply};
use crate::{Event, Name, NameRefusal, Node, PeerId, PrivateLines, UserRefusal};

/// The most questions of users that wait for other members, or for the disk.
const MAX_OPEN: usize = 64;

/// The commands that only the page has.
#[derive(Deserialize)]
#[serde(tag = "do", rename_all = "lowercase")]
enum Own {
    /// Brings somebody with the link for others into the chat.
    Join { name: String },
    /// Does what the console does with that line. The reply has the console's text as `shown`.
    Type { line: String, command: Option<bool>, to: Option<IgnoredAny> },
    /// Acknowledges a private message, for a client that has promised receipts.
    Seen { message: String },
}

/// The way of the page's commands to the member.
pub(super) struct Commands {
    pub(super) node: Node,
    pub(super) callers: Rc<Callers>,
    pub(super) latest: Rc<Latest>,
    pub(super) journal: Rc<RefCell<Journal>>,
    pub(super) spawner: LocalSpawner,
    /// The questions of users that wait for their answers.
    pub(super) open: Tally,
    /// The bytes of answers that users have not taken yet.
    pub(super) unread: Tally,
}

impl Commands {
    /// Carries out a command. Returns its reply or its error as a line of JSON.
    pub(super) async fn act(&self, caller: &Caller, from: SocketAddr, command: &str) -> String {
        let Request { mut wishes, command: mut parsed } = Request::parse(command);
        match (caller, serde_json::from_str(command)) {
            (Caller::Newcomer, Ok(Own::Join { name })) => return self.join(&wishes, &name, from).await,
            (Caller::Newcomer, _) => return error(&wishes, "no_name", &"say first who you are: join"),
            (_, Ok(Own::Seen { message })) => {
                if let (Some(reader), Ok(id)) = (caller.reader(), message.parse()) {
                    self.journal.borrow_mut().acknowledge_message(reader, id);
                }
                return answer("reply", &wishes, Object([]));
            }
            (_, Ok(Own::Type { line, command, to: None })) => {
                wishes.shown = true;
                let shown = |text| answer("reply", &wishes, Object([("shown", json!(text))]));
                parsed = match plain::read(&line, command) {
                    Ok(Typed::Answer(text)) => return shown(text),
                    Ok(Typed::Invite) if matches!(caller, Caller::Owner) => return shown(plain::invite(&self.node)),
                    Ok(Typed::Invite) => Ok(Command::Invite { seconds: command::DAY }),
                    Ok(Typed::Command(command)) => Ok(command),
                    Err(invalid) => Err(invalid),
                };
            }
            _ => {}
        }
        let done = match parsed {
            Ok(command) => self.run(caller, command).await,
            Err(invalid) => Err(CommandError::Invalid(invalid)),
        };
        outcome(&wishes, &done, &self.node)
    }

    /// Carries out a command for the owner, or as a user.
    async fn run(&self, caller: &Caller, command: Command) -> Outcome {
        let user = match caller {
            _ if command == Command::Events => return Err(CommandError::Invalid("the events are at /events".into())),
            Caller::User(seat) => seat,
            _ if command == Command::Leave => {
                let node = self.node.clone();
                // The reply comes before the end. Without a spawner the page ends anyway.
                let _ = self.spawner.spawn_local(async move { node.leave().await });
                return Ok(Reply::Leaving);
            }
            _ => return command.run(&self.node).await,
        };
        match command {
            Command::Leave => {
                self.callers.seats.leave(user).await;
                Ok(Reply::Leaving)
            }
            Command::Status => {
                let (group, status) = (self.node.group().to_owned(), self.latest.status().await?);
                Ok(Reply::Status { group, status: Box::new(status.as_ref().clone()), details: None })
            }
            question if question.permission() == Permission::Question => self.ask(question).await,
            command => command.run_as(&user.user, &self.node).await,
        }
    }

    /// Asks the member for a user. However many users ask, the member answers a bounded number at once.
    async fn ask(&self, question: Command) -> Outcome {
        if self.open.sum() >= MAX_OPEN {
            return Err(CommandError::Busy(MAX_OPEN));
        }
        if question.returns_page() && self.unread.sum() > MAX_BEFORE_PAGE_BYTES {
            return Err(CommandError::Unread);
        }
        let _open = self.open.add(1);
        question.run(&self.node).await
    }

    async fn join(&self, wishes: &Wishes, name: &str, from: SocketAddr) -> String {
        let other = OtherEnd { kind: "web", address: Some(from), name };
        let joined = match name.parse::<Name>().map_err(NameRefusal::from) {
            Ok(name) => self.callers.seats.join(&self.node, name, from).await,
            Err(refusal) => Err(UserRefusal::from(refusal).into()),
        };
        match joined {
            Ok((seat, lines)) => {
                other.accepted();
                let id = seat.user.id();
                // The task ends with the user.
                let _ = self.spawner.spawn_local(deliver(lines, self.journal.clone(), id));
                let (token, name) = (json!(seat.token.to_string()), json!(seat.user.name()));
                answer("reply", wishes, Object([("token", token), ("id", json!(id.to_string())), ("name", name)]))
            }
            Err(refusal) => {
                other.rejected(&refusal);
                match refusal {
                    JoinError::Full => error(wishes, "busy", &refusal),
                    JoinError::Refused(refusal) => {
                        let refused = CommandError::of_name(name.to_owned(), refusal);
                        error(wishes, refused.code(), &refused)
                    }
                }
            }
        }
    }
}

/// Puts private lines to a user into the journal, until the user leaves.
async fn deliver(mut lines: PrivateLines, journal: Rc<RefCell<Journal>>, to: PeerId) {
    while let Some(line) = lines.next().await {
        let mut journal = journal.borrow_mut();
        let shown = EventLines::default().of(&Event::Private(line.private().clone()));
        shown.for_each(|shown| journal.push(Some(Reader::User(to)), shown));
        journal.await_receipt(Reader::User(to), line);
        journal.wake();
    }
}
