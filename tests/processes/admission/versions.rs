//! What a group at level 4 says about a dialler that names the protocol of an earlier level.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::thread;
use std::time::Duration;

use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Peer};
use overlay::{LEVEL_4_VERSION, PROTOCOL_VERSION};
use serde_json::json;

#[test]
fn a_slow_newcomer_is_not_taken_for_an_old_release() {
    let mut mesh = Cluster::empty();
    let alice = mesh.start(mesh.on_disk("alice").with("--voters", 1));
    eventually("the group is at level 4", || alice.ask(json!({"do": "status"}))["level"] == 4);

    // This is how a current newcomer dials over a link with a round trip of 1.5 s.
    be_turned_away(alice);
    thread::sleep(Duration::from_secs(3));
    dial(alice, LEVEL_4_VERSION);
    assert!(!alice.process().stderr().concat().contains("0.1.6"), "{:?}", alice.process().stderr());
}

#[test]
fn a_dialler_that_does_not_come_back_may_be_an_old_release() {
    let mut mesh = Cluster::empty();
    let alice = mesh.start(mesh.on_disk("alice").with("--voters", 1));
    eventually("the group is at level 4", || alice.ask(json!({"do": "status"}))["level"] == 4);

    be_turned_away(alice);
    let has_warned = || alice.process().stderr().concat().contains("it may run version 0.1.6 or older");
    eventually("alice warns", has_warned);
}

/// Dials as every release does at first, and waits for the refusal.
fn be_turned_away(member: &Peer) {
    let mut stream = dial(member, PROTOCOL_VERSION);
    stream.read_exact(&mut [0; 12]).expect("the member answers");
}

fn dial(member: &Peer, version: u16) -> TcpStream {
    let mut stream = TcpStream::connect(member.address()).expect("the member listens");
    // A connection begins with the magic word, the version, the number of a cipher, and a zero.
    let preamble = [&b"folkmoot"[..], &version.to_be_bytes(), &[2, 0]].concat();
    stream.write_all(&preamble).expect("the member reads");
    stream
}
