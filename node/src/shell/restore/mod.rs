//! `folkmoot restore`, which verifies a backup and makes a data directory from it.
//!
//! A backup is a SQLite file with the group's history, and usually a folder of the files that people have shared.
//! `folkmoot restore monday.db --data-dir data` copies both, verifies the copies, and prints the steps that bring the
//! group back. It starts no member. With `--check` it only verifies.
//!
//! A flaw in the history fails the command, and the directory is cleared again. Missing shared files do not make the
//! history useless, so the restore is completed, and has an exit code of its own.

mod destination;
mod report;

use std::fs::{self, File};
use std::io::{self, IsTerminal as _, Read};
use std::path::{Path, PathBuf};

use folkmoot::backup::{self, Absence, Contents, FileFolder, Flaw};
use folkmoot::text::escape;

use self::destination::{Destination, service_of};
use self::report::Report;
use super::backup::files::Tally;
use super::backup::plan::folder_beside;
use crate::display::clock;
use crate::options::RestoreOptions;
use crate::process::exit::Failure;
use crate::stdio::{stderr, stdout};

/// The exit code if the history is sound, and some of its shared files are not.
const LACKS_FILES: u8 = 3;

/// Restores or checks a backup, and returns the exit code.
pub(crate) fn run(options: RestoreOptions) -> Result<u8, Failure> {
    let directory = if options.check { None } else { options.data_dir.as_deref() };
    let given_folder = options.files.as_deref().map(|files| open_folder(files, directory)).transpose()?;
    let source = Source(&options.file);
    let mut bytes = source.open()?;
    let destination = directory.map(Destination::begin).transpose()?;
    let contents = match &destination {
        Some(destination) => source.check_copy(&mut bytes, destination)?,
        None if source.is_plain_file() => backup::check(source.0).map_err(|flaw| source.failure(flaw))?,
        // SQLite cannot read from a pipe.
        None => source.check_copy(&mut bytes, &Destination::temporary()?)?,
    };
    let files = match given_folder {
        Some(folder) => Some(copy_files(&contents, &folder, destination.as_ref())?),
        None if options.no_files => None,
        None => copy_files_beside(&source, &contents, destination.as_ref())?,
    };
    if let Some(destination) = destination {
        destination.finish()?;
    }
    // The container image has the same paths as the package, but no systemd.
    let service = match directory.and_then(service_of) {
        Some(service) if Path::new("/run/systemd/system").exists() => Some(service),
        _ => None,
    };
    let report = Report { name: source.name(), contents, directory, service, files, now: clock::now() };
    stdout::print(&if options.json { report.json() } else { report.text() })?;
    report.warnings().iter().for_each(|warning| stderr::write(warning));
    Ok(if report.files.is_some_and(|files| !files.missing.is_empty()) { LACKS_FILES } else { 0 })
}

/// The path of a backup, or `-`.
struct Source<'a>(&'a Path);

impl Source<'_> {
    fn open(&self) -> Result<Box<dyn Read>, Failure> {
        if !self.is_stdin() {
            return Ok(Box::new(File::open(self.0).map_err(|error| self.failure(error.into()))?));
        }
        if io::stdin().is_terminal() {
            return Err(Failure::Arguments("stdin is a terminal: name the backup's file, or pipe it in".into()));
        }
        Ok(Box::new(io::stdin()))
    }

    /// Copies the backup and verifies the copy, which is what the member will read.
    fn check_copy(&self, bytes: &mut dyn Read, destination: &Destination) -> Result<Contents, Failure> {
        let copy = destination.stage(bytes, |error| self.failure(error.into()))?;
        backup::check(&copy).map_err(|flaw| self.failure(flaw))
    }

    /// Returns the folder of shared files beside the backup, if there is one.
    fn folder(&self) -> Option<PathBuf> {
        if !self.is_plain_file() {
            return None;
        }
        let beside = folder_beside(self.0);
        if beside.is_dir() {
            return Some(beside);
        }
        // A link such as `latest.db` may lead into the directory of the backups.
        let beside_target = folder_beside(&self.0.canonicalize().ok()?);
        beside_target.is_dir().then_some(beside_target)
    }

    fn is_stdin(&self) -> bool {
        self.0 == Path::new("-")
    }

    fn is_plain_file(&self) -> bool {
        !self.is_stdin() && self.0.is_file()
    }

    fn name(&self) -> String {
        if self.is_stdin() { "stdin".into() } else { self.0.display().to_string() }
    }

    fn failure(&self, flaw: Flaw) -> Failure {
        Failure::Unrestorable(self.name(), flaw)
    }
}

/// Refuses a mistyped `--files` at once, while the restore can still be repeated.
fn open_folder(files: &Path, directory: Option<&Path>) -> Result<FileFolder, Failure> {
    let unusable = |error| Failure::Arguments(format!("cannot read --files {}: {error}", files.display()));
    let whole = fs::read_dir(files).and_then(|_| files.canonicalize()).map_err(unusable)?;
    if directory.and_then(|path| path.canonicalize().ok()).is_some_and(|path| whole.starts_with(path)) {
        return Err(Failure::Arguments("--files lies within --data-dir, which must be empty: move it away".into()));
    }
    Ok(FileFolder::at(files))
}

/// Does what [`copy_files`] does with the folder beside a backup. Returns `None` if the backup does without one.
fn copy_files_beside(
    source: &Source<'_>,
    contents: &Contents,
    to: Option<&Destination>,
) -> Result<Option<Tally>, Failure> {
    // A folder beside a backup that was made without its files belongs to other backups, and may lack any of them.
    if contents.has_folder == Some(false) {
        return Ok(None);
    }
    if let Some(folder) = source.folder() {
        return copy_files(contents, &FileFolder::at(&folder), to).map(Some);
    }
    // An older backup does not say whether it ever had a folder.
    if contents.has_folder.is_none() {
        return Ok(None);
    }
    if !contents.files.is_empty() {
        let remedy = if source.is_plain_file() {
            format!("put it at {}, or name it with --files", folder_beside(source.0).display())
        } else {
            "name it with --files".into()
        };
        stderr::write(&escape(&format!(
            "the backup's folder of shared files is missing: {remedy}; if it is lost, add --no-files"
        )));
    }
    Ok(Some(Tally::all_missing(&contents.files)))
}

/// Verifies the files that a backup refers to, and copies them if there is a destination.
fn copy_files(contents: &Contents, from: &FileFolder, to: Option<&Destination>) -> Result<Tally, Failure> {
    let mut tally = Tally::default();
    for file in &contents.files {
        let found = from.read(file.id);
        match (&found, to) {
            (Ok(verified), Some(to)) => to.change(|restore| restore.folder()?.write(verified))?,
            (Err(Absence::Expired), Some(to)) => to.change(|restore| restore.folder()?.mark_expired(file.id))?,
            _ => {}
        }
        tally.count(file, found.err());
    }
    Ok(tally)
}
