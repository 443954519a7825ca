//! What worked with the latest release still works. `scripts/compatibility` builds it and runs this.

#![cfg(test)]

mod account_commands;
mod alert_commands;
mod alert_parts;
mod backups;
mod command_line;
mod consul;
#[expect(dead_code, reason = "these tests need only part of the client")]
#[path = "../services/locks/http.rs"]
mod consul_client;
mod debian;
mod each_level;
mod exchanging;
mod hooks;
mod incidents;
mod jobs;
mod json;
mod level_4;
mod logging;
mod observers;
mod pair;
mod people;
mod python;
mod recording;
mod release;
mod rising;
mod rolling;
mod rolling_incidents;
mod room_commands;
mod routes;
mod saved_groups;
mod snapshots;
mod solo;
mod trio;
mod variables;
#[path = "../processes/chat/visiting.rs"]
mod visiting;
mod work_commands;

use std::fs;

use mesh_tests::{Cluster, program, vectors};

use crate::release::Release;

#[test]
fn the_gateway_answers_the_conversations_of_the_release_byte_for_byte() {
    let release = Release::latest();
    let conversations = fs::read_to_string(release.path("docs/reference/vectors.txt")).unwrap();
    for version in [&release.node(), program::node()] {
        let mut mesh = Cluster::empty();
        mesh.start(mesh.launch("alice").using(version).with("--gateway", 0)).ready();
        mesh.agree();
        vectors::replay(&conversations, &mesh);
    }
}
