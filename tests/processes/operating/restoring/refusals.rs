//! A restore that cannot succeed says why, and leaves nothing behind.

use std::fs;

use mesh_tests::places::{eventually, say_confirmed};
use mesh_tests::{Cluster, Process};
use rustix::process::Signal;

use super::{complains, damage, json_output, list, released, run_script, with_backup};

#[test]
fn an_empty_cut_foreign_newer_or_live_file_is_refused() {
    let mesh = with_backup("0.1.2/chat");
    let sound = fs::read(mesh.path("backup.db")).unwrap();
    let with_header = |at: usize, byte: u8| [&sound[..at], &[byte], &sound[at + 1..]].concat();
    for (bytes, why) in [
        (Vec::new(), "is empty"),
        (sound[..50].to_vec(), "is cut short"),
        (sound[..8192].to_vec(), "is cut short"),
        (sound[..sound.len() - 1].to_vec(), "is cut short"),
        (b"some notes".to_vec(), "not a Folkmoot backup"),
        (with_header(68, 0), "not a Folkmoot backup"),
        (with_header(63, 99), "newer version"),
        (fs::read(released("0.1.2/chat/alice/history.db")).unwrap(), "--from"),
    ] {
        fs::write(mesh.path("backup.db"), bytes).unwrap();
        is_refused(&mesh, why);
    }
}

#[test]
fn damage_to_the_state_or_to_an_empty_table_is_found() {
    for text in ["folkmoot state 1", "incarnation INTEGER"] {
        let mesh = with_backup("0.1.2/keyspace");
        damage(&mesh, "backup.db", text);
        is_refused(&mesh, "is damaged");
    }
}

#[test]
fn damage_to_a_message_a_fact_or_the_time_is_found() {
    let source = Cluster::durable(&["alice"]);
    source.home().output("topic --control alice.sock precious-topic");
    say_confirmed(&source, "alice", "precious message");
    source.home().output("backup backup.db --control alice.sock");
    let report = json_output(&source, "restore backup.db --check");
    for text in ["precious message", "precious-topic", &report["taken_at"].as_str().unwrap()[..10]] {
        let mesh = Cluster::durable(&[]);
        fs::copy(source.path("backup.db"), mesh.path("backup.db")).unwrap();
        damage(&mesh, "backup.db", text);
        is_refused(&mesh, "is damaged");
    }
}

#[test]
fn a_used_directory_stays_as_it_is_and_a_fresh_mount_point_is_taken() {
    let mesh = with_backup("0.1.2/chat");
    fs::create_dir_all(mesh.path("data/lost+found")).unwrap();
    for name in ["history.db", "history.db-wal", "identity", "files"] {
        fs::write(mesh.path("data").join(name), "").unwrap();
        complains(mesh.home().run("restore backup.db --data-dir data"), 6, name);
        assert_eq!(list(&mesh, "data"), [name, "lost+found"]);
        fs::remove_file(mesh.path("data").join(name)).unwrap();
    }
    complains(mesh.home().run("restore backup.db --data-dir data --files mistyped"), 2, "mistyped");
    mesh.home().output("restore backup.db --data-dir data");
    complains(mesh.home().run("restore backup.db --data-dir data"), 6, "is not empty");
}

#[test]
fn a_disk_without_room_is_left_clean() {
    let mesh = with_backup("0.1.2/chat");
    for blocks in [0, 16] {
        let outcome = run_script(&mesh, &format!("ulimit -f {blocks}; $0 restore backup.db --data-dir data"));
        complains(outcome, 6, "nothing was restored");
        assert_eq!(list(&mesh, "."), ["backup.db"]);
    }
}

#[test]
fn a_signal_undoes_a_restore() {
    let mesh = Cluster::durable(&[]);
    let restore = stalled_restore(&mesh);
    restore.signal(Signal::TERM);
    assert_eq!(restore.exit_code(), 143);
    assert!(list(&mesh, ".").is_empty());
}

#[test]
fn a_killed_restore_starts_no_member_and_can_be_repeated() {
    let mut mesh = with_backup("0.1.2/chat");
    let restore = stalled_restore(&mesh);
    complains(mesh.home().run("restore backup.db --data-dir data"), 6, "in use by process");
    restore.signal(Signal::KILL);
    eventually("it has ended", || !restore.is_running());
    complains(mesh.on_disk("data").run(), 6, "restore");
    assert_eq!(run_script(&mesh, "cat backup.db | $0 restore - --data-dir data").code, 0);
    mesh.join("data");
}

/// Starts a restore that waits for its stdin.
fn stalled_restore(mesh: &Cluster) -> Process {
    let restore = Process::spawn("restore", &mut mesh.home().node(["restore", "-", "--data-dir", "data"]));
    eventually("it has begun", || {
        mesh.path("data/history.db").exists() && mesh.path("data/restore.unfinished").exists()
    });
    restore
}

fn is_refused(mesh: &Cluster, why: &str) {
    complains(mesh.home().run("restore backup.db --check"), 1, why);
    complains(mesh.home().run("restore backup.db --data-dir data"), 1, why);
    complains(run_script(mesh, "TMPDIR=$PWD $0 restore - --check <backup.db"), 1, why);
    assert_eq!(list(mesh, "."), ["backup.db"]);
}
