//! What the chat's console does only for a person at a terminal, and not for a script on a pipe.
//!
//! An [`Attendant`] holds the parts that keep the person from missing something: where they left off, which mentions
//! and private messages they have not seen, and which of their own are not delivered yet. It passes updates to those
//! parts, and collects the results of their work in the background.
//!
//! It also holds back a likely mistake. If Ana has written privately to Ben, and he types `@ana yes`, everyone would
//! read it. So [`Attendant::read()`] refuses the line once with a warning, and leaves it in the editor. If he enters
//! the same line again straight away, it is sent.

use std::collections::BTreeMap;
use std::time::Instant;

use folkmoot::mention::Callee;
use folkmoot::{Annotation, Event, Message, MessageId, Name, Node, Update, text};
use futures::FutureExt as _;
use futures::future::{self, Either, LocalBoxFuture};

use super::answers::Answers;
use super::habits;
use super::missed::{Call, MissedCalls};
use super::printer::Printer;
use super::privacy::{Doubt, Privacy};
use super::reading::Reading;
use super::removal::Met;
use super::shorthand;
use super::terminal::Terminal;
use super::undelivered::Undelivered;
use super::unseen::digest::Entries;
use super::unseen::read::ReadMessages;
use super::unseen::{Need, Unseen};
use crate::command::plain::known_names;
use crate::command::text::shown::{Said, Shown, Watched};
use crate::command::typed::{self, Typed};
use crate::command::{Command, Destination};
use crate::session::Member;

pub(super) struct Attendant {
    pub(super) terminal: Terminal,
    pub(super) missed: MissedCalls,
    pub(super) reading: Reading,
    pub(super) undelivered: Undelivered,
    pub(super) unseen: Unseen,
    pub(super) read: ReadMessages,
    /// The earlier messages that have been printed, each with whether the reader has seen it.
    pub(super) earlier: BTreeMap<MessageId, bool>,
    /// The digest that is being prepared.
    pub(super) digest: Option<LocalBoxFuture<'static, (Need, Entries)>>,
    pub(super) node: Node,
    pub(super) privacy: Privacy,
    met: Met,
    /// The warning that the last input got.
    warned: Option<Warned>,
    /// The request for the names of those who are away, while it is open.
    away: Option<LocalBoxFuture<'static, Vec<Name>>>,
}

#[derive(PartialEq, Eq)]
enum Warned {
    Sending { draft: String, doubt: Doubt },
    Leaving,
}

/// What a draft asks for.
pub(super) struct Meaning {
    pub(super) typed: Typed,
    /// The room that the draft names, as in `/history #db`.
    pub(super) room: Option<String>,
}

impl From<Typed> for Meaning {
    fn from(typed: Typed) -> Self {
        Self { typed, room: None }
    }
}

/// Why a draft was not carried out.
pub(super) struct Refusal {
    pub(super) reason: String,
    pub(super) keeps_draft: bool,
}

impl Attendant {
    pub(super) async fn new(member: &Member, terminal: Terminal) -> Self {
        let node = member.node.clone();
        let met = Met::new(member);
        let data_dir = node.status().await.ok().and_then(|status| status.details.disk).map(|disk| disk.path);
        let missed = MissedCalls::open(node.clone(), data_dir.as_deref(), Instant::now()).await;
        let reading = Reading::open(node.clone(), data_dir.as_deref()).await;
        let undelivered = Undelivered::new(data_dir.is_some());
        undelivered.refresh(&node).await;
        terminal.present.begin(node.admitted_with(), node.id());
        terminal.present.set_away(node.away().await.unwrap_or_default());
        let privacy = Privacy::new(node.admitted_with());
        terminal.keys.on_read(node.inbox().read_marker());
        let earlier = node.inbox().unseen_of_earlier_runs().await.unwrap_or_default();
        let mut unseen = Unseen::new(earlier, Instant::now());
        unseen.add_calls(missed.unseen_of_earlier_runs(), 0, Instant::now());
        let read = ReadMessages::new(node.inbox().recently_read().await.unwrap_or_default());
        Self {
            terminal,
            missed,
            reading,
            undelivered,
            unseen,
            read,
            earlier: BTreeMap::new(),
            digest: None,
            node,
            privacy,
            met,
            warned: None,
            away: None,
        }
    }

