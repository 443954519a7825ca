//! Release 0.1.0 can neither join a group with fixed voters nor open its data, and harms neither by trying.

use std::path::Path;

use mesh_tests::places::{history, place_of};
use mesh_tests::{Cluster, program};

use crate::release::{V0_1_0, V0_1_1};

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn the_release_is_kept_out_of_a_group_at_level_1() {
    keep_out(&V0_1_1.node(), "version 0.1.0");
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn the_release_is_kept_out_of_a_group_at_level_3() {
    keep_out(program::node(), "version 0.1.2 or older");
}

/// The `first` program founds the group, and so sets its level. The current one then runs it, and gives the `warning`.
fn keep_out(first: &Path, warning: &str) {
    let (released, directory, mut mesh) = (V0_1_0.node(), tempfile::tempdir().unwrap(), Cluster::empty());
    let founder = mesh.launch("alice").with("--data-dir", directory.path().display());
    let alice = mesh.start(founder.clone().using(first).with("--voters", 1));
    place_of(alice, &alice.say("kept"));
    alice.kill();
    mesh.start(founder.clone()).ready();

    let refused = mesh.through_first("bob").using(&released).with("--join-timeout", 6).run();
    assert!(refused.code == 4 && refused.stdout.is_empty(), "{refused:?}");
    mesh.peer("alice").process().complaint("why", |line| line.contains(warning));

    mesh.peer("alice").kill();
    let downgraded = founder.clone().using(&released).run();
    assert!(downgraded.code == 6 && downgraded.stderr.concat().contains("newer"), "{downgraded:?}");
    let alice = mesh.start(founder);
    assert_eq!(history(alice)[0]["text"], "kept");
}
