//! The terminal: a line editor on its own thread. Lines from others appear above the line being typed.

use std::cell::RefCell;
use std::io::{self, IsTerminal as _};
use std::sync::{Arc, mpsc as std_mpsc};
use std::thread;

use futures::channel::mpsc;
use futures::{SinkExt as _, StreamExt as _};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::stdio::{stdin, stdout};
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcgetwinsize, tcsetattr};
use rustyline::completion::Completer;
use rustyline::error::ReadlineError;
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::history::DefaultHistory;
use rustyline::validate::{ValidationContext, ValidationResult, Validator};
use rustyline::{Cmd, CompletionType, Config, Context, Editor, ExternalPrinter, Helper, KeyEvent};

use super::complete;
use super::present::Present;
use super::prompt::{Gate, Turn};
use crate::cli::stdin::{Input, MAX_LINES_WAITING};
use crate::cli::stdout::{Output, write_all};

/// The sequence that ends bracketed paste, which the editor turns on.
const BRACKETED_PASTE_OFF: &[u8] = b"\x1b[?2004l\n";

/// The width of a terminal that does not report it, in columns.
const USUAL_COLUMNS: u16 = 80;

/// A person's terminal.
pub(super) struct Terminal {
    /// The names that Tab completes.
    pub(super) present: Present,
    /// True if the terminal can move its cursor, and not only print one line below the other.
    pub(super) moves_cursor: bool,
    /// The prompts for the editor. `None` after the last one.
    prompts: Option<std_mpsc::Sender<String>>,
    gate: Arc<Gate>,
    /// The terminal's settings from before the editor changed them.
    before: Option<Termios>,
}

impl Terminal {
    /// Opens the terminal on stdin and stdout. Returns it with its input and output, or `None` without a terminal.
    ///
    /// # Errors
    ///
    /// The system could not start a thread.
    pub(super) fn open() -> io::Result<Option<(Self, mpsc::Receiver<Input>, Output)>> {
        if !io::stdin().is_terminal() || !io::stdout().is_terminal() {
            return Ok(None);
        }
        let gate = Arc::new(Gate::new());
        // The editor prints nothing while it cycles through candidates in the line. Beside a list it does.
        let config = Config::builder().completion_type(CompletionType::List).completion_show_all_if_ambiguous(true);
        let Ok(mut editor) = Editor::<Watch, DefaultHistory>::with_config(config.build()) else { return Ok(None) };
        // The other members take a stopped member for dead, and the editor does not survive a stop well.
        editor.bind_sequence(KeyEvent::ctrl('Z'), Cmd::Noop);
        // For a terminal that cannot move its cursor there is no printer. The editor then reads plain lines.
        let printer = editor.create_external_printer().ok();
        let (present, moves_cursor) = (Present::default(), printer.is_some());
        if moves_cursor {
            let (gate, present) = (gate.clone(), present.clone());
            editor.set_helper(Some(Watch { gate, present, typed: RefCell::default() }));
        }
        let (prompts, asked) = std_mpsc::channel();
        let (lines, typed) = mpsc::channel(MAX_LINES_WAITING);
        thread::Builder::new().name("editor".into()).spawn(move || edit(editor, &asked, lines))?;
        let mut way = Way { gate: gate.clone(), printer };
        let output = Output::start("terminal", move |lines| way.print(lines))?;
        let before = tcgetattr(stdin()).ok();
        Ok(Some((Self { present, moves_cursor, prompts: Some(prompts), gate, before }, typed, output)))
    }

    /// Asks for one line behind a prompt. The answer is one [`Input`].
    pub(super) fn ask(&self, prompt: String) {
        if let Some(prompts) = &self.prompts {
            // The editor ends only after it has sent its last input.
            let _ = prompts.send(prompt);
        }
    }

    /// Asks for one line and waits for it. Returns `None` if the person wants to leave.
    pub(super) async fn answer(&self, prompt: &str, typed: &mut mpsc::Receiver<Input>) -> Option<String> {
        self.ask(prompt.into());
        match typed.next().await {
            Some(Input::Line(line)) => Some(line),
            _ => None,
        }
    }

    /// Stops asking for lines.
    pub(super) fn finish(&mut self) {
        self.prompts = None;
    }
}

