//! A name belongs to its member, and a ban to an identity.

#![cfg(test)]

use std::fs;

use mesh_tests::Peer;
use mesh_tests::client::Client;
use mesh_tests::http::Visitor;
use serde_json::{Value, json};

use super::hosting::{admit_guest, host_launch, start_hosts};
use super::visiting::say;

fn barred(peer: &Peer) -> Vec<Value> {
    let status = peer.ask(json!({"do": "status"}));
    status["barred"].as_array().unwrap().iter().map(|barred| barred["id"].clone()).collect()
}

#[test]
fn a_guest_is_refused_the_name_of_an_absent_member() {
    let mut mesh = start_hosts(&["alice", "bob", "gamma"]);
    mesh.peer("gamma").kill();
    mesh.agree();
    let dora = admit_guest(&mesh, "bob", "dora");
    let newcomer = Visitor::with_link(&mesh.peer("bob").ask(json!({"do": "web"})).text("link"));
    assert_eq!(newcomer.act(r#"{"do":"join","name":"Gamma"}"#)["code"], "name_in_use");
    assert_eq!(dora.act(r#"{"do":"nick","name":"gamma"}"#)["code"], "name_in_use");
    assert_eq!(mesh.join("gamma").ready()["name"], "gamma");
}

#[test]
fn a_returning_member_takes_its_name_back_from_a_gateway_client() {
    let mut mesh = start_hosts(&["alice", "bob", "gamma"]);
    let id = mesh.peer("gamma").id();
    mesh.leave("gamma");
    let mut client = Client::connect(mesh.peer("bob"));
    assert!(client.ask_to_join("gamma"));
    let ready = mesh.join("gamma").ready();
    assert_eq!((ready.text("name"), ready.text("id")), ("gamma".into(), id));
    let renamed = mesh.peer("bob").wait("the new name", |event| event.is("renamed") && event["from"] == "gamma");
    let names = client.list();
    assert!(names.len() == 4 && names.contains(&renamed.text("to")), "{names:?}");
}

#[test]
fn a_guest_who_once_had_a_name_does_not_shield_its_member_from_a_ban() {
    let mut mesh = start_hosts(&["alice"]);
    let guest = admit_guest(&mesh, "alice", "bob");
    assert_eq!(guest.act(r#"{"do":"nick","name":"dora"}"#)["event"], "reply");
    let id = mesh.join("bob").id();
    mesh.leave("bob");
    assert_eq!(guest.act(r#"{"do":"nick","name":"bob"}"#)["code"], "name_in_use");
    let alice = mesh.peer("alice");
    assert_eq!(alice.ask(json!({"do": "remove", "name": "bob"}))["id"], id);
    assert_eq!(barred(alice), [id]);
    assert_ne!(host_launch(&mesh, "bob").run().code, 0);
    say(&guest, "still here");
}

#[test]
fn removing_a_replaced_member_by_its_id_spares_its_replacement() {
    let mut mesh = start_hosts(&["alice", "bob"]);
    let replaced = mesh.peer("bob").id();
    mesh.leave("bob");
    fs::rename(mesh.path("bob"), mesh.path("stolen")).unwrap();
    let replacement = mesh.join("bob").id();
    let alice = mesh.peer("alice");
    let remove = |id: &str| alice.ask(json!({"do": "remove", "name": id}));
    assert_eq!(remove("01234567-89ab-7def-8123-456789abcdef")["code"], "unknown_member");
    assert_eq!(remove(&replaced)["id"], replaced);
    assert_eq!(barred(alice), [replaced]);
    let refused = mesh.diskless("thief").with("--data-dir", mesh.path("stolen").display()).run();
    assert!(refused.code != 0 && refused.stderr.concat().contains("removed"), "{refused:?}");
    mesh.say_to_all("bob", "still here");
    mesh.leave("bob");
    assert_eq!(mesh.join("bob").id(), replacement);
}
