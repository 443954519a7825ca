//! What `--keep` has not deleted outlasts the hosts that stored it.

#![cfg(test)]

use std::fs;

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, eventually_within, place_of, until_voters};
use mesh_tests::{Cluster, Launch, PATIENCE, Peer, doctor, ports};
use serde_json::json;

use super::hosting::host_launch;
use super::visiting::{file_of, upload};

const NAMES: [&str; 3] = ["alice", "bob", "carol"];

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn the_kept_messages_and_files_survive_the_replacement_of_every_host() {
    let mut mesh = Cluster::durable(&[]);
    let ports = NAMES.map(|_| ports::free());
    let launches = [0, 1, 2].map(|at| {
        let launch = host_launch(&mesh, NAMES[at]).port(ports[at]).with("--voters", 3);
        ports.iter().map(|port| format!("127.0.0.1:{port}")).fold(launch, Launch::leader)
    });
    for launch in &launches {
        mesh.start(launch.clone().with("--keep", "1MiB"));
    }
    until_voters(&mesh, 3);
    mesh.all_linked();
    write_until_trimmed(&mesh);
    let alice = mesh.peer("alice");
    let sent = upload(&Visitor::owner(alice), "name=runbook", "restart it");
    place_of(alice, sent["message"].as_str().unwrap());
    // This also puts the file behind everybody's latest snapshot.
    write_until_trimmed(&mesh);
    write_until_trimmed(&mesh);

    for (name, launch) in NAMES.into_iter().zip(launches) {
        mesh.peer(name).kill();
        fs::remove_dir_all(mesh.path(name)).unwrap();
        mesh.start(launch.with("--keep", "1h").with("--file-quota", "50MiB")).ready();
        // A rollout may wait for either check.
        eventually_within(2 * PATIENCE, "the new host is healthy", || {
            Visitor::owner(mesh.peer(name)).get("/ready").status == 200 || doctor::passes(&mesh.run(name, &["doctor"]))
        });
        assert!(mesh.path(name).join("files").join(file_of(&sent)).exists(), "{name} is healthy without the file");
    }
    for name in NAMES {
        assert!(mesh.output(name, &["export"]).contains("runbook"));
        assert_eq!(mesh.output(name, &["fetch", file_of(&sent), "--output", "-"]), "restart it");
    }
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn the_first_cut_after_a_restore_takes_only_the_oldest_part() {
    let mut mesh = Cluster::durable(&[]);
    let [alice, bob] = ["alice", "bob"].map(|name| host_launch(&mesh, name).with("--voters", 1).with("--keep", "1MiB"));
    mesh.start(alice).ready();
    write_until_trimmed(&mesh);
    mesh.output("alice", &["say", "runbook"]);
    write_until_trimmed(&mesh);
    write_until_trimmed(&mesh);
    assert!(mesh.output("alice", &["backup", "backup.db"]).contains("it is complete only from #"));
    mesh.peer("alice").kill();

    let restored = mesh.home().run("restore backup.db --data-dir bob");
    assert!(restored.stdout.concat().contains("history   complete from #"), "{restored:?}");
    mesh.start(bob).ready();
    eventually("bob takes over", || mesh.run("bob", &["takeover", "alice"]).code == 0);
    write_until_trimmed(&mesh);
    assert!(mesh.output("bob", &["export"]).contains("runbook"));
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn the_first_cut_of_a_log_without_snapshots_spares_the_latest_messages() {
    let mut mesh = Cluster::durable(&[]);
    let launch = host_launch(&mesh, "alice").with("--voters", 1);
    let alice = mesh.start(launch.clone());
    alice.ready();
    for _ in 0..200 {
        place_of(alice, &alice.say(&"filler ".repeat(1_000)));
    }
    alice.kill();
    let alice = mesh.start(launch.with("--keep", "1MiB"));
    alice.ready();
    eventually_within(2 * PATIENCE, "the log is cut", || {
        place_of(alice, &alice.say(&"filler ".repeat(300)));
        first_index(alice) > Some(1)
    });
    let kept = mesh.output("alice", &["export"]).len();
    assert!((200_000..1_000_000).contains(&kept), "{kept} bytes are left");
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_new_host_becomes_ready_without_a_file_that_it_has_no_room_for() {
    let mut mesh = Cluster::durable(&[]);
    let alice = mesh.start(host_launch(&mesh, "alice"));
    alice.ready();
    upload(&Visitor::owner(alice), "name=large", &"x".repeat(200_000));
    let small = upload(&Visitor::owner(alice), "name=small", "x");
    let launch = host_launch(&mesh, "bob").leader(mesh.peer("alice").address()).with("--file-quota", "100KiB");
    let bob = Visitor::owner(mesh.start(launch));
    eventually_within(2 * PATIENCE, "bob is ready", || bob.get("/ready").status == 200);
    assert!(mesh.path("bob").join("files").join(file_of(&small)).exists());
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_new_host_is_not_excused_from_a_file_by_copies_in_memory() {
    let mut mesh = Cluster::durable(&[]);
    let address = mesh.start(host_launch(&mesh, "alice")).address();
    for name in ["bob", "carol"] {
        mesh.start(mesh.launch(name).leader(&address)).ready();
    }
    mesh.all_linked();
    let sent = upload(&Visitor::owner(mesh.peer("alice")), "name=runbook", "steps");
    assert_eq!(sent["copies"], 3);
    let dave = Visitor::owner(mesh.start(host_launch(&mesh, "dave").leader(&address)));
    eventually_within(2 * PATIENCE, "dave is ready", || dave.get("/ready").status == 200);
    assert!(mesh.path("dave").join("files").join(file_of(&sent)).exists());
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_spare_that_was_ready_waits_for_the_files_of_a_retired_host() {
    let mut mesh = Cluster::durable(&[]);
    for name in NAMES {
        mesh.start(host_launch(&mesh, name).with("--voters", 1)).ready();
    }
    mesh.all_linked();
    let sent = upload(&Visitor::owner(mesh.peer("alice")), "name=runbook", "steps");
    let dave = Visitor::owner(mesh.start(host_launch(&mesh, "dave").with("--voters", 1)));
    let until_ready = || eventually_within(2 * PATIENCE, "dave is ready", || dave.get("/ready").status == 200);
    until_ready();
    mesh.peer("bob").kill();
    until_ready();
    assert!(mesh.path("dave").join("files").join(file_of(&sent)).exists());
}

/// Writes until every member has deleted another part of its log.
fn write_until_trimmed(mesh: &Cluster) {
    let peers = mesh.live();
    let before: Vec<_> = peers.iter().map(|peer| first_index(peer)).collect();
    eventually_within(2 * PATIENCE, "all have cut their logs", || {
        place_of(peers[0], &peers[0].say(&"filler ".repeat(1_000)));
        peers.iter().zip(&before).all(|(peer, before)| first_index(peer) > *before)
    });
}

/// Returns the index of the oldest message that a member still has.
fn first_index(peer: &Peer) -> Option<u64> {
    // A whole page of these long messages would take an unoptimised member longer than the write before it.
    peer.ask(json!({"do": "history", "from": 1, "limit": 1}))["first"].as_u64()
}
