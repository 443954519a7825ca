//! Tests users, who chat through the gateway of a member without being members.
//!
//! The tests admit and drop users on the simulated network of the parent module, send messages for them, and kill hosts
//! or leaders meanwhile. They check that names stay unique, that private messages arrive once, and what each member is
//! told. `tidings` gives the latter in short: `+bob` has joined, `+dora*` has joined as a user, `-bob failed` has left,
//! and `dora>thea` was renamed.

use super::*;
use crate::error::UserRefusal;
use crate::event::Via;

pub(super) fn user(n: u128) -> PeerId {
    PeerId::new(Uuid::from_u128(0xbeef + n))
}

impl Net {
    pub(super) fn admit(&mut self, host: PeerId, user: PeerId, name: &str) {
        let now = self.now;
        self.minds.get_mut(&host).unwrap().group.admit_user(user, name.parse().unwrap(), now);
        self.run_outputs(host);
    }

    pub(super) fn drop_user(&mut self, host: PeerId, user: PeerId, why: Unreachable) {
        let now = self.now;
        self.minds.get_mut(&host).unwrap().group.drop_user(user, why, now);
        self.run_outputs(host);
    }

    /// Returns the outcomes of the requests of a host's users.
    pub(super) fn outcomes(&self, host: PeerId) -> Vec<(PeerId, Result<String, UserRefusal>)> {
        let outcome = |output: &Output| match output {
            Output::User(id, outcome) => Some((*id, outcome.clone().map(|name| name.to_string()))),
            _ => None,
        };
        self.minds[&host].outputs.iter().filter_map(outcome).collect()
    }

    /// Returns the arrivals, departures and new names that a member heard of, except its own arrival.
    pub(super) fn tidings(&self, at: PeerId) -> Vec<String> {
        let of = |event: &Event| match event {
            Event::Joined { id, name, via: Via::Peer, .. } if *id != at => Some(format!("+{name}")),
            Event::Joined { name, via: Via::Gateway, .. } => Some(format!("+{name}*")),
            Event::Left { name, reason, .. } => Some(format!("-{name} {}", reason.as_str())),
            Event::Renamed { from, to, .. } => Some(format!("{from}>{to}")),
            _ => None,
        };
        self.minds[&at].events.iter().filter_map(of).collect()
    }

    pub(super) fn forget_tidings(&mut self) {
        self.minds.values_mut().for_each(|mind| mind.events.clear());
    }
}

fn in_use() -> Result<String, UserRefusal> {
    Err(NameRefusal::InUse.into())
}

#[test]
fn a_user_is_in_every_list_and_announced_everywhere_whoever_its_host_is() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.forget_tidings();
    net.admit(ids[0], user(1), "dora");
    net.admit(ids[2], user(2), "emil");
    net.run(200);
    assert_eq!(net.outcomes(ids[0]), [(user(1), Ok("dora".into()))]);
    assert_eq!(net.outcomes(ids[2]), [(user(2), Ok("emil".into()))]);
    net.assert_agreed(ids[0], &["alice", "bob", "carol", "dora", "emil"]);
    net.drop_user(ids[2], user(2), Unreachable::Left);
    net.run(200);
    for id in &ids {
        assert_eq!(net.tidings(*id), ["+dora*", "+emil*", "-emil left"]);
        let members = net.minds[id].group.members();
        let vias: Vec<_> = members.iter().map(|member| member.via).collect();
        assert_eq!(vias, [Via::Peer, Via::Peer, Via::Peer, Via::Gateway]);
        assert_eq!(members[3].address, members[0].address, "it is where its host is");
    }
    let newcomer = net.start("dora", 0, &ids[..1]);
    net.run(500);
    assert!(matches!(net.minds[&newcomer].outputs[..], [Output::Refused(NameRefusal::InUse)]));
    let newcomer = net.start("fritz", 0, &ids[..1]);
    net.run(500);
    assert_eq!(net.names(newcomer), ["alice", "bob", "carol", "dora", "fritz"]);
    assert_eq!(net.tidings(newcomer), [""; 0], "who was there is not announced");
}

