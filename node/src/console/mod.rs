//! The console of a member: a line editor on a terminal, or plain lines through pipes.
//!
//! The conversation and the answers go to stdout. Complaints go above the prompt on a terminal, and to stderr
//! otherwise.

mod complete;
mod confirmations;
mod conversation;
mod draft;
mod numbering;
mod present;
mod printer;
mod prompt;
mod quorum;
mod screen;
mod takeover;
pub(crate) mod terminal;
mod thread;

use std::io::{self, IsTerminal as _};
use std::pin::pin;
use std::time::Instant;

use conversation::Conversation;
use folkmoot::{Event, Name, Node, PeerId, StartError, Update, text};
use futures::StreamExt as _;
use futures::channel::mpsc;
use futures::future::{Either, select};
use numbering::Numbering;
use printer::Printer;
use terminal::Terminal;
use thread::Thread;

use crate::command::plain::{invitation, known_names};
use crate::command::text::format::{self, Ids};
use crate::command::text::paint::Paint;
use crate::command::text::shown::Shown;
use crate::command::typed::{Typed, parse_among, parse_piped};
use crate::command::{Command, Outcome, reply};
use crate::display::clock::{Clock, now};
use crate::display::links::links;
use crate::logs::diagnostics;
use crate::options::Options;
use crate::process::exit::{ExitReason, Failure};
use crate::process::signals::Signals;
use crate::session::tasks::Tasks;
use crate::session::{self, FrontEnd, Member, Start};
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
    console.greet(member.has_created_group);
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
    let admitted = admit(start, options, &terminal, &mut typed, &output, &printer, &mut signals).await?;
    let Some(member) = admitted else { return Ok(()) };
    terminal.present.begin(member.node.admitted_with(), member.node.id());
    let mut console = Console::new(&member, printer, Some(terminal));
    console.greet(member.has_created_group);
    console.prompt();
    session::run(member, typed.boxed(), signals, output, &mut console).await
}

/// Joins the group, and asks the person for names until the group accepts one. Returns `None` if the person leaves.
async fn admit(
    start: Start,
    options: &Options,
    terminal: &Terminal,
    typed: &mut mpsc::Receiver<Input>,
    output: &Output,
    printer: &Printer,
    signals: &mut Signals,
) -> Result<Option<Member>, Failure> {
    let mut given = options.name.clone();
    loop {
        let answered = match given.take() {
            Some(given) => Some(given),
            None => match select(pin!(terminal.answer("Your name: ", typed)), signals.next()).await {
                Either::Left((answered, _)) => answered,
                Either::Right(_) => None,
            },
        };
        let Some(answered) = answered else { return Ok(None) };
        let name: Name = match answered.trim().parse() {
            Ok(name) => name,
            Err(reason) => {
                printer.complain(format!("`{}` is not a name: {reason}", text::escape(&answered)));
                continue;
            }
        };
        match session::admit(start, options.wanted_as(name), signals, output).await {
            Err(Failure::Start(refused @ StartError::NameRefused { .. })) => {
                printer.complain(text::escape(&refused.to_string()));
            }
            outcome => return outcome,
        }
    }
}

/// The interface of a member for a person.
struct Console {
    node: Node,
    me: PeerId,
    printer: Printer,
    /// The terminal with the prompt. `None`: there is nobody to prompt.
    terminal: Option<Terminal>,
    /// True if a person types the input, even where the output is redirected.
    is_typed: bool,
    conversation: Conversation,
    thread: Thread,
    /// `None` for pipes, whose lines keep their form.
    numbering: Option<Numbering>,
    /// The takeover that the person began, and must confirm.
    asked: Option<takeover::Asked>,
    /// The unsent draft with which the next prompt begins.
    kept: String,
}

impl FrontEnd for Console {
    fn show(&mut self, update: Update) {
        if let Some((terminal, event)) = self.terminal.as_ref().zip(update.event()) {
            terminal.present.follow(&event, self.me);
        }
        let now = Instant::now();
        let is_answer = self.thread.answers(&update, self.me);
        let (line, event) = self.thread.handle(update, now);
        let mut shown = event.as_ref().map(|event| self.conversation.handle(event, now)).unwrap_or_default();
        if let Some(Shown::Said(said)) = shown.last_mut() {
            said.calls |= is_answer;
        }
        // A quote stands right above its reply, below any heading.
        let at = shown.iter().position(|shown| matches!(shown, Shown::Said(_))).unwrap_or(0);
        shown.splice(at..at, line);
        self.print(event.as_ref(), shown, now);
    }

    fn poll_timeout(&self) -> Option<Instant> {
        let held = self.numbering.as_ref().and_then(Numbering::poll_timeout);
        [self.conversation.poll_timeout(), self.thread.poll_timeout(), held].into_iter().flatten().min()
    }

    fn handle_timeout(&mut self, now: Instant) {
        let mut shown = self.conversation.handle_timeout(now);
        shown.extend(self.thread.handle_timeout(now).iter().flat_map(|left| self.conversation.handle(left, now)));
        self.print(None, shown, now);
    }

    async fn act(&mut self, input: Input, tasks: &mut Tasks) -> Option<ExitReason> {
        let departure = match input {
            Input::Line(draft) => self.submit(draft, tasks).await,
            Input::TooLong => {
                self.complain(&format!("the line is longer than {MAX_LINE_BYTES} bytes: nothing was sent"))
            }
            Input::NotUtf8 => self.complain("the line is not UTF-8: nothing was sent"),
            Input::End => Some(ExitReason::EndOfInput),
            Input::Interrupted => Some(ExitReason::Signal),
        };
        if departure.is_none() {
            self.prompt();
        }
        departure
    }

