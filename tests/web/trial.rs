//! The trial with which `docs/guide/on-call.md` begins, as its reader types it.

#![cfg(test)]

use std::os::unix::fs::symlink;
use std::process::Command;
use std::{env, fs};

use mesh_tests::places::eventually;
use mesh_tests::{Home, Outcome, Process, program};

use crate::has;
use crate::ntfy::{self, Ntfy};

const PUBLIC_TOPIC: &str = "https://ntfy.sh/TOPIC";
const PAGE: &str = "[FIRING] db1 is out of disk, @ben";

#[test]
fn the_trial_pages_ben_and_he_takes_the_alert() {
    if !has("curl", "curl") || !has("jq", "jq") {
        return;
    }
    let [start, create_hook, post, read_pages, take, _] = steps();
    let machine = Machine::new();
    let chat = machine.start(&start.command);
    machine.follow(&create_hook);
    machine.follow(&post);
    eventually("the page arrives", || machine.home.read("pages").contains(PAGE));
    machine.follow(&read_pages);
    machine.follow(&take);
    chat.write(b"@exit\n");
    assert_eq!(chat.exit_code(), 0);
}

#[test]
fn the_trial_sends_the_page_to_ntfy() {
    if !ntfy::has_programs() {
        return;
    }
    let [_, create_hook, post, _, take, start] = steps();
    let machine = Machine::new();
    let ntfy = Ntfy::start(&machine.home.path("ntfy.yml"), "");
    assert!(start.command.contains(PUBLIC_TOPIC), "the test must put its own server into: {}", start.command);
    let _chat = machine.start(&start.command.replace(PUBLIC_TOPIC, &ntfy.url("ben")));
    machine.follow(&create_hook);
    machine.follow(&post);
    assert_eq!(ntfy.until_pushed("ben", 1), [PAGE]);
    machine.follow(&take);
}

/// A command of the guide, and the lines that the guide shows as its output.
#[derive(Debug)]
struct Step {
    command: String,
    output: Vec<String>,
}

/// Returns all commands of the trial. The last one starts the member again, for a phone.
fn steps() -> [Step; 6] {
    let guide = fs::read_to_string(program::root().join("docs/guide/on-call.md")).expect("the guide is there");
    let trial = guide.split("\n## ").nth(1).expect("the guide has a first section");
    let mut steps = Vec::new();
    for block in trial.split("```") {
        if let Some(command) = block.strip_prefix("sh\n") {
            steps.push(Step { command: command.to_owned(), output: Vec::new() });
        } else if let Some(session) = block.strip_prefix("console\n$ ") {
            for typed in session.split("\n$ ") {
                let mut lines = typed.lines().map(str::to_owned);
                steps.push(Step { command: lines.next().unwrap(), output: lines.collect() });
            }
        }
    }
    steps.try_into().expect("the trial has six commands")
}

/// A machine with the program on its path, and a directory in which the reader works.
struct Machine {
    home: Home,
}

impl Machine {
    fn new() -> Self {
        let home = Home::new();
        fs::create_dir(home.path("bin")).expect("a new directory has room");
        symlink(program::node(), home.path("bin/folkmoot")).expect("a new directory has room");
        Self { home }
    }

    /// Starts the member in a terminal of its own.
    fn start(&self, command: &str) -> Process {
        let chat = Process::spawn("ben", &mut self.shell(&format!("exec {command}")));
        chat.line("about the start", |line| line.contains("You are now the leader"));
        chat
    }

    /// Types a command into the second terminal. It must succeed, and print what the guide shows.
    fn follow(&self, step: &Step) {
        let printed = Outcome::of(&step.command, &mut self.shell(&step.command)).expect_success(&step.command);
        assert_eq!(printed, step.output.join("\n"), "{}", step.command);
    }

    /// Returns a shell for a command. Tests run side by side, so the member takes any free port instead of 8000.
    fn shell(&self, command: &str) -> Command {
        let path = format!("{}:{}", self.home.path("bin").display(), env::var("PATH").unwrap_or_default());
        let mut shell = self.home.command("sh");
        shell.args(["-c", command]).env("PATH", path).env("XDG_RUNTIME_DIR", self.home.dir());
        shell.env("FOLKMOOT_PORT", "0").env("no_proxy", "*");
        shell
    }
}
