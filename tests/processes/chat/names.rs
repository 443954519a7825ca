//! A name belongs to its member, and a ban to an identity.

#![cfg(test)]

use std::fs;

use mesh_tests::Peer;
use mesh_tests::client::Client;
use mesh_tests::http::Visitor;
use serde_json::{Value, json};

use super::Crew;
use super::visiting::say;

fn barred(peer: &Peer) -> Vec<Value> {
    let status = peer.ask(json!({"do": "status"}));
    status["barred"].as_array().unwrap().iter().map(|barred| barred["id"].clone()).collect()
}

#[test]
fn a_guest_is_refused_the_name_of_an_absent_member() {
    let mut crew = Crew::of_hosts(&["alice", "bob", "gamma"]);
    crew.mesh.peer("gamma").kill();
    crew.mesh.agree();
    let dora = crew.guest("bob", "dora");
    let newcomer = Visitor::with_link(&crew.mesh.peer("bob").ask(json!({"do": "web"})).text("link"));
    assert_eq!(newcomer.act(r#"{"do":"join","name":"Gamma"}"#)["code"], "name_in_use");
    assert_eq!(dora.act(r#"{"do":"nick","name":"gamma"}"#)["code"], "name_in_use");
    assert_eq!(crew.start("gamma").ready()["name"], "gamma");
}

#[test]
fn a_returning_member_takes_its_name_back_from_a_gateway_client() {
    let mut crew = Crew::of_hosts(&["alice", "bob", "gamma"]);
    let id = crew.mesh.peer("gamma").id();
    crew.leave("gamma");
    let mut client = Client::connect(crew.mesh.peer("bob"));
    assert!(client.ask_to_join("gamma"));
    let ready = crew.start("gamma").ready();
    assert_eq!((ready.text("name"), ready.text("id")), ("gamma".into(), id));
    let renamed = crew.mesh.peer("bob").wait("the new name", |event| event.is("renamed") && event["from"] == "gamma");
    let names = client.list();
    assert!(names.len() == 4 && names.contains(&renamed.text("to")), "{names:?}");
}

#[test]
fn a_guest_who_once_had_a_name_does_not_shield_its_member_from_a_ban() {
    let mut crew = Crew::of_hosts(&["alice"]);
    let guest = crew.guest("alice", "bob");
    assert_eq!(guest.act(r#"{"do":"nick","name":"dora"}"#)["event"], "reply");
    let id = crew.start("bob").id();
    crew.leave("bob");
    assert_eq!(guest.act(r#"{"do":"nick","name":"bob"}"#)["code"], "name_in_use");
    let alice = crew.mesh.peer("alice");
    assert_eq!(alice.ask(json!({"do": "remove", "name": "bob"}))["id"], id);
    assert_eq!(barred(alice), [id]);
    assert_ne!(crew.host("bob").run().code, 0);
    say(&guest, "still here");
}

#[test]
fn removing_a_replaced_member_by_its_id_spares_its_replacement() {
    let mut crew = Crew::of_hosts(&["alice", "bob"]);
    let replaced = crew.mesh.peer("bob").id();
    crew.leave("bob");
    fs::rename(crew.path("bob"), crew.path("stolen")).unwrap();
    let replacement = crew.start("bob").id();
    let alice = crew.mesh.peer("alice");
    let remove = |id: &str| alice.ask(json!({"do": "remove", "name": id}));
    assert_eq!(remove("01234567-89ab-7def-8123-456789abcdef")["code"], "unknown_member");
    assert_eq!(remove(&replaced)["id"], replaced);
    assert_eq!(barred(alice), [replaced]);
    let refused = crew.launch("thief").with("--data-dir", crew.path("stolen").display()).run();
    assert!(refused.code != 0 && refused.stderr.concat().contains("removed"), "{refused:?}");
    crew.mesh.say_to_all("bob", "still here");
    crew.leave("bob");
    assert_eq!(crew.start("bob").id(), replacement);
}
