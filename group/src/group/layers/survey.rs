//! Exchanges each member's condition and tags with all others, and so gets a changed address into the roster.
//!
//! A member's [`Condition`] is its own view of its machine: the addresses that it has learnt, and *symptoms* such as
//! links that lose packets. With everybody's condition, any host can explain a network problem. [`Tags`] are the keys
//! and values with which the application describes a member.
//!
//! Suppose that Ana's laptop moves to another network. Its condition then has a new first address, and is sent at once.
//! Every member notes that address. The leader also writes it into its roster of members, so that those who were not
//! told can find her too.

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

/// The least time between two reports of changed symptoms in a large group, one with more than `FANOUT` peers. Under
/// load they change all the time, and reporting each change would add to that load.
const CHANGE_INTERVAL: Duration = Duration::from_secs(2);

/// The conditions and tags that this member knows.
#[derive(Clone, Debug, Default)]
pub(crate) struct Survey {
    /// The conditions of this member and of the reachable peers.
    pub(crate) conditions: BTreeMap<PeerId, Condition>,
    /// The tags of this member and of the reachable peers, as far as they have any.
    pub(crate) tags: BTreeMap<PeerId, Tags>,
    /// This member's condition as it was last sent to everybody.
    sent: Option<Sent>,
}

#[derive(Clone, Debug)]
struct Sent {
    condition: Condition,
    at: Instant,
}

impl Survey {
    /// Sends one peer this member's condition and tags.
    pub(super) fn greet(&self, peer: PeerId, members: &Members, cx: &mut Context) {
        if let Some(own) = self.conditions.get(&members.me().id) {
            cx.outbox.send(peer, Message::Envelope(Envelope::Condition(own.clone())));
        }
        self.send_tags(vec![peer], members, cx);
    }

    /// Takes the tags of a peer, or of this member. Tags that break the limits are dropped.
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

    /// Takes the condition of a peer, or of this member. The driver supplies the latter every second or two, so the
    /// repetitions need no timer.
    pub(super) fn handle(&mut self, from: PeerId, condition: Condition, members: &mut Members, cx: &mut Context) {
        let condition = condition.bounded();
        let is_own = from == members.me().id;
        if is_own && self.is_due(&condition, members.peers().reachable().len(), cx.now.instant) {
            self.sent = Some(Sent { condition: condition.clone(), at: cx.now.instant });
            let everybody: Vec<_> = members.peers().reachable().collect();
            self.send_tags(everybody.clone(), members, cx);
            cx.outbox.multicast(everybody, Message::Envelope(Envelope::Condition(condition.clone())));
        }
        if let Some(address) = condition.addresses.first() {
            members.note_address(from, address.clone());
        }
        self.conditions.insert(from, condition);

        if members.leads() {
            self.update_roster(members, cx);
        } else if is_own
            && let Some(roster) = members.roster().filter(|roster| members.peers().reaches(roster.leader()))
            && roster.home(from).is_some_and(|home| home.address != members.me().address)
        {
            // The roster still has this member's old address, so the leader may have missed the move. Without this
            // repetition, the old address would stand until the next refresh.
            self.greet(roster.leader(), members, cx);
        }
    }

    /// Returns true if this member's condition should be sent to its `peers`. The pauses are stretched in proportion to
    /// their number, so that a large group does not drown in reports.
    fn is_due(&self, own: &Condition, peers: usize, now: Instant) -> bool {
        let Some(sent) = &self.sent else { return true };
        let pause = if sent.condition == *own {
            stretch(REFRESH, peers)
        } else if sent.condition.addresses == own.addresses && peers > FANOUT {
            stretch(CHANGE_INTERVAL, peers)
        } else {
            // The addresses have changed, or the group is small.
            Duration::ZERO
        };
        sent.at + pause <= now
    }

    /// As the leader, writes each member's first address, which is its best, into the roster if that has another. A
    /// `Home` is a member's entry there.
    fn update_roster(&self, members: &mut Members, cx: &mut Context) {
        let Some(roster) = members.roster() else { return };
        let mut edits = Vec::new();
        for (peer, condition) in &self.conditions {
            let Some(address) = condition.addresses.first() else { continue };
            if let Some(home) = roster.home(*peer).filter(|home| home.address != *address) {
                edits.push(Edit::Member(*peer, Home { address: address.clone(), ..home.clone() }));
            }
        }
        for edit in edits {
            members.edit(edit);
            members.refresh(&[], cx);
        }
    }
}
