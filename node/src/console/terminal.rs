//! The terminal: a line editor on its own thread. Lines from others appear above the line being typed.
//!
//! Messages arrive while a person types, and the editor, rustyline, blocks until Enter. So the console sends that
//! thread one prompt at a time with [`Terminal::ask()`], and gets one input back for each.
//!
//! To print above a half-typed line, the screen must erase that line and draw it again, so it must know the line.
//! rustyline reveals it only to its helper. [`Watch`] therefore poses as a highlighter and a validator that change
//! nothing, and reports each redraw and each Enter. [`Binding`] likewise reports each key, from which the console
//! concludes that the person has seen what is on the screen.

use std::borrow::Cow;
use std::cell::RefCell;
use std::io::{self, IsTerminal as _};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc as std_mpsc};
use std::time::Instant;

use futures::channel::mpsc;
use futures::{SinkExt as _, StreamExt as _};
use rustyline::completion::Completer;
use rustyline::error::ReadlineError;
use rustyline::highlight::{CmdKind, Highlighter};
use rustyline::hint::Hinter;
use rustyline::history::DefaultHistory;
use rustyline::validate::{ValidationContext, ValidationResult, Validator};
use rustyline::{
    Cmd, ColorMode, CompletionType, ConditionalEventHandler, Config, Context, Editor, Event, EventContext,
    EventHandler, Helper, KeyCode, KeyEvent, Modifiers, Movement, RepeatCount,
};
use transport::runtime::spawn_thread;

use super::draft::Draft;
use super::keys::Keys;
use super::present::Present;
use super::screen::Screen;
use super::{complete, paths};
use crate::command::typed;
use crate::platform::terminal::{Settings, discard_rest_of_paste, receive_resizes};
use crate::stdio::stdin::{Input, MAX_LINES_WAITING};
use crate::stdio::stdout::Output;

const LOG_TARGET: &str = "node::cli::console::terminal";

/// How long the editor waits for the rest of an escape sequence.
const ESCAPE_TIMEOUT_MS: u16 = 250;

/// A person's terminal.
pub(super) struct Terminal {
    /// The names that Tab completes.
    pub(super) present: Present,
    pub(super) keys: Keys,
    pub(super) screen: Arc<Screen>,
    /// True if the terminal can move its cursor, and not only print one line below the other.
    pub(super) moves_cursor: bool,
    /// The prompts for the editor, each with the draft to begin with. `None` after the last one.
    prompts: Option<std_mpsc::Sender<(String, String)>>,
    began: Arc<Mutex<Began>>,
    /// The terminal's settings from before the editor changed them.
    before: Option<Settings>,
}

impl Terminal {
    /// Opens the terminal on stdin and stdout. Returns it with its input and output, or `None` without a terminal.
    ///
    /// # Errors
    ///
    /// The system could not start a thread.
    pub(super) fn open() -> io::Result<Option<(Self, mpsc::Receiver<Input>, Output)>> {
        if !is_present() {
            return Ok(None);
        }
        let screen = Arc::new(Screen::new());
        let config = Config::builder().completion_type(CompletionType::List).completion_show_all_if_ambiguous(true);
        // Without colours the editor would not call the highlighter, through which the screen follows the draft.
        let config = config.color_mode(ColorMode::Forced);
        // A pending Esc or quoted insert would swallow the mark that begins a paste, whose lines would then count as typed.
        let config = config.keyseq_timeout(Some(ESCAPE_TIMEOUT_MS));
        let Ok(mut editor) = Editor::<Watch, DefaultHistory>::with_config(config.build()) else { return Ok(None) };
        let printed = screen.clone();
        let output = Output::start("terminal", move |lines| printed.print(lines))?;
        let keys = Keys::new(output.clone(), screen.clone());
        let binding = |command| EventHandler::Conditional(Box::new(Binding { keys: keys.clone(), command }));
        editor.bind_sequence(Event::Any, binding(None));
        for key in ['V', 'Q'] {
            editor.bind_sequence(KeyEvent::ctrl(key), binding(Some(Cmd::Noop)));
        }
        // A recipient must go before all lines of a draft, and clearing it must leave none behind.
        for key in [KeyEvent::ctrl('A'), KeyEvent(KeyCode::Home, Modifiers::NONE)] {
            editor.bind_sequence(key, binding(Some(Cmd::Move(Movement::BeginningOfBuffer))));
        }
        editor.bind_sequence(KeyEvent::ctrl('U'), binding(Some(Cmd::Kill(Movement::BeginningOfBuffer))));
        // Alt-Enter arrives as Alt-Ctrl-J if the terminal has turned its carriage return into a line feed.
        for key in [KeyEvent(KeyCode::Enter, Modifiers::ALT), KeyEvent(KeyCode::Char('J'), Modifiers::CTRL_ALT)] {
            editor.bind_sequence(key, binding(Some(Cmd::Newline)));
        }
        // The other members take a stopped member for dead, and the editor does not survive a stop well.
        editor.bind_sequence(KeyEvent::ctrl('Z'), binding(Some(Cmd::Noop)));
        let present = Present::default();
        // For a terminal that cannot move its cursor there is no printer. The editor then reads plain lines.
        let moves_cursor = editor.create_external_printer().is_ok();
        let began = Arc::<Mutex<Began>>::default();
        if moves_cursor {
            editor.set_helper(Some(Watch {
                screen: screen.clone(),
                present: present.clone(),
                prompt: RefCell::default(),
                began: began.clone(),
            }));
        }
        let (prompts, asked) = std_mpsc::channel();
        let (lines, typed) = mpsc::channel(MAX_LINES_WAITING);
        let pressed = keys.clone();
        spawn_thread("editor", move || edit(editor, &asked, &pressed, lines))?;
        let before = Settings::save();
        Ok(Some((Self { present, keys, screen, moves_cursor, prompts: Some(prompts), began, before }, typed, output)))
    }

