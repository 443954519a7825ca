//! Chooses a record's *standby*: the member that keeps a second copy of a guest's private messages and read marks.
//!
//! A record should outlive one disk, yet private text should reach few members. So every member that holds a copy
//! chooses one other, and prefers the guest's *home*, which is the member that serves them. For example, Ana's home A
//! chooses B, and B then chooses A. If A is lost for good, B chooses C, and there are two copies again.
//!
//! Only a member that serves a web page and has a working disk can be chosen. Guests can move to such a member, so it
//! may see their records anyway.

use chat::Chat;
use group::Group;
use overlay::PeerId;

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

/// Keeps or replaces the `current` standby. Returns `None` if no reachable peer can be one.
pub(super) fn choose(
    current: Option<PeerId>,
    home: PeerId,
    has_copy: impl Fn(&PeerId) -> bool,
    cx: &Context<'_>,
) -> Option<PeerId> {
    let fixed_voters = FixedVoters::of(cx.group);
    let reachable = candidates(cx.chat, cx.group).filter(|peer| cx.peers.contains(peer));
    reachable.max_by_key(|&peer| Preference {
        is_home: peer == home,
        adds_voter: !fixed_voters.include_me() && fixed_voters.include(peer),
        is_current: Some(peer) == current,
        has_copy: has_copy(&peer),
    })
}

/// Returns true if a peer could be chosen.
pub(super) fn is_eligible(peer: PeerId, cx: &Context<'_>) -> bool {
    cx.peers.contains(&peer) && candidates(cx.chat, cx.group).any(|candidate| candidate == peer)
}

/// Returns the *keepers*: the members that can hold records. This member may be among them.
pub(crate) fn keepers(chat: &Chat, group: &Group) -> Vec<PeerId> {
    candidates(chat, group).collect()
}

/// Returns the members to which guests can move, and whose disks work.
fn candidates<'a>(chat: &'a Chat, group: &'a Group) -> impl Iterator<Item = PeerId> + 'a {
    let urls = chat.pages();
    // A web page on loopback serves only the person who runs that member, unless the whole group is on one machine.
    let is_one_machine =
        urls.values().all(|url| is_loopback(url)) && group.roster().all(|member| member.address.is_local());
    let open_to_guests = urls.iter().filter(move |(_, url)| is_one_machine || !is_loopback(url));
    open_to_guests.map(|(peer, _)| *peer).filter(|peer| group.has_working_disk(*peer))
}

fn is_loopback(url: &str) -> bool {
    ["://localhost:", "://localhost/", "://127.", "://[::1]"].iter().any(|host| url.contains(host))
}
