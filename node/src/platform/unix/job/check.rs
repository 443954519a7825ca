//! One run of a health check's shell command. Nothing that it starts outlives it, except a daemon.
//!
//! With `--host-check` or `--job-check`, a member runs an operator's command every few seconds, for months. A check
//! that hangs, such as `curl` to a dead server, would pile up processes. So each run has a process group of its own,
//! which is killed at the deadline, at the end of the run, and also if the member dies. Its orphans are collected, so
//! that no zombies remain.

use std::io::{self, Read as _};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, ChildStderr, Command, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{self, Pid, Signal, WaitId, WaitIdOptions, WaitOptions};

use super::family::{daemons, descendants};

/// The most bytes of a check's stderr that are kept for the log. The rest is read and dropped.
const MAX_OUTPUT: usize = 512;

/// The longest time between two looks at a check.
const MAX_NAP: Duration = Duration::from_millis(10);

/// Runs the command, and kills its process group at the end of stdin, which comes when the member dies.
const WRAPPER: &str = r#"exec 3<&0 </dev/null; (read -r _ <&3; kill -s KILL 0) & exec /bin/sh -c -- "$1" 3<&-"#;

/// Runs a command by `sh -c`. Returns its exit code in the shell's form, or `None` if it was killed at the deadline, and the
/// beginning of its stderr. If it cannot be killed, this blocks until it ends.
pub(crate) fn run_check(
    command: &str,
    variables: &[(&str, String)],
    deadline: Instant,
) -> io::Result<(Option<u8>, Vec<u8>)> {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", WRAPPER, "check", command]).envs(variables.iter().cloned()).process_group(0);
    shell.env_remove("NOTIFY_SOCKET").stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = shell.spawn()?;
    let head = Pid::from_child(&child);
    let mut output = Vec::new();
    let status = wait(&mut child, &mut output, deadline);
    let strays = kill(head, matches!(status, Ok(Some(_))));
    // A member with a job, or as the first process of a container, becomes the parent of the orphans.
    let _ = child.wait();
    strays.into_iter().for_each(|stray| _ = process::waitpid(Some(stray), WaitOptions::empty()));
    while let Ok(Some(_)) = process::waitpgid(head, WaitOptions::empty()) {}
    reap_daemons();
    Ok((status?.map(super::shell_code), output))
}

/// Collects the ended orphans of earlier checks that had left for sessions of their own. Nobody else waits for those.
fn reap_daemons() {
    let peek = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    if process::waitid(WaitId::All, peek).is_ok_and(|ended| ended.is_some()) {
        daemons().for_each(|daemon| _ = process::waitpid(Some(daemon), WaitOptions::NOHANG));
    }
}

/// Waits for the shell rather than for the end of its output, which a process in the background may hold open.
fn wait(child: &mut Child, output: &mut Vec<u8>, deadline: Instant) -> io::Result<Option<ExitStatus>> {
    let mut stderr = child.stderr.take().expect("it is piped");
    let began = Instant::now();
    rustix::io::ioctl_fionbio(&stderr, true)?;
    loop {
        let status = child.try_wait()?;
        let has_read = read(&mut stderr, output);
        if status.is_some() || deadline <= Instant::now() {
            return Ok(status);
        }
        thread::sleep(if has_read { MAX_NAP / 20 } else { began.elapsed().min(MAX_NAP) });
    }
}

/// Empties the pipe once. Returns true if it had anything.
fn read(stderr: &mut ChildStderr, output: &mut Vec<u8>) -> bool {
    let mut buffer = [0; 65_536];
    let length = stderr.read(&mut buffer).unwrap_or_default();
    output.extend(buffer[..length].iter().take(MAX_OUTPUT - output.len()));
    length > 0
}

/// Kills a check's process group. While its shell has not ended, also kills and returns that shell's descendants.
fn kill(head: Pid, has_ended: bool) -> Vec<Pid> {
    let found = if has_ended { Vec::new() } else { suspend(head) };
    let _ = process::kill_process_group(head, Signal::KILL);
    found.into_iter().filter(|id| process::kill_process(*id, Signal::KILL).is_ok()).collect()
}

/// Suspends a shell and returns its descendants. While they run, they could start processes that the search misses.
fn suspend(head: Pid) -> Vec<Pid> {
    let _ = process::kill_process_group(head, Signal::STOP);
    let mut found = Vec::new();
    loop {
        let new = descendants(head).into_iter().map(|process| process.id).filter(|id| !found.contains(id));
        let new: Vec<_> = new.filter(|id| process::kill_process(*id, Signal::STOP).is_ok()).collect();
        if new.is_empty() {
            return found;
        }
        found.extend(new);
    }
}
