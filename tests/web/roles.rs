//! What a plain guest, an account and a moderator may do.

#![cfg(test)]

use mesh_tests::http::{Hook, Visitor};
use mesh_tests::places::{eventually, history, place_of};
use mesh_tests::{Cluster, Peer};
use serde_json::{Value, json};

use crate::crew::{account, assert_refused, done, durable_mesh, guest_url, open_device, output_at};

#[test]
fn each_command_above_a_role_is_refused_at_the_home_and_elsewhere() {
    let mesh = durable_mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let people = [moderator(&mesh, "ana"), account(alice, "ben"), guest_url(alice).join("dora")];
    let _streams = people.each_ref().map(open_device);
    let emils = say(&guest_url(alice).join("emil"), "hello");
    Hook::create(alice, "prom");
    place_of(bob, &emils);
    let before = alice.ask(json!({"do": "person"}));

    for peer in [alice, bob] {
        for person in &people {
            for command in members_commands(&bob.id()) {
                assert_refused(&person.at(peer), &command, "bad_command", "only members");
            }
        }
        for person in people[1..].iter().map(|person| person.at(peer)) {
            assert_refused(&person, &json!({"do": "topic", "text": "mine"}), "bad_command", "only members");
            assert_refused(&person, &json!({"do": "web", "close": true}), "bad_command", "only members");
            assert_refused(&person, &json!({"do": "remove", "name": "emil"}), "bad_command", "only members");
            assert_refused(&person, &json!({"do": "retract", "message": emils}), "not_author", "");
        }
    }
    let after = alice.ask(json!({"do": "person"}));
    assert_eq!(after["people"], before["people"]);
    assert_eq!(after["closed"], false);
}

#[test]
fn a_moderator_is_not_told_to_remove_a_guests_namesake_with_an_account() {
    let mut mesh = durable_mesh(&["alice"]);
    let guest = guest_url(mesh.peer("alice")).join("eli");
    let _device = open_device(&guest);
    let id = mesh.peer("alice").wait("eli", |event| event.is("joined") && event["name"] == "eli").text("id");
    // A restart frees the name.
    mesh.peer("alice").leave();
    account(mesh.join("alice"), "eli");
    let reply = done(&moderator(&mesh, "ana"), &json!({"do": "remove", "name": id}));
    assert!(!reply["notice"].as_str().unwrap().contains("can still get in"), "{reply}");
}

#[test]
fn a_moderator_sets_the_topic_takes_messages_down_and_removes_only_plain_guests() {
    let mesh = durable_mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let ana = moderator(&mesh, "ana");
    let ben = account(alice, "ben");
    let _stream = open_device(&ana);
    let bens_id = open_device(&ben).1[0]["id"].as_str().unwrap().to_owned();
    done(&ben, &json!({"do": "nick", "name": "benny"}));
    let hook = Hook::create(alice, "prom");
    let members = alice.say("a member's word");

    for peer in [alice, bob] {
        let ana = ana.at(peer);
        let name = format!("guest-of-{}", peer.name());
        let guest = guest_url(alice).join(&name);
        done(&ana, &json!({"do": "topic", "text": name}));
        assert_eq!(alice.ask(json!({"do": "topic"}))["text"], name);

        assert_eq!(hook.post(peer, &name).status, 200);
        for message in [peer.hears(&name).text("id"), say(&guest, "an insult"), say(&ben, "hunter2")] {
            place_of(peer, &message);
            done(&ana, &json!({"do": "retract", "message": message}));
            eventually("it is hidden at both", || !is_shown(alice, &message) && !is_shown(bob, &message));
        }
        assert_refused(&ana, &json!({"do": "retract", "message": members}), "not_author", "");
        assert!(is_shown(peer, &members));

        for protected in ["ben", "benny", &bens_id, "bob", &bob.id()] {
            assert_refused(&ana, &json!({"do": "remove", "name": protected}), "not_removable", "without accounts");
        }
        done(&ana, &json!({"do": "remove", "name": name}));
        assert_eq!(guest.get("/files/0").status, 401);
    }

    // The role belongs to the identity, not to the name.
    output_at(&mesh, "alice", "person remove ana", 0);
    assert_refused(&account(alice, "ana"), &json!({"do": "topic", "text": "mine"}), "bad_command", "only members");
}

fn members_commands(id: &str) -> Vec<Value> {
    vec![
        json!({"do": "person"}),
        json!({"do": "person", "add": "friend", "moderator": true}),
        json!({"do": "person", "remove": "emil"}),
        json!({"do": "web", "new": true}),
        json!({"do": "web", "open": true}),
        json!({"do": "hook"}),
        json!({"do": "hook", "new": "mine"}),
        json!({"do": "hook", "revoke": "prom"}),
        json!({"do": "hook", "confirm": "prom"}),
        json!({"do": "invite"}),
        json!({"do": "invite", "reusable": true}),
        json!({"do": "allow", "id": id}),
        json!({"do": "takeover", "lost": ["bob"]}),
        json!({"do": "step-down"}),
        json!({"do": "upgrade"}),
        json!({"do": "voters", "count": 1}),
        json!({"do": "propose", "text": "a rule"}),
        json!({"do": "files"}),
        json!({"do": "doctor"}),
        json!({"do": "locks"}),
        json!({"do": "runs"}),
        json!({"do": "discard", "file": "ab".repeat(32)}),
        json!({"do": "backup"}),
        json!({"do": "lead"}),
        json!({"do": "once", "key": "report"}),
        json!({"do": "lock", "name": "deploy"}),
        json!({"do": "unlock", "name": "deploy"}),
        json!({"do": "type", "line": "@person add friend moderator"}),
        json!({"do": "type", "line": "@web open"}),
        json!({"do": "type", "line": "@invite"}),
    ]
}

fn moderator(mesh: &Cluster, name: &str) -> Visitor {
    let printed = output_at(mesh, "alice", &format!("person add {name} --moderator"), 0);
    Visitor::with_link(printed.lines().find(|line| line.starts_with("http")).unwrap())
}

fn is_shown(peer: &Peer, message: &str) -> bool {
    history(peer).iter().any(|entry| entry["id"] == message)
}

fn say(visitor: &Visitor, text: &str) -> String {
    done(visitor, &json!({"do": "say", "text": text}))["message"].as_str().unwrap().to_owned()
}
