//! A quorum that is gone for good, and a person's word that it is.

use mesh_tests::http::Visitor;
use mesh_tests::places::{place_of, until_voters};
use mesh_tests::{Cluster, Event, PATIENCE};
use rexpect::session::{PtySession, spawn_command};
use rustix::process::Signal;
use serde_json::{Value, json};

#[test]
fn two_of_three_die_at_once_and_the_third_talks_on_and_takes_over() {
    for (dead, survivor) in [(["bob", "carol"], "alice"), (["alice", "bob"], "carol")] {
        let mut mesh = Cluster::from_recipe(Cluster::apart, &["alice", "bob", "carol"]);
        let before = mesh.peer("carol").say("before");
        let place = place_of(mesh.peer(survivor), &before);
        kill_at_once(&mesh, &dead);
        let left = mesh.peer(survivor);
        let lost =
            left.wait("no quorum", |event| event.is("quorum") && event["held"] == false && missing(event) == dead);
        assert_eq!(mesh.agree().name, survivor);
        let id = left.say("anybody?");
        left.hears("anybody?");
        let status = left.ask(json!({"do": "status"}));
        assert_eq!(
            (&status["quorum"], &status["unconfirmed"], &status["missing"]),
            (&json!(false), &json!(1), &lost["missing"])
        );
        for wrong in [json!([]), json!([dead[0]]), json!([dead[0], survivor]), json!([dead[0], dead[1], "dave"])] {
            let refused = left.ask(json!({"do": "takeover", "lost": wrong}));
            assert_eq!((refused.is("error"), &refused["code"]), (true, &json!("wrong_lost")), "{refused:?}");
            assert!(dead.iter().all(|name| refused.text("message").contains(name)), "{refused:?}");
        }
        assert_eq!(left.count(|event| event.is("confirmed") && event["id"] == *id), 0);
        let taken = left.ask(json!({"do": "takeover", "lost": [dead[1].to_uppercase(), dead[0]]}));
        assert!(taken.is("reply"), "{taken:?}");
        left.wait("a quorum", |event| event.is("quorum") && event["held"] == true);
        assert!(place_of(left, &id) > place);
        assert_eq!(left.count(|event| event.is("unconfirmed")), 0);
        mesh.join("dave");
        let new = mesh.peer("dave").say("two again");
        assert_eq!(place_of(mesh.peer("dave"), &new), place_of(mesh.peer(survivor), &new));
        assert_eq!(place_of(mesh.peer("dave"), &before), place);
    }
}

#[test]
fn nothing_is_taken_over_while_there_is_a_quorum() {
    let mesh = Cluster::of(["alice", "bob"]);
    for name in ["alice", "bob"] {
        let refused = mesh.peer(name).ask(json!({"do": "takeover", "lost": ["bob"]}));
        assert_eq!((refused.is("error"), &refused["code"]), (true, &json!("quorum_held")), "{refused:?}");
    }
}

#[test]
fn only_the_leader_takes_over_and_the_others_follow() {
    let mesh = Cluster::from_recipe(Cluster::apart, &["alice", "bob", "carol", "dave", "erin"]);
    kill_at_once(&mesh, &["alice", "bob", "carol"]);
    assert_eq!(mesh.agree().name, "dave");
    for peer in mesh.live() {
        peer.wait("no quorum", |event| event.is("quorum") && missing(event) == ["alice", "bob", "carol"]);
    }
    let waits = mesh.peer("erin").say("who decides?");
    let lost = json!({"do": "takeover", "lost": ["alice", "bob", "carol"]});
    let refused = mesh.peer("erin").ask(lost.clone());
    assert_eq!((refused.is("error"), &refused["code"]), (true, &json!("not_leader")), "{refused:?}");
    assert!(refused.text("message").contains("dave"), "{refused:?}");
    assert!(mesh.peer("dave").ask(lost).is("reply"));
    let place = place_of(mesh.peer("dave"), &waits);
    assert_eq!(place_of(mesh.peer("erin"), &waits), place);
}

