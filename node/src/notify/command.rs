//! One run of the command of `--notify` or `--notify-person`.
//!
//! The operator supplies this shell command to page people, for example through `curl` to a push service. It gets the
//! event as a line of JSON on stdin, and its exit code says whether the page was delivered. [`PageCommand::run()`]
//! blocks until then, and kills the command's process group if that takes too long.
//!
//! The start of a failed command's stderr is logged, to help repair it, unless the page had the text of a private
//! message.

use std::io::{self, Read as _, Write as _};
use std::process::{Child, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use folkmoot::text::escape;
use folkmoot::{Name, Node};
use transport::runtime::spawn_thread;

use crate::platform;

const LOG_TARGET: &str = "node::cli::notify";

/// The time after which a run is killed. A queue begins one slow run a second, so this bounds the runs at once.
const RUN_TIMEOUT: Duration = Duration::from_secs(30);

/// The time between two looks at a run.
const LOOK_INTERVAL: Duration = Duration::from_millis(10);

/// The most bytes of a failed run's stderr that go to the log, and the longest wait for them.
const MAX_OUTPUT: u64 = 512;
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub(super) struct PageCommand {
    option: &'static str,
    command: String,
    variables: Vec<(&'static str, String)>,
}

/// A run that has not delivered its page.
pub(super) struct Failed {
    pub(super) how: String,
    /// The start of its stderr, escaped.
    pub(super) said: String,
}

impl From<String> for Failed {
    fn from(how: String) -> Self {
        Self { how, said: String::new() }
    }
}

impl PageCommand {
    pub(super) fn new(option: &'static str, command: String, node: &Node) -> Self {
        let variables = vec![("FOLKMOOT_NAME", node.name().to_string()), ("FOLKMOOT_GROUP", node.group().into())];
        Self { option, command, variables }
    }

    pub(super) fn for_person(mut self, name: &Name) -> Self {
        self.variables.push(("FOLKMOOT_PERSON", name.to_string()));
        self
    }

    /// Runs the command once. Returns how it has failed, if it has.
    pub(super) fn run(&self, line: String, has_private_text: bool) -> Option<Failed> {
        let failed = self.try_run(line).unwrap_or_else(|error| Some(format!("cannot run: {error}").into()))?;
        // A command that fails may repeat its input.
        if !failed.said.is_empty() && !has_private_text {
            tracing::warn!(target: LOG_TARGET, "the {} command said: {}", self.option, failed.said);
        }
        Some(failed)
    }

    fn try_run(&self, line: String) -> io::Result<Option<Failed>> {
        let mut shell = platform::process::shell(&self.command);
        shell.envs(self.variables.clone()).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
        let mut child = shell.spawn()?;
        let mut stdin = child.stdin.take().expect("it is piped");
        let mut stderr = child.stderr.take().expect("so is this");
        let (said, output) = mpsc::channel();
        // A command need not read its input, and something that it starts may keep either pipe open.
        let talk = move || {
            drop(stdin.write_all(line.as_bytes()));
            drop(stdin);
            let mut start = Vec::new();
            let _ = stderr.by_ref().take(MAX_OUTPUT).read_to_end(&mut start);
            let _ = (said.send(start), io::copy(&mut stderr, &mut io::sink()));
        };
        let talking = spawn_thread("notify", talk);
        let failure = wait(&mut child)?;
        let said = failure.as_ref().and_then(|_| output.recv_timeout(OUTPUT_TIMEOUT).ok()).unwrap_or_default();
        let said = escape(&String::from_utf8_lossy(said.trim_ascii())).into_owned();
        talking.map(|_| failure.map(|how| Failed { how, said }))
    }
}

fn wait(child: &mut Child) -> io::Result<Option<String>> {
    let deadline = Instant::now() + RUN_TIMEOUT;
    while Instant::now() < deadline {
        if let Some(status) = child.try_wait()? {
            return Ok((!status.success()).then(|| format!("has failed ({status})")));
        }
        thread::sleep(LOOK_INTERVAL);
    }
    platform::job::kill_group(child.id());
    child.kill().and_then(|()| child.wait())?;
    Ok(Some(format!("was killed after {RUN_TIMEOUT:?}")))
}