    fn bye(&mut self, _: &ExitReason) {
        self.numbering.take().into_iter().flat_map(Numbering::finish).for_each(|shown| self.printer.show(&shown));
        if let Some(terminal) = &mut self.terminal {
            terminal.finish();
        }
    }
}

impl Console {
    fn new(member: &Member, printer: Printer, terminal: Option<Terminal>) -> Self {
        let (node, me) = (member.node.clone(), member.node.id());
        let conversation = Conversation::new(me, member.callee.clone());
        let numbering = terminal.is_some().then(Numbering::default);
        let (thread, is_typed) = (Thread::new(terminal.is_some()), io::stdin().is_terminal());
        Self {
            node,
            me,
            printer,
            terminal,
            is_typed,
            conversation,
            thread,
            numbering,
            asked: None,
            kept: String::new(),
        }
    }

    /// Prints the lines about an event, or those that are due without one.
    fn print(&mut self, event: Option<&Event>, mut shown: Vec<Shown>, now: Instant) {
        if let Some(numbering) = &mut self.numbering {
            shown = numbering.handle(event, shown, now);
        }
        shown.iter().for_each(|shown| self.printer.show(shown));
    }

    /// Prints the gateway's address, since the system may have chosen the port. On a terminal, tells a person who is
    /// alone how others join.
    fn greet(&self, has_created_group: bool) {
        if let Some(address) = self.node.gateway() {
            self.printer.show(&Shown::News(format!("**clients may connect to {address}**")));
        }
        if has_created_group {
            let command = format!("folkmoot open {}", text::escape(self.node.group()));
            self.printer.show(&Shown::News(format!("**others run `{command}`, and paste the invitation below**")));
            invitation(&self.node).iter().for_each(|shown| self.printer.show(shown));
        }
        if self.terminal.is_none() {
            return;
        }
        if let Some(links) = links() {
            self.printer.show(&Shown::Command(format!("**your page: {}** (@web lets others in)", links.owner)));
        }
        if self.node.admitted_with().len() == 1 && !has_created_group {
            let has_secret = self.node.access().invitation().is_some();
            let by_invitation = || Shown::News("**@invite prints a line with which others join**".into());
            let way_in = || format::way_in(self.node.address(), self.node.group());
            self.printer.show(&if has_secret { by_invitation() } else { way_in() });
        }
    }

    /// Asks for the next line.
    fn prompt(&mut self) {
        if let Some(terminal) = &self.terminal {
            terminal.ask(format!("{}> ", self.conversation.name()), std::mem::take(&mut self.kept));
        }
    }

    fn complain(&self, line: &str) -> Option<ExitReason> {
        self.printer.complain(line);
        None
    }

    async fn submit(&mut self, draft: String, tasks: &mut Tasks) -> Option<ExitReason> {
        // An empty line counts too: it declines a takeover that the console asked about.
        let asked = self.asked.take();
        let began_command = self.terminal.as_ref().is_some_and(Terminal::began_command);
        let names = known_names(&draft, &self.node).await;
        let parsed =
            if self.is_typed { parse_among(&draft, began_command, &names) } else { parse_piped(&draft, &names) };
        let typed = match parsed {
            Ok(typed) => typed,
            Err(error) => {
                if draft.trim_end().contains('\n') {
                    self.kept = draft;
                }
                return self.complain(&error);
            }
        };
        let typed = match typed {
            // A person's message waits for somebody who is away. Scripts must ask for that.
            Typed::Command(Command::Msg { to, text }) if self.terminal.is_some() => {
                if known_names("@", &self.node).await.iter().all(|name| name.key() != Name::key_of(&to)) {
                    if self.terminal.as_ref().is_some_and(|terminal| terminal.moves_cursor) {
                        self.kept = draft;
                    }
                    return self
                        .complain(&format!("there is no member `{}` here now: nothing was sent", text::quote(&to)));
                }
                Typed::Command(Command::Keep { to, text })
            }
            typed => typed,
        };
        self.obey(typed, asked, tasks).await
    }

    /// Carries out a typed line. Replies from other members appear when they arrive.
    async fn obey(&mut self, typed: Typed, asked: Option<takeover::Asked>, tasks: &mut Tasks) -> Option<ExitReason> {
        let command = match typed {
            Typed::Nothing => return None,
            Typed::Help => {
                self.printer.answer(format::help());
                return None;
            }
            Typed::Invite => {
                invitation(&self.node).iter().for_each(|shown| self.printer.show(shown));
                return None;
            }
            Typed::Command(Command::Takeover { lost }) if lost.is_empty() => return self.ask_for_takeover().await,
            Typed::Command(Command::Takeover { lost }) => {
                match takeover::answer(asked, &lost.join(" "), Instant::now()) {
                    Ok(lost) => Command::Takeover { lost },
                    Err(why_not) => return self.complain(&why_not),
                }
            }
            Typed::Command(command) => command,
        };
        let (node, printer) = (self.node.clone(), self.printer.clone());
        let (unread, ids) = (printer.waiting(), if self.terminal.is_some() { Ids::Short } else { Ids::Whole });
        let answer = move |outcome: &Outcome| {
            reply::shown(outcome, &node, ids, now()).iter().for_each(|shown| printer.show(shown))
        };
        tasks.carry_out(command, &self.node, unread, answer).await
    }

    async fn ask_for_takeover(&mut self) -> Option<ExitReason> {
        match self.node.status().await {
            Ok(status) => match takeover::ask(&status, Instant::now()) {
                Ok((asked, question)) => {
                    self.asked = Some(asked);
                    self.printer.answer(question);
                    None
                }
                Err(why_not) => self.complain(&why_not),
            },
            Err(ended) => self.complain(&ended.to_string()),
        }
    }
}
