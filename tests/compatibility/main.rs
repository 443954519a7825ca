//! What worked with a release still works. `scripts/compatibility` builds the latest release and runs this.
//!
//! With `--all` it builds every release, repeats the tests with each, and includes the ignored ones.

#![cfg(test)]

mod access;
mod account_commands;
mod alert_commands;
mod alert_parts;
mod backups;
mod chatting;
mod chosen_level;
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
mod levels;
mod logging;
mod lost;
mod observers;
mod outages;
mod pair;
mod people;
mod python;
mod recording;
mod release;
mod rolling;
mod rolling_incidents;
mod room_commands;
mod rooms;
mod routes;
mod saved_groups;
mod services;
mod snapshots;
mod solo;
mod trio;
mod variables;
#[path = "../processes/chat/visiting.rs"]
mod visiting;
mod work_commands;

use std::fs;

use mesh_tests::{Cluster, program, vectors};

use crate::release::V0_1_0;

#[test]
fn the_gateway_answers_the_conversations_of_each_release_byte_for_byte() {
    for release in V0_1_0.and_later() {
        let read = |path| fs::read_to_string(release.path(path));
        let conversations = read("docs/reference/vectors.txt").or_else(|_| read("docs/guide/vectors.txt")).unwrap();
        for version in [&release.node(), program::node()] {
            let mut mesh = Cluster::empty();
            mesh.start(mesh.launch("alice").using(version).with("--gateway", 0)).ready();
            mesh.agree();
            vectors::replay(&conversations, &mesh);
        }
    }
}
