//! This member's part for one guest: their devices here, its copy of their record, and its links to other copies.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::{Guest, KeptState};
use history::MessageId;
use overlay::PeerId;

use super::link::{Ack, Link, Message, Standing};
use super::record::{ChangeLog, Delta, PersonalRecord};
use super::standby;
use crate::envelope::{self, TAG_DEVICES};
use crate::output::Output;
use crate::people::context::Context;
use crate::personal::{Device, EntryState};

/// The longest that a new device waits for the word of a reachable home. It works without that.
const PLACE_TIMEOUT: Duration = Duration::from_secs(2);

/// The least time between two attempts to become the home, while members disagree about who is reachable.
const CLAIM_INTERVAL: Duration = Duration::from_secs(1);

/// The number of links from which those to unreachable peers are dropped. Most such peers subscribe again by themselves.
const MAX_IDLE_LINKS: usize = 16;

#[derive(Clone, Debug)]
pub(super) struct Replica {
    pub(super) record: PersonalRecord,
    pub(super) devices: Vec<Device>,
    /// The messages on the disk that wait for a device's receipt: by their ids on the wire, the sender and the id here.
    pub(super) receipts: BTreeMap<MessageId, (PeerId, MessageId)>,
    /// The requests for [`Output::Placed`], and when they were made.
    pub(super) placements: Vec<(u64, Instant)>,
    copy: u64,
    links: BTreeMap<PeerId, Link>,
    pub(super) standby: Option<PeerId>,
    /// The former standby, which keeps its copy until the present one has stored all of it.
    outgoing: Option<PeerId>,
    /// The guest, whether they had a device here, and both standbys, when the links were last told.
    announced: Option<(Guest, bool, [Option<PeerId>; 2])>,
    /// The version of which the driver has heard.
    reported: u64,
    claimed_at: Option<Instant>,
}

impl Replica {
    pub(super) fn new(record: PersonalRecord, copy: u64) -> Self {
        Self {
            record,
            devices: Vec::new(),
            receipts: BTreeMap::new(),
            placements: Vec::new(),
            copy,
            links: BTreeMap::new(),
            standby: None,
            outgoing: None,
            announced: None,
            reported: 0,
            claimed_at: None,
        }
    }

    /// Sends a peer at least an empty delta, whose answer shows whether it still has its copy.
    pub(super) fn handle_contact(&mut self, peer: PeerId, log: &mut ChangeLog) {
        if let Some(link) = self.links.get_mut(&peer) {
            link.hurry();
            self.record.touch(log);
        }
    }

    /// Returns the answer to send once the changes are stored.
    pub(super) fn handle_message(
        &mut self,
        from: PeerId,
        message: Message,
        guest: &Guest,
        log: &mut ChangeLog,
        cx: &Context<'_>,
    ) -> Option<Ack> {
        match message {
            Message::Update(standing, Delta { after, through, entries, marks }) => {
                self.links.entry(from).or_default().handle_update(standing, through);
                self.record.merge_marks(marks.unwrap_or_default(), log);
                for entry in
                    entries.into_iter().filter(|entry| entry.is_tombstone() || group::text::check(&entry.text).is_ok())
                {
                    // An undelivered message obeys the limit, because its sender still has it and tries again.
                    if entry.is_own || entry.state != EntryState::Waiting || self.record.has_room_for(&entry) {
                        self.record.insert(entry, log, cx.now.wall);
                    }
                }
                return Some(Ack {
                    by: self.standing(from, guest, cx),
                    copy: standing.copy,
                    after,
                    through,
                    is_on_disk: false,
                });
            }
            // Only a home that knows itself as such can take the record over, or two members could each leave it to the other.
            Message::Ack(ack) if from == guest.home && ack.by.home_at != Some(guest.version) => {}
            Message::Ack(ack) if ack.copy == self.copy => self.links.get_mut(&from)?.handle_ack(ack),
            Message::Unsubscribe if from != guest.home => _ = self.links.remove(&from),
            Message::Ack(_) | Message::Unsubscribe => {}
        }
        None
    }

    /// Does all that is due. Returns true if it waits for some time to pass.
    pub(super) fn poll(&mut self, guest: &Guest, log: &mut ChangeLog, cx: &mut Context<'_>) -> bool {
        let is_replicating = self.replicate(guest, log, cx);
        if !self.devices.is_empty() && self.reported < self.record.version() {
            self.reported = self.record.version();
            cx.outbox.push_back(Output::RecordChanged(guest.person));
        }
        self.receipts.retain(|wire_id, (sender, id)| {
            let is_delivered = self.record.received(*id).map(|entry| entry.state >= EntryState::Delivered);
            let waits = is_delivered == Some(false) && guest.home == cx.me();
            if !waits {
                cx.group.handle_handed(*sender, *wire_id, is_delivered == Some(true));
            }
            waits
        });
        self.settle_home(guest, cx) || is_replicating
    }

    /// Keeps the other copies up to date. Returns true if it waits for some time to pass.
    pub(super) fn replicate(&mut self, guest: &Guest, log: &mut ChangeLog, cx: &mut Context<'_>) -> bool {
        let lacks_standby = self.choose_standby(guest, cx);
        self.send_changes(guest, log, cx) || lacks_standby
    }

