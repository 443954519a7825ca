//! The console of a member: a line editor on a terminal, or plain lines through pipes.
//!
//! The conversation and the answers go to stdout. Complaints go above the prompt on a terminal, and to stderr
//! otherwise.
//!
//! This is the front end that a person gets from `folkmoot --name ana`. [`Console`] only joins the parts, each of which
//! has a file of its own. An update from the member passes through them in this order:
//!
//! - `backlog` holds back the burst of old messages at the start.
//! - `thread`, `conversation` and `transcript` turn the update into lines.
//! - `numbering` delays a message briefly, so that it can show its index in the history.
//! - `printer` writes the lines.
//!
//! Typed lines go the other way, through `input`. Scripts depend on the plain form that a pipe gets, so most of what
//! serves only a person is in the `attendant`, which a pipe does not have.

mod answers;
mod attendant;
mod awaited;
mod backlog;
mod complete;
mod confirmations;
mod conversation;
mod days;
mod draft;
mod habits;
mod help;
mod holders;
mod input;
mod keys;
mod lost;
mod missed;
mod numbering;
mod opening;
mod paths;
mod present;
mod printer;
mod privacy;
mod prompt;
mod question;
mod quorum;
mod reading;
mod recent;
mod record_file;
mod reminding;
mod removal;
mod rooms;
mod screen;
pub(crate) mod secrets;
mod shorthand;
mod takeover;
pub(crate) mod terminal;
mod thread;
mod transcript;
mod undelivered;
mod unseen;
mod viewport;

use std::io::{self, IsTerminal as _};
use std::time::Instant;

use attendant::Attendant;
use awaited::AwaitedNotices;
use backlog::{Backlog, Burst};
use conversation::Conversation;
use folkmoot::{Annotation, Event, Node, Update, Via};
use futures::channel::mpsc;
use futures::future::{self, Either};
use futures::{FutureExt as _, StreamExt as _};
use numbering::Numbering;
use printer::Printer;
use rooms::Rooms;
use secrets::SecretGuard;
use terminal::Terminal;
use thread::Thread;
use transcript::Transcript;
use unseen::Subject;

use crate::command::text::notices;
use crate::command::text::paint::Paint;
use crate::command::text::shown::{Reference, Said, Shown, Watched};
use crate::display::clock::{Clock, now};
use crate::logs::diagnostics;
use crate::options::Options;
use crate::process::exit::{ExitReason, Failure};
use crate::process::signals::Signals;
use crate::session::tasks::Tasks;
use crate::session::{self, FrontEnd, Member, Opened, Start};
use crate::stdio::stdin::{self, Input, MAX_LINE_BYTES};
use crate::stdio::stdout::Output;

/// Joins the group, talks with the person, and leaves.
///
/// # Errors
///
/// The member did not start, or it left although nobody asked it to.
pub(crate) async fn run(start: Start, options: Options, signals: Signals) -> Result<(), Failure> {
    match Terminal::open().map_err(Failure::no_thread)? {
        Some((terminal, typed, output)) => on_terminal(start, &options, terminal, typed, output, signals).await,
        None => through_pipes(start, &options, signals).await,
    }
}

async fn through_pipes(start: Start, options: &Options, mut signals: Signals) -> Result<(), Failure> {
    let wanted = options.wanted()?;
    let output = Output::stdout().map_err(Failure::no_thread)?;
    let Some(member) = session::admit(start, wanted, &mut signals, &output).await? else { return Ok(()) };
    let input = stdin::lines().map_err(Failure::no_thread)?.boxed();
    let mut console = Console::new(&member, Printer::piped(output.clone()), None);
    opening::greet(&member, &console.printer, false);
    opening::instruction(&member).iter().for_each(|shown| console.printer.show(shown));
    session::run(member, input, signals, output, &mut console).await
}

