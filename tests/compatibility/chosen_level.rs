//! `upgrade --to LEVEL` beside a member of 0.1.3, which would take it for a plain `upgrade`.

use std::path::Path;

use mesh_tests::places::eventually;
use mesh_tests::program;
use rustix::process::Signal;

use crate::pair::Pair;
use crate::release::{V0_1_2, V0_1_3};

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn the_shell_refuses_to_send_a_level_that_the_release_would_ignore() {
    let pair = Pair::at_level(1, [&V0_1_3.node(), program::node()]);
    let refused = pair.run("alice", "upgrade --to 2");
    assert!(refused.code != 0 && refused.stderr.concat().contains("0.1.4"), "{refused:?}");
    pair.assert_level(1);

    eventually("a plain upgrade is accepted", || pair.run("alice", "upgrade").code == 0);
    pair.assert_level(3);
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn a_current_leader_raises_the_group_to_exactly_level_2() {
    raise_to_level_2([program::node(), &V0_1_3.node()], "alice");
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn a_current_follower_of_the_release_raises_the_group_to_exactly_level_2() {
    raise_to_level_2([&V0_1_3.node(), program::node()], "bob");
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn members_can_go_back_to_0_1_2_after_an_upgrade_to_level_2() {
    let mut pair = raise_to_level_2([&V0_1_3.node(), program::node()], "bob");
    for name in ["bob", "alice"] {
        pair.restart(name, &V0_1_2.node(), Signal::TERM);
        pair.assert_level(2);
    }
}

/// Raises a group from level 1 through the named member, and checks that asking again changes nothing.
fn raise_to_level_2(versions: [&Path; 2], name: &str) -> Pair {
    let pair = Pair::at_level(1, versions);
    eventually("the upgrade is accepted", || pair.run(name, "upgrade --to 2").code == 0);
    pair.assert_level(2);
    let repeated = pair.run(name, "upgrade --to 2");
    assert_eq!(repeated.code, 0, "{repeated:?}");
    pair.assert_level(2);
    pair
}
