//! The directory in which a test keeps its files and runs its commands.
//!
//! Tests run side by side, so none may share a data directory or a control socket with another. Each gets a temporary
//! directory, its home, and finds a member's files there by name: alice keeps her data in `alice`, and listens at
//! `alice.sock`. Commands run with the home as their working directory, so a test can use the short paths that a person
//! would type:
//!
//! ```no_run
//! let home = mesh_tests::Home::new();
//! home.output("secret new secret");
//! assert!(home.path("secret").exists());
//! ```
//!
//! A [`Cluster`](crate::Cluster) owns a home. A test uses one directly if its members do not report JSON, such as those
//! of `folkmoot run`. It must then drop the members first, because dropping the home deletes their files.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::control::Control;
use crate::launch::Outcome;
use crate::program;

/// A temporary directory for data directories, control sockets and commands. It is deleted when this is dropped.
#[derive(Debug)]
pub struct Home(TempDir);

impl Home {
    /// Makes an empty directory.
    pub fn new() -> Self {
        Self(tempfile::tempdir().expect("a temporary directory can be made"))
    }

    /// Returns the path of the directory itself.
    pub fn dir(&self) -> &Path {
        self.0.path()
    }

    /// Returns the path of a file or folder in the directory.
    pub fn path(&self, name: &str) -> PathBuf {
        self.dir().join(name)
    }

    /// Returns the text of a file in the directory, or an empty text if it cannot be read.
    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    /// Returns the path of a member's control socket.
    pub fn socket(&self, member: &str) -> PathBuf {
        self.path(&socket_name(member))
    }

    /// Connects to a member's control socket.
    ///
    /// # Panics
    ///
    /// If the member does not listen.
    pub fn connect(&self, member: &str) -> Control {
        Control::connect(&self.socket(member)).unwrap_or_else(|error| panic!("{member} does not listen: {error}"))
    }

    /// Sends a command to a member's control socket, and returns the answer, or null if there is none.
    ///
    /// This starts no process, so it is cheap to repeat while a test waits for a member.
    pub fn ask(&self, member: &str, command: &Value) -> Value {
        let Ok(mut control) = Control::connect(&self.socket(member)) else { return Value::Null };
        control.ask(command).unwrap_or_default()
    }

    /// Sends a command without arguments, such as `status`, like [`ask`](Self::ask).
    pub fn query(&self, member: &str, command: &str) -> Value {
        self.ask(member, &json!({ "do": command }))
    }

    /// Returns a command that runs any program in the directory, in a [clean](program::clean) environment.
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = program::clean(program);
        command.current_dir(self.dir());
        command
    }

    /// Returns a command that runs the program under test in the directory, with these arguments.
    pub fn node(&self, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Command {
        let mut command = self.command(program::node());
        command.args(arguments);
        command
    }

    /// Returns a subcommand for a member, such as `folkmoot status --control alice.sock`.
    pub fn shell(&self, member: &str, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Command {
        self.shell_using(program::node(), member, arguments)
    }

    /// Returns a subcommand for a member that another build of the program runs, such as a release.
    pub fn shell_using(
        &self,
        program: &Path,
        member: &str,
        arguments: impl IntoIterator<Item = impl AsRef<OsStr>>,
    ) -> Command {
        let mut command = self.command(program);
        command.args(arguments).arg("--control").arg(socket_name(member));
        command
    }

    /// Runs the program under test until it ends. Each space in `line` separates two arguments.
    pub fn run(&self, line: &str) -> Outcome {
        self.run_using(program::node(), line)
    }

    /// Runs any build of the program until it ends. Each space in `line` separates two arguments.
    pub fn run_using(&self, program: &Path, line: &str) -> Outcome {
        Outcome::of(line, self.command(program).args(line.split(' ')))
    }

    /// Runs the program under test like [`run`](Self::run), and returns its stdout.
    ///
    /// # Panics
    ///
    /// If its exit code is not 0.
    #[track_caller]
    pub fn output(&self, line: &str) -> String {
        self.run(line).expect_success(line)
    }
}

impl Default for Home {
    fn default() -> Self {
        Self::new()
    }
}

impl From<TempDir> for Home {
    /// Takes over a directory that already has files, such as the copy of a recording.
    fn from(directory: TempDir) -> Self {
        Self(directory)
    }
}

impl AsRef<Path> for Home {
    fn as_ref(&self) -> &Path {
        self.dir()
    }
}

fn socket_name(member: &str) -> String {
    format!("{member}.sock")
}
