//! Private messages outlast their hosts and their senders' laptops, and a repeat with a key is the same message.

#![cfg(test)]

use mesh_tests::Cluster;
use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, until_voters};
use serde_json::json;

use crate::crew::{account, done, durable_mesh, durable_mesh_with, holds, open_device, output_at};
use crate::records::texts;

#[test]
fn a_message_arrives_while_its_senders_laptop_is_closed_and_the_sender_hears_so_later() {
    let mut mesh = durable_mesh(&["alice", "bob"]);
    let laptop = mesh.through_first("laptop").with("--data-dir", mesh.path("laptop").display());
    mesh.start(laptop.clone()).ready();
    until_voters(&mesh, 3);
    let ana = account(mesh.peer("laptop"), "ana").at(mesh.peer("bob"));
    output_at(&mesh, "alice", "msg --keep ana from a host", 0);
    let sent =
        mesh.peer("laptop").ask(json!({"do": "msg", "to": "ana", "text": "from afar", "keep": true, "shown": true}));
    assert!(sent["state"] == "waiting" && sent.text("shown").contains("even if you leave"), "{sent:?}");
    mesh.peer("laptop").kill();
    assert!(!holds(&mesh.path("laptop"), b"from a host"));

    let mut device = ana.follow_as_device();
    let (_, message) = device.until("the message", |event| event["text"] == "from afar");
    done(&ana, &json!({"do": "read", "messages": [message["id"]]}));
    drop(device);
    // She leaves with her home, so only its standby can tell the sender.
    mesh.peer("bob").leave();
    let laptop = mesh.start(laptop);
    laptop.ready();
    eventually("it is delivered", || laptop.ask(json!({"do": "waiting"}))["messages"][0]["state"] == "delivered");
    assert!(texts(&open_device(&ana.at(mesh.peer("alice"))).1, "private").contains(&"from afar"));
}

#[test]
fn a_message_that_only_spares_hold_moves_to_the_voter_and_outlasts_them() {
    let mut mesh = durable_mesh_with(&["alice"], |launch, _| launch.with("--voters", 1));
    let start = |mesh: &mut Cluster, name: &str| {
        let launch = mesh.command_line(name).with("--voters", 1);
        mesh.start(launch).ready();
    };
    start(&mut mesh, "bob");
    start(&mut mesh, "carol");
    mesh.all_linked();
    for spare in ["bob", "carol"] {
        eventually("the spare is ready", || Visitor::owner(mesh.peer(spare)).get("/ready").status == 200);
    }
    let ana = account(mesh.peer("bob"), "ana");
    mesh.peer("alice").kill();
    output_at(&mesh, "bob", "msg --keep ana on two spares", 0);
    eventually("the other spare has it", || holds(&mesh.path("carol"), b"on two spares"));

    start(&mut mesh, "alice");
    eventually("the voter has it", || holds(&mesh.path("alice"), b"on two spares"));
    mesh.peer("bob").kill();
    mesh.peer("carol").kill();
    let mut device = ana.at(mesh.peer("alice")).follow_as_device();
    device.until("the message", |event| event["text"] == "on two spares");
}

#[test]
fn a_repeat_with_the_same_key_gets_the_first_id_even_after_a_restart() {
    let mut mesh = durable_mesh(&["alice"]);
    let [ana, ben] = ["ana", "ben"].map(|name| account(mesh.peer("alice"), name));
    let _device = open_device(&ana);
    let send = |author: &Visitor, to, text, keep| {
        let reply = done(author, &json!({"do": "msg", "to": to, "text": text, "keep": keep, "key": "5e".repeat(16)}));
        (reply["message"].to_string(), reply["delivered"] == true)
    };
    let send_all = |mesh: &Cluster| {
        let owner = Visitor::owner(mesh.peer("alice"));
        [("ana", "one", false), ("ana", "two", true), ("ben", "two", true)]
            .map(|(to, text, keep)| send(&owner, to, text, keep))
    };
    let first = send_all(&mesh);
    assert_eq!(first.each_ref().map(|(_, is_delivered)| *is_delivered), [true, true, false]);
    assert_eq!(send_all(&mesh), first);
    mesh.peer("alice").kill();
    mesh.join("alice");
    assert_eq!(send_all(&mesh), first);

    let [ana, ben] = [ana, ben].map(|person| person.at(mesh.peer("alice")));
    assert_ne!(send(&ben, "ana", "two", true).0, first[1].0, "another author's key is another key");
    assert_eq!(texts(&open_device(&ana).1, "private"), ["one", "two", "two"]);
    assert_eq!(texts(&open_device(&ben).1, "private"), ["two"]);
}
