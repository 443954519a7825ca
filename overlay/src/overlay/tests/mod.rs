mod collector;
mod large;
mod net;
mod random;

use self::net::{Net, Sent, id, info};
use super::differences::COMPARE_AFTER;
use super::*;

const ENDED: Unreachable = Unreachable::Ended;

#[test]
fn in_a_full_mesh_everybody_is_direct_and_nothing_is_passed_on() {
    let mut net = Net::full(5);
    for n in 1..=5 {
        assert!(net.ways(n).iter().all(|(to, through)| to == through) && net.ways(n).len() == 4);
        net.events(n);
    }
    // A leader dies: each of the others informs the rest once.
    net.count = 0;
    net.peers.remove(&id(5));
    (1..5).for_each(|n| net.cut(n, 5, ENDED));
    net.settle();
    assert_eq!(net.count, 4 * 3, "the floods of four peers to three others, and nothing else");
    for n in 1..5 {
        // Nobody sends it again what its links may have lost.
        assert_eq!(net.events(n), [Event::Unreachable { peer: id(5), reason: ENDED }]);
    }
}

#[test]
fn a_newcomer_is_told_of_everybody_by_one_and_to_everybody_by_one() {
    let mut net = Net::full(5);
    net.start(6, 1);
    net.count = 0;
    net.link(6, 1);
    net.settle();
    assert_eq!(net.ways(6), [(1, 1), (2, 1), (3, 1), (4, 1), (5, 1)]);
    // Two greetings; the change of 1 to all five; the first state of 6 from 1 to four; the change of 6 to 1.
    assert!(net.count <= 2 + 5 + 4 + 5, "{} messages", net.count);
    net.count = 0;
    (2..=5).for_each(|n| net.link(6, n));
    net.settle();
    assert!(net.ways(6).iter().all(|(to, through)| to == through));
    // Two greetings a link, and the gathered changes of five peers to five.
    assert!(net.count <= 4 * 2 + 5 * 5, "{} messages", net.count);
}

#[test]
fn a_cut_pair_goes_on_through_the_lowest_of_the_others() {
    let mut net = Net::full(5);
    (1..=5).for_each(|n| _ = net.events(n));
    net.cut(4, 5, Unreachable::Silent);
    net.settle();
    assert_eq!(net.ways(5), [(1, 1), (2, 2), (3, 3), (4, 1)]);
    assert_eq!(net.events(5), [Event::Path { peer: id(4), direct: false }]);
    assert!(net.events(1).is_empty(), "nobody else is concerned");
    net.link(4, 5);
    net.settle();
    assert_eq!(net.events(5), [Event::Path { peer: id(4), direct: true }]);
}

#[test]
fn a_link_that_is_back_at_once_may_have_lost_messages_too() {
    let mut net = Net::full(3);
    (1..=3).for_each(|n| _ = net.events(n));
    net.cut(1, 2, ENDED);
    net.link(1, 2);
    net.settle();
    let paths = [false, true].map(|direct| Event::Path { peer: id(2), direct });
    assert_eq!(net.events(1), paths);
}

#[test]
fn whoever_notices_the_end_of_a_link_last_still_sends_again_what_it_lost() {
    let mut net = Net::full(3);
    (1..=3).for_each(|n| _ = net.events(n));
    let now = net.now;
    net.peer(2).handle_link_down(id(1), Unreachable::Silent, now);
    net.settle();
    let path = [Event::Path { peer: id(2), direct: false }];
    assert_eq!(net.events(1), path);
    let now = net.now;
    net.peer(1).handle_link_down(id(2), Unreachable::Silent, now);
    net.settle();
    assert_eq!(net.events(1), path);
}

#[test]
fn peers_that_never_greet_leave_no_trace() {
    let now = testkit::start();
    let mut overlay = Overlay::new(info(1, 1));
    for stranger in 2..100 {
        overlay.handle_link_up(&info(stranger, 1), now);
        overlay.handle_link_down(id(stranger), ENDED, now);
    }
    assert_eq!(overlay.known(), 99);
    overlay.handle_timeout(now + FORGET_AFTER);
    assert_eq!((overlay.known(), overlay.ended.len()), (1, 0));
}

