//! A group of the release without `--voters` is upgraded, and rises to level 4 by itself.

use mesh_tests::places::{eventually, history, place_of, until_voters};
use mesh_tests::{Cluster, Event, Launch, Peer, program};
use serde_json::json;

use crate::release::Release;

fn of_the_release(mesh: &Cluster, name: &str) -> Launch {
    mesh.on_disk(name).using(&Release::latest().node())
}

fn upgrade(mesh: &mut Cluster, name: &str) {
    mesh.restart(name, program::node()).ready();
    mesh.all_linked();
    // On a busy machine a member may leave with its vote. The level needs no quorum, so a lone member waits for none.
    if mesh.live().len() > 1 {
        until_voters(mesh, mesh.live().len() as u64);
    }
}

fn is_at_level_4(peer: &Peer) -> bool {
    peer.ask(json!({"do": "status"}))["level"] == 4
}

fn retract(peer: &Peer) -> Event {
    peer.ask(json!({"do": "retract", "message": peer.say("hunter2")}))
}

/// Waits until a retraction names these obstacles. A member that has just started may still lack a peer's version.
fn until_held_by(peer: &Peer, remedy: &str) {
    let expected = format!("the text is only hidden for now, because erasing needs level 4: {remedy}; the group then");
    eventually(&expected, || retract(peer).text("level_notice").starts_with(&expected));
}

#[test]
fn what_was_retracted_under_the_release_leaves_the_way_back_open() {
    let mut mesh = Cluster::from_recipe(of_the_release, &["alice", "bob"]);
    assert!(retract(mesh.peer("alice")).is("reply"));
    upgrade(&mut mesh, "alice");
    upgrade(&mut mesh, "bob");
    for name in ["alice", "bob"] {
        mesh.restart(name, &Release::latest().node()).ready();
        until_voters(&mesh, 2);
    }
}

#[test]
fn the_release_holds_the_group_back_here_or_away_and_the_rise_follows_its_upgrade() {
    let mut mesh = Cluster::from_recipe(of_the_release, &["alice", "bob"]);
    upgrade(&mut mesh, "alice");
    until_held_by(mesh.peer("alice"), "upgrade bob from version 0.1.6");
    mesh.leave("bob");
    until_held_by(mesh.peer("alice"), "bring back or remove bob, who may run version 0.1.6");

    // Only her disk remembers that the rise is wanted, and who is in the way.
    upgrade(&mut mesh, "alice");
    mesh.join("bob");
    until_voters(&mesh, 2);
    assert!(!is_at_level_4(mesh.peer("alice")));
    upgrade(&mut mesh, "bob");
    eventually("both rise", || mesh.live().into_iter().all(is_at_level_4));

    mesh.peer("bob").leave();
    assert_eq!(mesh.start(mesh.command_line("bob")).process().exit_code(), 6);
    mesh.output("alice", &["backup", "backup.db"]);
    let refused = mesh.home().run_using(&Release::latest().node(), "restore backup.db --data-dir restored");
    assert!(refused.code != 0 && refused.stderr.concat().contains("newer version"), "{refused:?}");
}

#[test]
fn a_laptop_that_was_lost_under_the_release_holds_the_group_back_until_it_is_removed_and_a_visitor_does_not() {
    let mut mesh = Cluster::from_recipe(of_the_release, &["alice", "lost"]);
    mesh.leave("lost");
    upgrade(&mut mesh, "alice");
    mesh.start(mesh.diskless("visitor").using(&Release::latest().node())).ready();
    mesh.leave("visitor");
    until_held_by(mesh.peer("alice"), "bring back or remove lost, who may run version 0.1.6");

    let removed = mesh.output("alice", &["remove", "lost"]);
    assert!(removed.contains("has risen to level 4"), "{removed}");
}

#[test]
fn a_member_of_the_release_that_is_removed_while_it_runs_learns_of_that() {
    let mut mesh = Cluster::from_recipe(of_the_release, &["alice", "bob"]);
    upgrade(&mut mesh, "alice");
    let removed = mesh.output("alice", &["remove", "bob"]);
    assert!(removed.contains("there is no way back to version 0.1.6"), "{removed}");
    assert_eq!(mesh.peer("bob").wait("its end", |event| event.is("bye"))["reason"], "removed");
}

#[test]
fn a_member_of_the_release_that_returns_at_level_4_is_refused_and_catches_up_once_it_is_upgraded() {
    // Bob was last seen with this version, and goes back to the release while he is away.
    let mut mesh = Cluster::durable(&["alice", "bob"]);
    place_of(mesh.peer("bob"), &mesh.peer("bob").say("before"));
    mesh.leave("bob");
    assert!(retract(mesh.peer("alice")).text("level_notice").contains("has risen to level 4"));
    mesh.peer("alice").say("meanwhile");

    mesh.start(of_the_release(&mesh, "bob")).ready();
    mesh.peer("bob").process().complaint("bob's reason", |line| line.contains("it speaks version 904 of the protocol"));
    eventually("alice says why she keeps him out", || {
        mesh.peer("alice").process().stderr().concat().contains("this group's level needs 0.2.0: upgrade that member")
    });
    mesh.peer("bob").say("while refused");
    assert_eq!(mesh.peer("alice").members().len(), 1);

    upgrade(&mut mesh, "bob");
    for peer in mesh.live() {
        eventually(&format!("{} has all that is not retracted", peer.name()), || {
            let texts: Vec<_> = history(peer).iter().map(|entry| entry["text"].clone()).collect();
            texts == ["before", "meanwhile", "while refused"] || texts == ["before", "while refused", "meanwhile"]
        });
        assert!(is_at_level_4(peer));
    }
}
