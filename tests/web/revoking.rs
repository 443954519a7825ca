//! A revocation also ends the requests and answers that are under way.

use std::cell::RefCell;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;

use folkmoot::{Secret, SecretFile, Secrets};
use mesh_tests::http::Visitor;
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, PATIENCE, Peer};
use serde_json::{Value, json};

use crate::mesh;

/// A request whose body is sent, and whose answer is read, step by step.
struct Request(BufReader<TcpStream>);

impl Request {
    fn open(visitor: &Visitor, route: &str, headers: &str) -> Self {
        let stream = TcpStream::connect(("127.0.0.1", visitor.port())).expect("the page listens");
        stream.set_read_timeout(Some(PATIENCE)).expect("a valid timeout");
        let (mut request, token) = (Self(BufReader::new(stream)), visitor.token());
        request.send(format!("{route} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token}\r\n{headers}\r\n"));
        request
    }

    /// Sends a head, and waits until the member has accepted the token and asks for the body.
    fn begin(visitor: &Visitor, route: &str, length: usize) -> Self {
        let headers = format!(
            "Connection: close\r\nContent-Type: application/json\r\nContent-Length: {length}\r\nExpect: 100-continue\r\n"
        );
        let mut request = Self::open(visitor, route, &headers);
        assert_eq!(request.status(), Some(100));
        request
    }

    fn send(&mut self, bytes: impl AsRef<[u8]>) {
        // The member may have refused the request already.
        let _ = self.0.get_mut().write_all(bytes.as_ref());
    }

    /// Reads the head of an answer, unless the connection ends.
    fn status(&mut self) -> Option<u16> {
        let head: Vec<_> = self.0.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
        head.first()?.split(' ').nth(1)?.parse().ok()
    }

    fn rest(mut self) -> Vec<u8> {
        let mut rest = Vec::new();
        let _ = self.0.read_to_end(&mut rest);
        rest
    }
}

fn renew(peer: &Peer) {
    assert!(peer.ask(json!({"do": "web", "new": true})).is("reply"));
}

fn remove_dora(peer: &Peer) {
    assert!(peer.ask(json!({"do": "remove", "name": "dora"})).is("reply"));
}

/// Uploads a file as the owner, and returns the route of its download.
fn upload(peer: &Peer, content: &[u8]) -> String {
    let mut request = Request::begin(&Visitor::owner(peer), "PUT /files?name=notes", content.len());
    request.send(content);
    assert_eq!(request.status(), Some(200));
    let reply: Value = serde_json::from_slice(&request.rest()).expect("the reply is JSON");
    format!("GET /files/{}", reply["file"]["id"].as_str().expect("the reply names the file"))
}

/// Begins some commands of dora's, and finishes them after the revocation.
fn late_commands_are_refused(peer: &Peer, revoke: impl FnOnce()) {
    let dora = Visitor::owner(peer).user("dora");
    let commands = [r#"{"do":"web"}"#, r#"{"do":"say","text":"late"}"#, r#"{"do":"type","line":"@history"}"#];
    let begun = commands.map(|command| (Request::begin(&dora, "POST /do", command.len()), command));
    revoke();
    eventually("the token is revoked", || dora.get("/files/0").status == 401);
    for (mut request, command) in begun {
        request.send(command);
        assert_eq!(request.status(), Some(401), "{command}");
    }
    peer.say("over");
    peer.hears("over");
    assert_eq!(peer.times_heard("late"), 0);
}

#[test]
fn a_command_is_refused_if_another_member_revokes_its_guest_before_the_body_arrives() {
    let mesh = mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    late_commands_are_refused(alice, || {
        bob.meets("dora");
        remove_dora(bob);
    });
    late_commands_are_refused(alice, || renew(bob));
}

#[test]
fn a_command_is_refused_if_its_secret_is_dropped_before_the_body_arrives() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    let mut file = SecretFile::create(home.path().join("secret"), Secrets::new(Secret::random())).unwrap();
    let alice = mesh.start(mesh.launch("alice").with("--web", 0).with("--secret-file", file.path().display()));
    late_commands_are_refused(alice, || file.write(Secrets::new(Secret::random())).unwrap());
}