#[test]
fn a_link_that_one_end_alone_believes_in_is_no_edge() {
    let mut net = Net::full(3);
    // 1 takes the link down and informs 2, but 3 notices nothing.
    net.peer(1).handle_link_down(id(3), Unreachable::Silent, testkit::start());
    net.pass(Duration::ZERO);
    for (from, to) in [(1, 2), (2, 3)] {
        while net.busy().contains(&(id(from), id(to))) {
            net.deliver(id(from), id(to));
        }
    }
    assert_eq!(net.ways(1), [(2, 2), (3, 2)]);
    assert_eq!(net.ways(3), [(1, 2), (2, 2)], "who has not noticed goes by what the other end says");
}

#[test]
fn a_bridge_joins_two_halves_and_its_end_parts_them() {
    let mut net = Net::new(5);
    [(1, 2), (4, 5), (3, 1), (3, 2), (3, 4), (3, 5)].into_iter().for_each(|(a, b)| net.link(a, b));
    net.settle();
    assert_eq!(net.ways(1), [(2, 2), (3, 3), (4, 3), (5, 3)]);
    net.events(1);
    net.peers.remove(&id(3));
    [1, 2, 4, 5].into_iter().for_each(|n| net.cut(3, n, ENDED));
    net.settle();
    assert_eq!(net.ways(1), [(2, 2)]);
    let events = net.events(1);
    assert!(events.contains(&Event::Unreachable { peer: id(3), reason: ENDED }), "{events:?}");
    assert!(events.contains(&Event::Unreachable { peer: id(5), reason: Unreachable::CutOff }), "{events:?}");
}

#[test]
fn a_goodbye_is_final_and_goes_past_those_that_heard_it_themselves() {
    let mut net = Net::new(4);
    [(1, 2), (2, 3), (3, 4)].into_iter().for_each(|(a, b)| net.link(a, b));
    net.settle();
    (1..=4).for_each(|n| _ = net.events(n));
    let table = &net.peers[&id(3)].table;
    let stale = table.state(table.number(id(4)).unwrap()).unwrap();
    net.leave(4);
    net.settle();
    for n in 1..=3 {
        assert_eq!(net.events(n), [Event::Unreachable { peer: id(4), reason: Unreachable::Left }], "{n}");
    }
    let late = LinkState { version: stale.version + 99, ..stale };
    let now = net.now;
    net.peer(1).handle_message(id(2), Message::States(vec![late]), now);
    net.settle();
    assert!(net.events(1).is_empty() && net.ways(1) == [(2, 2), (3, 2)]);
}

#[test]
fn a_higher_run_is_always_lost_and_then_found() {
    let mut net = Net::full(3);
    net.events(1);
    // Nobody has noticed the end of the old 3; the new one is linked to 2 alone.
    net.start(3, 2);
    net.queues.insert((id(3), id(2)), [Sent::Down(ENDED)].into());
    net.links.remove(&(id(1), id(3)));
    net.link(2, 3);
    net.settle();
    let found = Event::Reachable { peer: info(3, 2), direct: false };
    let events = net.events(1);
    let lost = events.iter().position(|event| matches!(event, Event::Unreachable { peer, .. } if *peer == id(3)));
    let back = events.iter().position(|event| *event == found);
    assert!(lost.is_some() && lost < back, "{events:?}");
    let relay = |run| Relay { from: id(3), incarnation: Incarnation(run), to: id(1), hops: 9 };
    assert_eq!(net.peer(1).judge(relay(1)), Verdict::Drop, "what the old run sent is not the new one's");
    assert_eq!(net.peer(1).judge(relay(2)), Verdict::Deliver(id(3)));
}

#[test]
fn the_goodbye_of_an_old_run_does_not_end_the_new_one() {
    let mut net = Net::new(4);
    [(4, 7), (4, 1)].into_iter().for_each(|(a, b)| {
        if b == 7 {
            net.start(7, 1);
        }
        net.link(a, b);
    });
    net.leave(7);
    net.start(7, 2);
    net.link(1, 7);
    // 4 hears of the new run before the end of the old one.
    while let Some((from, to)) = net.busy().into_iter().find(|pair| *pair != (id(7), id(4))) {
        net.deliver(from, to);
    }
    net.pass(Duration::from_millis(20));
    net.settle();
    assert_eq!(net.ways(4), [(1, 1), (7, 1)]);
}

