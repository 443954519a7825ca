//! `remove NAME --lost`, and what `doctor` says to laptops that wait for one.

use mesh_tests::places::{eventually, place_of, until_voters};
use mesh_tests::{Cluster, Peer, doctor};
use serde_json::json;

use super::{User, assert_says};

#[test]
fn a_newcomer_gives_up_the_laptop_that_took_the_only_vote_home() {
    let [ana, ben, cy] = [(); 3].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let invitation = mesh.start(cy.open(mesh.launch("cy")).switch("--new")).ready().text("invitation");
    mesh.start(ana.open(mesh.launch("ana")).with("--invite-file", ana.receive(&invitation))).ready();
    until_voters(&mesh, 2);
    eventually("two laptops are healthy", || doctor::passes(&ana.run("doctor")));
    assert!(mesh.peer("ana").ask(json!({"do": "person", "add": "gus"})).is("reply"));
    for (name, why) in [("cy", "is here"), ("ana", "itself"), ("gus", "guest"), ("nobody", "no absent member")] {
        assert_refused(mesh.peer("ana"), name, why);
    }
    mesh.peer("ana").leave();
    mesh.peer("cy").leave();

    mesh.start(ana.open(mesh.launch("ana"))).ready();
    let invitation = mesh.peer("ana").ask(json!({"do": "invite"})).text("invitation");
    mesh.start(ben.open(mesh.launch("ben")).with("--invite-file", ben.receive(&invitation))).ready();
    let waiting = mesh.peer("ben").say("anybody?");
    eventually("the wait is no fault", || {
        let doctor = ben.run("doctor");
        doctor.code == 0 && doctor.stdout.concat().contains("messages get their numbers when cy is back")
    });

    let plain = ben.run("remove cy").stdout.concat();
    assert!(plain.contains("remove cy --lost"), "{plain}");
    eventually("waiting for a removed voter is a fault", || ben.run("doctor").code == 1);
    for _ in 0..2 {
        let removed = ben.run("remove cy --lost");
        for hint in [&format!("folkmoot open {} --new-secret", mesh.group()), "--rejoin"] {
            assert_says(&removed, 0, hint);
        }
        assert_eq!(mesh.peer("ben").ask(json!({"do": "status"}))["quorum"], true);
    }
    assert_eq!(place_of(mesh.peer("ana"), &waiting), place_of(mesh.peer("ben"), &waiting));
}

#[test]
fn a_name_that_two_laptops_have_had_gives_up_neither() {
    let [ana, stolen, new] = [(); 3].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let invitation = mesh.start(ana.open(mesh.launch("ana")).switch("--new")).ready().text("invitation");
    let mut ids = Vec::new();
    for laptop in [&stolen, &new] {
        mesh.start(laptop.open(mesh.launch("ben")).with("--invite-file", laptop.receive(&invitation))).ready();
        until_voters(&mesh, 2);
        ids.push(mesh.peer("ben").ask(json!({"do": "status"})).text("id"));
        assert_refused(mesh.peer("ana"), "ben", if ids.len() == 1 { "is here" } else { &ids[0] });
        see_ben_off(&mesh);
    }
    for id in &ids {
        assert_refused(mesh.peer("ana"), "ben", id);
    }

    let removed = ana.run(&format!("remove {} --lost", ids[0]));
    assert_eq!(removed.code, 0, "{removed:?}");
    assert_eq!(ana.run("remove ben --lost").code, 1, "a repetition must spare the new laptop");
    assert_eq!(ana.run(&format!("allow {}", ids[0])).code, 0);
    let plain = ana.run("remove ben").stdout.concat();
    assert!(plain.contains(&format!("can still get in: `remove {}`", ids[0])), "{plain}");
}

#[test]
fn a_newcomer_spares_the_new_laptop_if_the_old_one_has_written() {
    assert_newcomer_asks_for_an_id(|mesh| {
        place_of(mesh.peer("ana"), &mesh.peer("ben").say("hello"));
        see_ben_off(mesh);
    });
}

#[test]
fn a_newcomer_spares_the_new_laptop_if_the_old_one_is_removed() {
    assert_newcomer_asks_for_an_id(|mesh| {
        see_ben_off(mesh);
        let removed = mesh.peer("ana").ask(json!({"do": "remove", "name": "ben", "lost": true}));
        assert!(removed.is("reply"), "{removed:?}");
    });
}

#[test]
fn a_message_that_waits_for_a_removed_laptop_is_to_be_sent_again() {
    let [ana, ben] = [(); 2].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let invitation = mesh.start(ana.open(mesh.launch("ana")).switch("--new")).ready().text("invitation");
    mesh.start(ben.open(mesh.launch("ben")).with("--invite-file", ben.receive(&invitation))).ready();
    until_voters(&mesh, 2);
    see_ben_off(&mesh);
    assert_eq!(
        mesh.peer("ana").ask(json!({"do": "msg", "to": "ben", "text": "psst", "keep": true}))["state"],
        "waiting"
    );
    assert!(ana.run("waiting").stdout.concat().contains("to ben: waiting"));

    assert_eq!(ana.run("remove ben --lost").code, 0);
    let listed = ana.run("waiting").stdout.concat();
    assert!(listed.contains("ben was removed: send it again"), "{listed}");
}

