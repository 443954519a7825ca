//! The syntax of a search.

use mesh_tests::Cluster;
use mesh_tests::places::place_of;
use serde_json::json;

const SAID: [(&str, &str); 4] = [
    ("alice", "10.0.3.15 is down"),
    ("bob", "10.15.0.3 is fine"),
    ("bob", "Timeouts are rising"),
    ("alice", "one timeout so far"),
];

#[test]
fn a_query_has_phrases_prefixes_and_authors_on_disk_and_in_memory_and_words_have_none() {
    let mut mesh = Cluster::durable(&["alice"]);
    mesh.start(mesh.diskless("bob")).ready();
    for (name, text) in SAID {
        let id = mesh.peer(name).say(text);
        mesh.peers().iter().for_each(|peer| _ = place_of(peer, &id));
    }
    for (field, asked, wanted) in [
        ("query", "10.0.3.15", &[0][..]),
        ("query", r#""10.0.3.15""#, &[0]),
        ("query", "timeout*", &[2, 3]),
        ("query", "from:bob", &[1, 2]),
        ("query", "time* from:alice", &[3]),
        ("words", r#""10.0.3.15""#, &[0, 1]),
        ("words", "timeout*", &[3]),
        ("words", "from:bob", &[]),
    ] {
        let wanted: Vec<_> = wanted.iter().map(|number: &usize| SAID[*number].1).collect();
        for peer in mesh.peers() {
            let reply = peer.ask(json!({"do": "search", field: asked}));
            let found: Vec<_> =
                reply["entries"].as_array().unwrap().iter().map(|entry| entry["text"].clone()).collect();
            assert_eq!(found, wanted, "{field} {asked} at {}", peer.name());
        }
    }
}

#[test]
fn a_search_matches_the_text_of_a_message_and_not_the_name_of_its_room() {
    let mut mesh = Cluster::durable(&["alice"]);
    mesh.start(mesh.diskless("bob")).ready();
    let alice = mesh.peer("alice");
    assert!(alice.ask(json!({"do": "room", "new": "inc-checkout"})).is("reply"));
    mesh.peer("bob").wait("the room", |event| event.is("room"));
    // The last only looks like a message in a room.
    let said = ["[#inc-checkout] step one is done", "checkout needs a bigger pool", "[#checkout-12] filed"];
    for text in said {
        let id = alice.say(text);
        mesh.peers().iter().for_each(|peer| _ = place_of(peer, &id));
    }
    for peer in mesh.peers() {
        let found = |question| peer.ask(question)["entries"].as_array().unwrap().clone();
        let anywhere = found(json!({"do": "search", "query": "checkout"}));
        assert_eq!(anywhere.iter().map(|entry| &entry["text"]).collect::<Vec<_>>(), said[1..]);
        assert_eq!(found(json!({"do": "search", "query": "step", "room": "inc-checkout"})).len(), 1);
    }
}
