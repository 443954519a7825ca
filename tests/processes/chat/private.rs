//! Private messages arrive, and stay private.

#![cfg(test)]

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::time::Instant;

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, history, place_of};
use mesh_tests::{Cluster, PATIENCE, Peer, Process, ports};
use rustix::process::Signal;
use serde_json::{Value, json};

use super::hosting::{admit_guest, start_hosts};

fn deliver(from: &Peer, to: &str, text: &str) -> Value {
    let sent = from.ask(json!({"do": "msg", "to": to, "text": text}));
    assert_eq!(sent["delivered"], true, "{sent:?}");
    sent["message"].clone()
}

/// Bob with a page. He has no `--json`, because stdout would count as his reader.
struct Headless {
    process: Process,
    owner: Visitor,
}

impl Headless {
    fn start(mesh: &Cluster) -> Self {
        let (alice, port) = (mesh.peer("alice"), ports::free());
        let (before, launch) = (alice.events().len(), mesh.diskless("bob").with("--web", port).switch("--headless"));
        let mut command = launch.with("--data-dir", mesh.path("bob").display()).command();
        let process = Process::spawn("bob", &mut command);
        alice.wait_after(before, PATIENCE, "bob", |event| event.is("joined"));
        let link = || {
            let links = fs::read_to_string(mesh.path("bob/web-link")).ok()?;
            links.lines().next().filter(|link| link.contains(&format!(":{port}/"))).map(Visitor::with_link)
        };
        eventually("bob serves his page", || link().is_some());
        Self { process, owner: link().unwrap() }
    }

    fn restart(self, mesh: &Cluster, signal: Signal) -> Self {
        self.process.signal(signal);
        self.process.exit_code();
        mesh.agree();
        Self::start(mesh)
    }

    /// Follows the events as the page does, which promises receipts, up to the first private message.
    fn first_private(&self) -> Value {
        let (mut stream, token) = (TcpStream::connect(("127.0.0.1", self.owner.port())).unwrap(), self.owner.token());
        let head = format!("Host: localhost\r\nAuthorization: Bearer {token}\r\nFolkmoot-Receipts: 1");
        stream.write_all(format!("GET /events HTTP/1.0\r\n{head}\r\n\r\n").as_bytes()).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        let began = Instant::now();
        let lines = BufReader::new(stream).lines().map(Result::unwrap).take_while(|_| began.elapsed() < PATIENCE);
        let mut events = lines.filter_map(|line| serde_json::from_str::<Value>(line.strip_prefix("data: ")?).ok());
        events.find(|event| event["event"] == "private").expect("a private message comes")
    }
}

#[test]
fn a_headless_member_keeps_a_private_message_until_it_is_seen_but_never_in_a_backup_or_an_export() {
    let mesh = Cluster::durable(&["alice"]);
    let (alice, bob) = (mesh.peer("alice"), Headless::start(&mesh));
    place_of(alice, &alice.say("for everybody"));
    let id = deliver(alice, "bob", "hunter2");
    let bob = bob.restart(&mesh, Signal::KILL);
    assert_eq!(bob.first_private()["id"], id);
    // The page had the message, but has sent no receipt.
    let bob = bob.restart(&mesh, Signal::KILL);
    assert_eq!(bob.first_private()["text"], "hunter2");

    eventually("bob has the history", || mesh.output("bob", &["export"]).contains("for everybody"));
    mesh.output("bob", &["backup", "backup.db"]);
    let backup = String::from_utf8_lossy(&fs::read(mesh.path("backup.db")).unwrap()).into_owned();
    for copy in [backup, mesh.output("bob", &["export"])] {
        assert!(copy.contains("for everybody") && !copy.contains("hunter2"));
    }

    assert_eq!(bob.owner.act(&json!({"do": "seen", "message": id}).to_string())["event"], "reply");
    let bob = bob.restart(&mesh, Signal::TERM);
    deliver(alice, "bob", "later");
    assert_eq!(bob.first_private()["text"], "later");
}

#[test]
fn the_reply_to_a_private_message_is_private() {
    let mesh = start_hosts(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let dora = admit_guest(&mesh, "bob", "dora");
    let mut events = dora.follow("");
    let to_bob = deliver(alice, "bob", "the password?");
    bob.ask(json!({"do": "reply", "message": to_bob, "text": "hunter2"}));
    alice.tell(json!({"do": "msg", "to": "dora", "text": "and yours?"}));
    let (_, to_dora) = events.until("the question", |event| event["event"] == "private");
    dora.act(&json!({"do": "say", "text": "hunter3", "reply_to": to_dora["id"]}).to_string());
    for (from, text) in [("bob", "hunter2"), ("dora", "hunter3")] {
        assert_eq!(alice.wait(text, |event| event.is("private") && event["text"] == text)["from"], from);
    }
    place_of(alice, &bob.say("over"));
    assert_eq!(history(alice).len(), 1);
}
