//! What reactions and edits mean to `--notify` and `--notify-person`.

use std::fs;

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, until_confirmed};
use mesh_tests::{Cluster, Peer};
use serde_json::{Value, json};

use super::{done, edit, react, say_in, start_with_rooms};
use crate::chat::hosting::host_launch;
use crate::chat::visiting::say;

/// Appends the call to a file for its recipient. It fails for a text with `stuck`.
const COMMAND: &str = r#"grep -v stuck >>"$FOLDER/${FOLKMOOT_PERSON:-$FOLKMOOT_NAME}.pages""#;

#[test]
fn a_member_is_paged_once_for_an_edited_call_and_never_for_a_reaction() {
    let mut mesh = start_with_rooms(&["alice", "carol"], &["db"]);
    let own = start_pager(&mut mesh, "--notify").say("I am on call");
    until_confirmed(&mesh, &own);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    react(alice, &own, "👍");
    let paged = say_in(alice, "db", "@bob paged");
    until_paged(&mesh, "bob", "[#db] @bob paged");
    edit(alice, &paged, "@bob paged, and corrected");
    edit(alice, &paged, "@bob paged, and corrected again");
    edit(alice, &alice.say("somebody look"), "@bob added");
    let unpaged = alice.say("@bob stuck");
    bob.process().complaint("the failure", |line| line.contains("--notify command has failed"));
    let last = edit(alice, &unpaged, "@bob not yet paged");
    let mut wanted = vec!["@bob added", "@bob not yet paged", "[#db] @bob paged"];
    assert_pages(&mesh, "bob", &wanted);

    eventually("the page is recorded", || {
        let record = serde_json::from_slice::<Value>(&fs::read(mesh.path("bob/calls")).unwrap_or_default());
        record.is_ok_and(|record| record["calls"][&last]["is_settled"] == true)
    });
    mesh.leave("bob");
    edit(alice, &paged, "@bob paged, and corrected in his absence");
    until_confirmed(&mesh, &alice.say("@bob missed"));
    start_pager(&mut mesh, "--notify");
    wanted.push("@bob missed");
    assert_pages(&mesh, "bob", &wanted);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn an_account_is_paged_once_for_an_edited_call_and_never_for_a_reaction() {
    let mut mesh = start_with_rooms(&["alice"], &["db"]);
    let ready = start_pager(&mut mesh, "--notify-person").say("ready");
    until_confirmed(&mesh, &ready);
    let alice = mesh.peer("alice");
    let [ana, _] = ["ana", "ben"].map(|name| account(alice, name));
    let _stream = ana.follow_as_device();
    assert_eq!(ana.act(r##"{"do":"mute","conversation":"#db","muted":true}"##)["event"], "reply");
    react(alice, &say(&ana, "I am on call"), "👍");
    let read = alice.say("@ana read");
    assert_eq!(ana.act(&json!({"do": "read", "messages": [read]}).to_string())["event"], "reply");
    edit(alice, &read, "@ana read, and corrected");
    edit(alice, &alice.say("@ana stuck"), "@ben instead");
    let call = edit(alice, &say_in(alice, "db", "@ana stuck"), "@ana not yet paged");
    until_paged(&mesh, "ana", "[#db] @ana not yet paged");

    // Each person's pages keep their order, so a repeat would come before this one.
    edit(alice, &call, "@ana paged, and @ben added");
    alice.say("@all the end");
    assert_pages(&mesh, "ana", &["[#db] @ana not yet paged", "@all the end"]);
    assert_pages(&mesh, "ben", &["@ben instead", "[#db] @ana paged, and @ben added", "@all the end"]);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_restarted_member_pages_a_call_behind_300_reactions() {
    assert_reactions_bury_no_call("--notify", "bob");
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_restarted_pager_of_accounts_pages_a_call_behind_300_reactions() {
    assert_reactions_bury_no_call("--notify-person", "ana");
}

fn assert_reactions_bury_no_call(option: &str, person: &str) {
    let mut mesh = start_with_rooms(&["alice", "carol"], &["db"]);
    account(mesh.peer("alice"), "ana");
    let own = start_pager(&mut mesh, option).say("I am on call");
    until_confirmed(&mesh, &own);
    mesh.leave("bob");
    let alice = mesh.peer("alice");
    let call = say_in(alice, "db", &format!("@{person} buried"));
    let reactions: Vec<_> = [&own, &call].iter().cycle().take(300).map(|target| react(alice, target, "👍")).collect();
    until_confirmed(&mesh, &reactions[299]);
    start_pager(&mut mesh, option);
    assert_pages(&mesh, person, &[&format!("[#db] @{person} buried")]);
    let findings = done(mesh.peer("bob"), json!({"do": "doctor"}))["findings"].to_string();
    assert!(!findings.contains("missed calls"), "{findings}");
}

fn start_pager<'a>(mesh: &'a mut Cluster, option: &str) -> &'a Peer {
    mesh.start(host_launch(mesh, "bob").with(option, COMMAND).env("FOLDER", mesh.home().dir().display()))
}

pub(super) fn account(peer: &Peer, name: &str) -> Visitor {
    Visitor::with_link(&done(peer, json!({"do": "person", "add": name})).text("url"))
}

/// Returns the events that the command has got for a person.
pub(super) fn pages(mesh: &Cluster, person: &str) -> Vec<Value> {
    let written = fs::read_to_string(mesh.path(&format!("{person}.pages"))).unwrap_or_default();
    let whole = written.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    whole.map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn until_paged(mesh: &Cluster, person: &str, text: &str) {
    let is_paged = || pages(mesh, person).iter().any(|page| page["text"] == text);
    eventually(&format!("{person} is paged for {text:?}"), is_paged);
}

/// Waits for these pages, and fails if there are any others.
#[track_caller]
fn assert_pages(mesh: &Cluster, person: &str, wanted: &[&str]) {
    for text in wanted {
        until_paged(mesh, person, text);
    }
    let pages = pages(mesh, person);
    assert_eq!(pages.len(), wanted.len(), "{person}: {pages:?}");
}
