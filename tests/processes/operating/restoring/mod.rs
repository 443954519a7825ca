//! `folkmoot restore`, the backups that it reads, and the shared files that go with them.

mod files;
mod groups;
mod refusals;
mod unfixed;

use std::fs;
use std::path::PathBuf;

use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Outcome, Peer, program};
use serde_json::{Value, json};

/// Returns a group without members, whose `backup.db` is a released one.
fn with_backup(recording: &str) -> Cluster {
    let mesh = Cluster::durable(&[]);
    fs::copy(released(recording).join("backup/history.db"), mesh.path("backup.db")).expect("it is recorded");
    mesh
}

/// Runs a script in which `$0` is the program.
fn run_script(mesh: &Cluster, script: &str) -> Outcome {
    Outcome::of(script, mesh.home().command("bash").args(["-ec", script]).arg(program::node()))
}

/// Runs a command that must succeed with `--json`, and returns what it prints.
fn json_output(mesh: &Cluster, line: &str) -> Value {
    serde_json::from_str(&mesh.home().output(&format!("{line} --json"))).expect("it prints JSON")
}

/// Returns the problem that a member's `doctor` reports under a kind.
fn finding(mesh: &Cluster, name: &str, kind: &str) -> Option<String> {
    let reply = mesh.peer(name).ask(json!({"do": "doctor"}));
    let mut findings = reply["findings"].as_array().expect("there is a list").iter();
    findings.find(|finding| finding["kind"] == kind).map(Value::to_string)
}

/// Runs the takeover that a restore has printed.
fn take_over(mesh: &Cluster, name: &str, report: &str) {
    let command = report.split('`').find(|part| part.starts_with("folkmoot takeover")).expect("it is a step");
    let line = format!("{} --control {name}.sock", command.trim_start_matches("folkmoot "));
    eventually("the takeover begins", || mesh.home().run(&line).code == 0);
}

fn kill_all(mesh: &Cluster) {
    mesh.live().into_iter().for_each(Peer::kill);
}

/// Flips a bit in the last occurrence of a text.
fn damage(mesh: &Cluster, name: &str, text: &str) {
    let mut bytes = fs::read(mesh.path(name)).expect("the file exists");
    let at = bytes.windows(text.len()).rposition(|window| window == text.as_bytes()).expect("it has the text");
    bytes[at] ^= 1;
    fs::write(mesh.path(name), bytes).expect("the directory is ours");
}

fn list(mesh: &Cluster, name: &str) -> Vec<String> {
    let entries = fs::read_dir(mesh.path(name)).expect("the directory exists").flatten();
    let mut names: Vec<String> = entries.map(|entry| entry.file_name().to_string_lossy().into()).collect();
    names.sort();
    names
}

fn released(recording: &str) -> PathBuf {
    program::root().join("tests/stores").join(recording)
}

#[track_caller]
fn complains(outcome: Outcome, code: i32, words: &str) {
    assert!(outcome.code == code && outcome.stderr.concat().contains(words), "not {code}, {words:?}: {outcome:?}");
}
