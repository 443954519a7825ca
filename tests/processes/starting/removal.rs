//! `remove` in a group of laptops, which ends the earlier invitations.

use std::fs;

use mesh_tests::places::{eventually, place_of};
use mesh_tests::{Cluster, Event, Launch, Outcome, Peer, doctor};
use serde_json::json;

use super::{User, assert_says, invited};

/// Opens a group on Ana's laptop, and lets the others join. Returns the invitation that they all have.
fn crew(mesh: &mut Cluster, ana: &User, others: &[(&str, &User)]) -> String {
    let invitation = mesh.start(ana.open(mesh.launch("ana")).switch("--new")).ready().text("invitation");
    for (name, user) in others {
        let joined = mesh.start(invited(user, mesh.launch(name), &invitation));
        place_of(joined, &joined.say("hello"));
    }
    mesh.all_linked();
    invitation
}

#[track_caller]
fn remove(at: &Peer, name: &str) -> Event {
    let reply = at.ask(json!({"do": "remove", "name": name}));
    assert!(reply.is("reply"), "{reply:?}");
    reply
}

/// Tries an invitation under a new identity, at the member that issued it and at another.
fn stranger(launch: Launch, invitation: &str, at: &Peer) -> Outcome {
    invited(&User::new(), launch, invitation).leader(at.address()).with("--join-timeout", "2s").run()
}

#[test]
fn earlier_invitations_admit_nobody_new_and_everybody_else_stays() {
    let [ana, ben, cy, dan, eve] = [(); 5].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let old = crew(&mut mesh, &ana, &[("ben", &ben), ("cy", &cy)]);
    let ticket = ben.run("invite --once").stdout.concat();
    assert_eq!(ana.run("person add gus").code, 0);

    let reply = remove(mesh.peer("ana"), "cy");
    assert_eq!(reply["unreached"], json!([]));
    assert!(reply.text("notice").contains("earlier invitations admit nobody new"), "{reply:?}");
    assert_says(
        &stranger(mesh.launch("mal"), &old, mesh.peer("ben")),
        4,
        "earlier invitations admit nobody new: ask for a new one",
    );
    assert_eq!(stranger(mesh.launch("mal"), &ticket, mesh.peer("ben")).code, 4);

    // Each remaining laptop can invite, and a newcomer gets a link to all.
    mesh.peer("ana").say("after");
    mesh.start(invited(&dan, mesh.launch("dan"), &ben.run("invite").stdout.concat())).hears("after");
    mesh.start(invited(&eve, mesh.launch("eve"), &ana.run("invite --once").stdout.concat())).hears("after");
    eventually("eve is linked to all", || mesh.peer("eve").links() == 3);
    let people = eve.run("person list").stdout.concat();
    assert!(people.contains("gus") && !people.contains("lapsed"), "{people}");
    for user in [&ana, &ben, &dan, &eve] {
        eventually("doctor is content", || doctor::passes(&user.run("doctor")));
    }

    for name in ["eve", "dan", "ben", "ana"] {
        mesh.peer(name).leave();
    }
    mesh.start(ben.open(mesh.launch("ben"))).ready();
    assert_eq!(stranger(mesh.launch("mal"), &old, mesh.peer("ben")).code, 4);
    mesh.start(eve.open(mesh.launch("eve"))).say("again");
    mesh.peer("ben").hears("again");
}

#[test]
fn a_laptop_that_was_closed_returns_by_itself_and_meets_a_newcomer() {
    let [ana, ben, cy, dan] = [(); 4].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let old = crew(&mut mesh, &ana, &[("ben", &ben), ("cy", &cy)]);
    mesh.peer("ben").leave();
    let reply = remove(mesh.peer("ana"), "cy");
    assert_eq!(reply["unreached"], json!(["ben"]));
    assert!(reply.text("notice").contains("they still work at: ben"), "{reply:?}");
    mesh.peer("ana").say("after");
    mesh.start(invited(&dan, mesh.launch("dan"), &ana.run("invite").stdout.concat())).hears("after");
    mesh.peer("ana").leave();

    let dans = mesh.peer("dan").address();
    mesh.start(ben.open(mesh.launch("ben").leader(dans))).hears("after");
    assert_eq!(stranger(mesh.launch("mal"), &old, mesh.peer("ben")).code, 4);
}

