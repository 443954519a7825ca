//! A newcomer can address the authors in the history without having met them.

#![cfg(test)]

use mesh_tests::client::{Client, DIRECT, MESSAGE};
use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, place_of, until_voters};
use mesh_tests::{Cluster, Event, Launch, Peer};
use rexpect::process::signal::SIGTERM;
use serde_json::json;
use tempfile::TempDir;

use super::attending::{flood, open};

#[test]
fn a_message_for_an_author_of_long_ago_waits_for_that_identity() {
    let mut mesh = Cluster::of(["ana"]);
    let home = tempfile::tempdir().unwrap();
    for launch in [saved(&mesh, &home, "cy"), saved(&mesh, &home, "eve"), mesh.through_first("dan")] {
        let author = mesh.start(launch);
        place_of(author, &author.say("who has a car?"));
        author.leave();
    }
    assert!(mesh.peer("ana").ask(json!({"do": "remove", "name": "eve"})).is("reply"));
    // Neither the welcome nor a restart shows messages from that far back.
    flood(mesh.peer("ana"), "chatter", 450);
    let topic = mesh.peer("ana").ask(json!({"do": "topic", "text": "the trip"}));
    let unreached = topic["unreached"].as_array().unwrap();
    assert!(unreached.contains(&json!("cy")) && !unreached.contains(&json!("eve")), "{topic:?}");

    let bob = mesh.start(saved(&mesh, &home, "Bob"));
    place_of(bob, &bob.say("hello"));
    assert_eq!(keep(bob, "cy", "I do")["state"], "waiting");
    assert!(keep(bob, "dan", "I do").text("message").contains("could not be told from a namesake"));
    assert_eq!(keep(bob, "eve", "I do")["message"], "eve was removed from the group: nothing was sent");
    assert_eq!(keep(bob, "nobody", "I do")["code"], "unknown_member");
    bob.leave();

    let mut bob = open(&saved(&mesh, &home, "Bob"));
    bob.send_line("@da\t").unwrap();
    mesh.peer("ana").wait("the mention", |event| event.is("message") && event.text("text").trim() == "@dan");
    bob.process.kill(SIGTERM).unwrap();

    mesh.start(saved(&mesh, &home, "Bob")).ready();
    mesh.join("cy");
    mesh.peer("Bob").meets("cy");
    keep(mesh.peer("Bob"), "cy", "who are you?");
    assert_eq!(first_private(mesh.peer("cy")), "who are you?");
    mesh.peer("cy").leave();
    assert_eq!(first_private(mesh.start(saved(&mesh, &home, "cy"))), "I do");
}

#[test]
fn the_author_of_an_unconfirmed_message_is_known_on_the_page_and_after_a_restart() {
    let mut mesh = Cluster::empty();
    let home = tempfile::tempdir().unwrap();
    for name in ["ana", "dan", "eve"] {
        mesh.start(saved(&mesh, &home, name)).ready();
    }
    until_voters(&mesh, 3);
    mesh.peer("dan").stop();
    mesh.peer("eve").kill();
    mesh.peer("dan").kill();
    mesh.start(saved(&mesh, &home, "cy")).ready();
    mesh.say_to_all("cy", "who has a car?");
    mesh.peer("cy").kill();
    mesh.agree();

    for _ in 0..2 {
        let bob = mesh.start(saved(&mesh, &home, "Bob").with("--web", 0));
        bob.hears("who has a car?");
        assert_eq!(bob.ask(json!({"do": "status"}))["quorum"], false);
        assert_eq!(keep(bob, "cy", "I do")["state"], "waiting");
        let mut events = Visitor::owner(bob).follow("");
        let (_, you) = events.until("the names", |event| event["event"] == "you");
        assert!(you["away"].as_array().unwrap().contains(&json!("cy")), "{you}");
        bob.kill();
        eventually("Bob has ended", || !bob.is_live());
    }
}

