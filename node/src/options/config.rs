//! `--config FILE`. The command line wins over the file, and the file over the environment, as it does in a unit.
//!
//! The file has lines such as `FOLKMOOT_PORT=8000`. [`apply()`] merges them into a copy of the environment, from which
//! the options are then read as usual. A command that only asks a member, such as `folkmoot status --config ops.env`,
//! takes just the variables that say which member is meant.
//!
//! Inherited variables need care. A job gets `FOLKMOOT_CONTROL` from its own member, and if it names the file of
//! another group, that socket would send its command to the wrong one.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use super::variables;
use crate::process::exit::Failure;
use crate::settings::config_file::{self, Purpose};
use crate::settings::env_file::{Assignment, Mistake};
use crate::settings::host;

const CONTROL: &str = "FOLKMOOT_CONTROL";
const GROUP: &str = "FOLKMOOT_GROUP";
const NAME: &str = "FOLKMOOT_NAME";

/// The variables that say which member is meant.
const IDENTIFYING: [&str; 5] = [GROUP, NAME, "FOLKMOOT_MEMBER", CONTROL, "FOLKMOOT_DATA_DIR"];

/// Returns the value of `--config`, which is needed before clap can run. Clap reports a missing or repeated value.
pub(super) fn find(arguments: &[OsString]) -> Option<PathBuf> {
    let words: Vec<_> =
        arguments.iter().map(|word| word.to_str().unwrap_or_default()).take_while(|word| *word != "--").collect();
    if words.contains(&"--help") || words.contains(&"-h") {
        return None;
    }
    let value = match words.iter().position(|word| *word == "--config") {
        Some(option) => words.get(option + 1).copied().filter(|value| !value.starts_with("--")),
        None => words.iter().find_map(|word| word.strip_prefix("--config=")),
    };
    value.filter(|value| !value.is_empty()).map(PathBuf::from)
}

/// Adds the variables of a file to those of the environment, and returns the warnings about both.
///
/// # Errors
///
/// The file is unreadable or malformed.
pub(super) fn apply(
    path: &Path,
    purpose: Purpose,
    environment: &mut BTreeMap<OsString, OsString>,
) -> Result<Vec<String>, Failure> {
    let at = |line: usize, text: &str| format!("{}:{line}: {text}", path.display());
    let (assignments, mistakes) = config_file::load(path, purpose)?;
    match mistakes.first() {
        Some(Mistake { line: Some(line), text, .. }) => return Err(Failure::Arguments(at(*line, text))),
        Some(Mistake { line: None, text, .. }) => {
            return Err(Failure::Arguments(format!("{}: {text}", path.display())));
        }
        None => {}
    }
    let last: BTreeMap<_, _> = assignments.iter().map(|found| (found.name.as_str(), found)).collect();
    let implied: BTreeMap<_, _> = config_file::implied(path).into_iter().collect();

    environment.retain(|_, value| !value.is_empty());
    // A job inherits the variables of its own member, which must not lead to that one if the file is another group's.
    if let Some(group) = last.get(GROUP).map(|found| &found.value).or(implied.get(GROUP))
        && environment.get(&OsString::from(GROUP)).is_some_and(|inherited| inherited != group.as_str())
    {
        environment.retain(|name, _| IDENTIFYING.iter().all(|identifying| name != *identifying));
    }
    let mut warnings = Vec::new();
    // Without its group, an inherited socket may be anybody's.
    if let Some(socket) = implied.get(CONTROL)
        && !environment.contains_key(&OsString::from(GROUP))
    {
        let inherited = environment.remove(&OsString::from(CONTROL));
        let is_other_socket = inherited.is_some_and(|inherited| inherited != "none" && inherited != socket.as_str());
        if is_other_socket && purpose == Purpose::Start && !last.contains_key(CONTROL) {
            warnings.push(format!("the environment's {CONTROL} is ignored: set it in {} instead", path.display()));
        }
    }
    for (name, value) in implied {
        environment.entry(name.into()).or_insert(value.into());
    }

    for Assignment { line, name, value } in last.into_values() {
        if purpose == Purpose::Ask && !IDENTIFYING.contains(&name.as_str()) {
            continue;
        }
        variables::check_value(name, value).map_err(|why| Failure::Arguments(at(*line, &why)))?;
        match variables::doubt_in_config(name) {
            Some(doubt) => warnings.push(at(*line, &doubt)),
            None => _ = environment.insert(name.into(), value.into()),
        }
    }
    if purpose == Purpose::Start {
        environment.entry(NAME.into()).or_insert_with(|| host::default_name().unwrap_or_default().into());
    }
    Ok(warnings)
}
