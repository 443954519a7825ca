//! Replicated state beyond what the log keeps, with `examples/kv` on loopback.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::thread;

use mesh_tests::places::eventually;
use mesh_tests::{Outcome, Process, program};
use rustix::process::Signal;

use crate::trio::{NAMES, Trio};

const KEYS: usize = 200;
const VALUE_BYTES: usize = 2_000;
const ROUNDS: usize = 25;

fn start(trio: &Trio, at: usize) -> Process {
    let [own, a, b, c] = [at, 0, 1, 2].map(|at| format!("127.0.0.1:{}", trio.ports[at]));
    let mut command = trio.home.command(program::example("kv"));
    Process::spawn(
        NAMES[at],
        command.env("KV_KEEP_MIB", "1").args([NAMES[at], NAMES[at], &own, "127.0.0.1:0", &a, &b, &c]),
    )
}

fn ask(member: &Process, lines: impl Iterator<Item = String>) -> Vec<String> {
    let serving = member.line("its address", |line| line.starts_with("serving on "));
    let (stream, lines) = (TcpStream::connect(&serving["serving on ".len()..]).unwrap(), lines.collect::<Vec<_>>());
    thread::scope(|scope| {
        scope.spawn(|| (&stream).write_all((lines.join("\n") + "\n").as_bytes()));
        BufReader::new(&stream).lines().take(lines.len()).map(Result::unwrap).collect()
    })
}

fn tell(member: &Process, line: &str) -> String {
    ask(member, [line.into()].into_iter()).remove(0)
}

fn value(round: usize, key: usize) -> String {
    format!("{round}/{key}/").repeat(VALUE_BYTES)[..VALUE_BYTES].into()
}

/// Sets every key. The log keeps less than three rounds, so a member that stalls for a moment may take a snapshot in
/// place of its own entries. It cannot tell their outcome then, and they are sent again.
fn write_round(member: &Process, round: usize) {
    eventually("the round is written", || {
        let answers = ask(member, (0..KEYS).map(|key| format!("set {key} {}", value(round, key))));
        let failed: Vec<_> = answers.iter().filter(|answer| *answer != "ok").collect();
        assert!(failed.iter().all(|answer| answer.ends_with("has not caught up with the group")), "{failed:?}");
        failed.is_empty()
    });
}

fn has_last_round(member: &Process) -> bool {
    let answers = ask(member, (0..KEYS).map(|key| format!("get {key}")).chain(["get first".into()]));
    answers
        .into_iter()
        .eq((0..KEYS).map(|key| value(ROUNDS, key)).chain(["kept".into()]).map(|value| format!("value {value}")))
}

/// Returns the snapshots, the latest last. A member that is killed while it replaces one leaves two.
fn snapshots(data_dir: &Path) -> Vec<PathBuf> {
    let files = fs::read_dir(data_dir.join("state")).unwrap().map(|file| file.unwrap().path());
    let mut snapshots: Vec<_> = files.filter(|path| path.extension().is_some_and(|end| end == "snapshot")).collect();
    snapshots.sort();
    snapshots
}

fn end(member: &Process) {
    member.signal(Signal::KILL);
    member.exit_code();
}

/// Starts three members, and writes until each has deleted the beginning of its log.
fn outgrow_the_log(trio: &Trio) -> [Process; 3] {
    let members = [0, 1, 2].map(|at| start(trio, at));
    assert_eq!(tell(&members[0], "set first kept"), "ok");
    for round in 1..=ROUNDS {
        write_round(&members[round % 3], round);
    }
    let backup = |at: usize| {
        let file = trio.path("backup");
        let _ = fs::remove_file(&file);
        folkmoot::backup::write(&trio.path(NAMES[at]), &file, |_, _| ())
            .map_or(u64::MAX, |_| fs::metadata(&file).unwrap().len())
    };
    eventually("the logs are cut", || (0..3).all(|at| backup(at) < (ROUNDS * KEYS * VALUE_BYTES / 4) as u64));
    members
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn the_state_outlives_the_log_and_a_damaged_snapshot_is_not_believed() {
    let trio = Trio::new();
    let mut members = outgrow_the_log(&trio);
    end(&members[2]);
    fs::remove_dir_all(trio.path("carol")).unwrap();
    members[2] = start(&trio, 2);
    eventually("a newcomer has the state", || has_last_round(&members[2]));

    members.iter().for_each(end);
    let damaged = snapshots(&trio.path("alice")).pop().unwrap();
    let mut bytes = fs::read(&damaged).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&damaged, &bytes).unwrap();
    members = [0, 1, 2].map(|at| start(&trio, at));
    eventually("all have the state again", || members.iter().all(has_last_round));
    assert_eq!(fs::read(damaged.with_extension("damaged")).unwrap(), bytes);

    members.iter().for_each(end);
    NAMES.iter().flat_map(|name| snapshots(&trio.path(name))).for_each(|path| fs::write(path, b"").unwrap());
    members = [0, 1, 2].map(|at| start(&trio, at));
    for why in ["is damaged", "a snapshot must replace them"] {
        members[0].complaint(why, |line| line.contains(why));
    }
    assert!(tell(&members[0], "peek first").starts_with("error"));
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn the_last_disk_passes_the_state_on_through_a_takeover() {
    let trio = Trio::new();
    let mut members = outgrow_the_log(&trio);
    assert!(has_last_round(&members[0]));
    for at in [1, 2] {
        end(&members[at]);
        fs::remove_dir_all(trio.path(NAMES[at])).unwrap();
    }
    eventually("a disk is lacking", || tell(&members[0], "takeover bob carol").contains("needs 1 more"));

    [1, 2].into_iter().for_each(|at| members[at] = start(&trio, at));
    eventually("all three vote", || {
        members.iter().for_each(|member| drop(tell(member, "takeover bob carol")));
        members.iter().all(|member| tell(member, "missing") == "0") && members.iter().all(has_last_round)
    });
    end(&members[0]);
    eventually("the newcomers go on alone", || tell(&members[1], "set later 1") == "ok");
    assert!(has_last_round(&members[2]));
}

#[test]
fn a_member_without_a_data_directory_has_a_program_take_over() {
    let trio = Trio::new();
    let mut members = [0, 1, 2].map(|at| start(&trio, at));
    eventually("the key is set", || tell(&members[0], "set first kept") == "ok");
    for at in [1, 2] {
        end(&members[at]);
        fs::remove_dir_all(trio.path(NAMES[at])).unwrap();
    }
    members[1] = start(&trio, 1);

    let folkmoot = |words: &str| trio.home.shell("rescue", words.split(' '));
    let options = format!("--headless --name rescue --port 0 --leader 127.0.0.1:{}", trio.ports[0]);
    let rescue = Process::spawn("rescue", &mut folkmoot(&options));
    eventually("a quorum follows the takeover", || {
        let outcome = Outcome::of("takeover", &mut folkmoot("takeover bob carol"));
        outcome.code == 0 && outcome.stdout.concat().contains("has a quorum again")
    });
    end(&rescue);
    eventually("the store works", || tell(&members[1], "set later 1") == "ok");
    assert_eq!(tell(&members[1], "get first"), "value kept");
}
