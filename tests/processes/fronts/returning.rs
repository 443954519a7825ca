//! What the screen shows to somebody who comes back: after a start, a closed lid, or a walk away from the keys.

#![cfg(test)]

use std::collections::BTreeSet;
use std::path::Path;

use mesh_tests::places::{eventually, place_of, until_voters};
use mesh_tests::{Cluster, Launch, Peer, side_by_side};
use rand::rngs::SmallRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rexpect::process::signal::{SIGCONT, SIGKILL, SIGSTOP, SIGTERM};
use serde_json::json;

use super::attending::flood;
use super::screen::Screen;

#[test]
fn whoever_returns_finds_each_private_message_and_call_on_the_screen_or_counted_there() {
    side_by_side([true, false], |has_quorum| come_back(testkit::seed("RETURN_SEED"), has_quorum, 4));
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn that_also_holds_through_many_absences() {
    let seed = testkit::seed("RETURN_SEED");
    side_by_side([0, 1, 2, 3], |run| come_back(seed.wrapping_add(run), run % 2 == 0, 12));
}

#[test]
fn a_key_deletes_only_the_private_messages_that_are_on_the_screen() {
    let home = tempfile::tempdir().unwrap();
    let mesh = group(home.path(), true);
    let alice = mesh.peer("Alice");
    let launch = with_disk(&mesh, "Bob", home.path());
    let mut bob = Screen::open(&launch);
    alice.meets("Bob");
    let texts: Vec<_> = (0..40).map(|number| format!("psst {number}.")).collect();
    for text in &texts {
        assert_eq!(alice.ask(json!({"do": "msg", "to": "Bob", "text": text}))["delivered"], true);
    }
    let screen = bob.until_shows("40 private messages are unread: /unread shows them");
    let seen = texts.iter().filter(|text| screen.contains(*text)).count();
    assert!((10..24).contains(&seen), "{screen}");
    bob.leave();

    let mut bob = Screen::open(&launch);
    let screen = bob.until_shows(&format!("{} private messages are unread", 40 - seen));
    assert!(!screen.contains(&texts[0]), "{screen}");
}

#[test]
fn a_message_that_is_taller_than_the_screen_can_be_read_again_after_a_restart() {
    let home = tempfile::tempdir().unwrap();
    let mesh = group(home.path(), true);
    let alice = mesh.peer("Alice");
    let launch = with_disk(&mesh, "Bob", home.path());
    let mut bob = Screen::open(&launch);
    alice.meets("Bob");
    let steps: Vec<_> = (1..=60).map(|number| format!("step {number}.")).collect();
    assert_eq!(alice.ask(json!({"do": "msg", "to": "Bob", "text": steps.join("\n")}))["delivered"], true);
    bob.until_shows("step 60.");
    bob.until_still();
    bob.enter("/unread");
    bob.until_shows("no private message or call is unread");
    bob.leave();

    let mut bob = Screen::open(&launch);
    assert!(!bob.until_still().contains("step 60."));
    bob.enter("/unread");
    bob.until("it is shown as read", |screen| screen.contains("step 60.") && screen.contains("no private message"));
}

#[test]
fn a_call_that_is_retracted_or_corrected_does_not_come_back_as_it_was() {
    let mesh = Cluster::of(["Alice"]);
    let alice = mesh.peer("Alice");
    let mut bob = Screen::open(&mesh.through_first("Bob"));
    bob.until_shows("is now the leader");
    let password = alice.say("@bob hunter2");
    let typo = alice.say("@bob restart db1");
    bob.until_shows("restart db1");
    alice.ask(json!({"do": "retract", "message": password}));
    alice.ask(json!({"do": "edit", "message": typo, "text": "@bob restart db2"}));
    flood(alice, "chatter", 30);
    let screen = bob.until("the call is listed", |screen| screen.contains("missed 1 call:") && screen.contains("db2"));
    assert!(!screen.contains("hunter2") && !screen.contains("db1"), "{screen}");
}

#[test]
fn a_start_repeats_only_the_calls_that_have_left_the_screen() {
    let mesh = Cluster::of(["Alice"]);
    let alice = mesh.peer("Alice");
    alice.say("@bob the backup");
    flood(alice, "chatter", 30);
    place_of(alice, &alice.say("@bob the meeting"));
    let mut bob = Screen::open(&mesh.through_first("Bob"));
    let screen = bob.until("the call is listed", |screen| screen.contains("missed") && screen.contains("the backup"));
    assert!(screen.contains("missed 1 call:") && screen.matches("the meeting").count() == 1, "{screen}");
}

#[test]
fn a_start_shows_five_read_messages_and_then_the_new_ones_however_much_its_reader_has_written_since() {
    let home = tempfile::tempdir().unwrap();
    let mut mesh = group(home.path(), true);
    let launch = with_disk(&mesh, "Bob", home.path());
    let mut bob = Screen::open(&launch);
    flood(mesh.peer("Alice"), "old", 30);
    bob.until_shows("old 29");
    bob.leave();

    flood(mesh.peer("Alice"), "new", 2);
    let mut bob = Screen::open(&launch);
    let screen = bob.until_shows("new 1");
    assert_eq!(screen.matches("] old ").count(), 5, "{screen}");
    assert!(screen.find("old 29") < screen.find("-- unread messages --"), "{screen}");
    bob.leave();

    // A script that writes in Bob's name reads nothing for him.
    flood(mesh.peer("Alice"), "displaced", 1);
    let script = mesh.start(launch.clone());
    flood(script, "mine", 120);
    script.leave();
    let screen = Screen::open(&launch).until_shows("displaced 0");
    assert!(screen.matches("] mine ").count() <= 5, "{screen}");
}

#[test]
fn an_own_message_stands_once_with_or_without_a_quorum_and_alt_enter_adds_a_line() {
    side_by_side([true, false], |has_quorum| {
        let home = tempfile::tempdir().unwrap();
        let mesh = group(home.path(), has_quorum);
        let mut bob = Screen::open(&mesh.through_first("Bob"));
        bob.until_shows(if has_quorum { "is now the leader" } else { "chat works" });
        let long = format!("{} end", "wide ".repeat(13));
        let label = if has_quorum { '#' } else { '%' };
        for (count, (keys, heard)) in (1..).zip([("lunch?", "lunch?"), (&long, &long), ("one\x1b\rtwo", "one\ntwo")]) {
            bob.enter(keys);
            mesh.peer("Alice").hears(heard);
            let screen = bob.until("the message has its label", |screen| screen.matches(label).count() == count);
            assert!(!screen.contains("[Bob]"), "{screen}");
        }
    });
}

#[test]
fn every_time_in_a_terminal_is_local() {
    let mesh = Cluster::of(["Alice"]);
    let alice = mesh.peer("Alice");
    // No time of this zone has the minutes of the same time in UTC.
    let mut bob = Screen::open(&mesh.through_first("Bob").env("TZ", "IST-5:30"));
    bob.until_shows("is now the leader");
    alice.say("the build is green");
    let screen = bob.until_shows("the build is green");
    let time = screen.lines().find(|row| row.contains("is green")).unwrap().rsplit(' ').next().unwrap().to_owned();
    for command in ["/history", "/search green"] {
        bob.enter(command);
        bob.until_shows(&format!("{time}  [Alice] the build"));
        bob.enter("/clear");
        bob.until("the screen is cleared", |screen| !screen.contains("the build"));
    }
    bob.enter("/leader");
    assert!(!bob.until_shows("Alice leads since").contains('Z'));
}

/// How Bob is away.
#[derive(Clone, Copy, Debug)]
enum Absence {
    Elsewhere,
    ClosedLid,
    Left,
    /// The window is closed or the battery dies after the messages have come, and before he has seen them.
    EndedUnseen,
}

/// Lets Bob be away in random ways while Alice writes, and has him read all that he has missed each time.
fn come_back(seed: u64, has_quorum: bool, absences: usize) {
    let mut dice = SmallRng::seed_from_u64(seed);
    let home = tempfile::tempdir().unwrap();
    let mesh = group(home.path(), has_quorum);
    let alice = mesh.peer("Alice");
    let launch = with_disk(&mesh, "Bob", home.path());
    let mut bob = Screen::open(&launch);
    alice.meets("Bob");
    let mut kinds = [Absence::Elsewhere, Absence::ClosedLid, Absence::Left, Absence::EndedUnseen].repeat(absences / 4);
    kinds.shuffle(&mut dice);
    for (round, absence) in kinds.into_iter().enumerate() {
        println!("RETURN_SEED={seed}, quorum {has_quorum}, round {round}: {absence:?}");
        let wanted;
        match absence {
            Absence::Elsewhere => wanted = write(alice, round, &mut dice),
            Absence::ClosedLid => {
                bob.signal(SIGSTOP);
                wanted = write(alice, round, &mut dice);
                bob.signal(SIGCONT);
            }
            Absence::Left => {
                bob.leave();
                wanted = write(alice, round, &mut dice);
                bob = Screen::open(&launch);
            }
            Absence::EndedUnseen => {
                wanted = write(alice, round, &mut dice);
                bob.until("all is shown or counted", |screen| accounts_for(screen, &wanted));
                bob.end(if dice.random() { SIGTERM } else { SIGKILL });
                bob = Screen::open(&launch);
            }
        }
        read_all(&mut bob, wanted);
    }
}

/// Has Alice write private messages and calls among chatter. Returns the words by which Bob knows them.
fn write(alice: &Peer, round: usize, dice: &mut SmallRng) -> BTreeSet<String> {
    let most = if dice.random_bool(0.3) { 25 } else { 3 };
    let mut kinds = [vec!["psst"; dice.random_range(1..=most)], vec!["call"; dice.random_range(1..=most)]].concat();
    kinds.extend(vec!["chatter"; dice.random_range(0..130)]);
    kinds.shuffle(dice);
    let mut wanted = BTreeSet::new();
    for (number, kind) in kinds.into_iter().enumerate() {
        let word = format!("{kind}-{round}-{number}.");
        let padding = " and so on".repeat(if dice.random_bool(0.2) { 20 } else { 0 });
        match kind {
            // No answer comes while Bob's lid is closed.
            "psst" => alice.tell(json!({"do": "msg", "to": "Bob", "text": format!("{word}{padding}"), "keep": true})),
            "call" => _ = alice.say(&format!("{word} @bob{padding}")),
            _ => _ = alice.say(&format!("{word}{padding}")),
        }
        wanted.extend((kind != "chatter").then_some(word));
    }
    wanted
}

/// Checks that the screen shows or counts what Bob has not seen, and then pages through that as he would.
fn read_all(bob: &mut Screen, mut unseen: BTreeSet<String>) {
    bob.until("all is shown or counted", |screen| accounts_for(screen, &unseen));
    while !unseen.is_empty() {
        let screen = bob.until_still();
        assert!(accounts_for(&screen, &unseen), "{unseen:?} are neither shown nor counted:\n{screen}");
        unseen.retain(|word| !screen.contains(word));
        bob.enter("/unread");
        bob.until("the next page has come", |screen| {
            let is_done = unseen.is_empty() && screen.contains("no private message or call is unread");
            is_done || unseen.iter().any(|word| screen.contains(word))
        });
    }
    bob.enter("/clear");
    bob.until("the screen is cleared", |screen| !screen.contains("/clear") && !screen.contains("unread"));
}

/// Returns true if a screen shows all of these messages, or has a line that counts them.
fn accounts_for(screen: &str, unseen: &BTreeSet<String>) -> bool {
    if unseen.iter().all(|word| screen.contains(word)) {
        return true;
    }
    let rows: Vec<_> = screen.lines().collect();
    for (number, row) in rows.iter().enumerate() {
        // If Alice pauses, the count comes before her last messages. Those stand below it in full.
        let below = rows[number + 1..].join("\n");
        let earlier: BTreeSet<_> = unseen.iter().filter(|word| !below.contains(*word)).cloned().collect();
        if counts(row, unseen) || counts(row, &earlier) {
            return true;
        }
    }
    false
}

/// Returns true if a row of the screen gives the exact numbers of these private messages and calls.
fn counts(row: &str, messages: &BTreeSet<String>) -> bool {
    let count = |kind: &str| messages.iter().filter(|word| word.starts_with(kind)).count();
    let has = |count: usize, noun: &str| {
        count == 0 || format!(" {row}").replace('*', " ").contains(&format!(" {count} {noun}"))
    };
    row.contains("unread: /unread shows") && has(count("psst"), "private message") && has(count("call"), "call")
}

/// Returns a group with Alice. It lacks a quorum for good if Carol, whose vote breaks the tie, is dead.
fn group(home: &Path, has_quorum: bool) -> Cluster {
    let mut mesh = Cluster::empty();
    for name in ["Carol", "Alice"] {
        mesh.start(with_disk(&mesh, name, home)).ready();
    }
    until_voters(&mesh, 2);
    if !has_quorum {
        mesh.peer("Carol").kill();
        eventually("the quorum is lost", || mesh.peer("Alice").ask(json!({"do": "status"}))["quorum"] == false);
    }
    mesh
}

fn with_disk(mesh: &Cluster, name: &str, home: &Path) -> Launch {
    mesh.through_first(name).with("--data-dir", home.join(name).display())
}