#[test]
fn whoever_is_admitted_is_announced_and_then_hears_of_it() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    for (n, host) in ids.iter().enumerate() {
        let user = user(n as u128);
        let now = net.now;
        let group = &mut net.minds.get_mut(host).unwrap().group;
        group.admit_user(user, format!("guest{n}").parse().unwrap(), now);
        let mut told = Vec::new();
        for _ in 0..100 {
            while let Some(output) = net.minds.get_mut(host).unwrap().group.poll_output() {
                match output {
                    Output::User(id, _) if id == user => told.push("admitted"),
                    Output::News(mut news) => {
                        let announces = |event| matches!(event, Event::Joined { id, .. } if id == user);
                        told.extend(news.any(announces).then_some("announced"));
                    }
                    Output::Send(to, message) => {
                        let frame = Bytes::from(message.to_frame().unwrap());
                        net.in_flight.extend(to.into_iter().map(|to| (*host, to, frame.clone())));
                    }
                    _ => {}
                }
            }
            let others: Vec<_> = net.in_flight.drain(..).collect();
            for (from, to, frame) in others {
                net.minds.get_mut(&to).unwrap().group.handle_frames(from, vec![frame], now);
                if to != *host {
                    net.run_outputs(to);
                }
            }
        }
        assert_eq!(told, ["announced", "admitted"]);
    }
}

#[test]
fn a_name_is_unique_among_peers_and_users_together_whatever_its_case() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    net.admit(ids[1], user(1), "ALICE");
    net.admit(ids[1], user(2), "dora");
    net.admit(ids[1], user(3), "Dora");
    net.run(100);
    assert_eq!(net.outcomes(ids[1]), [(user(1), in_use()), (user(2), Ok("dora".into()))]);
    net.admit(ids[0], user(4), "DORA");
    net.run(1000);
    assert_eq!(net.outcomes(ids[1])[2..], [(user(3), in_use())]);
    assert_eq!(net.outcomes(ids[0]), [(user(4), in_use())]);
    net.admit(ids[0], user(4), "dora2");
    net.run(100);
    assert_eq!(net.outcomes(ids[0])[1..], [(user(4), Ok("dora2".into()))]);
}

#[test]
fn users_are_gone_with_their_host_and_have_their_names_back_at_once_elsewhere() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.admit(ids[2], user(1), "dora");
    net.run(200);
    net.forget_tidings();
    // The leader is the last to hear that the host was killed.
    let leader = ids[0];
    net.minds.get_mut(&leader).unwrap().paused = true;
    net.kill(ids[2], Unreachable::Gone);
    net.minds.get_mut(&leader).unwrap().paused = false;
    net.admit(ids[1], user(2), "dora");
    net.run(100);
    assert_eq!(net.outcomes(ids[1]), [(user(2), Ok("dora".into()))]);
    net.run(1000);
    assert_eq!(net.tidings(ids[0]), ["-carol failed", "-dora failed", "+dora*"]);
    net.assert_agreed(leader, &["alice", "bob", "dora"]);
}

#[test]
fn a_name_that_seems_taken_by_a_host_that_has_just_died_is_asked_for_again() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.admit(ids[2], user(1), "dora");
    net.run(200);
    net.admit(ids[1], user(2), "dora");
    net.run(50);
    assert_eq!(net.outcomes(ids[1]), [], "the leader says no, which is doubted");
    net.kill(ids[2], Unreachable::Gone);
    net.run(400);
    assert_eq!(net.outcomes(ids[1]), [(user(2), Ok("dora".into()))]);
}

#[test]
fn users_stay_when_the_leader_dies_also_those_that_it_admitted_last() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.admit(ids[2], user(1), "dora");
    net.run(200);
    net.forget_tidings();
    net.admit(ids[1], user(2), "emil");
    net.kill(ids[0], Unreachable::Gone);
    net.run(3000);
    assert_eq!(net.outcomes(ids[1]), [(user(2), Ok("emil".into()))], "the next leader was asked");
    assert_eq!(net.tidings(ids[2]), ["-alice failed", "+emil*"]);
    net.assert_agreed(ids[1], &["bob", "carol", "dora", "emil"]);
}

