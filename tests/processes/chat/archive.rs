//! Hosts that keep the whole history, beside a voter that keeps little of it.

#![cfg(test)]

use mesh_tests::places::{eventually_within, history, place_of};
use mesh_tests::{Cluster, Launch, PATIENCE, Peer};
use serde_json::json;

const FIRST: &str = "the first postmortem";

#[test]
fn a_host_that_returns_by_snapshot_keeps_its_older_messages() {
    let mut mesh = Cluster::durable(&[]);
    mesh.start(host(&mesh, "voter")).ready();
    mesh.start(host(&mesh, "old")).ready();
    let old = mesh.peer("old");
    let [first, mistake] = [FIRST, "a mistake"].map(|text| old.say(text));
    let index = place_of(old, &first);
    place_of(old, &mistake);
    old.leave();
    trim_voter(&mut mesh);

    let old = mesh.start(host(&mesh, "old"));
    old.wait_within(3 * PATIENCE, "a snapshot", |event| event.is("missed"));
    assert!(old.ask(json!({"do": "retract", "message": mistake})).is("reply"));
    let export = mesh.run("old", &["export"]);
    assert!(export.stdout.concat().contains(FIRST) && !export.stdout.concat().contains("a mistake"), "{export:?}");
    assert!(export.stderr.concat().contains("complete only from #"), "{export:?}");
    let old = mesh.peer("old");
    assert_eq!(history(old)[0]["index"], index);
    assert_eq!(old.ask(json!({"do": "search", "words": "postmortem"}))["entries"][0]["index"], index);
    assert_eq!(old.ask(json!({"do": "status"}))["disk"]["stranded"], 0);

    mesh.output("old", &["backup", "backup.db"]);
    mesh.home().output("restore backup.db --data-dir restored");
    for peer in mesh.live() {
        peer.kill();
    }
    let restored = mesh.start(host(&mesh, "restored"));
    restored.ready();
    assert_eq!(history(restored)[0]["text"], FIRST);
}

/// Returns the command line of a member of a group with one voter, which is the first to start.
fn host(mesh: &Cluster, name: &str) -> Launch {
    mesh.on_disk(name).with("--voters", 1)
}

/// Restarts the voter with a short `--keep`, and waits until it has deleted one more message than the others have seen.
/// It must be alone, or it would pass its seat on.
fn trim_voter(mesh: &mut Cluster) {
    let unseen = place_of(mesh.peer("voter"), &mesh.peer("voter").say("nobody keeps this"));
    mesh.peer("voter").leave();
    let voter = mesh.start(host(mesh, "voter").with("--keep", "1s"));
    voter.ready();
    eventually_within(3 * PATIENCE, "the voter has cut its log", || {
        place_of(voter, &voter.say("tick"));
        complete_from(voter) > Some(unseen)
    });
}

fn complete_from(peer: &Peer) -> Option<u64> {
    peer.ask(json!({"do": "history", "from": 1, "limit": 1}))["first"].as_u64()
}
