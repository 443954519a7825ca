//! The topic of the chat.

use mesh_tests::Cluster;
use mesh_tests::places::{eventually, history, place_of};
use serde_json::json;

use super::hosting::{admit_guest, start_host, start_hosts};

#[test]
fn a_member_sets_the_topic_for_everyone_and_a_guest_only_reads_it() {
    let mesh = start_hosts(&["alice", "bob"]);
    let (alice, dora) = (mesh.peer("alice"), admit_guest(&mesh, "alice", "dora"));
    mesh.output("bob", &["topic", "db1 is down"]);
    let topic = alice.wait("the topic", |event| event.is("topic"));
    assert_eq!((&topic["text"], &topic["by"]), (&json!("db1 is down"), &json!("bob")));
    for command in [r#"{"do":"topic","text":"mine"}"#, r#"{"do":"type","line":"/topic mine"}"#] {
        assert_eq!(dora.act(command)["event"], "error", "{command}");
    }
    assert_eq!(dora.act(r#"{"do":"topic"}"#)["text"], "db1 is down");
}

#[test]
fn the_topic_outlasts_its_message_and_a_restart_and_reaches_a_newcomer() {
    let (mut mesh, options) = (Cluster::durable(&[]), ["--voters=1", "--keep=1s"]);
    let alice = start_host(&mut mesh, "alice", &options);
    assert!(alice.ask(json!({"do": "topic", "text": "db1 is down"})).is("reply"));
    place_of(alice, &alice.hears("changed the topic").text("id"));
    eventually("the history has dropped that message", || {
        alice.say("filler");
        history(alice).iter().all(|entry| entry["text"] == "filler")
    });
    mesh.leave("alice");
    assert_eq!(start_host(&mut mesh, "alice", &options).ask(json!({"do": "topic"}))["text"], "db1 is down");
    let bob = mesh.join("bob");
    eventually("bob has the topic", || bob.ask(json!({"do": "topic"}))["text"] == "db1 is down");
}
