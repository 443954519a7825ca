//! Reachability over links of one's own or of others (pure).
//!
//! Every election assumes that all members agree on who can reach whom. Real networks differ: A sees B, B sees C, but A
//! does not see C. Then a bully election never ends, or elects two leaders. Other systems change the election. This
//! module repairs the assumption: *reachability is an equivalence*.
//!
//! Every peer sends all others its links: its [`LinkState`], with a version. A link counts as an *edge* only if
//! **both** its ends report it. A peer is *reachable* if a path of edges leads to it. Neighbours relay frames between
//! peers without a link, along the shortest path. In a healthy mesh every path has one edge, and needs no search.
//!
//! A peer announces lost links at once, and gathers new ones for a moment. In a large mesh, the news of lost links goes
//! through a [collector]. States travel as changes, and whole after a gap. A peer passes X's state on to N only if N
//! has no link to X or to the sender: these two inform N themselves. Each ping carries a hash of the sender's table, so
//! peers find any loss and compare their tables.
//!
//! The idea is that of link-state routing (RFC 2328), with the two-way check of its section 16.1.
//!
//! Inputs come through `handle_*`. After each one, the caller drains [`Overlay::poll_transmit`] and
//! [`Overlay::poll_event`]. [`Overlay::poll_timeout`] says when [`Overlay::handle_timeout`] is due.

mod collector;
mod detours;
mod differences;
mod exchange;
mod gathering;
mod message;
mod paths;
mod route;
mod table;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use fixedbitset::FixedBitSet;
use tracing::debug;

use self::collector::Reports;
use self::detours::Detours;
use self::differences::{COMPARE_AFTER, Differences};
use self::gathering::Gathering;
pub use self::message::{Change, LinkState, Message, Relay, Version};
use self::paths::Paths;
pub use self::route::{Route, Verdict};
use self::table::{ME, Table};
use crate::event::{Event, Farewell, Unreachable};
use crate::peer::{Incarnation, PeerId, PeerInfo};
use crate::scale::stretch;

/// The time for which the state of an unreachable peer is kept. A split that heals sooner needs no new state.
const FORGET_AFTER: Duration = Duration::from_secs(60);

/// The most links that a frame may cross: more than any path has. Only a loop, while tables differ, is longer.
const MAX_HOPS: u8 = 255;

/// One peer's view of all links.
#[derive(Clone, Debug)]
pub struct Overlay {
    me: PeerId,
    incarnation: Incarnation,
    table: Table,
    paths: Paths,
    /// True if the paths may have changed.
    dirty: bool,
    /// The own version announced last; `touched` holds the peers whose links to this one changed since.
    announced: u64,
    touched: BTreeSet<PeerId>,
    gathering: Gathering,
    reports: Reports,
    /// The peers whose states are to be passed on with the next announcement, each with the neighbours that sent the
    /// state.
    untold: BTreeMap<PeerId, BTreeSet<PeerId>>,
    /// Neighbours that were out of reach until their link came up, and still need the states of the others.
    met: BTreeSet<PeerId>,
    /// Neighbours that were out of reach until they greeted. Their first change announces them to the others.
    unannounced: BTreeSet<PeerId>,
    /// The run of each peer to which this peer has a link.
    linked: BTreeMap<PeerId, Incarnation>,
    /// The reason why this peer's link to another ended.
    ended: BTreeMap<PeerId, Unreachable>,
    detours: Detours,
    /// The time since which a peer with a known state has been out of reach.
    lost: BTreeMap<PeerId, Instant>,
    differences: Differences,
    hash: Option<u64>,
    /// The peers that the group has removed. This peer believes nothing about their links.
    barred: BTreeSet<PeerId>,
    leaving: bool,
    transmits: VecDeque<(Vec<PeerId>, Message)>,
    events: VecDeque<Event>,
}

impl Overlay {
    /// Creates the view of a peer that has no links yet.
    pub fn new(me: PeerInfo) -> Self {
        Self {
            me: me.id,
            incarnation: me.incarnation,
            table: Table::new(me),
            paths: Paths::default(),
            dirty: false,
            announced: 0,
            touched: BTreeSet::new(),
            gathering: Gathering::default(),
            reports: Reports::default(),
            untold: BTreeMap::new(),
            met: BTreeSet::new(),
            unannounced: BTreeSet::new(),
            linked: BTreeMap::new(),
            ended: BTreeMap::new(),
            detours: Detours::default(),
            lost: BTreeMap::new(),
            differences: Differences::default(),
            hash: None,
            barred: BTreeSet::new(),
            leaving: false,
            transmits: VecDeque::new(),
            events: VecDeque::new(),
        }
    }

