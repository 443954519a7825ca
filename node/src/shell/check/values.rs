//! Whether a member would start with the values in a service's settings, and as their author means.
//!
//! This is a part of `folkmoot check`, with which an operator tests a file of `FOLKMOOT_*` variables before systemd
//! starts a member with it. The values go through the member's own parser, first one by one, so that a mistake has its
//! line, and then together, to find conflicts such as a port that is used twice.
//!
//! A value may also work in a shell and fail in the service. `FOLKMOOT_LOG_DIR=/home/ana/logs` is valid, but the unit
//! hides `/home`. Such doubts are only warnings, because the operator may have changed the unit.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use folkmoot::{Address, AllowFile, GatewayToken, PrivateFile, SecretFile};

use super::Reader;
use crate::options::variables;
use crate::platform;
use crate::settings::env_file::{Assignment, COMMANDS, Mistake, names_path};
use crate::settings::{Admission, TlsFiles, Wanted, config_file, unexpanded};

/// The directories that the units hide from a member, or replace with empty ones.
const HIDDEN: [&str; 5] = ["/home", "/root", "/run/user", "/tmp", "/var/tmp"];

/// The directory below which the units let a member write.
const STATE: &str = "/var/lib/folkmoot";

/// Checks the files of the page's certificate, and returns any warning about them.
pub(crate) type CheckTls = fn(&TlsFiles) -> Result<Option<String>, String>;

/// Checks each value and the file that it names, and then, if all are valid, whether they fit each other.
pub(super) fn check(file: &Path, reader: Reader, assignments: &[&Assignment], check_tls: CheckTls) -> Vec<Mistake> {
    let located = |value: &String| match config_file::secret_beside(file, value) {
        Some(beside) if !config_file::is_installed(file) => beside.to_string_lossy().into_owned(),
        _ => value.clone(),
    };
    let mut mistakes = Vec::new();
    for assignment @ Assignment { line, name, value } in assignments {
        if value.is_empty() {
            continue;
        }
        let Some(option) = name.strip_prefix("FOLKMOOT_") else { continue };
        let invalid = check_value(reader, assignment).and_then(|()| check_file(option, &located(value))).err();
        let warning = || if reader == Reader::Systemd { doubt(option, value) } else { None };
        let found = invalid.map(|text| (true, text)).or_else(|| warning().map(|text| (false, text)));
        mistakes.extend(found.map(|(is_error, text)| Mistake { line: Some(*line), is_error, text }));
    }
    if mistakes.iter().all(|mistake| !mistake.is_error) {
        let mut all: BTreeMap<_, _> = implied(file, reader).into_iter().collect();
        all.insert("FOLKMOOT_NAME".into(), "host".into());
        all.extend(assignments.iter().map(|found| (found.name.clone(), located(&found.value))));
        let has_job = all.get("FOLKMOOT_JOB").is_some_and(|job| !job.is_empty());
        let wanted = variables::member(all.into_iter().map(|(name, value)| (name.into(), value.into())).collect());
        let fit =
            wanted.map_err(|failure| failure.to_string()).and_then(|wanted| check_fit(&wanted, has_job, check_tls));
        let is_error = fit.is_err();
        mistakes.extend(fit.unwrap_or_else(Some).map(|text| Mistake { line: None, is_error, text }));
    }
    mistakes
}

/// Returns the values that a member refuses whatever its other settings are, and whichever user it runs as.
pub(super) fn check_each(reader: Reader, assignments: &[&Assignment]) -> Vec<Mistake> {
    let mut mistakes = Vec::new();
    for assignment in assignments {
        if let Err(text) = check_value(reader, assignment) {
            mistakes.push(Mistake { line: Some(assignment.line), is_error: true, text });
        }
    }
    mistakes
}

fn check_value(reader: Reader, Assignment { name, value, .. }: &Assignment) -> Result<(), String> {
    // The member's own error would name a place below this command's working directory, and not below the service's.
    if reader == Reader::Systemd && config_file::sets_path(name, value) {
        unexpanded::refuse(value, Path::new("/"))?;
    }
    variables::check_value(name, value)
}