#[test]
fn a_message_for_a_removed_member_keeps_nobody_from_leaving() {
    let mut mesh = Cluster::of(["ana"]);
    let home = tempfile::tempdir().unwrap();
    for name in ["Bob", "eve"] {
        mesh.start(saved(&mesh, &home, name)).ready();
    }
    mesh.peer("Bob").meets("eve");
    mesh.peer("eve").leave();
    let bob = mesh.peer("Bob");
    assert_eq!(keep(bob, "eve", "are you there?")["state"], "waiting");
    assert!(bob.ask(json!({"do": "remove", "name": "eve"})).is("reply"));
    bob.leave();

    let mut bob = open(&saved(&mesh, &home, "Bob"));
    bob.send_line("@exit").unwrap();
    assert!(!bob.exp_eof().unwrap().contains("undelivered"));
}

#[test]
fn nothing_waits_for_a_gateway_client_whether_or_not_its_author_has_met_them() {
    let mut mesh = Cluster::empty();
    mesh.start(mesh.launch("ana").with("--gateway", 0));
    let ana = mesh.peer("ana");
    let mut gus = Client::join(ana, "gus");
    gus.send(MESSAGE, "hello");
    ana.hears("hello");
    assert_eq!(keep(ana, "gus", "while here")["state"], "delivered");
    gus.hears(DIRECT, "[ana -> you] while here");
    disconnect(gus, ana);

    mesh.join("Bob").hears("hello");
    for author in mesh.live() {
        let refusal = keep(author, "gus", "welcome back");
        assert_eq!(refusal["code"], "unknown_member");
        assert!(refusal.text("message").contains("could not be told from a namesake"), "{refusal:?}");
    }
}

#[test]
fn a_borrowed_name_gets_nobody_a_message_or_a_ban_that_was_meant_for_its_owner() {
    let mut mesh = Cluster::empty();
    let home = tempfile::tempdir().unwrap();
    for name in ["ana", "Bob"] {
        mesh.start(saved(&mesh, &home, name)).ready();
    }
    // Bob needs a stored history to start alone later.
    let bob = mesh.peer("Bob");
    place_of(bob, &bob.say("back soon"));
    bob.leave();
    let dee = mesh.start(saved(&mesh, &home, "dee"));
    let owner = dee.ask(json!({"do": "status"})).text("id");
    mesh.say_to_all("dee", "hello");
    mesh.peer("dee").leave();
    mesh.agree();
    let cy = mesh.start(saved(&mesh, &home, "cy"));
    assert!(cy.ask(json!({"do": "nick", "name": "dee"})).is("reply"));
    place_of(cy, &cy.say("a joke"));
    cy.leave();
    mesh.peer("ana").leave();

    // Bob leads, so the group goes on with his register of names, which lacks both.
    let bob = mesh.launch("Bob").with("--data-dir", home.path().join("Bob").display());
    mesh.start(bob).ready();
    mesh.start(saved(&mesh, &home, "ana")).ready();
    let bob = mesh.peer("Bob");
    bob.hears("a joke");
    for request in [
        json!({"do": "remove", "name": "dee"}),
        json!({"do": "remove", "name": "dee", "lost": true}),
        json!({"do": "msg", "to": "dee", "text": "for whom?", "keep": true}),
    ] {
        let refusal = bob.ask(request);
        assert!(refusal.is("error") && refusal.text("message").contains(&owner), "{refusal:?}");
    }
    bob.leave();

    let mut bob = open(&saved(&mesh, &home, "Bob"));
    bob.send_line(&format!("@msg {owner} for dee")).unwrap();
    bob.exp_string("waiting").unwrap();
    assert_eq!(first_private(mesh.start(saved(&mesh, &home, "dee"))), "for dee");
}

fn disconnect(client: Client, witness: &Peer) {
    drop(client);
    eventually("the client has left", || witness.members().iter().all(|member| member["via"] != "gateway"));
}

fn saved(mesh: &Cluster, home: &TempDir, name: &str) -> Launch {
    mesh.through_first(name).with("--data-dir", home.path().join(name).display())
}

fn keep(from: &Peer, to: &str, text: &str) -> Event {
    from.ask(json!({"do": "msg", "to": to, "text": text, "keep": true}))
}

fn first_private(reader: &Peer) -> String {
    reader.wait("a private message", |event| event.is("private")).text("text")
}