#[test]
fn an_invented_state_of_this_run_is_outbid_and_everybody_agrees_again() {
    let mut net = Net::full(3);
    let (now, truth) = (net.now, net.ways(3));
    let invented = Change { peer: id(1), incarnation: Incarnation(1), from: 0, to: 900, links: vec![(id(3), false)] };
    for peer in [3, 1] {
        net.peer(peer).handle_message(id(2), Message::Changes(vec![invented.clone()]), now);
    }
    assert_ne!(net.ways(3), truth);
    net.settle();
    assert_eq!(net.ways(3), truth);
    assert!(!net.events(1).contains(&Event::IdInUse), "it does not leave for that");
}

#[test]
fn who_hears_of_a_newer_self_is_told_that_its_identity_is_in_use() {
    let mut net = Net::full(2);
    net.events(1);
    let now = net.now;
    let own =
        |incarnation| Change { peer: id(1), incarnation: Incarnation(incarnation), from: 0, to: 1, links: vec![] };
    net.peer(1).handle_message(id(2), Message::Changes(vec![own(1)]), now);
    assert_eq!(net.peer(1).poll_event(), None, "what it said itself");
    net.peer(1).handle_message(id(2), Message::Changes(vec![own(2)]), now);
    assert_eq!(net.peer(1).poll_event(), Some(Event::IdInUse));
}

/// A row of four, where 1 missed that 3 lost 4.
fn with_a_gap() -> Net {
    let mut net = Net::new(4);
    [(1, 2), (2, 3), (3, 4)].into_iter().for_each(|(a, b)| net.link(a, b));
    net.settle();
    net.cut(3, 4, ENDED);
    while let Some((from, to)) = net.busy().into_iter().find(|pair| *pair != (id(2), id(1))) {
        net.deliver(from, to);
    }
    net.queues.get_mut(&(id(2), id(1))).unwrap().clear();
    net
}

#[test]
fn a_gap_is_filled_with_the_whole_state() {
    let mut net = with_a_gap();
    net.link(3, 4);
    net.settle();
    assert_eq!(net.ways(1), [(2, 2), (3, 2), (4, 2)]);
    let hashes: BTreeSet<_> = (1..=4).map(|n| net.peer(n).table_hash()).collect();
    assert_eq!(hashes.len(), 1);
}

#[test]
fn tables_that_differ_for_a_second_are_compared_and_then_agree() {
    let mut net = with_a_gap();
    assert!(net.peer(1).is_reachable(id(4)), "it missed the flood");
    net.ping();
    assert!(net.busy().is_empty(), "a difference may be a flood under way");
    net.now += COMPARE_AFTER;
    net.ping();
    assert!(!net.busy().is_empty());
    net.settle();
    assert!(!net.peer(1).is_reachable(id(4)));
}

#[test]
fn a_change_brings_any_version_from_its_first_on_up_to_date() {
    let mut net = Net::full(3);
    let now = net.now;
    let two = id(2);
    let number = net.peer(1).table.number(two).unwrap();
    let version = net.peer(1).table.version(number).unwrap().version;
    let change =
        |from, to, links| Message::Changes(vec![Change { peer: two, incarnation: Incarnation(1), from, to, links }]);
    net.peer(1).handle_message(two, change(version - 1, version + 1, vec![(id(3), false)]), now);
    let three = net.peer(1).table.number(id(3)).unwrap();
    assert!(!net.peer(1).table.lists(number, three));
    net.peer(1).handle_message(two, change(0, version + 1, vec![(id(3), true)]), now);
    assert!(!net.peer(1).table.lists(number, three), "an old one is none");
    while net.peer(1).poll_transmit().is_some() {}
    net.peer(1).handle_message(two, change(version + 5, version + 6, vec![]), now);
    assert_eq!(net.peer(1).poll_transmit(), Some((vec![two], Message::Pull(vec![two]))));
}

