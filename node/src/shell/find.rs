//! The search for the running member that a command is meant for.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;
use std::{fs, io};

use folkmoot::Name;

use super::member::{Member, Who};
use crate::platform::socket;
use crate::process::exit::AskError;
use crate::settings::directories::{self, entries};
use crate::settings::place::{self, Place, Target};
use crate::settings::{host, installed, saved};
use crate::stdio::stderr;

/// The longest wait for a member that has gone. A restart by an upgrade takes less.
pub(super) const RESTART_TIMEOUT: Duration = Duration::from_secs(15);

/// The pause before each attempt to reach it.
pub(super) const RETRY: Duration = Duration::from_millis(250);

/// What this command's first search found. When it reconnects, it must not move between a real group and a throwaway one.
static CHOSEN: OnceLock<Choice> = OnceLock::new();

enum Choice {
    Real,
    Dev(PathBuf),
}

/// Connects to the member that a person means: one of their own, or else that of a service, or else `folkmoot dev`.
///
/// # Errors
///
/// No such member runs here, or several do.
pub(super) fn find(target: &Target) -> Result<Member, AskError> {
    if let (Place::At(path), _) | (_, Some(Choice::Dev(path))) = (&target.control, CHOSEN.get()) {
        return Member::connect(path).map_err(|source| AskError::at(path.clone(), source));
    }
    match find_real(target) {
        Err(error @ (AskError::Nobody | AskError::NoService)) if CHOSEN.get().is_none() => {
            let (dev, path) = find_dev(target)?.ok_or_else(|| explain(error, target))?;
            if !target.is_named() {
                stderr::write("using the throwaway group of `folkmoot dev`");
            }
            CHOSEN.get_or_init(|| Choice::Dev(path));
            Ok(dev)
        }
        found => found.inspect(|_| _ = CHOSEN.set(Choice::Real)),
    }
}

/// Connects to a member other than `folkmoot dev`.
fn find_real(target: &Target) -> Result<Member, AskError> {
    let usual = place::directory().map(entries).unwrap_or_default();
    let saved = saved::all().into_iter().map(|group| group.join(directories::SOCKET));
    // The link of a saved group may lead to one of the usual sockets.
    let own: BTreeSet<_> = usual.into_iter().chain(saved).filter_map(|path| fs::canonicalize(path).ok()).collect();
    let mut found = choose(own.into_iter().collect(), target);
    if matches!(found, Err(AskError::Nobody)) {
        // This finds a group that was opened with --data-dir, and without a runtime directory.
        let fallback = socket::fallback_directory().filter(|path| socket::is_own(path));
        found = choose(fallback.map(entries).unwrap_or_default(), target);
    }
    match found {
        Err(AskError::Nobody) if target.control == Place::Usual && Path::new(place::SERVICES).exists() => {
            find_service(target)
        }
        found => found,
    }
}

/// Connects to `folkmoot dev` if it runs, and also returns the path of its socket.
///
/// # Errors
///
/// The command may be meant for another member, which is down.
fn find_dev(target: &Target) -> Result<Option<(Member, PathBuf)>, AskError> {
    let mut sockets = directories::runtimes().map(|runtime| runtime.join(directories::DEV).join(directories::SOCKET));
    let Some((mut dev, path)) = sockets.find_map(|path| Some((choose(vec![path.clone()], target).ok()?, path))) else {
        return Ok(None);
    };
    let (_, group) = dev.who()?;
    let mut others = installed::traces();
    if let Some(namesake) = others.iter().find(|other| other.file_stem().is_some_and(|stem| *stem == *group)) {
        return Err(AskError::OnlyDev { other: namesake.clone(), choice: format!("--control {}", path.display()) });
    }
    match others.pop() {
        Some(other) if !target.is_named() => Err(AskError::OnlyDev { other, choice: format!("--group {group}") }),
        _ => Ok(Some((dev, path))),
    }
}

/// Tells a user whose chat has no locks how to reach the `folkmoot dev` that runs beside it.
pub(super) fn point_to_dev(mut error: AskError) -> AskError {
    if let AskError::Refused { code, message } = &mut error
        && code == "no_locks"
        && let Err(AskError::OnlyDev { choice, .. }) = find_dev(&Target::default())
    {
        *message += &format!("; for the group of `folkmoot dev`, add {choice}");
    }
    error
}

/// Says how to get a member where none answers.
fn explain(error: AskError, target: &Target) -> AskError {
    let saved = saved::all();
    let mut closed = Vec::new();
    for directory in &saved {
        let is_meant = target.group.as_ref().is_none_or(|name| directory.ends_with(name));
        if is_meant && socket::connect(&directory.join(directories::SOCKET)).is_err() {
            closed.extend(directory.file_name().map(|name| name.to_string_lossy().into_owned()));
        }
    }
    // If another group is open, the person has asked for a member that it lacks, rather than for a closed group.
    let is_closed = !closed.is_empty() && (target.group.is_some() || closed.len() == saved.len());
    match error {
        AskError::Nobody | AskError::NoService if is_closed && closed.len() == 1 => AskError::NotOpen(closed.remove(0)),
        AskError::Nobody | AskError::NoService if is_closed => AskError::NoneOpen(closed.join(", ")),
        AskError::Nobody if place::directory().is_none() && saved.is_empty() => AskError::NoDirectory,
        error => error,
    }
}

/// Connects to the member of a systemd unit, whose directory has the name of its group.
fn find_service(target: &Target) -> Result<Member, AskError> {
    let mut running = Vec::new();
    for unit in entries(place::SERVICES) {
        let group = unit.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let path = unit.join("control");
        match socket::connect(&path) {
            _ if target.group.as_ref().is_some_and(|wanted| *wanted != group) => {}
            Ok(_) => running.push((group, path)),
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => return Err(AskError::OfService(path)),
            Err(_) => {}
        }
    }
    running.sort();
    let (groups, sockets): (Vec<_>, _) = running.into_iter().unzip();
    match groups.len() {
        0 => Err(AskError::NoService),
        // Even one that hangs counts, or a command would go to another group.
        2.. if target.member.is_none() => Err(AskError::Several(format!("the services of {}", groups.join(", ")))),
        _ => choose(sockets, &Target { group: None, ..target.clone() }),
    }
}

/// Connects to the one of these sockets that has the wanted member.
fn choose(sockets: Vec<PathBuf>, target: &Target) -> Result<Member, AskError> {
    let connect = |path: &PathBuf| Some((Member::connect(path).ok()?, None));
    let mut found: Vec<(Member, Option<Who>)> = sockets.iter().filter_map(connect).collect();
    if found.len() > 1 || target.is_named() {
        found.retain_mut(|(member, who)| member.who().is_ok_and(|named| target.means(who.insert(named))));
    }
    match (found.pop(), found.is_empty()) {
        (Some((member, _)), true) => Ok(member),
        (None, _) => Err(AskError::Nobody),
        (last, false) => {
            let all = found.into_iter().chain(last).filter_map(|(_, who)| who);
            let mut names: Vec<_> = all.map(|(name, group)| format!("{name} of {group}")).collect();
            names.sort();
            Err(AskError::Several(names.join(", ")))
        }
    }
}

impl Target {
    fn is_named(&self) -> bool {
        self.member.is_some() || self.group.is_some()
    }

    fn means(&self, (name, group): &Who) -> bool {
        let is_named = self.member.as_ref().is_none_or(|wanted| host::key_of(wanted) == Name::key_of(name));
        is_named && self.group.as_ref().is_none_or(|wanted| wanted == group)
    }
}