async fn on_terminal(
    start: Start,
    options: &Options,
    terminal: Terminal,
    mut typed: mpsc::Receiver<Input>,
    output: Output,
    mut signals: Signals,
) -> Result<(), Failure> {
    diagnostics::show_through(&output);
    let paint = terminal.moves_cursor.then(|| Paint::new(options.wants_colours().then(Clock::local)));
    let printer = Printer::on_terminal(output.clone(), paint);
    let admitted = opening::admit(start, options, &terminal, &mut typed, &output, &printer, &mut signals).await?;
    let Some(member) = admitted else { return Ok(()) };
    let mut attendant = Attendant::new(&member, terminal).await;
    let instruction = opening::instruction(&member);
    // A new group has no messages that could bury its invitation. Otherwise that waits for the first digest.
    if member.opened == Some(Opened::Created) {
        printer.show_watched(&instruction, Watched::Instruction);
    }
    if !instruction.is_empty() {
        attendant.unseen.add(Subject::Instruction(instruction), Instant::now());
    }
    let mut console = Console::new(&member, printer, Some(attendant));
    console.awaited = AwaitedNotices::new(member.node.clone()).await;
    opening::greet(&member, &console.printer, true);
    if console.awaited.is_some() {
        console.conversation.expect_delays();
    }
    console.prompt();
    session::run(member, typed.boxed(), signals, output, &mut console).await
}

/// The interface of a member for a person.
struct Console {
    node: Node,
    printer: Printer,
    /// `None` without a terminal: there is nobody to prompt.
    attendant: Option<Attendant>,
    /// True if a person types the input, even where the output is redirected.
    is_typed: bool,
    secrets: SecretGuard,
    /// While it holds updates, all other lines wait too, since those would bury them.
    backlog: Backlog,
    conversation: Conversation,
    thread: Thread,
    transcript: Transcript,
    rooms: Rooms,
    /// `None` for pipes, whose lines keep their form.
    numbering: Option<Numbering>,
    /// The takeover that the person began, and must confirm.
    asked: Option<takeover::Asked>,
    /// The question whether a laptop is gone for good.
    question: Option<question::Question>,
    /// `None` for pipes, and with fixed voters.
    awaited: Option<AwaitedNotices>,
    /// The unsent draft with which the next prompt begins.
    kept: String,
}

impl FrontEnd for Console {
    fn show(&mut self, update: Update) {
        // Messages may be left out only while the notice that counts them is still to come.
        if !self.attendant.as_ref().is_some_and(|attendant| attendant.reading.is_counting()) {
            self.show_now(update);
        } else if let Some(update) = self.backlog.handle(update, Instant::now()) {
            self.show_now(update);
        }
    }

    fn poll_timeout(&self) -> Option<Instant> {
        if let Some(due) = self.backlog.poll_timeout() {
            return Some(due);
        }
        let held = self.numbering.as_ref().and_then(Numbering::poll_timeout);
        let search = self.attendant.as_ref().and_then(|attendant| attendant.missed.poll_timeout());
        let review = self.attendant.as_ref().and_then(|attendant| attendant.unseen.poll_timeout());
        let save = self.attendant.as_ref().and_then(|attendant| attendant.reading.poll_timeout());
        [self.conversation.poll_timeout(), self.thread.poll_timeout(), held, search, review, save]
            .into_iter()
            .flatten()
            .min()
    }

    fn handle_timeout(&mut self, now: Instant) {
        if self.backlog.poll_timeout().is_some_and(|due| now < due) {
            return;
        }
        self.release_backlog();
        let mut shown = self.conversation.handle_timeout(now);
        shown.extend(self.thread.handle_timeout(now).iter().flat_map(|left| self.conversation.handle(left, now)));
        self.print(None, shown, now);
        let holds_lines = self.numbering.as_ref().and_then(Numbering::poll_timeout).is_some();
        if let Some(attendant) = &mut self.attendant {
            attendant.reading.handle_timeout(now);
            attendant.missed.handle_timeout(self.conversation.callee(), now);
            attendant.review_screen(holds_lines || self.printer.waiting() > 0, now);
        }
    }

