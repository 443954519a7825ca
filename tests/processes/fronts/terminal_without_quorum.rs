//! Handles, missed calls and warnings in real terminals, while messages cannot be confirmed.

#![cfg(test)]

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::path::Path;

use folkmoot::internal::MessageHandle;
use folkmoot::runtime::block_on;
use folkmoot::{Config, MessageId, Node};
use mesh_tests::places::{eventually, place_of, until_voters};
use mesh_tests::{Cluster, Control, Launch, Outcome, Peer, program};
use rexpect::session::PtySession;
use serde_json::json;

use super::attending::{expect, leave, open};
use super::terminal::{session, terminal};

const NAMES: [&str; 5] = ["Alice", "Bob", "Carol", "Dave", "Erin"];

/// Matches an index or a handle.
const REFERENCE: &str = r"(#\d+|%[a-z]{6})";

#[test]
fn the_whole_chat_works_after_three_of_five_members_die() {
    survivors_search_reply_react_and_edit(3);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn the_whole_chat_works_after_any_other_number_of_five_members_die() {
    // Linux gives each terminal as much processor time as all other tests together, so these groups take turns.
    for deaths in [1, 2, 4] {
        survivors_search_reply_react_and_edit(deaths);
    }
}

#[test]
fn a_handle_works_everywhere_and_outlasts_a_restart_and_the_confirmation() {
    let home = tempfile::tempdir().unwrap();
    let mut mesh = without_carol(home.path());
    let socket = home.path().join("bob.sock");
    let launch = with_disk(&mesh, "Bob", home.path()).with("--control", socket.display());
    let shell = |arguments: &[&str]| {
        let mut command = program::command(arguments);
        command.arg("--control").arg(&socket);
        command
    };
    let alice = mesh.peer("Alice");
    let mut bob = open(&launch);
    let question = alice.say("who has the key");
    let theirs = shown(&mut bob, "who has the key");
    bob.send_line(&format!("/reply {}\tI have it", &theirs[..4])).unwrap();
    let own = shown(&mut bob, "I have it");
    assert_eq!(alice.hears("I have it")["reply_to"], question);
    for (line, answer) in [
        (format!("/ack {theirs}"), "Bob took Alice: who has"),
        (format!("/unreact {theirs} ack"), "Bob gave back Alice: who has"),
        (format!("/show {own}"), "  [Bob] I have it"),
        ("/retract %bbbbbb".into(), "there is no message %bbbbbb"),
        (format!("/retract {}", &own[..6]), "is no message: give"),
    ] {
        bob.send_line(&line).unwrap();
        expect(&mut bob, &[answer]);
    }
    expect(&mut session(shell(&["history"])), &[&theirs, &own]);
    let piped = Outcome::of("history", &mut shell(&["history"])).stdout.concat();
    assert!(piped.contains('·') && !piped.contains('%'), "{piped}");
    leave(bob);

    let mut bob = terminal(&launch);
    assert_eq!(shown(&mut bob, "I have it"), own);
    bob.send_line(&format!("/edit {own} I lost it")).unwrap();
    let correction = alice.hears("I lost it").text("id");
    mesh.start(with_disk(&mesh, "Carol", home.path()));
    until_numbered(&mut bob, "I lost it");
    leave(bob);

    let mut bob = open(&launch);
    assert_eq!(Outcome::of("retract", &mut shell(&["retract", &own])).code, 0);
    mesh.peer("Alice").wait("the retraction", |event| event.is("retracted") && event["id"] == correction);
    bob.send_line(&format!("/reply {own} where")).unwrap();
    expect(&mut bob, &[&format!("the message {own} was retracted")]);
}

#[test]
fn an_ambiguous_handle_changes_nothing_and_names_both_messages() {
    let home = tempfile::tempdir().unwrap();
    let mut mesh = Cluster::empty();
    mesh.join("Carol");
    let [older, newer] = write_twins(&mesh, home.path());
    let index = place_of(mesh.peer("Carol"), &older.to_string());

    let alice = mesh.start(with_disk(&mesh, "Alice", home.path()));
    let refusal = alice.ask(json!({"do": "retract", "message": MessageHandle::of(newer).to_string()}));
    let choices = format!("type {index} (Alice: line {}), or {newer} (Alice: the twin)", older.number);
    assert!(refusal.is("error") && refusal.text("message").ends_with(&choices), "{refusal:?}");
    for (choice, id) in [(index.to_string(), older), (newer.to_string(), newer)] {
        assert_eq!(alice.ask(json!({"do": "ack", "message": choice}))["target"], id.to_string());
    }
}

#[test]
fn a_start_shows_the_latest_unconfirmed_messages_and_leads_to_the_rest() {
    let home = tempfile::tempdir().unwrap();
    let mut mesh = without_carol(home.path());
    let launch = with_disk(&mesh, "Bob", home.path());
    say_all(mesh.peer("Alice"), 0..150);
    // The first start gets them from Alice. The second has them on its own disk, and they are no longer new.
    for (shown, notice) in [(100, "**50 earlier messages are not shown: /history"), (5, "chat works")] {
        let mut bob = terminal(&launch);
        let screen = bob.exp_string(notice).unwrap();
        assert_eq!(screen.matches("] line ").count(), shown, "{screen}");
        assert!(screen.contains("] line 149"), "{screen}");
        bob.send_line("/history 150").unwrap();
        expect(&mut bob, &["] line 0", "] line 149"]);
        leave(bob);
    }
    mesh.start(launch).hears("line 0");
}

#[test]
fn an_unconfirmed_call_is_listed_and_paged_once() {
    let home = tempfile::tempdir().unwrap();
    let mut mesh = without_carol(home.path());
    let pages = home.path().join("pages");
    let launch =
        with_disk(&mesh, "Bob", home.path()).with("--notify", r#"cat >>"$PAGES""#).env("PAGES", pages.display());
    let paged = |call: &str| fs::read_to_string(&pages).unwrap_or_default().matches(call).count();
    let calls = ["@bob first", "@bob second", "@bob third"];
    for (round, call) in (0..).zip(calls) {
        let id = mesh.peer("Alice").say(call);
        let mut reference = MessageHandle::of(id.parse().unwrap()).to_string();
        if call == "@bob third" {
            mesh.start(with_disk(&mesh, "Carol", home.path()));
            reference = format!("#{}", place_of(mesh.peer("Alice"), &id));
        }
        say_all(mesh.peer("Alice"), 110 * round..110 * (round + 1));
        let mut bob = terminal(&launch);
        expect(&mut bob, &["missed 1 call:", &reference, call]);
        eventually("the call is paged", || paged(call) > 0);
        leave(bob);
    }
    assert_eq!(calls.map(paged), [1, 1, 1]);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_filling_pool_warns_once_and_a_full_one_says_what_to_do() {
    let home = tempfile::tempdir().unwrap();
    let mesh = without_carol(home.path());
    let socket = home.path().join("bob.sock");
    let mut bob = open(&mesh.through_first("Bob").with("--control", socket.display()));
    let mut control = Control::connect(&socket).unwrap();
    let warning = "80 % of the room for unconfirmed";
    assert!(!control.ask(&json!({"do": "doctor"})).unwrap().to_string().contains(warning));
    // Long messages reach the limit on bytes after about seventy.
    let say = json!({"do": "say", "text": format!("long{}", " ".repeat(60_000))});
    let refusal = (0..100).map(|_| control.ask(&say).unwrap()).find(|answer| answer["event"] == "error").unwrap();
    assert_eq!(refusal["code"], "backlog_full");
    let diagnosis = control.ask(&json!({"do": "doctor"})).unwrap();
    for (answer, advice) in [(refusal, "the advice of `doctor`"), (diagnosis, "`folkmoot takeover`")] {
        let answer = answer.to_string();
        assert!(answer.contains("room for unconfirmed") && answer.contains(advice), "{answer}");
    }
    let screen = bob.exp_string(warning).unwrap() + &leave(bob);
    assert!(!screen.contains(warning) && !screen.contains("not confirmed yet"), "{screen}");
}

fn survivors_search_reply_react_and_edit(killed: usize) {
    let (victims, names) = NAMES.split_at(killed);
    let mesh = Cluster::from_recipe(Cluster::apart, victims);
    let mut survivors: Vec<_> = names.iter().map(|name| terminal(&mesh.through_first(name))).collect();
    survivors.iter_mut().for_each(|survivor| expect(survivor, &["Alice is now the leader"]));
    until_voters(&mesh, 5);
    mesh.peers().iter().for_each(Peer::stop);
    mesh.peers().iter().for_each(Peer::kill);
    for (number, name) in names.iter().enumerate() {
        let question = format!("tea at {number}");
        survivors[number].send_line(&question).unwrap();
        let own = search(&mut survivors[number], &question);
        assert!(killed < 3 || own.starts_with('%'), "a minority has confirmed {own}");

        let next = (number + 1) % names.len();
        let seen = search(&mut survivors[next], &question);
        assert!(killed < 3 || seen == own, "{seen} is {own} elsewhere");
        survivors[next].send_line(&format!("/reply {seen} gladly\n/react {seen} 👍")).unwrap();
        for action in ["replies", "reacted 👍"] {
            expect(&mut survivors[number], &[&format!("**{} {action} to {name}: {question}**", names[next])]);
        }
        survivors[number].send_line(&format!("/edit {own} coffee at {number}")).unwrap();
        expect(&mut survivors[next], &[&format!("[{name}, edited] coffee at {number}")]);
    }
}

/// Waits until a message has its index.
pub(super) fn until_numbered(reader: &mut PtySession, text: &str) {
    let reader = RefCell::new(reader);
    eventually("the message has an index", || search(&mut reader.borrow_mut(), text).starts_with('#'));
}

/// Searches until a message has arrived, and returns its index or handle.
fn search(reader: &mut PtySession, text: &str) -> String {
    let reader = RefCell::new(reader);
    let row = RefCell::new(String::new());
    eventually("the search finds the message", || {
        let mut reader = reader.borrow_mut();
        reader.send_line(&format!("/search {text}")).unwrap();
        row.replace(reader.exp_regex(&format!(r"{REFERENCE}  .*:\d\d  .*\] {text}|no message has")).unwrap().1);
        row.borrow().ends_with(text)
    });
    row.take().split(' ').next().unwrap().into()
}

/// Returns the handle beside a message in the conversation.
fn shown(reader: &mut PtySession, text: &str) -> String {
    let (_, row) = reader.exp_regex(&format!(r"\] {text} +%[a-z]{{6}}")).unwrap();
    row.rsplit(' ').next().unwrap().into()
}

fn with_disk(mesh: &Cluster, name: &str, home: &Path) -> Launch {
    mesh.through_first(name).with("--data-dir", home.join(name).display())
}

/// Returns a group in which Alice waits for Carol, whose vote breaks the tie.
fn without_carol(home: &Path) -> Cluster {
    let mut mesh = Cluster::empty();
    for name in ["Carol", "Alice"] {
        mesh.start(with_disk(&mesh, name, home)).ready();
    }
    until_voters(&mesh, 2);
    mesh.peer("Carol").kill();
    eventually("the quorum is lost", || mesh.peer("Alice").ask(json!({"do": "status"}))["quorum"] == false);
    mesh
}

fn say_all(speaker: &Peer, numbers: Range<u64>) {
    for number in numbers.clone() {
        speaker.tell(json!({"do": "say", "text": format!("line {number}")}));
    }
    // One wait for all of them would be a test of speed.
    for number in numbers {
        speaker.hears(&format!("line {number}"));
    }
}

/// Leaves two messages with one handle in Alice's data directory. Carol dies before the second can be confirmed.
fn write_twins(mesh: &Cluster, home: &Path) -> [MessageId; 2] {
    let carol = mesh.peer("Carol");
    let mut config = Config::new("Alice".parse().unwrap());
    config.group = mesh.group().into();
    config.leaders.push(carol.address().parse().unwrap());
    config.data_dir = Some(home.join("Alice"));
    // The library sends thousands of messages in a few batches.
    let (alice, _) = block_on(Node::start(config)).unwrap();
    let start = block_on(alice.say("hello")).unwrap();
    let [older, newer] = first_collision(start);
    let texts = (start.number + 1..newer.number).map(|number| format!("line {number}")).collect();
    let (sent, outcome) = block_on(alice.say_all(texts));
    outcome.unwrap();
    let last = place_of(carol, &sent.last().unwrap().to_string());
    eventually("Alice has the confirmations", || block_on(alice.status()).unwrap().confirmed >= last);
    carol.kill();
    assert_eq!(block_on(alice.say("the twin")).unwrap(), newer);
    block_on(alice.leave());
    // `leave` waits only a second for a busy disk, which keeps the directory until it has finished.
    let lock = std::fs::File::open(home.join("Alice/lock")).unwrap();
    eventually("the data directory is free", || lock.try_lock().is_ok());
    lock.unlock().unwrap();
    [older, newer]
}

/// Returns the first two ids after `start` that share a handle. That takes about 10,000 messages.
fn first_collision(start: MessageId) -> [MessageId; 2] {
    let mut seen = BTreeMap::new();
    let mut ids = (start.number + 1..).map(|number| MessageId { number, ..start });
    ids.find_map(|id| Some([seen.insert(MessageHandle::of(id).to_string(), id)?, id])).unwrap()
}
