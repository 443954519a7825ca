//! The course of a dial: its look-up, its connections, and what follows from the outcome.
//!
//! Suppose that this peer wants a link to `db.example:8000`. When the dial is due, it asks its caller to resolve the
//! name, and then to connect to all the resulting addresses at once. When all connections have an outcome, the target
//! either has a link, or pauses before the next dial. This module does no I/O itself.
//!
//! A failed dial is evidence too. If another peer answers at a member's address, that member's process has ended, which
//! a mere silence would never show.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use rand::RngExt;
use tracing::trace;

use super::backoff::Absence;
use super::book::Target;
use super::outcome::Outcome;
use super::{Action, Connection, DialId, Peering};
use crate::event::Event;
use crate::peer::{Address, PeerId};
use crate::refusal::{DialError, DialFailure, Refusal};

/// The most socket addresses of one name that are dialled, so that no name makes a group search a whole network.
pub(super) const MAX_SOCKET_ADDRESSES: usize = 8;

impl Peering {
    /// Handles the socket addresses behind an address, or the reason why there are none.
    pub fn handle_resolved(&mut self, address: &Address, found: Result<Vec<SocketAddr>, String>, now: Instant) {
        let found = found.and_then(|found| if found.is_empty() { Err("no address".into()) } else { Ok(found) });
        for target in self.dials.resolved(address) {
            match &found {
                // A seed may be the only way into a group. Nobody should delay it.
                Ok(found) if matches!(target, Target::Seed(_)) => self.connect(target, address, found, now),
                Ok(found) => {
                    let is_missed = self.book.is_missed(&target);
                    self.dials.queue(target, address.clone(), found.clone(), is_missed);
                }
                Err(error) => {
                    let error = DialError::Resolve(error.clone());
                    self.report(&target, address, &error);
                    if let Target::Probe(peer, _) = target {
                        self.note_dial(
                            peer,
                            address,
                            &Outcome { reached: Err(error.clone()), answered: None },
                            true,
                            now,
                        );
                    }
                    self.pause(target, &error, now);
                }
            }
        }
        self.connect_next(now);
    }

    /// Handles the outcome of one connection: the peer at its other end, or the reason why it did not become a link.
    /// `is_reachable` tells if a peer is reachable, over a link or through others.
    pub fn handle_dialled(
        &mut self,
        dial: DialId,
        mut reached: Result<PeerId, DialFailure>,
        is_reachable: impl Fn(PeerId) -> bool,
        now: Instant,
    ) {
        match reached {
            Err((DialError::Refused(Refusal::Outdated), _)) => self.handle_copy(),
            // The outcome of the whole dial would not show this if the name also leads to other machines.
            Err((DialError::Refused(Refusal::Oneself), _)) => {
                if let Some(Target::Seed(seed)) = self.dials.target_of(dial) {
                    self.book.note_own_seed(seed.clone());
                }
            }
            // The two sides of a partition may have removed each other. A removed peer's word must stop nobody.
            Err((DialError::Barred { .. }, Some(by))) if self.refusal(by) == Some(Refusal::Barred) => {
                reached = Err((DialError::Connect("it was removed".into()), Some(by)));
            }
            Err((DialError::Barred { ban }, by)) => self.events.push_back(Event::Barred { by, ban }),
            _ => {}
        }
        let Some((target, address, outcome)) = self.dials.note(dial, reached) else { return };
        if let Err(error) = &outcome.reached {
            self.report(&target, &address, error);
        }
        if let Some(peer) = target.expected().or(outcome.answered) {
            self.note_dial(peer, &address, &outcome, is_reachable(peer), now);
        }
        match (&target, outcome.answered) {
            (Target::Member(peer), _) => self.judge_member(*peer, &address, &outcome, is_reachable(*peer)),
            // A member in reach would only announce that address again.
            (Target::Alternate(peer, _), Some(_)) if !is_reachable(*peer) => {
                self.judge_member(*peer, &address, &outcome, false)
            }
            (Target::Seed(_), Some(answered)) => self.book.note_found(&address, answered),
            _ => {}
        }
        match outcome.reached {
            Ok(_) if self.wanted(&target).is_none() || matches!(target, Target::Probe(..)) => self.dials.end(&target),
            // During the pause, a connection that the other end dialled may become the link.
            Ok(_) => self.dials.pause(target, Absence::Sought, self.random.random(), now),
            Err(error) => self.pause(target, &error, now),
        }
        self.connect_next(now);
    }

