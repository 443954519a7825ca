//! The files that `folkmoot export --files` saves beside its document.
//!
//! An exported chat should still open the files that people shared. So each is fetched from the member into a
//! directory, as `ID-report.pdf` for example, and the document links to that copy. A file that cannot be had does not
//! stop the export, but makes it fail at the end.

use std::fs;
use std::path::{Path, PathBuf};

use chat::file::FileName;
use folkmoot::FileId;
use folkmoot::text::escape;

use super::super::fetch;
use super::super::find::find;
use crate::command::wire::File;
use crate::process::exit::Failure;
use crate::settings::place::Target;
use crate::stdio::stderr;

/// The digits of a file's id that go before its name, so that files of one name do not collide.
const ID_DIGITS: usize = 12;

/// The most bytes of a name that follow them. File systems take 255, and a partial file has a longer name.
const MAX_NAME_BYTES: usize = 120;

pub(super) struct Attachments {
    /// As the person gave it, so that links work wherever the document and the directory go together.
    directory: PathBuf,
    missing: usize,
}

impl Attachments {
    pub(super) fn create(directory: &Path) -> Result<Self, Failure> {
        let unusable = |error| Failure::Arguments(format!("cannot create {}: {error}", directory.display()));
        fs::create_dir_all(directory).map_err(unusable)?;
        Ok(Self { directory: directory.into(), missing: 0 })
    }

    /// Saves a file. Returns the URL of the copy, or `None` after saying why there is none.
    pub(super) fn save(&mut self, target: &Target, file: &File) -> Result<Option<String>, Failure> {
        let id: FileId = file.id.parse().map_err(|_| Failure::History("a message has an invalid file id".into()))?;
        let name = FileName::from(file.name.clone());
        let name = name.as_str();
        let start = name.char_indices().map(|(at, _)| at).find(|at| name.len() - at <= MAX_NAME_BYTES);
        let path = self.directory.join(format!("{:.ID_DIGITS$}-{}", id.to_string(), &name[start.unwrap_or(0)..]));
        // A transfer that fails here leaves its connection in the middle of a file.
        if let Err(refused) = fetch::save(&mut find(target)?.for_transfer()?, id, &path)?.check() {
            stderr::write(&format!("{} is not saved: {refused}", escape(name)));
            self.missing += 1;
            return Ok(None);
        }
        Ok(Some(url(&path)))
    }

    /// Fails if a file is missing, so that no script takes the export for complete.
    pub(super) fn finish(self) -> Result<(), Failure> {
        match self.missing {
            0 => Ok(()),
            missing => {
                Err(Failure::History(format!("the messages are exported, but {missing} of their files are not")))
            }
        }
    }
}

/// Returns a path as a relative URL, in which no character can begin a scheme or end a link.
fn url(path: &Path) -> String {
    let encode = |byte: u8| match byte {
        _ if char::from(byte) == std::path::MAIN_SEPARATOR => "/".into(),
        _ if byte.is_ascii_alphanumeric() || b"/-._".contains(&byte) => char::from(byte).into(),
        _ => format!("%{byte:02X}"),
    };
    path.to_string_lossy().bytes().map(encode).collect()
}
