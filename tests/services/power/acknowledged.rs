//! What a group has acknowledged is there after all its members lose power at once.
//!
//! Each check of a group runs a second time on a disk that ignores the syncs in question, and must then fail.

use std::fs;

use mesh_tests::{Outcome, program};
use serde_json::{Value, json};

use super::rack::Rack;

fn ignoring(pattern: &str) -> Rack {
    let rack = Rack::of(1);
    rack.disk("a").ignore(pattern);
    rack
}

pub(super) fn keeps_a_confirmed_line(rack: &mut Rack) -> bool {
    rack.start(Rack::chat);
    rack.confirm("a", "before");
    let place = rack.place("a", "before");
    rack.black_out();
    rack.start(Rack::chat);
    rack.confirm("a", "after");
    rack.until("all have caught up", || rack.hosts.iter().all(|host| rack.place(host, "after").is_some()));
    rack.hosts.iter().all(|host| rack.place(host, "before") == place)
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_confirmed_line_survives_only_if_the_database_is_synced() {
    assert!(keeps_a_confirmed_line(&mut Rack::of(3)));
    assert!(!keeps_a_confirmed_line(&mut ignoring("*/history.db-wal")));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn two_voters_go_on_after_a_power_loss_without_waiting_for_the_third() {
    let mut rack = Rack::of(3);
    rack.start(Rack::chat);
    rack.until_whole();
    for round in ["first", "second", "third"] {
        rack.confirm("a", round);
        rack.black_out();
        rack.hosts = &["a", "b"];
        rack.start(Rack::chat);
    }
    rack.confirm("b", "last");
    assert!(rack.place("b", "third").is_some());
}

fn keeps_its_charter_and_identities(rack: &mut Rack) -> bool {
    let standing = |rack: &Rack| -> Vec<_> {
        let statuses = rack.hosts.iter().map(|host| rack.ask(host, &json!({ "do": "status" })));
        statuses.map(|status| (status["id"].as_str().unwrap().to_owned(), status["fixed_voters"].as_u64())).collect()
    };
    rack.start(Rack::chat);
    rack.until_whole();
    let before = standing(rack);
    assert!(before.iter().all(|(_, voters)| voters.is_some()));
    rack.black_out();
    // Without `--voters`, only the charter tells the members that their voters are fixed.
    rack.start(|rack, host| rack.node(host, "--json"));
    rack.until_whole();
    standing(rack) == before
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_charter_and_the_identities_survive_only_if_they_are_synced() {
    assert!(keeps_its_charter_and_identities(&mut Rack::of(3)));
    assert!(!keeps_its_charter_and_identities(&mut ignoring("*")));
}

pub(super) fn outgrow_the_log(rack: &Rack) {
    rack.until("the key is set", || rack.ask_kv("a", "set first kept") == "ok");
    rack.add_ballast(1_200);
}

/// Waits until only snapshots have the first key, and checks that they survive.
fn keeps_its_snapshots(rack: &mut Rack) -> bool {
    let has_value = |rack: &Rack| rack.hosts.iter().all(|host| rack.ask_kv(host, "peek first") == "value kept");
    rack.until("all have applied the entry", || has_value(rack));
    for host in rack.hosts {
        rack.until("each log is trimmed", || rack.snapshots(host) > 0 && rack.has_trimmed(host, "set first kept"));
    }
    rack.black_out();
    rack.start(Rack::kv);
    let lacks_state = |host: &&str| rack.member(host).stderr().concat().contains("a snapshot must replace them");
    let is_lost = || rack.hosts.iter().all(lacks_state);
    rack.until("the state is back or lost", || is_lost() || has_value(rack));
    !is_lost()
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn state_beyond_the_log_survives_only_if_its_snapshots_are_synced() {
    for (mut rack, survives) in [(Rack::of(3), true), (ignoring("*/data/state/*"), false)] {
        rack.start(Rack::kv);
        outgrow_the_log(&rack);
        assert_eq!(keeps_its_snapshots(&mut rack), survives);
    }
}

fn content() -> Vec<u8> {
    "a line of a report\n".repeat(20_000).into()
}

/// Starts the members, sends a file, and returns its id.
fn send_a_file(rack: &mut Rack) -> Value {
    rack.start(Rack::chat);
    rack.until_whole();
    fs::write(rack.path("report"), content()).unwrap();
    let sent = rack.ask("a", &json!({ "do": "send", "path": rack.path("report") }));
    assert_eq!(sent["event"], "reply", "{sent}");
    let is_confirmed = |history: Value| history["entries"][0]["index"].is_u64();
    rack.until("its message is confirmed", || is_confirmed(rack.ask("a", &json!({ "do": "history" }))));
    sent["file"]["id"].clone()
}

fn fetch(rack: &Rack, host: &str, file: &Value) {
    rack.ask(host, &json!({ "do": "fetch", "file": file, "output": rack.path(host).join("copy") }));
}

fn has_fetched(rack: &Rack, host: &str) -> bool {
    fs::read(rack.path(host).join("copy")).is_ok_and(|copy| copy == content())
}

fn keeps_a_sent_file(rack: &mut Rack) -> bool {
    let file = send_a_file(rack);
    let holds = |rack: &Rack, host: &str| rack.ask(host, &json!({ "do": "files" }))["files"][0]["id"] == file;
    rack.until("all hold the file", || rack.hosts.iter().all(|host| holds(rack, host)));
    rack.black_out();
    rack.start(Rack::chat);
    rack.hosts.iter().all(|host| {
        fetch(rack, host, &file);
        holds(rack, host) && has_fetched(rack, host)
    })
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_sent_file_survives_only_if_it_is_synced() {
    assert!(keeps_a_sent_file(&mut Rack::of(3)));
    assert!(!keeps_a_sent_file(&mut ignoring("*/data/files/*")));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_file_that_a_member_has_fetched_survives() {
    let mut rack = Rack::of(1);
    let file = send_a_file(&mut rack);
    fetch(&rack, "a", &file);
    rack.black_out();
    assert!(has_fetched(&rack, "a"));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_file_that_the_shell_command_has_fetched_survives() {
    let mut rack = Rack::of(1);
    let (file, mut command) = (send_a_file(&mut rack), rack.command("a", program::node()));
    command.args(["fetch", file.as_str().unwrap(), "--output", "a/copy", "--control", "a.sock"]);
    assert_eq!(Outcome::of("fetch", &mut command).code, 0);
    rack.black_out();
    assert!(has_fetched(&rack, "a"));
}
