//! Copies a command's stderr to this process's own, and keeps its end for `run --once --record-output`.
//!
//! The command writes into a pipe. A daemon that it starts inherits that pipe, and may keep it open for months. So the
//! recording ends a moment after the command, whether or not the pipe has closed.
//!
//! The daemon's next write would kill it if nobody were left to read. The same goes for the command itself, should this
//! process be killed. So a shell stands by from the start, and takes over the copying once this process lets go.

use std::io::{self, PipeReader, PipeWriter, Read as _, Write as _};
use std::os::unix::process::CommandExt as _;
use std::process::{ChildStdin, Command, Stdio};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use group::service::MAX_OUTPUT_BYTES;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, ioctl_fionread};

/// Waits for the end of its stdin, and then copies the pipe, which it gets as its stdout, until no writer is left.
const STANDBY: &str = "trap '' HUP INT QUIT TERM USR1 USR2; exec 3<&0; (read -r _ <&3; exec cat <&1 >&2) &";

/// The most bytes that are copied at once.
const CHUNK_BYTES: usize = 16 * 1024;

/// How long the recording goes on after the command has ended, if the pipe is still open. A script that sends its stderr
/// through `tee` ends before its last words have passed that.
const LINGER: Duration = Duration::from_millis(200);

pub(super) struct Recorder {
    /// The thread that copies, and returns the end of the output.
    copier: JoinHandle<Vec<u8>>,
    /// Closing this tells the thread that the command has ended.
    running: PipeWriter,
    /// Closing this lets the shell take over. A system without a shell has none.
    standby: Option<ChildStdin>,
}

impl Recorder {
    /// Returns the recorder, and the stderr for the command. The shell becomes an orphan, so call this before adopting
    /// orphans.
    pub(super) fn start() -> io::Result<(Self, PipeWriter)> {
        let (output, stderr) = io::pipe()?;
        let standby = start_standby(&output)?;
        let (ended, running) = io::pipe()?;
        let copier = thread::Builder::new().name("recorder".into()).spawn(move || copy(&output, &ended))?;
        Ok((Self { copier, running, standby }, stderr))
    }

    /// Copies what the command has written so far, and returns the end of it.
    pub(super) fn finish(self) -> String {
        drop(self.running);
        let tail = self.copier.join().expect("a panic ends the whole process");
        // Two readers at once would mix up the order of the output.
        drop(self.standby);
        String::from_utf8_lossy(&tail).into_owned()
    }
}

fn start_standby(output: &PipeReader) -> io::Result<Option<ChildStdin>> {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", STANDBY, "stderr-copier"]).current_dir("/").process_group(0);
    let mut parent = match shell.stdin(Stdio::piped()).stdout(output.try_clone()?).spawn() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        spawned => spawned?,
    };
    let pipe = parent.stdin.take();
    parent.wait()?;
    Ok(pipe)
}

/// Copies the `output` until it closes, or for [`LINGER`] after `ended` does. Returns its last bytes.
fn copy(output: &PipeReader, ended: &PipeReader) -> Vec<u8> {
    let mut tail = Vec::new();
    let mut deadline: Option<Instant> = None;
    loop {
        let mut pipes = [PollFd::new(output, PollFlags::IN), PollFd::new(ended, PollFlags::IN)];
        let polled = match deadline {
            None => poll(&mut pipes, None),
            Some(deadline) => {
                let left = Timespec::try_from(deadline.saturating_duration_since(Instant::now()));
                poll(&mut pipes[..1], Some(&left.unwrap_or_default()))
            }
        };
        match polled {
            Ok(_) => {}
            Err(Errno::INTR) => continue,
            Err(_) => return tail,
        }
        let [is_ready, has_ended] = pipes.map(|pipe| !pipe.revents().is_empty());
        if has_ended {
            deadline = Some(Instant::now() + LINGER);
        }
        // Only what is waiting now is read. A daemon that never stops writing would otherwise hold up the end.
        let waiting = ioctl_fionread(output).unwrap_or_default();
        copy_part(output, waiting, &mut tail);
        // A pipe that is ready without any bytes has no writer left.
        let has_closed = is_ready && waiting == 0;
        if has_closed || deadline.is_some_and(|deadline| deadline <= Instant::now()) {
            return tail;
        }
    }
}

/// Copies this many bytes, and adds them to the `tail`.
fn copy_part(output: &PipeReader, bytes: u64, tail: &mut Vec<u8>) {
    let mut part = output.take(bytes);
    let mut chunk = [0; CHUNK_BYTES];
    loop {
        let length = match part.read(&mut chunk) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Ok(0) | Err(_) => return,
            Ok(length) => length,
        };
        // If nobody reads this process's stderr any longer, the record is all the more useful.
        let _ = io::stderr().write_all(&chunk[..length]);
        tail.extend_from_slice(&chunk[..length]);
        tail.drain(..tail.len().saturating_sub(MAX_OUTPUT_BYTES));
    }
}
