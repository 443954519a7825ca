//! The places of lines in the history, as peers report them.

use serde_json::{Value, json};

pub use crate::cluster::until_voters;
pub use crate::polling::{eventually, eventually_within};
use crate::{Cluster, Peer};

/// Returns the place of a line, once this peer has reported it.
pub fn place_of(peer: &Peer, id: &str) -> u64 {
    let confirmed = peer.wait(&format!("confirmed {id}"), |event| event.is("confirmed") && event["id"] == *id);
    confirmed["index"].as_u64().expect("an index is a number")
}

/// Waits until all live members have confirmed the message with this id.
pub fn until_confirmed(mesh: &Cluster, id: &str) {
    for peer in mesh.live() {
        place_of(peer, id);
    }
}

/// Has a member say something, and waits until all live members have confirmed it.
pub fn say_confirmed(mesh: &Cluster, name: &str, text: &str) {
    let id = mesh.peer(name).say(text);
    until_confirmed(mesh, &id);
}

/// All the confirmed lines that a peer has.
pub fn history(peer: &Peer) -> Vec<Value> {
    let page = peer.ask(json!({"do": "history", "from": 1}));
    let entries = page["entries"].as_array().unwrap_or_else(|| panic!("no entries: {page:?}"));
    entries.iter().filter(|entry| entry["index"].is_u64()).cloned().collect()
}

/// Waits until separate histories have merged into one with this many messages.
///
/// The number alone does not show that: each side may confirm the other's messages before one of them gives way.
pub fn until_merged(mesh: &Cluster, messages: usize) {
    let places = |peer: &Peer| -> Vec<_> {
        history(peer).into_iter().map(|entry| (entry["index"].clone(), entry["id"].clone())).collect()
    };
    eventually("all members have the same messages at the same indexes", || {
        let histories: Vec<_> = mesh.live().into_iter().map(places).collect();
        histories.iter().all(|history| history.len() == messages && *history == histories[0])
    });
}

/// Waits until no voter is missing any more.
pub fn until_nobody_misses(mesh: &Cluster) {
    let misses_nobody = |peer: &&Peer| {
        let status = peer.ask(json!({"do": "status"}));
        status["quorum"] == true && status["missing"] == json!([])
    };
    eventually("no voter is missing", || mesh.live().iter().all(misses_nobody));
}
