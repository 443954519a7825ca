//! The commands of the page: those that JSON has, a typed line as on the console, and the join of a guest.
//!
//! Behind a load balancer, a guest's command may arrive at a member that does not serve the guest. That member answers
//! questions itself, and forwards what must be done in the guest's name.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use chat::TAG_GUEST_COMMAND;
use folkmoot::internal::Asked;
use folkmoot::{Attachment, Guest, MessageId, MessageKey, Name, NameRefusal, Node, Person, Token, UserRefusal};
use futures::FutureExt as _;
use futures::executor::LocalSpawner;
use futures::task::LocalSpawnExt as _;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::json;
use transport::OtherEnd;

use super::callers::{Caller, Pass};
use super::journal::Journal;
use super::latest::Latest;
use super::seats::{Seat, Seats};
use super::tally::Tally;
use crate::command::json::{Object, Request, Wishes, answer, error, failure, outcome, outcome_with_mentions};
use crate::command::paging::MAX_BEFORE_PAGE_BYTES;
use crate::command::text::format;
use crate::command::typed::Typed;
use crate::command::wire::{Kind, Text};
use crate::command::{self, BadCommand, Command, CommandError, Outcome, Permission, Reply, plain, reports};
use crate::display::links::links;

/// The most questions of guests that wait for other members, or for the disk.
const MAX_OPEN: usize = 64;

/// The longest wait for the member that serves a guest. It may itself wait 5 s for a third.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(10);

/// The commands that only the page has.
#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Own {
    /// Brings somebody with the link for others into the chat, or a guest whose name was taken while they were away.
    Join { name: String },
    /// Does what the console does with that line. The reply has the console's text as `shown`.
    Type { line: String, command: Option<bool>, to: Option<IgnoredAny>, key: Option<String>, reply_to: Option<String> },
    /// Acknowledges a private message, for a client that has promised receipts.
    Seen { message: String },
}

