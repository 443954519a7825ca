//! Hosts that get other addresses while their members run.

use mesh_tests::{Cluster, Network};

use super::site::{NAMES, Site};

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn members_that_listen_on_all_addresses_follow_a_change() {
    let Some(network) = Network::of(NAMES[..3].iter().copied()) else { return };
    let mut mesh = Cluster::empty();
    for name in &NAMES[..3] {
        mesh.start(network.place_on("0.0.0.0", mesh.through_first(name))).ready();
    }
    assert_eq!(mesh.peer("bob").address(), "10.77.0.2:8000");
    network.renumber("bob", "10.77.0.20");
    network.renumber("carol", "10.77.0.30");
    mesh.say_to_all("bob", "moved");
    mesh.all_linked();
    mesh.peer("alice").kill();
    mesh.agree();
    mesh.say_to_all("carol", "without alice");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_member_warns_when_the_address_it_was_given_disappears() {
    let Some(site) = Site::of(&["alice"]) else { return };
    site.network.renumber("alice", "10.77.0.10");
    site.mesh.peer("alice").process().complaint("a warning", |line| line.contains("has disappeared"));
    let refusal = site.mesh.peer("alice").ask(serde_json::json!({"do": "invite"}));
    assert!(refusal.text("message").contains("no longer has"), "{refusal:?}");
}
