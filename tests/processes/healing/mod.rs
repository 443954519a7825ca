//! Groups on one machine with the README's settings: no data directories, and `--leader` with the first member's port.

mod kills;
mod rejoining;
mod restraint;
mod terminals;

use mesh_tests::places::{eventually, say_confirmed, until_voters};
use mesh_tests::{Cluster, Event, Launch, Peer, ports};
use rustix::process::Signal;

/// Each has its own port, and the first has no `--leader`.
const NAMES: [&str; 6] = ["ada", "bob", "cy", "dee", "eve", "fay"];

/// A group with a row of ports and a runtime directory of its own.
struct Machine {
    mesh: Cluster,
    first_port: u16,
}

impl Machine {
    fn empty() -> Self {
        Self { mesh: Cluster::empty(), first_port: ports::free_row(NAMES.len() as u16) }
    }

    /// Starts the first `count` members, and waits until all of them vote.
    fn of(count: usize) -> Self {
        let mut machine = Self::empty();
        for name in &NAMES[..count] {
            machine.start(name).ready();
        }
        until_voters(&machine.mesh, count as u64);
        machine
    }

    /// Returns a member's command line.
    fn launch(&self, name: &str) -> Launch {
        let position = NAMES.iter().position(|other| *other == name).expect("it is one of the names") as u16;
        let mut launch = self.founder(name).port(self.first_port + position);
        if position > 0 {
            launch = launch.leader(format!("localhost:{}", self.first_port));
        }
        launch
    }

    /// Returns the command line of a member on this machine that has no `--leader`, and takes any port.
    fn founder(&self, name: &str) -> Launch {
        self.mesh.launch(name).env("TMPDIR", self.mesh.home().dir().display())
    }

    fn with_disk(&self, name: &str) -> Launch {
        let launch = self.launch(name).with("--data-dir", self.mesh.path(name).display());
        launch.with("--control", self.mesh.home().socket(name).display())
    }

    fn start(&mut self, name: &str) -> &Peer {
        self.mesh.start(self.launch(name))
    }

    /// Kills members so that none of them sees another die.
    fn kill_at_once(&self, names: &[&str]) {
        let victims: Vec<_> = names.iter().map(|name| self.mesh.peer(name)).collect();
        victims.iter().for_each(|victim| victim.stop());
        victims.iter().for_each(|victim| assert!(victim.process().signal(Signal::KILL)));
        victims.iter().for_each(|victim| _ = victim.process().exit_code());
    }

    /// Waits until all who run are one group, and confirm a new message. Nothing may have moved at the `witness`.
    fn must_be_whole(&self, witness: &str) {
        eventually("all who run are one group", || self.mesh.agreement().is_some());
        say_confirmed(&self.mesh, witness, "whole");
        assert_eq!(self.mesh.peer(witness).count(|event| event.is("unconfirmed")), 0, "a message has moved");
    }
}

fn is_healed(event: &Event) -> bool {
    event.is("healed")
}
