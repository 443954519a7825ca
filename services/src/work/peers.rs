//! Remembers what the other members have announced about their work, even after they are gone.
//!
//! Each member announces in its candidacy whether it can do the leader's work. That includes its record, which counts
//! the failures of its work and the times when it gave up the lead.
//!
//! A process cannot keep that count alone, because it may end with its failure. Suppose that the job on host a crashes,
//! its member exits, and systemd starts it again. With a clean record, a would take the work back from b and fail
//! again, for ever. So b and c keep a's last candidacy under its name, since a new process may have another id. When a
//! is back, they answer its first candidacy with a [`Message::Recall`] of that record.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use group::Name;
use overlay::PeerId;

use super::candidacy::{Candidacy, Message, Tier};
use super::record::{FORGET_AFTER, Record};

/// The most absent members on record, which bounds the memory if ever new names come and go. Further ones are not
/// remembered.
const MAX_ABSENT: usize = 1_024;

/// A peer's candidacy, with the time of its last setback on this member's clock.
#[derive(Clone, Debug)]
pub(super) struct Heard {
    pub(super) candidacy: Candidacy,
    pub(super) setback_at: Instant,
}

/// A member that has gone out of reach.
#[derive(Clone, Debug)]
struct Absent {
    id: PeerId,
    last_heard: Heard,
    lost_at: Instant,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Peers {
    /// The reachable peers to which messages about work can be sent.
    contacts: BTreeSet<PeerId>,
    /// The latest candidacy of each contact that has sent one.
    heard: BTreeMap<PeerId, Heard>,
    /// The absent members, by their names in the form in which names are compared.
    absent: BTreeMap<String, Absent>,
}

impl Peers {
    pub(super) fn handle_contact(&mut self, peer: PeerId) {
        self.contacts.insert(peer);
    }

    /// Notes that a peer is out of reach, and keeps its last candidacy if that can still be of use.
    pub(super) fn handle_lost(&mut self, peer: PeerId, now: Instant) {
        self.contacts.remove(&peer);
        let Some(last_heard) = self.heard.remove(&peer) else { return };
        // Its work may have to be reported as missing, and its record may have to be recalled.
        let candidacy = &last_heard.candidacy;
        let is_worth_keeping = candidacy.expects_work || candidacy.record != Record::default();
        if is_worth_keeping && self.absent.len() < MAX_ABSENT {
            self.absent.insert(candidacy.name.key(), Absent { id: peer, last_heard, lost_at: now });
        }
    }

    /// Takes a peer's candidacy. If the peer has restarted, returns the message that tells it its earlier record.
    pub(super) fn handle_candidacy(&mut self, from: PeerId, heard: Heard, now: Instant) -> Option<Message> {
        let absent = self.absent.remove(&heard.candidacy.name.key());
        // `run` is a random number that tells the processes of one member apart.
        let process = heard.candidacy.run;
        self.contacts.insert(from);
        self.heard.insert(from, heard);

        // A process that was only cut off still has its record.
        let earlier = absent.filter(|absent| absent.last_heard.candidacy.run != process)?.last_heard;
        Some(Message::Recall(earlier.candidacy.record, now - earlier.setback_at))
    }

    /// Forgets those who have been gone for long, unless they are voters and so expected back.
    pub(super) fn expire(&mut self, voters: &[PeerId], now: Instant) {
        self.absent.retain(|_, absent| now < absent.lost_at + FORGET_AFTER || voters.contains(&absent.id));
    }

    pub(super) fn contacts(&self) -> &BTreeSet<PeerId> {
        &self.contacts
    }

    pub(super) fn get(&self, peer: PeerId) -> Option<&Heard> {
        self.heard.get(&peer)
    }

    /// Returns a peer's latest candidacy, even if that peer has gone since.
    pub(super) fn last_of(&self, peer: PeerId) -> Option<&Candidacy> {
        let of_absent = || self.absent.values().find(|absent| absent.id == peer).map(|absent| &absent.last_heard);
        self.get(peer).or_else(of_absent).map(|heard| &heard.candidacy)
    }

    /// Returns the candidacies of the peers in reach.
    pub(super) fn candidacies(&self) -> impl Iterator<Item = &Candidacy> + Clone {
        self.heard.values().map(|heard| &heard.candidacy)
    }

    /// Returns the reachable members that have announced a tier.
    pub(super) fn in_tier(&self, tier: Tier) -> impl Iterator<Item = PeerId> {
        self.heard.iter().filter(move |(_, heard)| heard.candidacy.tier == tier).map(|(peer, _)| *peer)
    }

    /// Returns the names of the absent members that had work.
    pub(super) fn absent_workers(&self) -> impl Iterator<Item = &Name> {
        let candidacies = self.absent.values().map(|absent| &absent.last_heard.candidacy);
        candidacies.filter(|candidacy| candidacy.expects_work).map(|candidacy| &candidacy.name)
    }

    /// Returns true if no candidacy of any peer is known, present or absent.
    pub(super) fn are_unheard(&self) -> bool {
        self.heard.is_empty() && self.absent.is_empty()
    }
}

/// Turns the age of a setback, as a peer has sent it, into a time on this member's clock.
pub(super) fn ago(age: Duration, now: Instant) -> Instant {
    // Every wait after a setback is over by `FORGET_AFTER`, and a much greater age could lie before the clock's
    // beginning.
    now.checked_sub(age.min(FORGET_AFTER)).unwrap_or(now)
}
