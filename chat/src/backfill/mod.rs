//! Fills the gaps in a disk's history from any member that has the messages.
//!
//! A member that gets a snapshot in place of entries has a [gap](Gaps) before its log. Suppose that host b joins while
//! host a, which alone has #1 to #90, is away. When a returns:
//!
//! 1. b asks it what it has, as b asks every member that comes into reach. The answer is a's *offer*.
//! 2. b asks for #1 to #90, and gets the newest [page](ArchivePage) of those, together with a fresh offer.
//! 3. Once its disk has that page, b asks for the next, until nobody offers anything that it wants.
//!
//! Only the disk records the progress, so after a crash the member simply asks for what it still lacks. The pages go to
//! the disk and nowhere else: they cause no events, and affect no hash, vote or state
//! (`docs/decisions/046-the-archive.md`).

mod holes;
mod message;
mod serving;
mod wanted;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use group::layer::LayerInput;
use group::rpc::{Ended, Rpc};
use group::tags::TAG_BACKFILL;
use group::{Group, Now};
use history::{Earliest as _, Gaps, Op};
use overlay::PeerId;

pub use self::holes::Holes;
pub use self::message::fuzz;
use self::message::{MAX_OFFERED_GAPS, Offer, Request};
use self::serving::{Holdings, Server};
pub use self::wanted::Limit;
use self::wanted::{Room, Wanted};
use crate::archive::ArchivePage;
use crate::chat::Chat;
use crate::holdback;
use crate::output::{ChatDiskAction, Outbox, Output};

/// The longest wait for an answer. On a thin link, a page takes many seconds.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);

/// How long a peer that has not answered yet is assumed to have everything. It is shorter than a read's wait for
/// missing messages, so that a peer which never answers makes no read fail.
const OFFER_TIMEOUT: Duration = Duration::from_millis(1500);

/// The first pause before a peer that had nothing to give is asked again. Each further pause is twice as long.
const FIRST_PAUSE: Duration = Duration::from_millis(250);

/// The longest of those pauses.
const MAX_PAUSE: Duration = Duration::from_secs(16);

/// Fetches the old messages that this member's disk lacks, and serves those that other members lack.
#[derive(Clone, Debug)]
pub struct Backfill {
    /// `None` without a disk.
    wanted: Option<Wanted>,
    rpc: Rpc<Request>,
    /// The peers in reach that have, or may yet have, some of the wanted messages.
    sources: BTreeMap<PeerId, Source>,
    /// The indexes of the page that the disk is writing.
    storing: Option<Range<u64>>,
    server: Server,
}

#[derive(Clone, Debug)]
struct Source {
    stage: Stage,
    /// Its latest offer, without the page.
    offer: Option<Offer>,
    /// The end of the [wait](OFFER_TIMEOUT) for its first answer.
    awaited_until: Option<Instant>,
    pause: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stage {
    /// It is to be asked for its offer.
    Due,
    AskedForOffer,
    /// It has wanted messages.
    Offering,
    AskedForPage,
    Paused {
        until: Instant,
    },
}

impl Source {
    const NEW: Self = Self { stage: Stage::Due, offer: None, awaited_until: None, pause: FIRST_PAUSE };

    /// Returns the indexes among `wanted` that it is known to have.
    fn offered(&self, wanted: &Gaps) -> Gaps {
        self.offer.as_ref().map(|offer| offer.within(wanted)).unwrap_or_default()
    }

    fn back_off(&mut self, now: Instant) {
        self.stage = Stage::Paused { until: now + self.pause };
        self.pause = (self.pause * 2).min(MAX_PAUSE);
    }
}

impl Backfill {
    /// `gaps` are those of the disk, if there is one.
    pub fn new(gaps: Option<Gaps>, limit: Option<Limit>, seed: u64) -> Self {
        Self {
            wanted: gaps.map(|gaps| Wanted::new(gaps, limit)),
            rpc: Rpc::new(TAG_BACKFILL, seed),
            sources: BTreeMap::new(),
            storing: None,
            server: Server::default(),
        }
    }

