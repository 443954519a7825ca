//! The places of lines in the history, as peers report them.

use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::{Cluster, PATIENCE, Peer};

/// The pause between two questions about a state that no event reports.
const POLL: Duration = Duration::from_millis(50);

/// Returns the place of a line, once this peer has reported it.
pub fn place_of(peer: &Peer, id: &str) -> u64 {
    let confirmed = peer.wait(&format!("confirmed {id}"), |event| event.is("confirmed") && event["id"] == *id);
    confirmed["index"].as_u64().expect("an index is a number")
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
    eventually_within(3 * PATIENCE, "all members have the same messages at the same indexes", || {
        let histories: Vec<_> = mesh.live().into_iter().map(places).collect();
        histories.iter().all(|history| history.len() == messages && *history == histories[0])
    });
}

/// Waits until so many vote, as far as each knows.
pub fn until_voters(mesh: &Cluster, voters: u64) {
    let knows = |peer: &&Peer| peer.ask(json!({"do": "status"}))["voters"].as_u64() == Some(voters);
    eventually(&format!("{voters} vote"), || mesh.live().iter().all(knows));
}

/// Waits until no voter is missing any more.
pub fn until_nobody_misses(mesh: &Cluster) {
    let misses_nobody = |peer: &&Peer| {
        let status = peer.ask(json!({"do": "status"}));
        status["quorum"] == true && status["missing"] == json!([])
    };
    eventually("no voter is missing", || mesh.live().iter().all(misses_nobody));
}

/// Asks again and again, for what no event reports.
///
/// # Panics
///
/// If it is not so in time.
pub fn eventually(what: &str, so: impl Fn() -> bool) {
    eventually_within(PATIENCE, what, so);
}

/// Waits like [`eventually`], for something that takes longer.
///
/// # Panics
///
/// It is not so within the limit.
pub fn eventually_within(limit: Duration, what: &str, so: impl Fn() -> bool) {
    let began = Instant::now();
    while !so() {
        assert!(began.elapsed() < limit, "not so within {limit:?}: {what}");
        thread::sleep(POLL);
    }
}