/// Returns the variables that a file need not set.
fn implied(file: &Path, reader: Reader) -> Vec<(String, String)> {
    if reader == Reader::Member {
        return config_file::implied(file);
    }
    let group = file.file_stem().unwrap_or_default().to_string_lossy();
    vec![("FOLKMOOT_GROUP".into(), group.to_string()), ("FOLKMOOT_DATA_DIR".into(), format!("{STATE}/{group}"))]
}

fn check_file(option: &str, path: &str) -> Result<(), String> {
    let described = |error: &dyn ToString| error.to_string();
    match option {
        "SECRET_FILE" if path.starts_with("/etc/folkmoot/") && Path::new(path).try_exists().is_ok_and(|is| !is) => {
            Err(format!("{path} is missing: put it there with `sudo install -m 640 -g folkmoot FILE {path}`"))
        }
        "SECRET_FILE" => SecretFile::open(path).map(drop).map_err(|error| described(&error)),
        "ALLOW_FILE" => AllowFile::open(path).map(drop).map_err(|error| described(&error)),
        "INVITE_FILE" => PrivateFile::open(path.as_ref()).map(drop).map_err(|error| described(&error)),
        "GATEWAY_TOKEN_FILE" | "CONSUL_TOKEN_FILE" => {
            GatewayToken::read(path).map(drop).map_err(|error| described(&error))
        }
        _ => Ok(()),
    }
}

/// Returns a warning about a value that means something else to the service than to a person's shell.
fn doubt(option: &str, value: &str) -> Option<String> {
    let is_path = names_path(option);
    let is_privileged =
        ["PORT", "WEB", "GATEWAY", "CONSUL"].contains(&option) && matches!(value.parse(), Ok(1..1024u16));
    let hidden = HIDDEN.iter().find(|directory| is_path && Path::new(value).starts_with(directory));
    let why = match hidden {
        _ if option == "JOB" => return doubt_job(value),
        _ if COMMANDS.contains(&option) => return doubt_shell_command(value),
        _ if is_path && !value.starts_with('/') => "systemd starts the service in /: write the whole path",
        _ if value.contains('$') || value.contains('%') && (is_path || ["NAME", "GROUP"].contains(&option)) => {
            "systemd expands neither $ nor % in this file: write the value itself"
        }
        _ if value.contains(['"', '“', '”', '‘', '’']) => {
            "quotes are part of this value: put straight ones around all of it"
        }
        _ if is_privileged => "the service has no right to a port below 1024, unless a drop-in grants it",
        Some(hidden) => return Some(format!("the service does not see {hidden}: use /etc/folkmoot or {STATE}")),
        None if option.ends_with("_DIR") && !Path::new(value).starts_with(STATE) => {
            "the service cannot write there, unless a drop-in lists it in ReadWritePaths="
        }
        None => return None,
    };
    Some(why.into())
}

/// These are warnings, because the job's unit has a PATH of its own, and a program may be mounted late.
fn doubt_job(command: &str) -> Option<String> {
    let words = match split_job(command) {
        Ok(words) => words,
        Err(doubt) => return Some(doubt),
    };
    if let Some(word) = words.iter().find(|word| is_shell_syntax(word)) {
        return Some(format!("the job runs without a shell, so `{word}` is only an argument: use /bin/sh -c '...'"));
    }
    let program = words.first()?.replace(['"', '\'', '\\'], "");
    platform::job::find(program.as_ref()).err().map(|error| format!("the job's program {program} cannot run: {error}"))
}

/// Judges only a command that begins with a plain, absolute path. Anything else is for the shell to interpret.
fn doubt_shell_command(command: &str) -> Option<String> {
    let program = command.split_whitespace().next()?;
    if !program.starts_with('/') || !program.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c)) {
        return None;
    }
    match HIDDEN.iter().find(|directory| Path::new(program).starts_with(directory)) {
        Some(hidden) => Some(format!("the service does not see {hidden}: move {program} to /usr/local/bin")),
        None => platform::job::find(program.as_ref()).err().map(|error| format!("{program} cannot run: {error}")),
    }
}

