//! `folkmoot backup`. A running member streams its backup; otherwise this process reads the data directory itself.

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::{env, process, thread};

use folkmoot::backup::{self, BackupError};
use futures::StreamExt as _;
use serde_json::json;
use transport::runtime::block_on;

use super::find::find;
use super::member::Member;
use super::progress::Meter;
use super::streams;
use crate::command::backup::{Unnamed, by_way_of, wait_for_mark};
use crate::command::wire::{BackedUp, Status};
use crate::platform::process::requests_to_end;
use crate::process::exit::Failure;
use crate::settings::place::Target;
use crate::stdio::{stderr, stdout};

/// Backs up the directory `from`, or else that of a running member.
pub(super) fn run(target: &Target, from: Option<&Path>, path: &Path, json: bool) -> Result<(), Failure> {
    let file = (!streams::means_stdout(path, json)?).then_some(path);
    let scratch =
        file.map_or_else(|| env::temp_dir().join(format!("folkmoot-{}", uuid::Uuid::new_v4())), backup::partial);
    remove_at_signal(scratch.clone())?;
    let index = match from {
        Some(directory) if backup::decided(directory)? == 0 => {
            let why = "it has no confirmed history: back up another member";
            return Err(BackupError::Copy(directory.into(), why.into()).into());
        }
        Some(directory) => of_directory(directory, file, &scratch)?,
        None => of_member(&mut find(target)?.for_transfer()?, file, &scratch)?,
    };
    let path = path.to_string_lossy();
    match (file, json) {
        (None, _) => stderr::write(&format!("the backup holds the history up to #{index}")),
        (Some(_), true) => stdout::print(&json!({ "path": path, "confirmed": index }).to_string())?,
        (Some(_), false) => stdout::print(&format!("{path} holds the history up to #{index}"))?,
    }
    Ok(())
}

/// Returns the last index of the backup, which goes to `file` or else to stdout.
fn of_member(member: &mut Member, file: Option<&Path>, scratch: &Path) -> Result<u64, Failure> {
    let status: Status = member.ask(&json!({ "do": "status" }))?.reply()?;
    let none = || Failure::Arguments("this member reports no --data-dir: name a data directory with --from".into());
    let directory = &status.disk.ok_or_else(none)?.path;
    let wanted = status.confirmed;
    let mut may_be_behind = status.quorum == Some(false);
    let mut has_begun = false;
    let mut stream = |write: &mut dyn FnMut(&[u8]) -> Result<(), Failure>| {
        let answer = streams::receive(member, json!({ "do": "backup" }), ("copied", 0), |bytes| {
            has_begun = true;
            write(bytes)
        });
        let reply: BackedUp = answer?.reply()?;
        may_be_behind |= reply.behind;
        Ok(reply.confirmed)
    };
    let streamed = match file {
        Some(path) => backup::create(path, |mut file: &File, _| {
            stream(&mut |bytes| file.write_all(bytes).map_err(|error| BackupError::Write(path.into(), error).into()))
        }),
        None => stream(&mut streams::to_stdout),
    };
    let index = match streamed {
        // The member is too old to stream, or its disk has no room for a copy. Its directory may be in reach from here.
        Err(Failure::Ask(refused)) if refused.is_refusal() && !has_begun && is_of(directory, &status.id) => {
            wait_for_mark(directory, wanted)?;
            copy(directory, file, scratch)?
        }
        other => other?,
    };
    if index < wanted {
        stderr::write("the member's disk is behind, so the backup lacks the latest messages");
    } else if may_be_behind {
        stderr::write("the member is not ready, so the backup may lack the latest changes: see `folkmoot doctor`");
    }
    Ok(index)
}

/// Like [`of_member`], with only the directory to say what is confirmed.
fn of_directory(directory: &Path, file: Option<&Path>, scratch: &Path) -> Result<u64, Failure> {
    let accepted = backup::accepted(directory)?;
    let index = copy(directory, file, scratch)?;
    if index < accepted {
        stderr::write(&format!(
            "the backup may lack the latest changes, because the directory has not marked its entries after #{index} \
             as confirmed: keep the directory, start its member, and back up without --from"
        ));
    }
    Ok(index)
}

/// Returns true if a directory is that of a member. In a container, the member's path may name another one here.
fn is_of(directory: &Path, member: &str) -> bool {
    let identity = fs::read_to_string(directory.join("identity")).map(secure::Zeroizing::new);
    identity.is_ok_and(|text| text.trim().parse::<secure::Identity>().is_ok_and(|own| member == own.id().to_string()))
}

/// Backs up a directory without its member.
fn copy(directory: &Path, file: Option<&Path>, scratch: &Path) -> Result<u64, Failure> {
    let mut meter = Meter::new();
    let progress = |done, total| meter.show_entries(done, total);
    if let Some(path) = file {
        return Ok(backup::write(directory, path, progress)?);
    }
    let Unnamed { file, confirmed } = by_way_of(scratch, directory, progress)?;
    let (mut file, unreadable) = (BufReader::new(file), |error: io::Error| Failure::History(error.to_string()));
    while let bytes @ [_, ..] = file.fill_buf().map_err(unreadable)? {
        streams::to_stdout(bytes)?;
        let length = bytes.len();
        file.consume(length);
    }
    Ok(confirmed)
}

/// Makes a signal remove an unfinished backup, which has the whole history, and exit as a shell would report it.
fn remove_at_signal(scratch: PathBuf) -> Result<(), Failure> {
    let signals = requests_to_end(true).map_err(|source| Failure::System { what: "listen for signals", source })?;
    let wait = move || {
        let Some(number) = block_on(signals.boxed().next()) else { return };
        let _ = fs::remove_file(&scratch).or_else(|_| fs::remove_dir_all(&scratch));
        process::exit(128 + number);
    };
    thread::Builder::new().spawn(wait).map(drop).map_err(Failure::no_thread)
}
