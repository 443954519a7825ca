//! Groups come back from their backups.

use std::fs;

use mesh_tests::places::{eventually, history};
use mesh_tests::ports;
use serde_json::json;

use super::{Site, complains, released};

#[test]
fn every_released_backup_is_sound_and_is_restored_byte_for_byte() {
    let releases: [(&str, &[&str]); 4] = [
        ("73ed25f", &["chat"]),
        ("cfab34b", &["chat", "keyspace", "state-1", "state-2", "voters-1", "voters-2"]),
        ("b3d5b3bc", &["chat", "keyspace", "state-1", "state-2", "state-3", "voters-1", "voters-2", "voters-3"]),
        (
            "d83d7e42",
            &["chat", "keyspace", "on-call", "state-1", "state-2", "state-3", "voters-1", "voters-2", "voters-3"],
        ),
    ];
    let recordings =
        releases.into_iter().flat_map(|(release, names)| names.iter().map(move |name| format!("{release}/{name}")));
    for recording in recordings {
        let site = Site::with_backup(&recording);
        let report = site.json("restore backup.db --check --data-dir data");
        assert_eq!(report["fixed_voters"], !recording.ends_with("chat"), "{recording}");
        assert_eq!(site.list("."), ["backup.db"]);
        site.output("restore backup.db --data-dir data");
        let original = fs::read(released(&recording).join("backup/history.db")).unwrap();
        assert!(["backup.db", "data/history.db"].iter().all(|copy| fs::read(site.path(copy)).unwrap() == original));
    }
}

#[test]
fn the_printed_steps_bring_back_fixed_voters() {
    let mut site = Site::with_backup("cfab34b/voters-1");
    let report = site.output("restore backup.db --data-dir carol");
    assert!(report.find("other members join").unwrap() < report.find("takeover").unwrap(), "{report}");
    site.start(site.launch("carol").with("--voters", 1));
    site.take_over("carol", &report);
    site.confirm("carol", "back");
    assert!(history(site.mesh.peer("carol")).len() > 1);
}

#[test]
fn a_clock_that_predates_the_backup_is_reported() {
    let site = Site::with_backup("cfab34b/chat");
    let report = site.json("restore backup.db --check");
    // Released backups have no checksum over their time, so this moves it to the next millennium.
    site.damage("backup.db", &report["taken_at"].as_str().unwrap()[..19].replace('T', " "));
    complains(site.run("restore backup.db --check"), 0, "check the clocks");
}

#[test]
fn every_doctor_lists_restored_hooks_until_they_are_confirmed_or_revoked() {
    let mut site = Site::of(&[]);
    site.start(site.launch("alice").with("--web", ports::free()));
    eventually("the page takes hooks", || site.run("hook new grafana --control alice.sock").code == 0);
    site.output("hook new leaked --control alice.sock");
    site.confirm("alice", "hello");
    assert_eq!(site.finding("alice", "restored_hooks"), None);
    site.output("backup backup.db --control alice.sock");
    site.kill_all();

    let report = site.output("restore backup.db --data-dir bob");
    site.start(site.launch("bob"));
    site.take_over("bob", &report);
    site.start(site.launch("carol"));
    let lists =
        |site: &Site, name, hooks| site.finding(name, "restored_hooks").is_some_and(|text| text.contains(hooks));
    eventually("carol lists both", || lists(&site, "carol", "(grafana, leaked)"));
    site.output("hook confirm grafana --control carol.sock");
    eventually("bob lists the other", || lists(&site, "bob", "(leaked)"));
    complains(site.run("hook confirm unknown --control bob.sock"), 1, "no hook");
    site.output("hook revoke leaked --control bob.sock");
    assert_eq!(site.finding("bob", "restored_hooks"), None);

    // A confirmation does not carry over to the next restore, which is made by hand.
    fs::create_dir(site.path("dave")).unwrap();
    site.output("backup dave/history.db --control bob.sock");
    site.kill_all();
    site.start(site.launch("dave"));
    assert!(lists(&site, "dave", "(grafana)"));
}

#[test]
fn the_directory_of_a_killed_sole_voter_yields_all_that_it_acknowledged() {
    let site = Site::of(&["alice"]);
    (0..5).for_each(|number| site.confirm("alice", &format!("message {number}")));
    site.kill_all();
    let backup = site.run("backup backup.db --from alice");
    assert!(backup.code == 0 && !backup.stderr.concat().contains("lack"), "{backup:?}");
    assert_eq!(site.json("restore backup.db --check")["messages"], 5);
}

#[test]
fn damaged_facts_fail_the_backup_of_one_voter_among_several() {
    let site = with_damaged_topic(&["alice", "bob"]);
    complains(site.run("backup backup.db --from alice"), 1, "chat");
    assert!(!site.path("backup.db").exists());
}

#[test]
fn a_sole_voter_saves_its_history_without_its_damaged_facts_and_says_so() {
    let mut site = with_damaged_topic(&["alice"]);
    complains(site.run("backup backup.db --from alice"), 0, "lacks facts");
    complains(site.run("restore backup.db --check"), 0, "lacks facts");
    assert!(!String::from_utf8_lossy(&fs::read(site.path("backup.db")).unwrap()).contains("qrecious-topic"));
    site.start(site.launch("alice"));
    assert_eq!(site.json("backup later.db --control alice.sock")["lacks_facts"], true);
}

/// Returns a stopped group, in which one bit of alice's topic has flipped.
fn with_damaged_topic(names: &[&str]) -> Site {
    let site = Site::of(names);
    site.output("topic --control alice.sock precious-topic");
    site.confirm("alice", "hello");
    names[1..].iter().for_each(|name| site.mesh.peer(name).kill());
    let alice = site.mesh.peer("alice");
    alice.tell(json!({"do": "leave"}));
    assert_eq!(alice.process().exit_code(), 0);
    // The history has the topic too, but the table of facts comes later in the file.
    site.damage("alice/history.db", "precious-topic");
    site
}
