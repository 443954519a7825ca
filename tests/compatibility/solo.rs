//! A sole fixed voter with locks and a page, and a shell of the same version.

use std::path::{Path, PathBuf};

use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Control, Outcome, Peer};
use serde_json::json;

pub(crate) struct Solo {
    /// Its home holds the data directory `data` and the socket `control`.
    mesh: Cluster,
    version: PathBuf,
}

impl Solo {
    pub(crate) fn found(version: &Path) -> Self {
        let mut mesh = Cluster::empty();
        let launch = mesh.launch("alice").using(version).with("--voters", 1).switch("--locks").with("--web", 0);
        let launch = launch.with("--data-dir", mesh.path("data").display());
        let alice = mesh.start(launch.with("--control", mesh.path("control").display()));
        until_locks_have_begun(alice);
        Self { mesh, version: version.into() }
    }

    /// Restarts the member with another version.
    pub(crate) fn change_to(&mut self, version: &Path) {
        let launch = self.alice().launch().clone();
        self.alice().leave();
        until_locks_have_begun(self.mesh.start(launch.using(version)));
        self.version = version.into();
    }

    pub(crate) fn alice(&self) -> &Peer {
        self.mesh.peer("alice")
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.mesh.path(name)
    }

    pub(crate) fn connect(&self) -> Control {
        Control::connect(&self.path("control")).unwrap()
    }

    pub(crate) fn run(&self, words: &str) -> Outcome {
        self.run_with(&self.version, words)
    }

    /// Runs a subcommand of any version.
    pub(crate) fn run_with(&self, version: &Path, words: &str) -> Outcome {
        let mut command = self.mesh.home().command(version);
        command.args(words.split(' ')).env("FOLKMOOT_CONTROL", self.path("control"));
        Outcome::of(words, &mut command)
    }
}

fn until_locks_have_begun(member: &Peer) {
    eventually("locks have begun", || member.ask(json!({"do": "status"}))["locks"]["begun"] == true);
}