    /// Follows the changes that go to the disk.
    pub fn handle_write(&mut self, ops: &[Op<PeerId>]) {
        let Some(wanted) = &mut self.wanted else { return };
        for op in ops {
            wanted.handle_op(op);
            if matches!(op, Op::Restart { .. }) {
                for peer in self.rpc.peers() {
                    // An offer may be of the history that this member has just left.
                    let source = self.sources.entry(peer).or_insert(Source::NEW);
                    let is_asked = matches!(source.stage, Stage::AskedForOffer | Stage::AskedForPage);
                    if !is_asked {
                        *source = Source::NEW;
                    }
                }
            }
        }
    }

    /// Takes a measurement of the disk, with the index up to which it is about to delete everything.
    pub fn handle_usage(&mut self, used: u64, deleted: Option<u64>) {
        let Some(wanted) = &mut self.wanted else { return };
        match deleted {
            Some(index) => wanted.handle_expiry(index),
            None => wanted.handle_size(used),
        }
    }

    /// Notes that the disk has the last page.
    pub fn handle_stored(&mut self) {
        self.storing = None;
    }

    /// Takes the page that the disk has read for a peer.
    pub fn handle_read(&mut self, peer: PeerId, page: Option<ArchivePage>) {
        self.server.handle_read(peer, page);
    }

    /// Returns true if the input concerns nobody else.
    pub fn handle_input(&mut self, input: &LayerInput) -> bool {
        match input {
            LayerInput::Envelope(from, TAG_BACKFILL, content) => {
                self.server.handle_request(*from, content);
                return true;
            }
            // The old offer stands until the new one comes, because this may only be a change of the route.
            LayerInput::Contact(peer) if self.wanted.as_ref().is_some_and(|wanted| !wanted.is_empty()) => {
                self.sources.entry(*peer).or_insert(Source::NEW).stage = Stage::Due;
            }
            LayerInput::Lost(peer) => {
                self.sources.remove(peer);
            }
            _ => {}
        }
        self.rpc.handle_input(input)
    }

    /// Returns true if no peer may have wanted messages, no request is under way, and no peer waits for a page.
    pub fn is_idle(&self) -> bool {
        self.sources.is_empty() && self.rpc.is_idle() && self.server.is_idle()
    }

    /// Takes the answers, asks what is due, and answers the others. Returns true if there is anything for the driver.
    pub fn poll(&mut self, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Now) -> bool {
        while let Some(ended) = self.rpc.poll(now.instant) {
            self.handle_answer(&ended, chat, group, outbox, now);
        }
        self.review_sources(now.instant);
        self.ask(chat, group, outbox, now.instant);
        if !self.server.is_idle() {
            let is_growing = !self.holders(group).is_empty();
            let on_disk = self.wanted.as_ref().map(Wanted::gaps);
            self.server.poll(Holdings { on_disk, is_growing, chat, group }, outbox);
        }
        !outbox.is_empty()
    }

    /// Returns the earliest time at which a request, a pause or the wait for a peer's first answer ends.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let mut earliest = self.rpc.poll_timeout();
        for source in self.sources.values() {
            earliest = earliest.earliest(source.awaited_until);
            if let Stage::Paused { until } = source.stage {
                earliest = earliest.earliest(Some(until));
            }
        }
        earliest
    }

    /// Returns the indexes that the disk lacks, and that the member expects to get from the others.
    pub(crate) fn expected(&self, group: &Group) -> Gaps {
        let mut expected = Gaps::default();
        let Some(wanted) = self.fillable(group) else { return expected };
        for source in self.sources.values() {
            let offered = if source.awaited_until.is_some() { wanted.clone() } else { source.offered(&wanted) };
            for range in offered.ranges() {
                expected.insert(range.clone());
            }
        }
        expected.insert(self.storing.clone().unwrap_or_default());
        expected
    }

    /// Returns the peers that have offered some of those.
    pub(crate) fn holders(&self, group: &Group) -> Vec<PeerId> {
        let Some(wanted) = self.fillable(group) else { return Vec::new() };
        self.sources.iter().filter(|(_, source)| !source.offered(&wanted).is_empty()).map(|(peer, _)| *peer).collect()
    }

    /// Returns the wanted indexes, unless the disk could not take them, so that nobody waits for them in vain.
    fn fillable(&self, group: &Group) -> Option<Gaps> {
        let wanted = self.wanted.as_ref()?;
        if wanted.room() != Room::Exhausted && is_sound(group) { Some(wanted.indexes()) } else { None }
    }

