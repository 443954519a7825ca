//! The page of a member, in a real mesh: for browsers, scripts, load balancers and Prometheus.

mod accounts;
mod alertmanager;
mod attention;
mod balancing;
mod belonging;
mod browsing;
mod cards;
mod catching_up;
mod chaos;
mod crew;
mod devices;
mod firefox;
mod formatting;
mod gists;
mod guarding;
mod held;
mod hooks;
mod https;
mod incidents;
mod keeping_order;
mod laptop;
mod leading;
mod lesson;
mod measuring;
mod mentions;
mod moderation;
mod moving;
mod ntfy;
mod open_alerts;
mod ordering;
mod outages;
mod paging;
mod permalinks;
mod phones;
mod pressing;
mod privacy;
mod private_messages;
mod probing;
mod proxying;
mod reaching;
mod reacting;
mod records;
mod renewal;
mod retiring;
mod revoking;
mod roles;
mod rooms;
mod rotation;
mod signing_in;
mod signing_out;
mod stalling;
mod statuses;
mod staying_signed_in;
mod streaming;
mod taking;
mod taking_part;
mod trial;
mod typing;
mod unsent;
mod webkit;
mod without_quorum;
mod working;
mod writing;

use std::process::Command;

use mesh_tests::Cluster;

/// A group whose members all have a page.
fn mesh(names: &[&str]) -> Cluster {
    let mut mesh = Cluster::empty();
    for name in names {
        let launch = mesh.through_first(name).with("--web", 0);
        mesh.start(launch).ready();
    }
    mesh.agree();
    mesh.all_linked();
    mesh
}

/// Starts members that serve the page and all vote, and that never take over by themselves.
fn mesh_apart(names: &[&str]) -> Cluster {
    Cluster::from_recipe(|mesh, name| mesh.apart(name).with("--web", 0), names)
}

/// Returns true if a program is installed. Otherwise the test that needs it says that it is skipped.
fn has(program: &str, package: &str) -> bool {
    let is_there = Command::new(program).arg("--version").output().is_ok();
    if !is_there {
        testkit::skip(format!("{program} is missing (apt-get install {package})"));
    }
    is_there
}
