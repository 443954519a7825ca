//! The text of a message that comes from stdin.
//!
//! A script can pipe a report into the chat, with `--stdin` or with `-` as the text. The first waits as long as it
//! takes. A lone `-` may also be meant as a dash, so it stands for stdin only if something is piped in. The text may be
//! UTF-8 or UTF-16, and loses its colour codes and its last line break.

use std::io::{self, BufRead as _, IsTerminal as _, Read as _};
use std::sync::mpsc;
use std::time::Duration;

use chat::markup::without_colours;
use folkmoot::internal::input;
use folkmoot::text::MAX_TEXT_BYTES;
use transport::runtime::spawn_thread;

use crate::options::TextSource;
use crate::process::exit::Failure;

/// How long a lone `-` waits for the first byte or the end. An inherited pipe, such as that of ssh, may bring neither.
const FIRST_BYTE_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the text from stdin, or `None` if that of the arguments counts.
pub(super) fn text(source: TextSource) -> Result<Option<String>, Failure> {
    match source {
        TextSource::Stdin => read_text().map(Some),
        TextSource::PipeIfAny if has_input()? => Ok(Some(read_text()?).filter(|text| !text.trim().is_empty())),
        _ => Ok(None),
    }
}

/// Returns true if something is piped in.
///
/// # Errors
///
/// The pipe stays open and silent. It may belong to a slow report, which must not be replaced by a dash.
fn has_input() -> Result<bool, Failure> {
    if io::stdin().is_terminal() {
        return Ok(false);
    }
    let (sender, receiver) = mpsc::channel();
    // The bytes stay in the buffer of stdin, which all threads share.
    let peek = move || _ = sender.send(io::stdin().lock().fill_buf().is_ok_and(|bytes| !bytes.is_empty()));
    spawn_thread("stdin", peek).map_err(Failure::stdin)?;
    receiver.recv_timeout(FIRST_BYTE_TIMEOUT).map_err(|_| {
        let remedy = "write --stdin to wait for the text, or `-- -` to send a dash";
        Failure::Arguments(format!("stdin was silent for {FIRST_BYTE_TIMEOUT:?}, so nothing was sent: {remedy}"))
    })
}

/// Reads the text of a message from stdin, without the line break that ends it.
fn read_text() -> Result<String, Failure> {
    // UTF-16 takes twice the room, and a byte order mark and a line break some more.
    let limit = 2 * MAX_TEXT_BYTES + 8;
    let mut bytes = Vec::new();
    let read = io::stdin().take(limit as u64 + 1).read_to_end(&mut bytes);
    read.map_err(Failure::stdin)?;
    let refuse = |why: &str| Failure::Arguments(format!("stdin {why}, so nothing was sent: `send` takes it as a file"));
    let too_long = || refuse(&format!("has more than the {MAX_TEXT_BYTES} bytes of a message"));
    if bytes.len() > limit {
        return Err(too_long());
    }
    let text = input::decode(&bytes).ok_or_else(|| refuse("is not UTF-8 or UTF-16 text"))?;
    let text = without_colours(&text);
    let text = text.strip_suffix("\r\n").or_else(|| text.strip_suffix('\n')).unwrap_or(&text);
    (text.len() <= MAX_TEXT_BYTES).then(|| text.into()).ok_or_else(too_long)
}
