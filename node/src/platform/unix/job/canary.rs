//! An idle process that shows whether a signal has reached its process group.
//!
//! A process that gets SIGTERM cannot tell whether it alone was signalled, as by kill(1), or its whole group, as by
//! timeout(1). `run --once` must know, or its command would get the signal twice or never. So it keeps an idle shell in
//! the group, and looks whether that has died. `folkmoot lock` uses one to notice a Ctrl-C that its command traps.

use std::io::{self, Read as _, Write as _};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};
use std::time::Duration;

use rustix::process::{self, Pid};

/// The longest wait for a canary's answer. One that is merely suspended counts as alive.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// A shell that answers each line until a signal ends it, or this is dropped.
pub(super) struct Canary {
    pub(super) id: Pid,
    line: UnixStream,
}

impl Canary {
    /// Starts one in this process group, in another, or with `Some(0)` in one of its own.
    pub(super) fn start(group: Option<i32>) -> io::Result<Self> {
        let (line, theirs) = UnixStream::pair()?;
        line.set_read_timeout(Some(ANSWER_TIMEOUT))?;
        let mut shell = Command::new("/bin/sh");
        // Without the trap, SIGQUIT would leave a core file.
        shell.args(["-c", "trap exit QUIT; while read -r line; do echo; done", "signal-canary"]).current_dir("/");
        shell.stdin(OwnedFd::from(theirs.try_clone()?)).stdout(OwnedFd::from(theirs)).stderr(Stdio::null());
        if let Some(group) = group {
            shell.process_group(group);
        }
        shell.spawn().map(|child| Self { id: Pid::from_child(&child), line })
    }

    /// A process with a fatal signal pending never answers, however busy the host is.
    pub(super) fn is_dead(&self) -> bool {
        let answer = (&self.line).write_all(b"\n").and_then(|()| (&self.line).read_exact(&mut [0]));
        answer.is_err_and(|error| error.kind() != io::ErrorKind::WouldBlock)
    }

    /// Returns true if it has died of SIGINT or SIGQUIT.
    pub(super) fn was_interrupted(&self) -> bool {
        let end = self.is_dead().then(|| process::waitpid(Some(self.id), process::WaitOptions::empty()));
        let Some(Ok(Some((_, status)))) = end else { return false };
        status.exited() || status.terminating_signal() == Some(process::Signal::INT.as_raw())
    }
}

impl Drop for Canary {
    /// Collects the shell, because the first process of a container may not.
    fn drop(&mut self) {
        if !self.is_dead() {
            let _ = process::kill_process(self.id, process::Signal::KILL);
            let _ = process::waitpid(Some(self.id), process::WaitOptions::empty());
        }
    }
}
