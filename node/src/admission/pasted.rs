//! A secret text on stdin: pasted by a person, or written by a program.
//!
//! The text is an invitation or a group's secret. Mail may have broken it into lines, so [`read()`] takes one line
//! after another until the whole parses.
//!
//! Stdin is read without a buffer, because what follows the text may be a script's commands for the member, which
//! another reader must get. The text itself stays in one allocation that is wiped afterwards.

use std::io::{self, IsTerminal as _};

use folkmoot::internal::charset::{UTF_16LE, utf16_of};
use folkmoot::internal::input;
use futures::channel::oneshot;
use futures::future::{Either, select};
use secure::Zeroizing;
use transport::runtime::spawn_thread;

use crate::logs::diagnostics;
use crate::platform::terminal;
use crate::process::exit::Failure;
use crate::process::signals::Signals;

/// The longest text in bytes: an invitation with four long addresses, broken into short lines.
const MAX_BYTES: usize = 4096;

/// Asks a person for the text. Through a pipe there is nobody to ask.
pub(crate) fn ask(question: &str) {
    if io::stdin().is_terminal() {
        diagnostics::tell(question);
    }
}

/// Runs a blocking read of stdin. Returns `None` if a signal comes first, so that the caller can restore the terminal.
pub(crate) async fn unless_signalled<T: Send + 'static>(
    signals: &mut Signals,
    read: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> Result<Option<T>, Failure> {
    let (sender, outcome) = oneshot::channel();
    spawn_thread("stdin", move || _ = sender.send(read())).map_err(Failure::no_thread)?;
    match select(outcome, signals.next()).await {
        Either::Left((Ok(outcome), _)) => outcome.map(Some).map_err(Failure::stdin),
        _ => Ok(None),
    }
}

/// Reads one line, and not a byte more. Returns `None` at the end of the input.
pub(crate) fn line() -> io::Result<Option<String>> {
    let mut line = Vec::new();
    Ok(read_line(&mut line)?.then(|| String::from_utf8_lossy(&line).trim().into()))
}

/// Reads lines until `parse` takes all of them together, and not a byte more. `is_part` tells if an error may only mean
/// that lines are missing. An empty line after the text and the end of the input end it too.
///
/// # Errors
///
/// Stdin cannot be read. The inner error is the last one of `parse`.
pub(crate) fn read<T, E>(
    parse: impl Fn(&str) -> Result<T, E>,
    is_part: impl Fn(&E) -> bool,
) -> io::Result<Result<T, E>> {
    // A buffer that grew would leave copies behind.
    let mut text = Zeroizing::new(Vec::with_capacity(MAX_BYTES));
    loop {
        let goes_on = read_line(&mut text)?;
        let clean = input::unquote(&input::decode(&text).unwrap_or_default());
        let is_empty = clean.lines().last().is_none_or(|line| line.trim().is_empty());
        let has_begun = !clean.trim().is_empty() || clean.is_empty();
        match parse(&clean) {
            Err(error) if goes_on && (!has_begun || is_part(&error) && !is_empty) => {}
            outcome => return Ok(outcome),
        }
    }
}

/// Reads one line byte by byte, since whatever follows belongs to others. Returns false at the end of the input, and if
/// there is no more room.
fn read_line(text: &mut Vec<u8>) -> io::Result<bool> {
    while text.len() < MAX_BYTES {
        let Some(byte) = terminal::read_byte()? else { return Ok(false) };
        text.push(byte);
        let end: &[u8] = if utf16_of(text) == Some(UTF_16LE) { b"\n\0" } else { b"\n" };
        if text.ends_with(end) {
            return Ok(true);
        }
    }
    Ok(false)
}