impl Drop for Terminal {
    /// Restores the terminal's settings if the editor still waits for a line.
    fn drop(&mut self) {
        let Some(before) = &self.before else { return };
        if self.gate.turn() != Turn::Printer {
            // The terminal may be gone, which is no reason to fail.
            let _ = tcsetattr(stdin(), OptionalActions::Now, before);
            end_bracketed_paste();
        }
    }
}

/// Ends bracketed paste. A terminal that takes nothing must not keep this process alive.
pub(crate) fn end_bracketed_paste() {
    if poll(&mut [PollFd::new(&stdout(), PollFlags::OUT)], Some(&Timespec::default())) == Ok(1) {
        let _ = write_all(stdout(), BRACKETED_PASTE_OFF);
    }
}

/// Returns the current width of the terminal, in columns.
pub(super) fn columns() -> usize {
    let known = tcgetwinsize(stdout()).ok().map(|size| size.ws_col).filter(|columns| *columns > 0);
    known.unwrap_or(USUAL_COLUMNS).into()
}

/// Edits one line for each prompt, until the person or the program ends that.
fn edit(
    mut editor: Editor<Watch, DefaultHistory>,
    prompts: &std_mpsc::Receiver<String>,
    mut lines: mpsc::Sender<Input>,
) {
    // The text typed before a byte that is not UTF-8. The next prompt begins with it.
    let mut kept = String::new();
    while let Ok(prompt) = prompts.recv() {
        let gate = editor.helper().map(|watch| watch.gate.clone());
        if let Some(gate) = &gate {
            gate.opening();
        }
        let typed = editor.readline_with_initial(&prompt, (&std::mem::take(&mut kept), ""));
        if let Some(gate) = &gate {
            gate.closed();
        }
        let input = match typed {
            Ok(line) => {
                // The history is in memory, so nothing can go wrong with it.
                let _ = editor.add_history_entry(line.as_str());
                Input::Line(line)
            }
            Err(ReadlineError::Interrupted) => Input::Interrupted,
            Err(ReadlineError::Eof) => Input::End,
            Err(ReadlineError::Io(error)) if error.kind() == io::ErrorKind::InvalidData => {
                kept = editor.helper().map(|watch| watch.typed.borrow().clone()).unwrap_or_default();
                Input::NotUtf8
            }
            Err(error) => {
                tracing::warn!(%error, "cannot read the terminal: the input ends here");
                Input::End
            }
        };
        if transport::runtime::block_on(lines.send(input)).is_err() {
            return;
        }
    }
}

/// The way to print on the terminal.
struct Way<P> {
    gate: Arc<Gate>,
    /// The editor's printer. `None`: the terminal cannot move its cursor.
    printer: Option<P>,
}

impl<P: ExternalPrinter> Way<P> {
    /// Prints whole lines, above the line being typed if there is one.
    fn print(&mut self, lines: &[u8]) -> io::Result<()> {
        let Some(printer) = &mut self.printer else { return write_all(stdout(), lines) };
        let turn = self.gate.wait();
        // An editor that has ended prints nothing more.
        if turn.is_none() && printer.print(String::from_utf8_lossy(lines).into_owned()).is_ok() {
            return Ok(());
        }
        write_all(stdout(), lines)
    }
}

/// The editor's helper. It notifies the gate of each drawn prompt and accepted line, and completes words.
struct Watch {
    gate: Arc<Gate>,
    present: Present,
    /// The text typed so far.
    typed: RefCell<String>,
}

impl Hinter for Watch {
    type Hint = String;

    /// Notes the text, and that the prompt is drawn. The editor calls this when it draws the line.
    fn hint(&self, line: &str, _: usize, _: &Context<'_>) -> Option<String> {
        line.clone_into(&mut self.typed.borrow_mut());
        self.gate.opened();
        None
    }
}

impl Validator for Watch {
    /// Notes that the line is about to end. The editor calls this when the person presses Enter.
    fn validate(&self, _: &mut ValidationContext<'_>) -> rustyline::Result<ValidationResult> {
        self.gate.closing();
        Ok(ValidationResult::Valid(None))
    }
}

impl Completer for Watch {
    type Candidate = String;

    /// Completes the word before the cursor. The editor calls this when the person presses Tab.
    fn complete(&self, line: &str, cursor: usize, _: &Context<'_>) -> rustyline::Result<(usize, Vec<String>)> {
        Ok(complete::candidates(&line[..cursor], &self.present.names()))
    }
}

impl Highlighter for Watch {}

impl Helper for Watch {}
