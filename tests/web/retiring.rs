//! The removal of a person retires the guest URL for newcomers, and that of a server does not.

#![cfg(test)]

use mesh_tests::http::Visitor;
use mesh_tests::places::eventually;
use serde_json::json;

use crate::accounts::{assert_shut_out, assert_signed_in, is_refused};
use crate::crew::{account, done, durable_mesh, durable_mesh_with, guest_url, output_at};

#[test]
fn each_way_to_remove_a_person_retires_the_url_at_every_member_and_gives_the_next() {
    let mesh = durable_mesh(&["alice", "bob", "cy"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let mut url = guest_url(alice);
    let mut staying = vec![account(alice, "ben"), url.join("dora")];
    for name in ["ana", "eli"] {
        account(alice, name);
    }
    url.join("max");

    for (round, removal) in ["person remove ana", "remove eli", "remove max", "remove cy"].into_iter().enumerate() {
        let reply = output_at(&mesh, "alice", removal, 0);
        assert!(!reply.contains("whoever has the guest URL") && !reply.contains("still works"), "{reply}");
        let next = Visitor::with_link(reply.lines().find(|line| line.starts_with("http")).expect(&reply));
        for peer in [alice, bob] {
            eventually("the former URL is refused", || is_refused(&url, peer));
            assert_shut_out(&url.at(peer), "closed");
            assert_signed_in(&Vec::from_iter(&staying), peer);
        }
        staying.push(next.at(bob).join(&format!("newcomer{round}")));
        url = next;
    }
}

#[test]
fn a_closed_url_stays_closed_and_opening_it_does_not_revive_the_retired_one() {
    let mesh = durable_mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let former = guest_url(alice);
    account(alice, "ana");
    output_at(&mesh, "alice", "web close", 0);
    let next = Visitor::with_link(&alice.ask(json!({"do": "person", "remove": "ana"})).text("link"));
    assert_shut_out(&next, "closed");

    output_at(&mesh, "alice", "web open", 0);
    assert_shut_out(&former, "closed");
    let dora = next.join("dora");
    Visitor::with_link(done(&dora, &json!({"do": "web"}))["link"].as_str().unwrap()).join("emil");
}

#[test]
fn with_fixed_voters_only_an_observer_with_a_person_at_it_retires_the_url() {
    let mut mesh = durable_mesh_with(&["alice"], |launch, _| launch.with("--voters", 1));
    let url = guest_url(mesh.peer("alice"));
    for (name, switches) in [("spare", &[][..]), ("app", &["--observer", "--headless"]), ("laptop", &["--observer"])] {
        let mut launch = mesh.command_line(name).with("--voters", 1);
        for switch in switches {
            launch = launch.switch(switch);
        }
        mesh.start(launch);
        eventually("it has joined", || output_at(&mesh, "alice", "members", 0).contains(name));
        url.join(&format!("before-{name}"));
        let reply = mesh.peer("alice").ask(json!({"do": "remove", "name": name}));
        assert_eq!(reply["link"].is_string(), name == "laptop", "{reply:?}");
    }
    assert_shut_out(&url, "closed");
}
