//! People who take part in a browser.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::time::Duration;

use mesh_tests::http::Visitor;
use serde_json::json;

use crate::mesh;

/// The time for which a user without a connection stays, and a little more.
const ABSENCE: Duration = Duration::from_secs(75);

#[test]
fn a_user_of_the_page_is_in_the_chat_like_everybody() {
    let mesh = mesh(&["alice", "bob"]);
    let (bob, owner) = (mesh.peer("bob"), Visitor::owner(mesh.peer("alice")));
    let dora = owner.user("dora");
    let mut events = dora.follow("");
    bob.meets("dora");
    dora.act(r#"{"do":"say","text":"Hi all"}"#);
    assert_eq!(bob.hears("Hi all").text("from"), "dora");
    events.hears("Hi all");
    let sent = bob.ask(json!({"do": "msg", "to": "dora", "text": "psst"}));
    assert_eq!(sent["delivered"], true);
    let (_, private) = events.until("a private line", |event| event["event"] == "private");
    assert_eq!((&private["from"], &private["text"]), (&json!("bob"), &json!("psst")));
    let sent = dora.act(r#"{"do":"msg","to":"bob","text":"psst yourself"}"#);
    assert_eq!(sent["delivered"], true);
    bob.wait("a private line", |event| event.is("private") && event["from"] == "dora");
    dora.act(r#"{"do":"leave"}"#);
    bob.wait("the end", |event| event.is("left") && event["name"] == "dora" && event["reason"] == "left");
    while events.next_event().is_some() {}
    assert_eq!(dora.get("/events").status, 401);
}

#[test]
fn private_lines_are_for_their_readers_alone() {
    let mesh = mesh(&["alice", "bob"]);
    let (bob, owner) = (mesh.peer("bob"), Visitor::owner(mesh.peer("alice")));
    let [dora, emil] = ["dora", "emil"].map(|name| owner.user(name));
    let mut streams = [owner.follow(""), emil.follow("")];
    let _dora = dora.follow("");
    bob.meets("dora");
    bob.meets("emil");
    for to in ["dora", "alice", "emil"] {
        bob.ask(json!({"do": "msg", "to": to, "text": format!("for {to}")}));
    }
    bob.say("for all");
    for (stream, own) in streams.iter_mut().zip(["for alice", "for emil"]) {
        let mut private = Vec::new();
        loop {
            let (_, event) = stream.next_event().unwrap();
            match event["event"].as_str() {
                Some("private") => private.push(event["text"].clone()),
                Some("message") => break,
                _ => {}
            }
        }
        assert_eq!(private, [own]);
    }
}

#[test]
fn a_private_line_waits_for_a_browser_that_begins_anew() {
    let mesh = mesh(&["alice", "bob"]);
    let (bob, owner) = (mesh.peer("bob"), Visitor::owner(mesh.peer("alice")));
    let dora = owner.user("dora");
    bob.meets("dora");
    // A guest who is away may never return, while the owner's messages stay at the member.
    for (to, is_delivered) in [("dora", false), ("alice", true)] {
        assert_eq!(bob.ask(json!({"do": "msg", "to": to, "text": "psst"}))["delivered"], is_delivered);
    }
    for visitor in [dora, owner] {
        visitor.follow("").until("the private line", |event| event["event"] == "private" && event["text"] == "psst");
    }
}

#[test]
fn names_and_errors_are_those_of_the_console() {
    let mesh = mesh(&["alice"]);
    let owner = Visitor::owner(mesh.peer("alice"));
    let link = owner.act(r#"{"do":"web"}"#);
    let newcomer = Visitor::with_link(link["link"].as_str().unwrap());
    assert_eq!(newcomer.get("/events").status, 403);
    for (command, code, says) in [
        (r#"{"do":"say","text":"Hi"}"#, "no_name", "join"),
        (r#"{"do":"join","name":"Alice"}"#, "name_in_use", "a member has it already"),
        (r#"{"do":"join","name":"a b"}"#, "bad_name", "no white space"),
    ] {
        let error = newcomer.act(command);
        assert!(error["code"] == code && error["message"].as_str().unwrap().contains(says), "{command}: {error}");
    }
    let dora = owner.user("dora");
    for (visitor, command, code, says) in [
        (&owner, r#"{"do":"type","line":"/memebrs"}"#, "bad_command", "did you mean @members?"),
        (&owner, r#"{"do":"msg","to":"eve","text":"x"}"#, "unknown_member", "there is no member `eve`"),
        (&owner, r#"{"do":"type","to":"dora","line":"x"}"#, "bad_command", "goes to everyone"),
        (&owner, "[]", "bad_command", "not a JSON object"),
        (&dora, r#"{"do":"takeover","lost":[]}"#, "bad_command", "ask alice"),
        (&dora, r#"{"do":"propose","text":"x"}"#, "bad_command", "ask alice"),
    ] {
        let error = visitor.act(command);
        assert!(error["code"] == code && error["message"].as_str().unwrap().contains(says), "{command}: {error}");
    }
    let shown = owner.act(r#"{"do":"type","line":"@calc 2*(3+4)"}"#);
    assert_eq!(shown["shown"], "14");
}

#[test]
fn a_user_whose_browser_does_not_come_back_leaves_after_a_minute() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let owner = Visitor::owner(alice);
    let [gone, stays] = ["gone", "stays"].map(|name| owner.user(name));
    drop(gone.follow(""));
    let _stream = stays.follow("");
    alice.wait_within(ABSENCE, "its end", |event| event.is("left") && event["name"] == "gone");
    assert_eq!(alice.count(|event| event.is("left")), 1);
}

#[test]
fn a_program_reads_of_the_page_and_of_the_control_socket_when_its_member_is_ready() {
    let home = tempfile::tempdir().unwrap();
    let (mut mesh, socket) = (mesh_tests::Cluster::empty(), home.path().join("alice.sock"));
    let launch = mesh.launch("alice").with("--web", 0).with("--control", socket.display());
    let alice = mesh.start(launch);
    assert_eq!(alice.ready().text("control"), socket.to_str().unwrap());
    let owner = Visitor::owner(alice);
    let (_, first) = owner.follow("").next_event().unwrap();
    assert!(first["event"] == "ready" && first["web"].is_null() && first["control"].is_null(), "{first}");
}

#[test]
fn the_owners_page_ends_its_member() {
    let mesh = mesh(&["alice", "bob"]);
    Visitor::owner(mesh.peer("bob")).act(r#"{"do":"leave"}"#);
    assert_eq!(mesh.peer("bob").process().exit_code(), 0);
    mesh.peer("alice").wait("its end", |event| event.is("left") && event["reason"] == "left");
}

#[test]
fn a_member_with_a_directory_has_the_same_links_after_a_restart() {
    let home = tempfile::tempdir().unwrap();
    let group = mesh_tests::unique_group();
    let links = [(); 2].map(|()| {
        let mut mesh = mesh_tests::Cluster::empty();
        let launch = mesh_tests::Launch::new("alice", &group).with("--web", 0);
        let alice = mesh.start(launch.with("--data-dir", home.path().join("alice").display()));
        let token = Visitor::owner(alice).token().to_owned();
        alice.tell(json!({"do": "leave"}));
        alice.process().exit_code();
        token
    });
    assert_eq!(links[0], links[1]);
    let kept = fs::metadata(home.path().join("alice/web-link")).unwrap();
    assert_eq!(kept.permissions().mode() & 0o777, 0o600, "the links are for the owner alone");
}
