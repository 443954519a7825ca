//! A program's connection to a member's control socket.

use std::io::{self, BufRead as _, BufReader, ErrorKind, Write as _};
use std::os::unix::net::UnixStream;
use std::path::Path;

use serde_json::Value;

use crate::bell::PATIENCE;

/// A connection, which holds its guard or its run until it is dropped.
#[derive(Debug)]
pub struct Control(BufReader<UnixStream>);

impl Control {
    /// Connects to the socket at this path.
    ///
    /// # Errors
    ///
    /// No member listens there.
    pub fn connect(path: &Path) -> io::Result<Self> {
        let stream = UnixStream::connect(path)?;
        // macOS refuses this once the other end has closed, but then no read waits.
        let _ = stream.set_read_timeout(Some(PATIENCE));
        Ok(Self(BufReader::new(stream)))
    }

    /// Sends a command without waiting for its answer.
    ///
    /// # Errors
    ///
    /// The member has hung up.
    pub fn send(&mut self, command: &Value) -> io::Result<()> {
        self.0.get_mut().write_all(format!("{command}\n").as_bytes())
    }

    /// Returns the next reply or error, and skips the events before it.
    ///
    /// # Errors
    ///
    /// The member has hung up, or has been silent for [`PATIENCE`].
    pub fn answer(&mut self) -> io::Result<Value> {
        for line in (&mut self.0).lines() {
            let event: Value = serde_json::from_str(&line?)?;
            if event["event"] == "reply" || event["event"] == "error" {
                return Ok(event);
            }
        }
        Err(ErrorKind::UnexpectedEof.into())
    }

    /// Sends a command, and returns its answer.
    ///
    /// # Errors
    ///
    /// See [`answer`](Self::answer).
    pub fn ask(&mut self, command: &Value) -> io::Result<Value> {
        self.send(command)?;
        self.answer()
    }
}
