//! `folkmoot check`: the mistakes in a service's settings.
//!
//! An operator runs `folkmoot check /etc/folkmoot/oncall.env` before restarting a member, and gets each mistake as
//! `FILE:LINE: error: ...`. The exit code is 0 for none, 1 for warnings and 2 for errors.
//!
//! The file must be judged as its real [`Reader`] will see it, since systemd and `--config` differ in what they accept.
//! The syntax is checked first, and then the values and the files that they name. For those, root becomes the service's
//! user, because it could read a secret that the service cannot.

mod values;

use std::collections::BTreeMap;
use std::path::Path;

use folkmoot::text::escape;

use self::values::CheckTls;
use crate::options::{CheckOptions, variables};
use crate::platform;
use crate::process::exit::Failure;
use crate::settings::config_file::{self, Purpose};
use crate::settings::env_file::{self, Assignment, Mistake};
use crate::stdio::journal::Priority;
use crate::stdio::{stderr, stdout};

/// The user of the systemd units.
const SERVICE_USER: &str = "folkmoot";

/// Who is going to read a file.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reader {
    Systemd,
    /// A member with `--config`.
    Member,
}

/// Prints the mistakes, the errors first, and returns the exit code.
pub(crate) fn run(options: CheckOptions, check_tls: CheckTls) -> Result<u8, Failure> {
    let CheckOptions { file, config, syntax, values: only_values } = options;
    let is_for_config = config.is_some();
    let reader = match &config {
        Some(file) if !config_file::is_installed(file) => Reader::Member,
        _ => Reader::Systemd,
    };
    let file = config.or(file).unwrap_or_default();
    let (assignments, mut mistakes) = match reader {
        Reader::Systemd => load_as_systemd(&file)?,
        Reader::Member => config_file::load(&file, Purpose::Start)?,
    };
    // A member with --config refuses an empty file, wherever that lies. A unit starts with it, so there it is a warning.
    if reader == Reader::Systemd
        && (is_for_config || !syntax)
        && let Some(blank) = config_file::refuse_blank(&config_file::decode(&config_file::read(&file)?))
    {
        mistakes.push(Mistake { is_error: is_for_config, ..blank });
    }
    let mut last = BTreeMap::new();
    for assignment @ Assignment { line, name, .. } in &assignments {
        let doubts = [
            last.insert(name, assignment).map(|earlier| format!("{name} replaces that of line {}", earlier.line)),
            if reader == Reader::Member { variables::doubt_in_config(name) } else { variables::doubt(name) },
        ];
        mistakes.extend(doubts.into_iter().flatten().map(|text| Mistake { line: Some(*line), is_error: false, text }));
    }
    let in_force: Vec<_> = last.into_values().collect();
    if only_values {
        mistakes.extend(values::check_each(reader, &in_force));
    } else if !syntax {
        // The secret that `init` has just written is its author's alone, until it is installed for the service.
        let awaits_installation = !config_file::is_installed(&file)
            && in_force.iter().any(|found| config_file::secret_beside(&file, &found.value).is_some());
        if reader == Reader::Systemd && !awaits_installation {
            platform::process::become_if_root(SERVICE_USER)
                .map_err(|source| Failure::System { what: "become the service's user", source })?;
        }
        mistakes.extend(values::check(&file, reader, &in_force, check_tls));
    }
    mistakes.sort_by_key(|mistake| (!mistake.is_error, mistake.line.unwrap_or(usize::MAX)));
    for Mistake { line, is_error, text } in &mistakes {
        let (priority, kind) = if *is_error { (Priority::Error, "error") } else { (Priority::Warning, "warning") };
        let line = line.map(|line| format!(":{line}")).unwrap_or_default();
        stderr::write(&priority.mark(&escape(&format!("{}{line}: {kind}: {text}", file.display()))));
    }
    if mistakes.is_empty() && !syntax && !only_values {
        stdout::print(&format!("{} has no mistakes", escape(&file.to_string_lossy())))?;
    }
    Ok(mistakes.iter().map(|mistake| 1 + u8::from(mistake.is_error)).max().unwrap_or(0))
}

fn load_as_systemd(path: &Path) -> Result<(Vec<Assignment>, Vec<Mistake>), Failure> {
    let bytes = config_file::read(path)?;
    if bytes.contains(&0) {
        let why = "systemd takes only UTF-8: save it as that, without a byte order mark";
        return Err(Failure::Arguments(format!("cannot read {}: {why}", path.display())));
    }
    let (assignments, mut mistakes) = env_file::parse(&String::from_utf8_lossy(&bytes));
    if str::from_utf8(&bytes).is_err() {
        let garbled = assignments.iter().filter(|found| found.value.contains(char::REPLACEMENT_CHARACTER));
        let text = "systemd refuses the file, because this value is not UTF-8";
        mistakes.extend(garbled.map(|found| Mistake { line: Some(found.line), is_error: true, text: text.into() }));
    }
    Ok((assignments, mistakes))
}
