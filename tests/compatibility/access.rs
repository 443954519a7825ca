//! Revocations, takedowns and the ownership of names beside a member of 0.1.1, which knows only their released forms.

use std::path::{Path, PathBuf};

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, eventually_within, history, place_of, until_voters};
use mesh_tests::{Cluster, Launch, PATIENCE, Peer, program};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::release::V0_1_1;
use crate::visiting::{file_of, say, upload};

/// Members with pages and data directories. The one called `old` runs the release, and leads.
pub(crate) struct Mixed {
    pub(crate) mesh: Cluster,
    home: TempDir,
}

impl Mixed {
    pub(crate) fn of(names: &[&str]) -> Self {
        let mut mixed = Self { mesh: Cluster::empty(), home: tempfile::tempdir().unwrap() };
        names.iter().for_each(|name| _ = mixed.mesh.start(mixed.launch(name)).ready());
        until_voters(&mixed.mesh, names.len() as u64);
        mixed.mesh.all_linked();
        mixed
    }

    pub(crate) fn launch(&self, name: &str) -> Launch {
        let launch = self.mesh.through_first(name).with("--web", 0).with("--data-dir", self.path(name).display());
        if name == "old" { launch.using(&V0_1_1.node()).with("--priority", 9) } else { launch }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    pub(crate) fn restart(&mut self, name: &str, version: &Path) -> &Peer {
        self.mesh.peer(name).leave();
        self.mesh.start(self.launch(name).using(version))
    }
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
    let mixed = Mixed::of(&["old", "alice"]);
    let (mesh, mut earlier) = (&mixed.mesh, Vec::new());
    for (round, revoker) in ["alice", "old", "alice"].into_iter().enumerate() {
        let link = renew(mesh.peer(revoker));
        for peer in mesh.live() {
            eventually("earlier links and guests are void", || earlier.iter().all(|it| is_refused(it, peer)));
        }
        for host in mesh.live() {
            earlier.push(take_part(mesh, &link, host, &format!("guest-{round}-of-{}", host.name())));
        }
        earlier.push(link);
    }
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn concurrent_new_urls_void_each_other_at_the_release_too() {
    let mut mixed = Mixed::of(&["old", "alice"]);
    let first = renew(mixed.mesh.peer("alice"));
    let dora = take_part(&mixed.mesh, &first, mixed.mesh.peer("old"), "dora");
    let mesh = &mut mixed.mesh;
    // Bob is apart until carol brings both sides together.
    let second = renew(mesh.start(mesh.launch("bob").with("--web", 0)));
    mesh.start(mesh.through_first("carol").leader(mesh.peer("bob").address()).with("--web", 0)).ready();
    mesh.agree_within(3 * PATIENCE);
    let (old, alice) = (mesh.peer("old"), mesh.peer("alice"));
    let are_void = || mesh.live().iter().all(|peer| [&first, &second, &dora].iter().all(|it| is_refused(it, peer)));
    eventually_within(3 * PATIENCE, "both URLs and the guest are void", are_void);
    eventually("there is a fresh URL", || alice.ask(json!({"do": "web"})).is("reply"));
    take_part(mesh, &Visitor::with_link(&alice.ask(json!({"do": "web"})).text("link")), old, "emil");
    assert!(are_void());
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn a_takedown_and_a_removal_hide_messages_and_delete_files_at_the_release() {
    let mixed = Mixed::of(&["old", "alice"]);
    let (old, alice) = (mixed.mesh.peer("old"), mixed.mesh.peer("alice"));
    for host in [old, alice] {
        let name = format!("guest-of-{}", host.name());
        let guest = Visitor::owner(host).user(&name);
        let insult = say(&guest, "an insult");
        let sent = ["first", "second"].map(|file| upload(&guest, "name=photo", &format!("{file} of {name}")));
        let copies = sent.each_ref().map(|sent| mixed.path("old").join("files").join(file_of(sent)));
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
    let mut mixed = Mixed::of(&["old", "gamma"]);
    let id = mixed.mesh.peer("gamma").id();
    mixed.mesh.peer("gamma").leave();
    mixed.mesh.agree();
    let guest = Visitor::owner(mixed.mesh.peer("old")).user("gamma");
    let gamma = mixed.mesh.start(mixed.launch("gamma"));
    gamma.process().complaint("about its name", |line| line.contains("waits until they leave"));
    assert_eq!(gamma.count(|event| event.is("ready")), 0);
    guest.act(r#"{"do":"leave"}"#);
    assert_eq!((gamma.ready().text("name"), gamma.id()), ("gamma".into(), id));
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn a_data_directory_goes_back_to_the_release_and_forward_again_with_its_retractions_and_people() {
    let mut mixed = Mixed::of(&["alice", "bob"]);
    mixed.mesh.peer("bob").leave();
    let alice = mixed.mesh.peer("alice");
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
        let alice = mixed.restart("alice", version);
        said.push(text);
        assert!(is_refused(&void, alice) && is_refused(&eve, alice) && !is_refused(&link, alice));
        let password = alice.say("hunter3");
        place_of(alice, &say(&dora.at(alice), text));
        assert!(alice.ask(json!({"do": "retract", "message": password})).is("reply"));
        assert_eq!(texts(alice), said);
        assert_eq!(alice.ask(json!({"do": "msg", "to": "bob", "text": text, "keep": true}))["state"], "waiting");
    }
    assert_eq!(link.at(mixed.mesh.peer("alice")).act(r#"{"do":"join","name":"bob"}"#)["code"], "name_in_use");
    let bob = mixed.mesh.start(mixed.launch("bob"));
    for text in said {
        bob.wait(text, |event| event.is("private") && event["text"] == text);
    }
}
