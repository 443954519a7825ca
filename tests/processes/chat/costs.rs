//! A command with a small answer does not read the rest of the history.

#![cfg(test)]

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{fs, thread};

use mesh_tests::places::{eventually, place_of};
use mesh_tests::{Cluster, Peer};
use serde_json::{Value, json};

/// The text of the messages that no answer needs.
const FILLER: &str = "filler";

/// The text of the messages that only read the member's clock.
const TICK: &str = "tick";

#[test]
fn the_first_digits_of_a_files_id_are_completed_without_the_history() {
    let mesh = Cluster::durable(&["alice"]);
    let id = send(&mesh, "hello");
    fill(mesh.peer("alice"), 3);
    let fillers = tap(&mesh, "alice");
    assert_eq!(mesh.output("tap", &["fetch", &id[..8], "--output", "-"]), "hello");
    let refused = mesh.run("tap", &["fetch", "00000000", "--output", "copy", "--json"]);
    assert!(refused.code != 0 && refused.stdout.concat().contains("unknown_file"), "{refused:?}");
    mesh.output("tap", &["discard", &id[..8]]);
    assert_eq!(fillers.load(Ordering::SeqCst), 0);
}

#[test]
fn an_export_of_a_period_skips_the_other_messages_but_not_a_late_correction() {
    const FILLERS: usize = 600;
    for has_disk in [true, false] {
        let mut mesh = Cluster::durable(&[]);
        mesh.start(if has_disk { mesh.on_disk("alice") } else { mesh.diskless("alice") }).ready();
        let alice = mesh.peer("alice");
        fill(alice, FILLERS);
        let since = next_time(alice);
        let mistake = alice.say("the disk is fool");
        alice.say("it is db1");
        let until = next_time(alice);
        fill(alice, FILLERS);
        assert!(alice.ask(json!({"do": "edit", "message": mistake, "text": "the disk is full"})).is("reply"));
        fill(alice, FILLERS);

        let fillers = tap(&mesh, "alice");
        let record = ["it is db1", "the disk is full"];
        for (bounds, wanted) in [
            (&["--until", "2000-01-01T00:00Z"][..], &[][..]),
            (&["--since", &since, "--until", &until], &record),
            (&["--since", &since, "--until", &until, "--room", "main"], &record),
        ] {
            let export = mesh.output("tap", &[&["export", "--format", "jsonl"], bounds].concat());
            let entries = export.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
            let texts: Vec<_> = entries.map(|entry| entry["text"].clone()).filter(|text| text != TICK).collect();
            assert_eq!(texts, wanted, "{bounds:?}");
            let read = fillers.swap(0, Ordering::SeqCst);
            assert!(read < FILLERS / 2, "{read} for {bounds:?}");
        }
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_messages_of_many_files_are_read_from_the_disk_together() {
    const FILES: usize = 40;
    let mesh = Cluster::durable(&["alice"]);
    let alice = mesh.peer("alice");
    for number in 0..FILES {
        send(&mesh, &number.to_string());
    }
    fill(alice, 1);
    let before = waits_of_reader(alice);
    let listed = alice.ask(json!({"do": "files", "room": "main"}));
    assert_eq!(listed["files"].as_array().unwrap().len(), FILES);
    let requests = waits_of_reader(alice) - before;
    assert!(requests < FILES / 2, "{requests}");
}

/// Returns how often the thread that reads a member's disk has waited, as it does after each request.
fn waits_of_reader(peer: &Peer) -> usize {
    let threads = fs::read_dir(format!("/proc/{}/task", peer.process().pid())).unwrap();
    let mut statuses = threads.filter_map(|thread| fs::read_to_string(thread.ok()?.path().join("status")).ok());
    let status = statuses.find(|status| status.contains("store-read")).unwrap();
    status.lines().find_map(|line| line.strip_prefix("voluntary_ctxt_switches:")).unwrap().trim().parse().unwrap()
}

/// Returns a time after all messages so far, and not after any later one.
fn next_time(peer: &Peer) -> String {
    let now = || peer.ask(json!({"do": "history", "message": peer.say(TICK)}))["entries"][0]["sent_at"].clone();
    let first = now();
    eventually("the clock advances", || now() != first);
    now().as_str().unwrap().into()
}

/// Shares a file through alice, and returns its id.
fn send(mesh: &Cluster, content: &str) -> String {
    fs::write(mesh.path("note"), content).unwrap();
    let sent = mesh.peer("alice").ask(json!({"do": "send", "path": mesh.path("note")}));
    sent["file"]["id"].as_str().unwrap().into()
}

fn fill(peer: &Peer, count: usize) {
    for number in 1..count {
        peer.tell(json!({"do": "say", "text": FILLER}));
        // Waiting now and then keeps the member's queue of commands short.
        if number % 250 == 0 {
            peer.ask(json!({"do": "status"}));
        }
    }
    place_of(peer, &peer.say(FILLER));
}

/// Offers a member's control socket under the name `tap`, and counts the fillers that shell commands get through it.
fn tap(mesh: &Cluster, member: &str) -> Arc<AtomicUsize> {
    let listener = UnixListener::bind(mesh.home().socket("tap")).unwrap();
    let socket = mesh.home().socket(member);
    let fillers = Arc::<AtomicUsize>::default();
    let counted = fillers.clone();
    thread::spawn(move || {
        for shell in listener.incoming().flatten() {
            let member = UnixStream::connect(&socket).unwrap();
            let mut questions = shell.try_clone().unwrap();
            let mut to_member = member.try_clone().unwrap();
            thread::spawn(move || {
                let _ = io::copy(&mut questions, &mut to_member);
                to_member.shutdown(Shutdown::Both)
            });
            let counted = counted.clone();
            thread::spawn(move || pass_answers(member, shell, &counted));
        }
    });
    fillers
}

fn pass_answers(member: UnixStream, mut shell: UnixStream, fillers: &AtomicUsize) -> io::Result<()> {
    let mut answers = BufReader::new(member);
    let mut line = String::new();
    while answers.read_line(&mut line)? > 0 {
        fillers.fetch_add(line.matches(FILLER).count(), Ordering::SeqCst);
        shell.write_all(line.as_bytes())?;
        line.clear();
    }
    Ok(())
}
