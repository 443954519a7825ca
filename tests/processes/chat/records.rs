//! An account's private messages outlast a lost host and a new link, and reach nobody else.

#![cfg(test)]

use std::fs;

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, until_voters};
use serde_json::{Value, json};

use super::Crew;

#[test]
fn unread_and_waiting_messages_outlast_the_disk_of_their_host() {
    let crew = Crew::of_hosts(&["alice", "bob", "carol"]);
    let [ana, ben] = ["ana", "ben"].map(|name| add(&crew, name));
    let mut tab = ana.follow_as_device();
    write(&ana, "ben", "this one waits");
    crew.output("alice", &["msg", "--keep", "ana", "this one is unread"]);
    tab.until("the message", |event| event["event"] == "private");
    for text in ["this one waits", "this one is unread"] {
        eventually(text, || ["bob", "carol"].iter().any(|host| is_on_disk(&crew, host, text)));
    }

    crew.mesh.peer("alice").kill();
    for (person, text) in [(ana, "this one is unread"), (ben, "this one waits")] {
        assert_eq!(first_message(&person.at(crew.mesh.peer("bob")))["text"], text);
    }
}

#[test]
fn messages_that_queue_behind_a_closed_page_outlast_their_sender_in_order() {
    let crew = Crew::of_hosts(&["alice", "bob", "carol"]);
    let ana = add(&crew, "ana");
    drop(ana.follow_as_device());
    let bob = crew.mesh.peer("bob");
    bob.wait("ana is here", |event| event.is("joined") && event["name"] == "ana");
    let texts = ["note one", "note two", "note three"];
    for text in texts {
        bob.tell(json!({"do": "msg", "to": "ana", "text": text, "keep": true}));
    }
    eventually("her home has the last", || is_on_disk(&crew, "alice", "note three"));
    bob.kill();
    let mut tab = ana.follow_as_device();
    for text in texts {
        assert_eq!(tab.until(text, |event| event["event"] == "private").1["text"], text);
    }
}

#[test]
fn the_messages_of_a_lapsed_account_move_to_a_new_host() {
    let mut crew = Crew::of_hosts(&["bob"]);
    crew.output("bob", &["person", "add", "ana"]);
    crew.output("bob", &["msg", "--keep", "ana", "still unread"]);
    crew.output("bob", &["web", "new"]);
    assert!(crew.run("bob", &["msg", "--keep", "ana", "more"]).stderr.concat().contains("`person renew ana`"));
    crew.start_with("alice", &[]);
    eventually("the new host has it", || is_on_disk(&crew, "alice", "still unread"));
    crew.leave("bob");
    assert_eq!(first_message(&add(&crew, "ana"))["text"], "still unread");
}

#[test]
fn a_personal_page_gets_no_copy() {
    let mut crew = Crew::of_hosts(&["laptop"]);
    for host in ["alice", "bob"] {
        crew.start_with(host, &["--web-url", &format!("http://{host}.example/")]);
    }
    crew.output("alice", &["person", "add", "ana"]);
    until_voters(&crew.mesh, 3);
    crew.output("laptop", &["msg", "--keep", "ana", "hello"]);
    crew.output("alice", &["msg", "--keep", "ana", "confidential"]);
    eventually("the other host has it", || is_on_disk(&crew, "bob", "confidential"));
    crew.leave("bob");
    crew.leave("laptop");
    assert!(!is_on_disk(&crew, "laptop", "confidential"));
}

#[test]
fn accounts_that_are_added_again_continue_their_conversation() {
    let mut crew = Crew::of_hosts(&["alice"]);
    let [ana, _] = ["ana", "ben"].map(|name| add(&crew, name));
    write(&ana, "ben", "question");
    crew.output("alice", &["web", "new"]);
    add(&crew, "ben");
    crew.output("alice", &["web", "new"]);
    crew.mesh.peer("alice").kill();
    crew.start_with("alice", &[]);

    let [ana, ben] = ["ana", "ben"].map(|name| add(&crew, name));
    let question = first_message(&ben);
    assert_eq!(question["text"], "question");
    write(&ben, question["from_id"].as_str().unwrap(), "answer");
    let events = ana.follow_as_device().through("the answer", |event| event["text"] == "answer");
    assert!(events.iter().any(|event| event["event"] == "private_sent" && event["text"] == "question"));
}

#[test]
fn an_account_that_was_removed_leaves_nothing_to_its_namesake() {
    let crew = Crew::of_hosts(&["alice"]);
    add(&crew, "ana");
    crew.output("alice", &["msg", "--keep", "ana", "for the first"]);
    crew.output("alice", &["web", "new"]);
    crew.output("alice", &["person", "remove", "ana"]);
    let namesake = add(&crew, "ana");
    crew.output("alice", &["msg", "--keep", "ana", "for the second"]);
    assert_eq!(first_message(&namesake)["text"], "for the second");
}

#[test]
fn the_removal_of_a_guest_retracts_what_waits_in_a_record() {
    let crew = Crew::of_hosts(&["alice", "bob"]);
    let ana = add(&crew, "ana");
    write(&crew.guest("bob", "dora"), "ana", "an insult");
    eventually("ana's home has it", || is_on_disk(&crew, "alice", "an insult"));
    crew.output("bob", &["remove", "dora"]);
    crew.output("alice", &["msg", "--keep", "ana", "a greeting"]);
    assert_eq!(first_message(&ana)["text"], "a greeting");
}

fn add(crew: &Crew, name: &str) -> Visitor {
    let reply: Value = serde_json::from_str(&crew.output("alice", &["person", "add", name, "--json"])).unwrap();
    Visitor::with_link(reply["url"].as_str().unwrap())
}

fn write(author: &Visitor, to: &str, text: &str) {
    let reply = author.act(&json!({"do": "msg", "to": to, "text": text, "keep": true}).to_string());
    assert_eq!(reply["event"], "reply", "{reply}");
}

fn first_message(reader: &Visitor) -> Value {
    reader.follow_as_device().until("a private message", |event| event["event"] == "private").1
}

fn is_on_disk(crew: &Crew, host: &str, text: &str) -> bool {
    let mut files = ["history.db", "history.db-wal"].iter().flat_map(|file| fs::read(crew.path(host).join(file)));
    files.any(|bytes| String::from_utf8_lossy(&bytes).contains(text))
}
