//! The connection of a command to a running member.

use std::fs;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::connection::{ANSWER_TIMEOUT, Connection};
use crate::Name;
use crate::cli::process::exit::AskError;
use crate::cli::settings::place::{self, Place, Target};
use crate::platform::socket;

/// The longest wait for the name of a member. One that takes longer is stopped.
const NAME_TIMEOUT: Duration = Duration::from_secs(1);

/// The longest wait for a member that has gone. A restart by an upgrade takes less.
const RESTART_TIMEOUT: Duration = Duration::from_secs(15);

/// The pause before each attempt to reach it.
const RETRY: Duration = Duration::from_millis(250);

/// A connection to a running member.
#[derive(Debug)]
pub(super) struct Member(BufReader<Connection>);

/// The answer to a command.
#[derive(Debug)]
pub(super) struct Answer {
    /// The line as the member wrote it.
    pub(super) line: String,
    /// Its fields.
    pub(super) fields: Value,
}

/// Connects to the member that a person means: one of their own, or else that of a service.
///
/// # Errors
///
/// No such member runs here, or several do.
pub(super) fn find(target: &Target) -> Result<Member, AskError> {
    if let Place::At(path) = &target.control {
        return Member::connect(path).map_err(|source| AskError::at(path.clone(), source));
    }
    let own = place::directory().ok_or(AskError::NoDirectory);
    match own.and_then(|directory| choose(entries(&directory), target)) {
        Err(AskError::Nobody | AskError::NoDirectory)
            if target.control == Place::Usual && Path::new(place::SERVICES).exists() =>
        {
            find_service(target)
        }
        found => found,
    }
}

/// Repeats an attempt for as long as a member that has gone may take to come back.
pub(super) fn through_restart<T>(attempt: impl Fn() -> Result<T, AskError>) -> Result<T, AskError> {
    let deadline = Instant::now() + RESTART_TIMEOUT;
    loop {
        thread::sleep(RETRY);
        match attempt() {
            Err(_) if Instant::now() < deadline => {}
            outcome => return outcome,
        }
    }
}

