//! A newcomer's first commands.

mod advice;
mod backing_up;
mod configured;
mod demo;
mod dev;
mod extra_copies;
mod laptops;
mod lost_laptops;
mod new_secret;
mod observing;
mod opening;
mod removal;

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;

use mesh_tests::{Launch, Outcome, Process, program, write_private};
use tempfile::TempDir;

/// A user with a home directory, a temporary directory, and no `XDG_RUNTIME_DIR`.
struct User(TempDir);

impl User {
    fn new() -> Self {
        // A long path would not do for sockets.
        Self(tempfile::tempdir_in("/tmp").expect("a temporary directory"))
    }

    fn home(&self) -> &Path {
        self.0.path()
    }

    fn saved(&self, group: &str) -> PathBuf {
        self.home().join(".local/share/folkmoot").join(group)
    }

    fn runtime(&self) -> PathBuf {
        self.home().join(format!("folkmoot-{}", rustix::process::geteuid().as_raw()))
    }

    fn program(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = program::clean(program);
        command
            .env("HOME", self.home())
            .env("TMPDIR", self.home())
            .env_remove("XDG_DATA_HOME")
            .current_dir(self.home());
        command
    }

    fn command(&self, arguments: &str) -> Command {
        let mut command = self.program(program::node());
        command.args(arguments.split(' '));
        command
    }

    fn run(&self, arguments: &str) -> Outcome {
        Outcome::of(arguments, &mut self.command(arguments))
    }

    fn start(&self, arguments: &str) -> Process {
        start(&mut self.command(arguments))
    }

    /// Opens a group without touching the machine's real network.
    fn open(&self, launch: Launch) -> Launch {
        OFFLINE.split(' ').fold(launch.opening_in(self.home()), Launch::switch)
    }

    /// Saves an invitation as the file `invitation` in the home directory, and returns its path.
    fn receive(&self, invitation: &str) -> String {
        let path = self.home().join("invitation");
        write_private(&path, invitation);
        path.display().to_string()
    }
}

const OFFLINE: &str = "--bind=127.0.0.1 --discover=false";

fn invited(user: &User, launch: Launch, invitation: &str) -> Launch {
    user.open(launch).with("--invite-file", user.receive(invitation))
}

fn start(command: &mut Command) -> Process {
    Process::spawn(&format!("{:?}", command.get_args()), command)
}

#[track_caller]
fn assert_says(outcome: &Outcome, code: i32, words: &str) {
    let has_words = outcome.stdout.iter().chain(&outcome.stderr).any(|line| line.contains(words));
    assert!(outcome.code == code && has_words, "expected code {code} and `{words}`: {outcome:?}");
}
