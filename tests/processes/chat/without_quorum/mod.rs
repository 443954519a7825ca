//! The chat while nothing can be confirmed.

#![cfg(test)]

mod backup;
mod commands;
mod reading;

use mesh_tests::places::{eventually, place_of};
use mesh_tests::{Cluster, Peer};
use serde_json::{Value, json};

/// The only message that has an index.
const CONFIRMED: &str = "the old door";

/// Returns a group of which only ana is left. It waits for ben and cy.
fn minority() -> Cluster {
    let mesh = Cluster::durable(&["ana", "ben", "cy"]);
    let ana = mesh.peer("ana");
    place_of(ana, &ana.say(CONFIRMED));
    mesh.peer("ben").kill();
    mesh.peer("cy").kill();
    until_no_quorum(ana);
    mesh
}

fn until_no_quorum(peer: &Peer) {
    eventually("the quorum is lost", || peer.ask(json!({"do": "status"}))["quorum"] == false);
}

#[track_caller]
fn must(peer: &Peer, command: Value) -> Value {
    let reply = peer.ask(command);
    assert!(reply.is("reply"), "{reply:?}");
    reply.fields().clone()
}

fn texts(page: &Value) -> Vec<String> {
    page["entries"].as_array().unwrap().iter().map(|entry| entry["text"].as_str().unwrap().into()).collect()
}
