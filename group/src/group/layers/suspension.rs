//! Keeps a fixed voter from working while another voter refuses it as removed.
//!
//! Suppose that a group was founded with `--voters 3` on hosts a, b and c, and that a and b lose power. The operator
//! takes over at c, which begins a new branch of the log, or history, without their votes, and removes them from the
//! group. When a and b boot, they are still a quorum of the old history, and would run the job beside c. A link to c
//! would tell them of the takeover, but c refuses their connections, and they believe that they are removed only after
//! ten seconds. So the first refusal *suspends* them: they lead nothing, and report that they have no quorum.
//!
//! For the same reason, a member that has just started gives the other voters a moment to answer before it leads. It
//! need not wait for a voter whose host says that nothing listens on the port, because no member runs there.
//!
//! A removal may also be a mistake, or be known only to a host that was cut off right afterwards. That must not stop a
//! healthy group. So a suspended member still votes, and a refusal lapses unless it is repeated.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use history::Log;
use overlay::{Address, PeerId};
use tracing::{info, warn};

use crate::group::context::Context;
use crate::group::members::Members;

/// Whether this member is suspended, and whose answer it has had since its start.
#[derive(Clone, Debug)]
pub(crate) struct Suspension {
    /// The end of the wait for the other voters after this member's start.
    answers_due: Instant,
    /// The peers that have been reachable during that wait, or were found not to be running.
    answered: BTreeSet<PeerId>,
    /// The addresses that other members had before this start, without those that have refused a connection since.
    addresses: Vec<(PeerId, Address)>,
    /// The voter whose refusal suspends this member.
    refused_by: Option<PeerId>,
}

impl Suspension {
    pub(super) fn new(timeout: Duration, now: Instant) -> Self {
        Self { answers_due: now + timeout, answered: BTreeSet::new(), addresses: Vec::new(), refused_by: None }
    }

    /// Takes the addresses that the other members had before this start.
    pub(crate) fn remember(&mut self, addresses: Vec<(PeerId, Address)>) {
        self.addresses = addresses;
    }

    /// Notes that a host says that nothing listens at an address. Returns true if that ends the wait for some member.
    ///
    /// Silence and other errors prove nothing: a voter that has removed this member may be just about to say so.
    pub(crate) fn handle_nobody_at(&mut self, address: &Address, now: Instant) -> bool {
        if self.answers_due <= now {
            return false;
        }
        let absent: Vec<_> = self.addresses.extract_if(.., |(_, known)| known == address).collect();
        let mut is_news = false;
        for (peer, _) in absent {
            // A member may be known under several addresses, and is absent only if it is at none of them.
            let may_be_elsewhere = self.addresses.iter().any(|(other, _)| *other == peer);
            if !may_be_elsewhere {
                is_news |= self.answered.insert(peer);
            }
        }
        is_news
    }

    /// Returns the voter whose refusal suspends this member, if there is one.
    pub(crate) fn refused_by(&self) -> Option<PeerId> {
        self.refused_by
    }

    /// Notes that a peer has accepted a link, which is its answer.
    pub(super) fn handle_reachable(&mut self, peer: PeerId, now: Instant) {
        if now < self.answers_due {
            self.answered.insert(peer);
        }
    }

    /// Returns true while this member has just started, and another fixed voter may be about to refuse it.
    pub(super) fn awaits_answers(&self, members: &Members, cx: &Context) -> bool {
        let log = cx.timeline.history().log();
        if self.answers_due <= cx.now.instant || log.fixed_voters().is_none() {
            return false;
        }
        log.voters().into_iter().any(|voter| counts(voter, members, log) && !self.answered.contains(&voter))
    }

    /// Suspends this member, or ends its suspension, if the refusals have changed.
    pub(super) fn review(&mut self, members: &Members, cx: &mut Context) {
        let now = cx.now.instant;
        let log = cx.timeline.history().log();
        if log.fixed_voters().is_none() {
            return;
        }
        let refused_by = members.refusing(now).find(|peer| counts(*peer, members, log));
        if refused_by == self.refused_by {
            return;
        }
        match refused_by {
            Some(voter) => {
                warn!("{} has removed this member, which therefore does no work", members.peers().name_of(voter))
            }
            None => info!("no voter refuses this member any longer"),
        }
        self.refused_by = refused_by;
        cx.timeline.history_mut().suspend(refused_by.is_some(), now);
    }
}

/// Returns true if a refusal by this peer would count: it is another voter, and this member has not removed it.
/// Otherwise two sides that have removed each other would both stop.
fn counts(peer: PeerId, members: &Members, log: &Log<PeerId>) -> bool {
    peer != log.me() && log.voters().contains(&peer) && !members.known_register().is_barred(peer)
}
