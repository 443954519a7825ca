//! The search for the running member that a command is meant for.
//!
//! The user's own members come first, then the services, and last `folkmoot dev`. A member that was started with
//! `--config` has no place in that order, because it may be a production server as well as a trial. If it runs beside any
//! other member, the person has to choose.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;
use std::{fs, io};

use folkmoot::Name;

use super::member::{Member, Who};
use crate::platform::socket;
use crate::process::exit::AskError;
use crate::settings::configured::{self, Linked};
use crate::settings::directories::{self, entries};
use crate::settings::place::{self, Place, Target};
use crate::settings::{host, installed, saved};
use crate::stdio::stderr;

/// The longest wait for a member that has gone. A restart by an upgrade takes less.
pub(super) const RESTART_TIMEOUT: Duration = Duration::from_secs(15);

/// The pause before each attempt to reach it.
pub(super) const RETRY: Duration = Duration::from_millis(250);

/// The name of the socket in the runtime directory of a systemd unit.
const SERVICE_SOCKET: &str = "control";

/// What this command's first search found. When it reconnects, it must not move between a real group and a throwaway one.
static CHOSEN: OnceLock<Choice> = OnceLock::new();

enum Choice {
    /// One of the user's own members, or a service.
    Real,
    /// The socket of `folkmoot dev`, or of a member with `--config`.
    At(PathBuf),
}

/// Connects to the member that a person means.
///
/// # Errors
///
/// No such member runs here, or several do.
pub(super) fn find(target: &Target) -> Result<Member, AskError> {
    if let (Place::At(path), _) | (_, Some(Choice::At(path))) = (&target.control, CHOSEN.get()) {
        return Member::connect(path).map_err(|source| AskError::at(path.clone(), source));
    }
    if CHOSEN.get().is_none()
        && let Some(member) = find_configured(target)?
    {
        CHOSEN.get_or_init(|| Choice::At(member.path().into()));
        return Ok(member);
    }
    match find_real(target) {
        Err(error @ (AskError::Nobody | AskError::NoService)) if CHOSEN.get().is_none() => {
            let (dev, path) = find_dev(target)?.ok_or_else(|| explain(error, target))?;
            if !target.is_named() {
                stderr::write("using the throwaway group of `folkmoot dev`");
            }
            CHOSEN.get_or_init(|| Choice::At(path));
            Ok(dev)
        }
        found => found.inspect(|_| _ = CHOSEN.set(Choice::Real)),
    }
}

/// Connects to a member that was started with `--config`, if one runs that the command may mean.
///
/// # Errors
///
/// It may also mean another member.
fn find_configured(target: &Target) -> Result<Option<Member>, AskError> {
    let linked = configured::all();
    let mut candidates: Vec<_> = linked.iter().filter_map(|linked| candidate(linked.address(), target)).collect();
    if candidates.is_empty() {
        return Ok(None);
    }
    candidates.extend(other_sockets(&linked).iter().filter_map(|path| candidate(path, target)));
    if let [only] = candidates.as_slice() {
        return Member::connect(only).map(Some).map_err(|source| AskError::at(only.clone(), source));
    }
    let mut names: Vec<_> = candidates.iter().map(|path| describe(path)).collect();
    names.sort();
    Err(AskError::Several(names.join(", ")))
}

/// Returns the path of a socket if a member runs there that the command may mean.
fn candidate(path: &Path, target: &Target) -> Option<PathBuf> {
    let is_candidate = match Member::connect(path) {
        Ok(mut member) if target.is_named() => member.who().is_ok_and(|who| target.means(&who)),
        // Even one that hangs, or waits for its group, counts. Otherwise the command would go to another group.
        Ok(_) => true,
        // A service runs there, and the person may have forgotten `sudo`.
        Err(error) => error.kind() == io::ErrorKind::PermissionDenied && !target.is_named(),
    };
    is_candidate.then(|| path.into())
}

/// Returns the paths at which any member may listen that is not among the `linked` ones.
fn other_sockets(linked: &[Linked]) -> BTreeSet<PathBuf> {
    let mut paths = own_sockets();
    paths.extend(directories::runtimes().flat_map(entries).filter(|path| path.extension() == Some("sock".as_ref())));
    paths.extend(entries(place::SERVICES).iter().map(|unit| unit.join(SERVICE_SOCKET)));
    paths.extend(dev_sockets());
    // Several paths may lead to one socket. That of a service cannot be resolved without `sudo`.
    let mut sockets: BTreeSet<_> = paths.into_iter().map(|path| fs::canonicalize(&path).unwrap_or(path)).collect();
    sockets.retain(|socket| linked.iter().all(|linked| linked.socket != *socket));
    sockets
}

/// Names the member at a socket for a person.
fn describe(path: &Path) -> String {
    match Member::connect(path).ok().and_then(|mut member| member.who().ok()) {
        Some((name, group)) => format!("{name} of {group}"),
        None => format!("the one at {}", path.display()),
    }
}

/// Returns the sockets at the usual places, and those of the saved groups.
fn own_sockets() -> Vec<PathBuf> {
    let usual = place::directory().map(entries).unwrap_or_default();
    let saved = saved::all().into_iter().map(|group| group.join(directories::SOCKET));
    // The link of a saved group may lead to one of the usual sockets.
    let own: BTreeSet<_> = usual.into_iter().chain(saved).filter_map(|path| fs::canonicalize(path).ok()).collect();
    own.into_iter().collect()
}

fn dev_sockets() -> impl Iterator<Item = PathBuf> {
    directories::runtimes().map(|runtime| runtime.join(directories::DEV).join(directories::SOCKET))
}

/// Connects to one of the user's own members, or else to a service.
fn find_real(target: &Target) -> Result<Member, AskError> {
    let mut found = choose(own_sockets(), target);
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
    let Some((mut dev, path)) = dev_sockets().find_map(|path| Some((choose(vec![path.clone()], target).ok()?, path)))
    else {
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
        let path = unit.join(SERVICE_SOCKET);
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
