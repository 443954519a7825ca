//! The groups that `folkmoot open` saves.

use std::path::Path;

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, history, place_of, until_voters};
use mesh_tests::{Cluster, Launch, Outcome, Peer, ports, program, write_private};
use serde_json::{Value, json};

use crate::recording::assert_compatible;
use crate::release::Release;

#[test]
fn open_keeps_its_exit_codes_and_its_saved_choices() {
    const CASES: &str = "crew --name ana,crew --new,crew --new --name ana,crew --new --name ben,crew,crew --insecure,\
                         a/b --new --name ana,other --name ana --invite-file missing";
    assert_compatible(|version, recording| {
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
    let release = Release::latest();
    swap_versions(&release.node(), program::node());
    swap_versions(program::node(), &release.node());
}

#[test]
fn after_a_week_of_meetings_in_pairs_laptops_of_both_versions_have_the_same_messages_in_the_same_order() {
    let release = Release::latest();
    let released = release.node();
    let homes = [(); 4].map(|()| tempfile::tempdir().unwrap());
    let mut mesh = Cluster::empty();
    let mut launches = Vec::new();
    let versions = [program::node(), &released, program::node(), &released];
    for ((name, version), home) in ["ana", "ben", "cy", "dee"].into_iter().zip(versions).zip(&homes) {
        launches.push(laptop(&mesh, name, home.path()).using(version).port(ports::free()).with("--web", 0));
    }
    let invitation = homes[0].path().join("invitation");
    create(&mut mesh, launches[0].clone(), &invitation);
    for launch in &launches[1..3] {
        mesh.start(launch.clone().with("--invite-file", invitation.display())).ready();
    }
    // Cy leaves last, and so takes the only vote home.
    for (name, voters) in [("ana", 3), ("ben", 2), ("cy", 1)] {
        until_voters(&mesh, voters);
        mesh.peer(name).leave();
    }

    // Dee is new, so her pool has never heard of a time. On the last day, Cy brings the quorum back.
    launches[3] = launches[3].clone().with("--invite-file", invitation.display());
    let mut said = Vec::new();
    for (day, pair) in [[0, 1], [0, 3], [1, 3], [1, 0], [3, 0], [3, 1], [0, 2]].into_iter().enumerate() {
        let names = pair.map(|at| launches[at].name());
        mesh.start(launches[pair[0]].clone()).ready();
        mesh.start(launches[pair[1]].clone().leader(mesh.peer(names[0]).address())).ready();
        for [writer, reader] in [names, [names[1], names[0]]] {
            let text = format!("day {day}, {writer}");
            mesh.peer(writer).say(&text);
            mesh.peer(reader).hears(&text);
            said.push(text);
        }
        names.iter().for_each(|name| mesh.peer(name).leave());
    }

    mesh.start(launches[2].clone()).ready();
    for at in [0, 1, 3] {
        mesh.start(launches[at].clone().leader(mesh.peer("cy").address())).ready();
    }
    for peer in mesh.live() {
        eventually(&format!("{} has confirmed all", peer.name()), || texts(peer).len() == said.len());
    }
    let order = texts(mesh.peer("cy"));
    assert!(mesh.live().into_iter().all(|peer| texts(peer) == order));
    for meeting in said.chunks(2) {
        let [question, answer] = [0, 1].map(|at| order.iter().position(|text| *text == meeting[at]).unwrap());
        assert!(question < answer, "{order:?}");
    }
}

/// Ana opens a group with the `first` version, and ben joins with the `second`. Then they swap versions twice.
fn swap_versions(first: &Path, second: &Path) {
    let anas_home = tempfile::tempdir().unwrap();
    let bens_home = tempfile::tempdir().unwrap();
    let mut mesh = Cluster::empty();
    let ana = laptop(&mesh, "ana", anas_home.path());
    let ben = laptop(&mesh, "ben", bens_home.path());
    let with_ports = |launch: &Launch| launch.clone().port(ports::free()).with("--web", ports::free());
    let invitation = bens_home.path().join("invitation");
    create(&mut mesh, with_ports(&ana).using(first), &invitation);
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

/// Has the release create a group, which this version would found at level 4. Then opens it with `launch`, and saves that
/// member's invitation.
fn create(mesh: &mut Cluster, launch: Launch, invitation: &Path) {
    let founder = mesh.start(launch.clone().using(&Release::latest().node()).switch("--new"));
    founder.ready();
    founder.leave();
    let inviter = mesh.start(launch);
    inviter.ready();
    write_private(invitation, inviter.ask(json!({"do": "invite", "reusable": true})).text("invitation"));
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

fn texts(peer: &Peer) -> Vec<Value> {
    history(peer).iter().map(|entry| entry["text"].clone()).collect()
}
