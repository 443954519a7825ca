//! What worked with a release still works. `scripts/check compatibility` builds the releases and runs this.

#![cfg(test)]

mod access;
mod both_levels;
mod chatting;
mod command_line;
mod consul;
#[expect(dead_code, reason = "these tests need only part of the client")]
#[path = "../services/locks/http.rs"]
mod consul_client;
mod debian;
mod exchanging;
mod hooks;
mod jobs;
mod json;
mod levels;
mod logging;
mod observers;
mod people;
mod python;
mod recording;
mod release;
mod rolling;
mod rooms;
mod routes;
mod services;
mod snapshots;
mod trio;
mod variables;
#[path = "../processes/chat/visiting.rs"]
mod visiting;

use std::fs;

use mesh_tests::{Cluster, program, vectors};

use crate::release::V0_1_0;

#[test]
fn the_gateway_answers_the_conversations_of_each_release_byte_for_byte() {
    for release in V0_1_0.and_later() {
        let conversations = fs::read_to_string(release.path("docs/guide/vectors.txt")).unwrap();
        for version in [&release.node(), program::node()] {
            let mut mesh = Cluster::empty();
            mesh.start(mesh.launch("alice").using(version).with("--gateway", 0)).ready();
            mesh.agree();
            vectors::replay(&conversations, &mesh);
        }
    }
}
