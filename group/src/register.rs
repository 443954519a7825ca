//! The register of a group: its decisions about removed peers, and who last had each name (pure).
//!
//! The register is a part of the roster, and goes from leader to leader. Members with a data directory keep a copy for
//! a restart of everybody.
//!
//! Members that were away may know an older register or a newer one. So each decision has a Lamport number, and for
//! each peer the decision with the greatest number counts. This makes the register a last-writer-wins set (Shapiro et
//! al., 2011). Registers that meet then agree, in whatever order they meet.

use std::collections::BTreeMap;

use history::sha256;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::name::Name;

/// The most peers about which a register has a decision. One more forgets the oldest decision.
const MAX_DECISIONS: usize = 1_024;

/// The most names with a last holder. One more drops the absent holder that joined first.
const MAX_HOLDERS: usize = 1_024;

/// The furthest that the number of a decision may be ahead of the known ones. Nobody decides so often, and without this
/// bound one message could use up all numbers.
const MAX_STEP: u64 = 1 << 32;

/// A peer that the group has removed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Barred {
    /// The identity of the peer.
    pub id: PeerId,
    /// The name that it had.
    pub name: Name,
}

/// A decision of the group about a peer. Of two decisions, the greater one counts.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Decision {
    pub(crate) number: u64,
    /// True if the peer stays out, and false if it may come back.
    pub(crate) bars: bool,
    pub(crate) peer: Barred,
}

/// The register of a group.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Register {
    /// The last decision about each peer, the greatest last.
    decisions: Vec<Decision>,
    /// The last holder of each name. Only peers with a lasting identity count, since only they can come back.
    holders: BTreeMap<NameHash, Holder>,
}

/// The start of a name's hash. The register has a fixed size for each name, however long the name is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
struct NameHash(u64);

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Holder {
    peer: PeerId,
    /// The join number.
    seniority: u64,
}

impl NameHash {
    fn of(name: &str) -> Self {
        let hash = sha256(&[Name::key_of(name).as_bytes()]);
        Self(hash.iter().take(8).fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }
}

impl Register {
    /// Returns true if the register is within its limits, and its decisions are in their order.
    pub(crate) fn is_sound(&self) -> bool {
        let is_sorted = self.decisions.is_sorted_by(|one, next| one < next);
        is_sorted && self.decisions.len() <= MAX_DECISIONS && self.holders.len() <= MAX_HOLDERS
    }

    /// Returns the barred peers, the latest last.
    pub fn barred(&self) -> impl DoubleEndedIterator<Item = &Barred> {
        self.decisions.iter().filter(|decision| decision.bars).map(|decision| &decision.peer)
    }

    /// Returns the id of each barred peer with the number of the decision that bars it, the latest last.
    pub fn bans(&self) -> impl Iterator<Item = (PeerId, u64)> {
        self.decisions.iter().filter(|decision| decision.bars).map(|decision| (decision.peer.id, decision.number))
    }

    /// Returns the number of the decision that bars a peer, if it is barred.
    pub(crate) fn ban_of(&self, peer: PeerId) -> Option<u64> {
        self.bans().find(|(barred, _)| *barred == peer).map(|(_, ban)| ban)
    }

    /// Returns the count of decisions and the number of the latest: a cheap way to notice that there is a new one.
    pub fn revision(&self) -> (usize, u64) {
        (self.decisions.len(), self.last_number())
    }

    /// Returns the used part of the room for decisions. Once that is 1, each further one forgets the oldest.
    pub fn usage(&self) -> f64 {
        self.decisions.len() as f64 / MAX_DECISIONS as f64
    }

    /// Returns true if the group has removed a peer.
    pub fn is_barred(&self, peer: PeerId) -> bool {
        self.barred().any(|barred| barred.id == peer)
    }

    /// Returns the number of the last decision about a peer, if that lets it back in.
    pub(crate) fn readmission_of(&self, peer: PeerId) -> Option<u64> {
        let decision = self.decisions.iter().find(|decision| decision.peer.id == peer)?;
        if decision.bars { None } else { Some(decision.number) }
    }

    /// Returns true if the last decision of all bars this peer.
    pub(crate) fn has_just_barred(&self, peer: PeerId) -> bool {
        self.decisions.last().is_some_and(|decision| decision.peer.id == peer && decision.bars)
    }

    /// Returns the next decision: to bar a peer, or to let it back in.
    pub(crate) fn decide(&self, peer: Barred, bars: bool) -> Decision {
        Decision { number: self.last_number().saturating_add(1), bars, peer }
    }

