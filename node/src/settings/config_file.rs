//! A settings file as `--config` reads it: in systemd's syntax, and completed as the units would complete it.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use folkmoot::internal::charset::{self, Source};
use folkmoot::internal::input;

use super::env_file::{self, Assignment, Mistake};
use super::installed::{SERVICE_DATA, SERVICE_SETTINGS};
use super::place;
use crate::process::exit::Failure;

/// The longest settings file. One with every option is a tenth as long.
const MAX_BYTES: u64 = 64 * 1024;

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
pub(crate) fn load(path: &Path) -> Result<(Vec<Assignment>, Vec<Mistake>), Failure> {
    let bytes = read(path)?;
    // A comment may be in any code page, so only damage within a value is a mistake.
    let text = input::tidy(&charset::decode(&bytes, Source::Local).text).replace("\r\n", "\n");
    let (mut assignments, mut mistakes) = env_file::parse(&text);
    for mistake in &mut mistakes {
        mistake.is_error = true;
        mistake.text = mistake.text.replace(env_file::IGNORED, "this line is not a setting");
    }
    for Assignment { line, name, value } in &mut assignments {
        if value.contains([char::REPLACEMENT_CHARACTER, '\0']) {
            let text = "this value is neither UTF-8 nor UTF-16: save the file as UTF-8".into();
            mistakes.push(Mistake { line: Some(*line), is_error: true, text });
        }
        let is_path = env_file::names_path(name) || (name == "FOLKMOOT_CONTROL" && value != "none");
        // A secret in the place of a path stays recognisable, so that it is refused without being quoted.
        if is_path && !value.is_empty() && !secure::is_confidential(&input::unquote(value)) {
            *value = locate(path, value).to_string_lossy().into_owned();
        }
    }
    Ok((assignments, mistakes))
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

fn group(path: &Path) -> Option<&str> {
    path.file_name()?.to_str()?.strip_suffix(".env").filter(|group| !group.is_empty())
}

/// Resolves a path in a file against that file's directory, so that the working directory does not matter.
fn locate(file: &Path, value: &str) -> PathBuf {
    // `init` names the secret as it will be installed. Until then, the two files lie side by side.
    let beside = file.with_extension("secret");
    if group(file).is_some_and(|group| value == format!("{SERVICE_SETTINGS}/{group}.secret")) && beside.exists() {
        return beside;
    }
    file.parent().unwrap_or(Path::new("")).join(value)
}