    /// Begins all dials that are due. An early call changes nothing.
    pub fn handle_timeout(&mut self, now: Instant) {
        for address in self.dials.take_unresolved(now) {
            self.events.push_back(Event::SeedFailed { address, error: DialError::Unresolved });
        }
        if let Some((peer, failures)) = self.probes.as_mut().and_then(|probes| probes.take_due(now)) {
            let turn = failures % self.book.addresses(peer).count().max(1);
            let address = self.book.addresses(peer).nth(turn).cloned();
            address.into_iter().for_each(|address| self.pursue(Target::Probe(peer, address), now));
        }
        while let Some(target) = self.dials.take_due(now) {
            let Some(address) = self.wanted(&target).cloned() else {
                self.dials.end(&target);
                continue;
            };
            if self.dials.look_up(target, &address, now + self.timeout) {
                self.actions.push_back(Action::Resolve(address));
            }
        }
    }

    /// Connects to the next targets, as long as there is room. Others may have dialled this peer while they waited.
    fn connect_next(&mut self, now: Instant) {
        while let Some((target, address, found)) = self.dials.take_next() {
            if self.wanted(&target).is_some() {
                self.connect(target, &address, &found, now);
            } else {
                self.dials.end(&target);
            }
        }
    }

    fn connect(&mut self, target: Target, address: &Address, found: &[SocketAddr], now: Instant) {
        let expected = target.expected();
        let measured = expected.map_or(Duration::ZERO, |peer| self.book.adaptive_timeout(peer));
        let deadline = now + measured.max(self.timeout * self.dials.timeouts(&target));
        let found = &found[..found.len().min(MAX_SOCKET_ADDRESSES)];
        let dial = self.dials.connect(target, address.clone(), found.len());
        let connections = found.iter().map(|to| Connection { dial, to: *to, expected, deadline });
        self.actions.extend(connections.map(Action::Connect));
    }

    /// Reports the failed dial of a seed or of a remembered member.
    fn report(&mut self, target: &Target, address: &Address, error: &DialError) {
        if target.expected().is_none_or(|peer| self.book.is_remembered(peer)) {
            if *error == DialError::Refused(Refusal::Oneself) {
                self.book.remove_seed(address);
            }
            self.events.push_back(Event::SeedFailed { address: address.clone(), error: error.clone() });
        }
    }

    /// Notes whether a member can be dialled at an address.
    fn note_dial(&mut self, peer: PeerId, address: &Address, outcome: &Outcome, is_reachable: bool, now: Instant) {
        if outcome.reached == Ok(peer) || outcome.answered == Some(peer) {
            self.book.note_answer(peer, address);
            self.probes.iter_mut().for_each(|probes| probes.note_answer(peer, now));
        } else if let Some(probes) = &mut self.probes
            && is_reachable
            && !outcome.lacked_descriptor()
        {
            probes.note_failure(peer, self.book.addresses(peer).count(), now);
        }
    }

    /// Pauses before the next dial of a target.
    fn pause(&mut self, target: Target, error: &DialError, now: Instant) {
        trace!(?target, %error, "dial failed");
        let absence = match (&target, error) {
            (Target::Seed(_), _) => Absence::Sought,
            (Target::Probe(..), _) => return self.dials.end(&target),
            _ if self.book.is_missed(&target) => Absence::Missed,
            (_, DialError::NobodyThere) => Absence::Gone,
            _ => Absence::Silent,
        };
        self.dials.pause(target, absence, self.random.random(), now);
    }

    /// Finds out if a member's process is gone: another peer answers at its address, or nobody does after the member
    /// ended its connection.
    fn judge_member(&mut self, peer: PeerId, address: &Address, outcome: &Outcome, is_reachable: bool) {
        let is_gone = match outcome {
            Outcome { answered: Some(answered), .. } if *answered != peer => {
                self.book.vacate(peer, address, is_reachable) && !is_reachable
            }
            // While others still reach the member, the question waits for the next dial.
            Outcome { reached: Err(DialError::NobodyThere), .. } => !is_reachable && self.book.take_ended(peer),
            _ => false,
        };
        if is_gone {
            self.report_gone(peer);
        }
    }
}
