//! Streams of events: they break, and there are many.

use std::thread;
use std::time::{Duration, Instant};

use mesh_tests::Heartbeats;
use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, place_of};

use crate::mesh;

const LINES: usize = 300;

/// A class, each with a phone.
const USERS: usize = 200;

/// The most memory of one user's stream, in KiB.
const MAX_KIB: usize = 64;

/// The silence after which the others elect another leader.
const TIMEOUT: Duration = Duration::from_secs(1);

#[test]
fn a_stream_that_breaks_again_and_again_loses_and_doubles_nothing() {
    let mesh = mesh(&["alice", "bob"]);
    let owner = Visitor::owner(mesh.peer("alice"));
    let (mut last_id, mut heard) = (String::new(), Vec::new());
    let mut stream = owner.follow("");
    stream.until("the first line", |event| event["event"] == "ready");
    thread::scope(|scope| {
        let bob = mesh.peer("bob");
        scope.spawn(|| (0..LINES).for_each(|number| _ = bob.say(&number.to_string())));
        while heard.len() < LINES {
            let (id, event) = stream.next_event().expect("the member lives");
            last_id = id;
            if event["event"] == "message" {
                heard.push(event["text"].as_str().unwrap().to_owned());
                if heard.len() % 7 == 0 {
                    stream = owner.follow(&last_id);
                }
            }
        }
    });
    let said: Vec<_> = (0..LINES).map(|number| number.to_string()).collect();
    assert_eq!(heard, said);
    let (_, first) = owner.follow("another-run").next_event().unwrap();
    assert_eq!(first["event"], "ready", "an unknown id begins anew");
}

#[test]
fn streams_that_nobody_reads_have_a_bound_and_the_owner_stays_in() {
    let mesh = mesh(&["alice", "bob"]);
    let owner = Visitor::owner(mesh.peer("alice"));
    let eve = owner.user("eve");
    // JSON needs two bytes for each of these.
    let text = "\"".repeat(60_000);
    (0..16).for_each(|_| _ = place_of(mesh.peer("alice"), &mesh.peer("bob").say(&text)));
    let mut unread = Vec::new();
    let refusal = loop {
        match eve.try_follow("") {
            Ok(stream) => unread.push(stream),
            Err(refusal) => break refusal,
        }
        assert!(unread.len() < 200, "a page of 1 MiB waits for each of {} streams", unread.len());
    };
    assert!(refusal.contains(" 503 "), "{refusal}");
    owner.follow("").until("the first line", |event| event["event"] == "ready");
    drop(unread);
    eventually("eve gets in again", || eve.try_follow("").is_ok());
}

#[test]
fn two_hundred_users_on_the_leader_hold_up_nobody() {
    let mesh = mesh(&["alice", "bob"]);
    let alice = mesh.peer("alice");
    let owner = Visitor::owner(alice);
    let users: Vec<_> = (0..USERS).map(|number| owner.user(&format!("user{number}"))).collect();
    // This member comes after the users, because it stores no guests, and each of them would wait for it.
    let heartbeats = Heartbeats::of(mesh.group(), &alice.address());
    let (before, quiet) = (alice.allocated_kib().unwrap(), heartbeats.longest());
    let mut streams: Vec<_> = users.iter().map(|user| user.follow("")).collect();
    streams.iter_mut().for_each(|stream| _ = stream.until("the first line", |event| event["event"] == "ready"));
    heartbeats.longest();
    let mut delays = Vec::new();
    for number in 0..20 {
        let (text, said) = (format!("line {number}"), Instant::now());
        mesh.peer("bob").say(&text);
        streams[number * 7].hears(&text);
        delays.push(said.elapsed());
        users[number].act(&format!(r#"{{"do":"say","text":"answer {number}"}}"#));
    }
    streams.iter_mut().for_each(|stream| _ = stream.hears("answer 19"));
    let busy = heartbeats.longest();
    let grown = alice.allocated_kib().unwrap().saturating_sub(before) as usize / USERS;
    delays.sort_unstable();
    eprintln!("{USERS} streams: {grown} KiB each, a line after {:?} in the middle", delays[delays.len() / 2]);
    eprintln!("the longest time between two heartbeats: {quiet:?} without them, {busy:?} with them");
    assert!(grown < MAX_KIB);
    testkit::timing("longest gap between heartbeats with 200 browsers", busy, TIMEOUT);
}

#[test]
fn a_stream_that_breaks_in_its_opening_starts_over() {
    let mesh = mesh(&["alice"]);
    let owner = Visitor::owner(mesh.peer("alice"));
    let (first, _) = owner.follow("").next_event().unwrap();
    owner.follow(&first).until("the history", |event| event["ref"] == "history");
}