#[test]
fn a_user_that_left_while_it_was_asked_for_is_dropped() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    net.admit(ids[1], user(1), "dora");
    net.drop_user(ids[1], user(1), Unreachable::Left);
    net.run(2000);
    net.assert_agreed(ids[0], &["alice", "bob"]);
    net.admit(ids[1], user(2), "dora");
    net.run(100);
    assert_eq!(net.outcomes(ids[1]).last(), Some(&(user(2), Ok("dora".into()))));
}

#[test]
fn where_two_groups_meet_nobody_is_lost_and_everybody_hears_of_every_new_name() {
    let mut net = Net::new();
    let one = net.founder_and(&["bob"]);
    let other = vec![net.start("carol", 0, &[])];
    net.run(3000);
    let bob = net.start("bob", 0, &other[..1]);
    net.run(500);
    net.admit(one[1], user(1), "dora");
    net.admit(bob, user(2), "dora");
    net.admit(bob, user(3), "emil");
    net.run(3000);
    net.forget_tidings();
    let bridge = net.start("bridge", 0, &[one[0], other[0]]);
    net.run(20_000);
    let leader = net.leader(bridge).unwrap();
    let all = net.names(leader);
    let mut sorted = all.clone();
    sorted.sort_unstable();
    assert_eq!(sorted, ["alice", "bob", "bob-2", "bridge", "carol", "dora", "dora-2", "emil"]);
    net.assert_agreed(leader, &all.iter().map(String::as_str).collect::<Vec<_>>());
    for id in one.iter().chain(&other).chain([&bob]) {
        let tidings = net.tidings(*id);
        for renamed in ["bob>bob-2", "dora>dora-2"] {
            assert_eq!(tidings.iter().filter(|told| *told == renamed).count(), 1, "{renamed} at {id}: {tidings:?}");
        }
        assert!(!tidings.iter().any(|told| told.starts_with('-')), "{tidings:?}");
    }
}

#[test]
fn a_private_line_reaches_a_user_from_a_peer_and_from_a_user_and_is_acknowledged_when_it_is_taken() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    net.admit(ids[0], user(1), "dora");
    net.admit(ids[1], user(2), "emil");
    net.run(200);
    let now = net.now;
    let from_peer = net.minds.get_mut(&ids[0]).unwrap().group.msg(ids[0], "Emil", "one".into(), now).unwrap();
    let from_user = net.minds.get_mut(&ids[0]).unwrap().group.msg(user(1), "emil", "two".into(), now).unwrap();
    let to_peer = net.minds.get_mut(&ids[0]).unwrap().group.msg(user(1), "bob", "three".into(), now).unwrap();
    net.run_outputs(ids[0]);
    net.run(100);
    let directs = net.minds[&ids[1]].outputs.iter().filter_map(|output| match output {
        Output::Direct(direct) => Some(direct.clone()),
        _ => None,
    });
    let directs: Vec<Direct> = directs.collect();
    assert_eq!(directs.iter().map(|direct| &*direct.private.text).collect::<Vec<_>>(), ["one", "two"]);
    assert_eq!(
        (directs[1].user, directs[1].private.from_id, directs[1].private.from.as_str()),
        (user(2), user(1), "dora")
    );
    let private = net.minds[&ids[1]].events.iter().find_map(|event| match event {
        Event::Private(private) => Some(private.clone()),
        _ => None,
    });
    assert_eq!(private.map(|private| (private.id, private.from_id)), Some((to_peer, user(1))));
    // One client takes its message. The other is gone.
    for (direct, taken) in [(&directs[0], true), (&directs[1], false)] {
        net.minds.get_mut(&ids[1]).unwrap().group.handle_handed(direct.sender, direct.private.id, taken);
    }
    net.run_outputs(ids[1]);
    net.run(6000);
    let outcomes = net.minds[&ids[0]].outputs.iter().filter_map(|output| match output {
        Output::Delivered(id, delivered) => Some((*id, *delivered)),
        _ => None,
    });
    let outcomes: BTreeMap<MessageId, bool> = outcomes.collect();
    assert_eq!(outcomes, BTreeMap::from([(from_peer, true), (from_user, false), (to_peer, true)]));
}

