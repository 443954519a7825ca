//! The candidacies of the other members, and the last ones of those that are gone.
//!
//! A process cannot count its own failures, because it may end with them. So the others remember them by name.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use group::Name;
use overlay::PeerId;

use super::candidacy::{Candidacy, Message};
use super::record::{FORGET_AFTER, Record};

/// The most absent members on record. Further ones are not remembered.
const MAX_ABSENT: usize = 1_024;

/// A candidacy, with the time of its last setback on this member's clock.
#[derive(Clone, Debug)]
pub(super) struct Heard {
    pub(super) candidacy: Candidacy,
    pub(super) setback_at: Instant,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Peers {
    /// The reachable peers that can get envelopes.
    contacts: BTreeSet<PeerId>,
    heard: BTreeMap<PeerId, Heard>,
    /// By name: the id, the last candidacy, and the time at which the member was lost.
    absent: BTreeMap<String, (PeerId, Heard, Instant)>,
    /// The members of version 0.1.1 that have given up the lead, probably because their job failed.
    stepped_down: BTreeSet<PeerId>,
}

impl Peers {
    pub(super) fn handle_contact(&mut self, peer: PeerId) {
        self.contacts.insert(peer);
    }

    pub(super) fn handle_lost(&mut self, peer: PeerId, now: Instant) {
        self.contacts.remove(&peer);
        self.stepped_down.remove(&peer);
        let matters = |it: &Heard| it.candidacy.expects_work || it.candidacy.record != Record::default();
        if let Some(heard) = self.heard.remove(&peer).filter(|it| matters(it) && self.absent.len() < MAX_ABSENT) {
            self.absent.insert(heard.candidacy.name.key(), (peer, heard, now));
        }
    }

    /// Takes a peer's candidacy. Returns what it should know about an earlier run under its name.
    pub(super) fn handle_candidacy(&mut self, from: PeerId, heard: Heard, now: Instant) -> Option<Message> {
        let earlier = self.absent.remove(&heard.candidacy.name.key()).map(|(_, earlier, _)| earlier);
        let earlier = earlier.filter(|earlier| earlier.candidacy.run != heard.candidacy.run);
        self.contacts.insert(from);
        self.heard.insert(from, heard);
        earlier.map(|earlier| Message::Recall(earlier.candidacy.record, now - earlier.setback_at))
    }

    pub(super) fn note_stepped_down(&mut self, peer: PeerId, has_stepped_down: bool) {
        if has_stepped_down && self.contacts.contains(&peer) {
            self.stepped_down.insert(peer);
        } else {
            self.stepped_down.remove(&peer);
        }
    }

    /// Forgets those who have been gone for long, unless they are voters and so expected back.
    pub(super) fn expire(&mut self, voters: &[PeerId], now: Instant) {
        self.absent.retain(|_, (peer, _, lost)| now < *lost + FORGET_AFTER || voters.contains(peer));
    }

    pub(super) fn contacts(&self) -> &BTreeSet<PeerId> {
        &self.contacts
    }

    pub(super) fn get(&self, peer: PeerId) -> Option<&Heard> {
        self.heard.get(&peer)
    }

    pub(super) fn candidacies(&self) -> impl Iterator<Item = &Candidacy> + Clone {
        self.heard.values().map(|heard| &heard.candidacy)
    }

    pub(super) fn has_stepped_down(&self, peer: PeerId) -> bool {
        self.stepped_down.contains(&peer)
    }

    /// Returns the absent members that had work.
    pub(super) fn absent_workers(&self) -> impl Iterator<Item = &Name> {
        let candidacies = self.absent.values().map(|(_, heard, _)| &heard.candidacy);
        candidacies.filter(|candidacy| candidacy.expects_work).map(|candidacy| &candidacy.name)
    }
}

/// Returns the moment that lies `age` before `now`. Older setbacks no longer matter.
pub(super) fn ago(age: Duration, now: Instant) -> Instant {
    now.checked_sub(age.min(FORGET_AFTER)).unwrap_or(now)
}
