//! The examples of leader election, as real processes whose leader is killed.

use std::fs;

use mesh_tests::places::eventually;
use mesh_tests::{Process, ports, program};
use rustix::process::Signal;

const NAMES: [&str; 3] = ["ann", "bob", "eve"];

#[test]
fn the_documents_show_the_service_that_is_compiled_and_run() {
    let read = |path: &str| fs::read_to_string(program::root().join(path)).unwrap();
    let guide = read("docs/guide/library.md");
    let mut blocks = guide.split("```rust\n").skip(1).map(|rest| rest.split_once("```").unwrap().0);
    let service = blocks.find(|block| block.contains("fn take_turns")).expect("the guide shows the service");
    assert!(service.contains(".leading()") && service.contains(".fence()"), "{service}");
    for path in ["folkmoot/examples/leading.rs", "folkmoot/src/lib.rs"] {
        assert!(read(path).replace("//! ", "").contains(service), "the service in {path} differs from the guide's");
    }
}

#[test]
fn one_successor_of_a_killed_service_works_with_a_greater_token() {
    let home = tempfile::tempdir().unwrap();
    let addresses = free_addresses();
    let start = |at: usize| {
        let mut command = program::clean(program::example("leading"));
        command.arg(NAMES[at]).arg(home.path().join(NAMES[at])).arg(&addresses[at]).args(&addresses);
        Process::spawn(NAMES[at], &mut command)
    };
    let mut members = Vec::from([0, 1, 2].map(start));
    // The lead may still move just after the founding, so a single piece of work does not show the leader.
    eventually("a member keeps working", || members.iter().any(|member| tokens(member).len() >= 2));
    members.sort_by_key(|member| tokens(member).pop());
    let leader = members.pop().unwrap();
    let earlier = [0, 1].map(|at| tokens(&members[at]).len());
    kill(&leader);
    let old = tokens(&leader).pop().unwrap();

    let since_the_kill = || [0, 1].map(|at| tokens(&members[at]).split_off(earlier[at]));
    eventually("a successor keeps working", || since_the_kill().iter().any(|tokens| tokens.len() >= 2));
    let later = since_the_kill();
    assert_eq!(later.iter().filter(|tokens| !tokens.is_empty()).count(), 1, "{later:?}");
    assert!(later.concat().iter().all(|token| *token > old), "{later:?} after {old}");
}

#[test]
fn the_election_alone_replaces_a_killed_leader_and_never_repeats_an_epoch() {
    let home = tempfile::tempdir().unwrap();
    let addresses = free_addresses();
    let start = |at: usize| {
        let mut command = program::clean(program::example("udp_election"));
        command.arg(home.path().join(NAMES[at])).arg(&addresses[at]).args(&addresses);
        Process::spawn(NAMES[at], &mut command)
    };
    let [ann, bob, eve] = [0, 1, 2].map(start);
    let first = until_led_by(&addresses[0], &[&ann, &bob, &eve]);
    let earlier = eve.stdout().len();
    kill(&ann);
    let second = until_led_by(&addresses[1], &[&bob, &eve]);
    assert!(second > first, "{second} after {first}");
    assert!(eve.stdout()[earlier..].iter().all(|line| epoch(line, &addresses[2]).is_none()), "eve has led too");

    // Nobody is left to tell bob the last epoch.
    kill(&eve);
    kill(&bob);
    let third = until_led_by(&addresses[1], &[&start(1)]);
    assert!(third > second, "{third} after {second}");
}

fn free_addresses() -> [String; 3] {
    NAMES.map(|_| format!("127.0.0.1:{}", ports::free()))
}

/// Kills a process, and waits until all its output has been read.
fn kill(process: &Process) {
    assert!(process.signal(Signal::KILL), "{process:?} has ended by itself");
    process.exit_code();
}

/// Returns the token of each piece of work so far.
fn tokens(member: &Process) -> Vec<String> {
    member.stdout().iter().filter_map(|line| line.strip_prefix("working with the token ")).map(str::to_owned).collect()
}

/// Waits until the last line of every peer names `leader`, and returns its latest epoch.
fn until_led_by(leader: &str, peers: &[&Process]) -> u64 {
    let follows = |peer: &&Process| peer.stdout().last().is_some_and(|line| epoch(line, leader).is_some());
    eventually(&format!("{leader} leads"), || peers.iter().all(follows));
    peers.iter().flat_map(|peer| peer.stdout()).filter_map(|line| epoch(&line, leader)).max().unwrap()
}

/// Returns the epoch of a line that says that `leader` leads.
fn epoch(line: &str, leader: &str) -> Option<u64> {
    line.strip_prefix(leader)?.strip_prefix(" leads in epoch ")?.split(' ').next()?.parse().ok()
}