    async fn work(&mut self) {
        if self.backlog.poll_timeout().is_some() {
            return future::pending().await;
        }
        let Some(attendant) = &mut self.attendant else { return future::pending().await };
        let awaited = self.awaited.as_mut().map_or(Either::Right(future::pending()), |it| Either::Left(it.next()));
        let shown = futures::select_biased! {
            shown = attendant.next(&self.printer).fuse() => shown,
            shown = self.transcript.next().fuse() => shown,
            shown = awaited.fuse() => shown,
        };
        self.print(None, shown, Instant::now());
    }

    async fn act(&mut self, input: Input, tasks: &mut Tasks) -> Option<ExitReason> {
        self.release_backlog();
        let mut departure = match input {
            Input::Line(draft) => self.submit(draft, tasks).await,
            Input::TooLong => {
                self.complain(&format!("the line is longer than {MAX_LINE_BYTES} bytes: nothing was sent"))
            }
            Input::NotUtf8 => self.complain("the line is not UTF-8: nothing was sent"),
            Input::End => Some(ExitReason::EndOfInput),
            Input::Interrupted => Some(ExitReason::Signal),
        };
        if departure.is_some()
            && let Some(attendant) = &mut self.attendant
            && let Some(warning) = attendant.warn_of_leaving(!tasks.is_empty()).await
        {
            departure = self.complain(&warning);
        }
        if let Some(attendant) = &mut self.attendant {
            attendant.note_seen();
            // The answer may be long.
            attendant.unseen.handle_output(Instant::now());
        }
        if departure.is_none() {
            self.prompt();
        }
        departure
    }

    async fn prepare_to_leave(&mut self) {
        self.release_backlog();
        if let Some(attendant) = &mut self.attendant {
            attendant.note_seen();
            let undelivered = attendant.undelivered.refresh(&self.node);
            future::join3(undelivered, attendant.missed.finish(), attendant.reading.finish()).await;
        }
    }

    fn bye(&mut self, why: &ExitReason) {
        self.release_backlog();
        self.numbering.take().into_iter().flat_map(Numbering::finish).for_each(|shown| self.printer.show(&shown));
        if let Some(attendant) = &mut self.attendant {
            let can_return = !matches!(why, ExitReason::Removed | ExitReason::Fault);
            if let Some(farewell) = attendant.undelivered.farewell(can_return) {
                self.printer.complain(farewell);
            }
            attendant.terminal.finish();
        }
    }
}

impl Console {
    fn new(member: &Member, printer: Printer, attendant: Option<Attendant>) -> Self {
        let node = member.node.clone();
        let transcript = Transcript::new(node.clone(), attendant.is_some());
        let rooms = Rooms::new(&node, now());
        if let Some(attendant) = &attendant {
            attendant.terminal.present.set_rooms(rooms.names());
        }
        let last_visit = attendant.as_ref().and_then(|attendant| attendant.reading.last_visit());
        let conversation = Conversation::new(node.id(), member.callee.clone());
        let numbering = attendant.is_some().then(|| Numbering::new(node.id()));
        let thread = Thread::new(attendant.is_some());
        let is_typed = io::stdin().is_terminal();
        Self {
            node,
            rooms,
            transcript,
            printer,
            attendant,
            is_typed,
            secrets: SecretGuard::new(member.opened.map(|_| member.node.group().to_owned())),
            backlog: Backlog::new(now(), last_visit),
            conversation,
            thread,
            numbering,
            asked: None,
            question: None,
            awaited: None,
            kept: String::new(),
        }
    }

