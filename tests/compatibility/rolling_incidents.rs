//! Accounts, private messages, rooms and runs last through a roll from the release and back.
//!
//! Each member adds to the [`Incidents`] just before it changes its version, and must have them all afterwards.

use mesh_tests::places::{until_nobody_misses, until_voters};
use mesh_tests::{Cluster, ports, program};
use rustix::process::Signal;

use crate::each_level::{steps, until_level};
use crate::incidents::Incidents;
use crate::pair::Pair;
use crate::release::Release;
use crate::trio::{NAMES, Trio, stop};

#[test]
fn a_chat_keeps_its_incidents() {
    let release = Release::latest();
    let released = release.node();
    let home = tempfile::tempdir().unwrap();
    let sockets = NAMES.map(|name| home.path().join(format!("{name}.sock")));
    let launch = |mesh: &Cluster, at: usize| {
        let launch = mesh.through_first(NAMES[at]).with("--priority", 3 - at).with("--web", 0);
        launch.with("--data-dir", home.path().join(NAMES[at]).display()).with("--control", sockets[at].display())
    };
    let mut mesh = Cluster::empty();
    for at in 0..3 {
        mesh.start(launch(&mesh, at).using(&released)).ready();
    }
    // The edits and removals would end the way back, if this member of the release were not away.
    let absent = mesh.through_first("dave").with("--data-dir", home.path().join("dave").display());
    mesh.start(absent.using(&released)).ready();
    mesh.all_linked();
    mesh.leave("dave");
    settle(&mesh);
    let mut incidents = Incidents::default();
    for (at, version, signal) in steps(&released) {
        incidents.add(&sockets[at]);
        stop(mesh.peer(NAMES[at]).process(), signal);
        mesh.start(launch(&mesh, at).using(version)).ready();
        settle(&mesh);
        incidents.check(&sockets[at]);
    }
}

#[test]
fn three_voters_at_level_3_keep_their_incidents() {
    roll_three_voters();
}

#[test]
fn a_sole_voter_and_its_spare_at_level_1_rise_to_level_3_and_keep_their_incidents() {
    roll_a_pair(1);
}

#[test]
fn a_sole_voter_and_its_spare_at_level_2_rise_to_level_3_and_keep_their_incidents() {
    roll_a_pair(2);
}

fn roll_three_voters() {
    let release = Release::latest();
    let released = release.node();
    let mut trio = Trio::found_with([released.as_path(); 3], |_| format!("--web {}", ports::free()));
    let mut incidents = Incidents::default();
    for (at, version, signal) in steps(&released) {
        let socket = trio.path(&format!("{}.sock", NAMES[at]));
        incidents.add(&socket);
        trio.restart(at, version, signal);
        incidents.check(&socket);
        until_level(&trio, 3);
    }
}

fn roll_a_pair(level: u8) {
    let release = Release::latest();
    let released = release.node();
    let mut pair = Pair::at_level(level, [&released, &released]);
    let mut incidents = Incidents::default();
    for (version, signal) in [(program::node(), Signal::TERM), (released.as_path(), Signal::KILL)] {
        for name in ["bob", "alice"] {
            incidents.add(&pair.socket(name));
            pair.restart(name, version, signal);
            // One member of this version raises the group, and the release goes on at that level.
            pair.assert_level(3);
            incidents.check(&pair.socket(name));
        }
    }
}

fn settle(mesh: &Cluster) {
    mesh.all("alice leads", |peer| peer.view().leader.is_some_and(|leader| leader.name == "alice"));
    mesh.all_linked();
    until_voters(mesh, 3);
    until_nobody_misses(mesh);
}