/// Connects to the member of a systemd unit, whose directory has the name of its group.
fn find_service(target: &Target) -> Result<Member, AskError> {
    let mut running = Vec::new();
    for unit in entries(Path::new(place::SERVICES)) {
        let (group, path) = (unit.file_name().unwrap_or_default().to_string_lossy().into_owned(), unit.join("control"));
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
    if found.len() > 1 || target.member.is_some() || target.group.is_some() {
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

/// The name of a member, and that of its group.
type Who = (String, String);

fn entries(directory: &Path) -> Vec<PathBuf> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}

impl Target {
    fn means(&self, (name, group): &Who) -> bool {
        let is_named = self.member.as_ref().is_none_or(|wanted| Name::key_of(wanted) == Name::key_of(name));
        is_named && self.group.as_ref().is_none_or(|wanted| wanted == group)
    }
}

impl Member {
    fn connect(path: &Path) -> io::Result<Self> {
        Connection::open(path).map(BufReader::new).map(Self)
    }

    /// Prepares for a transfer, which may take any time but must not outlast a member that hangs.
    ///
    /// # Errors
    ///
    /// The member does not answer at all.
    pub(super) fn for_transfer(mut self) -> Result<Self, AskError> {
        self.ask(&json!({ "do": "leader" }))?.reply()?;
        self.0.get_mut().watch()?;
        Ok(self)
    }

    /// Returns the bare connection. No answer may be outstanding.
    pub(super) fn into_stream(self) -> socket::UnixStream {
        self.0.into_inner().into_stream()
    }

    /// Asks for the names of the member and of its group.
    fn who(&mut self) -> Result<Who, AskError> {
        self.0.get_ref().set_read_timeout(Some(NAME_TIMEOUT))?;
        let Answer { fields, .. } = self.ask(&json!({ "do": "status" }))?;
        self.0.get_ref().set_read_timeout(Some(ANSWER_TIMEOUT))?;
        let text = |field: &str| fields[field].as_str().unwrap_or_default().to_owned();
        Ok((text("name"), text("group")))
    }

    /// Sends a command, and waits for its answer.
    ///
    /// # Errors
    ///
    /// The member does not answer in time.
    pub(super) fn ask(&mut self, command: &Value) -> Result<Answer, AskError> {
        let sent = self.0.get_mut().write_all(format!("{command}\n").as_bytes());
        self.answer(sent)
    }

    fn answer(&mut self, sent: io::Result<()>) -> Result<Answer, AskError> {
        // A member that has no room hangs up at once, and its line says so.
        let line = self.line()?.ok_or_else(|| sent.err().unwrap_or_else(|| io::ErrorKind::UnexpectedEof.into()))?;
        let fields = serde_json::from_str(&line).map_err(io::Error::from)?;
        Ok(Answer { line, fields })
    }

    /// Like [`ask`](Self::ask), for a command that may take as long as an election. It gives up only if the member at
    /// `target` no longer answers other questions either.
    ///
    /// # Errors
    ///
    /// The member has ended or is stopped.
    pub(super) fn ask_patiently(&mut self, command: &Value, target: &Target) -> Result<Answer, AskError> {
        let mut answer = self.ask(command);
        while matches!(&answer, Err(AskError::Silent(error)) if error.kind() == io::ErrorKind::WouldBlock) {
            find(target)?.who()?;
            answer = self.answer(Ok(()));
        }
        answer
    }

    /// Sends a command with a `ref`, and waits for its answer however long that takes. `watch` gets the events before it.
    ///
    /// # Errors
    ///
    /// The member ends first.
    pub(super) fn ask_at_length(&mut self, command: &Value, watch: impl FnMut(&Value)) -> Result<Answer, AskError> {
        self.write(format!("{command}\n").as_bytes())?;
        self.next_answer(command, watch)
    }

    pub(super) fn write(&mut self, bytes: &[u8]) -> Result<(), AskError> {
        Ok(self.0.get_mut().write_all(bytes)?)
    }

    /// Reads the bytes that follow a `chunk` line.
    pub(super) fn bytes(&mut self, count: u64) -> Result<Vec<u8>, AskError> {
        let mut bytes = Vec::new();
        let read = self.0.by_ref().take(count).read_to_end(&mut bytes)?;
        if read as u64 == count { Ok(bytes) } else { Err(io::Error::from(io::ErrorKind::UnexpectedEof).into()) }
    }

    /// Waits for the next line with the `ref` of a command.
    pub(super) fn next_answer(&mut self, command: &Value, mut watch: impl FnMut(&Value)) -> Result<Answer, AskError> {
        loop {
            let line = self.event()?.ok_or(io::Error::from(io::ErrorKind::UnexpectedEof))?;
            let fields: Value = serde_json::from_str(&line).map_err(io::Error::from)?;
            if fields["ref"] == command["ref"] {
                return Ok(Answer { line, fields });
            }
            watch(&fields);
        }
    }

    /// Waits until there is something to read. Returns true if the member stops answering first.
    pub(super) fn hangs(&mut self) -> bool {
        let waited = self.0.get_mut().watch().and_then(|()| self.0.fill_buf().map(drop));
        self.0.get_mut().unwatch();
        waited.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
    }

    /// Waits for the next line, however long that takes. Returns `None` when the member has left.
    ///
    /// # Errors
    ///
    /// The connection is broken.
    pub(super) fn event(&mut self) -> Result<Option<String>, AskError> {
        self.0.get_ref().set_read_timeout(None)?;
        Ok(self.line()?)
    }

    fn line(&mut self) -> io::Result<Option<String>> {
        let mut line = String::new();
        let is_end = self.0.read_line(&mut line)? == 0;
        line.truncate(line.trim_end().len());
        Ok((!is_end).then_some(line))
    }
}

impl Answer {
    /// Takes a line that this process has made in the member's place.
    pub(super) fn of(line: String) -> Self {
        Self { fields: serde_json::from_str(&line).unwrap_or_default(), line }
    }

    /// Returns the fields of a reply.
    ///
    /// # Errors
    ///
    /// The member refused the command.
    pub(super) fn reply(&self) -> Result<Value, AskError> {
        let text = |field: &str| self.fields[field].as_str().unwrap_or_default().to_owned();
        if self.fields["event"] == "error" {
            return Err(AskError::Refused { code: text("code"), message: text("message") });
        }
        Ok(self.fields.clone())
    }
}
