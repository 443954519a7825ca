//! What `ack` takes when it is given no message, and what it says. The tests of `member::board` have all the rules.

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, until_confirmed};
use serde_json::json;

use super::calls::{account, pages};
use super::done;
use super::open_alerts::{COMMAND, alone, id_of, post, post_group, until_listed};
use crate::chat::hosting::start_host;

#[test]
fn it_takes_ones_own_alerts_and_never_goes_on_to_a_colleagues() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    let [disk, mail, _] =
        ["[FIRING] Disk\n@alice", "[FIRING] Mail\n@alice", "[FIRING] Power\n@ana"].map(|text| post(alice, &hook, text));
    let notice = post(alice, &hook, "Done\n@alice");
    for target in [&mail, &disk, &notice, &notice] {
        assert_eq!(done(alice, json!({"do": "ack"}))["target"], *target);
    }
    until_listed(alice, &["open Power", "taken Done", "taken Mail", "taken Disk"]);
}

#[test]
fn a_retry_takes_nothing_older_and_only_people_are_told_what_is_left() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    post(alice, &hook, "[FIRING] Database");
    post(alice, &hook, "[FIRING] Certificate");
    for _ in 0..2 {
        assert_eq!(mesh.output("alice", &["ack"]).trim_end(), "you have taken: Certificate");
    }
    let on_page = account(alice, "ana").act(r#"{"do":"type","line":"/ack"}"#);
    let database = id_of(alice, "Database");
    let left = format!("still untaken: {} Database", database.get(..8).unwrap());
    assert_eq!(on_page["shown"], format!("you have taken: Certificate\n{left}\nto take one, use `/alerts take ID`"));
    until_listed(alice, &["open Database", "taken Certificate"]);
}

#[test]
fn a_second_one_leaves_an_alert_that_mentions_nobody_and_names_it() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    post(alice, &hook, "[FIRING] Disk\n@alice");
    done(alice, json!({"do": "ack"}));
    post(alice, &hook, "[FIRING] Payments");
    assert_eq!(done(alice, json!({"do": "ack"}))["untaken"], json!([id_of(alice, "Payments")]));
    until_listed(alice, &["open Payments", "taken Disk"]);
}

#[test]
fn one_of_the_alerts_that_it_has_taken_can_be_given_back() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    post_group(alice, &hook, &[("Disk", "@alice"), ("Mail", "@alice")]);
    done(alice, json!({"do": "ack"}));
    let mail = id_of(alice, "Mail");
    assert_eq!(mesh.output("alice", &["alerts", "give-back", &mail]).trim_end(), "you have given back: Mail");
    until_listed(alice, &["open Mail", "taken Disk"]);
    let refusal = alice.ask(json!({"do": "alerts", "give_back": mail}));
    assert!(refusal.text("message").starts_with("you have not taken"), "{refusal:?}");
}

#[test]
fn a_late_answer_takes_nothing_and_names_the_open_alerts() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    for text in ["[FIRING] Web\n@alice", "[RESOLVED] Web", "[FIRING] Database\n@cy"] {
        post(alice, &hook, text);
    }
    let refusal = alice.ask(json!({"do": "ack"}));
    assert_eq!(refusal["code"], "unknown_message");
    let database = id_of(alice, "Database");
    for part in ["has ended (Web)", "alerts take", &format!("{} Database", database.get(..8).unwrap())] {
        assert!(refusal.text("message").contains(part), "{refusal:?}");
    }
    until_listed(alice, &["open Database"]);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn the_fallback_takes_what_has_paged_them_even_through_a_member_that_pages_nobody() {
    let (mut mesh, hook) = alone(&[("--notify-person", COMMAND), ("--notify-fallback", "ana")]);
    start_host(&mut mesh, "bob", &[]);
    mesh.all_linked();
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let token = done(alice, json!({"do": "person", "add": "ana"})).text("token");
    // Nobody has this name, so the fallback gets the first page.
    post_group(alice, &hook, &[("Disk", "@leaver look")]);
    eventually("ana is paged", || !pages(&mesh, "ana").is_empty());
    // The pager reports the page to bob once its command has ended, and no event says when that is.
    assert_eq!(done(alice, json!({"do": "person", "test": "ana"}))["paged"], "ana");
    post_group(alice, &hook, &[("Disk", "@leaver look"), ("Mail", "@bob look")]);
    until_confirmed(&mesh, &post(alice, &hook, "[FIRING] Power\n@bob look"));

    let ana = Visitor::with_link(&format!("http://localhost:{}/#{token}", Visitor::owner(bob).port()));
    eventually("bob knows ana", || ana.get("/files/none").status != 401);
    assert_eq!(ana.act(r#"{"do":"ack"}"#)["headline"], "Disk");
    until_listed(alice, &["open Power", "open Mail", "taken Disk"]);
}
