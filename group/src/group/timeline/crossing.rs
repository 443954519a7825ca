//! Keeps unconfirmed writes from crossing into another history when the pool sends or receives them.
//!
//! The pool spreads the records that authors have sent, until the log confirms them. Suppose that host a is cut off
//! with the record `put x 1` in its pool. Meanwhile b and c take over without a, which begins a new branch of the
//! replicated log, or history, and there set x to 2. When a returns, its chat should still be confirmed, but its `put`
//! would overwrite the newer value.
//!
//! So in a group whose voters were fixed with `--voters`, every record but chat counts as a *write*, and passes only
//! between members of the same history. It cannot simply be left out, because an author's records are numbered without
//! gaps, and the later ones would wait for it. Another history gets a *placeholder* instead: the record's number
//! without its body, for which the leader there logs a *skip*, an entry that passes over that number.
//! `docs/decisions/036-placeholders.md` has the alternatives.
//!
//! | the peer is | a new batch with writes | a batch with writes that it asks for |
//! | --- | --- | --- |
//! | in the same history | is sent | is sent |
//! | in another history | is not sent | is sent with placeholders |
//! | in an unknown history, or its log contradicts ours | is not sent | is not sent, nor is one with placeholders |

use std::collections::BTreeSet;

use history::{Batch, History, Message as PoolMessage, Sharing, To, Transmit, WriteFilter};
use overlay::PeerId;

use crate::group::outbox::Outbox;
use crate::message::Message;

/// Sends a message of the pool. `partners` are the members in reach.
pub(super) fn send(
    transmit: Transmit<PeerId>,
    partners: &BTreeSet<PeerId>,
    history: &History<PeerId>,
    outbox: &mut Outbox,
) {
    // A member that is catching up may have asked to be left out of broadcasts, which would compete for its link.
    let listeners = || partners.iter().copied().filter(|peer| history.is_listening(*peer)).collect();
    match (transmit.to, transmit.message) {
        (To::All, PoolMessage::Records(lines)) => broadcast(lines, listeners(), history, outbox),
        (To::All, message) => outbox.multicast(listeners(), Message::Pool(message)),
        (To::One(peer), PoolMessage::Records(requested)) => {
            for lines in shareable(requested, peer, history) {
                outbox.send(peer, Message::Pool(PoolMessage::Records(lines)));
            }
        }
        (To::One(peer), message) => outbox.send(peer, Message::Pool(message)),
    }
}

/// Sends new records to those of the `peers` that may have them. The others will notice the gap, and ask.
fn broadcast(lines: Batch, mut peers: Vec<PeerId>, history: &History<PeerId>, outbox: &mut Outbox) {
    // The *withholding* knows which records are writes, and what each peer may get of them.
    let withholding = history.withholding();
    if withholding.filter().has_writes(&lines) {
        peers.retain(|peer| withholding.sharing(*peer, history.log()) == Sharing::Writes);
    }
    outbox.multicast(peers, Message::Pool(PoolMessage::Records(lines)));
}

/// Returns what a peer may get of the records that it has asked for.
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
