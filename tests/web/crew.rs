//! What the tests of accounts, records and paging share.

#![cfg(test)]

use std::fs;
use std::path::{Path, PathBuf};

use mesh_tests::http::{EventStream, Visitor};
use mesh_tests::places::until_voters;
use mesh_tests::{Cluster, Launch, Outcome, Peer, program};
use serde_json::{Value, json};
use tempfile::TempDir;

/// Members with pages, data directories and control sockets.
pub(crate) struct Crew {
    pub(crate) mesh: Cluster,
    home: TempDir,
}

impl Crew {
    pub(crate) fn of(names: &[&str]) -> Self {
        Self::with(names, |launch, _| launch)
    }

    /// `adjust` gets each member's command line, and the folder of the test.
    pub(crate) fn with(names: &[&str], adjust: impl Fn(Launch, &Path) -> Launch) -> Self {
        let mut crew = Self { mesh: Cluster::empty(), home: tempfile::tempdir().unwrap() };
        for name in names {
            crew.mesh.start(adjust(crew.launch(name), crew.home.path())).ready();
        }
        until_voters(&crew.mesh, names.len() as u64);
        crew.mesh.all_linked();
        crew
    }

    pub(crate) fn start(&mut self, name: &str) -> &Peer {
        self.mesh.start(self.launch(name)).ready();
        self.peer(name)
    }

    pub(crate) fn peer(&self, name: &str) -> &Peer {
        self.mesh.peer(name)
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    /// Runs `folkmoot` for a member, in the folder of the test.
    pub(crate) fn shell(&self, member: &str, line: &str) -> Outcome {
        let mut command = program::clean(program::node());
        command.args(line.split(' ')).arg("--control").arg(self.path(member).join("control"));
        Outcome::of(line, command.current_dir(self.home.path()))
    }

    /// Returns the output of such a run, which must end with `code`.
    #[track_caller]
    pub(crate) fn output(&self, member: &str, line: &str, code: i32) -> String {
        let outcome = self.shell(member, line);
        assert_eq!(outcome.code, code, "{line}: {outcome:?}");
        [outcome.stdout, outcome.stderr].concat().join("\n")
    }

    pub(crate) fn launch(&self, name: &str) -> Launch {
        let launch = self.mesh.through_first(name).with("--web", 0).with("--data-dir", self.path(name).display());
        launch.with("--control", self.path(name).join("control").display())
    }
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