    /// Records a new link. Greets the other end at once, and announces the link to everybody else soon.
    pub fn handle_link_up(&mut self, peer: &PeerInfo, now: Instant) {
        let is_welcome = !self.leaving && !self.barred.contains(&peer.id);
        let Some(number) = self.table.place(peer.id).filter(|number| *number != ME && is_welcome) else { return };
        match self.table.known(number).map(|known| known.info.incarnation) {
            Some(known) if known < peer.incarnation => {
                self.announce_run(peer);
                self.restarted(number);
            }
            // That run has ended already, as far as this peer knows.
            Some(known) if known > peer.incarnation => return self.handle_outdated_link(peer, known),
            _ => {}
        }
        if !self.paths.reaches(number) {
            self.met.insert(peer.id);
        }
        self.ended.remove(&peer.id);
        self.linked.insert(peer.id, peer.incarnation);
        self.relink(number, true);
        self.gather(now);
        if let Some(own) = self.table.state(ME) {
            self.send(&[peer.id], Message::Greeting(LinkState { version: self.announced, ..own }));
        }
        self.settle(now);
    }

    /// Handles a new link to a run that a `later` one has replaced. The link does not count, and its other end is told why.
    pub fn handle_outdated_link(&mut self, peer: &PeerInfo, later: Incarnation) {
        debug!(peer = %peer.id, ?later, "a later run of it is known");
        let later = PeerInfo { incarnation: later, ..peer.clone() };
        let first = LinkState { peer: later, version: 0, neighbours: Vec::new(), farewell: None };
        self.send(&[peer.id], Message::States(vec![first]));
    }

    /// Records that a link has ended, and announces it to everybody.
    pub fn handle_link_down(&mut self, peer: PeerId, reason: Unreachable, now: Instant) {
        let Some(number) = self.table.number(peer).filter(|number| self.table.lists(ME, *number)) else { return };
        self.ended.insert(peer, reason);
        self.differences.end(peer);
        self.linked.remove(&peer);
        self.met.remove(&peer);
        self.unannounced.remove(&peer);
        if self.table.known(number).is_none() {
            // It never greeted, so no path led to it, and nothing else would forget it.
            self.lost.insert(peer, now);
        }
        self.relink(number, false);
        if self.uses_collector(ME) {
            self.report(now);
        } else {
            self.announce();
            if self.untold.is_empty() {
                self.gathering.cancel_announcement();
            }
        }
        self.settle(now);
        if self.is_reachable(peer) {
            // The other end may have reported the end of the link first. What went over the link since is lost too.
            self.detours.begin(peer, self.table.len(), now);
        }
    }

    /// Replaces the peers that the group has removed. No path leads to them or through them, whatever others report.
    pub fn set_barred(&mut self, barred: BTreeSet<PeerId>, now: Instant) {
        for peer in &barred {
            let Some(number) = self.table.number(*peer) else { continue };
            self.ended.insert(*peer, Unreachable::Barred);
            self.table.unknow(number);
        }
        self.barred = barred;
        self.changed();
        self.settle(now);
    }

    /// Handles the goodbye of a neighbour, with the version of its last state. The end of its link follows.
    pub fn handle_farewell(&mut self, from: PeerId, farewell: Farewell, version: u64, now: Instant) {
        let Some(number) = self.neighbour(from) else { return };
        let run = self.linked.get(&from).copied();
        let Some(known) = self.table.known(number).filter(|known| Some(known.info.incarnation) == run) else { return };
        let last = LinkState {
            peer: known.info.clone(),
            version: version.max(known.version.saturating_add(1)),
            neighbours: Vec::new(),
            farewell: Some(farewell),
        };
        self.handle_states(number, vec![last], now);
        self.settle(now);
    }

    /// Handles a neighbour's message about links.
    pub fn handle_message(&mut self, from: PeerId, message: Message, now: Instant) {
        let Some(number) = self.neighbour(from) else { return };
        if !message.is_sound() {
            debug!(peer = %from, "it tells of more than there can be");
            return;
        }
        match message {
            Message::Greeting(state) => self.handle_greeting(number, &state, now),
            Message::States(states) => self.handle_states(number, states, now),
            Message::Changes(changes) => self.handle_changes(number, changes, now),
            Message::Versions(versions) => self.handle_versions(from, &versions),
            Message::Pull(peers) => self.handle_pull(from, &peers),
        }
        self.settle(now);
    }

    /// Handles the hash of a neighbour's table, which its ping carries.
    pub fn handle_hash(&mut self, from: PeerId, hash: u64, now: Instant) {
        if self.neighbour(from).is_none() || hash == self.table_hash() {
            return self.differences.end(from);
        }
        // While a large mesh forms, tables differ by design, because news is held back.
        let wait = if self.gathering.is_busy(now) { stretch(COMPARE_AFTER, self.known()) } else { COMPARE_AFTER };
        if self.differences.note(from, wait, now) {
            debug!(peer = %from, "its table differs from this one");
            let mut versions: Vec<_> = self.versions().collect();
            versions.sort_unstable();
            self.send(&[from], Message::Versions(versions));
        }
    }

