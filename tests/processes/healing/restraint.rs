//! Nothing but the proven end of voters without disks lets a leader take over by itself.

use std::time::Duration;
use std::{fs, thread};

use mesh_tests::Network;
use mesh_tests::places::{say_confirmed, until_voters};
use serde_json::json;

use super::{Machine, NAMES, is_healed};

/// Three times as long as a leader waits before it takes over. No event says that it has decided against that.
const LONG_ENOUGH: Duration = Duration::from_secs(3);

#[test]
fn a_paused_majority_is_waited_for() {
    let machine = Machine::of(3);
    NAMES[..2].iter().for_each(|name| machine.mesh.peer(name).stop());
    must_wait(&machine, "cy");
    NAMES[..2].iter().for_each(|name| machine.mesh.peer(name).resume());
    NAMES[..3].iter().for_each(|name| machine.must_be_whole(name));
}

#[test]
fn a_paused_member_delays_the_healing_until_it_answers() {
    let machine = Machine::of(5);
    machine.mesh.peer("eve").stop();
    machine.kill_at_once(&["ada", "bob", "cy"]);
    must_wait(&machine, "dee");
    let findings = machine.mesh.peer("dee").ask(json!({"do": "doctor"}))["findings"].to_string();
    assert!(findings.contains("waits for an answer from eve") && !findings.contains("takeover"), "{findings}");
    machine.mesh.peer("eve").resume();
    machine.must_be_whole("eve");
}

#[test]
fn voters_with_disks_are_waited_for() {
    let mut machine = Machine::empty();
    for launch in [machine.with_disk("ada"), machine.launch("bob"), machine.launch("cy")] {
        machine.mesh.start(launch).ready();
    }
    until_voters(&machine.mesh, 3);
    machine.kill_at_once(&["ada", "bob"]);
    must_wait(&machine, "cy");
    machine.mesh.start(machine.with_disk("ada"));
    machine.must_be_whole("cy");
}

#[test]
fn deleted_presence_files_prove_nothing() {
    let machine = Machine::of(3);
    say_confirmed(&machine.mesh, "cy", "before");
    NAMES[..2].iter().for_each(|name| machine.mesh.peer(name).stop());
    let user = rustix::process::geteuid().as_raw();
    fs::remove_dir_all(machine.mesh.path(&format!("folkmoot-{user}"))).unwrap();
    machine.kill_at_once(&NAMES[..2]);
    must_wait(&machine, "cy");
    let findings = machine.mesh.peer("cy").ask(json!({"do": "doctor"}))["findings"].to_string();
    assert!(findings.contains("takeover") && !findings.contains("job") && !findings.contains("once"), "{findings}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_firewall_that_drops_proves_nothing() {
    partition_by("meta l4proto tcp drop");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_firewall_that_rejects_proves_nothing() {
    partition_by("tcp flags & rst == 0 reject with tcp reset");
}

fn partition_by(rule: &str) {
    let Some(network) = Network::of(["laptop"]) else { return };
    let mut machine = Machine::empty();
    for name in &NAMES[..3] {
        machine.mesh.start(machine.launch(name).inside(network.namespace("laptop"))).ready();
    }
    until_voters(&machine.mesh, 3);
    network.filter("laptop", &[rule]);
    must_wait(&machine, "cy");
    network.filter("laptop", &[]);
    NAMES[..3].iter().for_each(|name| machine.must_be_whole(name));
}

/// Checks that a member loses its quorum, and that nobody takes over.
fn must_wait(machine: &Machine, name: &str) {
    let peer = machine.mesh.peer(name);
    machine.mesh.agree_among(&[name]);
    thread::sleep(LONG_ENOUGH);
    assert_eq!(peer.ask(json!({"do": "status"}))["quorum"], false);
    assert!(machine.mesh.peers().iter().all(|peer| peer.count(is_healed) == 0));
}
