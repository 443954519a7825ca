//! Groups without `--voters` after a restore, a restart without disks, or the return of an old copy.

use std::time::Duration;
use std::{fs, thread};

use mesh_tests::places::{eventually, history, place_of, say_confirmed, until_voters};
use mesh_tests::{Cluster, Launch, Peer, ports};
use serde_json::json;

use super::{finding, kill_all, run_script, take_over};

#[test]
fn a_drill_that_reaches_the_live_group_changes_nothing_in_it() {
    let mut mesh = Cluster::durable(&["ana", "ben"]);
    say_confirmed(&mesh, "ana", "before the backup");
    mesh.output("ana", &["backup", "backup.db"]);
    say_confirmed(&mesh, "ben", "after the backup");
    let before = history(mesh.peer("ben"));
    let live_address = mesh.peer("ana").address();

    let report = mesh.home().output("restore backup.db --data-dir drill");
    let drill = alone(&mesh, "drill");
    mesh.start(drill.clone()).ready();
    take_over(&mesh, "drill", &report);
    confirm(mesh.peer("drill"), "only a drill");
    mesh.leave("drill");
    mesh.start(drill.leader(live_address)).ready();

    eventually("each side names the other", || {
        let names = |at: &str, other: &str| finding(&mesh, at, "foreign_members").is_some_and(|it| it.contains(other));
        names("ana", "drill") && names("drill", "ana")
    });
    assert_eq!(history(mesh.peer("ben")), before);
    confirm(mesh.peer("drill"), "still a drill");
    confirm(mesh.peer("ben"), "still live");
    assert_eq!(mesh.peer("ben").count(|event| event["text"] == "only a drill" || event["text"] == "still a drill"), 0);
}

#[test]
fn an_old_server_is_told_to_move_its_directory_aside_and_then_stays_in_the_restored_group() {
    let mut mesh = Cluster::durable(&["ana", "ben"]);
    say_confirmed(&mesh, "ana", "before the backup");
    mesh.output("ana", &["backup", "backup.db"]);
    say_confirmed(&mesh, "ben", "after the backup");
    kill_all(&mesh);
    fs::remove_dir_all(mesh.path("ana")).unwrap();
    let report = mesh.home().output("restore backup.db --data-dir ana");
    mesh.join("ana");
    take_over(&mesh, "ana", &report);

    let old = mesh.on_disk("ben").run();
    assert!(old.code == 4 && old.stderr.concat().contains("move this data directory aside"), "{old:?}");
    let report = mesh.run("ana", &["doctor", "--cluster"]);
    assert!(report.code == 1 && report.stdout.concat().contains("the restore has locked out ben"), "{report:?}");
    fs::rename(mesh.path("ben"), mesh.path("ben.old")).unwrap();
    mesh.join("ben");
    mesh.start(mesh.diskless("visitor")).hears("before the backup");
    mesh.leave("visitor");
    until_voters(&mesh, 2);

    // Ben has to know his new group even if he is the first to start.
    kill_all(&mesh);
    mesh.join("ben");
    mesh.join("ana");
    say_confirmed(&mesh, "ben", "together again");
    assert_eq!(history(mesh.peer("ben")).len(), 2);
}

#[test]
fn an_old_copy_of_a_disk_waits_for_the_member_that_has_what_it_forgot() {
    let mut mesh = Cluster::durable(&["ana", "ben", "cy"]);
    mesh.peer("ben").kill();
    assert_eq!(run_script(&mesh, "cp -a ben snapshot").code, 0);
    mesh.join("ben");
    // The others may have dropped Ben meanwhile, and only the count of a voter is witnessed.
    say_confirmed(&mesh, "ben", "I am back");
    until_voters(&mesh, 3);
    say_confirmed(&mesh, "cy", "welcome");
    say_confirmed(&mesh, "cy", "my disk knows that you vote");
    // Ben reports his count as Cy connects, and Cy stores that no later than the next message.
    mesh.peer("cy").kill();
    mesh.join("cy");
    say_confirmed(&mesh, "cy", "I am back too");
    until_voters(&mesh, 3);
    mesh.peer("cy").kill();
    let decision = mesh.peer("ana").say("the decision");
    let place = place_of(mesh.peer("ana"), &decision);
    kill_all(&mesh);
    assert_eq!(run_script(&mesh, "rm -r ben; mv snapshot ben").code, 0);

    mesh.join("cy");
    mesh.join("ben");
    eventually("ben is doubted", || finding(&mesh, "cy", "voter_in_doubt").is_some_and(|it| it.contains("ben")));
    let morning = mesh.peer("ben").say("next morning");
    mesh.join("ana");
    assert!(place_of(mesh.peer("ben"), &morning) > place);
    eventually("the doubt ends, and all agree", || {
        let agrees = |name: &str| history(mesh.peer(name)) == history(mesh.peer("ana"));
        finding(&mesh, "cy", "voter_in_doubt").is_none() && agrees("ben") && agrees("cy")
    });
}

#[test]
fn tokens_grow_when_a_group_without_disks_starts_again() {
    let mut mesh = Cluster::empty();
    let mut tokens = Vec::new();
    for _ in 0..8 {
        tokens.push(fence(mesh.start(mesh.launch("ana"))));
        mesh.leave("ana");
        // Only the clock orders two such groups, and a token has it in tenths of a second.
        thread::sleep(Duration::from_millis(100));
    }
    assert!(tokens.is_sorted_by(|earlier, later| earlier < later), "{tokens:#?}");
}

#[test]
fn tokens_grow_through_restores_of_one_backup() {
    let mut mesh = Cluster::durable(&["ana"]);
    say_confirmed(&mesh, "ana", "before the backup");
    mesh.output("ana", &["backup", "backup.db"]);
    let mut tokens = vec![fence(mesh.peer("ana"))];
    for name in ["ben", "cy", "dee", "eve", "fay"] {
        kill_all(&mesh);
        let report = mesh.home().output(&format!("restore backup.db --data-dir {name}"));
        mesh.join(name);
        take_over(&mesh, name, &report);
        tokens.push(fence(mesh.peer(name)));
    }
    assert!(tokens.is_sorted_by(|earlier, later| earlier < later), "{tokens:#?}");
}

/// Returns the command line of a member with a disk, a port of its own, and no address to join through.
fn alone(mesh: &Cluster, name: &str) -> Launch {
    let launch = mesh.launch(name).port(ports::free()).with("--control", mesh.home().socket(name).display());
    launch.with("--data-dir", mesh.path(name).display())
}

fn confirm(peer: &Peer, text: &str) {
    place_of(peer, &peer.say(text));
}

fn fence(leader: &Peer) -> String {
    leader.ready();
    let token = || leader.ask(json!({"do": "status"}))["fence"].as_str().map(String::from);
    eventually("it has a token", || token().is_some());
    token().expect("it keeps its token")
}
