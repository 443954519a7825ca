//! `folkmoot check`: the mistakes in a service's settings.

mod values;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use folkmoot::text::escape;

use self::values::CheckTls;
use crate::options::{CheckOptions, variables};
use crate::platform;
use crate::process::exit::Failure;
use crate::settings::env_file::{self, Assignment, Mistake};
use crate::stdio::journal::Priority;
use crate::stdio::{stderr, stdout};

/// The longest settings file.
const MAX_BYTES: u64 = 64 * 1024;

/// The user of the systemd units.
const SERVICE_USER: &str = "folkmoot";

/// Prints the mistakes, the errors first, and returns the exit code.
pub(crate) fn run(CheckOptions { file, syntax }: CheckOptions, check_tls: CheckTls) -> Result<u8, Failure> {
    let bytes = read(&file)?;
    let (assignments, mut mistakes) = env_file::parse(&String::from_utf8_lossy(&bytes));
    let (is_utf8, mut last) = (str::from_utf8(&bytes).is_ok(), BTreeMap::new());
    for assignment @ Assignment { line, name, value } in &assignments {
        let mut note = |is_error, text: Option<String>| {
            mistakes.extend(text.map(|text| Mistake { line: Some(*line), is_error, text }));
        };
        let is_garbled = !is_utf8 && value.contains(char::REPLACEMENT_CHARACTER);
        note(true, is_garbled.then(|| "systemd refuses the file, because this value is not UTF-8".into()));
        note(
            false,
            last.insert(name, assignment).map(|earlier| format!("{name} replaces that of line {}", earlier.line)),
        );
        note(false, variables::doubt(name));
        note(false, variables::doubt_value(name, value));
    }
    if !syntax {
        platform::process::become_if_root(SERVICE_USER)
            .map_err(|source| Failure::System { what: "become the service's user", source })?;
        mistakes.extend(values::check(&file, &last.into_values().collect::<Vec<_>>(), check_tls));
    }
    mistakes.sort_by_key(|mistake| (!mistake.is_error, mistake.line.unwrap_or(usize::MAX)));
    for Mistake { line, is_error, text } in &mistakes {
        let (priority, kind) = if *is_error { (Priority::Error, "error") } else { (Priority::Warning, "warning") };
        let line = line.map(|line| format!(":{line}")).unwrap_or_default();
        stderr::write(&priority.mark(&escape(&format!("{}{line}: {kind}: {text}", file.display()))));
    }
    if mistakes.is_empty() && !syntax {
        stdout::print(&format!("{} has no mistakes", escape(&file.to_string_lossy())))?;
    }
    Ok(mistakes.iter().map(|mistake| 1 + u8::from(mistake.is_error)).max().unwrap_or(0))
}

fn read(path: &Path) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    let why = match File::open(path).and_then(|file| file.take(MAX_BYTES + 1).read_to_end(&mut bytes)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            "there is no such file: `folkmoot init` writes one, or copy /etc/folkmoot/example.env".into()
        }
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => format!("{error}: use sudo"),
        Err(error) => error.to_string(),
        Ok(length) if length as u64 > MAX_BYTES => format!("it has more than {MAX_BYTES} bytes"),
        Ok(_) if bytes.contains(&0) => "systemd takes only UTF-8: save it as that, without a byte order mark".into(),
        Ok(_) => return Ok(bytes),
    };
    Err(Failure::Arguments(format!("cannot read {}: {why}", path.display())))
}
