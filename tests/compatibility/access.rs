//! Revocations, takedowns and the ownership of names beside a member of 0.1.1, which knows only their released forms.

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, eventually_within, history, place_of};
use mesh_tests::{Cluster, Launch, PATIENCE, Peer, program};
use serde_json::{Value, json};

use crate::release::V0_1_1;
use crate::visiting::{file_of, say, upload};

/// Starts members with pages and data directories. The one called `old` runs the release, and leads.
pub(crate) fn mixed(names: &[&str]) -> Cluster {
    let mesh = Cluster::from_recipe(old_or_current, names);
    mesh.all_linked();
    mesh
}

fn old_or_current(mesh: &Cluster, name: &str) -> Launch {
    let launch = mesh.through_first(name).with("--web", 0).with("--data-dir", mesh.path(name).display());
    if name == "old" { launch.using(&V0_1_1.node()).with("--priority", 9) } else { launch }
}

fn renew(peer: &Peer) -> Visitor {
    Visitor::with_link(&peer.ask(json!({"do": "web", "new": true})).text("link"))
}

fn is_refused(visitor: &Visitor, peer: &Peer) -> bool {
    visitor.at(peer).get("/files/none").status == 401
}

pub(crate) fn texts(peer: &Peer) -> Vec<Value> {
    history(peer).iter().map(|entry| entry["text"].clone()).collect()
}

/// Checks that a guest can join at a member by a link, and that all members get their message and their file.
fn take_part(mesh: &Cluster, link: &Visitor, host: &Peer, name: &str) -> Visitor {
    eventually("the link is known", || !is_refused(link, host));
    let guest = link.at(host).join(name);
    say(&guest, name);
    let sent = upload(&guest, "name=notes", name);
    for peer in mesh.live() {
        assert_eq!(peer.hears(name)["from"], name);
        eventually("the guest gets the file", || {
            guest.at(peer).get(&format!("/files/{}", file_of(&sent))).body == name
        });
    }
    guest
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn chat_guests_and_files_work_after_either_version_has_replaced_the_url() {
    let mesh = mixed(&["old", "alice"]);
    let mut earlier = Vec::new();
    for (round, revoker) in ["alice", "old", "alice"].into_iter().enumerate() {
        let link = renew(mesh.peer(revoker));
        for peer in mesh.live() {
            eventually("earlier links and guests are void", || earlier.iter().all(|it| is_refused(it, peer)));
        }
        for host in mesh.live() {
            earlier.push(take_part(&mesh, &link, host, &format!("guest-{round}-of-{}", host.name())));
        }
        earlier.push(link);
    }
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn concurrent_new_urls_void_each_other_at_the_release_too() {
    let mut mesh = mixed(&["old", "alice"]);
    let first = renew(mesh.peer("alice"));
    let dora = take_part(&mesh, &first, mesh.peer("old"), "dora");
    // Bob is apart until carol brings both sides together.
    let second = renew(mesh.start(mesh.launch("bob").with("--web", 0)));
    mesh.start(mesh.through_first("carol").leader(mesh.peer("bob").address()).with("--web", 0)).ready();
    mesh.agree_within(3 * PATIENCE);
    let (old, alice) = (mesh.peer("old"), mesh.peer("alice"));
    let are_void = || mesh.live().iter().all(|peer| [&first, &second, &dora].iter().all(|it| is_refused(it, peer)));
    eventually_within(3 * PATIENCE, "both URLs and the guest are void", are_void);
    eventually("there is a fresh URL", || alice.ask(json!({"do": "web"})).is("reply"));
    take_part(&mesh, &Visitor::with_link(&alice.ask(json!({"do": "web"})).text("link")), old, "emil");
    assert!(are_void());
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn a_takedown_and_a_removal_hide_messages_and_delete_files_at_the_release() {
    let mesh = mixed(&["old", "alice"]);
    let (old, alice) = (mesh.peer("old"), mesh.peer("alice"));
    for host in [old, alice] {
        let name = format!("guest-of-{}", host.name());
        let guest = Visitor::owner(host).user(&name);
        let insult = say(&guest, "an insult");
        let sent = ["first", "second"].map(|file| upload(&guest, "name=photo", &format!("{file} of {name}")));
        let copies = sent.each_ref().map(|sent| mesh.path("old").join("files").join(file_of(sent)));
        [old, alice].iter().for_each(|peer| _ = place_of(peer, sent[1]["message"].as_str().unwrap()));
        for message in [&json!(insult), &sent[0]["message"]] {
            assert!(alice.ask(json!({"do": "retract", "message": message})).is("reply"));
        }
        eventually("only the second file is left", || texts(old).len() == 1 && !copies[0].exists());
        assert!(copies[1].exists());
        assert_eq!(alice.ask(json!({"do": "remove", "name": name}))["files"], 1);
        eventually("nothing is left", || texts(old).is_empty() && !copies[1].exists() && is_refused(&guest, old));
    }
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn under_the_release_a_returning_member_waits_until_a_guest_gives_up_its_name() {
    let mut mesh = mixed(&["old", "gamma"]);
    let id = mesh.peer("gamma").id();
    mesh.peer("gamma").leave();
    mesh.agree();
    let guest = Visitor::owner(mesh.peer("old")).user("gamma");
    let gamma = mesh.start(mesh.command_line("gamma"));
    gamma.process().complaint("about its name", |line| line.contains("waits until they leave"));
    assert_eq!(gamma.count(|event| event.is("ready")), 0);
    guest.act(r#"{"do":"leave"}"#);
    assert_eq!((gamma.ready().text("name"), gamma.id()), ("gamma".into(), id));
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn a_data_directory_goes_back_to_the_release_and_forward_again_with_its_retractions_and_people() {
    let mut mesh = mixed(&["alice", "bob"]);
    mesh.peer("bob").leave();
    let alice = mesh.peer("alice");
    let (void, link) = (Visitor::owner(alice).user("void"), renew(alice));
    let [dora, eve] = ["dora", "eve"].map(|name| link.join(name));
    upload(&eve, "name=photo", "photo");
    for id in [say(&dora, "an insult"), alice.say("hunter2")] {
        place_of(alice, &id);
        assert!(alice.ask(json!({"do": "retract", "message": id})).is("reply"));
    }
    assert!(alice.ask(json!({"do": "remove", "name": "eve"})).is("reply"));
    let mut said = Vec::new();
    for (version, text) in [(&*V0_1_1.node(), "back"), (program::node(), "forward")] {
        let alice = mesh.restart("alice", version);
        said.push(text);
        assert!(is_refused(&void, alice) && is_refused(&eve, alice) && !is_refused(&link, alice));
        let password = alice.say("hunter3");
        place_of(alice, &say(&dora.at(alice), text));
        assert!(alice.ask(json!({"do": "retract", "message": password})).is("reply"));
        assert_eq!(texts(alice), said);
        assert_eq!(alice.ask(json!({"do": "msg", "to": "bob", "text": text, "keep": true}))["state"], "waiting");
    }
    assert_eq!(link.at(mesh.peer("alice")).act(r#"{"do":"join","name":"bob"}"#)["code"], "name_in_use");
    let bob = mesh.start(mesh.command_line("bob"));
    for text in said {
        bob.wait(text, |event| event.is("private") && event["text"] == text);
    }
}