    /// Follows an update, and returns a hint to show below it.
    pub(super) fn handle(&mut self, update: &Update, now: Instant) -> Option<Shown> {
        self.missed.handle(update, now);
        match update {
            Update::Kept(kept) => self.undelivered.handle_state(kept.id, kept.state),
            Update::Event(Event::Disk { trouble }) => self.undelivered.handle_disk(trouble.is_some()),
            Update::Authors
            | Update::Guests
            | Update::Moving(_)
            | Update::Event(Event::Left { .. } | Event::Renamed { .. } | Event::Lagged { .. }) => {
                let node = self.node.clone();
                self.away = Some(async move { node.away().await.unwrap_or_default() }.boxed_local());
            }
            _ => {}
        }
        let event = update.event()?;
        self.met.handle(&event);
        self.terminal.present.follow(&event, self.node.id());
        self.privacy.handle(&event, self.terminal.began_answer(), now)
    }

    /// Watches the line of a public message, if it calls the reader or corrects a call that they have not seen.
    pub(super) fn watch(&mut self, said: &mut Said, message: &Message, annotation: &Annotation, callee: &Callee) {
        // The bare name rings the bell too, but is no call.
        let is_call = said.calls && (annotation.reply_to.is_some() || callee.is_mentioned(message));
        let corrects_call = self.unseen.handle_edit(message.id, &annotation.replaces);
        if is_call {
            self.unseen.add_calls([Call::of(message, callee)], 0, Instant::now());
        }
        if is_call || corrects_call {
            self.missed.note_shown(message.id);
        }
        // The search decides later whether an earlier message is a missed call. If the reader has seen it by then, or it
        // is still on the screen, it need not be repeated.
        if message.earlier {
            self.earlier.insert(message.id, false);
        }
        if is_call || corrects_call || message.earlier {
            said.watched = Some(Watched::Call(message.id));
        }
    }

    /// Waits for a result of the work in the background, and returns its lines. Cancelling this loses nothing.
    pub(super) async fn next(&mut self, printer: &Printer) -> Vec<Shown> {
        let away = self.away.as_mut().map_or(Either::Right(future::pending()), Either::Left);
        let digest = self.digest.as_mut().map_or(Either::Right(future::pending()), Either::Left);
        futures::select_biased! {
            lines = self.reading.next().fuse() => return lines,
            found = self.missed.next().fuse() => {
                self.note_seen();
                let calls = found.calls.into_iter().filter(|call| self.earlier.get(&call.id) != Some(&true));
                self.unseen.add_calls(calls, found.unlisted, Instant::now());
                self.note_seen();
                return Vec::from_iter(found.notice);
            }
            (need, entries) = digest.fuse() => {
                self.digest = None;
                self.print_digest(need, entries, printer);
            }
            names = away.fuse() => {
                self.away = None;
                self.terminal.present.set_away(names);
            }
        }
        Vec::new()
    }

    /// Returns what carries out a command, and prints its answer.
    pub(super) fn answers(&self, printer: Printer) -> Answers {
        Answers { node: self.node.clone(), printer, undelivered: self.undelivered.clone(), met: self.met.clone() }
    }

