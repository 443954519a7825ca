//! `folkmoot backup`. A running member streams its backup; otherwise this process reads the data directory itself.
//!
//! `folkmoot backup monday.db` writes a copy of the group's history to that file, and the files that people have shared
//! to a folder beside it. With `--from DIR` it needs no member. It also reads the directory itself if the member
//! refuses, for example because its disk has no room for a copy.
//!
//! A member may lag behind its group, and only a quorum can vouch that a copy is current. A doubtful backup is still
//! better than none, so it is written first, and the doubt then becomes a warning or a failing exit code.
//! `backup/plan.rs` decides which.

pub(super) mod files;
pub(super) mod plan;

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};
use std::{env, process};

use folkmoot::backup::{self, BackupError, Contents};
use futures::StreamExt as _;
use serde_json::json;
use transport::runtime::{block_on, spawn_thread};

use self::files::Saving;
use self::plan::{Output, Plan};
use super::find::find;
use super::member::Member;
use super::progress::Meter;
use super::streams;
use crate::command::backup::{Unnamed, by_way_of, wait_for_mark};
use crate::command::wire::{BackedUp, Status};
use crate::options::Backup;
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

/// The file that a backup is about to create.
#[derive(Clone, Copy)]
struct NewFile<'a> {
    path: &'a Path,
    /// True if the shared files are saved too.
    has_folder: bool,
}

impl NewFile<'_> {
    /// Creates the file, which `fill` writes as for [`backup::create`]. It says from the start whether it needs a folder, so
    /// that `restore --check` also finds out if this command dies before it has saved the shared files.
    fn create<T>(self, fill: impl FnOnce(&File, &Path) -> Result<T, Failure>) -> Result<T, Failure> {
        backup::create(self.path, |file, partial| {
            let filled = fill(file, partial)?;
            backup::note_folder(partial, self.has_folder)?;
            Ok(filled)
        })
    }
}

/// A history that has been backed up.
struct Written {
    /// The index after which it has every message, if that is known.
    omitted: Option<u64>,
    /// Its last index.
    confirmed: u64,
    lacks_facts: bool,
    /// True if its member is known to have later changes.
    is_stale: bool,
    /// True if it reaches an index that a quorum has vouched for since the command began.
    is_current: bool,
    has_fixed_voters: bool,
}

impl From<Contents> for Written {
    fn from(Contents { omitted, confirmed, lacks_facts, current, has_fixed_voters, .. }: Contents) -> Self {
        let is_current = current == Some(true);
        Self { omitted: Some(omitted), confirmed, lacks_facts, is_stale: false, is_current, has_fixed_voters }
    }
}

