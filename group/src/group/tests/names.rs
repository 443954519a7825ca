//! Tests changes of name, which go through the leader so that no two people have the same one.
//!
//! On the simulated network of the parent module, members and the users of their gateways ask for names that are free
//! or in use. The tests check each answer and what everybody is told, and that a new name outlasts the leader that gave
//! it.

use super::users::user;
use super::*;
use crate::error::UserRefusal;

/// The users of each of two groups that meet.
const CROWD: u128 = 900;

impl Net {
    /// Asks for another name. Returns the outcome.
    pub(super) fn rename(&mut self, home: PeerId, user: PeerId, name: &str) -> Result<(), UserRefusal> {
        let now = self.now;
        self.minds.get_mut(&home).unwrap().group.rename(7, user, name.parse().unwrap(), now);
        self.run_outputs(home);
        self.run(50);
        let outcome = |output: &Output| match output {
            Output::Renamed(7, outcome) => Some(outcome.clone()),
            _ => None,
        };
        self.minds[&home].outputs.iter().rev().find_map(outcome).expect("the leader has answered")
    }
}

#[test]
fn whoever_asks_for_another_name_has_it_everywhere_unless_it_is_in_use() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.admit(ids[1], user(1), "dora");
    net.run(100);
    net.forget_tidings();
    assert_eq!(net.rename(ids[1], ids[1], "Robert"), Ok(()));
    assert_eq!(net.rename(ids[1], user(1), "thea"), Ok(()));
    assert_eq!(net.rename(ids[0], ids[0], "ALICE"), Ok(()), "in other letters it is still one's own");
    for (home, user, taken) in [(ids[2], ids[2], "robert"), (ids[1], user(1), "Carol"), (ids[0], ids[0], "thea")] {
        assert_eq!(net.rename(home, user, taken), Err(NameRefusal::InUse.into()));
    }
    assert_eq!(net.rename(ids[2], ids[2], "bob"), Ok(()), "nobody has it any more");
    for id in &ids {
        assert_eq!(net.tidings(*id), ["bob>Robert", "dora>thea", "alice>ALICE", "carol>bob"]);
    }
    net.assert_agreed(ids[0], &["ALICE", "Robert", "bob", "thea"]);
    assert_eq!(net.minds[&ids[2]].group.leader().unwrap().name.as_str(), "ALICE");
    net.say(ids[1], "Hi");
    net.run(50);
    let signed = |event: &Event| matches!(event, Event::Message(message) if message.from.as_str() == "Robert");
    assert_eq!(net.told(ids[0], signed), 1);
}

#[test]
fn a_new_name_stays_when_the_leader_dies() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    assert_eq!(net.rename(ids[2], ids[2], "dora"), Ok(()));
    net.kill(ids[0], Unreachable::Gone);
    net.run(2000);
    net.assert_agreed(ids[1], &["bob", "dora"]);
}

#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn two_groups_with_900_users_each_of_the_same_names_become_one_and_nobody_leaves() {
    let mut net = Net::new();
    let one = net.founder_and(&["bob"]);
    let other = net.start("xena", 0, &[]);
    net.run(3000);
    let yet_another = net.start("yves", 0, &[other]);
    net.run(500);
    // Names that are as long as they may be differ at their ends, where the number goes.
    let name = |n: u128| format!("{}{n:04}", "x".repeat(28));
    for n in 0..CROWD {
        net.admit(one[1], user(n), &name(n));
        net.admit(yet_another, user(CROWD + n), &name(n));
    }
    net.run(500);
    let all = [one[0], one[1], other, yet_another];
    assert_eq!(all.map(|id| net.names(id).len()), [CROWD as usize + 2; 4]);
    net.forget_tidings();
    net.minds.get_mut(&other).unwrap().dials.insert(one[0]);
    net.run(5000);
    let leader = net.leader(one[0]);
    let names: BTreeSet<_> = net.names(one[0]).into_iter().collect();
    assert_eq!(names.len(), 2 * CROWD as usize + 4);
    for id in all {
        assert_eq!((net.leader(id), net.names(id).into_iter().collect::<BTreeSet<_>>()), (leader, names.clone()));
        assert_eq!(net.told(id, |event| matches!(event, Event::Left { .. })), 0, "nobody left");
        assert_eq!(net.told(id, |event| matches!(event, Event::Renamed { .. })), CROWD as usize);
        let leaders = net.minds[&id].events.iter().filter_map(|event| match event {
            Event::Leader(Some(new)) => Some(new.id),
            _ => None,
        });
        assert_eq!(leaders.map(Some).collect::<Vec<_>>(), [leader], "one of the two leads on, in an epoch for all");
    }
}