#[test]
fn a_private_line_that_a_user_of_the_same_peer_does_not_take_is_given_up_as_elsewhere() {
    let mut net = Net::new();
    let ids = net.founder_and(&[]);
    net.admit(ids[0], user(1), "dora");
    net.run(200);
    let now = net.now;
    let id = net.minds.get_mut(&ids[0]).unwrap().group.msg(ids[0], "dora", "psst".into(), now).unwrap();
    net.run_outputs(ids[0]);
    let told = |net: &Net| {
        let outcome = |output: &Output| match output {
            Output::Delivered(_, delivered) => Some(*delivered),
            _ => None,
        };
        net.minds[&ids[0]].outputs.iter().filter_map(outcome).collect::<Vec<_>>()
    };
    net.run(4_000);
    assert!(told(&net).is_empty());
    net.run(2_000);
    assert_eq!(told(&net), [false]);
    // The user takes it after all. The sender has its answer already.
    net.minds.get_mut(&ids[0]).unwrap().group.handle_handed(ids[0], id, true);
    net.run_outputs(ids[0]);
    assert_eq!(told(&net), [false]);
}

#[test]
fn copies_of_a_private_line_that_come_at_once_reach_a_user_once() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    net.admit(ids[1], user(1), "dora");
    net.run(200);
    // The host is stopped, and finds all copies in one read.
    net.minds.get_mut(&ids[1]).unwrap().paused = true;
    let now = net.now;
    let id = net.minds.get_mut(&ids[0]).unwrap().group.msg(ids[0], "dora", "once".into(), now).unwrap();
    net.run_outputs(ids[0]);
    let frame = net.in_flight.back().unwrap().2.clone();
    let directs = |net: &mut Net, copies| {
        let host = &mut net.minds.get_mut(&ids[1]).unwrap().group;
        host.handle_frames(ids[0], vec![frame.clone(); copies], now);
        net.run_outputs(ids[1]);
        let outputs = std::mem::take(&mut net.minds.get_mut(&ids[1]).unwrap().outputs);
        outputs.iter().filter(|output| matches!(output, Output::Direct(_))).count()
    };
    assert_eq!(directs(&mut net, 4), 1);
    net.minds.get_mut(&ids[1]).unwrap().group.handle_handed(ids[0], id, false);
    assert_eq!(directs(&mut net, 2), 1, "what was not taken is handed over again");
    net.minds.get_mut(&ids[1]).unwrap().group.handle_handed(ids[0], id, true);
    assert_eq!(directs(&mut net, 2), 0);
}

#[test]
fn what_a_user_says_is_a_line_of_the_history_in_its_name() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    let dora = crate::user_id(ids[1], 1);
    net.admit(ids[1], dora, "dora");
    net.run(200);
    let now = net.now;
    net.minds.get_mut(&ids[1]).unwrap().group.say(dora, "Hi".into(), now).unwrap();
    net.run_outputs(ids[1]);
    net.run(500);
    for id in &ids {
        let said = net.minds[id].events.iter().find_map(|event| match event {
            Event::Message(message) => Some((message.from.to_string(), message.from_id, message.id)),
            _ => None,
        });
        let (from, from_id, message) = said.unwrap();
        assert_eq!((from.as_str(), from_id), ("dora", dora));
        assert_eq!(net.told(*id, |event| matches!(event, Event::Confirmed { id, .. } if *id == message)), 1);
    }
    let stranger = net.minds.get_mut(&ids[1]).unwrap().group.say(crate::user_id(ids[1], 2), "Hi".into(), now);
    assert!(stranger.is_err());
}

