//! The client with which a subcommand such as `folkmoot status` talks to a running member, over its Unix socket.
//!
//! It writes a command as a line of JSON, and blocks until the line with the answer comes. A member that is stopped or
//! hangs keeps its socket open, so there are three ways to wait. [`Member::ask()`] has a fixed timeout.
//! [`Member::ask_patiently()`] waits for as long as the member still answers other questions.
//! [`Member::ask_at_length()`] has no timeout of its own, and passes on the events that come first, such as the
//! progress of a transfer.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};

use super::answer::Answer;
use super::connection::{ANSWER_TIMEOUT, Connection};
use crate::command::wire::{Kind, Status};
use crate::platform::socket;
use crate::process::exit::AskError;

/// The longest wait for the name of a member. One that takes longer is stopped.
const NAME_TIMEOUT: Duration = Duration::from_secs(1);

/// A connection to a running member.
#[derive(Debug)]
pub(super) struct Member(BufReader<Connection>);

/// The name of a member, and that of its group.
pub(super) type Who = (String, String);

impl Member {
    pub(super) fn connect(path: &Path) -> io::Result<Self> {
        Connection::open(path).map(BufReader::new).map(Self)
    }

    /// Prepares for a transfer, which may take any time but must not outlast a member that hangs.
    ///
    /// # Errors
    ///
    /// The member does not answer at all.
    pub(super) fn for_transfer(mut self) -> Result<Self, AskError> {
        self.ask(&json!({ "do": "leader" }))?.check()?;
        self.0.get_mut().watch()?;
        Ok(self)
    }

    /// Returns the path of the socket, at which the same member listens again after a restart.
    pub(super) fn path(&self) -> &Path {
        self.0.get_ref().path()
    }

    /// Returns true if the member has closed the connection. It drops answers that have come too late.
    pub(super) fn is_gone(&mut self) -> bool {
        let _ = self.0.get_ref().set_read_timeout(Some(Duration::from_millis(1)));
        let is_gone =
            self.0.fill_buf().map_or_else(|error| error.kind() != io::ErrorKind::WouldBlock, <[u8]>::is_empty);
        self.0.consume(self.0.buffer().len());
        let _ = self.0.get_ref().set_read_timeout(Some(ANSWER_TIMEOUT));
        is_gone
    }

    /// Returns the bare connection. No answer may be outstanding.
    pub(super) fn into_stream(self) -> socket::UnixStream {
        self.0.into_inner().into_stream()
    }

    /// Asks for the names of the member and of its group.
    pub(super) fn who(&mut self) -> Result<Who, AskError> {
        self.0.get_ref().set_read_timeout(Some(NAME_TIMEOUT))?;
        let Status { name, group, .. } = self.ask(&json!({ "do": "status" }))?.fields()?;
        self.0.get_ref().set_read_timeout(Some(ANSWER_TIMEOUT))?;
        Ok((name, group))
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
        Answer::parse(line)
    }

    /// Like [`ask`](Self::ask), for a command that may take as long as an election. It gives up only if the member no longer
    /// answers other questions either.
    ///
    /// # Errors
    ///
    /// The member has ended or is stopped.
    pub(super) fn ask_patiently(&mut self, command: &Value) -> Result<Answer, AskError> {
        self.0.get_mut().watch()?;
        let answer = self.ask(command);
        self.0.get_mut().unwatch();
        answer
    }

    /// Sends a command with a `ref`, and waits for its answer however long that takes. `watch` gets the events before it.
    ///
    /// # Errors
    ///
    /// The member ends first.
    pub(super) fn ask_at_length(&mut self, command: &Value, watch: impl FnMut(&Answer)) -> Result<Answer, AskError> {
        match self.0.get_mut().write_all(format!("{command}\n").as_bytes()) {
            Ok(()) => self.next_answer(command, watch),
            // A member that is still starting says so and hangs up, often before the command is written.
            failed => self.answer(failed),
        }
    }

    pub(super) fn write(&mut self, bytes: &[u8]) -> Result<(), AskError> {
        Ok(self.0.get_mut().write_all(bytes)?)
    }

    /// Reads the bytes that follow a `chunk` line.
    pub(super) fn bytes(&mut self, count: u64) -> Result<Vec<u8>, AskError> {
        let mut bytes = Vec::with_capacity(chat::file::CHUNK_BYTES);
        let read = self.0.by_ref().take(count).read_to_end(&mut bytes)?;
        if read as u64 == count { Ok(bytes) } else { Err(io::Error::from(io::ErrorKind::UnexpectedEof).into()) }
    }

    /// Waits for the next line with the `ref` of a command. It skips the kinds of lines that later releases may add.
    pub(super) fn next_answer(&mut self, command: &Value, mut watch: impl FnMut(&Answer)) -> Result<Answer, AskError> {
        loop {
            let line = self.event()?.ok_or(io::Error::from(io::ErrorKind::UnexpectedEof))?;
            let answer = Answer::parse(line)?;
            if answer.kind != Kind::Other && answer.reference == command["ref"] {
                return Ok(answer);
            }
            watch(&answer);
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
