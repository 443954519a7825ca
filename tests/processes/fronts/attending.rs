//! What a terminal does for its user: missed calls, private answers, and warnings before a text is lost or misdirected.

use mesh_tests::places::place_of;
use mesh_tests::{Cluster, Launch, Peer};
use rexpect::process::signal::{SIGCONT, SIGSTOP, SIGTERM};
use rexpect::session::PtySession;
use serde_json::json;

use super::terminal::terminal;

#[test]
fn missed_calls_are_listed_unless_they_are_retracted_or_were_answered() {
    let mesh = Cluster::of(["Alice"]);
    let alice = mesh.peer("Alice");
    let mut bob = open(&mesh.through_first("Bob"));
    alice.say("@bob yesterday");
    bob.exp_string("yesterday").unwrap();
    bob.send_line("good night").unwrap();
    let last = alice.hears("good night").text("id");
    leave(bob);
    alice.say("@bob the backup");
    let other = alice.say("@all the meeting");
    alice.ask(json!({"do": "reply", "message": last, "text": "sleep well"}));
    alice.ask(json!({"do": "reply", "message": other, "text": "at noon"}));
    alice.ask(json!({"do": "retract", "message": alice.say("@bob hunter2")}));
    flood(alice, "probe", 600);
    expect(&mut open(&mesh.through_first("Bob")), &["missed 3 calls", "the backup", "the meeting", "sleep well"]);
}

#[test]
fn a_data_directory_remembers_which_calls_were_shown() {
    let mesh = Cluster::of(["Alice"]);
    let alice = mesh.peer("Alice");
    let home = tempfile::tempdir().unwrap();
    let launch = mesh.through_first("Bob").with("--data-dir", home.path().join("bob").display());
    for call in ["@bob first", "@bob second", "@bob third"] {
        alice.say(call);
        flood(alice, "probe", 120);
        let mut bob = open(&launch);
        expect(&mut bob, &["missed 1 call:", call]);
        alice.say("@bob live");
        bob.exp_string("@bob live").unwrap();
        leave(bob);
    }
}

#[test]
fn calls_to_everyone_do_not_displace_a_personal_one() {
    let mesh = Cluster::of(["Alice"]);
    mesh.peer("Alice").say("@bob the backup");
    flood(mesh.peer("Alice"), "@all probe", 120);
    let list = ["70 older calls", "missed 51 calls", "the backup", "probe 119", "51 calls are unread: /unread"];
    expect(&mut open(&mesh.through_first("Bob")), &list);
}

#[test]
fn a_call_that_scrolls_by_after_a_suspension_is_listed() {
    // Without Carol, nothing would be confirmed if Bob had become a voter before he is suspended.
    let mesh = Cluster::of(["Alice", "Carol"]);
    mesh_tests::places::until_voters(&mesh, 2);
    let alice = mesh.peer("Alice");
    place_of(alice, &alice.say("@bob welcome"));
    let mut bob = open(&mesh.through_first("Bob"));
    expect(&mut bob, &["welcome", "Bob> "]);
    // A key shows that Bob has seen the first call.
    bob.send_line("@calc 1111*7").unwrap();
    bob.exp_string("7777").unwrap();
    bob.process.signal(SIGSTOP).unwrap();
    alice.say("@bob the backup");
    flood(alice, "probe", 150);
    bob.process.signal(SIGCONT).unwrap();
    expect(&mut bob, &["missed 1 call:", "the backup"]);
}

#[test]
fn a_message_that_arrives_during_typing_does_not_redirect_the_answer() {
    let mesh = Cluster::of(["Alice", "Carol"]);
    let mut bob = asked_by_alice(&mesh);
    bob.send("/r it is").unwrap();
    bob.flush().unwrap();
    bob.exp_string("/r it is").unwrap();
    whisper(mesh.peer("Carol"));
    bob.exp_string("still answers Alice").unwrap();
    bob.send_line(" 7781").unwrap();
    assert_eq!(first_private(mesh.peer("Alice")), "it is 7781");
    bob.send_line("/r later").unwrap();
    expect(&mut bob, &["this answers Carol", "nothing was sent"]);
    whisper(mesh.peer("Alice"));
    expect(&mut bob, &["still answers Carol", "Bob> /r later"]);
    bob.send_line("").unwrap();
    assert_eq!(first_private(mesh.peer("Carol")), "later");
}

#[test]
fn an_answer_follows_its_person_and_a_name_that_changed_hands_gets_a_warning() {
    let mesh = Cluster::of(["Alice", "Carol"]);
    let mut bob = asked_by_alice(&mesh);
    mesh.peer("Alice").ask(json!({"do": "nick", "name": "Zoe"}));
    mesh.peer("Carol").ask(json!({"do": "nick", "name": "Alice"}));
    bob.exp_string("Carol is now called Alice").unwrap();
    bob.send_line("/r 7781").unwrap();
    assert_eq!(first_private(mesh.peer("Alice")), "7781");
    bob.send_line("@msg alice 7781").unwrap();
    expect(&mut bob, &["has changed hands", "Bob> @msg alice 7781"]);
    bob.send_line("\x15@msg alice who are you?").unwrap();
    expect(&mut bob, &["has changed hands", "Bob> @msg alice who are you?"]);
    bob.send_line("").unwrap();
    assert_eq!(first_private(mesh.peer("Carol")), "who are you?");
}

