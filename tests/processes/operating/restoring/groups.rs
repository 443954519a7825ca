//! Groups come back from their backups.

use std::fs;

use mesh_tests::places::{eventually, history, say_confirmed};
use mesh_tests::{Cluster, ports};
use serde_json::json;

use super::{complains, damage, finding, json_output, kill_all, list, released, take_over, with_backup};

#[test]
fn every_released_backup_is_sound_and_is_restored_byte_for_byte() {
    let releases: [(&str, &[&str]); 5] = [
        ("0.1.1", &["chat"]),
        ("0.1.2", &["chat", "keyspace", "state-1", "state-2", "voters-1", "voters-2"]),
        ("0.1.3", &["chat", "keyspace", "state-1", "state-2", "state-3", "voters-1", "voters-2", "voters-3"]),
        (
            "0.1.4",
            &["chat", "keyspace", "on-call", "state-1", "state-2", "state-3", "voters-1", "voters-2", "voters-3"],
        ),
        ("0.1.5", &["on-call"]),
    ];
    let recordings =
        releases.into_iter().flat_map(|(release, names)| names.iter().map(move |name| format!("{release}/{name}")));
    for recording in recordings {
        let mesh = with_backup(&recording);
        let report = json_output(&mesh, "restore backup.db --check --data-dir data");
        assert_eq!(report["fixed_voters"], !recording.ends_with("chat"), "{recording}");
        assert_eq!(list(&mesh, "."), ["backup.db"]);
        mesh.home().output("restore backup.db --data-dir data");
        let original = fs::read(released(&recording).join("backup/history.db")).unwrap();
        assert!(["backup.db", "data/history.db"].iter().all(|copy| fs::read(mesh.path(copy)).unwrap() == original));
    }
}

#[test]
fn the_printed_steps_bring_back_fixed_voters() {
    let mut mesh = with_backup("0.1.2/voters-1");
    let report = mesh.home().output("restore backup.db --data-dir carol");
    assert!(report.find("other members join").unwrap() < report.find("takeover").unwrap(), "{report}");
    mesh.start(mesh.on_disk("carol").with("--voters", 1)).ready();
    take_over(&mesh, "carol", &report);
    say_confirmed(&mesh, "carol", "back");
    assert!(history(mesh.peer("carol")).len() > 1);
}

#[test]
fn a_clock_that_predates_the_backup_is_reported() {
    let mesh = with_backup("0.1.2/chat");
    let report = json_output(&mesh, "restore backup.db --check");
    // Released backups have no checksum over their time, so this moves it to the next millennium.
    damage(&mesh, "backup.db", &report["taken_at"].as_str().unwrap()[..19].replace('T', " "));
    complains(mesh.home().run("restore backup.db --check"), 0, "check the clocks");
}

#[test]
fn every_doctor_lists_restored_hooks_until_they_are_confirmed_or_revoked() {
    let mut mesh = Cluster::durable(&[]);
    mesh.start(mesh.on_disk("alice").with("--web", ports::free())).ready();
    eventually("the page takes hooks", || mesh.home().run("hook new grafana --control alice.sock").code == 0);
    mesh.home().output("hook new leaked --control alice.sock");
    say_confirmed(&mesh, "alice", "hello");
    assert_eq!(finding(&mesh, "alice", "restored_hooks"), None);
    mesh.home().output("backup backup.db --control alice.sock");
    kill_all(&mesh);

    let report = mesh.home().output("restore backup.db --data-dir bob");
    mesh.join("bob");
    take_over(&mesh, "bob", &report);
    mesh.join("carol");
    let lists =
        |mesh: &Cluster, name, hooks| finding(mesh, name, "restored_hooks").is_some_and(|text| text.contains(hooks));
    eventually("carol lists both", || lists(&mesh, "carol", "(grafana, leaked)"));
    mesh.home().output("hook confirm grafana --control carol.sock");
    eventually("bob lists the other", || lists(&mesh, "bob", "(leaked)"));
    complains(mesh.home().run("hook confirm unknown --control bob.sock"), 1, "no hook");
    mesh.home().output("hook revoke leaked --control bob.sock");
    assert_eq!(finding(&mesh, "bob", "restored_hooks"), None);

    // A confirmation does not carry over to the next restore, which is made by hand.
    fs::create_dir(mesh.path("dave")).unwrap();
    mesh.home().output("backup dave/history.db --control bob.sock");
    kill_all(&mesh);
    mesh.join("dave");
    assert!(lists(&mesh, "dave", "(grafana)"));
}

#[test]
fn the_directory_of_a_killed_sole_voter_yields_all_that_it_acknowledged() {
    let mesh = Cluster::durable(&["alice"]);
    (0..5).for_each(|number| say_confirmed(&mesh, "alice", &format!("message {number}")));
    kill_all(&mesh);
    let backup = mesh.home().run("backup backup.db --from alice");
    assert!(backup.code == 0 && !backup.stderr.concat().contains("lack"), "{backup:?}");
    assert_eq!(json_output(&mesh, "restore backup.db --check")["messages"], 5);
}

#[test]
fn damaged_facts_fail_the_backup_of_one_voter_among_several() {
    let mesh = with_damaged_topic(&["alice", "bob"]);
    complains(mesh.home().run("backup backup.db --from alice"), 1, "chat");
    assert!(!mesh.path("backup.db").exists());
}

#[test]
fn a_sole_voter_saves_its_history_without_its_damaged_facts_and_says_so() {
    let mut mesh = with_damaged_topic(&["alice"]);
    complains(mesh.home().run("backup backup.db --from alice"), 0, "lacks facts");
    complains(mesh.home().run("restore backup.db --check"), 0, "lacks facts");
    assert!(!String::from_utf8_lossy(&fs::read(mesh.path("backup.db")).unwrap()).contains("qrecious-topic"));
    mesh.join("alice");
    assert_eq!(json_output(&mesh, "backup later.db --control alice.sock")["lacks_facts"], true);
}

/// Returns a stopped group, in which one bit of alice's topic has flipped.
fn with_damaged_topic(names: &[&str]) -> Cluster {
    let mesh = Cluster::durable(names);
    mesh.home().output("topic --control alice.sock precious-topic");
    say_confirmed(&mesh, "alice", "hello");
    names[1..].iter().for_each(|name| mesh.peer(name).kill());
    let alice = mesh.peer("alice");
    alice.tell(json!({"do": "leave"}));
    assert_eq!(alice.process().exit_code(), 0);
    // The history has the topic too, but the table of facts comes later in the file.
    damage(&mesh, "alice/history.db", "precious-topic");
    mesh
}
