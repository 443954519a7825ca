//! The history as a person reads it, through pipes and in a terminal.

use std::thread;
use std::time::{Duration, Instant};

use mesh_tests::places::{eventually, until_voters};
use mesh_tests::{Cluster, Launch, PATIENCE, Process};
use rexpect::session::spawn_command;
use rustix::process::Signal;

#[test]
fn a_newcomer_reads_what_was_said_before_between_two_heads() {
    let mesh = Cluster::of(["Alice"]);
    for text in ["one", "two\u{1b}[2J"] {
        confirmed(&mesh, "Alice", text);
    }
    let bob = console(&mesh.through_first("Bob"));
    bob.line("the end of what was said before", |line| line == "**now:**");
    mesh.peer("Alice").say("three");
    bob.line("three", |line| line == "[Alice] three");
    let lines = bob.stdout();
    let read: Vec<_> = lines.iter().skip_while(|line| *line != "**earlier:**").map(String::as_str).collect();
    assert_eq!(read, ["**earlier:**", "[Alice] one", "[Alice] two\\u{1b}[2J", "**now:**", "[Alice] three"]);
}

#[test]
fn the_last_lines_and_those_with_a_word_are_shown_with_their_places() {
    let mesh = Cluster::of(["Alice"]);
    let place = confirmed(&mesh, "Alice", "The deploy failed");
    confirmed(&mesh, "Alice", "never mind");
    let bob = console(&mesh.through_first("Bob"));
    bob.line("who leads", |line| line.contains("is now the leader"));
    bob.write(b"@history 2\n@search DEPLOY\n@search nonsense\n@history x\n");
    bob.line("none", |line| line == "no confirmed line has all these words");
    let is_it =
        |line: &&String| line.starts_with(&format!("#{place}  20")) && line.ends_with("Z  [Alice] The deploy failed");
    // A search is answered when it is done, whatever was asked after it.
    let began = Instant::now();
    while bob.stdout().iter().filter(is_it).count() < 2 {
        assert!(began.elapsed() < PATIENCE, "{:#?}", bob.stdout());
        thread::sleep(Duration::from_millis(50));
    }
    assert_eq!(bob.stdout().iter().filter(is_it).count(), 2, "{:#?}", bob.stdout());
    assert_eq!(bob.stdout().iter().filter(|line| line.ends_with("Z  [Alice] never mind")).count(), 1);
    bob.complaint("how it is typed", |line| line.contains("@history [N]"));
}

#[test]
fn without_a_quorum_it_is_said_and_a_person_takes_over_in_two_steps() {
    let mut mesh = Cluster::empty();
    let alice = console(&mesh.apart("Alice"));
    alice.write(b"@members\n");
    let address = alice.line("with its address", |line| line.contains("127.0.0.1:"));
    let address = address.split_whitespace().find(|word| word.starts_with("127.0.0.1:")).unwrap().to_owned();
    for name in ["Bob", "Carol"] {
        let launch = mesh.launch(name).leader(&*address);
        mesh.start(launch).ready();
    }
    until_voters(&mesh, 3);
    alice.write(b"@takeover\nbefore\n");
    alice.complaint("nothing to take over", |line| line.contains("nothing to take over"));
    // Bob hears a line before it is confirmed. If the voters died then, two lines would wait instead of one.
    eventually("Alice knows that the first line is confirmed", || {
        alice.write(b"@history 1\n");
        alice.stdout().iter().any(|line| line.starts_with('#') && line.ends_with("[Alice] before"))
    });
    mesh.peer("Bob").hears("before");
    for name in ["Bob", "Carol"] {
        mesh.peer(name).stop();
        mesh.peer(name).process().signal(Signal::KILL);
    }
    alice.write(b"is anybody there?\n@takeover yes\n");
    alice.line("no quorum", |line| {
        line == "**no quorum: messages are shown but not confirmed (no vote from Bob, Carol)**"
            || line == "**no quorum: messages are shown but not confirmed (no vote from Carol, Bob)**"
    });
    alice.line("a line waits", |line| line == "**not confirmed yet: 1 message**");
    alice.complaint("not asked yet", |line| line.contains("type @takeover alone first"));
    alice.write(b"@history 1\n@status\n");
    alice.line("it waits", |line| line.starts_with('·') && line.ends_with("[Alice] is anybody there?"));
    alice.line("who is missing", |line| line.starts_with("quorum     no: ") && line.contains("Carol"));
    alice.write(b"@takeover\n\n@takeover yes\n@takeover\n@takeover YES\n");
    alice.line("what may be lost", |line| line.contains("lost"));
    alice.line("taken over", |line| line.starts_with("going on without"));
    alice.line("the quorum is back", |line| line == "**quorum again: messages are confirmed**");
    alice.line("it is confirmed", |line| line.starts_with("**confirmed up to #"));
    alice.complaints(2, "that Enter alone leaves it", |line| line.contains("type @takeover alone first"));
    alice.write(b"@exit\n");
    assert_eq!(alice.exit_code(), 0);
    let of_ticks: Vec<_> = alice.stdout().into_iter().filter(|line| line.contains("confirmed up to #")).collect();
    assert_eq!(of_ticks.len(), 1 + usize::from(of_ticks[0].starts_with("confirmed")), "{of_ticks:#?}");
}

#[test]
fn in_a_terminal_a_notice_does_not_tear_the_line_being_typed() {
    let mesh = Cluster::from_recipe(Cluster::apart, &["Alice", "Carol"]);
    let mut command = mesh.through_first("Bob").command();
    command.env("TERM", "xterm");
    let mut bob = spawn_command(command, Some(PATIENCE.as_millis() as u64)).expect("a terminal can be had");
    bob.exp_string("Bob> ").unwrap();
    mesh.peer("Alice").wait("joined", |event| event.is("joined") && event["name"] == "Bob");
    until_voters(&mesh, 3);
    bob.send("half a li").unwrap();
    bob.flush().unwrap();
    bob.exp_string("half a li").unwrap();
    for name in ["Alice", "Carol"] {
        mesh.peer(name).stop();
        mesh.peer(name).process().signal(Signal::KILL);
    }
    bob.exp_string("**chat works; messages get no numbers without Alice, Carol;").unwrap();
    bob.exp_string("Bob> half a li").unwrap();
    bob.send_line("ne").unwrap();
    bob.exp_string("Bob> half a line").unwrap();
    bob.exp_regex("%[a-z]{6}").unwrap();
    bob.send_line("@takeover").unwrap();
    bob.exp_string("Take over only if you know").unwrap();
    bob.send_line("yes").unwrap();
    bob.exp_string("going on without").unwrap();
    super::terminal_without_quorum::until_numbered(&mut bob, "half a line");
    bob.send_line("@exit").unwrap();
    bob.exp_eof().unwrap();
}

fn console(launch: &Launch) -> Process {
    Process::spawn(launch.name(), &mut launch.command())
}

/// Says a line and waits until it has its place.
fn confirmed(mesh: &Cluster, name: &str, text: &str) -> u64 {
    let id = mesh.peer(name).say(text);
    let confirmed = mesh.peer(name).wait("confirmed", |event| event.is("confirmed") && event["id"] == *id);
    confirmed["index"].as_u64().expect("an index is a number")
}