#[test]
fn removing_a_guest_names_their_token_from_an_earlier_visit() {
    let data = tempfile::tempdir().unwrap();
    let mut mesh = Cluster::empty();
    let launch = mesh.launch("alice").with("--web", 0).with("--data-dir", data.path().display());
    let earlier = Visitor::owner(mesh.start(launch.clone())).user("dora");
    mesh.peer("alice").leave();
    let alice = mesh.start(launch);
    Visitor::owner(alice).user("dora");

    let notice = alice.ask(json!({"do": "remove", "name": "dora"})).text("notice");
    let id = notice.split("`remove ").nth(1).and_then(|rest| rest.split('`').next()).expect(&notice);
    let notice = alice.ask(json!({"do": "remove", "name": id})).text("notice");
    assert!(!notice.contains("can still get in"), "{notice}");
    assert_eq!(
        earlier.at(alice).request("POST /do", &["Content-Type: application/json"], r#"{"do":"members"}"#).status,
        401
    );
}

#[test]
fn nobody_joins_by_a_link_that_is_revoked_before_the_body_arrives() {
    let mesh = mesh(&["alice"]);
    let (alice, join) = (mesh.peer("alice"), r#"{"do":"join","name":"dora"}"#);
    let link = Visitor::with_link(&alice.ask(json!({"do": "web"})).text("link"));
    let mut request = Request::begin(&link, "POST /do", join.len());
    renew(alice);
    request.send(join);
    assert_eq!(request.status(), Some(401));
    assert_eq!(alice.count(|event| event.is("joined") && event["name"] == "dora"), 0);
}

#[test]
fn a_command_that_waits_for_its_guests_allowance_is_refused() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    // A guest waits three seconds for a command of this length.
    let (dora, command) = (Visitor::owner(alice).user("dora"), " ".repeat(1_000_000) + r#"{"do":"web"}"#);
    let mut request = Request::begin(&dora, "POST /do", command.len());
    request.send(command);
    renew(alice);
    assert_eq!(request.status(), Some(401));
}

#[test]
fn a_command_that_waits_for_another_member_is_refused() {
    let mut mesh = Cluster::empty();
    for name in ["alice", "bob"] {
        mesh.start(mesh.through_first(name).with("--web", 0).with("--timeout", 8000)).ready();
    }
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let dora = Visitor::owner(bob).user("dora");
    alice.meets("dora");
    bob.stop();
    // With its key, alice would send the message herself once she gives up on bob.
    let say = json!({"do": "say", "text": "late", "key": "ab".repeat(16)}).to_string();
    let mut request = Request::begin(&dora.at(alice), "POST /do", say.len());
    request.send(say);
    alice.tell(json!({"do": "remove", "name": "dora"}));
    assert_eq!(request.status(), Some(401));
    assert_eq!(alice.times_heard("late"), 0);
}

#[test]
fn an_upload_under_way_is_neither_stored_nor_announced() {
    let content = vec![7; 2000];
    let download = upload(mesh(&["zoe"]).peer("zoe"), &content);
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let mut request = Request::begin(&Visitor::owner(alice).user("dora"), "PUT /files?name=notes", content.len());
    request.send(&content[..1000]);
    remove_dora(alice);
    request.send(&content[1000..]);
    assert_eq!(request.status(), Some(401));
    request.rest();
    assert_eq!(Request::open(&Visitor::owner(alice), &download, "").status(), Some(404));
    assert_eq!(alice.count(|event| event.is("message")), 0);
}

#[test]
fn a_download_under_way_breaks_off() {
    let mesh = mesh(&["alice"]);
    // This is more than the sockets hold.
    let (alice, content) = (mesh.peer("alice"), vec![7; 32 << 20]);
    let download = upload(alice, &content);
    let mut request = Request::open(&Visitor::owner(alice).user("dora"), &download, "Connection: close\r\n");
    assert_eq!(request.status(), Some(200));
    remove_dora(alice);
    assert!(request.rest().len() < content.len());
}

#[test]
fn the_idle_connections_of_a_revoked_guest_keep_nobody_out() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let dora = Visitor::owner(alice).user("dora");
    let connect = || {
        let mut request = Request::open(&dora, "GET /health", "");
        request.status().map(|_| request)
    };
    let idle = RefCell::new(Vec::new());
    // Earlier connections may free their places late.
    while idle.borrow().len() < 1000 {
        eventually("there is room", || connect().map(|request| idle.borrow_mut().push(request)).is_some());
    }
    assert!(connect().is_none(), "the page is full");
    remove_dora(alice);
    assert_eq!(Visitor::owner(alice).get("/health").status, 200);
}

#[test]
fn a_guest_who_leaves_gets_the_reply_at_any_member() {
    let mesh = mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    for (name, peer, leave) in [("dora", alice, r#"{"do":"leave"}"#), ("emil", bob, r#"{"do":"type","line":"@exit"}"#)]
    {
        let guest = Visitor::owner(alice).user(name).at(peer);
        bob.meets(name);
        assert_eq!(guest.act(leave)["event"], "reply");
        assert_eq!(guest.get("/files/0").status, 401);
    }
}
