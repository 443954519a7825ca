//! A sole fixed voter with locks and a page, and a shell of the same version.

use std::path::{Path, PathBuf};

use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Control, Outcome, Peer, program};
use serde_json::json;
use tempfile::TempDir;

pub(crate) struct Solo {
    mesh: Cluster,
    /// The shell's working directory. It holds the data directory `data` and the socket `control`.
    home: TempDir,
    version: PathBuf,
}

impl Solo {
    pub(crate) fn found(version: &Path) -> Self {
        let home = tempfile::tempdir().unwrap();
        let mut mesh = Cluster::empty();
        let launch = mesh.launch("alice").using(version).with("--voters", 1).switch("--locks").with("--web", 0);
        let launch = launch.with("--data-dir", home.path().join("data").display());
        let alice = mesh.start(launch.with("--control", home.path().join("control").display()));
        eventually("locks have begun", || alice.ask(json!({"do": "status"}))["locks"]["begun"] == true);
        Self { mesh, home, version: version.into() }
    }

    pub(crate) fn alice(&self) -> &Peer {
        self.mesh.peer("alice")
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    pub(crate) fn connect(&self) -> Control {
        Control::connect(&self.path("control")).unwrap()
    }

    pub(crate) fn run(&self, words: &str) -> Outcome {
        self.run_with(&self.version, words)
    }

    /// Runs a subcommand of any version.
    pub(crate) fn run_with(&self, version: &Path, words: &str) -> Outcome {
        let mut command = program::clean(version);
        command.args(words.split(' ')).env("FOLKMOOT_CONTROL", self.path("control")).current_dir(&self.home);
        Outcome::of(words, &mut command)
    }
}
