//! Spreads link states, each peer's list of its neighbours, so that all peers work out the same paths.
//!
//! Plain flooding would have every peer repeat each state to all its neighbours, which in a full mesh is almost all
//! waste. So when host a gains or loses a link, it tells its own neighbours. Host b passes that on to host c only if c
//! has no link to a, or to the peer from which b heard it. In a healthy mesh nobody passes anything on.
//!
//! States travel as changes to a known version. A receiver that lacks that version pulls the whole state. News of new
//! links is gathered for a moment, because many come at once when a peer joins. Whatever is lost is repaired when
//! neighbours compare their tables.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use fixedbitset::FixedBitSet;
use tracing::warn;

use super::Overlay;
use super::message::{Change, LinkState, Message, Version};
use super::table::{Known, ME};
use crate::event::Event;
use crate::peer::{Incarnation, PeerId, PeerInfo};
use crate::scale::FANOUT;

/// The number of ids at which a message of states or changes is long enough: some 64 KiB.
pub(super) const IDS_AT_ONCE: usize = 4096;

/// The room that a state or a change takes beside its neighbours, in ids.
pub(super) const IDS_OF_A_STATE: usize = 8;

/// States to send, grouped by their receivers.
type News = Vec<(FixedBitSet, Vec<LinkState>)>;

fn push(news: &mut News, audience: FixedBitSet, state: LinkState) {
    match news.iter_mut().find(|(to, _)| *to == audience) {
        Some((_, states)) => states.push(state),
        None => news.push((audience, vec![state])),
    }
}

impl Overlay {
    /// Announces the changes in this peer's own links to all neighbours.
    pub(super) fn announce(&mut self) {
        self.announce_to(&self.table.listed(ME).clone());
    }

    /// Announces the changes in this peer's own links to the neighbours that have not been sent them yet.
    pub(super) fn announce_to(&mut self, neighbours: &FixedBitSet) {
        let change = self.own_change();
        self.announced = change.to;
        self.touched.clear();
        self.reports.stop_waiting();
        if !change.links.is_empty() {
            self.send_all(neighbours, Message::Changes(vec![change]));
        }
    }

    /// Returns the changes in this peer's own links since its last announcement.
    pub(super) fn own_change(&self) -> Change {
        let links = self.touched.iter().map(|peer| (*peer, self.neighbour(*peer).is_some())).collect();
        Change { peer: self.me, incarnation: self.incarnation, from: self.announced, to: self.own_version(), links }
    }

    /// Returns true if the peer with this number has so many links that it reports lost ones to a collector.
    pub(super) fn uses_collector(&self, number: usize) -> bool {
        self.table.listed(number).count_ones(..) > FANOUT
    }

    /// Sends all neighbours the empty state with which a peer's new run began. A link names no run, so the news of one
    /// would otherwise bring the former run back for a moment.
    pub(super) fn announce_run(&mut self, peer: &PeerInfo) {
        let first = LinkState { peer: peer.clone(), version: 0, neighbours: Vec::new(), farewell: None };
        self.send_all(&self.table.listed(ME).clone(), Message::States(vec![first]));
    }

    /// Returns the neighbours that need a state of `of` that `from` sent: those with a link to neither of the two.
    pub(super) fn audience(&self, from: usize, of: usize) -> FixedBitSet {
        let mut audience = self.table.listed(ME).clone();
        audience.difference_with(self.table.listed(from));
        audience.difference_with(self.table.listed(of));
        for events in [from, of] {
            if audience.contains(events) {
                audience.remove(events);
            }
        }
        audience
    }

