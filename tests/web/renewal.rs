//! `person renew` and `person confirm`: an account outlives its link.

#![cfg(test)]

use std::fs;

use mesh_tests::http::{Hook, Visitor};
use mesh_tests::places::{eventually, place_of};
use mesh_tests::{Cluster, Outcome, Peer, program};
use serde_json::{Value, json};

use crate::accounts::is_refused;
use crate::crew::{account, assert_refused, done, durable_mesh, guest_url, open_device, output_at};
use crate::paging::{pagers, pages, until_paged};
use crate::records::{keep, texts};

#[test]
fn a_renewed_account_is_the_same_person_and_its_old_link_says_why_it_has_ended() {
    let mesh = pagers(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let old = account(alice, "ana");
    let [first, second] =
        ["first", "second"].map(|text| done(&old, &json!({"do": "say", "text": text}))["message"].clone());
    assert_eq!(old.request("PUT /files?name=notes", &[], "notes").status, 200);
    keep(&old, "bob", "in private");
    let (mut bystander, _) = open_device(&account(bob, "ben"));
    output_at(&mesh, "bob", "person renew ana --moderator", 0);
    bystander.until("the renewal", |event| event["successors"].as_object().is_some_and(|all| all.len() == 1));
    let ana = renew(bob, "Ana");
    assert_eq!(link_state(&old), Some("replaced".into()));
    assert_eq!(done(&ana, &json!({"do": "whoami"}))["moderator"], true);
    output_at(&mesh, "alice", "person renew ana --no-moderator", 0);
    let ana = renew(alice, "ana");
    assert_eq!(done(&ana, &json!({"do": "whoami"}))["moderator"], false);

    assert_eq!(texts(&open_device(&ana).1, "private_sent"), ["in private"]);
    done(&ana, &json!({"do": "retract", "message": second}));
    assert!(bob.ask(json!({"do": "say", "text": "a reply", "reply_to": first})).is("reply"));
    done(&ana, &json!({"do": "edit", "message": first, "text": "corrected"}));
    until_paged(&mesh, &["a reply".into()]);

    let former_id = alice.hears("first").text("from_id");
    assert_eq!(alice.ask(json!({"do": "remove", "name": former_id, "files": true}))["files"], 1);
    assert!(is_refused(&ana, alice));
    assert_eq!([&old, &ana].map(link_state), [None, None]);
}

#[test]
fn a_lapsed_account_is_paged_without_the_text_and_a_confirmation_revives_only_the_named() {
    let mesh = pagers(&["alice"]);
    let alice = mesh.peer("alice");
    let [ana, ben, cy] = ["ana", "ben", "cy"].map(|name| account(alice, name));
    keep(&Visitor::owner(alice), "cy", "before");
    output_at(&mesh, "alice", "web new", 0);
    assert_eq!(link_state(&ana), Some("lapsed".into()));
    assert_eq!(Hook::create(alice, "prom").post(alice, "@ana the password is hunter2").status, 200);
    let page = || pages(&mesh).into_iter().find(|page| page["person"] == "ana");
    eventually("she is paged", || page().is_some());
    let page = page().unwrap().to_string();
    assert!(page.contains("link has ended") && !page.contains("hunter2"), "{page}");

    assert_eq!(output_at(&mesh, "alice", "person confirm cy ana", 0), "the links of ana, cy work");
    assert_eq!([&ana, &ben, &cy].map(|person| is_refused(person, alice)), [false, true, false]);
    assert_eq!(texts(&open_device(&cy).1, "private"), ["before"]);
}

#[test]
fn only_members_confirm_or_renew_and_only_accounts_that_exist() {
    let mesh = durable_mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let moderator =
        Visitor::with_link(&alice.ask(json!({"do": "person", "add": "ana", "moderator": true})).text("url"));
    let guest = guest_url(alice).join("dora");
    account(alice, "eli");
    output_at(&mesh, "alice", "person remove eli", 0);
    for action in ["confirm", "renew"] {
        for visitor in [&moderator, &guest] {
            assert_refused(visitor, &json!({"do": "person", action: "ana"}), "bad_command", "only members");
        }
        for name in ["nobody", "eli", "dora", "alice"] {
            assert_refused(
                &Visitor::owner(alice),
                &json!({"do": "person", action: name}),
                "unknown_member",
                "no account",
            );
        }
    }
    for line in ["confirm", "confirm ana --all", "renew", "renew ana dora", "remove ana dora", "list --all"] {
        output_at(&mesh, "alice", &format!("person {line}"), 2);
    }
    assert!(!is_refused(&moderator, alice));
}

#[test]
fn an_account_from_a_backup_is_renewed_but_never_confirmed() {
    let mut mesh = durable_mesh(&["alice"]);
    let ana = account(mesh.peer("alice"), "ana");
    place_of(mesh.peer("alice"), &mesh.peer("alice").say("hello"));
    restore_alice(&mut mesh);
    output_at(&mesh, "alice", "web new", 0);
    mesh.peer("alice").leave();
    mesh.join("alice");

    for line in ["person confirm ana", "person confirm --all", "doctor"] {
        assert!(output_at(&mesh, "alice", line, 1).contains("person renew"), "{line}");
    }
    let alice = mesh.peer("alice");
    assert!(!is_refused(&renew(alice, "ana"), alice) && is_refused(&ana, alice));
}

#[test]
fn a_guest_who_wrote_before_a_restore_gets_private_messages_only_once_renewed() {
    let mut mesh = durable_mesh(&["alice"]);
    let alice = mesh.peer("alice");
    for author in [account(alice, "ana"), account(alice, "ben"), guest_url(alice).join("cy")] {
        let said = done(&author, &json!({"do": "say", "text": "hello"}));
        place_of(alice, said["message"].as_str().unwrap());
    }
    restore_alice(&mut mesh);
    output_at(&mesh, "alice", "person remove ben", 0);

    for (name, reason) in [("ana", "person renew ana"), ("ben", "left for good"), ("cy", "from a namesake")] {
        assert!(output_at(&mesh, "alice", &format!("msg --keep {name} early"), 1).contains(reason), "{name}");
    }
    let ana = renew(mesh.peer("alice"), "ana");
    let (mut stream, _) = open_device(&ana);
    output_at(&mesh, "alice", "msg --keep ana welcome", 0);
    assert_eq!(stream.until("the message", |event| event["event"] == "private").1["text"], "welcome");
}

#[test]
fn no_private_message_waits_for_a_member_that_only_a_backup_knows() {
    let mut mesh = durable_mesh(&["alice", "bob"]);
    place_of(mesh.peer("alice"), &mesh.peer("bob").say("hello"));
    mesh.peer("bob").leave();
    restore_alice(&mut mesh);
    output_at(&mesh, "alice", "msg --keep bob early", 1);

    // The restored group keeps Bob's old data directory out.
    fs::rename(mesh.path("bob"), mesh.path("bob.old")).unwrap();
    mesh.join("bob");
    mesh.peer("alice").meets("bob");
    mesh.peer("bob").leave();
    output_at(&mesh, "alice", "msg --keep bob welcome", 0);
    assert_eq!(mesh.join("bob").wait("the message", |event| event.is("private"))["text"], "welcome");
}

#[test]
fn a_moderator_keeps_a_removed_guest_out_who_is_then_not_listed_as_away() {
    let mesh = durable_mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let tutor = Visitor::with_link(&alice.ask(json!({"do": "person", "add": "tutor", "moderator": true})).text("url"));
    let url = guest_url(alice);
    let max = url.join("max");
    assert_refused(&url, &json!({"do": "join", "name": "All"}), "bad_name", "means everyone");
    assert_refused(&max, &json!({"do": "nick", "name": "here"}), "name_in_use", "");
    assert_refused(&max, &json!({"do": "web", "close": true}), "bad_command", "only members");

    let (mut stream, _) = open_device(&tutor);
    assert!(!done(&tutor, &json!({"do": "remove", "name": "max"})).to_string().contains("web new"));
    done(&tutor, &json!({"do": "web", "close": true}));
    eventually("the URL is closed", || is_refused(&url, alice));
    stream.until("max leaves", |event| event["event"] == "left");
    assert_eq!(stream.until("the absent", |event: &Value| event["event"] == "away").1["away"], json!([]));
}

fn restore_alice(mesh: &mut Cluster) {
    output_at(mesh, "alice", "backup copy.db", 0);
    mesh.peer("alice").leave();
    fs::remove_dir_all(mesh.path("alice")).unwrap();
    let mut restore = program::command(["restore"]);
    restore.arg(mesh.path("copy.db")).arg("--data-dir").arg(mesh.path("alice"));
    assert_eq!(Outcome::of("restore", &mut restore).code, 0);
    mesh.join("alice");
}

fn renew(peer: &Peer, name: &str) -> Visitor {
    Visitor::with_link(&peer.ask(json!({"do": "person", "renew": name})).text("url"))
}

/// Returns what the refusal of a link says about it.
fn link_state(visitor: &Visitor) -> Option<String> {
    let answer = visitor.get("/files/none");
    assert_eq!(answer.status, 401);
    answer.head.lines().find_map(|line| line.strip_prefix("folkmoot-link: ")).map(str::to_owned)
}
