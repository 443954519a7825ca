//! `folkmoot backup --from`, which has no member to ask what is confirmed.

use std::fs;

use mesh_tests::places::{eventually, until_voters};
use mesh_tests::{Cluster, Home};

#[test]
fn a_backup_of_a_directory_says_when_it_leaves_entries_out() {
    let home = Home::new();
    let mut mesh = Cluster::empty();
    // The long timeout keeps the leader appending while the others are stopped.
    for name in ["alice", "bob", "carol"] {
        let launch = mesh.through_first(name).with("--timeout", "10m");
        mesh.start(launch.with("--data-dir", home.path(name).display())).ready();
    }
    until_voters(&mesh, 3);
    let back_up = || {
        let _ = fs::remove_file(home.path("copy.db"));
        home.run("backup copy.db --from alice")
    };
    eventually("nothing is left out", || back_up().stderr.concat().contains("only a running member can ask"));

    mesh.peer("bob").stop();
    mesh.peer("carol").stop();
    mesh.peer("alice").say("stored, but not marked as confirmed");
    eventually("the backup warns", || {
        let outcome = back_up();
        outcome.code == 0 && outcome.stderr.concat().contains("may lack the latest changes")
    });
}
