//! HAProxy with the configuration of `examples/haproxy`.

use std::fs;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use mesh_tests::http::{Visitor, exchange};
use mesh_tests::{PATIENCE, Process, ports, program};
use serde_json::Value;

use crate::{has, mesh};

const POLL: Duration = Duration::from_millis(10);

#[test]
fn haproxy_sends_clients_to_the_next_leader_within_a_moment() {
    if !has("haproxy", "haproxy") {
        return;
    }
    let mesh = mesh(&["alice", "bob", "carol"]);
    mesh_tests::places::until_voters(&mesh, 3);
    let port = ports::free();
    let example = fs::read_to_string(program::root().join("examples/haproxy/haproxy.cfg")).unwrap();
    let mut config = example.replace("bind :7000", &format!("bind 127.0.0.1:{port}"));
    for (number, peer) in mesh.peers().iter().enumerate() {
        let web = Visitor::owner(peer).port();
        // The page itself stands in for the service: it says whose it is.
        let machine = format!("192.168.1.1{}:7000", number + 1);
        assert!(config.contains(&machine));
        config = config.replace(&machine, &format!("127.0.0.1:{web} port {web}"));
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(file.path(), config).unwrap();
    let mut command = Command::new("haproxy");
    let _proxy = Process::spawn("haproxy", command.arg("-db").arg("-f").arg(file.path()));
    let server = || {
        let answer = exchange(port, b"GET /leader HTTP/1.0\r\nHost: localhost\r\n\r\n");
        serde_json::from_str::<Value>(&answer.body).ok()?["name"].as_str().map(ToOwned::to_owned)
    };
    let until = |name: &str| {
        let began = Instant::now();
        while std::net::TcpStream::connect(("127.0.0.1", port)).is_err() || server().as_deref() != Some(name) {
            assert!(began.elapsed() < PATIENCE, "{name} gets no clients");
            thread::sleep(POLL);
        }
        began.elapsed()
    };
    until("alice");
    mesh.peer("alice").kill();
    eprintln!("bob gets the clients {:?} after the leader's death", until("bob"));
}
