//! Release 0.1.0 can neither join a group with fixed voters nor open its data, and harms neither by trying.

use mesh_tests::Cluster;
use mesh_tests::places::{history, place_of};

use crate::release::V0_1_0;

#[test]
fn the_release_is_kept_out_of_a_group_with_fixed_voters() {
    let (released, directory, mut mesh) = (V0_1_0.node(), tempfile::tempdir().unwrap(), Cluster::empty());
    let founder = mesh.launch("alice").with("--data-dir", directory.path().display());
    let alice = mesh.start(founder.clone().with("--voters", 1));
    place_of(alice, &alice.say("kept"));

    let refused = mesh.through_first("bob").using(&released).with("--join-timeout", 6).run();
    assert!(refused.code == 4 && refused.stdout.is_empty(), "{refused:?}");
    mesh.peer("alice").process().complaint("why", |line| line.contains("version 0.1.0"));

    mesh.peer("alice").kill();
    let downgraded = founder.clone().using(&released).run();
    assert!(downgraded.code == 6 && downgraded.stderr.concat().contains("newer"), "{downgraded:?}");
    let alice = mesh.start(founder);
    assert_eq!(history(alice)[0]["text"], "kept");
}