    /// Asks for one line behind a prompt. The answer is one [`Input`].
    pub(super) fn ask(&self, prompt: String, draft: String) {
        if let Some(prompts) = &self.prompts {
            let mut began = lock(&self.began);
            began.command = draft.starts_with(['@', '/']);
            began.follow(&draft);
            // The editor ends only after it has sent its last input.
            let _ = prompts.send((prompt, draft));
        }
    }

    /// Asks for one line and waits for it. Returns `None` if the person wants to leave.
    pub(super) async fn answer(&self, prompt: &str, typed: &mut mpsc::Receiver<Input>) -> Option<String> {
        self.ask(prompt.into(), String::new());
        match typed.next().await {
            Some(Input::Line(line)) => Some(line),
            _ => None,
        }
    }

    /// Returns true if the last draft began with `@` or `/` while it was still a single line.
    pub(super) fn began_command(&self) -> bool {
        lock(&self.began).command
    }

    /// Returns when the person began to type `/r`, if the draft may be such an answer.
    pub(super) fn began_answer(&self) -> Option<Instant> {
        lock(&self.began).answer
    }

    /// Stops asking for lines.
    pub(super) fn finish(&mut self) {
        self.prompts = None;
    }
}

impl Drop for Terminal {
    /// Restores the terminal's settings if the editor still waits for a line.
    fn drop(&mut self) {
        // The gate would tell as well, but a printer that is stuck on the terminal holds it.
        self.before.iter().for_each(Settings::restore);
    }
}

/// How the person began the draft.
#[derive(Default)]
struct Began {
    command: bool,
    answer: Option<Instant>,
}

impl Began {
    fn follow(&mut self, draft: &str) {
        if !draft.contains('\n') {
            self.command = draft.starts_with(['@', '/']);
        }
        let may_answer = matches!(draft, "@" | "/") || typed::answer(draft, &[]).is_some();
        self.answer = may_answer.then(|| self.answer.unwrap_or_else(Instant::now));
    }
}

fn lock(began: &Mutex<Began>) -> MutexGuard<'_, Began> {
    began.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns true if both stdin and stdout are a terminal.
pub(crate) fn is_present() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal()
}

