//! The reports to an owner add up: nobody joins twice or leaves unseen, a line is shown once and each author's in the
//! order said. Whoever uses a gateway comes after its host, and is gone before the host is back.

use std::collections::{BTreeMap, BTreeSet};

use group::{Event, Leader, Member, Via};
use history::{MessageId, Session};
use overlay::PeerId;

use super::Verdict;
use super::convergence::Stand;

/// The reports to the owner of each process.
#[derive(Debug, Default)]
pub struct Owners {
    owners: BTreeMap<u32, Owner>,
    /// The host of each user of a gateway.
    hosts: BTreeMap<PeerId, PeerId>,
    /// Everybody that ever had a name. A dead voter may have had that of a member that runs.
    names: BTreeMap<String, BTreeSet<PeerId>>,
}

#[derive(Debug)]
struct Owner {
    me: PeerId,
    is_member: bool,
    /// Those that are here, by these reports, oneself included.
    here: BTreeMap<PeerId, String>,
    /// Those that use a gateway, or did.
    users: BTreeSet<PeerId>,
    leader: Option<(PeerId, u64)>,
    shown: BTreeSet<MessageId>,
    /// The number of the last line of each session.
    last: BTreeMap<Session, u64>,
    /// The number of departures of each member, by these reports.
    departures: BTreeMap<PeerId, u32>,
    /// The number of new leaders, by these reports.
    leaders: u32,
}

impl Owners {
    /// Somebody comes to the gateway of a host.
    pub fn note_user(&mut self, user: PeerId, host: PeerId) {
        self.hosts.insert(user, host);
    }

    /// A process has started.
    pub fn started(&mut self, run: u32, me: PeerId) {
        let owner = Owner {
            me,
            is_member: false,
            here: BTreeMap::new(),
            users: BTreeSet::new(),
            leader: None,
            shown: BTreeSet::new(),
            last: BTreeMap::new(),
            departures: BTreeMap::new(),
            leaders: 0,
        };
        self.owners.insert(run, owner);
    }

    /// It has ended.
    pub fn ended(&mut self, run: u32) {
        self.owners.remove(&run);
    }

    /// A process is a member, with these.
    ///
    /// # Errors
    ///
    /// It was one already.
    pub fn admitted(&mut self, run: u32, members: &[Member]) -> Verdict {
        let Some(owner) = self.owners.get_mut(&run) else { return Ok(()) };
        if std::mem::replace(&mut owner.is_member, true) {
            return Err("it is admitted twice".into());
        }
        members.iter().for_each(|member| _ = self.names.entry(member.name.to_string()).or_default().insert(member.id));
        owner.here = members.iter().map(|member| (member.id, member.name.to_string())).collect();
        let users = members.iter().filter(|member| member.via == Via::Gateway);
        owner.users = users.map(|member| member.id).collect();
        Ok(())
    }

    /// The owner of a process is told something.
    ///
    /// # Errors
    ///
    /// It does not fit what was told before.
    pub fn hear(&mut self, run: u32, event: &Event) -> Verdict {
        if let Event::Joined { id, name, .. } | Event::Renamed { id, to: name, .. } = event {
            self.names.entry(name.to_string()).or_default().insert(*id);
        }
        let Some(owner) = self.owners.get_mut(&run) else { return Ok(()) };
        if let (Event::Quorum { missing, .. }, Some(name)) = (event, owner.here.get(&owner.me))
            && missing.iter().any(|missing| name == missing.as_str())
            && self.names.get(name).is_none_or(|had| had.len() == 1)
        {
            return Err("it is told that it is missing itself".into());
        }
        if let Event::Joined { id, name, .. } = event
            && let Some(host) = self.hosts.get(id).filter(|host| !owner.here.contains_key(host))
        {
            return Err(format!("{name} ({id}) joined, whose host {host} is not here"));
        }
        if let Event::Joined { id, .. } = event
            && let Some(left) = owner.here.keys().find(|user| self.hosts.get(user) == Some(id) && *id != owner.me)
        {
            return Err(format!("{id} joined, and {left} is still here from its former run"));
        }
        owner.hear(event)
    }

