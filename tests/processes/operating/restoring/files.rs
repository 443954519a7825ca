//! Shared files survive a restore, and rot in one copy.

use std::fs::{self, File};
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::time::{Duration, Instant};

use mesh_tests::places::{eventually, say_confirmed};
use mesh_tests::{Cluster, Process};
use serde_json::json;

use super::{complains, damage, finding, json_output, kill_all, list, run_script, take_over, with_backup};

#[test]
fn a_plain_backup_and_a_plain_restore_bring_back_the_shared_files() {
    let mut mesh = Cluster::durable(&["alice"]);
    let id = share(&mesh, "report");
    fs::create_dir(mesh.path("nightly")).unwrap();
    mesh.home().output("backup nightly/monday.db --control alice.sock");
    let inode = || fs::metadata(mesh.path("nightly/backup-files").join(&id)).unwrap().ino();
    let monday = inode();
    mesh.home().output("backup nightly/tuesday.db --control alice.sock");
    assert_eq!(list(&mesh, "nightly"), ["backup-files", "monday.db", "tuesday.db"]);
    assert_eq!(inode(), monday, "the file is not copied again");
    kill_all(&mesh);

    symlink("nightly/monday.db", mesh.path("link.db")).unwrap();
    assert_eq!(json_output(&mesh, "restore link.db --check")["files"]["verified"], 1);
    mesh.home().output("restore nightly/tuesday.db --data-dir bob");
    mesh.join("bob");
    assert_eq!(mesh.home().output(&format!("fetch {id} --output - --control bob.sock")), "report");
}

#[test]
fn a_backup_that_has_lost_its_folder_or_a_file_in_it_is_not_sound() {
    let mesh = Cluster::durable(&["alice"]);
    let id = share(&mesh, "report");
    mesh.home().output("backup backup.db --control alice.sock");
    damage(&mesh, &format!("backup-files/{id}"), "report");
    complains(mesh.home().run("restore backup.db --check"), 3, "is damaged");
    fs::remove_dir_all(mesh.path("backup-files")).unwrap();
    complains(mesh.home().run("restore backup.db --check"), 3, "put it at backup-files");
    complains(run_script(&mesh, "$0 restore - --check <backup.db"), 3, "name it with --files");
    complains(mesh.home().run("restore backup.db --data-dir bob"), 3, "folder of shared files is missing");
    assert_eq!(list(&mesh, "bob"), ["history.db", "lock"]);
    mesh.home().output("restore backup.db --check --no-files");
}

#[test]
fn a_backup_that_was_made_without_files_needs_no_folder() {
    let mesh = Cluster::durable(&["alice"]);
    share(&mesh, "report");
    mesh.home().output("backup bare.db --no-files --control alice.sock");
    mesh.home().output("backup stopped.db --from alice");
    let piped = run_script(&mesh, "$0 backup - --control alice.sock >piped.db; $0 restore piped.db --check");
    assert_eq!(piped.code, 0, "{piped:?}");
    assert!(!mesh.path("backup-files").exists());

    fs::create_dir(mesh.path("backup-files")).unwrap();
    for backup in ["bare.db", "stopped.db"] {
        assert_eq!(json_output(&mesh, &format!("restore {backup} --check"))["files"], json!(null));
    }
}

#[test]
fn an_older_backup_needs_no_folder_but_uses_the_one_beside_it() {
    let mesh = with_backup("0.1.4/chat");
    let alone = json_output(&mesh, "restore backup.db --check");
    assert!(alone["shared_files"].as_u64() > Some(0) && alone["files"].is_null(), "{alone}");
    symlink(super::released("0.1.4/chat/backup/files"), mesh.path("backup-files")).unwrap();
    assert!(json_output(&mesh, "restore backup.db --check")["files"]["verified"].as_u64() > Some(0));
}

#[test]
fn a_backup_waits_for_another_that_writes_the_same_folder() {
    let mesh = Cluster::durable(&["alice"]);
    let id = share(&mesh, "report");
    fs::create_dir(mesh.path("backup-files")).unwrap();
    let other = File::create(mesh.path("backup-files/.folkmoot.lock")).unwrap();
    other.lock().unwrap();
    let backup = Process::spawn("backup", &mut mesh.shell("alice", &["backup", "backup.db"]));
    backup.complaint("of the wait", |line| line.contains("waiting for backup-files"));
    other.unlock().unwrap();
    assert_eq!(backup.exit_code(), 0);
    assert!(mesh.path("backup-files").join(id).exists());
}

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
    let began = Instant::now();
    eventually("dave has a copy", || mesh.path("dave/files").join(&id).exists());
    // The repair that dave's arrival has scheduled would make a copy too, but only after ten seconds.
    testkit::timing("replacing a discarded copy", began.elapsed(), Duration::from_secs(5));
}

/// Has alice send a file whose content is its name, and returns its id once its message is confirmed.
fn share(mesh: &Cluster, name: &str) -> String {
    fs::write(mesh.path(name), name).expect("the directory is ours");
    let id = mesh.home().output(&format!("send {name} --control alice.sock"));
    say_confirmed(mesh, "alice", "that was the file");
    id
}
