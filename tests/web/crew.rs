//! What the tests of accounts, records and paging share.

#![cfg(test)]

use std::fs;
use std::path::{Path, PathBuf};

use mesh_tests::http::{EventStream, Visitor};
use mesh_tests::places::until_voters;
use mesh_tests::{Cluster, Launch, Outcome, Peer};
use serde_json::{Value, json};

/// Starts members with pages, data directories and control sockets, and waits until all vote and are linked.
pub(crate) fn durable_mesh(names: &[&str]) -> Cluster {
    durable_mesh_with(names, |launch, _| launch)
}

/// Starts members like [`durable_mesh`]. `adjust` gets each one's command line, and the folder of the test.
///
/// It applies to this first start only: a member that later comes by `join` has the plain command line.
pub(crate) fn durable_mesh_with(names: &[&str], adjust: impl Fn(Launch, &Path) -> Launch) -> Cluster {
    let mut mesh = Cluster::from_recipe(with_page, &[]);
    for name in names {
        mesh.start(adjust(mesh.command_line(name), mesh.home().dir())).ready();
    }
    until_voters(&mesh, names.len() as u64);
    mesh.all_linked();
    mesh
}

fn with_page(mesh: &Cluster, name: &str) -> Launch {
    let launch = mesh.through_first(name).with("--web", 0).with("--data-dir", mesh.path(name).display());
    launch.with("--control", socket(mesh, name).display())
}

/// These members listen inside their data directories, where `Cluster::run` would not find them.
fn socket(mesh: &Cluster, member: &str) -> PathBuf {
    mesh.path(member).join("control")
}

/// Runs `folkmoot` for a member of a [`durable_mesh`], in the folder of the test.
pub(crate) fn run_at(mesh: &Cluster, member: &str, line: &str) -> Outcome {
    let mut command = mesh.home().node(line.split(' '));
    Outcome::of(line, command.arg("--control").arg(socket(mesh, member)))
}

/// Runs `folkmoot` like [`run_at`], checks that it ends with `code`, and returns its stdout and stderr.
#[track_caller]
pub(crate) fn output_at(mesh: &Cluster, member: &str, line: &str, code: i32) -> String {
    let outcome = run_at(mesh, member, line);
    assert_eq!(outcome.code, code, "{line}: {outcome:?}");
    [outcome.stdout, outcome.stderr].concat().join("\n")
}

pub(crate) fn account(peer: &Peer, name: &str) -> Visitor {
    Visitor::with_link(&peer.ask(json!({"do": "person", "add": name})).text("url"))
}

pub(crate) fn guest_url(peer: &Peer) -> Visitor {
    Visitor::with_link(&peer.ask(json!({"do": "web"})).text("link"))
}

/// Opens the stream of one of several devices, and returns it with the events of its opening.
pub(crate) fn open_device(visitor: &Visitor) -> (EventStream, Vec<Value>) {
    let mut stream = visitor.follow_as_device();
    let opening = stream.through("the end of the opening", |event| event["ref"] == "status");
    (stream, opening)
}

/// Gives a command that must succeed, and returns its reply.
#[track_caller]
pub(crate) fn done(visitor: &Visitor, command: &Value) -> Value {
    let reply = visitor.act(&command.to_string());
    assert_eq!(reply["event"], "reply", "{command}: {reply}");
    reply
}

/// Gives a command that must fail with a code, and with a message that contains `reason`.
#[track_caller]
pub(crate) fn assert_refused(visitor: &Visitor, command: &Value, code: &str, reason: &str) {
    let error = visitor.act(&command.to_string());
    assert!(error["code"] == code && error["message"].to_string().contains(reason), "{command}: {error}");
}

/// Returns true if a file, or any file below a folder, contains these bytes.
pub(crate) fn holds(path: &Path, bytes: &[u8]) -> bool {
    match fs::read_dir(path) {
        Ok(mut entries) => entries.any(|entry| holds(&entry.unwrap().path(), bytes)),
        Err(_) => path.is_file() && fs::read(path).unwrap().windows(bytes.len()).any(|window| window == bytes),
    }
}
