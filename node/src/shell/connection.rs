//! The client's end of a control socket, which can tell a slow member from one that hangs.
//!
//! Subcommands such as `folkmoot backup` talk to a running member over this Unix socket. A backup may be silent for
//! minutes, so no fixed timeout suits it. But a member that is stopped keeps its socket open, and without a timeout the
//! command would wait for ever.
//!
//! So when a read or a write on a watched [`Connection`] times out, it opens a second connection and asks a trivial
//! question. If the member answers that, it is only slow, and the wait goes on.

use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::platform::socket::{self, UnixStream};

/// The longest wait for an answer. The member itself waits up to 5 s for other members.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(7);

#[derive(Debug)]
pub(super) struct Connection {
    stream: UnixStream,
    path: PathBuf,
    is_watched: bool,
}

impl Connection {
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        let stream = socket::connect(path)?;
        unless_closed(stream.set_read_timeout(Some(ANSWER_TIMEOUT)))?;
        Ok(Self { stream, path: path.into(), is_watched: false })
    }

    /// From now on, every read and write waits for as long as the member answers on another connection.
    pub(super) fn watch(&mut self) -> io::Result<()> {
        self.is_watched = true;
        unless_closed(self.stream.set_read_timeout(Some(ANSWER_TIMEOUT)))?;
        unless_closed(self.stream.set_write_timeout(Some(ANSWER_TIMEOUT)))
    }

    /// Lets [`set_read_timeout`](Self::set_read_timeout) take effect again.
    pub(super) fn unwatch(&mut self) {
        self.is_watched = false;
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn into_stream(self) -> UnixStream {
        self.stream
    }

    /// Limits the following reads, unless the connection is watched.
    pub(super) fn set_read_timeout(&self, limit: Option<Duration>) -> io::Result<()> {
        if self.is_watched { Ok(()) } else { unless_closed(self.stream.set_read_timeout(limit)) }
    }

    fn patiently(&mut self, mut attempt: impl FnMut(&mut UnixStream) -> io::Result<usize>) -> io::Result<usize> {
        loop {
            match attempt(&mut self.stream) {
                Err(error) if self.is_watched && error.kind() == io::ErrorKind::WouldBlock => {
                    let mut probe = Self::open(&self.path)?.stream;
                    let _ = probe.write_all(b"{\"do\":\"leader\"}\n");
                    probe.read_exact(&mut [0])?;
                }
                // Resuming a suspended process interrupts a call that has a timeout.
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                outcome => return outcome,
            }
        }
    }
}

/// Takes the result of setting a timeout, and drops the error with which macOS refuses that once the member has closed the
/// connection. Its last lines are still there to be read, and nothing can block any longer.
fn unless_closed(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::InvalidInput => Ok(()),
        other => other,
    }
}

impl Read for Connection {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.patiently(|stream| stream.read(into))
    }
}

impl Write for Connection {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.patiently(|stream| stream.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