#[test]
fn whoever_removes_the_other_laptop_and_leaves_at_once_keeps_the_vote() {
    let [ana, ben] = [(); 2].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let invitation = mesh.start(ana.open(mesh.launch("ana")).switch("--new")).ready().text("invitation");
    mesh.start(ben.open(mesh.launch("ben")).with("--invite-file", ben.receive(&invitation))).ready();
    until_voters(&mesh, 2);
    place_of(mesh.peer("ana"), &mesh.peer("ben").say("hello"));

    let notice = mesh.peer("ana").ask(json!({"do": "remove", "name": "ben"})).text("notice");
    assert!(!notice.contains("still waits"), "{notice}");
    mesh.peer("ana").leave();
    mesh.start(ana.open(mesh.launch("ana"))).ready();
    place_of(mesh.peer("ana"), &mesh.peer("ana").say("alone"));
}

#[test]
fn a_repetition_spares_the_new_laptop_that_took_the_name_before_the_ban() {
    let [ana, old, new, cy] = [(); 4].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let invitation = mesh.start(old.open(mesh.launch("ben")).switch("--new")).ready().text("invitation");
    mesh.start(ana.open(mesh.launch("ana")).with("--invite-file", ana.receive(&invitation))).ready();
    until_voters(&mesh, 2);
    mesh.peer("ana").leave();
    mesh.peer("ben").leave();
    mesh.start(ana.open(mesh.launch("ana"))).ready();
    for (user, name) in [(&new, "ben"), (&cy, "cy")] {
        let invitation = mesh.peer("ana").ask(json!({"do": "invite"})).text("invitation");
        mesh.start(user.open(mesh.launch(name)).with("--invite-file", user.receive(&invitation))).ready();
    }
    let new_id = mesh.peer("ben").ask(json!({"do": "status"})).text("id");
    let status = || mesh.peer("cy").ask(json!({"do": "status"}));
    eventually("cy misses the old laptop", || status()["missing"] == json!(["ben"]));
    let removed = cy.run("remove ben --lost");
    assert_eq!(removed.code, 0, "{removed:?}");
    until_voters(&mesh, 3);
    mesh.peer("ben").leave();
    eventually("ben is away", || status()["members"] == 2);

    let refused = mesh.peer("cy").ask(json!({"do": "remove", "name": "ben", "lost": true}));
    assert!(refused.is("error") && refused.text("message").contains(&new_id), "{refused:?}");
}

#[test]
fn a_group_with_fixed_voters_refuses_the_option() {
    let data = tempfile::tempdir().unwrap();
    let mut mesh = Cluster::empty();
    mesh.start(mesh.launch("ana").with("--voters", 1).with("--data-dir", data.path().display())).ready();
    assert_refused(mesh.peer("ana"), "ben", "--voters");
}

/// Cy joins after both of ben's laptops have left. The new one has written nothing.
fn assert_newcomer_asks_for_an_id(lose_old_laptop: impl FnOnce(&Cluster)) {
    let [ana, old, new, cy] = [(); 4].map(|()| User::new());
    let mut mesh = Cluster::empty();
    mesh.start(ana.open(mesh.launch("ana")).switch("--new")).ready();
    let join = |mesh: &mut Cluster, user: &User, name: &str| {
        let invitation = ana.run("invite").stdout.concat();
        let launch = user.open(mesh.launch(name)).with("--invite-file", user.receive(&invitation));
        let id = mesh.start(launch).ready().text("id");
        until_voters(mesh, 2);
        id
    };
    join(&mut mesh, &old, "ben");
    lose_old_laptop(&mesh);
    let new_id = join(&mut mesh, &new, "ben");
    see_ben_off(&mesh);
    join(&mut mesh, &cy, "cy");
    let newcomer = mesh.peer("cy");
    place_of(newcomer, &newcomer.say("I have caught up"));

    let refused = newcomer.ask(json!({"do": "remove", "name": "ben", "lost": true}));
    assert!(refused.is("error") && refused.text("message").contains(&new_id), "{refused:?}");
    assert!(!newcomer.ask(json!({"do": "status"}))["barred"].to_string().contains(&new_id));
}

fn see_ben_off(mesh: &Cluster) {
    mesh.peer("ben").leave();
    until_voters(mesh, 1);
    eventually("ben is away", || mesh.peer("ana").ask(json!({"do": "status"}))["members"] == 1);
}

fn assert_refused(peer: &Peer, name: &str, why: &str) {
    let refused = peer.ask(json!({"do": "remove", "name": name, "lost": true}));
    assert!(refused.is("error") && refused.text("message").contains(why), "{refused:?}");
    assert_eq!(peer.ask(json!({"do": "status"}))["barred"], json!([]));
}
