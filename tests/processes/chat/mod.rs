//! Replies, retractions, waiting messages, files and export, between real members.

mod calls;
mod exporting;
mod files;
mod hosting;
mod messages;
mod names;
mod private;
mod records;
mod retention;
mod rooms;
mod search;
mod since;
mod space;
mod streaming;
mod takedowns;
mod topic;
mod unwritable;
mod visiting;
mod without_quorum;

use std::path::PathBuf;
use std::process::Command;

use mesh_tests::places::until_voters;
use mesh_tests::{Cluster, Launch, Outcome, Peer, program};
use tempfile::TempDir;

/// Members with data directories and control sockets.
struct Crew {
    mesh: Cluster,
    home: TempDir,
}

impl Crew {
    fn of(names: &[&str]) -> Self {
        let mut crew = Self { mesh: Cluster::empty(), home: tempfile::tempdir().expect("a directory can be made") };
        names.iter().for_each(|name| _ = crew.start(name));
        until_voters(&crew.mesh, names.len() as u64);
        crew
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    fn launch(&self, name: &str) -> Launch {
        let launch = self.mesh.live().iter().map(|peer| peer.address()).fold(self.mesh.launch(name), Launch::leader);
        launch.with("--control", self.path(&format!("{name}.sock")).display())
    }

    fn start(&mut self, name: &str) -> &Peer {
        let peer = self.mesh.start(self.launch(name).with("--data-dir", self.path(name).display()));
        peer.ready();
        peer
    }

    fn command(&self, name: &str, arguments: &[&str]) -> Command {
        let mut command = program::clean(program::node());
        command.args(arguments).arg("--control").arg(format!("{name}.sock")).current_dir(&self.home);
        command
    }

    fn run(&self, name: &str, arguments: &[&str]) -> Outcome {
        Outcome::of(arguments[0], &mut self.command(name, arguments))
    }

    /// Runs a command that must succeed, and returns its stdout.
    fn output(&self, name: &str, arguments: &[&str]) -> String {
        let outcome = self.run(name, arguments);
        assert_eq!(outcome.code, 0, "{arguments:?}: {outcome:?}");
        outcome.stdout.join("\n")
    }
}
