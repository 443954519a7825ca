//! A command line of `node`, put together.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::process::Process;
use crate::program;

/// The command line of a peer. Options that it lacks have the program's own defaults, but for the port: any free one.
#[derive(Clone, Debug)]
pub struct Launch {
    program: PathBuf,
    name: String,
    group: String,
    /// `None`: none is asked for.
    port: Option<u16>,
    leaders: Vec<String>,
    namespace: Option<String>,
    /// True for `folkmoot open`.
    opens: bool,
    more: Vec<String>,
    variables: Vec<(String, String)>,
}

/// The exit code of a run, and all that it wrote.
#[derive(Debug)]
pub struct Outcome {
    /// The exit code.
    pub code: i32,
    /// The lines of its stdout.
    pub stdout: Vec<String>,
    /// The lines of its stderr.
    pub stderr: Vec<String>,
}

impl Launch {
    /// A peer that founds a group.
    pub fn new(name: &str, group: &str) -> Self {
        let (name, group) = (name.into(), group.into());
        Self {
            program: program::node().into(),
            name,
            group,
            port: Some(0),
            leaders: Vec::new(),
            namespace: None,
            opens: false,
            more: Vec::new(),
            variables: Vec::new(),
        }
    }

    /// Runs another build of the program, such as a release.
    #[must_use]
    pub fn using(mut self, program: &Path) -> Self {
        self.program = program.into();
        self
    }

    /// Runs `folkmoot open` for a user with this home directory, and lets it choose its port.
    #[must_use]
    pub fn opening_in(mut self, home: &Path) -> Self {
        self.opens = true;
        self.no_port().env("HOME", home.display()).env("XDG_DATA_HOME", "").env("TMPDIR", home.display())
    }

    /// Joins through a member at this address; may be said again.
    #[must_use]
    pub fn leader(mut self, address: impl Into<String>) -> Self {
        self.leaders.push(address.into());
        self
    }

    /// Listens on this port.
    #[must_use]
    pub fn port(mut self, port: u16) -> Self {
        self.port = Some(port);
        self
    }

    /// Leaves it to the program where to listen.
    #[must_use]
    pub fn no_port(mut self) -> Self {
        self.port = None;
        self
    }

    /// Runs in this network namespace.
    #[must_use]
    pub fn inside(mut self, namespace: String) -> Self {
        self.namespace = Some(namespace);
        self
    }

    /// Any other option, with its value.
    #[must_use]
    pub fn with(mut self, option: &str, value: impl ToString) -> Self {
        self.more.extend([option.to_owned(), value.to_string()]);
        self
    }

    /// A switch, without a value.
    #[must_use]
    pub fn switch(mut self, option: &str) -> Self {
        self.more.push(option.to_owned());
        self
    }

    /// A variable of its environment.
    #[must_use]
    pub fn env(mut self, variable: &str, value: impl ToString) -> Self {
        self.variables.push((variable.to_owned(), value.to_string()));
        self
    }

    /// The name asked for.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The command, with its console on stdin and stdout.
    pub fn command(&self) -> Command {
        let mut command = self.program();
        if self.opens {
            command.args(["open", &self.group, "--name", &self.name]);
        } else {
            command.args(["--name", &self.name, "--group", &self.group]);
        }
        if let Some(port) = self.port {
            command.args(["--port", &port.to_string()]);
        }
        for leader in &self.leaders {
            command.args(["--leader", leader]);
        }
        command.args(&self.more).envs(self.variables.iter().cloned());
        command
    }

    fn program(&self) -> Command {
        let Some(namespace) = &self.namespace else { return program::clean(&self.program) };
        // `ip` starts no process but becomes the program: its process id is the peer's.
        let mut command = program::clean("ip");
        command.args(["netns", "exec", namespace]).arg(&self.program);
        command
    }

    /// The same with JSON instead of the console.
    pub fn json(&self) -> Command {
        let mut command = self.command();
        command.arg("--json");
        command
    }

    /// Runs it with JSON and no input until it ends by itself.
    pub fn run(&self) -> Outcome {
        Outcome::of(&self.name, &mut self.json())
    }
}

impl Outcome {
    /// Runs a command, without input, until it ends by itself.
    ///
    /// # Panics
    ///
    /// If it runs for longer than [`PATIENCE`](crate::PATIENCE).
    pub fn of(label: &str, command: &mut Command) -> Self {
        // Where lines are counted, none is wanted that was not asked for here.
        let command = command.env_remove("RUST_LOG");
        let process = Process::spawn(label, command);
        process.close_stdin();
        let code = process.exit_code();
        Self { code, stdout: process.stdout(), stderr: process.stderr() }
    }

    /// Returns the stdout of a run that must have succeeded. `what` names the run in the message of a failure.
    ///
    /// # Panics
    ///
    /// If the exit code is not 0.
    #[track_caller]
    pub fn expect_success(&self, what: &str) -> String {
        assert_eq!(self.code, 0, "{what}: {self:?}");
        self.stdout.join("\n")
    }
}
