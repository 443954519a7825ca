//! Answers the clients that ask who is in the chat (pure).
//!
//! One question to the member answers all clients that asked before it. So a thousand clients that ask all the time
//! cost the member no more than one. A client that asks while a question is open waits for the next, because the open
//! one may miss the latest change.
//!
//! The answer takes a moment, and events go on meanwhile. If Dora is told that Bob has left, a list that follows must
//! not have him. So the changes since the question are applied to its answer.

use std::collections::BTreeMap;

use group::{Event, Name};
use overlay::PeerId;

/// The clients that wait for a list.
#[derive(Debug, Default)]
pub(super) struct Lists {
    /// The clients that wait for the next question.
    waiting: Vec<PeerId>,
    /// The clients that wait for the answer to the present question.
    asked: Vec<PeerId>,
    /// The members that came or got another name since the question, and those that left. Clients have heard of these
    /// changes, and the answer may lack them.
    changes: BTreeMap<PeerId, Option<Name>>,
}

impl Lists {
    /// Adds a client that wants the list.
    pub(super) fn add(&mut self, client: PeerId) {
        self.waiting.push(client);
    }

    /// Returns true if the gateway should ask the member now.
    pub(super) fn poll_question(&mut self) -> bool {
        let asks = self.asked.is_empty() && !self.waiting.is_empty();
        if asks {
            self.asked = std::mem::take(&mut self.waiting);
            self.changes.clear();
        }
        asks
    }

    /// Notes a change among the members.
    pub(super) fn handle_event(&mut self, event: &Event) {
        let (id, name) = match event {
            Event::Joined { id, name, .. } => (id, Some(name)),
            Event::Renamed { id, to, .. } => (id, Some(to)),
            Event::Left { id, .. } => (id, None),
            _ => return,
        };
        if !self.asked.is_empty() {
            self.changes.insert(*id, name.cloned());
        }
    }

    /// Handles the member's answer. Returns the clients that wait for it, and the names for them.
    pub(super) fn handle_answer(&mut self, mut members: Vec<(PeerId, Name)>) -> (Vec<PeerId>, Vec<Name>) {
        for (id, name) in std::mem::take(&mut self.changes) {
            let place = members.iter().position(|(member, _)| *member == id);
            match (place, name) {
                (Some(place), Some(name)) => members[place].1 = name,
                (Some(place), None) => drop(members.remove(place)),
                (None, Some(name)) => members.push((id, name)),
                (None, None) => {}
            }
        }
        (std::mem::take(&mut self.asked), members.into_iter().map(|(_, name)| name).collect())
    }
}

#[cfg(test)]
mod tests {
    use group::{LeftReason, Via};

    use super::*;

    fn name(name: &str) -> Name {
        name.parse().unwrap()
    }

    #[test]
    fn one_question_answers_all_that_asked_before_it() {
        let [one, two, three] = [PeerId::random(), PeerId::random(), PeerId::random()];
        let mut lists = Lists::default();
        assert!(!lists.poll_question());
        lists.add(one);
        lists.add(two);
        assert!(lists.poll_question() && !lists.poll_question());
        lists.add(three);
        assert!(!lists.poll_question(), "the member may not have seen the latest change when it answers");
        assert_eq!(lists.handle_answer(vec![(one, name("one"))]), (vec![one, two], vec![name("one")]));
        assert!(lists.poll_question());
        assert_eq!(lists.handle_answer(Vec::new()).0, [three]);
    }

    #[test]
    fn a_list_does_not_contradict_what_clients_have_heard() {
        let [alice, bob, carol] = [PeerId::random(), PeerId::random(), PeerId::random()];
        let mut lists = Lists::default();
        let joined = |id, who| Event::Joined {
            id,
            name: name(who),
            address: "h:1".parse().unwrap(),
            via: Via::Peer,
            known: true,
        };
        lists.handle_event(&joined(carol, "earlier"));
        lists.add(alice);
        assert!(lists.poll_question());
        lists.handle_event(&joined(carol, "carol"));
        lists.handle_event(&Event::Renamed { id: alice, from: name("alice"), to: name("al") });
        let (reason, detail) = (LeftReason::Left, String::new());
        lists.handle_event(&Event::Left { id: bob, name: name("bob"), reason, detail });
        let (_, names) = lists.handle_answer(vec![(alice, name("alice")), (bob, name("bob"))]);
        assert_eq!(names, ["al", "carol"].map(name));
    }
}
