//! What worked with the last release still works. `scripts/check compatibility` builds that release and runs this.

mod chatting;
mod command_line;
mod json;
mod recording;
mod rolling;
mod routes;
mod services;

use std::path::PathBuf;
use std::{env, fs};

use mesh_tests::{Cluster, program, vectors};

/// Returns a path in the built checkout of the release.
fn released(path: &str) -> PathBuf {
    PathBuf::from(env::var_os("MESH_RELEASE").expect("`scripts/check compatibility` sets MESH_RELEASE")).join(path)
}

/// Returns the released program and the current one.
fn versions() -> [PathBuf; 2] {
    [released("target/debug/node"), program::node().into()]
}

#[test]
fn the_gateway_answers_the_conversations_of_the_release_byte_for_byte() {
    let conversations = fs::read_to_string(released("docs/guide/vectors.txt")).unwrap();
    for version in versions() {
        let mut mesh = Cluster::empty();
        mesh.start(mesh.launch("alice").using(&version).with("--gateway", 0)).ready();
        mesh.agree();
        vectors::replay(&conversations, &mesh);
    }
}
