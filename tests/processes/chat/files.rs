//! Files outlive their sender and arrive whole.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use mesh_tests::PATIENCE;
use mesh_tests::places::{eventually, eventually_within, place_of, until_voters};
use rand::rngs::StdRng;
use rand::{Rng as _, SeedableRng as _};
use serde_json::json;

use super::Crew;

/// Writes a file of random bytes, and returns them.
pub(super) fn create(crew: &Crew, name: &str, size: usize) -> Vec<u8> {
    let mut bytes = vec![0; size];
    StdRng::seed_from_u64(size as u64).fill_bytes(&mut bytes);
    fs::write(crew.path(name), &bytes).expect("the directory is ours");
    bytes
}

fn copy_at(crew: &Crew, name: &str, id: &str) -> PathBuf {
    crew.path(name).join("files").join(id)
}

pub(super) fn has(crew: &Crew, name: &str, bytes: &[u8]) -> bool {
    fs::read(crew.path(name)).is_ok_and(|found| found == bytes)
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_latecomer_gets_a_file_although_its_sender_and_a_holder_die() {
    let mut crew = Crew::of(&["alice", "bob", "carol"]);
    // The largest file would keep the machine too busy for the tests beside this one.
    let mib = std::env::var("FILE_MIB").map_or(12, |size| size.parse().unwrap());
    let bytes = create(&crew, "dump", mib << 20);
    let id = crew.output("alice", &["send", "dump"]);
    crew.mesh.start(crew.launch("dave")).ready();
    crew.mesh.all_linked();
    crew.mesh.peer("alice").kill();
    let [bob, carol, dave] = ["bob", "carol", "dave"].map(|name| crew.mesh.peer(name));
    assert_eq!(bob.hears(&format!("file: dump ({mib}.0 MiB)"))["file"]["id"], id);
    // While carol stands still, the first bytes can only come from bob.
    carol.stop();
    dave.tell(json!({"do": "fetch", "file": id, "output": crew.path("copy"), "ref": "fetch"}));
    let has_bytes = |name: &str| fs::metadata(crew.path(name)).is_ok_and(|file| file.len() > 0);
    eventually("the first bytes are there", || has_bytes(&format!(".folkmoot-{id:.16}.part")) || has_bytes("copy"));
    bob.kill();
    carol.resume();
    assert!(dave.wait("the end", |event| event["ref"] == "fetch").is("reply"));
    assert!(has(&crew, "copy", &bytes));
}

#[test]
fn a_damaged_copy_is_never_passed_on() {
    let mut crew = Crew::of(&["alice", "bob"]);
    let bytes = create(&crew, "dump", 3 << 20);
    let id = crew.output("alice", &["send", "dump"]);
    let damage = |crew: &Crew, name| {
        let mut copy = fs::read(copy_at(crew, name, &id)).unwrap();
        copy[2 << 20] ^= 1;
        fs::write(copy_at(crew, name, &id), copy).unwrap();
    };
    crew.mesh.start(crew.launch("carol").with("--file-quota", 0)).ready();
    crew.mesh.all_linked();
    damage(&crew, "alice");
    crew.output("carol", &["fetch", &id, "--output", "first"]);
    assert!(has(&crew, "first", &bytes));
    crew.mesh.peer("alice").kill();
    damage(&crew, "bob");
    assert_ne!(crew.run("carol", &["fetch", &id, "--output", "second"]).code, 0);
    assert!(!crew.path("second").exists());
}

#[test]
fn a_backup_names_a_lost_file_until_it_is_copied_back_from_an_old_directory() {
    let mut crew = Crew::of(&["alice"]);
    let bytes = create(&crew, "dump", 1000);
    let id = crew.output("alice", &["send", "dump"]);
    let bob = crew.launch("bob").with("--data-dir", crew.path("bob").display()).with("--file-quota", 0);
    let bob = crew.mesh.start(bob);
    place_of(bob, &bob.say("I have no room for files"));
    until_voters(&crew.mesh, 2);
    crew.mesh.peer("alice").leave();
    fs::rename(crew.path("alice"), crew.path("old")).unwrap();
    crew.start("alice");
    let backup = crew.run("bob", &["backup", "first.db", "--files", "first"]);
    assert!(backup.code == 1 && backup.stderr.iter().any(|line| line.contains(&id)), "{backup:?}");

    crew.mesh.peer("alice").leave();
    assert!(Command::new("cp").args(["-a", "old/files", "alice/"]).current_dir(&crew.home).status().unwrap().success());
    crew.start("alice");
    crew.mesh.all_linked();
    crew.output("bob", &["backup", "second.db", "--files", "second"]);
    crew.output("bob", &["fetch", &id, "--output", "copy"]);
    assert!(has(&crew, "copy", &bytes));
}

#[test]
fn what_does_not_fit_or_is_private_is_refused_and_nothing_is_overwritten() {
    let mut crew = Crew::of(&["alice"]);
    crew.mesh.start(crew.launch("bob").with("--file-quota", "1MiB")).ready();
    let (small, _) = (create(&crew, "small", 1000), create(&crew, "large", 2 << 20));
    fs::File::create(crew.path("huge")).unwrap().set_len((100 << 20) + 1).unwrap();
    let id = crew.output("bob", &["send", "small"]);
    for (name, command, code) in [
        ("bob", json!({"do": "send", "path": crew.path("large")}), "quota"),
        ("alice", json!({"do": "send", "path": crew.path("huge")}), "too_large"),
        ("alice", json!({"do": "send", "path": crew.path("large"), "to": "bob"}), "bad_command"),
        ("alice", json!({"do": "send", "path": crew.path("alice")}), "bad_file"),
        ("alice", json!({"do": "fetch", "file": "ab".repeat(32), "output": crew.path("new")}), "unknown_file"),
        ("alice", json!({"do": "fetch", "file": id, "output": crew.path("large")}), "bad_file"),
    ] {
        assert_eq!(crew.mesh.peer(name).ask(command.clone())["code"], code, "{command}");
    }
    crew.output("alice", &["fetch", &id, "--output", "new"]);
    assert!(has(&crew, "new", &small));
    assert_eq!(crew.mesh.peer("alice").count(|event| event.is("message")), 1);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_lost_copy_is_replaced_and_a_retraction_deletes_them_all() {
    let mut crew = Crew::of(&["alice", "bob", "carol"]);
    create(&crew, "dump", 1000);
    let id = crew.output("alice", &["send", "dump"]);
    crew.start("dave");
    crew.mesh.peer("carol").tell(json!({"do": "leave"}));
    eventually_within(3 * PATIENCE, "dave has a copy", || copy_at(&crew, "dave", &id).exists());
    let message = crew.mesh.peer("alice").hears("file: dump (1000 B)").text("id");
    crew.output("alice", &["retract", &message]);
    crew.start("carol");
    for name in ["alice", "bob", "carol", "dave"] {
        eventually("the copy is deleted", || !copy_at(&crew, name, &id).exists());
    }
}