impl Own {
    /// With `#[serde(tag = "do")]`, serde would build a tree of all fields, at up to 70 times the size of the line.
    fn parse(line: &str) -> serde_json::Result<Self> {
        #[derive(Deserialize)]
        struct Tag {
            r#do: String,
        }
        let tag: Tag = serde_json::from_str(line)?;
        serde_json::from_str(&format!("{{{}:{line}}}", json!(tag.r#do)))
    }
}

/// What one member asks of the member that serves a guest.
#[derive(Serialize, Deserialize)]
enum Forwarded {
    /// A command, as the guest sent it.
    Command(String),
    Upload(Upload),
}

/// A file that is stored, and needs its message.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Upload {
    pub(super) file: Attachment,
    pub(super) copies: usize,
    pub(super) key: Option<MessageKey>,
    pub(super) reply_to: Option<MessageId>,
}

/// The way of the page's commands to the member.
pub(super) struct Commands {
    pub(super) node: Node,
    pub(super) seats: Seats,
    pub(super) latest: Rc<Latest>,
    pub(super) journal: Rc<RefCell<Journal>>,
    pub(super) spawner: LocalSpawner,
    /// The questions of guests that wait for their answers.
    pub(super) open: Tally,
    /// The bytes of answers that guests have not taken yet.
    pub(super) unread: Tally,
}

impl Commands {
    /// Carries out a command from an address, or from another member. Returns its reply or its error as a line of JSON.
    pub(super) async fn act(&self, pass: &Pass, from: Option<SocketAddr>, line: &str) -> String {
        let (caller, Request { mut wishes, command: mut parsed }) = (&pass.caller, Request::parse(line));
        match (caller, Own::parse(line)) {
            (Caller::Newcomer(_) | Caller::Guest(_), Ok(Own::Join { name })) => {
                return match self.join(caller, &name, from).await {
                    Ok(fields) => answer(Kind::Reply, &wishes, fields),
                    Err(refused) => failure(&wishes, &refused),
                };
            }
            (Caller::Newcomer(_), _) => return error(&wishes, "no_name", &"say first who you are: join"),
            (_, Ok(Own::Seen { message })) => {
                if let (Some(reader), Ok(id)) = (caller.reader(), message.parse()) {
                    self.journal.borrow_mut().acknowledge_message(reader, id);
                }
                if let (Caller::Guest(guest), Some(_)) = (caller, from) {
                    self.forward(guest, &Forwarded::Command(line.into())).await;
                }
                return answer(Kind::Reply, &wishes, Object([]));
            }
            (_, Ok(Own::Type { line, command, to: None, key, reply_to })) => {
                wishes.shown = true;
                let shown = |text| answer(Kind::Reply, &wishes, Text { shown: Some(text) });
                parsed = match plain::read(&line, command, &plain::known_names(&line, &self.node).await) {
                    Ok(Typed::Nothing) => return shown(String::new()),
                    Ok(Typed::Help) => return shown(format::help()),
                    Ok(Typed::Invite) if matches!(caller, Caller::Owner) => return shown(plain::invite(&self.node)),
                    Ok(Typed::Invite) => Ok(Command::Invite { seconds: command::DAY }),
                    Ok(Typed::Command(Command::Say { text })) => {
                        Request::parse(
                            &json!({ "do": "say", "text": text, "key": key, "reply_to": reply_to }).to_string(),
                        )
                        .command
                    }
                    Ok(Typed::Command(Command::Post { text, reply_to, .. })) => {
                        Ok(Command::Post { text, reply_to, key: key.and_then(|key| key.parse().ok()) })
                    }
                    Ok(Typed::Command(command)) => Ok(command),
                    Err(invalid) => Err(BadCommand::Invalid(invalid)),
                };
            }
            _ => {}
        }
        pass.is_leaving.set(matches!(parsed, Ok(Command::Leave)));
        let done = match (parsed, caller) {
            (Ok(command), Caller::Guest(guest)) if command.permission() == Permission::Personal && from.is_some() => {
                if !matches!(command, Command::Waiting | Command::Leave)
                    && let Ok(seat) = self.seats.visit(guest.person, from)
                {
                    seat.pace().await;
                }
                match self.forward(guest, &Forwarded::Command(line.into())).await {
                    Some(Some(answer)) => return answer,
                    Some(None) if !command.is_repeatable() => Err(CommandError::Unanswered),
                    _ => self.run(caller, command, from).await,
                }
            }
            (Ok(command), _) => self.run(caller, command, from).await,
            (Err(bad), _) => Err(bad.into()),
        };
        outcome_with_mentions(&wishes, &done, &self.node).await
    }

    /// Sends the message for a file that the owner or a guest has uploaded.
    pub(super) async fn announce(&self, caller: &Caller, from: Option<SocketAddr>, upload: Upload) -> String {
        if let (Caller::Guest(guest), Some(_)) = (caller, from)
            && let Some(Some(answer)) = self.forward(guest, &Forwarded::Upload(upload.clone())).await
        {
            return answer;
        }
        let Upload { file, copies, key, reply_to } = upload;
        let speaker = self.node.speaker().with_key(key).replying_to(reply_to);
        let stored = async {
            let message = match caller {
                Caller::Guest(guest) => {
                    let user = self.seats.take(&*self.seats.visit(guest.person, from)?, &guest.name).await?;
                    speaker.for_user(&user).announce(&file).await?
                }
                _ => speaker.announce(&file).await?,
            };
            Ok(Reply::Stored { file: file.clone(), message, copies })
        };
        outcome(&Wishes::default(), &stored.await, &self.node)
    }

    /// Answers another member that has forwarded something of a guest's.
    pub(super) async fn serve(&self, asked: Asked) {
        let Ok((person, forwarded)) = overlay::decode::<(Person, Forwarded)>(&asked.content) else { return };
        let line = async {
            let pass = Pass::new(Caller::Guest(self.node.lobby().guests().get(person)?), &self.node);
            let work = match &forwarded {
                Forwarded::Command(line) => self.act(&pass, None, line).boxed_local(),
                Forwarded::Upload(upload) => self.announce(&pass.caller, None, upload.clone()).boxed_local(),
            };
            pass.authorize(&self.seats, work).await
        };
        let line = line.await.unwrap_or_else(|| error(&Wishes::default(), "left", &"this guest's token is revoked"));
        self.node.exchange().answer(&asked, line.as_bytes());
    }

    /// Asks the member that serves a guest, if another reachable one does. The inner `None` means that no answer came.
    async fn forward(&self, guest: &Guest, forwarded: &Forwarded) -> Option<Option<String>> {
        let exchange = self.node.exchange();
        let is_seated =
            |members: Vec<folkmoot::Member>| members.iter().any(|member| Person::of(member.id) == guest.person);
        if !exchange.peers().contains(&guest.home) || !self.node.present().await.is_ok_and(is_seated) {
            return None;
        }
        let content = overlay::encode(&(guest.person, forwarded)).ok()?;
        let answer = exchange.ask(guest.home, (TAG_GUEST_COMMAND, &content), FORWARD_TIMEOUT).await;
        Some(answer.and_then(|answer| String::from_utf8(answer.into()).ok()))
    }

    /// Carries out a command for the owner, or as a guest.
    async fn run(&self, caller: &Caller, command: Command, from: Option<SocketAddr>) -> Outcome {
        let invalid = |why: &str| Err(CommandError::Invalid(why.into()));
        match (caller, command) {
            (_, Command::Events) => invalid("the events are at /events"),
            // A browser must never name a path on this machine.
            (_, Command::Send { .. } | Command::Fetch { .. }) => {
                invalid("on the page, drop or paste a file to send it, and click one to save it")
            }
            (Caller::Guest(_), Command::Status) => {
                reports::status(&self.node, self.latest.status().await?.as_ref().clone(), None).await
            }
            // Passes are checked against this view of the guests. The driver may already know the URL that replaces it.
            (Caller::Guest(_), Command::Web) => {
                let (links, token) = links().zip(self.node.lobby().guests().link()).ok_or(CommandError::NoPage)?;
                Ok(command::web(&links.page, token, None))
            }
            (Caller::Guest(_), question) if question.permission() == Permission::Question => self.ask(question).await,
            (Caller::Guest(guest), command) => {
                self.run_as(guest, &*self.seats.visit(guest.person, from)?, command).await
            }
            (_, Command::Leave) => {
                let node = self.node.clone();
                // The reply comes before the end. Without a spawner the page ends anyway.
                let _ = self.spawner.spawn_local(async move { node.leave().await });
                Ok(Reply::Leaving)
            }
            (_, command) => command.run(&self.node).await,
        }
    }

    async fn run_as(&self, guest: &Guest, seat: &Seat, command: Command) -> Outcome {
        let lobby = self.node.lobby();
        if command == Command::Leave {
            lobby.revoke(guest.person).await?;
            self.seats.review();
            return Ok(Reply::Leaving);
        }
        if command.permission() == Permission::MembersOnly {
            return Err(command::members_only(&self.node).await);
        }
        let user = self.seats.take(seat, &guest.name).await?;
        let reply = command.run_as(&user, &self.node).await?;
        if let Reply::Renamed { name } = &reply
            && let Ok(name) = name.parse()
        {
            lobby.host(guest.person, name).await?;
        }
        Ok(reply)
    }

    /// Asks the member for a guest. However many guests ask, the member answers a bounded number at once.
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

    async fn join(&self, caller: &Caller, given: &str, from: Option<SocketAddr>) -> Result<Object<3>, CommandError> {
        let refuse = |refusal: NameRefusal| {
            OtherEnd { kind: "web", address: from, name: given }.rejected(&refusal);
            CommandError::of_name(given.into(), UserRefusal::Name(refusal))
        };
        let name: Name = given.parse().map_err(|invalid| refuse(NameRefusal::Invalid(invalid)))?;
        let known = if let Caller::Guest(guest) = caller { Some(guest.person) } else { None };
        // Without this look, each attempt at a name that is taken would use up one of the URL's guests.
        if self.seats.is_taken(&name, known).await {
            return Err(refuse(NameRefusal::InUse));
        }
        let token = match caller {
            Caller::Newcomer(link) => {
                self.seats.check_room()?;
                Some(self.node.lobby().enrol(*link, name.clone()).await??)
            }
            _ => None,
        };
        let person = known.or(token.map(Token::person)).ok_or(folkmoot::Ended)?;
        let user = self.seats.take(&*self.seats.visit(person, from)?, &name).await?;
        let (token, id) = (json!(token.map(|token| token.to_string())), json!(user.id().to_string()));
        Ok(Object([("token", token), ("id", id), ("name", json!(user.name()))]))
    }
}
