//! The process that kills a job whose supervisor has died.
//!
//! The kernel's parent-death signal reaches only one process, so it would leave the children of a script running. The
//! sentinel is a shell that waits for the end of a pipe. Since it is another program, `killall` does not take it along.

use std::io::{self, Write as _};
use std::os::unix::process::CommandExt as _;
use std::process::{ChildStdin, Command, Stdio};

/// Reads the job's process group and token, or an empty line between jobs. At the end of its input it kills that group,
/// and on Linux every process that has left the group but still has the token in its environment.
const SCRIPT: &str = r#"
trap '' HUP INT QUIT TERM
exec 3<&0
(
  while read -r first second; do group=$first token=$second; done
  [ -n "$group" ] || exit
  kill -s KILL -- "-$group"
  for file in $(grep -lzx "FOLKMOOT_FENCE=$token" /proc/[0-9]*/environ); do
    file=${file%/*}
    kill -s KILL "${file##*/}"
  done
) <&3 &
"#;

pub(super) struct Sentinel(Option<ChildStdin>);

impl Sentinel {
    /// Starts the sentinel as an orphan, so call this before adopting orphans. A system without a shell gets none.
    pub(super) fn start() -> io::Result<Self> {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", SCRIPT, "job-sentinel"]).current_dir("/").process_group(0);
        let mut parent = match shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Self(None)),
            spawned => spawned?,
        };
        let pipe = parent.stdin.take();
        parent.wait().map(|_| Self(pipe))
    }

    /// Names the job to kill, by its first process and its fencing token, or none.
    pub(super) fn guard(&mut self, job: Option<(u32, &str)>) {
        let line = job.map(|(head, token)| format!("{head} {token}")).unwrap_or_default() + "\n";
        // If somebody has killed the sentinel, the member still stops a job whose supervisor dies.
        let _ = self.0.as_mut().map(|pipe| pipe.write_all(line.as_bytes()));
    }
}
