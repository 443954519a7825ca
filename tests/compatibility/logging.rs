//! A `RUST_LOG` filter that was written for the latest release selects the same events.

use std::collections::BTreeSet;
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;

use mesh_tests::{Cluster, program};

use crate::release::Release;

#[test]
fn a_filter_selects_the_same_events_of_the_library_and_of_the_program() {
    let filter = "node::gateway::server=debug,node::cli::session=info";
    for version in [Release::latest().node(), program::node().to_owned()] {
        let mut mesh = Cluster::empty();
        let alice = mesh.start(mesh.launch("alice").using(&version).with("--gateway", 0).env("RUST_LOG", filter));
        let _client = TcpStream::connect(("127.0.0.1", alice.gateway())).unwrap();
        alice.process().complaint("the library's event", |line| line.contains("node::gateway::server: a client"));
        alice.leave();
        alice.process().complaint("the program's event", |line| line.contains("node::cli::session: leaving"));
    }
}

#[test]
fn every_declared_target_remains() {
    let current = targets_in(program::root());
    let release = Release::latest();
    let released = targets_in(&release.path("."));
    assert!(released.len() > 30, "{released:?}");
    let lost: Vec<_> = released.difference(&current).collect();
    assert!(lost.is_empty(), "only in {release:?}: {lost:?}");
}

fn targets_in(sources: &Path) -> BTreeSet<String> {
    grep(sources, &["-rhoP", r#"LOG_TARGET: &str = "\K[^"]+"#, "folkmoot/src", "node/src"])
}

fn grep(directory: &Path, arguments: &[&str]) -> BTreeSet<String> {
    let output = Command::new("grep").args(arguments).current_dir(directory).output().unwrap();
    String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
}