#[test]
fn any_terminal_gives_up_voters_that_have_restarted_without_their_history() {
    let mut mesh = Cluster::from_recipe(Cluster::apart, &["alice", "bob", "carol", "dave"]);
    let mut erin = terminal(&mesh, "erin");
    until_voters(&mesh, 5);
    let restarted = ["bob", "carol", "dave"];
    kill_at_once(&mesh, &restarted);
    erin.exp_string("**chat works; messages get no numbers without bob, carol, dave; if they have ended").unwrap();
    for name in restarted {
        mesh.join(name);
    }
    let waiting = mesh.peer("bob").say("we are back");
    erin.exp_string("bob, carol, dave have come back without their earlier vote, and @takeover goes on from here")
        .unwrap();

    // The name means the awaited voter, even to its namesake.
    let partly = mesh.peer("bob").ask(json!({"do": "remove", "name": "bob", "lost": true}));
    let expected = "the earlier bob is removed, but the group still waits for the earlier carol, the earlier dave";
    assert!(partly["code"] == "no_quorum" && partly.text("message").starts_with(expected), "{partly:?}");

    erin.send_line("@takeover").unwrap();
    erin.exp_string("the earlier bob, the earlier carol, the earlier dave cannot be reached").unwrap();
    erin.send_line("@takeover bob carol dave").unwrap();
    erin.exp_string("going on without the earlier bob").unwrap();
    assert_eq!(place_of(mesh.peer("bob"), &waiting), place_of(mesh.peer("alice"), &waiting));
    assert_eq!(mesh.peer("alice").members().len(), 5);
}

#[test]
fn a_terminal_asks_before_it_gives_up_a_lost_member() {
    let mesh = Cluster::from_recipe(Cluster::apart, &["alice", "bob"]);
    let mut carol = terminal(&mesh, "carol");
    until_voters(&mesh, 3);
    kill_at_once(&mesh, &["alice", "bob"]);
    carol.exp_string("**chat works").unwrap();
    for (typed, expected) in [
        ("@remove carol --lost", "cannot give itself up"),
        ("@remove alice --lost", "Is alice's laptop gone for good?"),
        ("no", "nothing was given up"),
        ("@remove bob --lost", "Is bob's laptop gone for good?"),
        ("yes", "bob is removed, but the group still waits for alice"),
        ("@remove alice", "Is alice's laptop gone for good?"),
        ("yes", "messages get their numbers again"),
    ] {
        carol.send_line(typed).unwrap();
        carol.exp_string(expected).unwrap();
    }
}

#[test]
fn a_terminal_asks_before_it_deletes_a_guests_files() {
    let mut mesh = Cluster::empty();
    mesh.start(mesh.launch("alice").with("--web", 0)).ready();
    let mut carol = terminal(&mesh, "carol");
    let eli = Visitor::owner(mesh.peer("alice")).user("eli");
    carol.exp_string("eli is joining").unwrap();
    for (answer, expected, is_refused) in [("no", "nobody was removed", false), ("yes", "are retracted", true)] {
        carol.send_line("@remove eli").unwrap();
        carol.exp_string("`@person remove eli` would keep the files").unwrap();
        carol.send_line(answer).unwrap();
        carol.exp_string(expected).unwrap();
        assert_eq!(eli.get("/files/none").status == 401, is_refused);
    }
}

/// Joins in a terminal that wraps no lines.
fn terminal(mesh: &Cluster, name: &str) -> PtySession {
    let mut command = mesh.through_first(name).command();
    command.env("TERM", "dumb");
    let mut session = spawn_command(command, Some(PATIENCE.as_millis() as u64)).expect("a terminal can be had");
    session.exp_string(&format!("{name}> ")).expect("a prompt");
    session
}

fn kill_at_once(mesh: &Cluster, names: &[&str]) {
    // Stopped first: none of them sees another die.
    names.iter().for_each(|name| mesh.peer(name).stop());
    names.iter().for_each(|name| assert!(mesh.peer(name).process().signal(Signal::KILL)));
    names.iter().for_each(|name| _ = mesh.peer(name).process().exit_code());
}

fn missing(event: &Event) -> Vec<&str> {
    let mut missing: Vec<_> = event["missing"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    missing.sort_unstable();
    missing
}
