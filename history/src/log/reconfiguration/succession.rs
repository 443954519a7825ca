//! The change of a voter's id.

use crate::Ballot;
use crate::log::durable::{Durable, Op};
use crate::log::effects::Effects;
use crate::log::entries::Entries;
use crate::log::entry::{Config, Entry, Peer};
use crate::log::merge::promises::has_failed_takeover;
use crate::log::piece::Piece;
use crate::log::quorum::QuorumRule;
use crate::log::replica::Replica;

/// Returns the changes by which a member with the id `from` hands its vote over to its new id `to`.
///
/// The member must never use the old id again. What it promised stays on its disk and binds the new id too. If the old
/// id can decide alone who votes, its last act is to decide that the new one does, alone. Other voters may join later.
/// Otherwise there are no changes, and the old id counts as a dead voter.
pub fn hand_over<P: Peer>(durable: &Durable<P>, from: P, to: P) -> Vec<Op<P>> {
    let replica = Replica::new(from, durable.clone(), &mut Effects::new());
    let acceptor = replica.acceptor();
    let len = replica.len();
    let live = replica.live_in(len, &Entries::default());
    let is_quorum = |config: &Config<P>| config.is_quorum(QuorumRule::TieBroken, |voter| voter == from);
    // Entries that this member gave up may be decided, and then only others know them.
    let knows_all = acceptor.is_aligned() && (acceptor.accepted().is_some() || acceptor.abandoned().is_none());
    let may_lead = knows_all && !has_failed_takeover(&replica) && !live.is_empty() && live.iter().all(is_quorum);
    let Some(history) = replica.history().filter(|_| may_lead) else {
        return Vec::new();
    };
    let regime = acceptor.seen().map_or(history, |seen| seen.regime.max(history));
    let ballot = Ballot::above(acceptor.seen(), regime, from);
    let last = Entry::Config(Config { voters: vec![to], tie_breaker: to, fork: None });
    let append = Op::Append { after: len, entries: Entries::from_iter([Piece::from(last)]) };
    // Invariant 6: the same changes decide this configuration and all earlier ones, so none is left undecided.
    vec![Op::Promised(ballot), Op::Accepted(Some(ballot)), append, Op::Decided(len + 1)]
}