    fn handle_answer(&mut self, ended: &Ended<Request>, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Now) {
        let (Some(wanted), Some(source)) = (&mut self.wanted, self.sources.get_mut(&ended.peer)) else { return };
        // A new contact has ended this request, and another is due already.
        if source.stage == Stage::Due {
            return;
        }
        source.awaited_until = None;
        let request = &ended.purpose;
        // After a merge, the same indexes may mean other messages.
        if group.history().log().history_id() != Some(request.history) {
            *source = Source::NEW;
            return;
        }
        source.offer = ended.answer::<Offer>().filter(|offer| offer.gaps.ranges().len() <= MAX_OFFERED_GAPS);
        let Some(offer) = &mut source.offer else { return source.back_off(now.instant) };
        source.stage = Stage::Offering;
        let Some(asked_for) = &request.wanted else { return };
        match offer.page.take() {
            Some(mut page) if page.answers(asked_for) && holdback::has_facts_with(ended.peer, chat, group) => {
                source.pause = FIRST_PAUSE;
                wanted.take(&mut page, now.wall);
                // This member may know of retractions that have not reached the sender.
                page.withhold_retracted(chat);
                if !page.indexes().is_empty() {
                    self.storing = Some(page.indexes());
                    outbox.push_back(Output::Disk(ChatDiskAction::StoreArchive(Box::new(page))));
                }
            }
            _ => source.back_off(now.instant),
        }
    }

    /// Runs the timers, and forgets the peers that have nothing more to give.
    fn review_sources(&mut self, now: Instant) {
        let Some(wanted) = self.wanted.as_ref().filter(|wanted| !wanted.is_empty()) else {
            return self.sources.clear();
        };
        let wanted = wanted.indexes();
        self.sources.retain(|_, source| {
            source.awaited_until.take_if(|until| *until <= now);
            match (source.stage, &source.offer) {
                (Stage::Paused { until }, _) if until <= now => source.stage = Stage::Due,
                (Stage::Offering, Some(offer)) if offer.within(&wanted).is_empty() => {
                    // A peer that is behind, or of another history, may get the messages from somebody who then leaves.
                    let may_get_more = offer.is_growing || offer.last < wanted.last();
                    if !may_get_more {
                        return false;
                    }
                    source.back_off(now);
                }
                _ => {}
            }
            true
        });
    }

    /// Asks for the offers that are due, and for the next page.
    fn ask(&mut self, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Instant) {
        let Some(history) = group.history().log().history_id() else { return };
        let deadline = now + ANSWER_TIMEOUT;
        for (peer, source) in &mut self.sources {
            if source.stage == Stage::Due && group.peer_view().is_admitted(*peer) {
                let is_first_request = source.offer.is_none() && source.pause == FIRST_PAUSE;
                if is_first_request {
                    source.awaited_until = Some(now + OFFER_TIMEOUT);
                }
                source.stage = Stage::AskedForOffer;
                let request = Request { history, wanted: None };
                self.rpc.ask(*peer, &request.clone(), request, deadline, outbox);
            }
        }
        if let Some((peer, indexes)) = self.next_page(chat, group)
            && let Some(source) = self.sources.get_mut(&peer)
        {
            source.stage = Stage::AskedForPage;
            let request = Request { history, wanted: Some(indexes) };
            self.rpc.ask(peer, &request.clone(), request, deadline, outbox);
        }
    }

    /// Returns the newest wanted indexes that a peer offers, if it is time for another page.
    fn next_page(&self, chat: &Chat, group: &Group) -> Option<(PeerId, Range<u64>)> {
        // One page at a time leaves the links and the disk to the live chat.
        let is_busy = self.storing.is_some() || self.sources.values().any(|source| source.stage == Stage::AskedForPage);
        if is_busy || self.wanted.as_ref()?.room() != Room::Free {
            return None;
        }
        let wanted = self.fillable(group)?;
        let mut offers = Vec::new();
        for (peer, source) in &self.sources {
            if source.stage == Stage::Offering && holdback::has_facts_with(*peer, chat, group) {
                offers.extend(source.offered(&wanted).ranges().last().map(|newest| (*peer, newest.clone())));
            }
        }
        offers.into_iter().max_by_key(|(_, indexes)| indexes.end)
    }
}

/// Returns true if this member's copy of the history can be trusted, and any disk that it has works.
fn is_sound(group: &Group) -> bool {
    group.disk_trouble().is_none() && group.damage().is_none() && !group.has_diverged()
}
