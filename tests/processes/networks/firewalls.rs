//! Firewalls that reset connections, refuse new ones, or drop large packets.

use mesh_tests::{Cluster, Network, Outcome, program};
use serde_json::{Value, json};

use super::site::{NAMES, Site};
use mesh_tests::places::until_voters;

const NO_DIALS: &str = "tcp flags == syn drop";

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn resets_do_not_split_a_group_for_good() {
    let Some(Site { network, mesh, .. }) = &Site::of(&NAMES[..3]) else { return };
    until_voters(mesh, 3);
    mesh.peer("alice").kill();
    until_voters(mesh, 2);
    mesh.agree();
    let rest = &NAMES[1..3];
    rest.iter().for_each(|name| network.filter(name, &["tcp flags & rst == 0 reject with tcp reset"]));
    rest.iter().for_each(|name| _ = mesh.agree_among(&[name]));
    // Bob confirms alone only after his redials have been refused.
    let line = mesh.peer("bob").say("alone");
    mesh.peer("bob").wait("confirmed", |event| event.is("confirmed") && event["id"] == *line);
    rest.iter().for_each(|name| network.filter(name, &[]));
    mesh.peer("carol").hears("alone");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_silent_connection_resumes_where_no_new_one_can_be_made() {
    let Some(Site { network, mesh, .. }) = &Site::of(&NAMES[..2]) else { return };
    NAMES[..2].iter().for_each(|name| network.filter(name, &[NO_DIALS]));
    network.cut("alice", "bob");
    NAMES[..2].iter().for_each(|name| _ = mesh.agree_among(&[name]));
    network.mend();
    mesh.say_to_all("bob", "after both ends gave up");
    mesh.agree();
    mesh.peer("bob").stop();
    mesh.agree_among(&["alice"]);
    mesh.peer("bob").resume();
    mesh.say_to_all("alice", "after one end gave up");
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn tcp_gets_the_time_to_recover_from_an_mtu_black_hole() {
    let Some(Site { network, mesh, .. }) = &Site::of(&NAMES[..2]) else { return };
    network.run_at("alice", "sysctl -w net.ipv4.tcp_mtu_probing=1");
    network.run_at("alice", "ip link set eth0 gso_max_segs 1");
    network.filter("bob", &["meta length > 1400 drop"]);
    let (bob, text) = (mesh.peer("bob"), "x".repeat(3_000));
    mesh.peer("alice").say(&text);
    bob.wait("the long message", |event| event["text"] == *text);
    bob.process().complaint("a warning", |line| line.contains("MTU black hole"));
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_newcomer_behind_an_mtu_black_hole_is_told_so() {
    let Some(network) = Network::of(NAMES[..2].iter().copied()) else { return };
    let mut mesh = Cluster::empty();
    let alice = mesh.start(network.place(mesh.launch("alice")));
    alice.ready();
    (0..50).for_each(|number| _ = alice.say(&format!("an ordinary line of the chat, number {number}")));
    network.run_at("alice", "ip link set eth0 gso_max_segs 1");
    network.filter("bob", &["meta length > 600 drop"]);
    let bob = mesh.start(network.place(mesh.through_first("bob")).with("--join-timeout", 60));
    bob.process().complaint("a warning", |line| line.contains("MTU black hole"));
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn members_behind_nat_are_warned_and_the_doctor_names_the_host_they_depend_on() {
    let Some(network) = Network::of(NAMES[..3].iter().copied()) else { return };
    let (mut mesh, home) = (Cluster::empty(), tempfile::tempdir().unwrap());
    let socket = home.path().join("control");
    let doctor = || {
        let mut command = program::command(["doctor", "--json", "--control"]);
        Outcome::of("doctor", command.arg(&socket))
    };
    mesh.start(network.place(mesh.launch("alice")).with("--control", socket.display())).ready();
    assert_eq!(doctor().code, 0);
    for name in &NAMES[1..3] {
        network.filter(name, &["tcp flags == syn reject with tcp reset"]);
        mesh.start(network.place(mesh.through_first(name))).ready();
    }
    for name in &NAMES[1..3] {
        for warning in ["depends on alice".to_owned(), format!("nobody can dial {name}")] {
            mesh.peer(name).process().complaint(&warning, |line| line.contains(&warning));
        }
    }
    let Outcome { code, stdout, .. } = doctor();
    let reply: Value = serde_json::from_str(&stdout[0]).unwrap();
    let found = reply["findings"].as_array().unwrap().iter().map(|found| json!([found["kind"], found["members"][0]]));
    let expected = json!([["single_point_of_failure", "alice"], ["undialable", "bob"], ["undialable", "carol"]]);
    assert_eq!((code, found.take(3).collect()), (1, expected));
}