    pub(super) fn handle_greeting(&mut self, from: usize, state: &LinkState, now: Instant) {
        if state.peer.id != self.table.id(from) {
            return;
        }
        let reached = self.paths.reaches(from);
        let incarnation = state.peer.incarnation;
        let version = state.version;
        let same = self.table.known(from).is_some_and(|known| {
            (known.info.incarnation, known.version) == (incarnation, version) && known.farewell.is_none()
        });
        if self.is_news(from, incarnation, version) {
            self.take(from, state, now);
        } else if same {
            self.apply_neighbours(from, &state.neighbours);
        } else {
            return;
        }
        // The change that announces the neighbour to everybody is still to come, and this peer must pass it on. In a
        // large mesh it waits with the other news, or each of the neighbour's new links would announce it again.
        if !reached && self.known() <= FANOUT {
            self.unannounced.insert(state.peer.id);
        }
    }

    pub(super) fn handle_states(&mut self, from: usize, states: Vec<LinkState>, now: Instant) {
        let mut news = News::new();
        for state in states {
            let Some(number) = self.table.place(state.peer.id) else { continue };
            let PeerInfo { id: peer, incarnation, .. } = state.peer;
            let version = Version { peer, incarnation, version: state.version };
            if number == ME {
                self.note_own(state.peer.incarnation, state.version);
            } else if self.is_news(number, state.peer.incarnation, state.version) {
                // A peer that leaves says so itself to all that had an edge to it.
                let before = self.audience(from, number);
                let takes_nothing = self.takes_nothing(number, &state);
                self.take(number, &state, now);
                if takes_nothing {
                    self.tell_later(number, from, now);
                    continue;
                }
                let audience = if state.farewell.is_some() { before } else { self.audience(from, number) };
                push(&mut news, audience, state);
            } else if self.table.version(number) == Some(version)
                && let Some(tellers) = self.untold.get_mut(&state.peer.id)
            {
                tellers.insert(self.table.id(from));
            }
        }
        self.send_news(news);
    }

    /// Keeps the news of new links of `of` for the next announcement. By then most will have a link to that peer, or to
    /// the one that sent the news.
    fn tell_later(&mut self, of: usize, from: usize, now: Instant) {
        self.untold.entry(self.table.id(of)).or_default().insert(self.table.id(from));
        self.gather(now);
    }

    /// Passes on the gathered states of peers with new links.
    pub(super) fn pass_on(&mut self) {
        let mut news = News::new();
        let shares_work = self.untold.len() > FANOUT;
        for (peer, tellers) in std::mem::take(&mut self.untold) {
            let Some((number, state)) = self.table.number(peer).and_then(|of| Some((of, self.table.state(of)?))) else {
                continue;
            };
            // Newly met neighbours get all states that they lack anyway.
            let met: FixedBitSet = self.met.iter().filter_map(|peer| self.table.number(*peer)).collect();
            let mut audience = self.table.listed(ME).clone();
            audience.difference_with(&met);
            for teller in tellers.iter().filter_map(|teller| self.table.number(*teller)) {
                audience.intersect_with(&self.audience(teller, number));
            }
            if shares_work {
                audience = self.own_share(&audience, number);
            }
            push(&mut news, audience, state);
        }
        self.send_news(news);
    }

    /// Sends newly met neighbours the states of the peers that they have no link to. By now these are few.
    pub(super) fn introduce(&mut self) {
        let shares_work = self.met.len() > FANOUT;
        for peer in std::mem::take(&mut self.met) {
            let Some(number) = self.neighbour(peer) else { continue };
            let mut others = self.paths.reached().clone();
            others.difference_with(self.table.listed(number));
            let untold = |other: &usize| *other != number && !self.table.lists(*other, number);
            let is_own_share = |other: &usize| !shares_work || self.is_forwarder(*other, number);
            let states =
                others.ones().filter(untold).filter(is_own_share).filter_map(|other| self.table.state(other)).collect();
            self.send_states(&[peer], states);
        }
    }

    fn own_share(&self, audience: &FixedBitSet, of: usize) -> FixedBitSet {
        audience.ones().filter(|to| self.is_forwarder(of, *to)).collect()
    }

