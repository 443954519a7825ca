//! `folkmoot send`. The end of this process cancels the upload, so that nobody gets part of a file.
//!
//! `folkmoot send app.log` shares a file with the group, and prints its id. This process reads the file, and streams it
//! through the member's Unix socket, so the member needs no access to it.
//!
//! The member must be told the size first. So stdin and small files are read into memory, and a large file is sent as a
//! [`Snapshot`] of the length that it had when it was opened.

use std::fs::{File, Metadata};
use std::io::{self, Cursor, Read};
use std::path::Path;

use chat::file::{CHUNK_BYTES, MAX_FILE_BYTES, size};
use folkmoot::FileError;
use serde_json::json;

use super::answer::Answer;
use super::find::find;
use super::member::Member;
use super::progress::{self, Meter};
use super::streams::{self, REFERENCE};
use crate::command::text::notices;
use crate::command::wire::{Kind, Stored};
use crate::process::exit::Failure;
use crate::settings::place::Target;
use crate::stdio::{stderr, stdout};

/// The size up to which a file is read at once. Those of /proc and /sys report a size that they do not have.
const SMALL_BYTES: u64 = 1 << 20;

/// The bytes to send, and their number, which the member must know first.
type Content = (Box<dyn Read>, u64);

/// The bytes that a file had when it was opened. It may grow meanwhile, as a log does.
struct Snapshot {
    rest: io::Take<File>,
    before: Metadata,
}

pub(super) fn run(
    target: &Target,
    path: &Path,
    name: Option<&str>,
    room: Option<&str>,
    json: bool,
) -> Result<(), Failure> {
    let mut member = find(target)?.for_transfer()?;
    let answer = match open(path) {
        Ok(content) => upload(&mut member, path, name, room, content)?,
        Err(failed) => streams::refusal(failed),
    };
    if json {
        stdout::print(&answer.line)?;
    }
    let Stored { file, copies, .. } = answer.reply()?;
    if copies == 1 {
        stderr::write("no other member could take a copy, so the file is lost if this member is");
    }
    if json { Ok(()) } else { Ok(stdout::print(&file.id)?) }
}

fn open(path: &Path) -> Result<Content, FileError> {
    if path == Path::new("-") {
        return drain(io::stdin());
    }
    let unusable = |error| FileError::Path(path.into(), error);
    let file = File::open(path).map_err(unusable)?;
    match file.metadata().map_err(unusable)? {
        found if found.is_dir() => Err(unusable(io::ErrorKind::IsADirectory.into())),
        found if found.len() > MAX_FILE_BYTES => Err(FileError::TooLarge(found.len())),
        found if found.len() <= SMALL_BYTES || !found.is_file() => drain(file),
        before => {
            let size = before.len();
            Ok((Box::new(Snapshot { rest: file.take(size), before }), size))
        }
    }
}

/// Reads a source of unknown size into memory.
fn drain(source: impl Read) -> Result<Content, FileError> {
    let mut bytes = Vec::new();
    let length = source.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes).map_err(FileError::Source)? as u64;
    if length > MAX_FILE_BYTES {
        return Err(FileError::Source(io::Error::other(format!("it has more than {}", size(MAX_FILE_BYTES)))));
    }
    Ok((Box::new(Cursor::new(bytes)), length))
}

fn upload(
    member: &mut Member,
    path: &Path,
    name: Option<&str>,
    room: Option<&str>,
    (mut source, size): Content,
) -> Result<Answer, Failure> {
    let is_stdin = path == Path::new("-");
    // This usually means that the command before the pipe has failed.
    if is_stdin && size == 0 {
        return Ok(streams::refusal(FileError::Source(io::Error::other("stdin is empty"))));
    }
    if progress::is_watched() {
        member.ask_at_length(&json!({ "do": "events", "ref": "events" }), |_| {})?.check()?;
    }
    let own_name = if is_stdin { "stdin".into() } else { path.file_name().unwrap_or_default().to_string_lossy() };
    let command =
        json!({ "do": "upload", "name": name.unwrap_or(&own_name), "size": size, "room": room, "ref": REFERENCE });
    let mut meter = Meter::new();
    let answer = member.ask_at_length(&command, |_| {})?;
    if answer.kind != Kind::Continue {
        return Ok(answer);
    }
    let mut chunk = vec![0; CHUNK_BYTES];
    let mut done = 0;
    while done < size {
        let chunk = &mut chunk[..(size - done).min(CHUNK_BYTES as u64) as usize];
        done += chunk.len() as u64;
        if let Err(error) = source.read_exact(chunk) {
            return Ok(streams::refusal(FileError::Source(error)));
        }
        member.write(chunk)?;
        meter.show_bytes("read", done, size);
    }
    Ok(member.next_answer(&command, |event| show(event, &mut meter))?)
}

fn show(event: &Answer, meter: &mut Meter) {
    if let Ok(transfer) = event.fields() {
        meter.show(&notices::transfer(&transfer));
    }
}

impl Read for Snapshot {
    /// Fails in place of the last bytes if the file has shrunk or was rewritten, since those would complete the upload.
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let length = self.rest.read(into)?;
        if length == 0 || self.rest.limit() == 0 {
            let now = self.rest.get_ref().metadata()?;
            if now.len() <= self.before.len() && now.modified()? != self.before.modified()? {
                return Err(io::Error::other("it changed while it was read"));
            }
        }
        Ok(length)
    }
}
