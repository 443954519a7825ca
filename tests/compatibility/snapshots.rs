//! A state snapshot of `examples/kv` travels between a release and the current version, in both directions.

use std::fs;
use std::path::Path;

use mesh_tests::kv::Kv;
use mesh_tests::places::eventually;
use mesh_tests::{ports, program};
use rustix::process::Signal;

use crate::release::Release;

const NAMES: [&str; 3] = ["alice", "bob", "carol"];

/// The state has 2.4 MB, so that a transfer takes many chunks and several requests.
const KEYS: usize = 300;
const VALUE_BYTES: usize = 8_000;

/// The first value written. Once the logs lack it, only a snapshot can bring it.
const FIRST: &str = "only-in-a-snapshot";

#[test]
fn the_current_version_fetches_a_snapshot_from_a_release() {
    let release = Release::latest();
    replace_a_voter(release, &release.kv(), program::example("kv"));
}

#[test]
fn a_release_fetches_a_snapshot_from_the_current_version() {
    let release = Release::latest();
    replace_a_voter(release, program::example("kv"), &release.kv());
}

/// Replaces one of three `holder`s with an empty `newcomer`, whose directory then goes to a `holder` again.
fn replace_a_voter(release: Release, holder: &Path, newcomer: &Path) {
    let (home, ports) = (tempfile::tempdir().unwrap(), [(); 3].map(|()| ports::free()));
    let released = release.kv();
    let start = |version, at: usize, keep_mib| Kv::start(version, home.path(), NAMES[at], ports[at], &ports, keep_mib);
    // A group that the current version founds may have a level that keeps the release out.
    let mut members = [0, 1, 2].map(|at| start(&released, at, 1));
    if holder != released {
        members.iter().for_each(|member| write(member, &["set founded 1".into()]));
        members.iter().for_each(kill);
        members = [0, 1, 2].map(|at| start(holder, at, 1));
    }
    let [alice, bob, carol] = members;
    write(&alice, &[format!("set first {FIRST}")]);
    for keys in (0..KEYS).collect::<Vec<_>>().chunks(20) {
        write(&alice, &keys.iter().map(|key| format!("set {key} {}", value(*key))).collect::<Vec<_>>());
    }
    eventually("the logs are cut", || {
        write(&alice, &[format!("set filler {}", value(0))]);
        NAMES[..2].iter().all(|name| log_lacks_the_first_value(&home.path().join(name)))
    });

    kill(&carol);
    fs::remove_dir_all(home.path().join("carol")).unwrap();
    let carol = start(newcomer, 2, 100);
    until_it_has_the_state(&carol);
    eventually("the newcomer votes", || [&alice, &bob, &carol].iter().all(|member| member.ask("missing") == "0"));
    kill(&bob);
    write(&carol, &["set later 1".into()]);
    eventually("the holder reads the newcomer's value", || alice.ask("get later") == "value 1");

    // Nobody else has the state now, so it can come only from the snapshot that the newcomer saved.
    [&alice, &carol].into_iter().for_each(kill);
    until_it_has_the_state(&start(holder, 2, 100));
}

fn value(key: usize) -> String {
    format!("{key}/").repeat(VALUE_BYTES)[..VALUE_BYTES].into()
}

/// Repeats writes that fail, as they may while the leader changes.
fn write(member: &Kv, requests: &[String]) {
    eventually("the values are written", || {
        member.ask_all(requests).iter().filter(|answer| *answer == "ok").count() == requests.len()
    });
}

fn log_lacks_the_first_value(data_dir: &Path) -> bool {
    let scratch = tempfile::tempdir().unwrap();
    let backup = scratch.path().join("backup");
    let entry = format!("set first {FIRST}");
    folkmoot::backup::write(data_dir, &backup, |_, _| ()).is_ok()
        && !String::from_utf8_lossy(&fs::read(backup).unwrap()).contains(&entry)
}

fn until_it_has_the_state(member: &Kv) {
    eventually("the snapshot is loaded", || member.ask("peek first") == format!("value {FIRST}"));
    let requests: Vec<_> = (0..KEYS).map(|key| format!("peek {key}")).collect();
    let expected: Vec<_> = (0..KEYS).map(|key| format!("value {}", value(key))).collect();
    eventually("the state is whole", || member.ask_all(&requests) == expected);
}

fn kill(member: &Kv) {
    member.process().signal(Signal::KILL);
    member.process().exit_code();
}