    /// Returns true unless another peer should pass the state of `of` on to the neighbour `to`. Among their common
    /// neighbours, that falls to the one whose id is nearest to the receiver's, which spreads the work evenly. If views
    /// differ and nobody does it, the comparison of tables repairs that.
    fn is_forwarder(&self, of: usize, to: usize) -> bool {
        let distance = |number| self.table.id(number).uuid().as_u128() ^ self.table.id(to).uuid().as_u128();
        self.table.listed(of).intersection(self.table.listed(to)).all(|other| distance(ME) <= distance(other))
    }

    /// Returns true if a new state takes no link away from the known state of its peer.
    fn takes_nothing(&self, number: usize, state: &LinkState) -> bool {
        let same_run = self.table.known(number).is_none_or(|known| known.info.incarnation == state.peer.incarnation);
        let neighbours: BTreeSet<_> = state.neighbours.iter().collect();
        let still = |neighbour: usize| neighbours.contains(&self.table.id(neighbour));
        same_run && state.farewell.is_none() && self.table.listed(number).ones().all(still)
    }

    fn send_news(&mut self, news: News) {
        for (audience, states) in news {
            let to: Vec<_> = audience.ones().map(|number| self.table.id(number)).collect();
            self.send_states(&to, states);
        }
    }

    /// Returns true if a whole state is newer than the known one of its peer. A farewell is the last state of its run,
    /// and nothing about a barred peer is news.
    pub(super) fn is_news(&self, number: usize, incarnation: Incarnation, version: u64) -> bool {
        let is_barred = self.barred.contains(&self.table.id(number));
        !is_barred
            && self.table.known(number).is_none_or(|known| {
                incarnation > known.info.incarnation
                    || incarnation == known.info.incarnation && version > known.version && known.farewell.is_none()
            })
    }

    pub(super) fn take(&mut self, number: usize, state: &LinkState, now: Instant) {
        if self.table.known(number).is_some_and(|known| known.info.incarnation < state.peer.incarnation) {
            self.restarted(number);
        }
        let known = Known { info: state.peer.clone(), version: state.version, farewell: state.farewell };
        self.table.set_known(number, known);
        self.apply_neighbours(number, &state.neighbours);
        if !self.paths.reaches(number) {
            self.lost.entry(state.peer.id).or_insert(now);
        }
    }

    fn apply_neighbours(&mut self, number: usize, neighbours: &[PeerId]) {
        let places = neighbours.iter().filter_map(|neighbour| self.table.place_named(*neighbour));
        let neighbours: FixedBitSet = places.filter(|neighbour| *neighbour != number).collect();
        self.table.list_exactly(number, &neighbours);
        self.changed();
    }

    pub(super) fn handle_changes(&mut self, from: usize, changes: Vec<Change>, now: Instant) {
        let mut pulls = Vec::new();
        let mut echo = None;
        for change in changes {
            let Some(number) = self.table.place(change.peer) else { continue };
            if number == ME {
                self.note_own(change.incarnation, change.to);
                if change.incarnation == self.incarnation {
                    echo = Some(change.to);
                }
                continue;
            }
            let known = self.table.known(number).map(|known| (known.info.incarnation, known.version));
            let applies = known.is_some_and(|(incarnation, version)| {
                incarnation == change.incarnation && (change.from..change.to).contains(&version)
            });
            if !self.is_news(number, change.incarnation, change.to) {
                continue;
            }
            if !applies {
                pulls.push(change.peer);
                continue;
            }
            for (neighbour, up) in &change.links {
                if let Some(neighbour) = self.table.place_named(*neighbour).filter(|neighbour| *neighbour != number) {
                    self.table.list(number, neighbour, *up);
                }
            }
            if let Some(known) = self.table.known_mut(number) {
                known.version = change.to;
            }
            self.changed();
            if change.links.iter().all(|(_, up)| *up) && !self.unannounced.contains(&change.peer) {
                self.tell_later(number, from, now);
                continue;
            }
            if from == number && self.uses_collector(number) && self.collector_of(number) == self.me {
                self.collect(change.clone(), now);
            }
            let mut audience = self.audience(from, number);
            // While a large mesh forms, most would answer each copy by asking for the state that it builds on.
            if self.untold.len() > FANOUT {
                audience = self.own_share(&audience, number);
            }
            let is_first_change = self.unannounced.remove(&change.peer);
            if is_first_change && let Some(state) = self.table.state(number) {
                self.send_news(vec![(audience, vec![state])]);
            } else {
                self.send_all(&audience, Message::Changes(vec![change]));
            }
        }
        // This comes last, because the same message may say that the collector has lost links too.
        if let Some(version) = echo {
            self.handle_echo(from, version);
        }
        if !pulls.is_empty() {
            let from = self.table.id(from);
            self.send(&[from], Message::Pull(pulls));
        }
    }

