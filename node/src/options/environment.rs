//! The options in the environment: `FOLKMOOT_JOIN_TIMEOUT` sets `--join-timeout`, unless the command line has it.
//!
//! Services and containers are configured through variables. There is no second list of options for them.
//! [`complete()`] derives an option from each variable's name, and inserts it into the arguments, so that it is parsed
//! and checked like a typed one. To learn whether an option exists and takes a value, it tries it on the parser.
//!
//! Not every variable with the prefix is meant as an option, because Kubernetes and the member itself set some. So an
//! unknown one is no error, and a likely misspelling gets a [`warning()`].

use std::ffi::{OsStr, OsString};

use folkmoot::text::quote;
use structopt::StructOpt;
use structopt::clap::{ArgMatches, Error, ErrorKind};

use super::values::boolean;
use crate::settings::host;

/// The beginning of the variables' names.
pub(super) const PREFIX: &str = "FOLKMOOT_";

/// The options that may stand several times. Their variables have commas between the values.
const LISTS: [&str; 2] = ["leader", "tag"];

/// The switches that may have a value.
const WITH_VALUE: [&str; 1] = ["discover"];

/// The options without a variable. Many systems set a variable to the version of a program, and a settings file
/// outranks the environment only because somebody has typed its name.
const TYPED_ONLY: [&str; 3] = ["help", "version", "config"];

/// The variables that are meant for other commands, for the unit of jobs, or for programs that a member starts.
const OTHERS: [&str; 7] = ["MEMBER", "SIGNAL", "MAX_TIME", "QUIET", "RECORD_OUTPUT", "FENCE", "JOB"];

/// The kinds of options.
enum Kind {
    Switch,
    Value,
}

/// Adds the options of the environment to a command line, which has precedence. An empty variable sets nothing.
///
/// # Errors
///
/// The command line is invalid, or a variable has an invalid value.
pub(super) fn complete<C: StructOpt>(
    mut arguments: Vec<OsString>,
    environment: impl IntoIterator<Item = (OsString, OsString)>,
) -> Result<Vec<OsString>, Error> {
    let typed = C::clap().get_matches_from_safe(&arguments)?;
    let mut environment: Vec<_> = environment.into_iter().collect();
    // Only the commands that ask a running member have --member.
    if environment.iter().any(|variable| names_another(&typed, variable)) && kind::<C>("member").is_some() {
        environment.retain(|(variable, _)| variable != "FOLKMOOT_CONTROL");
    }
    let mut added = Vec::new();
    for (variable, value) in environment {
        if value.is_empty() {
            continue;
        }
        let Some(variable) = variable.to_str() else { continue };
        let Some(name) = variable.strip_prefix(PREFIX) else { continue };
        let option = name.to_lowercase().replace('_', "-");
        if typed.is_present(&option) || TYPED_ONLY.contains(&&*option) || is_of_kubernetes(&option, &value) {
            continue;
        }
        match kind::<C>(&option) {
            Some(Kind::Switch) => added.extend(switch(variable, &option, &value)?),
            Some(Kind::Value) => added.extend(values::<C>(variable, &option, &value)?),
            // Programs that a member starts have other variables of this prefix.
            None => {}
        }
    }
    arguments.splice(1..1, added);
    Ok(arguments)
}

/// Returns a warning about a variable that has the prefix but sets nothing. It omits the value, which may be a secret.
pub(super) fn warning<C: StructOpt>((variable, value): &(OsString, OsString)) -> Option<String> {
    let name = variable.to_str()?.strip_prefix(PREFIX)?;
    if name == "CONFIG" && !value.is_empty() {
        return Some(format!("{PREFIX}CONFIG is ignored: give --config on the command line"));
    }
    let is_of_a_service = ["SERVICE_HOST", "SERVICE_PORT", "_TCP", "_UDP"].iter().any(|part| name.contains(part))
        || is_of_kubernetes("port", value);
    let is_known = OTHERS.contains(&name) || kind::<C>(&name.to_lowercase().replace('_', "-")).is_some();
    (!value.is_empty() && !is_of_a_service && !is_known)
        .then(|| format!("{PREFIX}{} is ignored, because no option has that name: see --help", quote(name)))
}

/// Returns true if the command line names another group or member than this variable does. The socket in the environment,
/// which every job inherits, then belongs to the wrong member.
fn names_another(typed: &ArgMatches<'_>, (variable, value): &(OsString, OsString)) -> bool {
    let value = value.to_string_lossy();
    if value.is_empty() {
        return false;
    }
    match variable.to_str() {
        Some("FOLKMOOT_GROUP") => typed.value_of_lossy("group").is_some_and(|group| group != value),
        Some("FOLKMOOT_NAME") => {
            typed.value_of_lossy("member").is_some_and(|name| host::key_of(&name) != host::key_of(&value))
        }
        _ => false,
    }
}

/// Returns true for a port such as `tcp://10.96.0.7:8000`. Kubernetes sets `FOLKMOOT_PORT` to that in every container
/// beside a service named `folkmoot`.
fn is_of_kubernetes(option: &str, value: &OsStr) -> bool {
    option == "port" && value.to_str().is_some_and(|port| port.starts_with("tcp://") || port.starts_with("udp://"))
}

