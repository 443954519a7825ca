//! Tests members as the *homes* of users, who chat through a member's gateway without being members.
//!
//! A home can crash and be back before the leader has dropped it, and its former users must not come back with it. The
//! tests kill and restart a home on the simulated network of the parent module, or drop users and members for various
//! reasons. They then check who is listed under which name, and which departures the others were told of, with which
//! reason.

use super::users::user;
use super::*;

impl Net {
    /// Returns who left in the eyes of a member, with the reasons.
    fn departures(&self, at: PeerId) -> Vec<String> {
        let left = |event: &Event| match event {
            Event::Left { name, reason, detail, .. } => Some(format!("{name} {}: {detail}", reason.as_str())),
            _ => None,
        };
        self.minds[&at].events.iter().filter_map(left).collect()
    }

    /// Kills a member, and starts its next run so many milliseconds later.
    fn restart(&mut self, id: PeerId, name: &str, after: u64) {
        let mut me = self.minds[&id].group.me().clone();
        self.kill(id, Unreachable::Ended);
        self.run(after);
        (me.incarnation, me.name) = (Incarnation(me.incarnation.0 + 1), name.into());
        let seeds: Vec<_> = self.minds.keys().copied().collect();
        self.start_run(me, &seeds);
    }
}

#[test]
fn a_home_that_is_back_within_a_second_comes_with_the_users_of_its_present_run_alone() {
    for after in [0, 200, 900] {
        let mut net = Net::new();
        let ids = net.founder_and(&["bob", "carol"]);
        net.admit(ids[1], user(1), "dora");
        net.run(200);
        net.forget_tidings();
        net.restart(ids[1], "bob", after);
        net.admit(ids[1], user(2), "emil");
        net.run(2000);
        for id in [ids[0], ids[2]] {
            assert_eq!(net.tidings(id), ["-bob failed", "-dora failed", "+bob", "+emil*"], "after {after} ms");
        }
        net.assert_agreed(ids[0], &["alice", "bob", "carol", "emil"]);
    }
}

#[test]
fn a_client_of_a_home_that_is_back_at_once_has_its_name_again() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.admit(ids[1], user(1), "dora");
    net.run(200);
    net.forget_tidings();
    net.restart(ids[1], "bob", 0);
    net.admit(ids[1], user(2), "dora");
    net.run(1000);
    assert_eq!(net.outcomes(ids[1]), [(user(2), Ok("dora".into()))]);
    assert_eq!(net.tidings(ids[2]), ["-bob failed", "-dora failed", "+bob", "+dora*"]);
}

#[test]
fn a_member_that_is_back_has_the_name_with_which_it_was_started() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.restart(ids[1], "robert", 100);
    net.run(500);
    net.assert_agreed(ids[0], &["alice", "robert", "carol"]);
    let mut me = net.minds[&ids[1]].group.me().clone();
    net.kill(ids[1], Unreachable::Ended);
    (me.incarnation, me.name) = (Incarnation(9), "carol".into());
    net.start_run(me, &ids[..1]);
    net.run(500);
    assert!(matches!(net.minds[&ids[1]].outputs[..], [Output::Refused(NameRefusal::InUse)]));
}

#[test]
fn everybody_hears_why_a_user_left() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    let reasons = [
        (Unreachable::Left, "it left"),
        (Unreachable::Ended, "its connection ended"),
        (Unreachable::Slow, "it took too little from its queue"),
    ];
    for (why, detail) in reasons {
        net.admit(ids[1], user(why as u128), "dora");
        net.run(100);
        net.forget_tidings();
        net.drop_user(ids[1], user(why as u128), why);
        net.run(100);
        for id in &ids {
            assert_eq!(net.departures(*id), [format!("dora left: {detail}")]);
        }
    }
}

#[test]
fn whoever_still_reaches_a_member_that_the_leader_dropped_gives_the_leaders_reason() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.minds.get_mut(&ids[2]).unwrap().paused = true;
    net.unreachable(ids[0], ids[2], Unreachable::Slow);
    net.run(9000);
    for id in &ids[..2] {
        assert_eq!(net.departures(*id), ["carol failed: it took too little from its queue"]);
    }
}
