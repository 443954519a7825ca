//! Hooks and the topic beside released members, including those of 0.1.1, which know neither.

use std::cell::Cell;
use std::path::Path;

use mesh_tests::http::Hook;
use mesh_tests::places::{eventually, place_of, until_voters};
use mesh_tests::program;
use serde_json::json;

use crate::access::{mixed, texts};
use crate::release::{V0_1_1, V0_1_2};

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn the_release_shows_each_alert_once_and_the_topic_as_a_message_whoever_leads() {
    let mut mesh = mixed(&["old", "alice", "bob"]);
    let follower = mesh.command_line("follower").using(&V0_1_1.node());
    mesh.start(follower).ready();
    until_voters(&mesh, 4);
    let (alice, bob) = (mesh.peer("alice"), mesh.peer("bob"));
    let hook = Hook::create(alice, "prom");
    for leader in ["old", "alice"] {
        if leader != "old" {
            mesh.peer("old").kill();
        }
        assert_eq!(mesh.agree().name, leader);
        let (alert, topic) = (format!("an alert under {leader}"), format!("{leader} leads"));
        for receiver in [alice, bob] {
            assert_eq!(hook.post(receiver, &alert).status, 200);
        }
        assert!(alice.ask(json!({"do": "topic", "text": topic})).is("reply"));
        assert_eq!(bob.ask(json!({"do": "topic"}))["text"], topic);
        for peer in mesh.live() {
            place_of(peer, &peer.hears(&format!("set the topic: {topic}")).text("id"));
            assert_eq!((peer.hears(&alert).text("from"), peer.times_heard(&alert)), ("prom[hook]".into(), 1));
            assert_eq!(peer.count(|event| event.is("error")), 0);
        }
    }
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn a_data_directory_goes_back_to_the_release_and_forward_again_with_its_hooks_and_topic() {
    let mut mesh = mixed(&["alice"]);
    let alice = mesh.peer("alice");
    let [hook, revoked] = ["prom", "former"].map(|name| Hook::create(alice, name));
    assert!(alice.ask(json!({"do": "hook", "revoke": "former"})).is("reply"));
    assert!(alice.ask(json!({"do": "topic", "text": "db1 is down"})).is("reply"));
    assert_eq!(hook.post(alice, "before").status, 200);

    let alice = mesh.restart("alice", &V0_1_1.node());
    place_of(alice, &alice.say("back"));
    assert_eq!(texts(alice), ["set the topic: db1 is down", "before", "back"]);

    let alice = mesh.restart("alice", program::node());
    assert_eq!([&hook, &revoked].map(|hook| hook.post(alice, "forward").status), [200, 404]);
    assert_eq!(alice.hears("forward")["from"], "prom[hook]");
    assert_eq!(alice.ask(json!({"do": "topic"}))["text"], "db1 is down");
}

#[test]
fn either_version_posts_the_alerts_that_the_other_receives() {
    V0_1_2.and_later().for_each(|release| post_each_others_alerts(&release.node()));
}

fn post_each_others_alerts(released: &Path) {
    let mut mesh = mixed(&["alice", "bob"]);
    let hook = Hook::create(mesh.peer("alice"), "prom");
    let number = Cell::new(0);
    // The poster is the member with the least id, so each version is the poster once.
    for (older, newer) in [("alice", "bob"), ("bob", "alice")] {
        mesh.restart(older, released).ready();
        mesh.restart(newer, program::node()).ready();
        mesh.agree();
        eventually("one member posts the alerts of both", || {
            let [first, second] = [older, newer].map(|receiver| {
                number.set(number.get() + 1);
                let alert = format!("alert {}", number.get());
                assert_eq!(hook.post(mesh.peer(receiver), &alert).status, 200);
                mesh.peer(newer).hears(&alert).text("from_id")
            });
            first == second
        });
    }
}
