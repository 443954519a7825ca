//! The choice of a record's *standby*: the member that keeps a second copy while it has unread messages.
//!
//! Every holder chooses one, and prefers the home. So the home and its standby choose each other, and whichever of them
//! survives the other finds a replacement.

use std::time::{Duration, Instant};

use overlay::PeerId;

use crate::people::context::Context;

/// The time that a guest with a device has for reading a message, so that a live conversation causes no copying.
const READING_TIME: Duration = Duration::from_secs(3);

#[derive(Clone, Debug, Default)]
pub(super) struct Standby {
    peer: Option<PeerId>,
    unread_since: Option<Instant>,
}

impl Standby {
    pub(super) fn peer(&self) -> Option<PeerId> {
        self.peer
    }

    /// Keeps or replaces the standby of a record with unread messages. Returns true if it should try again soon.
    pub(super) fn choose(
        &mut self,
        home: PeerId,
        has_device: bool,
        has_copy: impl Fn(&PeerId) -> bool,
        cx: &Context<'_>,
    ) -> bool {
        let unread_since = *self.unread_since.get_or_insert(cx.now.instant);
        if !has_device || unread_since + READING_TIME <= cx.now.instant {
            let others = candidates(cx).filter(|peer| cx.peers.contains(peer));
            self.peer = others.max_by_key(|peer| (*peer == home, Some(*peer) == self.peer, has_copy(peer)));
        }
        // A new host announces its page before its disk has the history.
        self.peer.is_none() && cx.chat.pages().keys().any(|peer| cx.peers.contains(peer))
    }
}

/// Returns the members with working disks to which guests can move, and which may therefore see their records anyway.
/// A page on loopback is its owner's own, unless all pages are.
pub(super) fn candidates<'a>(cx: &'a Context<'_>) -> impl Iterator<Item = PeerId> + 'a {
    let pages = cx.chat.pages();
    let are_all_local = pages.values().all(|url| is_local(url));
    let shared = pages.iter().filter(move |(_, url)| are_all_local || !is_local(url));
    shared.map(|(peer, _)| *peer).filter(|peer| cx.group.has_working_disk(*peer))
}

fn is_local(url: &str) -> bool {
    ["://localhost:", "://localhost/", "://127.", "://[::1]"].iter().any(|host| url.contains(host))
}
