//! `folkmoot backup`. A running member streams its backup; otherwise this process reads the data directory itself.

pub(super) mod files;

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};
use std::{env, process, thread};

use folkmoot::backup::{self, BackupError, Contents};
use futures::StreamExt as _;
use serde_json::json;
use transport::runtime::block_on;

use self::files::Saving;
use super::find::find;
use super::member::Member;
use super::progress::Meter;
use super::streams;
use crate::command::backup::{Unnamed, by_way_of, wait_for_mark};
use crate::command::wire::{BackedUp, Status};
use crate::platform::process::requests_to_end;
use crate::process::exit::{AskError, Failure};
use crate::settings::place::Target;
use crate::stdio::{stderr, stdout};

/// The warning about a backup from a member whose facts were damaged.
pub(super) const LACKS_FACTS: &str = "the backup lacks facts that were damaged at its member: after a restore, retracted \
                                      messages may show again, and hooks and the topic may be gone";

/// Where a backup comes from.
enum Origin<'a> {
    Directory(&'a Path),
    Member(Member),
}

/// A history that has been backed up.
struct Written {
    /// The number of entries before its first, if that is known.
    omitted: Option<u64>,
    /// Its last index.
    confirmed: u64,
    lacks_facts: bool,
    /// True if its member is known to have later changes.
    is_stale: bool,
}

impl From<Contents> for Written {
    fn from(Contents { omitted, confirmed, lacks_facts, .. }: Contents) -> Self {
        Self { omitted: Some(omitted), confirmed, lacks_facts, is_stale: false }
    }
}

/// Backs up the directory `from`, or else that of a running member.
pub(super) fn run(
    target: &Target,
    from: Option<&Path>,
    path: &Path,
    files: Option<&Path>,
    json: bool,
) -> Result<(), Failure> {
    let file = (!streams::means_stdout(path, json)?).then_some(path);
    if files.is_some() && file.is_none() {
        return Err(Failure::Arguments("--files reads the finished backup: name a file instead of stdout".into()));
    }
    let scratch =
        file.map_or_else(|| env::temp_dir().join(format!("folkmoot-{}", uuid::Uuid::new_v4())), backup::partial);
    remove_at_signal(scratch.clone())?;
    let mut origin = match from {
        Some(directory) => Origin::Directory(directory),
        None => Origin::Member(find(target)?.for_transfer()?),
    };
    let Written { omitted, confirmed, lacks_facts, is_stale } = match &mut origin {
        Origin::Directory(directory) => of_directory(directory, file, &scratch)?,
        Origin::Member(member) => of_member(member, file, &scratch)?,
    };
    if lacks_facts {
        stderr::write(LACKS_FACTS);
    }
    let save = |folder| Saving::begin(folder)?.save(&backup::contents(path)?.files, &mut origin);
    let tally = files.map(save).transpose().map_err(|failure| Failure::UnsavedFiles(failure.to_string()))?;
    let path = path.to_string_lossy();
    let start = omitted
        .filter(|omitted| *omitted > 0)
        .map(|omitted| format!("it begins at #{}, because its member has no earlier entries", omitted + 1));
    if file.is_none() {
        stderr::write(&format!("the backup holds the history up to #{confirmed}"));
        start.iter().for_each(|start| stderr::write(start));
    } else if json {
        let reply = json!({
            "path": path,
            "omitted": omitted,
            "confirmed": confirmed,
            "lacks_facts": lacks_facts,
            "stale": is_stale,
            "files": tally,
        });
        stdout::print(&reply.to_string())?;
    } else {
        stdout::print(&format!("{path} holds the history up to #{confirmed}"))?;
        if let Some((folder, tally)) = files.zip(tally.as_ref()) {
            stdout::print(&format!("{} holds its shared files: {tally}", folder.display()))?;
        }
        start.iter().try_for_each(|start| stdout::print(start))?;
    }
    if is_stale {
        return Err(Failure::StaleBackup);
    }
    if tally.is_some_and(|tally| !tally.missing.is_empty()) {
        let remedy = "back up a running member while their holders are up, or write a lost one off by creating \
                      ID.expired in the directory of --files";
        return Err(Failure::UnsavedFiles(remedy.into()));
    }
    Ok(())
}

