//! Searching, paging and exporting unconfirmed messages.

use mesh_tests::places::{eventually, history, place_of};
use mesh_tests::{Cluster, Peer};
use serde_json::{Value, json};

use super::{CONFIRMED, minority, must, texts, until_no_quorum};

const DOORS: [&str; 4] = [CONFIRMED, "Door code 4711", "[#db] the back door", "the door is green"];

#[test]
fn a_search_finds_the_same_before_during_and_after_confirmation() {
    let mut mesh = minority();
    let ana = mesh.peer("ana");
    ana.say(DOORS[1]);
    must(ana, json!({"do": "room", "new": "db"}));
    must(ana, json!({"do": "say", "room": "db", "text": "the back door"}));
    let edited = must(ana, json!({"do": "edit", "message": ana.say("the door is red"), "text": DOORS[3]}));
    let last = edited["message"].as_str().unwrap();
    for _ in 0..3 {
        must(ana, json!({"do": "retract", "message": ana.say("a secret door")}));
    }
    let diskless = mesh.start(mesh.diskless("dee"));
    diskless.hears(DOORS[3]);
    until_no_quorum(diskless);
    mesh.live().into_iter().for_each(check_searches);
    assert_eq!(mesh.output("ana", &["search", "door"]).lines().count(), DOORS.len());

    mesh.start(mesh.on_disk("ben"));
    for peer in ["ana", "dee"].map(|name| mesh.peer(name)) {
        eventually("all are confirmed", || {
            assert_eq!(texts(&must(peer, json!({"do": "search", "words": "door"}))), DOORS);
            history(peer).len() == DOORS.len()
        });
        check_searches(peer);
        assert_eq!(texts(&must(peer, json!({"do": "history", "before_id": last}))), DOORS[..3]);
        assert_eq!(peer.ask(json!({"do": "history", "before_id": format!("{last}000")}))["code"], "unknown_message");
        for invalid in [
            json!({"do": "history", "before_id": "7"}),
            json!({"do": "history", "before_id": last, "from": 1}),
            json!({"do": "search", "words": "door", "after_id": last}),
        ] {
            assert_eq!(peer.ask(invalid)["code"], "bad_command");
        }
    }
}

fn check_searches(peer: &Peer) {
    for (query, wanted) in
        [("doo* from:ana", &DOORS[..]), ("\"door code\"", &DOORS[1..2]), ("red", &[]), ("from:dee", &[])]
    {
        assert_eq!(texts(&must(peer, json!({"do": "search", "query": query}))), wanted, "{query}");
    }
    assert_eq!(read_back(peer, json!({"do": "search", "query": "door"})), DOORS);
    assert_eq!(read_back(peer, json!({"do": "search", "query": "door", "room": "db"})), [DOORS[2]]);
    assert_eq!(read_back(peer, json!({"do": "history"})), DOORS);
    assert_eq!(read_back(peer, json!({"do": "history", "room": "main"})), [DOORS[0], DOORS[1], DOORS[3]]);
}

/// Returns all results of a command, from pages of one.
fn read_back(peer: &Peer, mut command: Value) -> Vec<String> {
    let mut found = Vec::new();
    command["last"] = json!(1);
    loop {
        let page = must(peer, command.clone());
        found.splice(..0, texts(&page));
        assert!(found.len() <= DOORS.len(), "{command}: {found:?}");
        if page["more"] == false && page["truncated"] != true {
            return found;
        }
        if command["do"] == "search" {
            assert_eq!(page["more"], page["entries"][0]["index"].is_u64(), "{page}");
        }
        command["before_id"] = page["entries"][0]["id"].clone();
    }
}

#[test]
fn a_search_that_pages_by_index_finds_every_confirmed_match_behind_many_unconfirmed_ones() {
    let mesh = Cluster::durable(&["ana", "ben", "cy"]);
    let ana = mesh.peer("ana");
    let confirmed: Vec<_> = (0..25).map(|number| format!("expense old {number}")).collect();
    let ids: Vec<_> = confirmed.iter().map(|text| ana.say(text)).collect();
    place_of(ana, &ids[24]);
    mesh.peer("ben").kill();
    mesh.peer("cy").kill();
    until_no_quorum(ana);

    // The short messages exceed the lines of a page, and the long ones its bytes.
    for (count, padding) in [(90, 0), (20, 60_000)] {
        for number in 0..count {
            ana.say(&format!("expense new {number} {}", "x".repeat(padding)));
        }
        let mut command = json!({"do": "search", "query": "expense"});
        let mut found = Vec::new();
        loop {
            let page = must(ana, command.clone());
            found.splice(..0, texts(&page));
            if page["more"] == false {
                break;
            }
            command["before"] = json!(page["entries"][0]["index"].as_u64().unwrap());
        }
        found.retain(|text| text.contains("old"));
        assert_eq!(found, confirmed);
        if padding == 0 {
            // A person still gets one page, below the line which says that there are more.
            assert_eq!(mesh.output("ana", &["search", "expense"]).lines().count(), 21);
        }
    }
}

#[test]
fn a_search_for_one_result_gives_only_the_latest_match() {
    let mesh = minority();
    let ana = mesh.peer("ana");
    let latest = format!("{CONFIRMED} again");
    ana.say(&latest);
    for field in ["query", "words"] {
        let page = must(ana, json!({"do": "search", field: CONFIRMED, "last": 1}));
        assert_eq!(texts(&page), [latest.as_str()]);
        assert!(page["more"] == false && page["truncated"] == true, "{page}");
    }

    // Nothing is left out if there is no older match.
    let page = must(ana, json!({"do": "search", "query": "again", "last": 1}));
    assert_eq!(texts(&page), [latest.as_str()]);
    assert!(page["more"] == false && page["truncated"] != true, "{page}");
}

#[test]
fn the_shell_reads_more_unconfirmed_messages_than_fit_one_reply() {
    let mut mesh = minority();
    mesh.join("dee");
    let mut said = vec![CONFIRMED.to_owned()];
    for (number, name) in ["ana", "dee"].repeat(10).into_iter().enumerate() {
        let text = format!("{number} {}", "x".repeat(60_000));
        mesh.say_to_all(name, &text);
        said.push(text);
    }
    let parse = |json: &str| serde_json::from_str::<Value>(json).unwrap();
    for words in [&["export", "--json"][..], &["export", "--json", "--room", "main", "--since", "2h"]] {
        let exported: Vec<_> = mesh.output("ana", words).lines().map(|line| parse(line)["text"].take()).collect();
        assert!(exported == said, "{words:?} has {} messages", exported.len());
    }
    assert!(texts(&parse(&mesh.output("ana", &["history", "100", "--json"]))) == said);
    assert!(texts(&parse(&mesh.output("ana", &["history", "19", "--json"]))) == said[2..]);
}
