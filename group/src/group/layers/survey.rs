//! The exchange of the members' conditions and tags. Through it, a changed address gets into the roster.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use overlay::{FANOUT, PeerId, stretch};

use crate::condition::Condition;
use crate::envelope::Envelope;
use crate::group::context::Context;
use crate::group::members::Members;
use crate::message::Message;
use crate::roster::{Edit, Home};
use crate::service::Tags;

/// The time after which an unchanged condition is sent again, because a relay may lose it.
const REFRESH: Duration = Duration::from_secs(20);

/// The least time between two reports of symptoms in a large group, before it is stretched.
const CHANGE_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Default)]
pub(crate) struct Survey {
    /// Those of the reachable peers and of this one.
    pub(crate) conditions: BTreeMap<PeerId, Condition>,
    /// The tags of those that have any.
    pub(crate) tags: BTreeMap<PeerId, Tags>,
    /// This member's condition as everybody last heard it, and the time of that.
    sent: Option<(Condition, Instant)>,
}

impl Survey {
    pub(super) fn greet(&self, peer: PeerId, members: &Members, cx: &mut Context) {
        if let Some(own) = self.conditions.get(&members.me().id) {
            cx.outbox.send(peer, Message::Envelope(Envelope::Condition(own.clone())));
        }
        self.send_tags(vec![peer], members, cx);
    }

    pub(super) fn handle_tags(&mut self, from: PeerId, tags: Tags) {
        if tags.are_sound() && !tags.is_empty() {
            self.tags.insert(from, tags);
        }
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.conditions.remove(&peer);
        self.tags.remove(&peer);
    }

    fn send_tags(&self, to: Vec<PeerId>, members: &Members, cx: &mut Context) {
        if let Some(own) = self.tags.get(&members.me().id) {
            cx.outbox.multicast(to, Message::Envelope(Envelope::Tags(own.clone())));
        }
    }

    /// Takes the condition of a peer, or of this one.
    pub(super) fn handle(&mut self, from: PeerId, condition: Condition, members: &mut Members, cx: &mut Context) {
        let (condition, now) = (condition.bounded(), cx.now.instant);
        if from == members.me().id && self.is_due(&condition, members.peers().reachable().len(), now) {
            self.sent = Some((condition.clone(), now));
            let everybody: Vec<_> = members.peers().reachable().collect();
            self.send_tags(everybody.clone(), members, cx);
            cx.outbox.multicast(everybody, Message::Envelope(Envelope::Condition(condition.clone())));
        }
        condition.addresses.first().into_iter().for_each(|address| members.note_address(from, address.clone()));
        self.conditions.insert(from, condition);
        if members.leads() {
            self.update_roster(members, cx);
        } else if from == members.me().id
            && let Some(roster) = members.roster().filter(|roster| members.peers().reaches(roster.leader()))
            && roster.home(from).is_some_and(|home| home.address != members.me().address)
        {
            // The leader may have missed the move.
            self.greet(roster.leader(), members, cx);
        }
    }

    /// Under load, the symptoms of links change all the time, and reporting each change would add to that load.
    fn is_due(&self, own: &Condition, peers: usize, now: Instant) -> bool {
        let Some((sent, at)) = &self.sent else { return true };
        let pause = if sent == own {
            stretch(REFRESH, peers)
        } else if sent.addresses == own.addresses && peers > FANOUT {
            stretch(CHANGE_INTERVAL, peers)
        } else {
            Duration::ZERO
        };
        *at + pause <= now
    }

    fn update_roster(&self, members: &mut Members, cx: &mut Context) {
        let moved = |(peer, condition): (&PeerId, &Condition)| {
            let (address, home) = (condition.addresses.first()?, members.roster()?.home(*peer)?);
            (home.address != *address).then(|| Edit::Member(*peer, Home { address: address.clone(), ..home.clone() }))
        };
        for edit in self.conditions.iter().filter_map(moved).collect::<Vec<_>>() {
            members.edit(edit);
            members.refresh(&[], cx);
        }
    }
}
