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
    let invitation = start_three(&mut mesh, &users);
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

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_full_laptop_prefers_the_latest_files_and_keeps_those_whose_holders_are_removed() {
    let mut mesh = Cluster::empty();
    let users = [(); 4].map(|()| User::new());
    let invitation = start_three(&mut mesh, &users);
    let [oldest, middle] = [300, 301].map(|kib| send(mesh.peer("ana"), &users[0], kib));
    let laptop = &users[3];
    let directory = laptop.home().join("crew");
    let launch = laptop.open(mesh.launch("dee")).with("--file-quota", "1MiB").with("--data-dir", directory.display());
    let dee = mesh.start(launch.clone().with("--invite-file", laptop.receive(&invitation)));
    eventually("dee has both files", || holds(dee, &oldest) && holds(dee, &middle));
    dee.leave();

    let latest = send(mesh.peer("ana"), &users[0], 302);
    mesh.start(launch).ready();
    let dee = mesh.peer("dee");
    eventually("dee has the latest file", || holds(dee, &latest));
    assert_eq!([&oldest, &middle].map(|file| holds(dee, file)), [false, true]);

    for name in ["cy", "ben", "ana"] {
        mesh.peer(name).leave();
    }
    assert!(dee.ask(json!({"do": "remove", "name": "ana"})).is("reply"));
    let is_extra = |file: &str| directory.join(format!("files/{file}.extra")).exists();
    eventually("the copies are ordinary ones", || !is_extra(&middle) && !is_extra(&latest));
    let path = laptop.home().join("film");
    fs::write(&path, vec![7; 900 << 10]).unwrap();
    assert!(dee.ask(json!({"do": "send", "path": path})).is("error"));
    assert!(holds(dee, &middle) && holds(dee, &latest));
}

/// Starts the laptops that take the three ordinary copies of each file, and returns their invitation.
fn start_three(mesh: &mut Cluster, users: &[User]) -> String {
    let invitation = mesh.start(users[0].open(mesh.launch("ana")).switch("--new")).ready().text("invitation");
    for (user, name) in users[1..].iter().zip(["ben", "cy"]) {
        mesh.start(user.open(mesh.launch(name)).with("--invite-file", user.receive(&invitation))).ready();
    }
    mesh.all_linked();
    invitation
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
