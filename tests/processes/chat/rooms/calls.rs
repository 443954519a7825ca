//! What reactions and edits mean to `--notify` and `--notify-person`.

use std::fs;

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, eventually_within};
use mesh_tests::{PATIENCE, Peer};
use serde_json::{Value, json};

use super::{Crew, done, edit, react, say_in};
use crate::chat::visiting::say;

/// Appends the call to a file for its recipient. It fails for a text with `stuck`.
const COMMAND: &str = r#"grep -v stuck >>"$FOLDER/${FOLKMOOT_PERSON:-$FOLKMOOT_NAME}.pages""#;

#[test]
fn a_member_is_paged_once_for_an_edited_call_and_never_for_a_reaction() {
    let mut crew = Crew::with_rooms(&["alice", "carol"], &["db"]);
    let own = start_pager(&mut crew, "--notify").say("I am on call");
    crew.confirm(&own);
    let [alice, bob] = ["alice", "bob"].map(|name| crew.mesh.peer(name));
    react(alice, &own, "👍");
    let paged = say_in(alice, "db", "@bob paged");
    until_paged(&crew, "bob", "[#db] @bob paged");
    edit(alice, &paged, "@bob paged, and corrected");
    edit(alice, &paged, "@bob paged, and corrected again");
    edit(alice, &alice.say("somebody look"), "@bob added");
    let unpaged = alice.say("@bob stuck");
    bob.process().complaint("the failure", |line| line.contains("--notify command has failed"));
    let last = edit(alice, &unpaged, "@bob not yet paged");
    let mut wanted = vec!["@bob added", "@bob not yet paged", "[#db] @bob paged"];
    assert_pages(&crew, "bob", &wanted);

    eventually("the page is recorded", || {
        let record = serde_json::from_slice::<Value>(&fs::read(crew.path("bob/calls")).unwrap_or_default());
        record.is_ok_and(|record| record["calls"][&last]["is_settled"] == true)
    });
    crew.leave("bob");
    edit(alice, &paged, "@bob paged, and corrected in his absence");
    crew.confirm(&alice.say("@bob missed"));
    start_pager(&mut crew, "--notify");
    wanted.push("@bob missed");
    assert_pages(&crew, "bob", &wanted);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn an_account_is_paged_once_for_an_edited_call_and_never_for_a_reaction() {
    let mut crew = Crew::with_rooms(&["alice"], &["db"]);
    let ready = start_pager(&mut crew, "--notify-person").say("ready");
    crew.confirm(&ready);
    let alice = crew.mesh.peer("alice");
    let [ana, _] = ["ana", "ben"].map(|name| account(alice, name));
    let _stream = ana.follow_as_device();
    assert_eq!(ana.act(r##"{"do":"mute","conversation":"#db","muted":true}"##)["event"], "reply");
    react(alice, &say(&ana, "I am on call"), "👍");
    let read = alice.say("@ana read");
    assert_eq!(ana.act(&json!({"do": "read", "messages": [read]}).to_string())["event"], "reply");
    edit(alice, &read, "@ana read, and corrected");
    edit(alice, &alice.say("@ana stuck"), "@ben instead");
    let call = edit(alice, &say_in(alice, "db", "@ana stuck"), "@ana not yet paged");
    until_paged(&crew, "ana", "[#db] @ana not yet paged");

    // Each person's pages keep their order, so a repeat would come before this one.
    edit(alice, &call, "@ana paged, and @ben added");
    alice.say("@all the end");
    assert_pages(&crew, "ana", &["[#db] @ana not yet paged", "@all the end"]);
    assert_pages(&crew, "ben", &["@ben instead", "[#db] @ana paged, and @ben added", "@all the end"]);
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
    let mut crew = Crew::with_rooms(&["alice", "carol"], &["db"]);
    account(crew.mesh.peer("alice"), "ana");
    let own = start_pager(&mut crew, option).say("I am on call");
    crew.confirm(&own);
    crew.leave("bob");
    let alice = crew.mesh.peer("alice");
    let call = say_in(alice, "db", &format!("@{person} buried"));
    let reactions: Vec<_> = [&own, &call].iter().cycle().take(300).map(|target| react(alice, target, "👍")).collect();
    crew.confirm(&reactions[299]);
    start_pager(&mut crew, option);
    assert_pages(&crew, person, &[&format!("[#db] @{person} buried")]);
    let findings = done(crew.mesh.peer("bob"), json!({"do": "doctor"}))["findings"].to_string();
    assert!(!findings.contains("missed calls"), "{findings}");
}

fn start_pager<'a>(crew: &'a mut Crew, option: &str) -> &'a Peer {
    crew.mesh.start(crew.host("bob").with(option, COMMAND).env("FOLDER", crew.home.path().display()))
}

pub(super) fn account(peer: &Peer, name: &str) -> Visitor {
    Visitor::with_link(&done(peer, json!({"do": "person", "add": name})).text("url"))
}

/// Returns the events that the command has got for a person.
pub(super) fn pages(crew: &Crew, person: &str) -> Vec<Value> {
    let written = fs::read_to_string(crew.path(&format!("{person}.pages"))).unwrap_or_default();
    let whole = written.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    whole.map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn until_paged(crew: &Crew, person: &str, text: &str) {
    let is_paged = || pages(crew, person).iter().any(|page| page["text"] == text);
    eventually_within(3 * PATIENCE, &format!("{person} is paged for {text:?}"), is_paged);
}

/// Waits for these pages, and fails if there are any others.
#[track_caller]
fn assert_pages(crew: &Crew, person: &str, wanted: &[&str]) {
    for text in wanted {
        until_paged(crew, person, text);
    }
    let pages = pages(crew, person);
    assert_eq!(pages.len(), wanted.len(), "{person}: {pages:?}");
}