#[test]
fn both_laptops_of_one_person_stay() {
    let [ana, at_home, at_work, cy] = [(); 4].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let invitation = crew(&mut mesh, &ana, &[("cy", &cy)]);
    for laptop in [&at_home, &at_work] {
        let ben = mesh.start(invited(laptop, mesh.launch("ben"), &invitation));
        place_of(ben, &ben.say("hello"));
        ben.leave();
        eventually("ben is away", || mesh.peer("ana").members().len() == 2);
    }
    assert_eq!(remove(mesh.peer("ana"), "cy")["unreached"], json!(["ben", "ben"]));
    mesh.peer("ana").say("after");
    mesh.start(at_home.open(mesh.launch("ben"))).hears("after");
}

#[test]
fn who_gets_in_at_an_unaware_laptop_is_cut_off_and_reads_nothing_later_until_invited() {
    let [ana, ben, cy, mal] = [(); 4].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let old = crew(&mut mesh, &ana, &[("ben", &ben), ("cy", &cy)]);
    mesh.peer("ben").leave();
    mesh.peer("cy").leave();
    remove(mesh.peer("ana"), "cy");
    mesh.peer("ana").say("the new door code");
    mesh.peer("ana").leave();

    let bens = mesh.start(ben.open(mesh.launch("ben"))).address();
    let id = mesh.start(invited(&mal, mesh.launch("mal").leader(bens), &old)).id();
    mesh.peer("mal").hears("hello");
    mesh.start(ana.open(mesh.launch("ana"))).ready();
    mesh.peer("ben").hears("the new door code");
    eventually("mal is cut off", || mesh.peer("mal").links() == 0);
    place_of(mesh.peer("ben"), &mesh.peer("ana").say("later"));
    eventually("doctor names the remedy", || mal.run("doctor").stdout.concat().contains("--rejoin"));
    mesh.peer("mal").leave();
    assert_eq!(mesh.peer("mal").times_heard("the new door code") + mesh.peer("mal").times_heard("later"), 0);

    // It may just as well have been a new colleague.
    let confirmed =
        mesh.start(invited(&mal, mesh.launch("mal"), &ben.run("invite").stdout.concat()).switch("--rejoin"));
    assert_eq!(confirmed.id(), id);
    confirmed.hears("later");
    confirmed.leave();
    mesh.start(mal.open(mesh.launch("mal"))).say("back");
    mesh.peer("ana").hears("back");
}

#[test]
fn a_member_whom_the_remover_did_not_know_is_named_on_both_sides_and_comes_back_with_allow() {
    let [ana, ben, cy, eve] = [(); 4].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let invitation = crew(&mut mesh, &ana, &[("ben", &ben), ("cy", &cy)]);
    mesh.peer("cy").leave();
    mesh.peer("ana").leave();
    let id = mesh.start(invited(&eve, mesh.launch("eve").leader(mesh.peer("ben").address()), &invitation)).id();
    mesh.peer("ben").meets("eve");
    mesh.peer("eve").leave();
    mesh.peer("ben").leave();
    mesh.start(ana.open(mesh.launch("ana"))).ready();
    remove(mesh.peer("ana"), "cy");
    mesh.peer("ana").say("after");

    mesh.start(ben.open(mesh.launch("ben"))).hears("after");
    mesh.start(eve.open(mesh.launch("eve"))).ready();
    for (name, user) in [("ben", &ben), ("eve", &eve)] {
        mesh.peer(name).process().complaint("the remedy", |line| line.contains(&id) && line.contains("folkmoot allow"));
        assert_says(&user.run("doctor --json"), 1, "unconfirmed_members");
    }
    assert_eq!(ben.run(&format!("allow {id}")).code, 0);
    mesh.peer("eve").hears("after");
    for user in [&ana, &ben, &eve] {
        eventually("doctor is content", || doctor::passes(&user.run("doctor")));
    }
}