    /// Adds a decision, unless the register has a greater one about the same peer.
    pub(crate) fn add(&mut self, decision: &Decision) {
        if self.lacks(decision) {
            self.forget(decision.peer.id);
            let place = self.decisions.partition_point(|other| other < decision);
            self.decisions.insert(place, decision.clone());
            if self.decisions.len() > MAX_DECISIONS {
                self.decisions.remove(0);
            }
        }
    }

    /// Forgets the decision about a peer.
    pub(crate) fn forget(&mut self, peer: PeerId) {
        self.decisions.retain(|decision| decision.peer.id != peer);
    }

    /// Adds decisions of which another peer reminds this one.
    pub(crate) fn learn(&mut self, decisions: &[Decision]) {
        let limit = self.last_number().saturating_add(MAX_STEP);
        let plausible = decisions.iter().take(MAX_DECISIONS).filter(|decision| decision.number <= limit);
        plausible.for_each(|decision| self.add(decision));
    }

    /// Adds the decisions of the leader's register, and takes over its last holders.
    pub(crate) fn follow(&mut self, leaders: &Self) {
        if self.decisions.is_empty() {
            // A newcomer has nothing to compare them with.
            self.decisions.clone_from(&leaders.decisions);
        } else if !self.has_decisions_of(leaders) {
            self.learn(&leaders.decisions);
        }
        self.holders.clone_from(&leaders.holders);
    }

    /// Returns true if another register has the same decisions.
    pub(crate) fn has_decisions_of(&self, other: &Self) -> bool {
        self.decisions == other.decisions
    }

    /// Returns the decisions that another register lacks.
    pub(crate) fn news_for(&self, other: &Self) -> Vec<Decision> {
        if self.has_decisions_of(other) {
            return Vec::new();
        }
        self.decisions.iter().filter(|decision| other.lacks(decision)).cloned().collect()
    }

    /// Returns true if there are no decisions, as in most groups.
    pub fn is_blank(&self) -> bool {
        self.decisions.is_empty()
    }

    /// Returns true if a peer is banned by a decision with a number. One without may have been lifted since.
    pub(crate) fn is_surely_barred(&self, peer: PeerId) -> bool {
        self.decisions.iter().any(|decision| decision.peer.id == peer && decision.bars && decision.number > 0)
    }

    /// Returns true if this register has each of another's bans, or a later decision about the same peer.
    ///
    /// Bans that can never come into force here do not count: those without a number, those too far ahead to be learnt,
    /// and those too old for a full register. Nor does that of the `reader`, which must still be able to hand over its vote.
    pub(crate) fn covers(&self, other: &Self, reader: PeerId) -> bool {
        let plausible = 1..=self.last_number().saturating_add(MAX_STEP);
        let mut bans = other.decisions.iter().filter(|decision| decision.bars && plausible.contains(&decision.number));
        self.has_decisions_of(other) || !bans.any(|ban| ban.peer.id != reader && self.lacks(ban))
    }

    fn lacks(&self, decision: &Decision) -> bool {
        let known = self.decisions.iter().find(|known| known.peer.id == decision.peer.id);
        let has_room = self.decisions.len() < MAX_DECISIONS;
        let to_replace = if has_room { known } else { known.or(self.decisions.first()) };
        to_replace.is_none_or(|replaced| replaced < decision)
    }

    fn last_number(&self) -> u64 {
        self.decisions.last().map_or(0, |decision| decision.number)
    }

    /// Notes that a peer joined under a name. `is_listed` tells whether the roster has a peer.
    pub(crate) fn note_holder(
        &mut self,
        name: &Name,
        peer: PeerId,
        seniority: u64,
        is_listed: impl Fn(PeerId) -> bool,
    ) {
        self.holders.insert(NameHash::of(name.as_str()), Holder { peer, seniority });
        if self.holders.len() > MAX_HOLDERS {
            // The voters have usually joined first, and must not lose their names to observers that come and go.
            let claim = |holder: &Holder| (is_listed(holder.peer), holder.seniority);
            let oldest = self.holders.iter().min_by_key(|(_, holder)| claim(holder)).map(|(name, _)| *name);
            oldest.map(|name| self.holders.remove(&name));
        }
    }

    /// Returns the last holder of each name.
    pub fn holders(&self) -> impl Iterator<Item = PeerId> {
        self.holders.values().map(|holder| holder.peer)
    }