    pub(super) fn handle_versions(&mut self, from: PeerId, theirs: &[Version]) {
        let known: BTreeMap<PeerId, Version> = theirs.iter().map(|version| (version.peer, *version)).collect();
        let lacking = |mine: &Version| known.get(&mine.peer).is_none_or(|theirs| theirs < mine);
        let lacked: Vec<_> = self.versions().filter(lacking).collect();
        let numbers = lacked.iter().filter_map(|version| self.table.number(version.peer));
        let states: Vec<_> = numbers.filter_map(|number| self.table.state(number)).collect();
        let is_news = |version: &&Version| {
            let number = self.table.number(version.peer);
            version.peer != self.me
                && number.is_none_or(|number| self.is_news(number, version.incarnation, version.version))
        };
        let pulls: Vec<_> = theirs.iter().filter(is_news).map(|version| version.peer).collect();
        self.send_states(&[from], states);
        if !pulls.is_empty() {
            self.send(&[from], Message::Pull(pulls));
        }
    }

    pub(super) fn handle_pull(&mut self, from: PeerId, peers: &[PeerId]) {
        // A peer that is named twice needs only one answer.
        let peers: BTreeSet<_> = peers.iter().filter_map(|peer| self.table.number(*peer)).collect();
        let states = peers.into_iter().filter_map(|number| self.table.state(number)).collect();
        self.send_states(&[from], states);
    }

    /// Checks a report about this peer's own links. A later run is another process. A newer state of this run is false,
    /// and this peer announces one that is newer still.
    pub(super) fn note_own(&mut self, incarnation: Incarnation, version: u64) {
        if self.leaving {
            return;
        }
        if incarnation > self.incarnation {
            warn!(?incarnation, "another process has this member's identity, or had it in a later run");
            self.events.push_back(Event::IdInUse);
        } else if incarnation == self.incarnation && version > self.own_version() {
            warn!(version, "somebody invents links of this member");
            self.outbid(version);
        }
    }

    /// Announces this peer's links as a whole, under a greater version than a false one.
    fn outbid(&mut self, version: u64) {
        if let Some(own) = self.table.known_mut(ME) {
            own.version = version.saturating_add(1);
        }
        self.announced = self.own_version();
        self.touched.clear();
        self.changed();
        let all: Vec<_> = self.table.listed(ME).ones().map(|number| self.table.id(number)).collect();
        self.send_states(&all, self.table.state(ME).into_iter().collect());
    }

    pub(super) fn send(&mut self, to: &[PeerId], message: Message) {
        if !to.is_empty() && !self.leaving {
            self.transmits.push_back((to.to_vec(), message));
        }
    }

    pub(super) fn send_all(&mut self, to: &FixedBitSet, message: Message) {
        let to: Vec<_> = to.ones().map(|number| self.table.id(number)).collect();
        self.send(&to, message);
    }

    /// Sends whole states, in messages of a bounded length.
    pub(super) fn send_states(&mut self, to: &[PeerId], states: Vec<LinkState>) {
        let mut part = Vec::new();
        let mut ids = 0;
        for state in states {
            ids += state.neighbours.len() + IDS_OF_A_STATE;
            part.push(state);
            if ids >= IDS_AT_ONCE {
                ids = 0;
                self.send(to, Message::States(std::mem::take(&mut part)));
            }
        }
        if !part.is_empty() {
            self.send(to, Message::States(part));
        }
    }
}
