//! Carries out the commands that a browser posts to `/do`: those of the JSON interface, a line that was typed as on the
//! console, and the join of a guest.
//!
//! The owner acts as this member. A guest has only a browser, and takes part through one member at a time, their home.
//! Behind a load balancer, Ana's `{"do":"say","text":"hi"}` may arrive at another member. That one answers questions
//! such as `history` itself, and forwards to her home what must be done in her name.
//!
//! If the home does not answer, it may or may not have acted. So this member carries the command out itself only if
//! that is safe to repeat, and otherwise tells her that the outcome is unknown.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use folkmoot::internal::Asked;
use folkmoot::mention::EVERYONE;
use folkmoot::{
    AccountError, Attachment, Guest, MessageId, MessageKey, Name, NameRefusal, Node, PeerId, Person, Token, UserRefusal,
};
use futures::FutureExt as _;
use futures::executor::LocalSpawner;
use futures::future::Either;
use futures::task::LocalSpawnExt as _;
use group::tags::TAG_GUEST_COMMAND;
use serde::{Deserialize, Serialize};
use serde_json::json;
use transport::OtherEnd;

use super::callers::{Caller, Pass};
use super::journal::{Journal, Reader};
use super::latest::Latest;
use super::local_guests::{LocalGuest, LocalGuests};
use super::own::{Own, Personal};
use super::signing_in::Signing;
use super::tally::Tally;
use crate::command::json::{Object, Request, Wishes, answer, error, failure, outcome, outcome_with_mentions};
use crate::command::level_watch::LevelWatch;
use crate::command::paging::MAX_BEFORE_PAGE_BYTES;
use crate::command::text::format;
use crate::command::text::level::TakenBack;
use crate::command::typed::Typed;
use crate::command::wire::{Kind, Text};
use crate::command::wording::Wording;
use crate::command::{
    self, BadCommand, Command, CommandError, Invocation, Outcome, Permission, Reply, ack, plain, reports,
};

/// The most questions of guests that wait for other members, or for the disk.
const MAX_OPEN: usize = 64;

/// The longest wait for the member that serves a guest. It may itself wait 5 s for a third.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(10);

/// The refusal of a typed `/exit`, by which somebody who only means to go home would end their account and its pages.
const ACCOUNT_STAYS: &str = "your account stays: press “Sign out here” to leave this browser, or ask somebody who runs a \
                             member to remove the account";

