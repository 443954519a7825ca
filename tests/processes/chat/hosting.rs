//! Members that serve guests and gateway clients. The tests call them hosts.

#![cfg(test)]

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, until_voters};
use mesh_tests::{Cluster, Launch, Peer};
use serde_json::json;

/// Starts members with a page and a gateway. The first leads. One that later comes by `join` has neither.
pub(super) fn start_hosts(names: &[&str]) -> Cluster {
    let mut mesh = Cluster::durable(&[]);
    for name in names {
        start_host(&mut mesh, name, &[]);
    }
    until_voters(&mesh, names.len() as u64);
    mesh.all_linked();
    mesh
}

/// Returns the command line of a member with a data directory, a page and a gateway.
pub(super) fn host_launch(mesh: &Cluster, name: &str) -> Launch {
    mesh.on_disk(name).with("--web", 0).with("--gateway", 0)
}

/// Starts a host with further options, and waits until it is ready.
pub(super) fn start_host<'a>(mesh: &'a mut Cluster, name: &str, options: &[&str]) -> &'a Peer {
    let mut launch = host_launch(mesh, name);
    for option in options {
        launch = launch.switch(option);
    }
    let peer = mesh.start(launch);
    peer.ready();
    peer
}

/// Admits a guest at a member, and waits until all members know them.
pub(super) fn admit_guest(mesh: &Cluster, host: &str, name: &str) -> Visitor {
    let guest = Visitor::owner(mesh.peer(host)).user(name);
    for peer in mesh.live() {
        peer.meets(name);
        eventually("the guest is known", || guest.at(peer).get("/files/none").status != 401);
    }
    guest
}

/// Waits until a member has just these files, both in its list and on its disk.
pub(super) fn until_files(mesh: &Cluster, name: &str, wanted: &[&str]) {
    let is_wanted = |id: &str| wanted.contains(&id);
    eventually(&format!("{name} has the files {wanted:?}"), || {
        let space = mesh.peer(name).ask(json!({"do": "files"}));
        let listed = space["files"].as_array().unwrap();
        let stored = mesh.path(name).join("files").read_dir().into_iter().flatten().flatten();
        let stored: Vec<_> = stored.map(|entry| entry.path()).filter(|path| path.extension().is_none()).collect();
        (listed.len(), stored.len(), space["used"] == 0) == (wanted.len(), wanted.len(), wanted.is_empty())
            && listed.iter().all(|file| is_wanted(file["id"].as_str().unwrap()))
    });
}
