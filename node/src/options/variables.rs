//! What a member would make of the variables in a service's settings.
//!
//! A service sets its options as variables, such as `FOLKMOOT_DATA_DIR`, in a file. A misspelt name sets nothing, and a
//! bad value stops the next start. `folkmoot check` and `--config` find both here, by giving the variables to the
//! member's own parser without starting a member.

use std::ffi::OsString;

use super::environment::{self, PREFIX};
use super::help::one_line;
use super::run::JobArguments;
use super::{Parsed, parse, tells_a_secret};
use crate::process::exit::Failure;
use crate::settings::Wanted;

/// Returns a warning about a variable that sets no option, although it seems meant to.
pub(crate) fn doubt(name: &str) -> Option<String> {
    let unknown = |name: &str| environment::warning::<JobArguments>(&(name.into(), "1".into()));
    let upper = name.to_uppercase();
    let option =
        upper.split_once('_').filter(|(prefix, _)| prefix.starts_with("FOLK")).map_or(&*upper, |(_, rest)| rest);
    let meant = format!("{PREFIX}{option}");
    unknown(name)
        .or_else(|| (meant != name && unknown(&meant).is_none()).then(|| format!("{name} is ignored: write {meant}")))
}

/// Does the same for `--config`, which unlike systemd puts nothing into the environment.
pub(crate) fn doubt_in_config(name: &str) -> Option<String> {
    let foreign = || format!("{name} is ignored, because --config reads only options: set it in the environment");
    doubt(name).or_else(|| (!name.starts_with(PREFIX)).then(foreign))
}

/// Checks one variable by itself.
pub(crate) fn check_value(name: &str, value: &str) -> Result<(), String> {
    if name.starts_with(PREFIX) && tells_a_secret(value) {
        return Err(format!("{name} has a secret or an invitation itself: put that in a file, and name the file"));
    }
    let completed =
        environment::complete::<JobArguments>(vec!["run".into(), "--on-leader".into()], [(name.into(), value.into())]);
    completed.map(drop).map_err(|error| one_line(&error, "folkmoot --help"))
}

/// Returns the member that the variables describe, after all checks of a start that need neither a port nor a disk.
pub(crate) fn member(variables: Vec<(OsString, OsString)>) -> Result<Wanted, Failure> {
    let Parsed::Run(options) = parse(["folkmoot", "--headless"].map(OsString::from), variables)? else {
        return Err(Failure::Arguments("these settings start no member".into()));
    };
    let wanted = options.wanted()?;
    wanted.builder.extras.setup(&wanted.builder.config)?;
    Ok(wanted)
}
