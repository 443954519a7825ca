//! With `--data-dir` a member that is started again is the same one, and the history is still there.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use mesh_tests::client::Client;
use mesh_tests::places::{history, place_of, until_voters};
use mesh_tests::{Cluster, Event, Home, Launch, Outcome, Peer, ports, unique_group};
use rustix::process::Signal;

const NAMES: [&str; 3] = ["alice", "bob", "carol"];

#[test]
fn all_are_killed_at_once_and_come_back_with_all_that_was_confirmed() {
    let home = Home::new();
    let mut mesh = Cluster::empty();
    let ports: Vec<_> = NAMES.iter().map(|_| ports::free()).collect();
    let launch = |mesh: &Cluster, n: usize| {
        let mut launch = mesh.launch(NAMES[n]).port(ports[n]).with("--data-dir", home.path(NAMES[n]).display());
        for port in ports.iter().take(n) {
            launch = launch.leader(format!("127.0.0.1:{port}"));
        }
        launch
    };
    for n in 0..NAMES.len() {
        let launch = launch(&mesh, n);
        mesh.start(launch).ready();
    }
    mesh.agree();
    let ids: Vec<_> = NAMES.iter().map(|name| mesh.peer(name).id()).collect();
    let lines: Vec<_> = (0..30).map(|n| mesh.peer(NAMES[n % 3]).say(&format!("line {n}"))).collect();
    for peer in mesh.peers() {
        lines.iter().for_each(|id| _ = place_of(peer, id));
    }
    let read = history(mesh.peer("alice"));
    NAMES.iter().for_each(|name| assert!(mesh.peer(name).process().signal(Signal::KILL)));
    NAMES.iter().for_each(|name| _ = mesh.peer(name).process().exit_code());
    for n in 0..NAMES.len() {
        let launch = launch(&mesh, n);
        mesh.start(launch);
    }
    for (name, id) in NAMES.iter().zip(&ids) {
        assert_eq!(mesh.peer(name).id(), *id, "{name} is the same");
    }
    mesh.agree();
    let after = mesh.peer("carol").say("we are back");
    for name in NAMES {
        let peer = mesh.peer(name);
        assert!(place_of(peer, &after) > read.last().unwrap()["index"].as_u64().unwrap());
        assert_eq!(history(peer)[..read.len()], read, "at {name}");
        assert_eq!(peer.count(|event| event.is("unconfirmed")), 0);
        for id in &lines {
            assert!(peer.count(|event| event.is("message") && event["id"] == **id) <= 1, "at {name}");
        }
    }
}

#[test]
fn lines_that_were_not_confirmed_are_confirmed_after_a_restart() {
    let home = Home::new();
    let mut mesh = Cluster::empty();
    let launch = |mesh: &Cluster, name: &str| mesh.through_first(name).with("--data-dir", home.path(name).display());
    for name in NAMES {
        let launch = launch(&mesh, name);
        mesh.start(launch).ready();
    }
    mesh.agree();
    until_voters(&mesh, 3);
    let known = mesh.peer("alice").say("known");
    NAMES.iter().for_each(|name| _ = place_of(mesh.peer(name), &known));
    for name in ["bob", "carol"] {
        mesh.peer(name).kill();
    }
    mesh.peer("alice").wait("no quorum", |event| event.is("quorum") && event["held"] == false);
    let waits = mesh.peer("alice").say("does anybody hear me?");
    mesh.peer("alice").hears("does anybody hear me?");
    let again = launch(&mesh, "bob");
    mesh.start(again).ready();
    assert_eq!(place_of(mesh.peer("bob"), &waits), place_of(mesh.peer("alice"), &waits));
}

#[test]
fn a_member_that_is_killed_and_back_at_once_comes_without_the_users_of_its_former_run() {
    let home = Home::new();
    let mut mesh = Cluster::of(["alice", "carol"]);
    let launch = mesh.through_first("bob").port(ports::free()).with("--gateway", 0);
    let launch = launch.with("--data-dir", home.path("bob").display());
    mesh.start(launch.clone()).ready();
    mesh.agree();
    let _dora = Client::join(mesh.peer("bob"), "dora");
    mesh.all("dora is there", |peer| peer.view().users.len() == 1);
    mesh.peer("bob").kill();
    mesh.start(launch).ready();
    let _emil = Client::join(mesh.peer("bob"), "emil");
    for name in ["alice", "carol"] {
        let peer = mesh.peer(name);
        peer.wait("emil is there", |event| event.is("joined") && event["name"] == "emil");
        let of_bob = |event: &&Event| ["bob", "dora", "emil"].iter().any(|name| event["name"] == *name);
        let news = |event: &Event| format!("{} {}", event.text("name"), event.text("event"));
        let events = peer.events();
        let moves = events.iter().filter(|event| event.is("joined") || event.is("left")).filter(of_bob).map(news);
        let expected = ["bob joined", "dora joined", "bob left", "dora left", "bob joined", "emil joined"];
        assert_eq!(moves.collect::<Vec<_>>(), expected, "at {name}");
    }
}

#[test]
fn without_a_port_a_member_listens_where_it_did_last_time() {
    let home = Home::new();
    let mesh = Cluster::of(["alice"]);
    let launch = mesh.through_first("bob").with("--data-dir", home.path("bob").display());
    let start = |launch: Launch| Peer::start(launch, Arc::default());
    let bob = start(launch.clone().port(ports::free()));
    let address = bob.address();
    bob.process().close_stdin();
    bob.process().exit_code();
    let after_goodbye = start(launch.clone().no_port());
    assert_eq!(after_goodbye.address(), address);
    after_goodbye.kill();
    let after_death = start(launch.no_port());
    assert_eq!(after_death.address(), address);
    after_death.process().complaint("where it listens", |line| line.contains(&address));
}

#[test]
fn a_directory_in_use_ends_with_6() {
    let home = Home::new();
    let launch = |group: &str| Launch::new("alice", group).with("--data-dir", home.path("alice").display());
    let mut mesh = Cluster::empty();
    let alice = mesh.launch("alice").with("--data-dir", home.path("alice").display());
    mesh.start(alice).ready();
    let outcome = launch(&unique_group()).run();
    refused(&outcome, &home.path("alice"));
    assert!(outcome.stderr[0].contains("in use"), "{outcome:?}");
}

#[test]
fn what_is_no_directory_or_cannot_be_written_ends_with_6() {
    let home = Home::new();
    let file = home.path("file");
    fs::write(&file, "x").unwrap();
    let nowhere = home.path("no").join("such").join("directory");
    let mut unusable = vec![file, nowhere, PathBuf::from("/proc/node-data")];
    // The superuser writes everywhere.
    let locked = home.path("locked");
    fs::create_dir(&locked).unwrap();
    fs::set_permissions(&locked, fs::Permissions::from_mode(0o500)).unwrap();
    if fs::write(locked.join("probe"), "x").is_err() {
        unusable.push(locked);
    }
    for path in unusable {
        let outcome = Launch::new("alice", &unique_group()).with("--data-dir", path.display()).run();
        refused(&outcome, &path);
    }
}

fn refused(outcome: &Outcome, path: &Path) {
    assert_eq!((outcome.code, outcome.stdout.len(), outcome.stderr.len()), (6, 0, 1), "{outcome:?}");
    assert!(outcome.stderr[0].contains(&*path.to_string_lossy()), "{outcome:?}");
}
