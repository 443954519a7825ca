//! Rooms, reactions and edits.

#![cfg(test)]

mod alerts;
mod calls;
mod edits;
mod ended_alerts;
mod gateway;
mod lasting;
mod open_alerts;
mod orphaned_alerts;
mod pages;
mod plain_ack;
mod refusals;
mod retracted_alerts;
mod shell;

use mesh_tests::{Cluster, Event, Peer};
use serde_json::{Value, json};

use super::hosting::start_hosts;

/// Starts members with a page, which all know these rooms.
fn start_with_rooms(names: &[&str], rooms: &[&str]) -> Cluster {
    let mesh = start_hosts(names);
    for room in rooms {
        create(mesh.peer(names[0]), room);
        for peer in mesh.live() {
            peer.wait("the room", |event| event.is("room") && event["name"] == *room);
        }
    }
    mesh
}

/// Gives a command that must succeed.
#[track_caller]
fn done(peer: &Peer, command: Value) -> Event {
    let reply = peer.ask(command.clone());
    assert!(reply.is("reply"), "{command}: {reply:?}");
    reply
}

#[track_caller]
fn create(peer: &Peer, room: &str) {
    done(peer, json!({"do": "room", "new": room}));
}

#[track_caller]
fn say_in(peer: &Peer, room: &str, text: &str) -> String {
    done(peer, json!({"do": "say", "room": room, "text": text})).text("message")
}

#[track_caller]
fn react(peer: &Peer, message: &str, with: &str) -> String {
    done(peer, json!({"do": "react", "message": message, "with": with})).text("message")
}

#[track_caller]
fn edit(peer: &Peer, message: &str, text: &str) -> String {
    done(peer, json!({"do": "edit", "message": message, "text": text})).text("message")
}

/// Waits for the event of a message.
fn heard(peer: &Peer, id: &str) -> Event {
    peer.wait(id, |event| event.is("message") && event["id"] == id)
}

/// Returns a room's messages, or none while the member does not know it.
fn entries(peer: &Peer, room: &str) -> Vec<Value> {
    peer.ask(json!({"do": "history", "room": room, "last": 1000}))["entries"].as_array().cloned().unwrap_or_default()
}

fn texts(peer: &Peer, room: &str) -> Vec<String> {
    column(&entries(peer, room), "text")
}

fn column(items: &[Value], field: &str) -> Vec<String> {
    items.iter().map(|item| item[field].as_str().unwrap().to_owned()).collect()
}
