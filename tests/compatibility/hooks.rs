//! Hooks and the topic beside members of the latest release.

use std::cell::Cell;

use mesh_tests::http::Hook;
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Launch, program};

use crate::release::Release;

#[test]
fn either_version_posts_the_alerts_that_the_other_receives() {
    let released = Release::latest().node();
    let mut mesh = Cluster::from_recipe(launch, &["alice", "bob"]);
    mesh.all_linked();
    let hook = Hook::create(mesh.peer("alice"), "prom");
    let number = Cell::new(0);
    // The poster is the member with the least id, so each version is the poster once.
    for (older, newer) in [("alice", "bob"), ("bob", "alice")] {
        mesh.restart(older, &released).ready();
        mesh.restart(newer, program::node()).ready();
        mesh.agree();
        eventually("one member posts the alerts of both", || {
            let [first, second] = [older, newer].map(|receiver| {
                number.set(number.get() + 1);
                let alert = format!("alert {}", number.get());
                assert_eq!(hook.post(mesh.peer(receiver), &alert).status, 200);
                mesh.peer(newer).hears(&alert).text("from_id")
            });
            first == second
        });
    }
}

fn launch(mesh: &Cluster, name: &str) -> Launch {
    mesh.through_first(name).with("--web", 0).with("--data-dir", mesh.path(name).display())
}
