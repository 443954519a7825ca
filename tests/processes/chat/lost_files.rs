//! `doctor` reports a shared file that is lost, `discard` writes it off, and `remove` warns of a last copy.

#![cfg(test)]

use std::fs;

use mesh_tests::places::{eventually, say_confirmed, until_voters};
use mesh_tests::{Cluster, doctor};
use serde_json::{Value, json};

#[test]
fn a_lost_file_fails_doctor_until_it_is_written_off() {
    let mut mesh = Cluster::durable(&["alice"]);
    let file = share(&mesh, "alice");
    lose_files(&mut mesh, "alice");
    let report = mesh.run("alice", &["doctor", "--cluster"]);
    assert!(report.code == 1 && report.stdout.concat().contains(&format!("{file} (runbook)")), "{report:?}");
    assert_eq!(mesh.run("alice", &["backup", "failed.db"]).code, 1);

    assert!(mesh.output("alice", &["discard", &file[..8]]).contains("written off"));
    assert_backup_skips_an_expired_file(&mesh, "alice");
    mesh.peer("alice").kill();
    mesh.join("alice");
    await_health(&mesh, "alice");
}

#[test]
fn a_lost_file_that_is_sent_again_is_back() {
    let mut mesh = Cluster::durable(&["alice"]);
    share(&mesh, "alice");
    lose_files(&mut mesh, "alice");
    assert!(reports_loss(&mesh, "alice"));
    share(&mesh, "alice");
    await_health(&mesh, "alice");
}

#[test]
fn a_write_off_counts_for_the_group_and_needs_a_disk() {
    let mut mesh = Cluster::durable(&["alice"]);
    let file = share(&mesh, "alice");
    lose_files(&mut mesh, "alice");
    mesh.join("bob");
    mesh.start(mesh.diskless("carol")).ready();
    for name in ["alice", "bob", "carol"] {
        eventually("the loss is reported", || reports_loss(&mesh, name));
    }
    let refusal = mesh.run("carol", &["discard", &file]);
    assert!(refusal.code == 1 && refusal.stderr.concat().contains("a member with a data directory"), "{refusal:?}");
    assert_eq!(mesh.peer("bob").ask(json!({"do": "discard", "file": file}))["written_off"], true);
    assert!(!reports_loss(&mesh, "alice") && !reports_loss(&mesh, "carol"));
}

#[test]
fn a_file_at_an_absent_member_is_lost_only_once_that_member_is_removed() {
    for command in [&["remove", "bob"][..], &["remove", "bob", "--lost"]] {
        let (mesh, file) = only_bob_holds_a_file();
        assert_eq!(mesh.run("alice", &["discard", &file]).code, 1);
        mesh.leave("bob");
        assert!(!reports_loss(&mesh, "alice"));
        assert_eq!(mesh.run("alice", &["discard", &file]).code, 1);

        let reply = mesh.output("alice", command);
        assert!(reply.contains("may have had the last copy of 1 shared file"), "{reply}");
        eventually("the loss is reported", || reports_loss(&mesh, "alice"));
    }
}

#[test]
fn removing_the_last_holder_warns_even_where_the_file_was_discarded() {
    let mesh = Cluster::durable(&["alice", "bob"]);
    until_voters(&mesh, 2);
    mesh.all_linked();
    let file = share(&mesh, "alice");
    mesh.output("alice", &["discard", &file]);
    let reply = mesh.output("alice", &["remove", "bob"]);
    assert!(reply.contains("the only copy in reach of 1 shared file"), "{reply}");
}

#[test]
fn a_file_that_has_expired_at_its_holder_is_not_lost_for_later_members() {
    let mut mesh = Cluster::durable(&[]);
    mesh.start(mesh.on_disk("alice").with("--file-expiry", "1s")).ready();
    let file = share(&mesh, "alice");
    eventually("it expires", || mesh.path(&format!("alice/files/{file}.expired")).exists());
    mesh.join("bob");
    mesh.start(mesh.on_disk("carol").with("--file-expiry", "1s")).ready();
    until_voters(&mesh, 3);
    mesh.all_linked();
    say_confirmed(&mesh, "bob", "bob has the history");
    say_confirmed(&mesh, "carol", "so has carol");
    assert!(!reports_loss(&mesh, "bob"));
    assert_backup_skips_an_expired_file(&mesh, "bob");

    // Alice takes the only record of the expiry along. Carol can still tell by her own option.
    mesh.leave("alice");
    assert!(!mesh.output("carol", &["remove", "alice"]).contains("copy"));
    eventually("bob cannot tell", || reports_loss(&mesh, "bob"));
    assert!(!reports_loss(&mesh, "carol"));
    assert_backup_skips_an_expired_file(&mesh, "carol");
}

fn assert_backup_skips_an_expired_file(mesh: &Cluster, name: &str) {
    let report = mesh.output(name, &["backup", &format!("{name}.db"), "--files", &format!("{name}-files")]);
    assert!(report.contains("0 verified, 1 expired"), "{report}");
}

/// Returns a group of alice and bob, and the id of the file.
fn only_bob_holds_a_file() -> (Cluster, String) {
    let mut mesh = Cluster::durable(&[]);
    mesh.start(mesh.on_disk("alice").with("--file-quota", 0)).ready();
    mesh.join("bob");
    until_voters(&mesh, 2);
    let file = share(&mesh, "bob");
    say_confirmed(&mesh, "alice", "alice has seen it");
    (mesh, file)
}

/// Has a member send a file, and returns its id once its message is confirmed.
fn share(mesh: &Cluster, name: &str) -> String {
    fs::write(mesh.path("runbook"), "how to fail over").unwrap();
    let file = mesh.output(name, &["send", "runbook"]);
    say_confirmed(mesh, name, "that was the file");
    file.trim().to_owned()
}

/// Restarts a member without its folder of files.
fn lose_files(mesh: &mut Cluster, name: &str) {
    mesh.peer(name).leave();
    fs::remove_dir_all(mesh.path(&format!("{name}/files"))).unwrap();
    mesh.join(name);
}

fn reports_loss(mesh: &Cluster, name: &str) -> bool {
    let is_loss = |finding: &Value| finding["kind"] == "lost_files";
    mesh.peer(name).ask(json!({"do": "doctor"}))["findings"].as_array().unwrap().iter().any(is_loss)
}

fn await_health(mesh: &Cluster, name: &str) {
    eventually("doctor passes", || doctor::passes(&mesh.run(name, &["doctor", "--cluster"])));
}
