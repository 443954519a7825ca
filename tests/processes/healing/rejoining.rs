//! A member that starts again finds its group, and no other.

use mesh_tests::places::{history, place_of, say_confirmed, until_voters};
use mesh_tests::{Cluster, Launch, Network, Peer};
use serde_json::json;

use super::Machine;

#[test]
fn the_first_member_joins_the_survivor_instead_of_founding_a_rival_history() {
    let mut machine = Machine::of(3);
    let message = machine.mesh.peer("bob").say("before");
    let index = place_of(machine.mesh.peer("bob"), &message);
    machine.kill_at_once(&["ada", "cy"]);
    assert!(names_at_start(machine.start("ada")).contains(&"bob".into()));
    machine.must_be_whole("bob");
    assert_eq!(history(machine.mesh.peer("ada"))[0]["index"], index);
}

#[test]
fn so_does_another_name_on_its_port_which_the_survivor_still_dials() {
    let mut machine = Machine::of(3);
    say_confirmed(&machine.mesh, "cy", "before");
    machine.kill_at_once(&["ada", "bob"]);
    let anna = machine.mesh.start(machine.founder("anna").port(machine.first_port));
    assert!(names_at_start(anna).contains(&"cy".into()));
    machine.must_be_whole("cy");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_newcomer_of_another_group_leaves_the_usual_port_to_the_group_that_dials_it() {
    let Some(network) = Network::of(["laptop"]) else { return };
    let mut machine = Machine::empty();
    let start =
        |machine: &mut Machine, launch: Launch| machine.mesh.start(launch.inside(network.namespace("laptop"))).port();
    let [ada, bob, xi, yo] = ["ada", "bob", "xi", "yo"].map(|name| machine.founder(name).no_port());
    start(&mut machine, ada.clone());
    start(&mut machine, bob.leader("localhost:8000"));
    say_confirmed(&machine.mesh, "bob", "ours");
    start(&mut machine, xi.port(9000));
    machine.mesh.peer("ada").leave();
    assert_ne!(start(&mut machine, yo.leader("localhost:9000")), 8000);
    assert_eq!(start(&mut machine, ada), 8000);
    machine.mesh.agree_among(&["ada", "bob"]);
    machine.mesh.agree_among(&["xi", "yo"]);
}

#[test]
fn members_come_and_go_through_the_port_of_a_dead_member() {
    let mut machine = Machine::of(4);
    machine.mesh.peer("ada").kill();
    until_voters(&machine.mesh, 3);
    machine.mesh.leave("bob");
    for name in ["bob", "eve"] {
        machine.start(name).ready();
    }
    machine.must_be_whole("cy");
}

#[test]
fn the_port_of_a_dead_member_leads_to_no_other_group_of_that_name() {
    let mut machine = Machine::of(2);
    machine.mesh.start(machine.founder("stranger")).ready();
    machine.mesh.peer("ada").kill();
    assert!(!names_at_start(machine.start("cy")).contains(&"stranger".into()));

    machine.kill_at_once(&["bob", "cy"]);
    assert_eq!(machine.launch("dee").with("--join-timeout", 1).run().code, 4);
    assert_eq!(names_at_start(machine.start("ada")), ["ada"]);
    assert_eq!(machine.mesh.peer("stranger").count(|event| event.is("joined")), 1);
}

#[test]
fn a_trial_restore_and_the_live_group_stay_apart() {
    let mut machine = Machine::of(3);
    machine.mesh.start(machine.with_disk("dee")).ready();
    say_confirmed(&machine.mesh, "dee", "before");
    machine.mesh.output("dee", &["backup", "backup.db"]);
    machine.mesh.leave("dee");
    until_voters(&machine.mesh, 3);
    machine.mesh.home().output("restore backup.db --data-dir trial");
    machine.mesh.start(machine.founder("trial").with("--data-dir", machine.mesh.path("trial").display())).ready();

    // The roll call must neither wait for the trial nor dial it, and neither must a member that starts again.
    machine.kill_at_once(&["ada", "bob"]);
    let message = machine.mesh.peer("cy").say("after");
    place_of(machine.mesh.peer("cy"), &message);
    machine.start("ada").ready();
    machine.mesh.agree_among(&["ada", "cy"]);
    let trial = machine.mesh.peer("trial");
    assert_eq!(trial.ask(json!({"do": "status"}))["quorum"], false);
    assert_eq!(trial.count(|event| event.is("joined") || super::is_healed(event)), 1);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_first_member_finds_its_group_on_other_machines() {
    let Some(network) = Network::of(["ada", "bob", "cy"]) else { return };
    let mut mesh = Cluster::empty();
    let first = network.place(mesh.apart("ada"));
    mesh.start(first.clone()).ready();
    for name in ["bob", "cy"] {
        mesh.start(network.place(mesh.apart(name))).ready();
    }
    until_voters(&mesh, 3);
    say_confirmed(&mesh, "ada", "before");
    mesh.peer("ada").kill();
    assert!(names_at_start(mesh.start(first)).contains(&"bob".into()));
    say_confirmed(&mesh, "ada", "after");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn members_that_join_from_other_machines_without_bind_keep_each_other() {
    let Some(network) = Network::of(["ada", "bob", "cy"]) else { return };
    let mut mesh = Cluster::empty();
    mesh.home().output("secret new secret");
    let on_own_host = |launch: Launch, mesh: &Cluster| {
        let namespace = network.namespace(launch.name());
        launch.inside(namespace).with("--secret-file", mesh.path("secret").display())
    };
    mesh.start(on_own_host(mesh.apart("ada"), &mesh).with("--bind", network.address("ada"))).ready();
    for name in ["bob", "cy"] {
        let peer = mesh.start(on_own_host(mesh.apart(name), &mesh));
        assert!(peer.address().starts_with(network.address(name)), "{}", peer.address());
    }
    mesh.all_linked();
    mesh.leave("ada");
    say_confirmed(&mesh, "bob", "still there?");
}

/// Returns the members of the group in which a peer has begun.
fn names_at_start(peer: &Peer) -> Vec<String> {
    let ready = peer.ready();
    let members = ready["members"].as_array().expect("the event lists them");
    members.iter().map(|member| member["name"].as_str().expect("each has a name").to_owned()).collect()
}
