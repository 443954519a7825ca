//! The form in which the pool's lines travel, given the history and the version of the other member.
//!
//! | the peer is | writes go as | placeholders go as |
//! | --- | --- | --- |
//! | in the same history | they are | they are |
//! | in another history | placeholders, and only when it pulls them | they are |
//! | in an unknown history, or has diverged | nothing | nothing |
//!
//! Releases up to 0.1.3 know no placeholders, and get offers to skip those numbers instead.

use std::collections::BTreeSet;
use std::time::Instant;

use history::{Batch, History, Message as PoolMessage, Offer, Sharing, To, Transmit, is_withheld};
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
    let listeners = || partners.iter().copied().filter(|peer| history.is_listening(*peer)).collect();
    match (transmit.to, transmit.message) {
        (To::All, PoolMessage::Lines(lines)) => broadcast(lines, listeners(), history, outbox),
        (To::All, message) => outbox.multicast(listeners(), Message::Pool(message)),
        (To::One(peer), PoolMessage::Lines(lines)) => {
            for lines in answer(lines, peer, history) {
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

/// Sends new lines to those of the `peers` that may have them.
fn broadcast(lines: Batch, mut peers: Vec<PeerId>, history: &History<PeerId>, outbox: &mut Outbox) {
    let withholding = history.withholding();
    if withholding.filter().has_writes(&lines) {
        peers.retain(|peer| withholding.sharing(*peer, history.log()) == Sharing::Writes);
    }
    outbox.multicast(peers, Message::Pool(PoolMessage::Lines(lines)));
}

/// Returns the batches with which to answer a peer that asks for these lines.
fn answer(lines: Batch, peer: PeerId, history: &History<PeerId>) -> Vec<Batch> {
    let filter = history.withholding().filter();
    match history.withholding().sharing(peer, history.log()) {
        Sharing::Placeholders => filter.withhold(&lines),
        Sharing::Nothing if !lines.bodies().all(filter.0) => Vec::new(),
        Sharing::Writes | Sharing::Nothing => vec![lines],
    }
}

/// Sends lines to a peer that knows no placeholders. Only a leader acts on the offers, and the others follow its log.
fn send_to_older(lines: Batch, peer: PeerId, outbox: &mut Outbox) {
    if !lines.bodies().any(is_withheld) {
        return outbox.send(peer, Message::Pool(PoolMessage::Lines(lines)));
    }
    let lines: Vec<_> = lines.lines().collect();
    let offers = Offer::gather(&lines, |say| !is_withheld(&say.body));
    outbox.send(peer, Message::Envelope(Envelope::Offers(offers)));
}

/// Takes lines from a peer that withholds nothing by itself.
///
/// Once the log has skipped the writes of its history, that peer can no longer bring them along when it switches.
pub(super) fn receive_from_older(lines: Batch, peer: PeerId, history: &mut History<PeerId>, now: Instant) {
    if history.withholding().sharing(peer, history.log()) != Sharing::Placeholders {
        return history.handle_pool_message(peer, PoolMessage::Lines(lines), now);
    }
    for lines in history.withholding().filter().withhold(&lines) {
        history.handle_pool_message(peer, PoolMessage::Lines(lines), now);
    }
}