    fn show_now(&mut self, update: Update) {
        let now = Instant::now();
        if let (Some(attendant), Update::Event(Event::Private(private))) = (&mut self.attendant, &update)
            && attendant.unseen.handle_private(private, now)
        {
            return;
        }
        let hint = self.attendant.as_mut().and_then(|attendant| attendant.handle(&update, now));
        let mut shown = Vec::from_iter(self.transcript.handle_change(&update));
        if let Update::Room(room) = &update
            && let Some(attendant) = &self.attendant
        {
            shown.extend(self.rooms.handle(room));
            attendant.terminal.present.set_rooms(self.rooms.names());
        }
        let annotation =
            if let Update::Annotated(_, annotation) = &update { (**annotation).clone() } else { Default::default() };
        let (line, event) = self.thread.handle(update, now);
        shown.extend(line);
        shown.extend(event.iter().flat_map(|event| self.conversation.handle(event, now)));
        if let Some((attendant, event)) = self.attendant.as_mut().zip(event.as_ref()) {
            let above = shown.len() - usize::from(matches!(shown.last(), Some(Shown::Said(_))));
            shown.splice(above..above, attendant.reading.handle(event, &annotation, now));
        }
        if let Some(Event::Message(message)) = &event {
            // A message's line comes last, below any heading.
            let said = if let Some(Shown::Said(said)) = shown.pop_if(|last| matches!(last, Shown::Said(_))) {
                Some(said)
            } else {
                None
            };
            shown.extend(self.transcript.handle_message(message, &annotation, said, self.conversation.callee()));
        }
        if let Some(event) = &event {
            self.watch(event, &annotation, &mut shown);
        }
        if let Some(Event::Joined { name, via: Via::Gateway, known: false, .. }) = &event
            && let Some(announcement) = shown.last_mut()
            && self.attendant.is_some()
        {
            *announcement = notices::namesake(name);
        }
        shown.extend(hint);
        shown.extend(self.awaited.as_mut().zip(event.as_ref()).and_then(|(awaited, event)| awaited.handle(event)));
        self.print(event.as_ref(), shown, now);
    }

    /// On a terminal, watches the line of an event that needs the reader.
    fn watch(&mut self, event: &Event, annotation: &Annotation, lines: &mut [Shown]) {
        let Some(attendant) = &mut self.attendant else { return };
        for line in lines {
            match (event, line) {
                (Event::Private(private), Shown::Said(said)) => said.watched = Some(Watched::Private(private.id)),
                (Event::Message(message), Shown::Said(said)) => {
                    attendant.watch(said, message, annotation, self.conversation.callee());
                }
                _ => {}
            }
        }
    }

    /// Shows what is new in the backlog, if one is held back.
    fn release_backlog(&mut self) {
        let Some(Burst { omitted, shown }) = self.backlog.release() else { return };
        if let Some(attendant) = &mut self.attendant {
            attendant.reading.recount(omitted.iter().map(|(message, _)| message));
        }
        for (message, annotation) in omitted {
            self.conversation.omit(message.id, Instant::now());
            self.transcript.remember(&message, &annotation);
        }
        for update in shown {
            self.show_now(update);
        }
    }

    /// Prints the lines about an event, or those that are due without one.
    fn print(&mut self, event: Option<&Event>, mut shown: Vec<Shown>, now: Instant) {
        if let Some(numbering) = &mut self.numbering {
            shown = numbering.handle(event, shown, now);
        }
        for line in &shown {
            if let Shown::Said(Said { reference: Some(Reference::Handle(handle)), .. }) = line
                && let Some(attendant) = &self.attendant
            {
                attendant.terminal.present.add_handle(*handle);
            }
            self.printer.show(line);
        }
        if let Some(attendant) = &mut self.attendant
            && !shown.is_empty()
        {
            attendant.note_seen();
            attendant.unseen.handle_output(now);
        }
    }

    /// Asks for the next line.
    fn prompt(&mut self) {
        if let Some(Attendant { terminal, .. }) = &self.attendant {
            terminal.ask(
                format!("{}{}> ", self.conversation.name(), self.rooms.in_prompt()),
                std::mem::take(&mut self.kept),
            );
        }
    }

    fn complain(&self, line: &str) -> Option<ExitReason> {
        self.printer.complain(line);
        None
    }
}
