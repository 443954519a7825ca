//! Mentions, replies, retractions and private messages that wait.

use std::fs::{self, File};
use std::process::Command;

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, history, place_of, until_merged};
use mesh_tests::{Cluster, Peer, Process};
use serde_json::json;

fn texts(peer: &Peer) -> Vec<String> {
    history(peer).iter().map(|entry| entry["text"].as_str().expect("an entry has a text").to_owned()).collect()
}

#[test]
fn a_reply_names_its_message_in_events_and_in_the_history_of_a_latecomer() {
    let mut mesh = Cluster::durable(&["alice", "bob"]);
    let question = mesh.peer("alice").say("who is on call?");
    let bob = mesh.peer("bob");
    place_of(bob, &question);
    place_of(bob, &bob.ask(json!({"do": "say", "text": "me, @Alice", "reply_to": question})).text("message"));
    let heard = mesh.peer("alice").hears("me, @Alice");
    assert_eq!((&heard["reply_to"], &heard["mention"]), (&json!(question), &json!(true)));
    assert_eq!(bob.ask(json!({"do": "say", "text": "x", "reply_to": "nonsense"}))["code"], "bad_command");
    let carol = mesh.join("carol");
    eventually("carol has the reply", || history(carol).last().is_some_and(|entry| entry["reply_to"] == question));
}

#[test]
fn only_the_author_retracts_and_a_member_that_was_away_learns_it_from_any_other() {
    let mut mesh = Cluster::durable(&["alice", "bob", "carol"]);
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| mesh.peer(name));
    let password = alice.say("hunter2");
    place_of(bob, &password);
    place_of(carol, &alice.say("oops"));
    let retract = json!({"do": "retract", "message": password});
    assert_eq!(bob.ask(retract.clone())["code"], "not_author");
    carol.kill();
    assert_eq!(alice.ask(retract)["unreached"], json!(["carol"]));
    bob.wait("the retraction", |event| event.is("retracted") && event["id"] == password);
    alice.kill();
    bob.kill();
    let port = mesh.join("bob").port();
    mesh.start(
        mesh.diskless("carol").leader(format!("127.0.0.1:{port}")).with("--data-dir", mesh.path("carol").display()),
    );
    for name in ["bob", "carol"] {
        let peer = mesh.peer(name);
        eventually("the text is gone", || texts(peer) == ["oops"]);
        assert_eq!(peer.ask(json!({"do": "search", "words": "hunter2"}))["entries"], json!([]));
        assert!(!mesh.output(name, &["export"]).contains("hunter2"));
    }
}

#[test]
fn a_retraction_needs_no_quorum_and_a_newcomer_never_hears_the_text() {
    let mut mesh = Cluster::durable(&["alice", "bob", "carol"]);
    let alice = mesh.peer("alice");
    let confirmed = alice.say("hunter2");
    place_of(alice, &confirmed);
    ["bob", "carol"].iter().for_each(|name| mesh.peer(name).kill());
    for id in [confirmed, alice.say("hunter3")] {
        assert!(alice.ask(json!({"do": "retract", "message": id})).is("reply"));
    }
    let last = alice.say("oops");
    mesh.join("bob");
    place_of(mesh.peer("alice"), &last);
    let dave = mesh.start(mesh.diskless("dave"));
    dave.hears("oops");
    assert_eq!((texts(dave), dave.times_heard("hunter2") + dave.times_heard("hunter3")), (vec!["oops".into()], 0));
    eventually("bob has only that", || texts(mesh.peer("bob")) == ["oops"]);
}

#[test]
fn retractions_and_replies_survive_a_merge_whichever_history_wins() {
    let mut mesh = Cluster::durable(&[]);
    for name in ["alice", "bob"] {
        let peer = mesh.start(mesh.launch(name).with("--data-dir", mesh.path(name).display()));
        let (question, password) = (peer.say("question"), peer.say("hunter2"));
        place_of(peer, &peer.ask(json!({"do": "say", "text": "answer", "reply_to": question})).text("message"));
        peer.ask(json!({"do": "retract", "message": password}));
    }
    mesh.join("carol");
    until_merged(&mesh, 4);
    for peer in mesh.live() {
        eventually("both sides' messages are confirmed, without the passwords", || {
            let entries = history(peer);
            let replies = entries.iter().filter(|reply| entries.iter().any(|entry| entry["id"] == reply["reply_to"]));
            entries.iter().all(|entry| entry["index"].is_u64()) && (entries.len(), replies.count()) == (4, 2)
        });
    }
}

