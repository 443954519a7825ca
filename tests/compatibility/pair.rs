//! Two members at a level that neither of their versions would found, because they continue a recorded group.

use std::fs::{self, DirBuilder, Permissions};
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use mesh_tests::places::{eventually, place_of};
use mesh_tests::{Cluster, Launch, ports, program};
use rustix::process::Signal;
use serde_json::json;

use crate::trio::stop;

/// Alice leads. She also has the only seat, which passes to bob if she leaves.
pub(crate) struct Pair {
    mesh: Cluster,
    ports: [u16; 2],
    /// True for the recording at level 2, whose members need `--locks`.
    has_locks: bool,
}

impl Pair {
    /// Starts alice and bob with these versions, at level 1 or 2.
    pub(crate) fn at_level(level: u8, versions: [&Path; 2]) -> Self {
        let mesh = Cluster::empty();
        let recorded = program::root().join(format!("tests/stores/0.1.2/voters-{level}/alice"));
        copy_store(&recorded, &mesh.path("alice"));
        let mut pair = Self { mesh, ports: [ports::free(), ports::free()], has_locks: level == 2 };
        pair.start("alice", versions[0]);
        pair.start("bob", versions[1]);
        pair.assert_level(level);
        pair
    }

    pub(crate) fn restart(&mut self, name: &str, version: &Path, signal: Signal) {
        stop(self.mesh.peer(name).process(), signal);
        self.start(name, version);
    }

    fn start(&mut self, name: &str, version: &Path) {
        let launch = Launch::new(name, "default").using(version).with("--voters", 1).with("--web", 0);
        let launch = if self.has_locks { launch.switch("--locks") } else { launch };
        let launch = launch.with("--data-dir", self.mesh.path(name).display());
        let launch = launch.with("--control", self.socket(name).display());
        let launch = match name {
            "alice" => launch.port(self.ports[0]).with("--priority", 9),
            _ => launch.port(self.ports[1]).leader(format!("127.0.0.1:{}", self.ports[0])),
        };
        self.mesh.start(launch).ready();
        self.mesh.all_linked();
        eventually("alice holds the lease", || self.mesh.peer("alice").ask(json!({"do": "leader"}))["lease"] == true);
        self.mesh.all("alice leads", |peer| peer.view().leader.is_some_and(|leader| leader.name == "alice"));
    }

    pub(crate) fn socket(&self, name: &str) -> PathBuf {
        self.mesh.home().socket(name)
    }

    /// Checks the level after a new message is confirmed, and with it any raise that was under way.
    pub(crate) fn assert_level(&self, level: u8) {
        for peer in self.mesh.live() {
            place_of(peer, &peer.say("which level?"));
            eventually(&format!("{} is at level {level}", peer.name()), || {
                peer.ask(json!({"do": "status"}))["level"] == level
            });
        }
    }
}

/// The copy is private, as members demand. Git does not keep such permissions.
fn copy_store(recorded: &Path, copy: &Path) {
    DirBuilder::new().mode(0o700).create(copy).unwrap();
    for file in ["history.db", "identity", "mark"] {
        fs::copy(recorded.join(file), copy.join(file)).unwrap();
        fs::set_permissions(copy.join(file), Permissions::from_mode(0o600)).unwrap();
    }
}
