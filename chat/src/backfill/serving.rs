//! Answers the members that have gaps, from the disk or else from memory.
//!
//! A host that returns after a month still has the texts that were retracted meanwhile, and does not know it yet. So it
//! gives out no page until it has the facts of its leader and of the member that asks.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use group::Group;
use group::rpc::Requester;
use history::{Entry, Gaps, Index, Log};
use overlay::PeerId;

use super::message::{MAX_OFFERED_GAPS, Offer, Request};
use crate::archive::{ArchivePage, PageDraft};
use crate::chat::Chat;
use crate::holdback;
use crate::output::{ChatDiskAction, Outbox, Output};

/// What this member has to give.
#[derive(Clone, Copy)]
pub(super) struct Holdings<'a> {
    /// The gaps of its disk, if it has one.
    pub(super) on_disk: Option<&'a Gaps>,
    pub(super) is_growing: bool,
    pub(super) chat: &'a Chat,
    pub(super) group: &'a Group,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Server {
    /// The latest request of each peer, until the next poll.
    asked: BTreeMap<PeerId, (Requester, Request)>,
    /// The requests for which the disk is reading a page.
    reading: BTreeMap<PeerId, (Requester, Request)>,
    /// The results of those reads.
    read: VecDeque<(PeerId, Option<ArchivePage>)>,
}

impl Server {
    pub(super) fn handle_request(&mut self, from: PeerId, content: &[u8]) {
        if let Some(request) = Requester::read(from, content) {
            self.asked.insert(from, request);
        }
    }

    pub(super) fn handle_read(&mut self, peer: PeerId, page: Option<ArchivePage>) {
        self.read.push_back((peer, page));
    }

    pub(super) fn is_idle(&self) -> bool {
        self.asked.is_empty() && self.read.is_empty()
    }

    /// Answers the requests so far, or has the disk read their pages.
    pub(super) fn poll(&mut self, holdings: Holdings<'_>, outbox: &mut Outbox) {
        while let Some((peer, page)) = self.read.pop_front() {
            if let Some((requester, request)) = self.reading.remove(&peer) {
                holdings.answer(requester, &request, page, outbox);
            }
        }
        while let Some((peer, (requester, request))) = self.asked.pop_first() {
            // One read for each peer bounds the disk's work. A peer that gets no page asks again.
            let wanted = if self.reading.contains_key(&peer) { None } else { holdings.servable(peer, &request) };
            match wanted {
                Some(wanted) if holdings.on_disk.is_some() => {
                    self.reading.insert(peer, (requester, request));
                    outbox.push_back(Output::Disk(ChatDiskAction::ReadArchive(peer, wanted)));
                }
                Some(wanted) => holdings.answer(requester, &request, holdings.page_from_memory(wanted), outbox),
                None => holdings.answer(requester, &request, None, outbox),
            }
        }
    }
}

impl Holdings<'_> {
    fn answer(self, requester: Requester, request: &Request, mut page: Option<ArchivePage>, outbox: &mut Outbox) {
        // A merge or a new contact may have come while the disk was reading.
        if self.servable(requester.peer, request).is_none() {
            page = None;
        }
        if let Some(page) = &mut page {
            page.withhold_retracted(self.chat);
        }
        let offer = Offer { last: self.last_for(request), gaps: self.gaps(), is_growing: self.is_growing, page };
        requester.answer(&offer, outbox);
    }

    /// Returns the indexes that a request wants, if the member may give them out now.
    fn servable(self, peer: PeerId, request: &Request) -> Option<Range<u64>> {
        let wanted = request.wanted.clone()?;
        let is_decided = wanted.end <= self.last_for(request) + 1;
        if is_decided && holdback::has_facts_with(peer, self.chat, self.group) { Some(wanted) } else { None }
    }

    /// Returns the last index that this member can vouch for in the history of a request.
    fn last_for(self, request: &Request) -> u64 {
        let is_same_history = self.log().history_id() == Some(request.history);
        if is_same_history && super::is_sound(self.group) { self.log().decided() } else { 0 }
    }

    fn gaps(self) -> Gaps {
        let mut gaps = self.on_disk.cloned().unwrap_or_else(|| Gaps::through(self.log().first_in_memory() - 1));
        if let Some(oldest_named) = gaps.ranges().iter().nth_back(MAX_OFFERED_GAPS - 1) {
            gaps.insert_through(oldest_named.start);
        }
        gaps
    }

    fn page_from_memory(self, wanted: Range<u64>) -> Option<ArchivePage> {
        let mut draft = PageDraft::begin(wanted, &self.gaps())?;
        for index in draft.indexes().rev().filter_map(Index::new) {
            if let Entry::Record(record) = &*self.log().get(index)?
                && !draft.add(index, record)
            {
                break;
            }
        }
        Some(draft.finish_among(self.log().records().flat_map(|(_, batch)| batch.ids().zip(batch.bodies()))))
    }

    fn log(&self) -> &Log<PeerId> {
        self.group.history().log()
    }
}