/// Returns the kind of an option, or `None` if there is no such option.
fn kind<C: StructOpt>(option: &str) -> Option<Kind> {
    match C::clap().get_matches_from_safe(["", &format!("--{option}")]) {
        Err(Error { kind: ErrorKind::UnknownArgument, .. }) => None,
        Err(Error { kind: ErrorKind::EmptyValue, .. }) => Some(Kind::Value),
        // The command needs other options as well. The usage in the message then has this one with its value.
        Err(error) if error.message.contains(&format!("--{option} <")) => Some(Kind::Value),
        _ => Some(Kind::Switch),
    }
}

/// Returns a switch as many times as the variable says, or with the value that it may have.
fn switch(variable: &str, option: &str, value: &OsString) -> Result<Vec<OsString>, Error> {
    let times = match value.to_str() {
        Some(value) if boolean(value).is_some() => usize::from(boolean(value) == Some(true)),
        // As in -vv.
        Some("2") if option == "verbose" => 2,
        Some(value) if WITH_VALUE.contains(&option) => return Ok(vec![format!("--{option}={value}").into()]),
        _ => {
            let wrong = format!("{variable} is `{}`: write 1 to switch --{option} on, or 0", value.to_string_lossy());
            return Err(Error::with_description(&wrong, ErrorKind::InvalidValue));
        }
    };
    Ok(vec![format!("--{option}").into(); times])
}

/// Returns an option with its value, or with each value of a list.
fn values<C: StructOpt>(variable: &str, option: &str, value: &OsString) -> Result<Vec<OsString>, Error> {
    let values = match value.to_str() {
        Some(list) if LISTS.contains(&option) => {
            list.split(',').filter(|item| !item.trim().is_empty()).map(OsString::from).collect()
        }
        _ => vec![value.clone()],
    };
    let with_value = |value| {
        let mut argument = OsString::from(format!("--{option}="));
        argument.push(value);
        argument
    };
    let arguments: Vec<_> = values.into_iter().map(with_value).collect();
    match C::clap().get_matches_from_safe([OsString::new()].iter().chain(&arguments)) {
        Err(Error { kind: kind @ ErrorKind::ValueValidation, message, .. }) => {
            let why = message.trim_start_matches("error: ");
            Err(Error::with_description(&format!("the variable {variable} is wrong: {why}"), kind))
        }
        _ => Ok(arguments),
    }
}

#[cfg(test)]
mod tests {
    use super::super::Arguments;
    use super::*;

    fn complete(typed: &str, variables: &[(&str, &str)]) -> Result<String, String> {
        let arguments = std::iter::once("node").chain(typed.split_whitespace()).map(OsString::from).collect();
        let variables = variables.iter().map(|(name, value)| (name.into(), value.into()));
        let completed = super::complete::<Arguments>(arguments, variables).map_err(|error| error.message)?;
        Ok(completed[1..].join(" ".as_ref()).into_string().unwrap())
    }

    #[test]
    fn a_variable_sets_the_option_of_its_name_unless_the_command_line_does() {
        let variables = [("FOLKMOOT_JOIN_TIMEOUT", "3"), ("FOLKMOOT_GROUP", "a b"), ("HOME", "/")];
        assert_eq!(complete("", &variables).unwrap(), "--join-timeout=3 --group=a b");
        assert_eq!(complete("--group x", &variables).unwrap(), "--join-timeout=3 --group x");
        assert_eq!(complete("--name a", &[("FOLKMOOT_NAME", "b")]).unwrap(), "--name a");
    }

    #[test]
    fn leaders_have_commas_between_them_and_those_of_the_command_line_replace_them() {
        let variables = [("FOLKMOOT_LEADER", "a:1,b:2")];
        assert_eq!(complete("", &variables).unwrap(), "--leader=a:1 --leader=b:2");
        assert_eq!(complete("--leader c:3", &variables).unwrap(), "--leader c:3");
        assert_eq!(complete("", &[("FOLKMOOT_LEADER", "a:1,, b:2, ")]).unwrap(), "--leader=a:1 --leader= b:2");
    }

    #[test]
    fn a_switch_is_on_with_1_and_off_with_0() {
        let variables = [("FOLKMOOT_JSON", "1"), ("FOLKMOOT_HEADLESS", "0"), ("FOLKMOOT_VERBOSE", "2")];
        assert_eq!(complete("", &variables).unwrap(), "--json --verbose --verbose");
        assert_eq!(complete("", &[("FOLKMOOT_DISCOVER", "1")]).unwrap(), "--discover");
        assert_eq!(complete("", &[("FOLKMOOT_DISCOVER", "eth0")]).unwrap(), "--discover=eth0");
        assert_eq!(complete("-v", &variables).unwrap(), "--json -v");
        let wrong = complete("", &[("FOLKMOOT_INSECURE", "maybe")]).unwrap_err();
        assert!(wrong.contains("FOLKMOOT_INSECURE is `maybe`"), "{wrong}");
    }

    #[test]
    fn a_wrong_value_is_told_with_its_variable_and_other_variables_do_not_matter() {
        let wrong = complete("", &[("FOLKMOOT_PORT", "eighty")]).unwrap_err();
        assert!(wrong.contains("FOLKMOOT_PORT") && wrong.contains("`eighty` is not a port"), "{wrong}");
        let others = [("FOLKMOOT_FENCE", "00"), ("FOLKMOOT_VERSION", "0.1.0"), ("FOLKMOOT_HELP", "1")];
        assert_eq!(complete("", &others).unwrap(), "");
        assert_eq!(complete("", &[("FOLKMOOT_GATEWAY", "")]).unwrap(), "");
        assert_eq!(complete("", &[("FOLKMOOT_PORT", "tcp://10.96.0.7:8000")]).unwrap(), "");
    }
}
