//! A settings file as `--config` reads it: in systemd's syntax, and completed as the units would complete it.
//!
//! The same file of `FOLKMOOT_*` variables should work under systemd and with `folkmoot --config ops.env`. The unit
//! `folkmoot@ops` supplies the group's name, a data directory and a control socket by itself, so [`implied()`] derives
//! those from the file's name: `ops`, and `ops.data` and `ops.sock` beside it. For a file in `/etc/folkmoot` they are
//! the service's own, so that `folkmoot status --config` finds the service.
//!
//! Unlike systemd, [`load()`] lets no doubtful line pass, and resolves relative paths against the file's directory.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use folkmoot::internal::charset::{self, Source};
use folkmoot::internal::input;

use super::env_file::{self, Assignment, Mistake};
use super::installed::{SERVICE_DATA, SERVICE_SETTINGS};
use super::{place, unexpanded};
use crate::process::exit::Failure;

/// The longest settings file. One with every option is a tenth as long.
const MAX_BYTES: u64 = 64 * 1024;

/// What a command takes from the file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Everything, to start the member.
    Start,
    /// Only what finds the member. Its `--json` or `--stop-after` would mean something else to this command.
    Ask,
}

/// Reads the bytes of a settings file.
pub(crate) fn read(path: &Path) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    let why = match File::open(path).and_then(|file| file.take(MAX_BYTES + 1).read_to_end(&mut bytes)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            "there is no such file: `folkmoot init` writes one, or copy /etc/folkmoot/example.env".into()
        }
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => format!("{error}: use sudo"),
        Err(error) => error.to_string(),
        Ok(length) if length as u64 > MAX_BYTES => format!("it has more than {MAX_BYTES} bytes"),
        Ok(_) => return Ok(bytes),
    };
    Err(Failure::Arguments(format!("cannot read {}: {why}", path.display())))
}

/// Returns the assignments, with paths that lead from the working directory, and the mistakes, all of which are errors.
///
/// An empty file and a path with `~` keep only a member from starting. One that runs with them can still be asked.
pub(crate) fn load(path: &Path, purpose: Purpose) -> Result<(Vec<Assignment>, Vec<Mistake>), Failure> {
    let text = decode(&read(path)?);
    let (mut assignments, mut mistakes) = env_file::parse(&text);
    for mistake in &mut mistakes {
        mistake.is_error = true;
        mistake.text = mistake.text.replace(env_file::IGNORED, "this line is not a setting");
    }
    if purpose == Purpose::Start {
        mistakes.extend(refuse_blank(&text));
    }
    for Assignment { line, name, value } in &mut assignments {
        if value.contains([char::REPLACEMENT_CHARACTER, '\0']) {
            let text = "this value is neither UTF-8 nor UTF-16: save the file as UTF-8".into();
            mistakes.push(Mistake { line: Some(*line), is_error: true, text });
        }
        // A secret in the place of a path stays recognisable, so that it is refused without being quoted.
        if !sets_path(name, value) || secure::is_confidential(&input::unquote(value)) {
            continue;
        }
        if purpose == Purpose::Start
            && let Err(text) = unexpanded::refuse(value, directory_of(path))
        {
            mistakes.push(Mistake { line: Some(*line), is_error: true, text });
        }
        *value = locate(path, value).to_string_lossy().into_owned();
    }
    Ok((assignments, mistakes))
}

/// Returns the text of a file. A comment may be in any code page, so only damage within a value is a mistake.
pub(crate) fn decode(bytes: &[u8]) -> String {
    input::tidy(&charset::decode(bytes, Source::Local).text).replace("\r\n", "\n")
}

/// Returns an error for a file that has nothing but white space, as a copy that failed leaves it. Its member would found a
/// group of its own, and that data directory could never join the intended one.
pub(crate) fn refuse_blank(text: &str) -> Option<Mistake> {
    if !text.trim().is_empty() {
        return None;
    }
    let text = "the file is empty: copy it again, or write a comment into it if the member needs no settings".into();
    Some(Mistake { line: None, is_error: true, text })
}

/// Returns the variables that a file called `GROUP.env` need not set. Another file implies none.
pub(crate) fn implied(path: &Path) -> Vec<(String, String)> {
    let Some(group) = group(path) else { return Vec::new() };
    let (data, control) = if is_installed(path) {
        (Path::new(SERVICE_DATA).join(group), Path::new(place::SERVICES).join(group).join("control"))
    } else {
        (path.with_extension("data"), path.with_extension("sock"))
    };
    let mut variables = vec![("FOLKMOOT_GROUP".to_owned(), group.to_owned())];
    variables.push(("FOLKMOOT_DATA_DIR".into(), data.display().to_string()));
    // Other systems have no control sockets.
    if std::env::consts::FAMILY == "unix" {
        variables.push(("FOLKMOOT_CONTROL".into(), control.display().to_string()));
    }
    variables
}

/// Returns true if the file lies where the units read it.
pub(crate) fn is_installed(path: &Path) -> bool {
    let directory = fs::canonicalize(path.with_file_name("."));
    directory.is_ok_and(|directory| fs::canonicalize(SERVICE_SETTINGS).is_ok_and(|settings| settings == directory))
}

/// Returns the secret beside a settings file, if `value` names the place where that secret is to be installed. `init`
/// writes such a value, and leaves the two files side by side.
pub(crate) fn secret_beside(file: &Path, value: &str) -> Option<PathBuf> {
    let beside = file.with_extension("secret");
    let is_named = value == format!("{SERVICE_SETTINGS}/{}.secret", group(file)?);
    (is_named && beside.exists()).then_some(beside)
}

/// Returns true if an assignment gives the member a path. Variables without the prefix belong to its job.
pub(crate) fn sets_path(name: &str, value: &str) -> bool {
    let is_socket = name == "FOLKMOOT_CONTROL" && value != "none";
    name.starts_with("FOLKMOOT_") && !value.is_empty() && (env_file::names_path(name) || is_socket)
}

fn directory_of(file: &Path) -> &Path {
    file.parent().unwrap_or(Path::new(""))
}

fn group(path: &Path) -> Option<&str> {
    path.file_name()?.to_str()?.strip_suffix(".env").filter(|group| !group.is_empty())
}

/// Resolves a path in a file against that file's directory, so that the working directory does not matter.
fn locate(file: &Path, value: &str) -> PathBuf {
    // This path must not begin with its `~` any longer, or the parser of the option would refuse it for every purpose.
    if unexpanded::is_for_a_shell(value) {
        return unexpanded::literally(value, directory_of(file));
    }
    secret_beside(file, value).unwrap_or_else(|| directory_of(file).join(value))
}
