//! Shared files survive a restore, and rot in one copy.

use std::fs;

use mesh_tests::places::{eventually, eventually_within, say_confirmed};
use mesh_tests::{Cluster, PATIENCE};
use serde_json::json;

use super::{complains, damage, finding, json_output, kill_all, list, take_over};

#[test]
fn files_that_only_others_hold_are_saved_and_come_back_unless_they_are_retracted() {
    let mut mesh = Cluster::durable(&["alice"]);
    mesh.start(mesh.on_disk("bob").with("--file-quota", 0)).ready();
    let id = share(&mesh, "report");
    let retracted = share(&mesh, "secret");
    let message = mesh.peer("alice").hears("file: secret (6 B)").text("id");
    mesh.home().output(&format!("retract {message} --control alice.sock"));
    mesh.home().output("backup backup.db --files saved --control bob.sock");
    assert!(!mesh.path("saved").join(retracted).exists());
    kill_all(&mesh);

    let report = mesh.home().output("restore backup.db --files saved --data-dir carol");
    mesh.join("carol");
    take_over(&mesh, "carol", &report);
    mesh.join("dave");
    assert_eq!(mesh.home().output(&format!("fetch {id} --output - --control dave.sock")), "report");
}

#[test]
fn the_next_backup_mends_the_folder_and_misses_no_expired_file() {
    let mesh = Cluster::durable(&["alice"]);
    let id = share(&mesh, "report");
    mesh.home().output(&format!("discard {} --control alice.sock", share(&mesh, "old")));
    let whole = json!({"verified": 1, "expired": 1, "missing": []});
    assert_eq!(json_output(&mesh, "backup monday.db --files saved --control alice.sock")["files"], whole);
    damage(&mesh, &format!("saved/{id}"), "report");
    complains(mesh.home().run("restore monday.db --check --files saved"), 3, "is damaged");
    assert_eq!(json_output(&mesh, "backup tuesday.db --files saved --from alice")["files"], whole);
    assert_eq!(json_output(&mesh, "restore monday.db --check --files saved")["files"], whole);
}

#[test]
fn a_rotten_file_is_reported_and_blocks_neither_the_history_nor_the_other_files() {
    let mesh = Cluster::durable(&["alice"]);
    let rotten = share(&mesh, "report");
    let sound = share(&mesh, "notes");
    kill_all(&mesh);
    damage(&mesh, &format!("alice/files/{rotten}"), "report");
    complains(mesh.home().run("backup backup.db --files saved --from alice"), 1, &rotten);
    complains(mesh.home().run("restore backup.db --files saved --data-dir bob"), 3, &rotten);
    assert_eq!(list(&mesh, "bob"), ["files", "history.db", "lock"]);
    assert_eq!(list(&mesh, "bob/files"), [sound.clone(), format!("{sound}.manifest")]);
    fs::write(mesh.path(&format!("saved/{rotten}.expired")), "").unwrap();
    mesh.home().output("backup written-off.db --files saved --from alice");
}

#[test]
fn the_audit_reports_a_rotten_copy_until_another_member_replaces_it() {
    let mut mesh = Cluster::durable(&["alice", "bob"]);
    let id = share(&mesh, "report");
    let copy = format!("alice/files/{id}");
    kill_all(&mesh);
    damage(&mesh, &copy, "report");
    mesh.join("alice");
    eventually("doctor names it", || finding(&mesh, "alice", "damaged_file").is_some_and(|text| text.contains(&id)));
    assert!(!mesh.path(&copy).exists());
    mesh.join("bob");
    eventually("it is replaced", || finding(&mesh, "alice", "damaged_file").is_none());
    assert_eq!(fs::read(mesh.path(&copy)).unwrap(), b"report");
    assert_eq!(list(&mesh, "alice/files").len(), 2);
}

#[test]
fn a_copy_that_fails_a_reader_is_mended_at_once() {
    let mesh = Cluster::durable(&["alice", "bob"]);
    let id = share(&mesh, "report");
    for suffix in [".manifest", ""] {
        let path = mesh.path(&format!("alice/files/{id}{suffix}"));
        let sound = fs::read(&path).unwrap();
        fs::write(&path, "rot").unwrap();
        assert_eq!(mesh.home().output(&format!("fetch {id} --output - --control alice.sock")), "report");
        eventually("it is mended", || fs::read(&path).is_ok_and(|found| found == sound));
    }
}

#[test]
fn a_discarded_copy_moves_to_another_member() {
    let mut mesh = Cluster::durable(&["alice", "bob", "carol"]);
    mesh.all_linked();
    let id = share(&mesh, "report");
    mesh.join("dave");
    mesh.all_linked();
    say_confirmed(&mesh, "dave", "here");
    mesh.home().output(&format!("discard {id} --control alice.sock"));
    // The repair that dave's arrival has scheduled would make a copy too, but only after ten seconds.
    eventually_within(PATIENCE / 2, "dave has a copy", || mesh.path("dave/files").join(&id).exists());
}

/// Has alice send a file whose content is its name, and returns its id once its message is confirmed.
fn share(mesh: &Cluster, name: &str) -> String {
    fs::write(mesh.path(name), name).expect("the directory is ours");
    let id = mesh.home().output(&format!("send {name} --control alice.sock"));
    say_confirmed(mesh, "alice", "that was the file");
    id
}