#[test]
fn users_of_a_host_that_the_leader_dropped_hear_nothing_of_it_and_are_taken_in_again_with_it() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.admit(ids[2], user(1), "dora");
    net.admit(ids[2], user(2), "emil");
    net.run(200);
    net.forget_tidings();
    // The host is stopped for longer than the leader waits for it. Then it reads all that the leader sent meanwhile.
    net.minds.get_mut(&ids[2]).unwrap().paused = true;
    ids[..2].iter().for_each(|id| net.unreachable(*id, ids[2], Unreachable::Silent));
    net.run(7000);
    assert_eq!(net.tidings(ids[1]), ["-carol failed", "-dora failed", "-emil failed"]);
    net.minds.get_mut(&ids[2]).unwrap().paused = false;
    ids[..2].iter().for_each(|id| _ = net.links.remove(&pair(*id, ids[2])));
    net.forget_tidings();
    net.run(5);
    net.drop_user(ids[2], user(2), Unreachable::Left);
    net.run(5000);
    assert_eq!(net.tidings(ids[0]), ["+carol", "+dora*"]);
    let of_users = net.tidings(ids[2]).into_iter().filter(|told| told.contains("dora") || told.contains("emil"));
    assert_eq!(
        of_users.collect::<Vec<_>>(),
        ["-emil left"],
        "who left while the roster had none of them, left at once"
    );
    net.assert_agreed(ids[0], &["alice", "bob", "carol", "dora"]);
}

#[test]
fn a_user_that_was_renamed_once_comes_back_under_its_name() {
    let mut net = Net::new();
    let one = net.founder_and(&["bob"]);
    let other = net.start("carol", 0, &[]);
    net.run(3000);
    net.admit(one[1], user(1), "dora");
    net.admit(other, user(2), "dora");
    net.run(3000);
    let bridge = net.start("bridge", 0, &[one[0], other]);
    net.run(20_000);
    let is_renamed =
        |host: PeerId, id| net.minds[&host].group.user_name(id).is_some_and(|name| name.as_str() == "dora-2");
    let (renamed_at, elsewhere) = if is_renamed(other, user(2)) { (other, one[1]) } else { (one[1], other) };
    assert!(is_renamed(renamed_at, if renamed_at == other { user(2) } else { user(1) }));
    // The guest's host is out of reach, and comes back before the leader drops it.
    let others: Vec<_> = [one[0], one[1], other, bridge].into_iter().filter(|id| *id != renamed_at).collect();
    net.forget_tidings();
    net.split(&[renamed_at], &others);
    net.run(1500);
    net.heal();
    net.run(5000);
    let tidings = net.tidings(elsewhere);
    let of_user: Vec<_> = tidings.iter().filter(|told| told.contains("dora")).collect();
    assert_eq!(of_user, ["-dora-2 failed", "+dora-2*"], "{tidings:?}");
}

#[test]
fn what_a_user_did_not_take_before_it_left_is_undelivered_at_once() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    net.admit(ids[1], user(1), "dora");
    net.admit(ids[1], user(2), "emil");
    net.run(200);
    let now = net.now;
    let alice = &mut net.minds.get_mut(&ids[0]).unwrap().group;
    let [to_dora, _] = ["dora", "emil"].map(|to| alice.msg(ids[0], to, "psst".into(), now).unwrap());
    net.run_outputs(ids[0]);
    net.run(50);
    // Neither client took its message, and one client leaves.
    net.drop_user(ids[1], user(1), Unreachable::Left);
    net.run(100);
    let outcomes = net.minds[&ids[0]].outputs.iter().filter_map(|output| match output {
        Output::Delivered(id, delivered) => Some((*id, *delivered)),
        _ => None,
    });
    assert_eq!(outcomes.collect::<Vec<_>>(), [(to_dora, false)]);
}

#[test]
fn users_leave_as_their_host_does_and_after_it() {
    for (why, how) in [(Unreachable::Left, "left"), (Unreachable::Gone, "failed")] {
        let mut net = Net::new();
        let ids = net.founder_and(&["bob", "carol"]);
        net.admit(ids[2], user(1), "dora");
        net.run(200);
        net.forget_tidings();
        net.kill(ids[2], why);
        net.run(1000);
        for id in &ids[..2] {
            assert_eq!(net.tidings(*id), [format!("-carol {how}"), format!("-dora {how}")]);
        }
    }
}