/// Writes a member's backup to `file`, or else to stdout.
fn of_member(member: &mut Member, file: Option<&Path>, scratch: &Path) -> Result<Written, Failure> {
    let status: Status = member.ask(&json!({ "do": "status" }))?.reply()?;
    let none = || Failure::Arguments("this member reports no --data-dir: name a data directory with --from".into());
    let disk = status.disk.ok_or_else(none)?;
    let directory = &disk.path;
    let wanted = status.confirmed;
    let lacks_quorum = status.quorum == Some(false);
    let mut may_be_behind = lacks_quorum;
    let mut has_begun = false;
    let mut stream = |write: &mut dyn FnMut(&[u8]) -> Result<(), Failure>| {
        let answer = streams::receive(member, json!({ "do": "backup" }), ("copied", 0), |bytes| {
            has_begun = true;
            write(bytes)
        });
        let reply: BackedUp = answer?.reply()?;
        may_be_behind |= reply.behind;
        Ok(Written {
            omitted: reply.omitted,
            confirmed: reply.confirmed,
            lacks_facts: reply.lacks_facts,
            is_stale: false,
        })
    };
    let streamed = match file {
        Some(path) => backup::create(path, |mut file: &File, _| {
            stream(&mut |bytes| file.write_all(bytes).map_err(|error| BackupError::Write(path.into(), error).into()))
        }),
        None => stream(&mut streams::to_stdout),
    };
    let written = match streamed {
        // The member is too old to stream, or its disk has no room for a copy. Its directory may be in reach from here.
        Err(Failure::Ask(refused)) if allows_reading(&refused) && !has_begun && is_of(directory, &status.id) => {
            wait_for_mark(directory, wanted)?;
            copy(directory, file, scratch)?
        }
        other => other?,
    };
    if written.confirmed < wanted || !disk.fit {
        return Ok(Written { is_stale: true, ..written });
    }
    if lacks_quorum && io::stderr().is_terminal() {
        stderr::write("members who are away may have changes that this backup lacks: `folkmoot doctor` names them");
    } else if may_be_behind {
        stderr::write("the member is not ready, so the backup may lack the latest changes: see `folkmoot doctor`");
    }
    Ok(written)
}

/// Like [`of_member`], with only the directory to say what is confirmed.
fn of_directory(directory: &Path, file: Option<&Path>, scratch: &Path) -> Result<Written, Failure> {
    if backup::decided(directory)? == 0 {
        let why = "it has no confirmed history: back up another member";
        return Err(BackupError::Copy(directory.into(), why.into()).into());
    }
    let accepted = backup::accepted(directory)?;
    let written = copy(directory, file, scratch)?;
    let index = written.confirmed;
    if index < accepted {
        stderr::write(&format!(
            "the backup may lack the latest changes, because the directory has not marked its entries after #{index} \
             as confirmed: keep the directory, start its member, and back up without --from"
        ));
    }
    Ok(written)
}

/// Returns true if a member has refused a backup, but not because of a disk on which this process would hang too.
fn allows_reading(error: &AskError) -> bool {
    matches!(error, AskError::Refused { code, .. } if code != "disk_stalled")
}

/// Returns true if a directory is that of a member. In a container, the member's path may name another one here.
fn is_of(directory: &Path, member: &str) -> bool {
    let identity = fs::read_to_string(directory.join("identity")).map(secure::Zeroizing::new);
    identity.is_ok_and(|text| text.trim().parse::<secure::Identity>().is_ok_and(|own| member == own.id().to_string()))
}

/// Backs up a directory without its member.
fn copy(directory: &Path, file: Option<&Path>, scratch: &Path) -> Result<Written, Failure> {
    let mut meter = Meter::new();
    let progress = |done, total| meter.show_entries(done, total);
    if let Some(path) = file {
        backup::write(directory, path, progress)?;
        return Ok(backup::contents(path)?.into());
    }
    let Unnamed { file, contents } = by_way_of(scratch, directory, progress)?;
    let (mut file, unreadable) = (BufReader::new(file), |error: io::Error| Failure::History(error.to_string()));
    while let bytes @ [_, ..] = file.fill_buf().map_err(unreadable)? {
        streams::to_stdout(bytes)?;
        let length = bytes.len();
        file.consume(length);
    }
    Ok(contents.into())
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