/// What one member asks of the member that serves a guest.
#[derive(Serialize, Deserialize)]
enum Forwarded {
    /// A command, as the guest sent it.
    Command(String),
    Upload(Upload),
    /// The same with the text of its message, which has a label.
    LabelledUpload(Upload, String),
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
    pub(super) local_guests: LocalGuests,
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
        let caller = &pass.caller;
        let Request { mut wishes, command: mut parsed } = Request::parse(line);
        let personal = match Personal::answer(line, pass, &self.node) {
            None => Signing::answer(line, pass, &self.node).await,
            done => done,
        };
        if let Some(done) = personal {
            return done
                .map_or_else(|refused| failure(&wishes, &refused), |fields| answer(Kind::Reply, &wishes, fields));
        }
        match (caller, Own::parse(line)) {
            (Caller::Newcomer(_) | Caller::Guest(_), Some(Own::Join { name })) => {
                return match self.join(caller, &name, from).await {
                    Ok(fields) => answer(Kind::Reply, &wishes, fields),
                    Err(refused) => failure(&wishes, &refused),
                };
            }
            (Caller::Newcomer(_), _) => return error(&wishes, "no_name", &"say first who you are: join"),
            (_, Some(Own::WhoIs { name })) => {
                return match self.node.people().find(name).await {
                    Ok(id) => answer(Kind::Reply, &wishes, Object([("id", json!(id.to_string()))])),
                    Err(unknown) => failure(&wishes, &unknown.into()),
                };
            }
            (_, Some(Own::Seen { message })) => {
                if let Ok(id) = message.parse() {
                    self.acknowledge(caller, id, from, line).await;
                }
                return answer(Kind::Reply, &wishes, Object([]));
            }
            (_, Some(Own::Type(draft))) if draft.to.is_none() => {
                wishes.shown = true;
                wishes.wording = Wording::ForPeople;
                let shown = |text| answer(Kind::Reply, &wishes, Text { shown: Some(text) });
                parsed =
                    match plain::read(&draft.line, draft.command, &plain::known_names(&draft.line, &self.node).await) {
                        Ok(Typed::Nothing) => return shown(String::new()),
                        Ok(Typed::Help) => return shown(format::help()),
                        Ok(Typed::Invite) if matches!(caller, Caller::Owner) => {
                            return shown(plain::invite(&self.node));
                        }
                        Ok(Typed::Invite) => Ok(Command::Invite { seconds: Some(command::DAY) }.into()),
                        Ok(Typed::Command(Command::Leave)) if self.has_account(caller) => {
                            return failure(&wishes, &CommandError::Invalid(ACCOUNT_STAYS.into()));
                        }
                        Ok(Typed::Command(command)) => draft.complete(command),
                        Err(invalid) => Err(BadCommand::Invalid(invalid)),
                    };
            }
            _ => {}
        }
        pass.is_leaving.set(matches!(parsed, Ok(Invocation { command: Command::Leave, .. })));
        let is_bare_ack =
            wishes.wording == Wording::ForPeople && parsed.as_ref().is_ok_and(|it| ack::is_bare_word(&it.command));
        let done = match (parsed, caller) {
            (Ok(invocation), Caller::Guest(guest)) => match self.act_as(guest, invocation, from, line).await {
                Either::Left(done) => done,
                Either::Right(answer_of_home) => return answer_of_home,
            },
            (Ok(invocation), _) => self.run(caller, invocation, from).await,
            (Err(bad), _) => Err(bad.into()),
        };
        if is_bare_ack
            && let Some(notice) = ack::notice_of_bare_word(&done, &self.node).await
            && let Ok(Reply::Said { message }) = &done
        {
            let fields = [("message", json!(message.to_string())), ("shown", json!(notice))];
            return answer(Kind::Reply, &wishes, Object(fields));
        }
        outcome_with_mentions(&wishes, &done, &self.node).await
    }

    fn has_account(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Guest(guest) if self.node.lobby().guests().account(guest.person).is_some())
    }

    /// Carries out a guest's command here, or returns the answer of their home.
    async fn act_as(
        &self,
        guest: &Guest,
        invocation: Invocation,
        from: Option<SocketAddr>,
        line: &str,
    ) -> Either<Outcome, String> {
        let command = &invocation.command;
        let moderates = command.is_moderation() && self.node.lobby().guests().moderator(guest.person).is_some();
        let is_personal = command.permission() == Permission::Personal;
        let is_seen = moderates || is_personal && !matches!(command, Command::Waiting | Command::Leave);
        if is_seen
            && from.is_some()
            && let Ok(local_guest) = self.local_guests.visit(guest.person, from)
        {
            local_guest.pace().await;
        }
        // None of this needs the guest's home.
        if moderates {
            return Either::Left(invocation.moderate(guest.person, &self.node).await);
        }
        let mut forwarded = None;
        if is_personal && let Some(home) = self.home(guest.person, from).await {
            forwarded = Some(self.forward(guest.person, home, &Forwarded::Command(line.to_owned())).await);
        }
        Either::Left(match forwarded {
            Some(Some(answer)) => return Either::Right(answer),
            Some(None) if !command.is_repeatable() => Err(CommandError::Unanswered),
            _ => self.run(&Caller::Guest(guest.clone()), invocation, from).await,
        })
    }

    /// Takes the receipt for a private message. Behind a load balancer, it may be one that only the home has.
    async fn acknowledge(&self, caller: &Caller, id: MessageId, from: Option<SocketAddr>, line: &str) {
        if caller.reader() == Some(Reader::Owner) {
            // If the member has left, the messages stay for its next run.
            let _ = self.node.inbox().mark_read_through(id).await;
        }
        if let Some(reader) = caller.reader() {
            self.journal.borrow_mut().acknowledge_message(reader, id);
        }
        if let Caller::Guest(guest) = caller {
            // The answer must wait for this, or a bot that reconnects at once could get the message again. If the member has
            // left, the message stays unacknowledged.
            let _ = self.node.devices().acknowledge(guest.person, id).await;
            if from.is_some()
                && let Some(home) = self.home(guest.person, from).await
            {
                self.forward(guest.person, home, &Forwarded::Command(line.into())).await;
            }
        }
    }

    /// Sends the message for a file that the owner or a guest has uploaded.
    pub(super) async fn announce(
        &self,
        caller: &Caller,
        from: Option<SocketAddr>,
        upload: Upload,
        text: &str,
    ) -> String {
        if let Caller::Guest(guest) = caller
            && let Some(home) = self.home(guest.person, from).await
        {
            let forwarded = if text == upload.file.text() {
                Forwarded::Upload(upload.clone())
            } else {
                Forwarded::LabelledUpload(upload.clone(), text.into())
            };
            if let Some(answer) = self.forward(guest.person, home, &forwarded).await {
                return answer;
            }
        }
        let Upload { file, copies, key, reply_to } = upload;
        let speaker = self.node.speaker().with_key(key).replying_to(reply_to);
        let stored = async {
            let message = match caller {
                Caller::Guest(guest) => {
                    let user = self
                        .local_guests
                        .ensure_user(&*self.local_guests.visit(guest.person, from)?, &guest.name)
                        .await?;
                    speaker.for_user(&user).announce(&file, text).await?
                }
                _ => speaker.announce(&file, text).await?,
            };
            Ok(Reply::Stored { file: file.clone(), message, copies })
        };
        outcome(&Wishes::default(), &stored.await, &self.node)
    }

    /// Answers another member that has forwarded something of a guest's.
    pub(super) async fn serve(&self, asked: Asked) {
        let Ok((person, forwarded)) = overlay::decode::<(Person, Forwarded)>(&asked.content) else { return };
        let line = async {
            let pass = Pass::new(Caller::Guest(self.node.lobby().guests().get(person)?), None, &self.node);
            let work = async {
                match forwarded {
                    Forwarded::Command(line) => self.act(&pass, None, &line).await,
                    Forwarded::Upload(upload) => {
                        self.announce(&pass.caller, None, upload.clone(), &upload.file.text()).await
                    }
                    Forwarded::LabelledUpload(upload, text) => self.announce(&pass.caller, None, upload, &text).await,
                }
            };
            pass.authorize(&self.local_guests, work.boxed_local()).await
        };
        let line = line.await.unwrap_or_else(|| error(&Wishes::default(), "left", &"this guest's token is revoked"));
        self.node.exchange().answer(&asked, line.as_bytes());
    }

    /// Returns the member that serves a guest, if another reachable one does.
    ///
    /// A command that is not `from` a client has been forwarded already. It follows a guest who has moved on since, or it
    /// would take them back.
    async fn home(&self, person: Person, from: Option<SocketAddr>) -> Option<PeerId> {
        let exchange = self.node.exchange();
        // The pass has the home from the time of the request, which that very request may have changed.
        let guest = self.node.lobby().guests().get(person).filter(|guest| exchange.peers().contains(&guest.home))?;
        let is_present = |members: Vec<folkmoot::Member>| members.iter().any(|member| Person::of(member.id) == person);
        let may_be_moving =
            from.is_none() || self.local_guests.get(person).is_some_and(|local_guest| local_guest.is_shared());
        (may_be_moving || self.node.present().await.is_ok_and(is_present)).then_some(guest.home)
    }

    /// Asks a guest's home. Returns `None` if no answer came.
    async fn forward(&self, person: Person, home: PeerId, forwarded: &Forwarded) -> Option<String> {
        let content = overlay::encode(&(person, forwarded)).ok()?;
        let answer = self.node.exchange().ask(home, (TAG_GUEST_COMMAND, &content), FORWARD_TIMEOUT).await?;
        String::from_utf8(answer.into()).ok()
    }

    /// Carries out a command for the owner, or as a guest.
    async fn run(&self, caller: &Caller, invocation: Invocation, from: Option<SocketAddr>) -> Outcome {
        let invalid = |why: &str| Err(CommandError::Invalid(why.into()));
        match (caller, &invocation.command) {
            (_, Command::Events) => invalid("the events are at /events"),
            // A browser must never name a path on this machine.
            (_, Command::Send { .. } | Command::Fetch { .. }) => {
                invalid("on the page, drop or paste a file to send it, and click one to save it")
            }
            (Caller::Guest(_), Command::Status { is_current: false }) => {
                reports::guest_status(&self.node, self.latest.status().await?.as_ref().clone()).await
            }
            // Passes are checked against this view of the guests. The driver may already know the URL that replaces it.
            (Caller::Guest(_), Command::Web { is_new: false }) => {
                command::people::web(&self.node, self.node.lobby().guests().link().ok_or(CommandError::NoPage)?)
            }
            (Caller::Guest(_), command) if command.permission() == Permission::Question => self.ask(invocation).await,
            (Caller::Guest(guest), _) => {
                self.run_as(guest, &*self.local_guests.visit(guest.person, from)?, invocation).await
            }
            (_, Command::Leave) => {
                let node = self.node.clone();
                // The reply comes before the end. Without a spawner the page ends anyway.
                let _ = self.spawner.spawn_local(async move { node.leave().await });
                Ok(Reply::Leaving)
            }
            _ => invocation.run(&self.node).await,
        }
    }

    async fn run_as(&self, guest: &Guest, local_guest: &LocalGuest, invocation: Invocation) -> Outcome {
        let lobby = self.node.lobby();
        if invocation.command == Command::Leave {
            let leave = async {
                let watch = LevelWatch::begin(&self.node).await?;
                lobby.revoke(guest.person).await?;
                self.local_guests.review();
                Ok(Reply::SignedOut(watch.end(TakenBack::Access, &self.node).await?))
            };
            return Ok(self.node.durably::<_, CommandError>(leave).await?);
        }
        if matches!(invocation.command, Command::Room(_)) {
            return Err(CommandError::Invalid("only members and moderators change rooms: ask one of them".into()));
        }
        if invocation.command.permission() == Permission::MembersOnly {
            return Err(command::members_only(&self.node).await);
        }
        let user = self.local_guests.ensure_user(local_guest, &guest.name).await?;
        let reply = invocation.run_as(&user, &self.node).await?;
        if let Reply::Renamed { name } = &reply
            && let Ok(name) = name.parse()
        {
            lobby.host(guest.person, name).await?;
        }
        Ok(reply)
    }

    /// Asks the member for a guest. However many guests ask, the member answers a bounded number at once.
    async fn ask(&self, question: Invocation) -> Outcome {
        if self.open.sum() >= MAX_OPEN {
            return Err(CommandError::Busy(MAX_OPEN));
        }
        if question.command.returns_page() && self.unread.sum() > MAX_BEFORE_PAGE_BYTES {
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
        if EVERYONE.contains(&name.key().as_str()) {
            return Err(AccountError::Special(name).into());
        }
        // Without this look, each attempt at a name that is taken would use up one of the URL's guests.
        if self.local_guests.is_taken(&name, known).await {
            let in_use = refuse(NameRefusal::InUse);
            let is_reserved = self.node.lobby().guests().reserved(given).is_some_and(|it| Some(it.person()) != known);
            return Err(if is_reserved { CommandError::Reserved(name) } else { in_use });
        }
        if let Some(other) = self.node.lobby().look_alike(name.clone(), known).await? {
            return Err(AccountError::LookAlike(name, other).into());
        }
        let token = match caller {
            Caller::Newcomer(link) => {
                self.local_guests.check_room()?;
                Some(self.node.lobby().enrol(*link, name.clone()).await??)
            }
            _ => None,
        };
        let person = known.or(token.map(Token::person)).ok_or(folkmoot::Ended)?;
        let user = self.local_guests.ensure_user(&*self.local_guests.visit(person, from)?, &name).await?;
        let token = json!(token.map(|token| token.to_string()));
        let id = json!(user.id().to_string());
        Ok(Object([("token", token), ("id", id), ("name", json!(user.name()))]))
    }
}

#[cfg(test)]
mod tests {
    use chat::file::Manifest;

    use super::*;

    #[test]
    fn forwarded_commands_and_uploads_keep_their_bytes() {
        let mut file = Attachment::new(&Manifest::default(), "a.png".to_owned().into(), b"GIF89a");
        file.id = chat::FileId([6; 32]);
        file.size = 9;
        let id = MessageId { session: history::Session::new(uuid::Uuid::from_u128(1)), number: 2 };
        let upload = Upload { file, copies: 3, key: Some(MessageKey([4; 16])), reply_to: Some(id) };
        let file_hex = format!("{}0000000000000005612e706e67000000000000000901", "06".repeat(32));
        let upload_hex = format!("{file_hex}000000000000000301{}01{:032x}0000000000000002", "04".repeat(16), 1);
        for (forwarded, hex) in [
            (Forwarded::Command("a".into()), "00000000000000000000000161".to_owned()),
            (Forwarded::Upload(upload.clone()), format!("00000001{upload_hex}")),
            (Forwarded::LabelledUpload(upload, "b".into()), format!("00000002{upload_hex}000000000000000162")),
        ] {
            let bytes = overlay::encode(&forwarded).unwrap();
            assert_eq!(bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>(), hex);
        }
    }
}
