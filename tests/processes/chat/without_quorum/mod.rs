//! The chat while nothing can be confirmed.

#![cfg(test)]

mod backup;
mod commands;
mod reading;

use mesh_tests::Peer;
use mesh_tests::places::{eventually, place_of};
use serde_json::{Value, json};

use super::Crew;

/// The only message that has an index.
const CONFIRMED: &str = "the old door";

/// Returns a group of which only ana is left. It waits for ben and cy.
fn minority() -> Crew {
    let crew = Crew::of(&["ana", "ben", "cy"]);
    let ana = crew.mesh.peer("ana");
    place_of(ana, &ana.say(CONFIRMED));
    crew.mesh.peer("ben").kill();
    crew.mesh.peer("cy").kill();
    until_no_quorum(ana);
    crew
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