#[test]
fn a_likely_private_answer_goes_public_only_after_a_warning() {
    let mesh = Cluster::of(["Alice", "r"]);
    let alice = mesh.peer("Alice");
    let index = place_of(alice, &alice.say("on the screen"));
    let mut bob = asked_by_alice(&mesh);
    for start in ["/reply five", "@alice", "@r", &format!("/reply #{index}"), &format!("/reply {index}")] {
        bob.send_line(&format!("\x15{start} minutes")).unwrap();
        expect(&mut bob, &["nothing was sent", &format!("Bob> {start} minutes")]);
    }
    bob.send_line("").unwrap();
    alice.hears("minutes");
    leave(bob);
    assert_eq!(alice.count(|event| event.is("message") && event["from"] == "Bob"), 1);
}

#[test]
fn leaving_asks_first_while_a_private_message_waits() {
    for keys in ["@exit\n", "\x03", "\x04"] {
        let mesh = alice_and_carol();
        let mut bob = waiting_for_carol(&mesh, &mesh.through_first("Bob"));
        for lines in [&["are lost", "to Carol", "leave anyway", "Bob> "][..], &["now lost", "to Carol"]] {
            bob.send(keys).unwrap();
            bob.flush().unwrap();
            expect(&mut bob, lines);
        }
        bob.exp_eof().unwrap();
    }
}

#[test]
fn a_signal_names_the_messages_that_wait_for_the_next_start() {
    let mut mesh = alice_and_carol();
    let home = tempfile::tempdir().unwrap();
    let launch = mesh.through_first("Bob").with("--data-dir", home.path().join("bob").display());
    let mut bob = waiting_for_carol(&mesh, &launch);
    bob.process.signal(SIGTERM).unwrap();
    expect(&mut bob, &["your next start", "to Carol"]);
    bob.exp_eof().unwrap();
    let mut bob = open(&launch);
    bob.send_line("@exit").unwrap();
    bob.exp_string("until you start again").unwrap();
    assert_eq!(first_private(mesh.start(mesh.on_disk("Carol"))), "psst");
    bob.exp_string("is delivered to Carol").unwrap();
    assert!(!leave(bob).contains("undelivered"));
}

#[test]
fn leaving_asks_first_while_the_disk_has_failed() {
    let mesh = Cluster::empty();
    let home = tempfile::tempdir().unwrap();
    let mut bob = open(&mesh.launch("Bob").with("--data-dir", home.path().join("bob").display()));
    std::fs::remove_file(home.path().join("bob/lock")).unwrap();
    bob.send_line("only in memory").unwrap();
    expect(&mut bob, &["the disk takes nothing"]);
    bob.send_line("@exit").unwrap();
    expect(&mut bob, &["only in memory is lost", "leave anyway"]);
    leave(bob);
}

#[test]
fn a_message_on_its_way_does_not_hold_up_leaving() {
    let mesh = Cluster::of(["Alice"]);
    let mut bob = open(&mesh.through_first("Bob"));
    bob.send_line("@msg alice bye").unwrap();
    assert!(!leave(bob).contains("undelivered"));
    assert_eq!(first_private(mesh.peer("Alice")), "bye");
}

#[test]
fn an_account_can_be_completed_and_called_before_it_signs_in() {
    let mut mesh = Cluster::empty();
    mesh.start(mesh.launch("Alice").with("--web", 0)).ready();
    let alice = mesh.peer("Alice");
    let mut bob = open(&mesh.through_first("Bob"));
    alice.meets("Bob");
    assert_eq!(alice.ask(json!({"do": "person", "add": "anabel"}))["unreached"], json!([]));
    bob.send_line("@anabel hello").unwrap();
    alice.hears("@anabel hello");
    bob.send_line("@msg anabel psst").unwrap();
    expect(&mut bob, &["waiting: ", "Bob> "]);
    bob.send_line("@ana\tagain").unwrap();
    alice.hears("@anabel again");
}

pub(super) fn open(launch: &Launch) -> PtySession {
    let mut bob = terminal(launch);
    expect(&mut bob, &["Bob> "]);
    bob
}

/// Returns the last output.
pub(super) fn leave(mut bob: PtySession) -> String {
    bob.send_line("@exit").expect("the terminal is open");
    bob.exp_eof().expect("the program ends")
}

#[track_caller]
pub(super) fn expect(session: &mut PtySession, texts: &[&str]) {
    for text in texts {
        // The session reads each byte as a character.
        session.exp_string(&text.bytes().map(char::from).collect::<String>()).expect("the terminal shows the text");
    }
}

/// Says numbered messages, and waits until they are confirmed.
pub(super) fn flood(speaker: &Peer, text: &str, count: usize) {
    let ids: Vec<_> = (0..count).map(|number| speaker.say(&format!("{text} {number}"))).collect();
    place_of(speaker, &ids[count - 1]);
}

fn whisper(from: &Peer) {
    from.meets("Bob");
    from.ask(json!({"do": "msg", "to": "Bob", "text": "the door code?"}));
}

fn first_private(reader: &Peer) -> String {
    reader.wait("a private message", |event| event.is("private")).text("text")
}

fn asked_by_alice(mesh: &Cluster) -> PtySession {
    let mut bob = open(&mesh.through_first("Bob"));
    whisper(mesh.peer("Alice"));
    expect(&mut bob, &["/r TEXT answers Alice privately"]);
    bob
}

/// Carol has a data directory, so that messages wait for her.
fn alice_and_carol() -> Cluster {
    let mut mesh = Cluster::of(["Alice"]);
    mesh.start(mesh.on_disk("Carol")).ready();
    mesh
}

fn waiting_for_carol(mesh: &Cluster, launch: &Launch) -> PtySession {
    let mut bob = open(launch);
    mesh.peer("Carol").meets("Bob");
    mesh.peer("Carol").leave();
    expect(&mut bob, &["Carol is leaving"]);
    bob.send_line("@msg carol psst").expect("the terminal is open");
    expect(&mut bob, &["waiting: ", "Bob> "]);
    bob
}
