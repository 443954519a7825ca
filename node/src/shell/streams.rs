//! What the commands share that stream a file through the control socket.
//!
//! `folkmoot fetch` and `folkmoot backup` get a file from a running member, over the Unix socket that otherwise carries
//! lines of JSON. Each `chunk` line announces a number of raw bytes that follow it, and the reply comes last, with the
//! total size. [`receive()`] passes the bytes on, shows the progress, and fails if some are missing.
//!
//! A failure on this side, such as an unwritable path, is given the form of a member's [`refusal()`], so that a script
//! with `--json` handles both alike.

use std::io::{self, IsTerminal as _};
use std::path::Path;

use folkmoot::FileError;
use serde_json::{Value, json};

use super::answer::Answer;
use super::member::Member;
use super::progress::Meter;
use crate::command::json::{Wishes, failure};
use crate::command::wire::{Chunk, Kind, Progress, Transferred};
use crate::platform::terminal;
use crate::process::exit::Failure;
use crate::stdio::stdout::OutputError;

/// The `ref` of every transfer.
pub(super) const REFERENCE: &str = "transfer";

/// The exit code that a shell reports after SIGPIPE.
const BROKEN_PIPE: i32 = 141;

/// Returns true if a path stands for stdout.
///
/// # Errors
///
/// It does, and stdout is a terminal or is wanted for JSON.
pub(super) fn means_stdout(path: &Path, json: bool) -> Result<bool, Failure> {
    let refuse = |why: &str| Err(Failure::Arguments(why.into()));
    match ["-", "/dev/stdout"].map(Path::new).contains(&path) {
        true if json => refuse("stdout cannot take both the file and --json: leave out one of them"),
        true if io::stdout().is_terminal() => refuse("the file could upset this terminal: name a path, or add a pipe"),
        is_stdout => Ok(is_stdout),
    }
}

/// Writes to stdout. If the reader has gone, this process ends quietly but without success, as `cat` would.
pub(super) fn to_stdout(bytes: &[u8]) -> Result<(), Failure> {
    match terminal::write(bytes) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => std::process::exit(BROKEN_PIPE),
        written => written.map_err(|error| OutputError::Failed(error.to_string()).into()),
    }
}

/// Gives a command whose bytes come before its answer, and passes them to `write`. `done` counts those that it leaves out.
pub(super) fn receive(
    member: &mut Member,
    mut command: Value,
    (what, mut done): (&str, u64),
    mut write: impl FnMut(&[u8]) -> Result<(), Failure>,
) -> Result<Answer, Failure> {
    command["ref"] = json!(REFERENCE);
    let mut meter = Meter::new();
    let mut answer = member.ask_at_length(&command, |_| {})?;
    loop {
        match answer.kind {
            Kind::Chunk => {
                let Chunk { size, total } = answer.fields()?;
                write(&member.bytes(size)?)?;
                done += size;
                meter.show_bytes(what, done, total);
            }
            Kind::Progress => {
                let entries: Progress = answer.fields()?;
                meter.show_entries(entries.done, entries.total);
            }
            Kind::Reply if done < answer.fields::<Transferred>()?.size => {
                return Err(Failure::History("the member has ended the transfer early".into()));
            }
            _ => return Ok(answer),
        }
        answer = member.next_answer(&command, |_| {})?;
    }
}

/// Returns the answer that a member gives for a failure which this process has met in its place.
pub(super) fn refusal(failed: FileError) -> Answer {
    Answer::of(failure(&wishes(), &failed.into()))
}

pub(super) fn wishes() -> Wishes {
    Wishes { reference: serde_json::value::to_raw_value(REFERENCE).ok(), ..Wishes::default() }
}
