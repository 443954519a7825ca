//! Keeps unconfirmed writes from crossing into another history when the pool sends or receives them.
//!
//! The *pool* spreads the entries, or *lines*, that are not confirmed yet. Suppose that host a is cut off with the line
//! `put x 1` in its pool. Meanwhile b and c *take over*: they begin a new *history*, a branch of the replicated log,
//! without a, and there set x to 2. When a returns, its chat should still be confirmed, but its `put` would overwrite
//! the newer value.
//!
//! So in a group with *fixed voters*, which is one founded with `--voters`, every line but chat counts as a *write*,
//! and passes only between members of the same history. It cannot simply be left out, because an author's lines are
//! numbered without gaps, and the later ones would wait for it. Another history gets a *placeholder* instead: the
//! line's number without its body, for which the leader there logs a *skip*, an entry that passes over that number.
//! `docs/decisions/036-placeholders.md` has the alternatives.
//!
//! | the peer is | a new batch with writes | a batch with writes that it asks for |
//! | --- | --- | --- |
//! | in the same history | is sent | is sent |
//! | in another history | is not sent | is sent with placeholders |
//! | in an unknown history, or its log contradicts ours | is not sent | is not sent, nor is one with placeholders |
//!
//! Releases up to 0.1.3 know no placeholders. They get *offers* instead, which ask their leader to skip those numbers.

use std::collections::BTreeSet;
use std::time::Instant;

use history::{Batch, History, Message as PoolMessage, Offer, Sharing, To, Transmit, WriteFilter, is_withheld};
use overlay::PeerId;

use crate::envelope::Envelope;
use crate::group::outbox::Outbox;
use crate::message::Message;

/// Sends a message of the pool. `partners` are the members in reach.
pub(super) fn send(
    transmit: Transmit<PeerId>,
    partners: &BTreeSet<PeerId>,
    knows_placeholders: impl Fn(PeerId) -> bool,
    history: &History<PeerId>,
    outbox: &mut Outbox,
) {
    // A member that is catching up may have asked to be left out of broadcasts, which would compete for its link.
    let listeners = || partners.iter().copied().filter(|peer| history.is_listening(*peer)).collect();
    match (transmit.to, transmit.message) {
        (To::All, PoolMessage::Lines(lines)) => broadcast(lines, listeners(), history, outbox),
        (To::All, message) => outbox.multicast(listeners(), Message::Pool(message)),
        (To::One(peer), PoolMessage::Lines(requested)) => {
            for lines in shareable(requested, peer, history) {
                if knows_placeholders(peer) {
                    outbox.send(peer, Message::Pool(PoolMessage::Lines(lines)));
                } else {
                    send_to_older(lines, peer, outbox);
                }
            }
        }
        (To::One(peer), message) => outbox.send(peer, Message::Pool(message)),
    }
}

/// Takes lines from a peer whose release knows no placeholders, and therefore sends its writes to everybody.
///
/// The history would merely drop writes from another history. As placeholders they make the leader log a skip, and
/// after that the peer cannot bring them along when it joins this history.
pub(super) fn receive_from_older(lines: Batch, peer: PeerId, history: &mut History<PeerId>, now: Instant) {
    if history.withholding().sharing(peer, history.log()) != Sharing::Placeholders {
        return history.handle_pool_message(peer, PoolMessage::Lines(lines), now);
    }
    for lines in history.withholding().filter().withhold(&lines) {
        history.handle_pool_message(peer, PoolMessage::Lines(lines), now);
    }
}

/// Sends new lines to those of the `peers` that may have them. The others will notice the gap, and ask.
fn broadcast(lines: Batch, mut peers: Vec<PeerId>, history: &History<PeerId>, outbox: &mut Outbox) {
    // The *withholding* knows which lines are writes, and what each peer may get of them.
    let withholding = history.withholding();
    if withholding.filter().has_writes(&lines) {
        peers.retain(|peer| withholding.sharing(*peer, history.log()) == Sharing::Writes);
    }
    outbox.multicast(peers, Message::Pool(PoolMessage::Lines(lines)));
}

/// Returns what a peer may get of the lines that it has asked for.
fn shareable(lines: Batch, peer: PeerId, history: &History<PeerId>) -> Vec<Batch> {
    let filter = history.withholding().filter();
    let WriteFilter(is_chat) = filter;
    match history.withholding().sharing(peer, history.log()) {
        Sharing::Writes => vec![lines],
        Sharing::Placeholders => filter.withhold(&lines),
        Sharing::Nothing if lines.bodies().all(is_chat) => vec![lines],
        // The peer may turn out to be in this history, where a placeholder could get a valid write skipped.
        Sharing::Nothing => Vec::new(),
    }
}

/// Sends lines to a peer whose release knows no placeholders. Only a leader acts on the offers. That is enough, because
/// the other members learn of the skip from its log.
fn send_to_older(lines: Batch, peer: PeerId, outbox: &mut Outbox) {
    if !lines.bodies().any(is_withheld) {
        return outbox.send(peer, Message::Pool(PoolMessage::Lines(lines)));
    }
    let lines: Vec<_> = lines.lines().collect();
    let offers = Offer::gather(&lines, |say| !is_withheld(&say.body));
    outbox.send(peer, Message::Envelope(Envelope::Offers(offers)));
}
