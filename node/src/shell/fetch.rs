//! `folkmoot fetch`. A file appears at its path once it is whole, and an interrupted fetch goes on where it stopped.
//!
//! `folkmoot fetch 3fa9c1d2 --output notes.txt` saves a file that somebody has shared in the chat. A running member
//! streams the bytes through its Unix socket, and this process writes them, so the member needs no access to the path.
//!
//! The bytes go into a partial file beside the destination, whose length says where a later attempt resumes. A file's
//! id is a hash of its content, so the result is verified before it gets its name. A file with other content at the
//! destination is never replaced.

use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::Path;

use chat::file::{CHUNK_BYTES, MAX_FILE_BYTES, Manifest};
use folkmoot::internal::{check_destination, finish_saving};
use folkmoot::{FileError, FileId};
use serde_json::json;

use super::answer::Answer;
use super::find::find;
use super::member::Member;
use super::streams;
use super::writeback::Writeback;
use crate::command::json::answer;
use crate::command::wire::{Downloaded, Fetched, Kind, Transferred};
use crate::process::exit::Failure;
use crate::settings::place::Target;
use crate::stdio::stdout;

pub(super) fn run(target: &Target, file: &str, output: &Path, json: bool) -> Result<(), Failure> {
    let is_stdout = streams::means_stdout(output, json)?;
    let mut member = find(target)?.for_transfer()?;
    let id = whole_id(&mut member, file.trim(), json)?;
    let answer =
        if is_stdout { download(&mut member, id, 0, streams::to_stdout)? } else { save(&mut member, id, output)? };
    if json {
        stdout::print(&answer.line)?;
    }
    Ok(answer.check()?)
}

/// Returns the id that a person means by its first digits. A download is verified and resumed by the whole one.
fn whole_id(member: &mut Member, given: &str, json: bool) -> Result<FileId, Failure> {
    if let Ok(whole) = given.parse() {
        return Ok(whole);
    }
    // The member completes the id, or says what is wrong with it. From this offset on there are no bytes to send.
    let answer = download(member, given, u64::MAX, |_| Ok(()))?;
    answer.require(json)?;
    let Downloaded { id, .. } = answer.reply()?;
    let whole = id.and_then(|id| id.parse().ok());
    whole
        .ok_or_else(|| Failure::Arguments("this member does not complete ids: give the whole id, or upgrade it".into()))
}

/// Saves a file, and returns the answer that the member's own `fetch` would give.
pub(super) fn save(member: &mut Member, id: FileId, path: &Path) -> Result<Answer, Failure> {
    let saved = match stream(member, id, path) {
        Err(Failure::File(failed)) => return Ok(streams::refusal(failed)),
        other => other?,
    };
    if saved.kind == Kind::Error {
        return Ok(saved);
    }
    let Transferred { size } = saved.reply()?;
    let output = std::path::absolute(path).unwrap_or_else(|_| path.into());
    let fetched = Fetched { output: output.to_string_lossy().into(), size };
    Ok(Answer::of(answer(Kind::Reply, &streams::wishes(), fetched)))
}

fn stream(member: &mut Member, id: FileId, path: &Path) -> Result<Answer, Failure> {
    let unusable = |error| Failure::File(FileError::Path(path.into(), error));
    // A pipe or a device is written to, and never replaced.
    if fs::metadata(path).is_ok_and(|found| !found.is_file() && !found.is_dir()) {
        let mut sink = File::options().write(true).open(path).map_err(unusable)?;
        return download(member, id, 0, |bytes| sink.write_all(bytes).map_err(unusable));
    }
    if is_saved(path, id)? {
        return download(member, id, u64::MAX, |_| Ok(()));
    }
    // The id in the name keeps this from meeting anybody's own file, and lets a later attempt go on with it.
    let partial = path.with_file_name(format!(".folkmoot-{:.16}.part", id.to_string()));
    let mut part = open_partial(&partial).map_err(unusable)?;
    loop {
        let offset = part.seek(SeekFrom::End(0)).map_err(unusable)?;
        let mut writer = Writeback::new(&part).map_err(unusable)?;
        // The error names the partial file, because that is what keeps a full disk full.
        let unwritable = |error| Failure::File(FileError::Path(partial.clone(), error));
        let fetched = download(member, id, offset, |bytes| writer.write_all(bytes).map_err(unwritable))?;
        if fetched.check().is_err() {
            if part.metadata().is_ok_and(|found| found.len() == 0) {
                let _ = fs::remove_file(&partial);
            }
            return Ok(fetched);
        }
        let is_intact = id_of(&part).map_err(unusable)? == id;
        writer.finish().map_err(unusable)?;
        if is_intact {
            is_saved(path, id)?;
            return finish_saving(&part, &partial, path).map(|()| fetched).map_err(unusable);
        }
        // What an earlier attempt has left is damaged.
        part.set_len(0).map_err(unusable)?;
        if offset == 0 {
            return Err(unusable(io::Error::other("it differs from what was written to it")));
        }
    }
}

pub(super) fn download(
    member: &mut Member,
    id: impl ToString,
    offset: u64,
    write: impl FnMut(&[u8]) -> Result<(), Failure>,
) -> Result<Answer, Failure> {
    let command = json!({ "do": "download", "file": id.to_string(), "offset": offset });
    streams::receive(member, command, ("fetched", offset), write)
}

/// Opens and locks a partial file. In a shared directory such as /tmp, another user may have put something there.
fn open_partial(path: &Path) -> io::Result<File> {
    let found = path.symlink_metadata().ok();
    if found.as_ref().is_some_and(|found| !found.is_file() || folkmoot::internal::other_owner(found).is_some()) {
        return Err(io::Error::other(format!("{} is in the way", path.display())));
    }
    let part = store::platform::private_file().read(true).write(true).create_new(found.is_none()).open(path)?;
    part.try_lock().map(|()| part).map_err(|_| io::Error::other("the same file is being saved there already"))
}

/// Returns true if a path has this very file, and false if it has nothing that would be lost.
fn is_saved(path: &Path, id: FileId) -> Result<bool, FileError> {
    let is_same = || File::open(path).and_then(|file| id_of(&file)).is_ok_and(|own| own == id);
    check_destination(path, |size| size <= MAX_FILE_BYTES && is_same())
}

fn id_of(mut file: &File) -> io::Result<FileId> {
    let mut manifest = Manifest::default();
    let mut chunk = Vec::with_capacity(CHUNK_BYTES);
    file.rewind()?;
    while file.take(CHUNK_BYTES as u64).read_to_end(&mut chunk)? > 0 {
        manifest.push(&chunk);
        chunk.clear();
    }
    Ok(manifest.id())
}
