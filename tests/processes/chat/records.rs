//! An account's private messages outlast a lost host and a new link, and reach nobody else.

#![cfg(test)]

use std::fs;

use mesh_tests::Cluster;
use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, until_voters};
use serde_json::{Value, json};

use super::hosting::{admit_guest, start_host, start_hosts};

#[test]
fn unread_and_waiting_messages_outlast_the_disk_of_their_host() {
    let mesh = start_hosts(&["alice", "bob", "carol"]);
    let [ana, ben] = ["ana", "ben"].map(|name| add(&mesh, name));
    let mut tab = ana.follow_as_device();
    write(&ana, "ben", "this one waits");
    mesh.output("alice", &["msg", "--keep", "ana", "this one is unread"]);
    tab.until("the message", |event| event["event"] == "private");
    for text in ["this one waits", "this one is unread"] {
        eventually(text, || ["bob", "carol"].iter().any(|host| is_on_disk(&mesh, host, text)));
    }

    mesh.peer("alice").kill();
    for (person, text) in [(ana, "this one is unread"), (ben, "this one waits")] {
        assert_eq!(first_message(&person.at(mesh.peer("bob")))["text"], text);
    }
}

#[test]
fn messages_that_queue_behind_a_closed_page_outlast_their_sender_in_order() {
    let mesh = start_hosts(&["alice", "bob", "carol"]);
    let ana = add(&mesh, "ana");
    drop(ana.follow_as_device());
    let bob = mesh.peer("bob");
    bob.wait("ana is here", |event| event.is("joined") && event["name"] == "ana");
    let texts = ["note one", "note two", "note three"];
    for text in texts {
        bob.tell(json!({"do": "msg", "to": "ana", "text": text, "keep": true}));
    }
    eventually("her home has the last", || is_on_disk(&mesh, "alice", "note three"));
    bob.kill();
    let mut tab = ana.follow_as_device();
    for text in texts {
        assert_eq!(tab.until(text, |event| event["event"] == "private").1["text"], text);
    }
}

#[test]
fn the_messages_of_a_lapsed_account_move_to_a_new_host() {
    let mut mesh = start_hosts(&["bob"]);
    mesh.output("bob", &["person", "add", "ana"]);
    mesh.output("bob", &["msg", "--keep", "ana", "still unread"]);
    mesh.output("bob", &["web", "new"]);
    assert!(mesh.run("bob", &["msg", "--keep", "ana", "more"]).stderr.concat().contains("`person renew ana`"));
    start_host(&mut mesh, "alice", &[]);
    eventually("the new host has it", || is_on_disk(&mesh, "alice", "still unread"));
    mesh.leave("bob");
    assert_eq!(first_message(&renew(&mesh, "ana"))["text"], "still unread");
}

#[test]
fn a_personal_page_gets_no_copy() {
    let mut mesh = start_hosts(&["laptop"]);
    for host in ["alice", "bob"] {
        start_host(&mut mesh, host, &["--web-url", &format!("http://{host}.example/")]);
    }
    mesh.output("alice", &["person", "add", "ana"]);
    until_voters(&mesh, 3);
    mesh.output("laptop", &["msg", "--keep", "ana", "hello"]);
    mesh.output("alice", &["msg", "--keep", "ana", "confidential"]);
    eventually("the other host has it", || is_on_disk(&mesh, "bob", "confidential"));
    mesh.leave("bob");
    mesh.leave("laptop");
    assert!(!is_on_disk(&mesh, "laptop", "confidential"));
}

#[test]
fn accounts_that_are_renewed_after_a_lapse_continue_their_conversation() {
    let mut mesh = start_hosts(&["alice"]);
    let [ana, _] = ["ana", "ben"].map(|name| add(&mesh, name));
    write(&ana, "ben", "question");
    mesh.output("alice", &["web", "new"]);
    renew(&mesh, "ben");
    mesh.output("alice", &["web", "new"]);
    mesh.peer("alice").kill();
    start_host(&mut mesh, "alice", &[]);

    let [ana, ben] = ["ana", "ben"].map(|name| renew(&mesh, name));
    let question = first_message(&ben);
    assert_eq!(question["text"], "question");
    write(&ben, question["from_id"].as_str().unwrap(), "answer");
    let events = ana.follow_as_device().through("the answer", |event| event["text"] == "answer");
    assert!(events.iter().any(|event| event["event"] == "private_sent" && event["text"] == "question"));
}

#[test]
fn an_account_that_was_removed_leaves_nothing_to_its_namesake() {
    let mesh = start_hosts(&["alice"]);
    add(&mesh, "ana");
    mesh.output("alice", &["msg", "--keep", "ana", "for the first"]);
    mesh.output("alice", &["web", "new"]);
    mesh.output("alice", &["person", "remove", "ana"]);
    let namesake = add(&mesh, "ana");
    mesh.output("alice", &["msg", "--keep", "ana", "for the second"]);
    assert_eq!(first_message(&namesake)["text"], "for the second");
}

#[test]
fn the_removal_of_a_guest_retracts_what_waits_in_a_record() {
    let mesh = start_hosts(&["alice", "bob"]);
    let ana = add(&mesh, "ana");
    write(&admit_guest(&mesh, "bob", "dora"), "ana", "an insult");
    eventually("ana's home has it", || is_on_disk(&mesh, "alice", "an insult"));
    mesh.output("bob", &["remove", "dora"]);
    mesh.output("alice", &["msg", "--keep", "ana", "a greeting"]);
    assert_eq!(first_message(&ana)["text"], "a greeting");
}

fn add(mesh: &Cluster, name: &str) -> Visitor {
    issue_link(mesh, "add", name)
}

fn renew(mesh: &Cluster, name: &str) -> Visitor {
    issue_link(mesh, "renew", name)
}

fn issue_link(mesh: &Cluster, action: &str, name: &str) -> Visitor {
    let reply: Value = serde_json::from_str(&mesh.output("alice", &["person", action, name, "--json"])).unwrap();
    Visitor::with_link(reply["url"].as_str().unwrap())
}

fn write(author: &Visitor, to: &str, text: &str) {
    let reply = author.act(&json!({"do": "msg", "to": to, "text": text, "keep": true}).to_string());
    assert_eq!(reply["event"], "reply", "{reply}");
}

fn first_message(reader: &Visitor) -> Value {
    reader.follow_as_device().until("a private message", |event| event["event"] == "private").1
}

pub(super) fn is_on_disk(mesh: &Cluster, host: &str, text: &str) -> bool {
    let mut files = ["history.db", "history.db-wal"].iter().flat_map(|file| fs::read(mesh.path(host).join(file)));
    files.any(|bytes| String::from_utf8_lossy(&bytes).contains(text))
}