#[test]
fn a_peer_out_of_reach_is_forgotten_after_a_minute() {
    let mut net = Net::full(3);
    net.peers.remove(&id(3));
    [1, 2].into_iter().for_each(|n| net.cut(3, n, ENDED));
    net.settle();
    assert_eq!(net.peer(1).known(), 3);
    let due = net.peer(1).poll_timeout().unwrap();
    assert!(due > net.now && due <= net.now + FORGET_AFTER);
    net.pass(FORGET_AFTER);
    assert_eq!((net.peer(1).known(), net.peer(1).poll_timeout()), (2, None));
    assert_eq!(net.ways(1), [(2, 2)]);
    net.cut(1, 2, ENDED);
    net.settle();
    assert_eq!(net.ways(1), [], "the rest has kept its meaning");
}

#[test]
fn a_frame_that_has_gone_too_far_is_dropped() {
    let mut net = Net::new(3);
    [(1, 2), (2, 3)].into_iter().for_each(|(a, b)| net.link(a, b));
    net.settle();
    let Some(Route::Through(next, relay)) = net.peer(1).route(id(3)) else { panic!("not relayed") };
    assert_eq!((next, relay.hops), (id(2), MAX_HOPS));
    let onward = Relay { hops: MAX_HOPS - 1, ..relay };
    assert_eq!(net.peer(2).judge(relay), Verdict::Forward(id(3), onward));
    assert_eq!(net.peer(3).judge(onward), Verdict::Deliver(id(1)));
    for hops in [0, 1] {
        assert_eq!(net.peer(2).judge(Relay { hops, ..relay }), Verdict::Drop);
    }
}

#[test]
fn who_is_not_a_neighbour_is_not_listened_to() {
    let mut net = Net::full(2);
    let now = net.now;
    let state = LinkState { peer: info(9, 1), version: 1, neighbours: vec![id(1)], farewell: None };
    net.peer(1).handle_message(id(9), Message::States(vec![state]), now);
    net.peer(1).handle_farewell(id(9), Farewell::Left, 1, now);
    net.peer(1).handle_hash(id(9), 1, now);
    assert_eq!((net.peer(1).known(), net.peer(1).poll_transmit()), (2, None));
}

#[test]
fn peers_that_are_only_named_keep_nobody_out() {
    let mut net = Net::full(2);
    let now = net.now;
    let neighbours = (10..4_000).map(id).collect();
    let state = LinkState { peer: info(9, 1), version: 1, neighbours, farewell: None };
    net.peer(1).handle_message(id(2), Message::States(vec![state]), now);
    assert_eq!(net.peer(1).known(), 3 + 2_048);
    let newcomer = LinkState { peer: info(20_001, 1), version: 1, neighbours: vec![id(1)], farewell: None };
    net.peer(1).handle_link_up(&newcomer.peer, now);
    net.peer(1).handle_message(id(20_001), Message::Greeting(newcomer), now);
    assert!(net.peer(1).is_reachable(id(20_001)));
}

#[test]
fn a_table_has_a_bound() {
    let mut net = Net::full(2);
    let now = net.now;
    let state = |n| LinkState { peer: info(n, 1), version: 1, neighbours: vec![], farewell: None };
    for first in [10, 4_000] {
        net.peer(1).handle_message(id(2), Message::States((first..first + 4_000).map(state).collect()), now);
    }
    net.peer(1).handle_link_up(&info(20_001, 1), now);
    assert_eq!((net.peer(1).known(), net.ways(1)), (4096, vec![(2, 2)]));
}

#[test]
fn what_no_neighbour_sends_is_neither_kept_nor_passed_on() {
    let mut net = Net::full(3);
    let now = net.now;
    let state = LinkState { peer: info(9, 1), version: 1, neighbours: vec![], farewell: None };
    let long = PeerInfo { name: "x".repeat(257), ..info(9, 1) };
    for unsound in [
        LinkState { peer: long, ..state.clone() },
        LinkState { neighbours: (10..10_010).map(id).collect(), ..state.clone() },
        LinkState { version: u64::MAX, ..state.clone() },
    ] {
        net.peer(1).handle_message(id(2), Message::States(vec![unsound.clone()]), now);
        net.peer(1).handle_message(id(2), Message::Greeting(unsound), now);
        assert_eq!((net.peer(1).known(), net.peer(1).poll_transmit()), (3, None));
    }
    net.peer(1).handle_message(id(2), Message::States(vec![state]), now);
    assert_eq!(net.peer(1).known(), 4);
}