#[test]
fn a_repeated_removal_spares_the_new_invitation_and_the_new_guest_url() {
    let [ana, cy, dan] = [(); 3].map(|()| User::new());
    let mut mesh = Cluster::empty();
    crew(&mut mesh, &ana, &[("cy", &cy)]);
    let first = remove(mesh.peer("ana"), "cy");
    let invitation = ana.run("invite").stdout.concat();
    let again = mesh.peer("ana").ask(json!({"do": "remove", "name": "cy", "lost": true}));
    assert_eq!(again.text("link"), first.text("link"));
    mesh.start(invited(&dan, mesh.launch("dan"), &invitation)).hears("hello");
}

#[test]
fn two_removals_on_laptops_that_do_not_meet_both_hold() {
    let [ana, ben, cy, dan, eve] = [(); 5].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let old = crew(&mut mesh, &ana, &[("ben", &ben), ("cy", &cy), ("dan", &dan)]);
    for name in ["dan", "cy", "ben"] {
        mesh.peer(name).leave();
    }
    remove(mesh.peer("ana"), "cy");
    let known_to_dan = ana.run("invite").stdout.concat();
    mesh.peer("ana").leave();
    mesh.start(ben.open(mesh.launch("ben"))).ready();
    remove(mesh.peer("ben"), "dan");
    let known_to_cy = ben.run("invite").stdout.concat();

    mesh.start(ana.open(mesh.launch("ana"))).say("together");
    mesh.peer("ben").hears("together");
    for invitation in [&old, &known_to_dan, &known_to_cy] {
        let outcome = stranger(mesh.launch("mal").leader(mesh.peer("ana").address()), invitation, mesh.peer("ben"));
        assert_eq!(outcome.code, 4, "{outcome:?}");
    }
    mesh.start(invited(&eve, mesh.launch("eve"), &ben.run("invite").stdout.concat())).hears("together");
    eventually("eve is linked to both", || mesh.peer("eve").links() == 2);
}

#[test]
fn allow_undoes_a_removal_but_revives_no_invitation() {
    let [ana, ben] = [(); 2].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let old = crew(&mut mesh, &ana, &[("ben", &ben)]);
    let id = remove(mesh.peer("ana"), "ben").text("id");
    assert_eq!(mesh.peer("ben").process().exit_code(), 7);
    mesh.peer("ana").say("meanwhile");
    assert_eq!(ana.run(&format!("allow {id}")).code, 0);
    mesh.start(ben.open(mesh.launch("ben"))).hears("meanwhile");
    assert_eq!(stranger(mesh.launch("mal"), &old, mesh.peer("ben")).code, 4);
}

#[test]
fn a_member_with_a_secret_file_of_its_own_makes_the_removal_incomplete() {
    let [ana, cy] = [(); 2].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let old = crew(&mut mesh, &ana, &[("cy", &cy)]);
    let server = mesh.on_disk("server").with("--invite-file", cy.receive(&old));
    let joined = mesh.start(server);
    place_of(joined, &joined.say("serving"));
    let reply = remove(mesh.peer("ana"), "cy");
    assert!(reply.text("notice").contains("the removal is incomplete") && reply["unreached"].is_null(), "{reply:?}");
}

#[test]
fn a_laptop_does_not_open_with_a_damaged_roll() {
    let [ana, ben] = [(); 2].map(|()| User::new());
    let mut mesh = Cluster::empty();
    crew(&mut mesh, &ana, &[("ben", &ben)]);
    remove(mesh.peer("ana"), "ben");
    mesh.peer("ana").kill();
    let roll = ana.saved(mesh.group()).join("roll");
    let whole = fs::read(&roll).unwrap();
    fs::write(&roll, &whole[..whole.len() - 20]).unwrap();
    assert_says(&ana.open(mesh.launch("ana")).run(), 6, "roll is damaged");
}