/// Splits a command where systemd splits `$FOLKMOOT_JOB`, and keeps its quotes. Unlike a shell, systemd takes a backslash
/// for an escape within any quotes.
fn split_job(command: &str) -> Result<Vec<&str>, String> {
    let mut quote = None;
    let mut is_escaped = false;
    let mut loses_backslash = false;
    let is_gap = |c: char| {
        match c {
            _ if std::mem::take(&mut is_escaped) => loses_backslash |= !"\\\"' ".contains(c),
            '\\' => is_escaped = true,
            _ if quote == Some(c) => quote = None,
            '"' | '\'' if quote.is_none() => quote = Some(c),
            _ => return quote.is_none() && c.is_ascii_whitespace(),
        }
        false
    };
    let words = command.split(is_gap).filter(|word| !word.is_empty()).collect();
    match quote {
        Some(quote) => Err(format!("the job's command has a {quote} that is not closed")),
        None if loses_backslash => {
            Err("systemd removes a \\ when it splits the job's command, even within quotes: use a script".into())
        }
        None => Ok(words),
    }
}

/// Returns true for a word with which a shell would join commands or redirect one.
fn is_shell_syntax(word: &str) -> bool {
    word.starts_with(['&', '|', '<', '>']) || word.starts_with("2>") || word.ends_with(';')
}

/// Returns any warning about settings with which a member would start.
fn check_fit(
    Wanted { builder, admission, page, consul, .. }: &Wanted,
    has_job: bool,
    check_tls: CheckTls,
) -> Result<Option<String>, String> {
    // The page and the Consul API share one certificate.
    let tls = page.as_ref().and_then(|page| page.tls.as_ref()).or_else(|| consul.as_ref()?.tls.as_ref());
    let warning = tls.map_or(Ok(None), check_tls)?;
    let config = &builder.config;
    let extras = &builder.extras;
    let mut seen = BTreeSet::new();
    let ports = [Some(config.port), config.gateway, page.as_ref().map(|page| page.address.port())];
    if let Some(shared) = ports.into_iter().flatten().find(|port| *port != 0 && !seen.insert(*port)) {
        return Err(format!(
            "FOLKMOOT_PORT, FOLKMOOT_WEB and FOLKMOOT_GATEWAY need a port each, but two have {shared}"
        ));
    }
    if let Some(shared) = consul.as_ref().map(|consul| consul.address.port()).filter(|port| seen.contains(port)) {
        return Err(format!("FOLKMOOT_CONSUL needs a port of its own, but {shared} is given twice"));
    }
    let is_remote = |leader: &Address| {
        let host = leader.host_and_port().0;
        host != "localhost"
            && !host.trim_matches(['[', ']']).parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_loopback())
    };
    // With a secret, a member that joins another machine listens on all addresses by default.
    let has_secret = !matches!(admission, Admission::Open);
    let stays_on_loopback = config.bind.is_loopback() && !(extras.has_default_bind && has_secret);
    if stays_on_loopback && config.advertise.is_none() && config.leaders.iter().any(is_remote) {
        return Err(
            "the member listens on loopback, where other hosts cannot reach it: add FOLKMOOT_BIND=0.0.0.0".into()
        );
    }
    match (extras.voters, extras.needs_voters.or(has_job.then_some("FOLKMOOT_JOB"))) {
        (None, Some(what)) => Err(format!("{what} needs FOLKMOOT_VOTERS")),
        _ => Ok(warning),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_job_is_judged_as_systemd_splits_it() {
        let doubt = |arguments| doubt_job(&format!("/bin/sh {arguments}")).unwrap_or_default();
        for (arguments, words) in [
            ("Bob's report", "' that is not closed"),
            ("'a' \"b", "\" that is not closed"),
            (r"'a\.b'", "removes"),
            ("a \\\n b", "removes"),
            (r#"\" | b"#, "without a shell"),
        ] {
            assert!(doubt(arguments).contains(words), "{arguments}: {}", doubt(arguments));
        }
        for arguments in [r#""a \" | b""#, r#""a\\""#, r"Bob\'s\ report", r"'a\\.b'"] {
            assert_eq!(doubt(arguments), "", "{arguments}");
        }
    }
}
