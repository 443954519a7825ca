//! The protocol between a member and the supervisor of its job, in lines of JSON over a Unix socket.
//!
//! A job is a command that may run only while the member holds the leader's lease or a lock. A separate process
//! supervises it, so that it stops on time even if the member hangs. The member sends an [`Order`] to start it with a
//! deadline, and another to extend that after each renewal. The supervisor answers with a [`Report`] when the job has
//! started, is being stopped, and has ended.
//!
//! Deadlines are [uptimes](transport::clock::uptime) and not durations, so an order that is read late grants no extra
//! time. The file also has the types for `run --once`, which all platforms share.

use std::ffi::OsString;
use std::time::Duration;

use futures::io::BufReader;
use futures::stream::{Fuse, LocalBoxStream};
use futures::{AsyncBufReadExt as _, AsyncWriteExt as _, FutureExt as _, StreamExt as _};
use group::service::Stoppability;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use transport::runtime::UnixStream;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Order {
    /// Starts the command, unless the deadline has passed.
    Start {
        program: OsString,
        arguments: Vec<OsString>,
        variables: Vec<(String, OsString)>,
        /// The fencing token, which the command gets as a variable too.
        token: String,
        until: Duration,
        stop_after: Duration,
        leftovers: Leftovers,
        /// True if the sender has a terminal to lend, and so wants each [`Report::Terminal`].
        has_terminal: bool,
    },
    Extend(Duration),
    Stop,
}

/// What becomes of the processes that outlive a command which has ended by itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Leftovers {
    Stop,
    /// They first get the stopping time to finish, as far as the deadline allows. Helpers such as ssh-agent do not
    /// count as left behind.
    Await,
    Leave,
}

/// The processes of a command to which `run --once` passes signals.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum SignalScope {
    /// The first, and the others once that has ended.
    #[default]
    Staged,
    All,
    /// Only the first, which then stops the others in its own way.
    First,
}

/// How `run --once` treats its command, which has no supervisor.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(windows, allow(dead_code, reason = "Windows runs no commands"))]
pub(crate) struct Foreground {
    pub(crate) signal: SignalScope,
    pub(crate) max_time: Option<Duration>,
    /// The time from SIGTERM to SIGKILL, once the `max_time` is over.
    pub(crate) stop_after: Duration,
    pub(crate) records_output: bool,
}

/// What has become of the command of `run --once`.
pub(crate) struct ForegroundOutcome {
    pub(crate) end: ForegroundEnd,
    /// The end of its stderr, if that was recorded.
    pub(crate) output: Option<String>,
}

#[derive(Clone, Copy, Debug)]
#[cfg_attr(windows, allow(dead_code, reason = "Windows runs no commands"))]
pub(crate) enum ForegroundEnd {
    /// Its first process has ended with this code.
    Exited(u8),
    /// Its time was over, and none of its processes is left.
    Stopped,
    /// Its time was over, but the system does not permit killing it.
    Unstoppable,
}

/// Each start is answered by `Failed`, or by `Ended` after perhaps the others.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Report {
    /// The command runs with this process id.
    Started(u32),
    /// The command could not be started, with this error number.
    Failed(i32),
    Terminal(TerminalEvent),
    /// What is left of the command is being stopped, and will be killed at this time.
    Stopping(Duration),
    /// The supervisor has found that the system does not permit it to kill some of that, or that it does again.
    Stoppability(Stoppability),
    /// No process of the command is left, except those that may stay.
    Ended {
        code: u8,
        cause: Cause,
    },
}

/// What the terminal has done to a command.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum TerminalEvent {
    /// It is suspended, because it used the terminal from the background.
    Wanted,
    /// It is suspended by Ctrl-Z.
    Suspended,
    /// It has died of SIGINT.
    Interrupted,
}

/// Why a command has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Cause {
    /// Its member said so, or its deadline passed.
    Stopped,
    /// It ended by itself.
    Exited,
    /// It ended by itself, and left processes behind that had to be stopped.
    LeftProcesses,
    /// The system suspended it, because it used the terminal from the background.
    UsedTerminal,
}

/// One end of the connection.
pub(crate) struct Line<T> {
    stream: UnixStream,
    /// What the other end says, until it is gone.
    pub(crate) heard: Fuse<LocalBoxStream<'static, T>>,
}

impl<T: DeserializeOwned + 'static> Line<T> {
    pub(crate) fn new(stream: impl Into<UnixStream>) -> Self {
        let stream: UnixStream = stream.into();
        let parse = |(): &mut (), line: std::io::Result<String>| {
            std::future::ready(line.ok().and_then(|line| serde_json::from_str(&line).ok()))
        };
        Self { heard: BufReader::new(stream.clone()).lines().scan((), parse).boxed_local().fuse(), stream }
    }

    /// Sends a line. If the other end is gone, [`heard`](Self::heard) ends and says so.
    pub(crate) async fn send(&self, message: &impl Serialize) {
        let line = serde_json::to_string(message).expect("it is made of texts and numbers") + "\n";
        (&self.stream).write_all(line.as_bytes()).map(drop).await;
    }
}
