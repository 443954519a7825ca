//! Reactions, edits, alerts, emphasis and file ids in a real terminal, and their plain form in a pipe.

#![cfg(test)]

use std::fs;
use std::path::Path;

use mesh_tests::http::Hook;
use mesh_tests::places::place_of;
use mesh_tests::{Cluster, Peer, Process};
use rexpect::session::PtySession;
use serde_json::json;

use super::attending::{expect, flood, leave, open};
use super::terminal::session;

const FIRING: &str = "**[FIRING] DiskFull**\nonly 2 % left\nsee the runbook";

/// Two contents whose files' ids begin with the same four digits.
const ALIKE: [&str; 2] = ["note160", "note246"];

#[test]
fn a_reaction_is_one_line_that_neither_rings_nor_is_missed() {
    let mesh = Cluster::of(["Alice"]);
    let alice = mesh.peer("Alice");
    let mut bob = in_colour(&mesh);
    bob.send_line("deployed").unwrap();
    let message = alice.hears("deployed").text("id");
    for (command, line) in [("react", "Alice reacted 👍 to"), ("unreact", "Alice withdrew 👍 from")] {
        alice.ask(json!({"do": command, "message": message, "with": "👍"}));
        let shown = so_far(alice, &mut bob);
        assert!(shown.contains(&format!("**{line} Bob: deployed**")), "{shown:?}");
        assert!(!shown.contains('\x07') && !shown.contains("replies"), "{shown:?}");
    }
    leave(bob);
    alice.say("@bob thanks");
    flood(alice, "probe", 120);
    let mut bob = open(&mesh.through_first("Bob"));
    expect(&mut bob, &["missed 1 call:"]);
    // The message is neither on the screen nor on the page of the history.
    alice.ask(json!({"do": "ack", "message": message}));
    expect(&mut bob, &["**Alice took Bob: deployed**"]);
    bob.send_line("/history 1").unwrap();
    expect(&mut bob, &["  **Alice took Bob: deployed**"]);
}

#[test]
fn an_edit_is_marked_and_quoted_and_rings_only_for_a_new_call() {
    let mesh = Cluster::of(["Alice"]);
    let alice = mesh.peer("Alice");
    let mut bob = in_colour(&mesh);
    let message = alice.say("restart db1");
    expect(&mut bob, &["restart db1"]);
    for (text, rings) in [("@bob restart db1", true), ("@bob restart db2", false)] {
        alice.ask(json!({"do": "edit", "message": message, "text": text}));
        let shown = so_far(alice, &mut bob);
        assert!(shown.contains(", edited]") && shown.contains(text) && !shown.contains("retracted"), "{shown:?}");
        assert_eq!(shown.contains('\x07'), rings, "{shown:?}");
    }
    bob.send_line(&format!("/reply {message} done\n/history")).unwrap();
    expect(&mut bob, &["Bob replies to Alice: @bob restart db2", "  [Alice, edited] @bob restart db2"]);
    alice.ask(json!({"do": "retract", "message": message}));
    assert_eq!(so_far(alice, &mut bob).matches("Alice retracted a message").count(), 1);
}

#[test]
fn an_edit_is_a_missed_call_only_if_the_call_is_new() {
    let mesh = Cluster::of(["Alice"]);
    let alice = mesh.peer("Alice");
    let home = tempfile::tempdir().unwrap();
    let launch = mesh.through_first("Bob").with("--data-dir", home.path().join("bob").display());
    let mut bob = open(&launch);
    let edits = [(alice.say("@bob teh disk"), "@bob the disk"), (alice.say("the backup"), "@bob the backup")];
    expect(&mut bob, &["the backup"]);
    leave(bob);
    for (message, text) in edits {
        place_of(alice, &alice.ask(json!({"do": "edit", "message": message, "text": text})).text("message"));
    }
    flood(alice, "chatter", 30);
    expect(&mut open(&launch), &["missed 1 call:", "@bob the backup"]);
}

#[test]
fn a_plain_ack_names_the_alerts_that_are_still_untaken() {
    let mesh = with_page();
    let alice = mesh.peer("Alice");
    let hook = Hook::create(alice, "am");
    let mut bob = open(&mesh.through_first("Bob"));
    for name in ["Database", "Backup", "Queue", "Certificate"] {
        hook.post(alice, &format!("[FIRING] {name}"));
        expect(&mut bob, &[name]);
    }
    bob.send_line("/ack").unwrap();
    expect(&mut bob, &["you have taken: Certificate", "still untaken:", " Queue", " Backup", "and 1 more"]);
}

#[test]
fn an_alert_folds_to_its_state_and_short_form_until_it_is_shown() {
    let mesh = with_page();
    let alice = mesh.peer("Alice");
    let hook = Hook::create(alice, "am");
    let mut bob = open(&mesh.through_first("Bob"));
    hook.post(alice, FIRING);
    expect(&mut bob, &["[am[hook]] ▲ FIRING DiskFull: only 2 % left [+2 lines]"]);
    assert!(!so_far(alice, &mut bob).contains("runbook"));
    bob.send_line("/ack").unwrap();
    expect(&mut bob, &["**Bob took am[hook]: DiskFull: only 2 % left**"]);
    hook.post(alice, "**[RESOLVED] DiskFull**\n40 % left");
    expect(&mut bob, &["✓ RESOLVED DiskFull: 40 % left [+1 line]"]);
    let index = place_of(alice, &alice.hears(FIRING).text("id"));
    for (line, answer) in [
        ("/history", "  [am[hook]] ▲ FIRING DiskFull: only 2 % left [+2 lines]"),
        ("/show", "40 % left"),
        (&format!("/show #{index}"), "see the runbook"),
        ("/search runbook", "see the runbook"),
        ("/show #999", "there is no message #999"),
    ] {
        bob.send_line(line).unwrap();
        expect(&mut bob, &[answer]);
    }
}