    /// Returns the peer that a process is.
    pub fn me(&self, run: u32) -> Option<PeerId> {
        self.owners.get(&run).map(|owner| owner.me)
    }

    /// Returns true if the owner of a process is told that a gateway's user has another name, because another user has
    /// the one it had.
    pub fn renames_one_of_two_users(&self, run: u32, event: &Event) -> bool {
        let (Some(owner), Event::Renamed { id, from, .. }) = (self.owners.get(&run), event) else { return false };
        let keeps = |other: &PeerId| other != id && owner.here.get(other).is_some_and(|name| name == from.as_str());
        owner.users.contains(id) && owner.users.iter().any(keeps)
    }

    /// Returns the numbers of departures and of new leaders that the owner of a process has heard of.
    pub fn commotion(&self, run: u32) -> (u32, u32) {
        self.owners.get(&run).map_or((0, 0), |owner| (owner.departures.values().sum(), owner.leaders))
    }

    /// Returns the greatest number of times that any owner was told of a member's departure.
    pub fn most_departures(&self, member: PeerId) -> u32 {
        self.owners.values().filter_map(|owner| owner.departures.get(&member).copied()).max().unwrap_or(0)
    }

    /// Looks whether what an owner was told is what is.
    ///
    /// # Errors
    ///
    /// It is not.
    pub fn check(&self, stand: &Stand) -> Verdict {
        let Some(owner) = self.owners.get(&stand.run) else { return Ok(()) };
        if owner.here != stand.here {
            return Err(format!("{} was told of {:?}, and lists {:?}", stand.id, owner.here, stand.here));
        }
        if owner.leader != stand.leader {
            return Err(format!("{} was told that {:?} leads, and it is {:?}", stand.id, owner.leader, stand.leader));
        }
        Ok(())
    }
}

impl Owner {
    fn hear(&mut self, event: &Event) -> Verdict {
        if !self.is_member {
            return Err(format!("it is told {event:?} before it is a member"));
        }
        match event {
            Event::Joined { id, name, via, .. } => {
                if *via == Via::Gateway {
                    self.users.insert(*id);
                }
                let before = self.here.insert(*id, name.to_string());
                if before.is_some() && *id != self.me {
                    return Err(format!("it is told twice that {id} joined"));
                }
            }
            Event::Left { id, name, .. } => {
                *self.departures.entry(*id).or_default() += 1;
                if self.here.remove(id).as_deref() != Some(name.as_str()) {
                    return Err(format!("{name} ({id}) left, who was not here"));
                }
            }
            Event::Renamed { id, from, to } => {
                let before = self.here.insert(*id, to.to_string());
                if before.is_some_and(|before| before != from.as_str()) {
                    return Err(format!("{id} was called otherwise than {from}"));
                }
            }
            Event::Leader(leader) => return self.hear_leader(leader.as_ref()),
            Event::Message(message) => return self.see(message.id),
            _ => {}
        }
        Ok(())
    }

    fn hear_leader(&mut self, leader: Option<&Leader>) -> Verdict {
        let leader = leader.map(|leader| (leader.id, leader.epoch));
        if leader.is_some() && leader == self.leader {
            return Err(format!("it is told twice that {leader:?} leads"));
        }
        self.leader = leader;
        self.leaders += u32::from(leader.is_some());
        Ok(())
    }

