//! Somebody who reads the whole traffic of a group.

use std::process::Command;
use std::{fs, thread};

use mesh_tests::{Cluster, Launch, Network, Process};
use rustix::process::Signal;
use serde_json::json;

use super::site::BETWEEN_ROUNDS;

/// Writes every packet that crosses the switch into a file.
const TAP: &str = "
import socket, sys
tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.ntohs(3))
# SO_RCVBUFFORCE, which Python does not name.
tap.setsockopt(socket.SOL_SOCKET, 33, 64 << 20)
with open(sys.argv[1], 'wb', buffering=0) as packets:
    print('listening', flush=True)
    while True:
        packets.write(tap.recv(65535))
";

/// A text that no other bytes contain.
const WORD: &str = "xylophone";

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_wire_shows_no_text_no_name_no_group_and_no_secret() {
    let Some(network) = Network::of(["alice", "bob", "carol", "dave"]) else { return };
    let folder = tempfile::tempdir().unwrap();
    let (secrets, packets) = (folder.path().join("secret"), folder.path().join("packets"));
    let outcome = Command::new(mesh_tests::program::node()).args(["secret", "new"]).arg(&secrets).output().unwrap();
    assert!(outcome.status.success(), "{outcome:?}");
    let secret = fs::read_to_string(&secrets).unwrap();
    let mut tap = Command::new("ip");
    tap.args(&network.within_switch()[1..]).args(["/usr/bin/python3", "-c", TAP]).arg(&packets);
    let tap = Process::spawn("tap", &mut tap);
    tap.line("the tap", |line| line == "listening");

    let mut mesh = Cluster::empty();
    let with_secret = |launch: Launch| network.place(launch).with("--secret-file", secrets.display());
    for name in ["alice", "bob", "carol"] {
        let launch = with_secret(mesh.through_first(name));
        mesh.start(launch).ready();
    }
    mesh.agree();
    // From here on some lines and private messages are relayed.
    network.cut("alice", "carol");
    thread::sleep(BETWEEN_ROUNDS);
    for name in ["alice", "bob", "carol"] {
        mesh.say_to_all(name, &format!("{WORD} of {name}"));
    }
    let sent = mesh.peer("carol").ask(json!({ "do": "msg", "to": "alice", "text": format!("private {WORD}") }));
    assert_eq!(sent.fields()["delivered"], true);
    network.mend();
    mesh.peer("alice").kill();
    mesh.agree();
    let launch = with_secret(mesh.through_first("dave"));
    mesh.start(launch).ready();
    mesh.peer("dave").hears(&format!("{WORD} of alice"));
    mesh.say_to_all("dave", &format!("{WORD} of dave"));
    tap.signal(Signal::TERM);
    tap.exit_code();

    let packets = fs::read(packets).unwrap();
    let crossed = |text: &str| packets.windows(text.len()).any(|part| part == text.as_bytes());
    assert!(crossed("folkmoot"), "the tap has the first bytes of each connection");
    let code = secret.lines().find(|line| line.starts_with("folksecret1")).expect("the file has a secret");
    for text in [WORD, "alice", "carol", "dave", mesh.group(), &code[12..28]] {
        assert!(!crossed(text), "`{text}` crossed the wire");
    }
}