    /// Returns true if a peer is the [last holder](Self::last_holder) of any name.
    pub(crate) fn is_last_holder(&self, peer: PeerId) -> bool {
        self.holders.values().any(|holder| holder.peer == peer)
    }

    /// Returns the peer with a lasting identity that last joined under a name.
    pub fn last_holder(&self, name: &str) -> Option<PeerId> {
        self.holders.get(&NameHash::of(name)).map(|holder| holder.peer)
    }
}

/// The register as members kept it before decisions had numbers.
#[derive(Debug, Deserialize)]
pub struct FormerRegister {
    barred: Vec<Barred>,
    holders: BTreeMap<NameHash, Holder>,
}

impl From<FormerRegister> for Register {
    fn from(former: FormerRegister) -> Self {
        // Nobody knows if the group let these peers back in since. So no decision has a lower number.
        let mut decisions: Vec<_> =
            former.barred.into_iter().map(|peer| Decision { number: 0, bars: true, peer }).collect();
        decisions.sort_unstable();
        Self { decisions, holders: former.holders }
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    fn peer(n: usize) -> PeerId {
        PeerId::new(Uuid::from_u128(n as u128))
    }

    fn name(text: &str) -> Name {
        text.parse().unwrap()
    }

    fn bar(register: &mut Register, n: usize) {
        register.add(&register.decide(Barred { id: peer(n), name: name("eve") }, true));
    }

    fn allow(register: &mut Register, n: usize) {
        register.add(&register.decide(Barred { id: peer(n), name: name("eve") }, false));
    }

    #[test]
    fn the_latest_1024_decisions_count_one_about_each_peer() {
        let mut register = Register::default();
        for n in (0..=MAX_DECISIONS).chain([5]) {
            bar(&mut register, n);
        }
        assert!(register.is_sound() && !register.is_barred(peer(0)) && register.is_barred(peer(1)));
        assert_eq!(register.barred().last().map(|barred| barred.id), Some(peer(5)));
        allow(&mut register, 5);
        assert!(register.is_sound() && !register.is_barred(peer(5)) && register.barred().count() == MAX_DECISIONS - 1);
    }

    #[test]
    fn registers_agree_on_the_last_decisions_in_whatever_order_they_meet() {
        let mut one = Register::default();
        (0..MAX_DECISIONS).for_each(|n| bar(&mut one, n));
        let mut other = one.clone();
        allow(&mut one, 3);
        bar(&mut one, 9_001);
        (0..3).for_each(|n| bar(&mut other, 9_002 + n));
        allow(&mut other, 4);
        let (mut first, mut second) = (one.clone(), other.clone());
        first.learn(&other.news_for(&one));
        second.learn(&one.news_for(&other));
        assert!(first == second && first.is_sound() && first.news_for(&second).is_empty());
        assert!(!first.is_barred(peer(3)) && !first.is_barred(peer(4)) && first.is_barred(peer(9_001)));
        assert!(one.news_for(&first).is_empty() && other.news_for(&first).is_empty(), "nobody has to say it again");
        assert!(!first.news_for(&one).is_empty());
    }

    #[test]
    fn no_decision_uses_up_the_numbers() {
        let mut register = Register::default();
        let eve = Barred { id: peer(1), name: name("eve") };
        register.learn(&[Decision { number: u64::MAX, bars: true, peer: eve }]);
        assert!(!register.is_barred(peer(1)));
    }

    #[test]
    fn a_name_has_one_last_holder_and_the_oldest_holder_leaves() {
        let mut register = Register::default();
        for n in 0..=MAX_HOLDERS {
            register.note_holder(&name(&format!("p{n}")), peer(n), n as u64, |_| false);
        }
        assert!(register.is_sound() && register.last_holder("p0").is_none());
        assert_eq!(register.last_holder("P1"), Some(peer(1)));
        register.note_holder(&name("p1"), peer(7), 9_999, |_| false);
        assert_eq!((register.last_holder("p1"), register.last_holder("p2")), (Some(peer(7)), Some(peer(2))));
    }

    #[test]
    fn a_member_that_is_here_keeps_its_name_however_many_come_and_go() {
        let mut register = Register::default();
        let server = peer(0);
        for n in 0..=MAX_HOLDERS {
            register.note_holder(&name(&format!("p{n}")), peer(n), n as u64, |holder| holder == server);
        }
        assert_eq!(register.last_holder("p0"), Some(server));
        assert_eq!(register.last_holder("p1"), None);
    }
}
