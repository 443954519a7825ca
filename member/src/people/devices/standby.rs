//! The choice of a record's *standby*: the member that keeps a second copy of it.
//!
//! Every holder chooses one, and prefers the home. So the home and its standby choose each other, and whichever of them
//! survives the other finds a replacement. A holder that is not a fixed voter next prefers one that is.

use chat::Chat;
use group::Group;
use overlay::PeerId;

use crate::people::context::Context;
use crate::seats::Seats;

/// Keeps or replaces a standby. Version 0.1.3 would delete a message after a week, so it is the last choice.
pub(super) fn choose(
    present: Option<PeerId>,
    home: PeerId,
    has_copy: impl Fn(&PeerId) -> bool,
    cx: &Context<'_>,
) -> Option<PeerId> {
    let seats = Seats::of(cx.group);
    let others = candidates(cx.chat, cx.group).filter(|peer| cx.peers.contains(peer));
    others.max_by_key(|peer| {
        let adds_voter = !seats.include_me() && seats.include(*peer);
        (!cx.group.predates_lasting_records(*peer), *peer == home, adds_voter, Some(*peer) == present, has_copy(peer))
    })
}

/// Returns true if a peer could be chosen.
pub(super) fn is_eligible(peer: PeerId, cx: &Context<'_>) -> bool {
    cx.peers.contains(&peer) && candidates(cx.chat, cx.group).any(|candidate| candidate == peer)
}

/// Returns the candidates that keep messages for their whole lifetime. This member may be among them.
pub(crate) fn keepers(chat: &Chat, group: &Group) -> Vec<PeerId> {
    candidates(chat, group).filter(|peer| *peer == group.me().id || !group.predates_lasting_records(*peer)).collect()
}

/// Returns the members with working disks to which guests can move, and which may therefore see their records anyway.
/// A page on loopback is its owner's own, unless the whole group is on loopback.
fn candidates<'a>(chat: &'a Chat, group: &'a Group) -> impl Iterator<Item = PeerId> + 'a {
    let pages = chat.pages();
    let are_all_local = pages.values().all(|url| is_local(url)) && group.roster().all(|it| it.address.is_local());
    let shared = pages.iter().filter(move |(_, url)| are_all_local || !is_local(url));
    shared.map(|(peer, _)| *peer).filter(|peer| group.has_working_disk(*peer))
}

fn is_local(url: &str) -> bool {
    ["://localhost:", "://localhost/", "://127.", "://[::1]"].iter().any(|host| url.contains(host))
}