    /// Sends the standby all that it may lack, without waiting for its disk between deltas.
    pub(super) fn flush(&self, guest: &Guest, cx: &mut Context<'_>) {
        let Some((&peer, link)) = self.standby.and_then(|peer| self.links.get_key_value(&peer)) else { return };
        for delta in link.remainder(&self.record) {
            let update = Message::Update(self.standing(peer, guest, cx), delta);
            envelope::send(vec![peer], TAG_DEVICES, &(guest.person, update), cx.outbox);
        }
    }

    /// Returns true if nothing here needs this copy, and all of it is as safe at the home.
    pub(super) fn is_spare(&self, guest: &Guest, has_disk: bool, cx: &Context<'_>) -> bool {
        let would_forget = self.record.has_messages() && cx.group.predates_lasting_records(guest.home);
        let is_reliable = cx.peers.contains(&guest.home) && !would_forget;
        let is_safe = |home: &Link| is_reliable && home.has_all_of(&self.record) && !(has_disk && home.is_volatile());
        let is_void = self.record.is_empty() && self.links.is_empty();
        self.devices.is_empty()
            && self.placements.is_empty()
            && (is_void || self.links.get(&guest.home).is_some_and(is_safe))
            && !self.links.iter().any(|(peer, link)| link.wants_standby() && cx.peers.contains(peer))
            // The guest's other devices must hear what becomes of a message that waits here.
            && cx.chat.kept(guest.person).iter().all(|kept| kept.state != KeptState::Waiting)
    }

    /// Returns true while a standby is needed and may yet be found.
    fn choose_standby(&mut self, guest: &Guest, cx: &Context<'_>) -> bool {
        if !self.record.needs_standby() {
            self.standby = None;
            self.outgoing = None;
            return false;
        }
        let previous = self.standby;
        self.standby = standby::choose(previous, guest.home, |peer| self.links.contains_key(peer), cx);
        let link = self.standby.and_then(|peer| self.links.get(&peer));
        // What a peer has acknowledged before it was chosen, it may have deleted since.
        let is_stored =
            self.standby == previous && link.is_some_and(|link| link.has_all_of(&self.record) && !link.is_volatile());
        let must_stay = |peer: &PeerId| !is_stored && Some(*peer) != self.standby && standby::is_eligible(*peer, cx);
        self.outgoing = self.outgoing.into_iter().chain(previous).find(must_stay);
        // A new host announces its page before its disk has the history.
        self.standby.is_none() && cx.chat.pages().keys().any(|peer| cx.peers.contains(peer))
    }

    /// Returns true while a reachable peer lacks anything.
    fn send_changes(&mut self, guest: &Guest, log: &mut ChangeLog, cx: &mut Context<'_>) -> bool {
        let state = Some((guest.clone(), !self.devices.is_empty(), [self.standby, self.outgoing]));
        if self.announced != state {
            self.announced = state;
            self.record.touch(log);
            self.links.values_mut().for_each(Link::hurry);
        }
        if self.links.len() > MAX_IDLE_LINKS {
            self.links.retain(|peer, _| cx.peers.contains(peer));
        }
        let peers: BTreeSet<_> = self.links.keys().copied().chain([guest.home]).chain(self.standby).collect();
        let mut is_sending = false;
        for peer in peers.intersection(cx.peers) {
            let standing = self.standing(*peer, guest, cx);
            let link = self.links.entry(*peer).or_default();
            if let Some(delta) = link.poll(&self.record, cx.now.instant) {
                envelope::send(vec![*peer], TAG_DEVICES, &(guest.person, Message::Update(standing, delta)), cx.outbox);
            }
            is_sending |= !link.has_all_of(&self.record);
        }
        is_sending
    }

    /// Takes the guest from a home that serves none of their devices. Returns true while that is undecided.
    fn settle_home(&mut self, guest: &Guest, cx: &mut Context<'_>) -> bool {
        let now = cx.now.instant;
        let is_here = guest.home == cx.me();
        // An older member cannot share. Only a new device takes the guest from it, or the two would take turns for ever.
        let is_older = cx.group.predates_accounts(guest.home);
        let has_device = match self.links.get(&guest.home).filter(|_| cx.peers.contains(&guest.home)) {
            Some(home) => home.has_device(guest.version),
            None => Some(false),
        };
        let is_vacant = !is_here && !is_older && has_device == Some(false) && self.devices.contains(&Device::Sharing);
        if is_vacant && cx.group.is_member() && self.claimed_at.is_none_or(|at| at + CLAIM_INTERVAL <= now) {
            self.claimed_at = Some(now);
            cx.chat.host(guest.person, guest.name.clone(), now);
        }
        let decided = self.placements.extract_if(.., |(_, at)| has_device.is_some() || *at + PLACE_TIMEOUT <= now);
        cx.outbox.extend(decided.map(|(request, _)| Output::Placed(request, has_device == Some(false))));
        is_vacant || !self.placements.is_empty() || is_older && !self.devices.is_empty()
    }

    fn standing(&self, to: PeerId, guest: &Guest, cx: &Context<'_>) -> Standing {
        let home_at = (guest.home == cx.me()).then_some(guest.version);
        let wants_standby = self.standby == Some(to) || self.outgoing == Some(to);
        Standing { copy: self.copy, home_at, has_device: !self.devices.is_empty(), wants_standby }
    }
}