    fn see(&mut self, id: MessageId) -> Verdict {
        if !self.shown.insert(id) {
            return Err(format!("line {id} is shown twice"));
        }
        match self.last.insert(id.session, id.number) {
            Some(last) if last >= id.number => Err(format!("line {id} is shown behind number {last}")),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use group::{LeftReason, Message, Timestamp};

    use super::super::forged::{line, peer};
    use super::*;

    fn told(events: &[Event]) -> Verdict {
        let mut owners = Owners::default();
        owners.started(1, peer(1));
        owners.admitted(1, &[]).unwrap();
        events.iter().try_for_each(|event| owners.hear(1, event))
    }

    fn joined(n: u128) -> Event {
        Event::Joined {
            id: peer(n),
            name: "bob".parse().unwrap(),
            address: "h:1".parse().unwrap(),
            via: Via::Peer,
            known: true,
        }
    }

    fn left(n: u128) -> Event {
        Event::Left { id: peer(n), name: "bob".parse().unwrap(), reason: LeftReason::Failed, detail: String::new() }
    }

    fn shown(number: u64) -> Event {
        Event::Message(Message {
            id: line(number),
            from: "bob".parse().unwrap(),
            from_id: peer(2),
            text: "Hi".into(),
            sent_at: Timestamp::default(),
            earlier: false,
        })
    }

    #[test]
    fn who_joins_twice_or_leaves_unseen_is_seen() {
        told(&[joined(2), left(2), joined(2)]).unwrap();
        assert!(told(&[joined(2), joined(2)]).is_err());
        assert!(told(&[joined(2), left(2), left(2)]).is_err());
    }

    #[test]
    fn who_is_told_that_it_is_missing_itself_is_seen() {
        let missing = |name: &str| Event::Quorum { held: false, missing: vec![name.parse().unwrap()] };
        let Event::Joined { name, address, via, .. } = joined(1) else { panic!() };
        let me = Event::Joined { id: peer(1), name, address, via, known: true };
        told(&[me.clone(), missing("carol")]).unwrap();
        assert!(told(&[me, missing("bob")]).is_err());
    }

    #[test]
    fn a_user_that_comes_before_its_host_or_outlives_it_is_seen() {
        let told = |events: &[Event]| {
            let mut owners = Owners::default();
            owners.note_user(peer(3), peer(2));
            owners.started(1, peer(1));
            owners.admitted(1, &[]).unwrap();
            events.iter().try_for_each(|event| owners.hear(1, event))
        };
        told(&[joined(2), joined(3), left(2), left(3), joined(2)]).unwrap();
        assert!(told(&[joined(3)]).is_err());
        assert!(told(&[joined(2), joined(3), left(2), joined(2)]).is_err());
    }

    #[test]
    fn a_line_that_is_shown_twice_or_out_of_order_is_seen() {
        told(&[shown(0), shown(1), shown(3)]).unwrap();
        assert!(told(&[shown(0), shown(0)]).is_err());
        assert!(told(&[shown(1), shown(0)]).is_err());
    }

    #[test]
    fn who_is_told_something_before_it_is_a_member_is_seen() {
        let mut owners = Owners::default();
        owners.started(1, peer(1));
        assert!(owners.hear(1, &joined(2)).is_err());
        owners.admitted(1, &[]).unwrap();
        assert!(owners.admitted(1, &[]).is_err());
    }

    #[test]
    fn a_user_that_is_renamed_because_of_another_user_is_told_from_others() {
        let renamed = |n| Event::Renamed { id: peer(n), from: "bob".parse().unwrap(), to: "bob-2".parse().unwrap() };
        let user = |n| match joined(n) {
            Event::Joined { id, name, address, known, .. } => {
                Event::Joined { id, name, address, via: Via::Gateway, known }
            }
            event => event,
        };
        let mut owners = Owners::default();
        owners.started(1, peer(1));
        owners.admitted(1, &[]).unwrap();
        for event in [joined(2), user(3)] {
            owners.hear(1, &event).unwrap();
        }
        assert!(!owners.renames_one_of_two_users(1, &renamed(3)), "the other is a peer");
        owners.hear(1, &user(4)).unwrap();
        assert!(owners.renames_one_of_two_users(1, &renamed(4)));
        assert!(!owners.renames_one_of_two_users(1, &renamed(2)), "a peer is");
    }

    #[test]
    fn what_an_owner_was_told_and_is_not_so_is_seen() {
        let mut owners = Owners::default();
        owners.started(1, peer(1));
        owners.admitted(1, &[]).unwrap();
        owners.hear(1, &joined(2)).unwrap();
        let mut stand = super::super::forged::stands(2).remove(0);
        (stand.run, stand.leader) = (1, None);
        stand.here = BTreeMap::from([(peer(2), "bob".into())]);
        owners.check(&stand).unwrap();
        stand.leader = Some((peer(2), 1));
        assert!(owners.check(&stand).is_err());
        (stand.here, stand.leader) = (BTreeMap::new(), None);
        assert!(owners.check(&stand).is_err());
    }
}
