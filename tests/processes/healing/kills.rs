//! Any number of members is killed, and the group goes on without a person.

use std::collections::BTreeMap;
use std::time::Duration;
use std::{env, thread};

use mesh_tests::places::{place_of, say_confirmed, until_voters};
use mesh_tests::{Peer, Seed, side_by_side, votes};
use rand::rngs::SmallRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};
use serde_json::json;

use super::{Machine, NAMES, is_healed};

/// `KILL_SEED` replays a run, `KILL_ROUNDS` sets its length, and `KILL_RATE` the messages a second from each member.
#[test]
fn random_kills_leave_a_whole_group_and_an_unchanged_past() {
    let number = |variable, default| env::var(variable).map_or(default, |it| it.parse().expect("it is a number"));
    let seed = Seed::from_env("KILL_SEED");
    println!("to replay: KILL_SEED={}", seed.number());
    let mut dice = seed.generator();
    let between_messages = Duration::from_secs(1) / number("KILL_RATE", 5);
    let rounds: Vec<_> = (0..number("KILL_ROUNDS", 4) as usize).map(|round| (round, dice.random())).collect();
    // A round mostly waits, but more than two groups of five would crowd out the other tests.
    for pair in rounds.chunks(2) {
        side_by_side(pair, |&(round, seed)| {
            // Any four rounds have each number of victims.
            play_round(4 - round % 4, between_messages, &mut SmallRng::seed_from_u64(seed));
        });
    }
}

fn play_round(victims: usize, between_messages: Duration, dice: &mut SmallRng) {
    let mut names = NAMES[..5].to_vec();
    names.shuffle(dice);
    let (victims, survivors) = names.split_at(victims);
    let gap = Duration::from_millis(*[0, 0, 300, 1_200, 2_500].choose(dice).expect("there are some"));
    let back_after = dice.random_bool(0.7).then(|| Duration::from_millis(*[0, 800, 3_000].choose(dice).expect("some")));
    println!("{victims:?} are killed {gap:?} apart, and start again after {back_after:?}");

    let mut machine = Machine::of(5);
    let witness = survivors[0];
    let proposal = accept_a_proposal(&machine, witness);
    while_all_talk(&machine, between_messages, || {
        say_confirmed(&machine.mesh, witness, "before");
        if gap.is_zero() {
            machine.kill_at_once(victims);
        }
        for victim in victims {
            machine.mesh.peer(victim).kill();
            thread::sleep(gap);
        }
        match back_after {
            Some(pause) => thread::sleep(pause),
            None => say_confirmed(&machine.mesh, witness, "without them"),
        }
    });
    if back_after.is_some() {
        victims.iter().for_each(|victim| _ = machine.start(victim));
    }
    while_all_talk(&machine, between_messages, || survivors.iter().for_each(|name| machine.must_be_whole(name)));

    // This comes last, so that every survivor has confirmed all that was sent before.
    accept_a_proposal(&machine, witness);
    let history = whole_history(machine.mesh.peer(witness));
    for survivor in survivors.iter().map(|name| machine.mesh.peer(name)) {
        assert_eq!(survivor.count(|event| event.is("unconfirmed")), 0, "a message has moved at {}", survivor.name());
        let known = whole_history(survivor);
        for confirmed in survivor.events().iter().filter(|event| event.is("confirmed")) {
            let (id, index) = (confirmed.text("id"), confirmed["index"].as_u64());
            if let Some(now) = known.get(&id) {
                assert_eq!((Some(*now), history.get(&id).unwrap_or(now)), (index, now), "{id} has moved");
            } else {
                // Proposals and votes are confirmed too, but are no messages.
                assert_eq!(survivor.count(|event| event.is("message") && event["id"] == *id), 0, "{id} is lost");
            }
        }
        let first = &votes::list(survivor)[0];
        assert_eq!((&first["id"], &first["state"]), (&json!(proposal), &json!("accepted")));
    }
}