/// Edits one line for each prompt, until the person or the program ends that.
fn edit(
    mut editor: Editor<Watch, DefaultHistory>,
    prompts: &std_mpsc::Receiver<(String, String)>,
    keys: &Keys,
    mut lines: mpsc::Sender<Input>,
) {
    receive_resizes();
    // The text typed before a byte that is not UTF-8. The next prompt begins with it.
    let mut kept = String::new();
    while let Ok((prompt, draft)) = prompts.recv() {
        let screen = editor.helper().map(|watch| watch.screen.clone());
        if let Some(screen) = &screen {
            screen.gate.opening();
        }
        let typed = editor.readline_with_initial(&prompt, (&(std::mem::take(&mut kept) + &draft), ""));
        if let Some(screen) = &screen {
            screen.handle_entered(&prompt, typed.as_deref().unwrap_or_default());
            screen.gate.closed();
        }
        let input = match typed {
            Ok(line) => {
                // A terminal that cannot move its cursor passes on only whole lines.
                keys.handle_presence();
                // The history is in memory, so nothing can go wrong with it.
                let _ = editor.add_history_entry(line.as_str());
                Input::Line(line)
            }
            Err(ReadlineError::Interrupted) => Input::Interrupted,
            Err(ReadlineError::Eof) => Input::End,
            Err(ReadlineError::Io(error)) if error.kind() == io::ErrorKind::InvalidData => {
                kept = screen.map(|screen| screen.typed()).unwrap_or_default();
                discard_rest_of_paste();
                Input::NotUtf8
            }
            Err(error) => {
                tracing::warn!(target: LOG_TARGET, %error, "cannot read the terminal: the input ends here");
                Input::End
            }
        };
        if transport::runtime::block_on(lines.send(input)).is_err() {
            return;
        }
    }
}

/// Reports a key, and gives it a command in place of the editor's own.
struct Binding {
    keys: Keys,
    command: Option<Cmd>,
}

impl ConditionalEventHandler for Binding {
    fn handle(&self, event: &Event, _: RepeatCount, _: bool, context: &EventContext<'_>) -> Option<Cmd> {
        match event.get(0) {
            // Some cursor reports look like F3, and the strings with which a terminal answers begin like Alt and a key.
            Some(
                KeyEvent(KeyCode::UnknownEscSeq | KeyCode::F(3), _)
                | KeyEvent(KeyCode::Char(']' | 'P' | '_'), Modifiers::ALT),
            ) => self.keys.handle_report(Instant::now()),
            _ => self.keys.handle_key(Instant::now()),
        }
        if event.get(0) == Some(&KeyEvent::ctrl('C')) && !context.line().is_empty() {
            return Some(Cmd::Kill(Movement::WholeBuffer));
        }
        self.command.clone()
    }
}

/// The editor's helper. It tells the screen what is drawn and when a line is accepted, and completes words.
struct Watch {
    screen: Arc<Screen>,
    present: Present,
    /// The prompt of the redraw under way. It changes during a search in the history.
    prompt: RefCell<String>,
    began: Arc<Mutex<Began>>,
}

impl Hinter for Watch {
    type Hint = String;
}

impl Validator for Watch {
    /// Notes that the line is about to end. The editor calls this when the person presses Enter.
    fn validate(&self, _: &mut ValidationContext<'_>) -> rustyline::Result<ValidationResult> {
        self.screen.gate.closing();
        Ok(ValidationResult::Valid(None))
    }
}

impl Completer for Watch {
    type Candidate = String;

    /// Completes the word before the cursor. The editor calls this when the person presses Tab.
    fn complete(&self, line: &str, cursor: usize, _: &Context<'_>) -> rustyline::Result<(usize, Vec<String>)> {
        self.screen.handle_scrolled();
        if let Some(found) = paths::complete(&line[..cursor], paths::entries) {
            return Ok(found);
        }
        if let Some(found) = complete::rooms(&line[..cursor], &self.present.rooms()) {
            return Ok(found);
        }
        if let Some(found) = complete::handles(&line[..cursor], &self.present.handles()) {
            return Ok(found);
        }
        let among = |names: Vec<_>| complete::candidates(&line[..cursor], &names);
        let (start, found) = among(self.present.all_names());
        // With those who are away, there may be too many to list.
        Ok(if found.is_empty() { among(self.present.names()) } else { (start, found) })
    }
}

/// Highlights nothing. These calls are the only way to learn what the editor draws.
impl Highlighter for Watch {
    fn highlight_prompt<'b, 's: 'b, 'p: 'b>(&'s self, prompt: &'p str, _: bool) -> Cow<'b, str> {
        prompt.clone_into(&mut self.prompt.borrow_mut());
        prompt.into()
    }

    fn highlight<'l>(&self, line: &'l str, cursor: usize) -> Cow<'l, str> {
        lock(&self.began).follow(line);
        self.screen.draw(Draft { prompt: self.prompt.take(), text: line.into(), cursor });
        line.into()
    }

    /// Asks for a full redraw after every key, so that no change goes unseen.
    fn highlight_char(&self, _: &str, _: usize, _: CmdKind) -> bool {
        true
    }
}

impl Helper for Watch {}
