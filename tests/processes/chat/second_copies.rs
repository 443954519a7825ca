//! A private message that waits or is unread outlives any one host, and only servers keep it for others.

#![cfg(test)]

use std::fs;

use mesh_tests::http::Visitor;
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Launch, Peer};
use serde_json::json;

use super::records::is_on_disk;

const SERVERS: [&str; 3] = ["alpha", "beta", "gamma"];

/// Starts a sole voter with a page, two spares without one, and the laptops of Bob and Cy.
fn office() -> Cluster {
    let mut mesh = Cluster::durable(&[]);
    mesh.start(mesh.on_disk("alpha").with("--voters", 1).with("--web", 0)).ready();
    for name in ["beta", "gamma"] {
        mesh.start(mesh.on_disk(name).with("--voters", 1)).ready();
    }
    for name in ["bob", "cy"] {
        mesh.start(laptop(&mesh, name)).ready();
    }
    mesh.all_linked();
    mesh
}

fn laptop(mesh: &Cluster, name: &str) -> Launch {
    mesh.on_disk(name).switch("--observer")
}

fn holders(mesh: &Cluster, text: &str) -> Vec<&'static str> {
    SERVERS.into_iter().filter(|server| is_on_disk(mesh, server, text)).collect()
}

fn lose(mesh: &Cluster, name: &str) {
    mesh.peer(name).kill();
    mesh.peer(name).process().exit_code();
    fs::remove_dir_all(mesh.path(name)).unwrap();
}

fn private_texts(peer: &Peer) -> Vec<String> {
    peer.events().iter().filter(|event| event.is("private")).map(|event| event.text("text")).collect()
}

#[test]
fn messages_for_an_absent_member_outlive_a_sender_without_a_disk_and_a_server() {
    let mut mesh = office();
    mesh.start(mesh.diskless("ana")).ready();
    mesh.all_linked();
    mesh.leave("bob");
    let texts = ["the first secret", "the second secret"];
    for text in texts {
        assert!(mesh.output("ana", &["msg", "--keep", "bob", text]).contains("even if you leave"));
    }
    mesh.peer("ana").kill();
    // If both deposits have gone to spares, the voter gets a third copy.
    eventually("two servers have them", || texts.iter().all(|text| holders(&mesh, text).len() >= 2));
    // The voter must stay, so that Bob can return.
    let spare = holders(&mesh, texts[1]).pop().unwrap();
    lose(&mesh, spare);
    eventually("two servers have them again", || holders(&mesh, texts[1]).len() >= 2);
    assert!(!is_on_disk(&mesh, "cy", texts[0]));

    mesh.start(laptop(&mesh, "bob")).wait("the last", |event| event["text"] == texts[1]);
    assert_eq!(private_texts(mesh.peer("bob")), texts);
}

#[test]
fn a_sender_that_returns_hears_of_the_delivery_and_repeats_nothing() {
    let mut mesh = office();
    mesh.leave("bob");
    mesh.output("cy", &["msg", "--keep", "bob", "once only"]);
    mesh.leave("cy");
    mesh.start(laptop(&mesh, "bob")).wait("the message", |event| event.is("private"));
    mesh.leave("bob");

    mesh.start(laptop(&mesh, "bob")).ready();
    let cy = mesh.start(laptop(&mesh, "cy"));
    assert_eq!(cy.wait("the outcome", |event| event.is("kept"))["state"], "delivered");
    assert_eq!(private_texts(mesh.peer("bob")), [""; 0]);
}

#[test]
fn a_delivered_message_outlives_the_only_host_with_a_page() {
    let mut mesh = office();
    let ben = Visitor::with_link(&mesh.peer("alpha").ask(json!({"do": "person", "add": "ben"})).text("url"));
    let mut tab = ben.follow_as_device();
    mesh.peer("cy").meets("ben");
    mesh.peer("cy").tell(json!({"do": "msg", "to": "ben", "text": "still unread"}));
    let (_, message) = tab.until("the message", |event| event["event"] == "private");
    ben.act(&json!({"do": "seen", "message": message["id"]}).to_string());
    mesh.peer("cy").wait("the receipt", |event| event["delivered"] == true);
    eventually("two servers have it", || holders(&mesh, "still unread").len() == 2);

    mesh.leave("alpha");
    mesh.start(mesh.on_disk("delta").with("--voters", 1).with("--web", 0)).ready();
    let ben = ben.at(mesh.peer("delta"));
    eventually("delta knows ben", || ben.get("/files/none").status != 401);
    assert_eq!(
        ben.follow_as_device().until("the message", |event| event["event"] == "private").1["text"],
        "still unread"
    );
}
