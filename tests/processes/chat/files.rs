//! Files outlive their sender and arrive whole.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use mesh_tests::Cluster;
use mesh_tests::places::{eventually, place_of, until_voters};
use rand::rngs::StdRng;
use rand::{Rng as _, SeedableRng as _};
use serde_json::json;

/// Writes a file of random bytes, and returns them.
pub(super) fn create(mesh: &Cluster, name: &str, size: usize) -> Vec<u8> {
    let mut bytes = vec![0; size];
    StdRng::seed_from_u64(size as u64).fill_bytes(&mut bytes);
    fs::write(mesh.path(name), &bytes).expect("the directory is ours");
    bytes
}

fn copy_at(mesh: &Cluster, name: &str, id: &str) -> PathBuf {
    mesh.path(name).join("files").join(id)
}

pub(super) fn has(mesh: &Cluster, name: &str, bytes: &[u8]) -> bool {
    fs::read(mesh.path(name)).is_ok_and(|found| found == bytes)
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_latecomer_gets_a_file_although_its_sender_and_a_holder_die() {
    let mut mesh = Cluster::durable(&["alice", "bob", "carol"]);
    // The largest file would keep the machine too busy for the tests beside this one.
    let mib = std::env::var("FILE_MIB").map_or(12, |size| size.parse().unwrap());
    let bytes = create(&mesh, "dump", mib << 20);
    let id = mesh.output("alice", &["send", "dump"]);
    mesh.start(mesh.diskless("dave")).ready();
    mesh.all_linked();
    mesh.peer("alice").kill();
    let [bob, carol, dave] = ["bob", "carol", "dave"].map(|name| mesh.peer(name));
    assert_eq!(bob.hears(&format!("file: dump ({mib}.0 MiB)"))["file"]["id"], id);
    // While carol stands still, the first bytes can only come from bob.
    carol.stop();
    dave.tell(json!({"do": "fetch", "file": id, "output": mesh.path("copy"), "ref": "fetch"}));
    let has_bytes = |name: &str| fs::metadata(mesh.path(name)).is_ok_and(|file| file.len() > 0);
    eventually("the first bytes are there", || has_bytes(&format!(".folkmoot-{id:.16}.part")) || has_bytes("copy"));
    bob.kill();
    carol.resume();
    assert!(dave.wait("the end", |event| event["ref"] == "fetch").is("reply"));
    assert!(has(&mesh, "copy", &bytes));
}

#[test]
fn a_damaged_copy_is_never_passed_on() {
    let mut mesh = Cluster::durable(&["alice", "bob"]);
    let bytes = create(&mesh, "dump", 3 << 20);
    let id = mesh.output("alice", &["send", "dump"]);
    let damage = |mesh: &Cluster, name| {
        let mut copy = fs::read(copy_at(mesh, name, &id)).unwrap();
        copy[2 << 20] ^= 1;
        fs::write(copy_at(mesh, name, &id), copy).unwrap();
    };
    mesh.start(mesh.diskless("carol").with("--file-quota", 0)).ready();
    mesh.all_linked();
    damage(&mesh, "alice");
    mesh.output("carol", &["fetch", &id, "--output", "first"]);
    assert!(has(&mesh, "first", &bytes));
    mesh.peer("alice").kill();
    damage(&mesh, "bob");
    assert_ne!(mesh.run("carol", &["fetch", &id, "--output", "second"]).code, 0);
    assert!(!mesh.path("second").exists());
}

#[test]
fn a_backup_names_a_lost_file_until_it_is_copied_back_from_an_old_directory() {
    let mut mesh = Cluster::durable(&["alice"]);
    let bytes = create(&mesh, "dump", 1000);
    let id = mesh.output("alice", &["send", "dump"]);
    let bob = mesh.on_disk("bob").with("--file-quota", 0);
    let bob = mesh.start(bob);
    place_of(bob, &bob.say("I have no room for files"));
    until_voters(&mesh, 2);
    mesh.peer("alice").leave();
    fs::rename(mesh.path("alice"), mesh.path("old")).unwrap();
    mesh.join("alice");
    let backup = mesh.run("bob", &["backup", "first.db"]);
    assert!(backup.code == 1 && backup.stderr.iter().any(|line| line.contains(&id)), "{backup:?}");
    assert!(mesh.path("first.db").exists());

    mesh.peer("alice").leave();
    assert!(
        Command::new("cp").args(["-a", "old/files", "alice/"]).current_dir(mesh.home()).status().unwrap().success()
    );
    mesh.join("alice");
    mesh.all_linked();
    mesh.output("bob", &["backup", "second.db"]);
    mesh.output("bob", &["fetch", &id, "--output", "copy"]);
    assert!(has(&mesh, "copy", &bytes));
}

#[test]
fn what_does_not_fit_or_is_private_is_refused_and_nothing_is_overwritten() {
    let mut mesh = Cluster::durable(&["alice"]);
    mesh.start(mesh.diskless("bob").with("--file-quota", "1MiB")).ready();
    let (small, _) = (create(&mesh, "small", 1000), create(&mesh, "large", 2 << 20));
    fs::File::create(mesh.path("huge")).unwrap().set_len((100 << 20) + 1).unwrap();
    let id = mesh.output("bob", &["send", "small"]);
    for (name, command, code) in [
        ("bob", json!({"do": "send", "path": mesh.path("large")}), "quota"),
        ("alice", json!({"do": "send", "path": mesh.path("huge")}), "too_large"),
        ("alice", json!({"do": "send", "path": mesh.path("large"), "to": "bob"}), "bad_command"),
        ("alice", json!({"do": "send", "path": mesh.path("alice")}), "bad_file"),
        ("alice", json!({"do": "fetch", "file": "ab".repeat(32), "output": mesh.path("new")}), "unknown_file"),
        ("alice", json!({"do": "fetch", "file": id, "output": mesh.path("large")}), "bad_file"),
    ] {
        assert_eq!(mesh.peer(name).ask(command.clone())["code"], code, "{command}");
    }
    mesh.output("alice", &["fetch", &id, "--output", "new"]);
    assert!(has(&mesh, "new", &small));
    assert_eq!(mesh.peer("alice").count(|event| event.is("message")), 1);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_lost_copy_is_replaced_and_a_retraction_deletes_them_all() {
    let mut mesh = Cluster::durable(&["alice", "bob", "carol"]);
    create(&mesh, "dump", 1000);
    let id = mesh.output("alice", &["send", "dump"]);
    mesh.join("dave");
    mesh.peer("carol").tell(json!({"do": "leave"}));
    eventually("dave has a copy", || copy_at(&mesh, "dave", &id).exists());
    let message = mesh.peer("alice").hears("file: dump (1000 B)").text("id");
    mesh.output("alice", &["retract", &message]);
    mesh.join("carol");
    for name in ["alice", "bob", "carol", "dave"] {
        eventually("the copy is deleted", || !copy_at(&mesh, name, &id).exists());
    }
}
