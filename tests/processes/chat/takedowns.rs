//! Who may take down a message, and what the removal of a guest takes along.

#![cfg(test)]

use std::fs;

use mesh_tests::client::{Client, MESSAGE};
use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, history, place_of};
use serde_json::json;

use super::Crew;
use super::visiting::{file_of, say, upload};

#[test]
fn a_member_takes_down_the_messages_of_guests_gateway_clients_and_removed_members_only() {
    let crew = Crew::of_hosts(&["alice", "bob", "carol"]);
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| crew.mesh.peer(name));
    let (dora, emil, mut client) = (crew.guest("bob", "dora"), crew.guest("bob", "emil"), Client::join(bob, "fay"));
    client.send(MESSAGE, "from a client");
    let ids = [say(&dora, "from a guest"), alice.hears("from a client").text("id"), carol.say("from a member")];
    let retract = |id: &str| json!({"do": "retract", "message": id});
    for id in &ids {
        [alice, bob].iter().for_each(|peer| _ = place_of(peer, id));
        assert_eq!(emil.act(&retract(id).to_string())["code"], "not_author");
    }
    assert_eq!(alice.ask(retract(&ids[2]))["code"], "not_author");
    crew.leave("carol");
    assert_eq!(alice.ask(retract(&ids[2]))["code"], "not_author", "a member that has only left");
    assert!(alice.ask(json!({"do": "remove", "name": "carol"})).is("reply"));
    assert_eq!(emil.act(&retract(&ids[2]).to_string())["code"], "not_author");
    for id in &ids {
        assert!(alice.ask(retract(id)).is("reply"));
        for peer in [alice, bob] {
            assert_eq!(peer.wait("the takedown", |event| event.is("retracted") && event["id"] == *id)["by"], "alice");
        }
    }
    assert!(history(bob).is_empty());
}

#[test]
fn removing_a_guest_frees_their_files_everywhere_unless_another_message_brings_them() {
    let crew = Crew::of_hosts(&["alice", "bob", "carol"]);
    let dora = crew.guest("bob", "dora");
    let [own, shared] = ["own", "shared"].map(|name| upload(&dora, &format!("name={name}"), name));
    let again = upload(&Visitor::owner(crew.mesh.peer("carol")), "name=again", "shared");
    place_of(crew.mesh.peer("alice"), again["message"].as_str().unwrap());
    crew.until_files("alice", &[file_of(&own), file_of(&shared)]);
    let removed = crew.mesh.peer("alice").ask(json!({"do": "remove", "name": "dora"}));
    assert!(removed["files"] == 2 && removed.text("notice").contains("files and waiting messages"), "{removed:?}");
    for peer in crew.mesh.live() {
        crew.until_files(peer.name(), &[file_of(&shared)]);
        eventually("only carol's message is left", || history(peer).iter().map(|entry| &entry["from"]).eq(["carol"]));
    }
}

#[test]
fn a_sender_is_told_when_the_account_that_a_message_waits_for_has_ended() {
    let mut crew = Crew::of(&[]);
    crew.mesh.start(crew.host("alice")).ready();
    for (name, lapses_first) in [("eli", false), ("zoe", true)] {
        crew.output("alice", &["person", "add", name]);
        assert!(crew.output("alice", &["msg", "--keep", name, "call me"]).contains("waiting"));
        if lapses_first {
            crew.output("alice", &["web", "new"]);
        }
        crew.output("alice", &["person", "remove", name]);
        crew.mesh
            .peer("alice")
            .wait(name, |event| event.is("kept") && event["to"] == name && event["state"] == "expired");
    }
}

#[test]
fn the_waiting_messages_of_a_removed_guest_are_never_delivered() {
    let mut crew = Crew::of_hosts(&["alice", "bob", "carol"]);
    crew.leave("carol");
    for name in ["dora", "emil"] {
        let kept = crew.guest("bob", name).act(r#"{"do":"msg","to":"carol","text":"psst","keep":true}"#);
        assert_eq!(kept["state"], "waiting");
    }
    assert_eq!(crew.mesh.peer("alice").ask(json!({"do": "remove", "name": "dora"}))["unreached"], json!(["carol"]));
    // Waiting messages arrive in order.
    assert_eq!(crew.start("carol").wait("a message", |event| event.is("private"))["from"], "emil");
}

#[test]
fn leaving_and_a_new_url_delete_nothing() {
    let crew = Crew::of_hosts(&["alice", "bob"]);
    let (dora, emil) = (crew.guest("bob", "dora"), crew.guest("bob", "emil"));
    let sent = [upload(&dora, "name=first", "first"), upload(&emil, "name=second", "second")];
    dora.act(r#"{"do":"leave"}"#);
    assert_eq!(crew.mesh.peer("alice").ask(json!({"do": "web", "new": true}))["unreached"], json!([]));
    crew.mesh.all("both guests are gone", |peer| peer.view().users.is_empty());
    let last = crew.mesh.peer("alice").say("over");
    for peer in crew.mesh.live() {
        place_of(peer, &last);
        assert_eq!(history(peer).len(), 3);
        crew.until_files(peer.name(), &sent.each_ref().map(file_of));
    }
}

#[test]
fn a_takedown_survives_backup_and_restore() {
    let mut crew = Crew::of_hosts(&["alice"]);
    let (alice, dora) = (crew.mesh.peer("alice"), crew.guest("alice", "dora"));
    let insult = say(&dora, "an insult");
    place_of(alice, &say(&dora, "sorry"));
    assert!(alice.ask(json!({"do": "retract", "message": insult})).is("reply"));
    fs::create_dir(crew.path("restored")).unwrap();
    crew.output("alice", &["backup", "restored/history.db"]);
    alice.kill();
    let restored = crew.start("restored");
    assert!(history(restored).iter().map(|entry| &entry["text"]).eq(["sorry"]));
    assert_eq!(restored.times_heard("an insult"), 0);
}
