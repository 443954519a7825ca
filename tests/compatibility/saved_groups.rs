//! The groups that `folkmoot open` saves.

use std::path::Path;

use mesh_tests::http::Visitor;
use mesh_tests::places::{place_of, until_voters};
use mesh_tests::{Cluster, Launch, Outcome, ports, program, write_private};
use serde_json::Value;

use crate::access::texts;
use crate::recording::assert_compatible;
use crate::release::V0_1_3;

#[test]
fn open_keeps_its_exit_codes_and_its_saved_choices() {
    const CASES: &str = "crew --name ana,crew --new,crew --new --name ana,crew --new --name ben,crew,crew --insecure,\
                         a/b --new --name ana,other --name ana --invite-file missing";
    assert_compatible(V0_1_3, |version, recording| {
        let home = tempfile::tempdir().unwrap();
        for case in CASES.split(',') {
            let outcome = open(version, home.path(), &format!("{case} --port 0 --web 0"));
            recording.note(format!("{case}: exit {}", outcome.code));
            if outcome.code == 0 {
                recording.shape(case, &ready(&outcome));
            }
        }
        assert!(home.path().join(".local/share/folkmoot/crew/secret").exists());
    });
}

#[test]
fn a_saved_group_goes_to_the_other_version_and_back() {
    for release in V0_1_3.and_later() {
        swap_versions(&release.node(), program::node());
        swap_versions(program::node(), &release.node());
    }
}

/// Ana creates a group with the `first` version, and ben joins with the `second`. Then they swap versions twice.
fn swap_versions(first: &Path, second: &Path) {
    let anas_home = tempfile::tempdir().unwrap();
    let bens_home = tempfile::tempdir().unwrap();
    let mut mesh = Cluster::empty();
    let ana = laptop(&mesh, "ana", anas_home.path());
    let ben = laptop(&mesh, "ben", bens_home.path());
    let with_ports = |launch: &Launch| launch.clone().port(ports::free()).with("--web", ports::free());
    let created = mesh.start(with_ports(&ana).using(first).switch("--new")).ready();
    let invitation = bens_home.path().join("invitation");
    write_private(&invitation, created["invitation"].as_str().unwrap());
    mesh.start(with_ports(&ben).using(second).with("--invite-file", invitation.display())).ready();

    let mut said = Vec::new();
    for (launch, version) in [(&ana, second), (&ben, first), (&ana, first), (&ben, second)] {
        until_voters(&mesh, 2);
        let before = mesh.peer(launch.name()).ready();
        mesh.peer(launch.name()).leave();
        let peer = mesh.start(launch.clone().using(version));
        assert_eq!(peer.id(), before.text("id"));
        assert_eq!(peer.address(), before.text("address"));
        assert_eq!(Visitor::owner(peer).port(), Visitor::with_link(&before.text("web")).port());
        mesh.agree();
        let text = format!("message {}", said.len());
        let id = mesh.peer(launch.name()).say(&text);
        said.push(text);
        for peer in mesh.live() {
            place_of(peer, &id);
            assert_eq!(texts(peer), said);
        }
    }
    // A `Launch` always gives the name, so only this shows that it is saved.
    mesh.peer("ana").leave();
    assert_eq!(ready(&open(second, anas_home.path(), mesh.group()))["name"], "ana");
}

fn laptop(mesh: &Cluster, name: &str, home: &Path) -> Launch {
    mesh.launch(name).opening_in(home).with("--bind", "127.0.0.1").switch("--discover=false")
}

/// Opens a group on loopback, and leaves it at once.
fn open(version: &Path, home: &Path, words: &str) -> Outcome {
    let mut command = program::clean(version);
    command.args(format!("open {words} --json --bind 127.0.0.1 --discover=false").split(' ')).current_dir(home);
    Outcome::of(words, command.env("HOME", home).env("TMPDIR", home).env_remove("XDG_DATA_HOME"))
}

fn ready(outcome: &Outcome) -> Value {
    serde_json::from_str(outcome.stdout.first().unwrap_or_else(|| panic!("{outcome:?}"))).unwrap()
}
