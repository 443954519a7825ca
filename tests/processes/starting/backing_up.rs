//! Backups while the laptop that holds a shared file is closed.

use std::fs;

use mesh_tests::places::{eventually, place_of, until_voters};
use mesh_tests::{Cluster, Peer};
use serde_json::json;

use super::{User, assert_says};

#[test]
fn a_file_on_a_closed_laptop_is_a_warning_until_that_laptop_is_given_up() {
    let [ana, ben] = [(); 2].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let without_room = ana.open(mesh.launch("ana")).switch("--new").with("--file-quota", 0);
    let invitation = mesh.start(without_room).ready().text("invitation");
    mesh.start(ben.open(mesh.launch("ben")).with("--invite-file", ben.receive(&invitation))).ready();
    until_voters(&mesh, 2);
    share(&ben, "notes");
    close(mesh.peer("ben"), mesh.peer("ana"));

    assert_says(&ana.run("backup monday.db"), 0, "only a laptop that was away can have it");
    assert_says(&ana.run("restore monday.db --check"), 0, "1 on absent laptops");

    assert_eq!(ana.run("remove ben --lost").code, 0);
    assert_says(&ana.run("backup tuesday.db"), 1, "not all shared files are");
    assert_says(&ana.run("restore tuesday.db --check"), 3, "1 missing or damaged");
}

#[test]
fn among_fixed_voters_a_closed_laptop_excuses_only_the_files_that_it_has_sent() {
    let [host, ana] = [(); 2].map(|()| User::new());
    let mut mesh = Cluster::empty();
    host.run("secret new secret");
    let server = mesh.launch("server").with("--voters", 1).with("--data-dir", host.home().display());
    let server = server.with("--control", host.home().join("control").display()).with("--file-quota", "100KiB");
    mesh.start(server).ready();
    let invitation = ana.receive(&host.run("invite --control control").stdout.concat());
    mesh.start(ana.open(mesh.launch("ana")).with("--invite-file", invitation)).ready();
    let too_large = "notes".repeat(100_000);
    share(&ana, &too_large);
    close(mesh.peer("ana"), mesh.peer("server"));
    assert_says(&host.run("backup monday.db --control control"), 0, "1 on absent laptops");

    fs::write(host.home().join("report"), "report").unwrap();
    let lost = host.run("send report --control control").stdout.concat();
    fs::remove_file(host.home().join("files").join(lost)).unwrap();
    assert_says(&host.run("backup tuesday.db --control control"), 1, "1 on absent laptops, 1 missing or damaged");
}

fn share(user: &User, content: &str) {
    fs::write(user.home().join("shared"), content).expect("the directory is ours");
    let sent = user.run("send shared");
    assert_eq!(sent.code, 0, "{sent:?}");
}

/// Closes a laptop once the other member has all that it has said.
fn close(laptop: &Peer, other: &Peer) {
    place_of(other, &laptop.say("good night"));
    laptop.leave();
    eventually("the laptop is away", || other.ask(json!({"do": "status"}))["members"] == 1);
}