/// Does something while each running member sends messages at an even pace.
fn while_all_talk(machine: &Machine, between_messages: Duration, act: impl FnOnce() + Send) {
    thread::scope(|scope| {
        let acting = scope.spawn(act);
        while !acting.is_finished() {
            machine.mesh.live().iter().for_each(|peer| peer.tell(json!({"do": "say", "text": "chatter"})));
            thread::sleep(between_messages);
        }
    });
}

/// Puts proposals until one is accepted everywhere. One rightly fails if the leader drops a dead member meanwhile.
fn accept_a_proposal(machine: &Machine, author: &str) -> String {
    for _ in 0..3 {
        let id = votes::propose(machine.mesh.peer(author), "tea?");
        for peer in machine.mesh.live() {
            peer.wait("the proposal", |event| event.is("proposal") && event["id"] == *id);
            votes::vote(peer, "consent", &id);
        }
        let is_accepted = |peer: &&Peer| {
            let is_outcome = |it: &mesh_tests::Event| it.is("proposal") && it["id"] == *id && it["state"] != "open";
            peer.wait("its outcome", is_outcome)["state"] == "accepted"
        };
        if machine.mesh.live().iter().all(is_accepted) {
            return id;
        }
    }
    panic!("no proposal is accepted");
}

/// Returns the index of each confirmed message.
fn whole_history(peer: &Peer) -> BTreeMap<String, u64> {
    let mut indexes = BTreeMap::new();
    loop {
        let from = indexes.values().max().map_or(1, |last| last + 1);
        let page = peer.ask(json!({"do": "history", "from": from}));
        for entry in page["entries"].as_array().expect("a page has entries") {
            if let (Some(id), Some(index)) = (entry["id"].as_str(), entry["index"].as_u64()) {
                indexes.insert(id.to_owned(), index);
            }
        }
        if page["more"] == false {
            return indexes;
        }
    }
}

#[test]
fn each_survivor_is_told_once_and_a_late_takeover_succeeds_at_any_member() {
    let mut machine = Machine::of(5);
    machine.kill_at_once(&["ada", "bob", "cy"]);
    for name in ["dee", "eve"] {
        assert_eq!(machine.mesh.peer(name).wait("the healing", is_healed)["lost"], json!(["ada", "bob", "cy"]));
    }
    machine.start("bob").ready();
    machine.must_be_whole("eve");
    for peer in machine.mesh.live() {
        let reply = peer.ask(json!({"do": "takeover", "lost": ["cy", "Ada", "bob"]}));
        assert!(reply.is("reply"), "{reply:?}");
        let report = peer.ask(json!({"do": "takeover", "lost": ["ada"], "forward": true}));
        assert_eq!(report["quorum"], true, "{report:?}");
        let refusal = peer.ask(json!({"do": "takeover", "lost": ["ada", "eve"]}));
        assert_eq!(refusal["code"], "quorum_held", "{refusal:?}");
        assert_eq!(peer.count(is_healed), usize::from(peer.name() != "bob"));
    }
}

#[test]
fn a_visitor_that_has_left_with_its_disk_does_not_stop_the_healing() {
    let mut machine = Machine::of(3);
    machine.mesh.start(machine.with_disk("dee")).ready();
    until_voters(&machine.mesh, 4);
    machine.mesh.leave("dee");
    until_voters(&machine.mesh, 3);
    machine.kill_at_once(&["ada", "bob"]);
    machine.must_be_whole("cy");
}

#[test]
fn a_stopped_server_goes_on_without_its_last_visitor_although_a_stranger_has_started_since() {
    let mut machine = Machine::empty();
    machine.mesh.start(machine.with_disk("ada")).ready();
    machine.start("bob").ready();
    until_voters(&machine.mesh, 2);
    let message = machine.mesh.peer("bob").say("before");
    let index = place_of(machine.mesh.peer("ada"), &message);
    machine.mesh.leave("ada");
    machine.mesh.leave("bob");
    machine.mesh.start(machine.founder("stranger")).ready();
    machine.mesh.leave("stranger");

    machine.mesh.start(machine.with_disk("ada")).ready();
    machine.must_be_whole("ada");
    assert_eq!(whole_history(machine.mesh.peer("ada"))[&message], index);
}