/// Backs up the directory `from`, or else that of a running member.
pub(super) fn run(target: &Target, options: &Backup, json: bool) -> Result<(), Failure> {
    let path = options.path.as_path();
    let output = if streams::means_stdout(path, json)? { Output::Stdout } else { Output::File };
    let plan = Plan::new(options, output).map_err(Failure::Arguments)?;
    let files = plan.folder.as_deref();
    let file = (output == Output::File).then_some(NewFile { path, has_folder: files.is_some() });
    let scratch = match output {
        Output::File => backup::partial(path),
        Output::Stdout => env::temp_dir().join(format!("folkmoot-{}", uuid::Uuid::new_v4())),
    };
    remove_at_signal(scratch.clone())?;
    let mut origin = match &options.from {
        Some(directory) => Origin::Directory(directory),
        None => Origin::Member(find(target)?.for_transfer()?),
    };
    let Written { omitted, confirmed, lacks_facts, is_stale, is_current, has_fixed_voters } = match &mut origin {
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
        .map(|omitted| format!("it is complete only from #{}, because its member lacks earlier entries", omitted + 1));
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
            "current": is_current,
            "files": tally,
            "folder": files.map(Path::to_string_lossy),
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
    if let Some((folder, tally)) = files.zip(tally)
        && !tally.missing.is_empty()
    {
        return Err(Failure::UnsavedFiles(format!(
            "back up a running member while their holders are up, or write a lost one off with `folkmoot discard ID`, \
             or by creating ID.expired in {}",
            folder.display()
        )));
    }
    match plan.demand_for_proof(has_fixed_voters) {
        Some(demand) if !is_current => Err(Failure::UnprovenBackup(demand)),
        _ => Ok(()),
    }
}

/// Writes a member's backup to `file`, or else to stdout.
fn of_member(member: &mut Member, file: Option<NewFile<'_>>, scratch: &Path) -> Result<Written, Failure> {
    let status: Status = member.ask(&json!({ "do": "status" }))?.reply()?;
    let none = || Failure::Arguments("this member reports no --data-dir: name a data directory with --from".into());
    let disk = status.disk.ok_or_else(none)?;
    let directory = &disk.path;
    let wanted = status.confirmed;
    let lacks_quorum = status.quorum == Some(false);
    let mut is_unready = false;
    let mut has_begun = false;
    let mut stream = |write: &mut dyn FnMut(&[u8]) -> Result<(), Failure>| {
        let answer = streams::receive(member, json!({ "do": "backup" }), ("copied", 0), |bytes| {
            has_begun = true;
            write(bytes)
        });
        let reply: BackedUp = answer?.reply()?;
        is_unready = reply.behind;
        Ok(Written {
            omitted: reply.omitted,
            confirmed: reply.confirmed,
            lacks_facts: reply.lacks_facts,
            is_stale: false,
            is_current: reply.current == Some(true),
            has_fixed_voters: status.fixed_voters.is_some(),
        })
    };
    let streamed = match file {
        Some(new @ NewFile { path, .. }) => new.create(|mut file: &File, _| {
            stream(&mut |bytes| file.write_all(bytes).map_err(|error| BackupError::Write(path.into(), error).into()))
        }),
        None => stream(&mut streams::to_stdout),
    };
    let written = match streamed {
        // The member's disk may have no room for a copy. Its directory may be in reach from here.
        Err(Failure::Ask(refused)) if allows_reading(&refused) && !has_begun && is_of(directory, &status.id) => {
            let later: Status = member.ask(&json!({ "do": "status", "current": true }))?.reply()?;
            let is_vouched = later.current == Some(true) && later.disk.is_some_and(|disk| disk.fit);
            let vouched = is_vouched.then_some(later.confirmed);
            wait_for_mark(directory, vouched.unwrap_or(wanted))?;
            copy(directory, vouched, file, scratch)?
        }
        other => other?,
    };
    if written.confirmed < wanted || !disk.fit {
        return Ok(Written { is_stale: true, is_current: false, ..written });
    }
    let warning = if written.is_current {
        is_unready.then_some("the backup is current, but its member is not ready: see `folkmoot doctor`")
    } else if lacks_quorum && io::stderr().is_terminal() {
        Some("members who are away may have changes that this backup lacks: `folkmoot doctor` names them")
    } else if lacks_quorum || is_unready {
        Some("the member is not ready, so the backup may lack the latest changes: see `folkmoot doctor`")
    } else {
        Some("the member has not caught up yet, so the backup may lack the latest changes or older messages: try again")
    };
    if let Some(warning) = warning {
        stderr::write(warning);
    }
    Ok(written)
}

/// Like [`of_member`], with only the directory to say what is confirmed.
fn of_directory(directory: &Path, file: Option<NewFile<'_>>, scratch: &Path) -> Result<Written, Failure> {
    if backup::decided(directory)? == 0 {
        let why = "it has no confirmed history: back up another member";
        return Err(BackupError::Copy(directory.into(), why.into()).into());
    }
    let accepted = backup::accepted(directory)?;
    let written = copy(directory, None, file, scratch)?;
    let index = written.confirmed;
    if index < accepted {
        stderr::write(&format!(
            "the backup may lack the latest changes, because the directory has not marked its entries after #{index} \
             as confirmed: keep the directory, start its member, and back up without --from"
        ));
    } else {
        stderr::write("a backup with --from cannot be shown to be current: only a running member can ask a quorum");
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

/// Backs up a directory without its member. The backup is current if it reaches the index `vouched`.
fn copy(directory: &Path, vouched: Option<u64>, file: Option<NewFile<'_>>, scratch: &Path) -> Result<Written, Failure> {
    let mut meter = Meter::new();
    let progress = |done, total| meter.show_entries(done, total);
    if let Some(new) = file {
        new.create(|_, partial| Ok(backup::fill(directory, partial, vouched, progress)?))?;
        return Ok(backup::contents(new.path)?.into());
    }
    let Unnamed { file, contents } = by_way_of(scratch, directory, vouched, progress)?;
    let mut file = BufReader::new(file);
    let unreadable = |error: io::Error| Failure::History(error.to_string());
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
    spawn_thread("signals", wait).map(drop).map_err(Failure::no_thread)
}