#[test]
fn whole_tables_travel_in_messages_of_a_bounded_length() {
    let mut one = Overlay::new(info(1, 1));
    let now = testkit::start();
    one.handle_link_up(&info(2, 1), now);
    let all: Vec<_> = (1..=100).collect();
    let state = |n: &u128| LinkState {
        peer: info(*n, 1),
        version: 1,
        neighbours: all.iter().filter(|other| *other != n).map(|other| id(*other)).collect(),
        farewell: None,
    };
    one.handle_message(id(2), Message::States(all[1..].iter().map(state).collect()), now);
    assert_eq!(one.reachable().count(), 99);
    while one.poll_transmit().is_some() {}
    one.handle_link_up(&info(999, 1), now);
    one.handle_timeout(now + Duration::from_secs(1));
    let messages: Vec<_> = std::iter::from_fn(|| one.poll_transmit()).collect();
    let states =
        messages.iter().map(|(_, message)| if let Message::States(states) = message { states.len() } else { 0 });
    assert_eq!(states.sum::<usize>(), 99);
    let lengths: Vec<_> = messages.iter().map(|(_, message)| crate::codec::encode(message).unwrap().len()).collect();
    assert!(lengths.len() > 2 && lengths.iter().all(|length| *length < 128 * 1024), "{lengths:?}");
}

#[test]
fn a_barred_peer_is_reached_by_nobody_who_knows_that_even_through_others() {
    let mut net = Net::full(4);
    (1..=4).for_each(|n| _ = net.events(n));
    let now = net.now;
    // Peer 3 has not heard yet that 4 is barred, and still has a link to it.
    for n in [1, 2] {
        net.peer(n).set_barred(BTreeSet::from([id(4)]), now);
        net.cut(n, 4, Unreachable::Barred);
    }
    net.settle();
    net.repair();
    for n in [1, 2] {
        assert_eq!(net.ways(n), [(3 - n, 3 - n), (3, 3)]);
        assert_eq!(net.events(n), [Event::Unreachable { peer: id(4), reason: Unreachable::Barred }]);
    }
    let relay = Relay { from: id(4), incarnation: Incarnation(1), to: id(1), hops: 9 };
    assert_eq!(net.peer(1).judge(relay), Verdict::Drop);
    assert_eq!(net.peer(1).judge(Relay { to: id(2), ..relay }), Verdict::Drop);

    (1..=3).for_each(|n| net.peer(n).set_barred(BTreeSet::new(), now));
    [1, 2].into_iter().for_each(|n| net.link(n, 4));
    net.settle();
    net.repair();
    assert_eq!(net.ways(1), [(2, 2), (3, 3), (4, 4)], "somebody let it back in");
}

#[test]
fn a_link_to_a_new_run_does_not_bring_back_the_former_one() {
    let mut net = Net::full(3);
    net.peers.remove(&id(3));
    (1..3).for_each(|n| net.cut(n, 3, ENDED));
    net.settle();
    net.events(1);
    net.start(3, 2);
    net.link(2, 3);
    net.settle();
    assert_eq!(net.events(1), [Event::Reachable { peer: info(3, 2), direct: false }]);
}

#[test]
fn late_news_of_a_link_does_not_bring_back_a_dead_peer() {
    let mut net = lost_before_news_of_a_link();
    net.peers.remove(&id(3));
    net.cut(2, 3, ENDED);
    net.settle();
    assert_eq!(net.events(1), []);
}

#[test]
fn late_news_of_a_link_brings_back_a_live_peer() {
    let mut net = lost_before_news_of_a_link();
    net.settle();
    assert_eq!(net.events(1), [Event::Reachable { peer: info(3, 1), direct: false }]);
}

/// Returns a net in which 1 has lost 3, while 2's announcement of its new link to 3 is still on its way.
fn lost_before_news_of_a_link() -> Net {
    let mut net = Net::new(3);
    (2..=3).for_each(|n| net.link(1, n));
    net.settle();
    net.events(1);
    net.link(2, 3);
    net.deliver(id(2), id(3));
    net.deliver(id(3), id(2));
    net.pass(Duration::from_secs(1));
    net.deliver(id(3), id(1));
    net.cut(1, 3, ENDED);
    net.deliver(id(3), id(1));
    assert_eq!(net.events(1), [Event::Unreachable { peer: id(3), reason: ENDED }]);
    net
}