    /// Returns what a draft asks for.
    ///
    /// # Errors
    ///
    /// The draft is invalid, or the person must first read a warning.
    pub(super) async fn read(&mut self, draft: &str, names: &[Name]) -> Result<Meaning, Refusal> {
        let warned = self.warned.take();
        let mut room = None;
        let (command, doubt) = match typed::answer(draft, names) {
            Some(text) => self.answer(text)?,
            None => {
                let expanded = shorthand::expand(draft, names, &self.node).await.map_err(|reason| self.hold(reason))?;
                room = expanded.room;
                match self.parse(draft, &expanded.line, names).await? {
                    Typed::Command(Command::Leave) => {
                        self.warned = warned;
                        return Ok(Typed::Command(Command::Leave).into());
                    }
                    Typed::Command(command) => {
                        let doubt = self.privacy.doubt(&command, draft);
                        (command, doubt)
                    }
                    other => return Ok(other.into()),
                }
            }
        };
        if let Some(doubt) = doubt {
            let again = if self.terminal.moves_cursor { "press Enter again" } else { "enter it again" };
            let reason = format!("{}\nnothing was sent: {again} to send it as it is", doubt.warning);
            let warning = Some(Warned::Sending { draft: draft.into(), doubt });
            if warning != warned {
                self.warned = warning;
                return Err(self.hold(reason));
            }
        }
        self.privacy.handle_sent(&command, draft);
        Ok(Meaning { typed: Typed::Command(command), room })
    }

    /// Notes an input that is not [read](Self::read) here. A warning is overruled only by the very next input.
    pub(super) fn forget_warning(&mut self) {
        self.warned = None;
    }

    /// Returns a warning if leaving would strand private messages, unless the person has just read it.
    pub(super) async fn warn_of_leaving(&mut self, is_sending: bool) -> Option<String> {
        if self.warned.replace(Warned::Leaving) == Some(Warned::Leaving) {
            return None;
        }
        self.undelivered.refresh(&self.node).await;
        if is_sending {
            self.undelivered.settle(&self.node).await;
        }
        self.undelivered.warning()
    }

    fn answer(&self, text: &str) -> Result<(Command, Option<Doubt>), Refusal> {
        let Some(to) = self.privacy.recipient(self.terminal.began_answer()) else {
            return Err(self.hold("nothing was sent: there is no private message to answer; use @msg NAME TEXT".into()));
        };
        if text.trim().is_empty() {
            return Err(Refusal { reason: format!("/r TEXT answers {} privately", to.name), keeps_draft: false });
        }
        let command =
            Command::Msg { to: to.id.to_string(), text: text.into(), may_wait: true, key: None, written_at: None };
        Ok((command, to.doubt))
    }

    /// Parses the `line` to which a draft was [expanded](shorthand::expand).
    async fn parse(&self, draft: &str, line: &str, names: &[Name]) -> Result<Typed, Refusal> {
        if let Some(command) = shorthand::fetch_here(line) {
            return Ok(Typed::Command(command));
        }
        let parsed = typed::parse_among(line, self.terminal.began_command(), names);
        match parsed.map_err(|complaint| habits::reword(draft, complaint)) {
            Ok(Typed::Command(Command::Fetch { file, output: Destination::Path(path) })) if path.is_dir() => {
                Ok(Typed::Command(Command::Fetch { file, output: Destination::Folder(path) }))
            }
            // A person's message waits for somebody who is away. Scripts must ask for that.
            Ok(Typed::Command(Command::Msg { to, text, key, written_at, .. })) => {
                let known = known_names("@", &self.node).await;
                if Name::id_in(&to).is_none() && known.iter().all(|name| name.key() != Name::key_of(&to)) {
                    let to = text::quote(&to);
                    return Err(self.hold(format!("there is no member `{to}` here now: nothing was sent")));
                }
                Ok(Typed::Command(Command::Msg { to, text, may_wait: true, key, written_at }))
            }
            Ok(typed) => Ok(typed),
            Err(reason) if shorthand::arguments(draft, &["edit", "room"], names).is_some() => Err(self.hold(reason)),
            Err(reason) => Err(match self.privacy.recipient(None) {
                Some(to) if typed::private_start(draft).is_some() => {
                    self.hold(format!("{reason}\n/r TEXT answers {} privately", to.name))
                }
                _ => Refusal { reason, keeps_draft: draft.trim_end().contains('\n') },
            }),
        }
    }

    /// Refuses a draft, and keeps it if the terminal can edit one.
    fn hold(&self, reason: String) -> Refusal {
        Refusal { reason, keeps_draft: self.terminal.moves_cursor }
    }
}
