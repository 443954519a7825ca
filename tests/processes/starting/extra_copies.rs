//! A laptop copies its group's small files, but only into room that nothing else needs.

#![cfg(test)]

use std::fs;

use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Peer};
use serde_json::json;

use super::User;

#[test]
fn a_new_laptop_has_the_small_files_when_alone_and_can_still_send_up_to_its_quota() {
    let mut mesh = Cluster::empty();
    let users = [(); 4].map(|()| User::new());
    let invitation = mesh.start(users[0].open(mesh.launch("ana")).switch("--new")).ready().text("invitation");
    for (user, name) in users[1..].iter().zip(["ben", "cy"]) {
        mesh.start(user.open(mesh.launch(name)).with("--invite-file", user.receive(&invitation))).ready();
    }
    mesh.all_linked();
    let [discarded, kept, too_large] = [100, 200, 800].map(|kib| send(mesh.peer("ana"), &users[0], kib));

    let laptop = &users[3];
    let launch = laptop.open(mesh.launch("dee")).with("--file-quota", "1MiB");
    let dee = mesh.start(launch.clone().with("--invite-file", laptop.receive(&invitation)));
    eventually("dee has the earlier files", || holds(dee, &discarded) && holds(dee, &kept));
    assert!(dee.ask(json!({"do": "discard", "file": discarded})).is("reply"));
    dee.leave();

    let later = send(mesh.peer("ana"), &users[0], 50);
    let dee = mesh.start(launch.clone());
    eventually("dee has the file that she missed", || holds(dee, &later));
    mesh.live().iter().rev().for_each(|peer| peer.leave());

    let dee = mesh.start(launch);
    assert!(!holds(dee, &discarded) && !holds(dee, &too_large));
    let copy = laptop.home().join("copy");
    assert!(dee.ask(json!({"do": "fetch", "file": kept, "output": copy})).is("reply"));
    assert_eq!(fs::read(copy).unwrap(), vec![7; 200 << 10]);

    let own = send(dee, laptop, 950);
    assert_eq!([&own, &later, &kept].map(|file| holds(dee, file)), [true, true, false]);
}

/// Sends a file of so many KiB, and returns its id.
fn send(from: &Peer, user: &User, kib: usize) -> String {
    let path = user.home().join("photo");
    fs::write(&path, vec![7; kib << 10]).unwrap();
    let sent = from.ask(json!({"do": "send", "path": path}));
    sent["file"]["id"].as_str().unwrap_or_else(|| panic!("{sent:?}")).to_owned()
}

fn holds(peer: &Peer, file: &str) -> bool {
    peer.ask(json!({"do": "files"}))["files"].to_string().contains(file)
}