#[test]
fn a_folded_alert_shows_its_call_and_ack_stays_in_the_chosen_room() {
    let mesh = with_page();
    let alice = mesh.peer("Alice");
    let mut bob = open(&mesh.through_first("Bob"));
    Hook::create(alice, "am").post(alice, &format!("{FIRING}\nplease look, @bob"));
    expect(&mut bob, &["[+3 lines]", "\n  please look, @bob"]);
    bob.send_line("/room new db\n/room db\n/ack\n/ack #main").unwrap();
    expect(&mut bob, &["no open alert in this room", "Bob took"]);
}

#[test]
fn reactions_from_before_joining_follow_an_edit_and_go_with_a_retraction() {
    let mesh = Cluster::of(["Alice"]);
    let alice = mesh.peer("Alice");
    for mut change in [json!({"do": "retract"}), json!({"do": "edit", "text": "db2"})] {
        change["message"] = alice.say("db1").into();
        alice.ask(json!({"do": "ack", "message": change["message"]}));
        alice.ask(change);
    }
    let before = in_colour(&mesh).exp_string("Alice took Alice: db2").unwrap();
    assert!(!before.contains("took"), "{before:?}");
}

#[test]
fn emphasis_is_rendered_live_and_in_the_history() {
    let mesh = Cluster::of(["Alice"]);
    let mut bob = in_colour(&mesh);
    let typed = "**disk_io** _now_ *.log *.tmp `_a_`";
    let rendered = "] \x1b[1mdisk_io\x1b[0m \x1b[3mnow\x1b[0m *.log *.tmp `_a_`";
    let message = mesh.peer("Alice").say(typed);
    expect(&mut bob, &[rendered]);
    bob.send_line("/history").unwrap();
    expect(&mut bob, &[rendered]);
    bob.send_line(&format!("/show {message}")).unwrap();
    expect(&mut bob, &[typed]);
}

#[test]
fn a_short_file_id_works_unless_it_is_unknown_or_ambiguous() {
    let mesh = Cluster::of(["Alice"]);
    let home = tempfile::tempdir().unwrap();
    let mut bob = open(&mesh.through_first("Bob"));
    let [other, id] = ALIKE.map(|content| send(mesh.peer("Alice"), home.path(), content));
    assert_eq!(id[..4], other[..4]);
    let short = &id[..8];
    expect(&mut bob, &[&format!("@fetch {short} ")]);
    let copy = home.path().join("copy");
    for (line, answer) in [
        (format!("/discard {}", &id[..4]), "2 files' ids begin with"),
        (format!("/discard {}", &id[..3]), "at least its first 4 digits"),
        ("/discard 00000000".into(), "no file's id begins with 00000000"),
        (format!("/fetch {short} {}", copy.display()), "saved "),
        ("/files".into(), &format!("  {short}\r\n")),
        (format!("/discard {short}"), "copy is deleted"),
    ] {
        bob.send_line(&format!("\x15{line}")).unwrap();
        expect(&mut bob, &[answer, "Bob> "]);
    }
    assert_eq!(fs::read_to_string(copy).unwrap(), ALIKE[1]);
}

#[test]
fn a_pipe_gets_every_text_as_it_was_sent() {
    let mesh = with_page();
    let alice = mesh.peer("Alice");
    let pipe = Process::spawn("Bob", &mut mesh.through_first("Bob").command());
    let shows = |expected: &str| pipe.line(expected, |line| line == expected);
    shows("**Alice is now the leader**");
    alice.ask(json!({"do": "room", "new": "db"}));
    let message = alice.say("[#db] **one**");
    shows("[Alice] [#db] **one**");
    alice.ask(json!({"do": "ack", "message": message}));
    shows("[Alice] [#db] [+] ack");
    alice.ask(json!({"do": "edit", "message": message, "text": "_two_"}));
    shows("**Alice retracted a message**");
    Hook::create(alice, "am").post(alice, FIRING);
    let id = send(alice, tempfile::tempdir().unwrap().path(), "a");
    let alert = format!("[am[hook]] {}", FIRING.replace('\n', r"\n"));
    let lines = ["[Alice] [#db] _two_", &alert, &format!("[Alice] file: a (1 B): @fetch {id} PATH")].map(shows);
    pipe.write(b"/history\n");
    for expected in lines {
        pipe.line(&expected, |line| line.ends_with(&format!("Z  {expected}")));
    }
}

fn with_page() -> Cluster {
    let mut mesh = Cluster::empty();
    mesh.start(mesh.launch("Alice").with("--web", 0));
    mesh
}

fn in_colour(mesh: &Cluster) -> PtySession {
    let mut bob = session(mesh.through_first("Bob").command());
    expect(&mut bob, &["Alice is now the leader"]);
    bob
}

/// Returns all that a terminal prints before a marker that the speaker sends.
fn so_far(speaker: &Peer, reader: &mut PtySession) -> String {
    // Each marker differs, since the history repeats the earlier ones.
    let marker = format!("end-{}", speaker.say("that is all"));
    speaker.say(&marker);
    let bytes = reader.exp_string(&marker).unwrap().chars().map(|byte| byte as u8).collect();
    String::from_utf8(bytes).unwrap()
}

/// Sends a file that is named like its content, and returns its id.
fn send(sender: &Peer, folder: &Path, content: &str) -> String {
    let path = folder.join(content);
    fs::write(&path, content).unwrap();
    let message = sender.ask(json!({"do": "send", "path": path})).text("message");
    let event = sender.wait("the file", |event| event.is("message") && event["id"] == message);
    event["file"]["id"].as_str().unwrap().into()
}
