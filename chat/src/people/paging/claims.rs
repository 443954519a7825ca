//! Decides which of several pagers sends a page, without a leader or a quorum.
//!
//! Several members may be able to ring Ana's phone. All these pagers know the same calls for a page, but the phone
//! should ring once. So every second, each pager announces its *claims*: the calls that it means to page, and those for
//! which its command is running. It leaves a call to any pager that is running it, and to any with a lower id that
//! means to.
//!
//! For example, pagers 1 and 2 both claim a call for Ana, so only 1 runs its command. If 1 dies, its claims expire
//! after five seconds, and 2 pages her. If 1's command fails, 1 *yields*: it withdraws its claims, and lets all others
//! go first. So nobody waits for a pager that is silent, has failed, or lacks the message.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use overlay::PeerId;
use serde::{Deserialize, Serialize};

use super::calls::Calls;
use super::open_call::OpenCall;
use crate::call::CallId;

/// How long a pager's claims hold after its last announcement.
const SILENCE: Duration = Duration::from_secs(5);

/// What one pager announces. The layout is part of the protocol.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Claims {
    /// The open calls that it means to page.
    pending: BTreeSet<CallId>,
    /// The calls for which its command is running.
    running: BTreeSet<CallId>,
}

/// The latest claims of each other pager.
#[derive(Clone, Debug, Default)]
pub(super) struct PeerClaims {
    by_peer: BTreeMap<PeerId, Announcement>,
}

#[derive(Clone, Debug)]
struct Announcement {
    heard_at: Instant,
    claims: Claims,
}

impl Claims {
    /// Claims all open calls, except those that this pager has yielded.
    pub(super) fn new(calls: &Calls, running: BTreeSet<CallId>) -> Self {
        let pending = calls.select(|open| !open.is_yielded).into_iter().collect();
        Self { pending, running }
    }
}

impl PeerClaims {
    /// Replaces a pager's earlier claims.
    pub(super) fn handle_claims(&mut self, from: PeerId, claims: Claims, now: Instant) {
        self.by_peer.insert(from, Announcement { heard_at: now, claims });
    }

    /// Drops the claims of the pagers that have stopped announcing them.
    pub(super) fn forget_silent(&mut self, now: Instant) {
        self.by_peer.retain(|_, announcement| now < announcement.heard_at + SILENCE);
    }

    /// Returns true if this pager, whose id is `me`, may page a call, because no other pager goes first with it.
    pub(super) fn may_send(&self, me: PeerId, open: &OpenCall) -> bool {
        let id = &open.call.id;
        for (peer, Announcement { claims, .. }) in &self.by_peer {
            let outranks_me = *peer < me || open.is_yielded;
            if claims.running.contains(id) || (outranks_me && claims.pending.contains(id)) {
                return false;
            }
        }
        true
    }

    /// Returns true if this pager may send one page for all the alerts that wait for one person.
    ///
    /// After a bundle, every pager pauses that person's alerts. So two pagers must not share out its calls: the first
    /// pager that claims any of them sends them all.
    pub(super) fn may_send_bundle(&self, me: PeerId, bundle: &[&OpenCall]) -> bool {
        for (peer, Announcement { claims, .. }) in &self.by_peer {
            for open in bundle {
                let id = &open.call.id;
                if claims.running.contains(id) || (*peer < me && claims.pending.contains(id)) {
                    return false;
                }
            }
        }
        // This pager is first by id. It still stands back if it has yielded every call, and others claim them all.
        bundle.iter().any(|open| self.may_send(me, open))
    }
}