    /// Does all that is due. An early call changes nothing.
    pub fn handle_timeout(&mut self, now: Instant) {
        self.handle_overdue_reports(now);
        if self.gathering.take_announcement(now) {
            self.announce();
        }
        if self.gathering.take_forwarding(now) {
            self.pass_on();
        }
        if self.gathering.take_introduction(now) {
            self.introduce();
        }
        while let Some(peer) = self.detours.pop_due(now) {
            self.events.push_back(Event::Path { peer, direct: false });
        }
        let overdue = |since: &Instant| now.saturating_duration_since(*since) >= FORGET_AFTER;
        if self.lost.values().any(overdue) {
            let forgotten: Vec<_> = self.lost.iter().filter(|(_, since)| overdue(since)).map(|(id, _)| *id).collect();
            self.forget(&forgotten);
        }
    }

    /// Returns the time at which something is due next.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let forget = self.lost.values().min().map(|since| *since + FORGET_AFTER);
        self.gathered_at().into_iter().chain(forget).min()
    }

    /// Returns the time to announce links or a new path: the part of [`Overlay::poll_timeout`] that is soon.
    pub fn gathered_at(&self) -> Option<Instant> {
        self.gathering.due().into_iter().chain(self.reports.due()).chain(self.detours.due()).min()
    }

    /// Returns the next message to send, and the neighbours that it is for.
    pub fn poll_transmit(&mut self) -> Option<(Vec<PeerId>, Message)> {
        self.transmits.pop_front()
    }

    /// Returns the next event.
    pub fn poll_event(&mut self) -> Option<Event> {
        self.events.pop_front()
    }

    /// Stops all announcements. Returns the version of this peer's last state, for the goodbyes.
    pub fn leave(&mut self) -> u64 {
        self.leaving = true;
        self.gathering = Gathering::default();
        self.reports = Reports::default();
        self.transmits.clear();
        self.own_version().saturating_add(1)
    }

    /// Returns the route to a peer, or `None` if it is out of reach.
    pub fn route(&self, to: PeerId) -> Option<Route> {
        let number = self.table.number(to)?;
        let step = self.paths.first_step(number)?;
        if step == number {
            return Some(Route::Direct);
        }
        let relay = Relay { from: self.me, incarnation: self.incarnation, to, hops: MAX_HOPS };
        Some(Route::Through(self.table.id(step), relay))
    }

    /// Decides what to do with a relayed frame.
    pub fn judge(&self, relay: Relay) -> Verdict {
        if self.barred.contains(&relay.from) {
            return Verdict::Drop;
        }
        if relay.to == self.me {
            let sender = self.table.number(relay.from).filter(|number| self.paths.reaches(*number));
            let known = sender.and_then(|number| self.table.known(number));
            return match known {
                Some(known) if known.info.incarnation == relay.incarnation => Verdict::Deliver(relay.from),
                _ => Verdict::Drop,
            };
        }
        let step = self.table.number(relay.to).and_then(|number| self.paths.first_step(number));
        match step {
            Some(step) if relay.hops > 1 => {
                Verdict::Forward(self.table.id(step), Relay { hops: relay.hops - 1, ..relay })
            }
            _ => Verdict::Drop,
        }
    }

    /// Returns true if a peer is reachable.
    pub fn is_reachable(&self, peer: PeerId) -> bool {
        self.table.number(peer).is_some_and(|number| self.paths.reaches(number))
    }

    /// Returns true if the links of a peer are known, whether it is reachable or not.
    pub fn knows(&self, peer: PeerId) -> bool {
        self.table.number(peer).is_some_and(|number| self.table.known(number).is_some())
    }

    /// Returns all reachable peers.
    pub fn reachable(&self) -> impl Iterator<Item = &PeerInfo> {
        self.paths.reached().ones().filter_map(|number| Some(&self.table.known(number)?.info))
    }

    /// Returns the edges of this peer and of each reachable peer.
    pub fn edges(&self) -> BTreeMap<PeerId, BTreeSet<PeerId>> {
        let all = std::iter::once(ME).chain(self.paths.reached().ones());
        all.map(|number| (self.table.id(number), self.table.neighbours(number))).collect()
    }

    /// Returns the number of peers in the table, including those that are only named.
    pub fn known(&self) -> usize {
        self.table.len()
    }

    /// Returns the number of other peers in the mesh, as far as this peer knows: all in the table but those that it
    /// lost.
    pub fn others(&self) -> usize {
        self.table.len().saturating_sub(self.lost.len() + 1)
    }

    /// Returns a hash of the states of this peer and all reachable ones. All of them get the same, once nothing is on
    /// its way. It sums the FNV-1a hashes (64 bits) of each state's id, incarnation and version, big endian.
    pub fn table_hash(&mut self) -> u64 {
        if let Some(hash) = self.hash {
            return hash;
        }
        let hash = self.versions().map(Version::hash).fold(0, u64::wrapping_add);
        self.hash = Some(hash);
        hash
    }

    fn own_version(&self) -> u64 {
        self.table.known(ME).map_or(0, |known| known.version)
    }

    fn versions(&self) -> impl Iterator<Item = Version> {
        std::iter::once(ME).chain(self.paths.reached().ones()).filter_map(|number| self.table.version(number))
    }

    /// Returns the number of a peer that has a link to this one.
    fn neighbour(&self, peer: PeerId) -> Option<usize> {
        self.table.number(peer).filter(|number| self.table.lists(ME, *number))
    }

    /// Schedules the announcement of news.
    fn gather(&mut self, now: Instant) {
        self.gathering.add_news(self.table.len(), !self.met.is_empty(), now);
    }

    /// Records that a link of this peer came or went.
    fn relink(&mut self, number: usize, up: bool) {
        self.table.list(ME, number, up);
        if let Some(known) = self.table.known_mut(ME) {
            // A false state may have the last version. The others forget it a while after this peer is out of reach.
            known.version = known.version.wrapping_add(1);
        }
        self.touched.insert(self.table.id(number));
        self.changed();
    }

    fn changed(&mut self) {
        self.dirty = true;
        self.hash = None;
    }

    /// Handles the new run of a peer, even if nobody saw the end of the old one.
    fn restarted(&mut self, number: usize) {
        if self.paths.reaches(number) {
            self.paths.forget(number);
            let peer = self.table.id(number);
            self.detours.end(peer);
            self.events.push_back(Event::Unreachable { peer, reason: Unreachable::Restarted });
        }
        self.table.unknow(number);
        self.changed();
    }

    /// Searches the paths anew if they may have changed, and emits an event for each difference.
    fn settle(&mut self, now: Instant) {
        if !std::mem::take(&mut self.dirty) {
            return;
        }
        let paths = Paths::find(&self.table, &self.presumed_dead());
        let before = std::mem::replace(&mut self.paths, paths);
        if !before.reached().is_subset(self.paths.reached()) {
            // The reports have shown that a peer is gone. The others wait for the same news, maybe to elect a leader.
            self.share_reports();
        }
        for number in before.reached().difference(self.paths.reached()) {
            let peer = self.table.id(number);
            let reason = self.why_lost(number);
            self.lost.insert(peer, now);
            self.detours.end(peer);
            self.events.push_back(Event::Unreachable { peer, reason });
        }
        for number in self.paths.reached().difference(before.reached()) {
            let peer = self.table.id(number);
            self.lost.remove(&peer);
            let direct = self.paths.is_direct(number);
            let known = self.table.known(number);
            self.events.extend(known.map(|known| Event::Reachable { peer: known.info.clone(), direct }));
        }
        for number in self.paths.reached().intersection(before.reached()) {
            let peer = self.table.id(number);
            match (before.is_direct(number), self.paths.is_direct(number)) {
                (true, false) => self.detours.begin(peer, self.table.len(), now),
                (false, true) => {
                    let lost = self.detours.end(peer).then_some(false);
                    self.events.extend(lost.into_iter().chain([true]).map(|direct| Event::Path { peer, direct }));
                }
                _ => {}
            }
        }
    }

    /// Returns the lost peers that have not reported the end of a link, as a live peer would, although its other end has.
    /// New links are announced late, so the news of one can arrive after the peer at its end has died.
    fn presumed_dead(&self) -> FixedBitSet {
        let lost = self.lost.keys().filter_map(|peer| self.table.number(*peer));
        lost.filter(|number| self.table.is_outdated(*number)).collect()
    }

    fn why_lost(&self, number: usize) -> Unreachable {
        match self.table.known(number).and_then(|known| known.farewell) {
            Some(Farewell::Left) => Unreachable::Left,
            None => self.ended.get(&self.table.id(number)).copied().unwrap_or(Unreachable::CutOff),
        }
    }

    fn forget(&mut self, peers: &[PeerId]) {
        let numbers: FixedBitSet = peers.iter().filter_map(|peer| self.table.number(*peer)).collect();
        if let Some(table) = self.table.without(&numbers) {
            self.table = table;
            // The same peers are reached over the same edges, under other numbers.
            self.paths = Paths::find(&self.table, &self.presumed_dead());
        }
        for peer in peers {
            self.lost.remove(peer);
            self.ended.remove(peer);
        }
    }
}