#[test]
fn a_private_message_waits_on_disk_only_if_a_script_asks_for_that() {
    let mut mesh = Cluster::durable(&["alice", "bob", "carol"]);
    let alice = mesh.peer("alice");
    mesh.peer("carol").tell(json!({"do": "leave"}));
    alice.wait("her end", |event| event.is("left"));
    assert_eq!(alice.ask(json!({"do": "msg", "to": "carol", "text": "lost"}))["code"], "unknown_member");
    let kept = alice.ask(json!({"do": "msg", "to": "carol", "text": "psst", "keep": true}));
    assert_eq!((&kept["state"], &kept["delivered"]), (&json!("waiting"), &json!(false)));
    alice.kill();
    assert_eq!(mesh.join("alice").ask(json!({"do": "waiting"}))["messages"][0]["id"], kept["message"]);
    let carol = mesh.join("carol");
    assert_eq!(carol.wait("the message", |event| event.is("private"))["text"], "psst");
    let delivered = mesh.peer("alice").wait("the news", |event| event.is("kept") && event["state"] == "delivered");
    assert_eq!(delivered["id"], kept["message"]);
    assert_eq!(mesh.peer("carol").count(|event| event.is("private")), 1);
}

#[test]
fn retracting_the_last_message_never_takes_a_public_one_for_a_private_one() {
    let mut mesh = Cluster::of(["bob"]);
    let alice = mesh.start(mesh.through_first("alice").with("--web", 0));
    let retract = || Visitor::owner(alice).act(r#"{"do":"type","line":"@retract"}"#)["event"].clone();
    place_of(alice, &alice.say("important"));
    alice.ask(json!({"do": "msg", "to": "bob", "text": "hunter2", "keep": true}));
    assert_eq!(retract(), "error");
    // Times have whole milliseconds, and a tie counts as private.
    eventually("a later message is retracted", || {
        alice.say("oops");
        retract() == "reply"
    });
    assert_eq!(texts(alice)[0], "important");
}

#[test]
fn a_headless_member_takes_a_private_message_only_while_somebody_follows_its_events() {
    let mesh = Cluster::durable(&["alice"]);
    let start = |command: &mut Command| Process::spawn("bob", command);
    let _bob = start(&mut mesh.diskless("bob").switch("--headless").command());
    let alice = mesh.peer("alice");
    alice.meets("bob");
    let is_delivered = || alice.ask(json!({"do": "msg", "to": "bob", "text": "psst"}))["delivered"].clone();
    assert_eq!(is_delivered(), false);
    let events = start(&mut mesh.shell("bob", &["events", "--json"]));
    eventually("the events are followed", || {
        alice.say("anybody?");
        !events.stdout().is_empty()
    });
    assert_eq!(is_delivered(), true);
}

#[test]
fn a_message_that_is_sent_again_with_its_key_is_heard_once() {
    let mesh = Cluster::of(["alice", "bob"]);
    let say = json!({"do": "say", "text": "once", "key": "ab".repeat(16)});
    (0..2).for_each(|_| assert!(mesh.peer("alice").ask(say.clone()).is("reply")));
    mesh.say_to_all("alice", "done");
    assert_eq!(mesh.peer("bob").times_heard("once"), 1);
}

#[test]
fn the_output_of_a_command_is_one_message_and_never_a_command() {
    let mesh = Cluster::durable(&["alice"]);
    let say = |content: &[u8]| {
        fs::write(mesh.path("input"), content).unwrap();
        mesh.shell("alice", &["say", "--stdin"]).stdin(File::open(mesh.path("input")).unwrap()).output().unwrap()
    };
    assert!(say(b"@exit\n\t\x1b[1;31m\x1b[Kindented\x1b[m\x1b[2J\x1b!\n").status.success());
    mesh.peer("alice").hears("@exit\n\tindented\u{1b}!");
    for refused in [&b""[..], &[b'x'; 70_000]] {
        let output = say(refused);
        assert!(!output.status.success() && !output.stderr.is_empty(), "{output:?}");
    }
}
