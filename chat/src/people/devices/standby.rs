//! Chooses a record's *standby*: the member that keeps a second copy of a person's private messages and read marks.
//!
//! A record should outlive one disk, yet private text should reach few members. So every member that holds a copy
//! chooses one other, and prefers the home, where the person's messages arrive. For example, Ana's home A chooses B,
//! and B then chooses A. If A is lost for good, B chooses C, and there are two copies again.
//!
//! Only a *keeper* can be chosen: one of the group's servers, provided that its disk works. A server is a fixed voter,
//! a spare, a headless member that is no observer, or a member whose web page guests can move to. So a colleague's
//! laptop gets nobody else's messages.

use group::Group;
use overlay::PeerId;

use crate::chat::Chat;
use crate::fixed_voters::FixedVoters;
use crate::people::context::Context;

/// How good a standby a peer would be. The fields are compared in order, and true is better.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Preference {
    is_home: bool,
    /// True if the peer is one of the fixed voters, and this member is not.
    adds_voter: bool,
    /// A needless change would send the whole record to yet another member.
    is_current: bool,
    has_copy: bool,
}

/// Keeps or replaces the `current` standby, from among the `keepers` that can hold the record. Returns `None` if none
/// of them is a reachable peer.
pub(super) fn choose(
    current: Option<PeerId>,
    home: PeerId,
    keepers: Vec<PeerId>,
    has_copy: impl Fn(&PeerId) -> bool,
    cx: &Context<'_>,
) -> Option<PeerId> {
    let fixed_voters = FixedVoters::of(cx.group);
    let reachable = keepers.into_iter().filter(|peer| cx.peers.contains(peer));
    reachable.max_by_key(|&peer| Preference {
        is_home: peer == home,
        adds_voter: !fixed_voters.include_me() && fixed_voters.include(peer),
        is_current: Some(peer) == current,
        has_copy: has_copy(&peer),
    })
}

/// Returns true if a peer could be chosen.
pub(super) fn is_eligible(peer: PeerId, cx: &Context<'_>) -> bool {
    cx.peers.contains(&peer) && keepers(cx.chat, cx.group).contains(&peer)
}

/// Returns true if some peer may soon become a keeper. A member that has just joined announces its role and its web
/// page before its disk has the history.
pub(super) fn is_expected(cx: &Context<'_>) -> bool {
    cx.peers.iter().any(|peer| has_servers_role(*peer, cx.group) || cx.chat.pages().contains_key(peer))
}

/// Returns the keepers in reach. This member may be among them.
pub(crate) fn keepers(chat: &Chat, group: &Group) -> Vec<PeerId> {
    let urls = chat.pages();
    // A web page on loopback serves only the person who runs that member, unless the whole group is on one machine.
    let is_one_machine =
        urls.values().all(|url| is_loopback(url)) && group.roster().all(|member| member.address.is_local());
    let mut keepers = Vec::new();
    for peer in group.reachable().chain([group.me().id]) {
        let serves_guests = urls.get(&peer).is_some_and(|url| is_one_machine || !is_loopback(url));
        if (serves_guests || has_servers_role(peer, group)) && group.has_working_disk(peer) {
            keepers.push(peer);
        }
    }
    // Every member should break a tie between keepers in the same way.
    keepers.sort();
    keepers
}

/// Returns true if this member or a reachable one is a server whether or not it has a web page, provided that it has a
/// disk.
fn has_servers_role(peer: PeerId, group: &Group) -> bool {
    // Only its hello tells an observer from a spare.
    let is_role_known = peer == group.me().id || group.has_hello_of(peer);
    // With fixed voters, every member that has a disk and is no observer is a voter or a spare.
    is_role_known && !group.is_observer(peer) && (group.initial_config().is_some() || group.is_headless(peer))
}

fn is_loopback(url: &str) -> bool {
    ["://localhost:", "://localhost/", "://127.", "://[::1]"].iter().any(|host| url.contains(host))
}
