//! Three members are upgraded one at a time and downgraded again, while they chat.

use std::path::Path;

use mesh_tests::places::{eventually, history, place_of, until_nobody_misses, until_voters};
use mesh_tests::{Cluster, Launch, program};
use rustix::process::Signal;
use serde_json::json;

use crate::release::Release;

/// The members, from the lowest priority to the highest.
const NAMES: [&str; 3] = ["carol", "bob", "alice"];

#[test]
fn the_leader_changes_version_first() {
    roll(["alice", "bob", "carol"], Signal::TERM);
}

#[test]
fn the_leader_changes_version_last() {
    roll(NAMES, Signal::TERM);
}

#[test]
fn killed_members_come_back_as_the_other_version() {
    roll(["bob", "alice", "carol"], Signal::KILL);
}

fn roll(order: [&str; 3], stop: Signal) {
    let release = Release::latest();
    roll_from(&release.node(), order, stop);
}

fn roll_from(released: &Path, order: [&str; 3], stop: Signal) {
    let mut group = Group::start(released);
    for version in [program::node(), released] {
        for name in order {
            group.restart(name, version, stop);
        }
    }
    for peer in group.mesh.peers() {
        assert_eq!(peer.count(|event| event.is("unconfirmed") || event.is("error")), 0, "{}", peer.name());
    }
}

struct Group {
    mesh: Cluster,
    /// The id and text of every message sent.
    sent: Vec<(String, String)>,
}

impl Group {
    fn start(version: &Path) -> Self {
        let mut group = Self { mesh: Cluster::empty(), sent: Vec::new() };
        for name in NAMES.into_iter().rev() {
            group.mesh.start(group.launch(name, version)).ready();
        }
        group.settle();
        group
    }

    fn launch(&self, name: &str, version: &Path) -> Launch {
        let priority = NAMES.iter().position(|other| *other == name).expect("it is one of the names");
        let launch = self.mesh.through_first(name).using(version).with("--priority", priority);
        launch.with("--data-dir", self.mesh.path(name).display())
    }

    /// Restarts a member, with messages in flight as it stops, while it is away, and as it returns.
    fn restart(&mut self, name: &str, version: &Path, stop: Signal) {
        let id = self.mesh.peer(name).id();
        let others: Vec<_> = NAMES.into_iter().filter(|other| *other != name).collect();
        self.chat(&others);
        self.mesh.peer(name).process().signal(stop);
        self.chat(&others);
        self.mesh.peer(name).process().exit_code();
        let last = self.chat(&others);
        place_of(self.mesh.peer(others[0]), &last);
        self.mesh.start(self.launch(name, version));
        self.chat(&others);
        assert_eq!(self.mesh.peer(name).id(), id, "{name} keeps its identity");
        self.settle();
    }

    /// Sends a few messages without waiting for their confirmation, and returns the id of the last.
    fn chat(&mut self, names: &[&str]) -> String {
        for name in names.repeat(5) {
            let text = format!("message {} from {name}", self.sent.len());
            self.sent.push((self.mesh.peer(name).say(&text), text));
        }
        self.sent.last().expect("somebody sent something").0.clone()
    }

    /// Checks that alice leads, that all three vote and are heard, and that they have every message once.
    fn settle(&mut self) {
        self.mesh.all("alice leads", |peer| peer.view().leader.is_some_and(|leader| leader.name == "alice"));
        self.mesh.agree();
        until_voters(&self.mesh, 3);
        until_nobody_misses(&self.mesh);
        eventually("alice says that she leads", || {
            let leader = self.mesh.peer("alice").ask(json!({"do": "leader"}));
            leader["fence"].is_string() && leader["lease"] != false
        });
        for (name, next) in NAMES.into_iter().zip(NAMES.into_iter().cycle().skip(1)) {
            let last = self.chat(&[name]);
            self.mesh.live().into_iter().for_each(|peer| _ = place_of(peer, &last));
            let peer = self.mesh.peer(name);
            assert_eq!(peer.ask(json!({"do": "msg", "to": next, "text": "psst"}))["delivered"], true);
            assert_eq!(peer.ask(json!({"do": "calc", "expression": "1/4"}))["value"], 0.25);
        }
        let [first, second, third] = NAMES.map(|name| history(self.mesh.peer(name)));
        assert!(first == second && second == third, "the histories differ");
        assert_eq!(first.len(), self.sent.len());
        for (id, text) in &self.sent {
            assert!(first.iter().any(|entry| entry["id"] == *id && entry["text"] == *text), "`{text}` is lost");
        }
    }
}

#[test]
fn a_first_member_without_a_disk_starts_again_and_joins_a_survivor_of_the_release() {
    let mut mesh = Cluster::empty();
    let first = mesh.apart("ada");
    let port = mesh.start(first.clone()).port();
    mesh.start(mesh.through_first("bob").using(&Release::latest().node())).ready();
    mesh.start(mesh.through_first("cy")).ready();
    until_voters(&mesh, 3);
    let message = mesh.peer("bob").say("before");
    let index = place_of(mesh.peer("bob"), &message);
    mesh.peer("ada").kill();
    mesh.peer("cy").kill();

    let ready = mesh.start(first.port(port)).ready();
    assert!(ready["members"].as_array().unwrap().iter().any(|member| member["name"] == "bob"), "{ready:?}");
    assert_eq!(history(mesh.peer("bob"))[0]["index"], index);
}
