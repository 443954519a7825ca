//! The choice of a record's *standby*: the member that keeps a second copy while it has unread messages.
//!
//! Every holder chooses one, and prefers the home. So the home and its standby choose each other, and whichever of them
//! survives the other finds a replacement.

use std::time::{Duration, Instant};

use overlay::PeerId;

use crate::people::context::Context;

/// How long a standby stays once everything is read, so that a conversation does not copy the record for each message.
const LINGER: Duration = Duration::from_secs(60);

#[derive(Clone, Debug, Default)]
pub(super) struct Standby {
    peer: Option<PeerId>,
    idle_since: Option<Instant>,
}

impl Standby {
    pub(super) fn peer(&self) -> Option<PeerId> {
        self.peer
    }

    /// Keeps or replaces the standby of a record with unread messages. Returns true if it should try again soon.
    pub(super) fn choose(&mut self, home: PeerId, has_copy: impl Fn(&PeerId) -> bool, cx: &Context<'_>) -> bool {
        let others = candidates(cx).filter(|peer| cx.peers.contains(peer));
        self.peer = others.max_by_key(|peer| (*peer == home, Some(*peer) == self.peer, has_copy(peer)));
        self.idle_since = None;
        // A new host announces its page before its disk has the history.
        self.peer.is_none() && cx.chat.pages().keys().any(|peer| cx.peers.contains(peer))
    }

    /// Notes that the record has no unread messages.
    pub(super) fn release(&mut self, now: Instant) {
        if *self.idle_since.get_or_insert(now) + LINGER <= now {
            self.peer = None;
        }
    }
}

/// Returns the members with working disks to which guests can move, and which may therefore see their records anyway.
/// A page on loopback is its owner's own, unless the whole group is on loopback.
pub(super) fn candidates<'a>(cx: &'a Context<'_>) -> impl Iterator<Item = PeerId> + 'a {
    let pages = cx.chat.pages();
    let are_all_local = pages.values().all(|url| is_local(url)) && cx.group.roster().all(|it| it.address.is_local());
    let shared = pages.iter().filter(move |(_, url)| are_all_local || !is_local(url));
    shared.map(|(peer, _)| *peer).filter(|peer| cx.group.has_working_disk(*peer))
}

fn is_local(url: &str) -> bool {
    ["://localhost:", "://localhost/", "://127.", "://[::1]"].iter().any(|host| url.contains(host))
}
