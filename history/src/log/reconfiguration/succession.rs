//! Moves a member's vote to its new id.
//!
//! A member's id is derived from its key, but the oldest data directories have random ids. Such a member gets a new id
//! when it is upgraded, while its log still names the old one as a voter. If Ana's member is the only voter, its group
//! would wait for the old id for ever.
//!
//! So before it starts, the member plays a whole round of Paxos on its own disk, in which the old id decides that the
//! new one votes. That is safe only if the old id is a quorum all by itself. See decision 11 in `docs/decisions`.

use crate::Ballot;
use crate::log::durable::{Durable, Op};
use crate::log::effects::Effects;
use crate::log::entries::Entries;
use crate::log::entry::{Config, Entry, Peer};
use crate::log::merge::promises::has_failed_takeover;
use crate::log::piece::Piece;
use crate::log::quorum::QuorumRule;
use crate::log::replica::Replica;

/// Returns the changes to its stored log by which a member with the id `from` hands its vote over to its new id `to`.
///
/// The caller stores these changes in one transaction with the new id, and must never use the old id again. What the
/// member promised stays on its disk and binds the new id too. If the old id can decide alone who votes, its last act
/// is to decide that the new one does, alone. Other voters may join later. Otherwise there are no changes, and the old
/// id counts as a dead voter.
pub fn hand_over<P: Peer>(durable: &Durable<P>, from: P, to: P) -> Vec<Op<P>> {
    let replica = Replica::new(from, durable.clone(), &mut Effects::new());
    let acceptor = replica.acceptor();
    let len = replica.len();

    // A leader needs a quorum of the voters in force, and of each set of voters proposed since. Half of the voters
    // suffice if they include the tie-breaker, so the old id can be a quorum of two voters as well.
    let live = replica.live_in(len, &Entries::default());
    let is_quorum = |config: &Config<P>| config.is_quorum(QuorumRule::TieBroken, |voter| voter == from);
    let decides_alone = !live.is_empty() && live.iter().all(is_quorum);
    // The member may have learnt decided entries that it never accepted, and set its own log aside. Or it has abandoned
    // its log for another history, and has not accepted a leader's yet. In both cases there may be decided entries that
    // only others know, and the entry below could take the index of one of them.
    let knows_all = acceptor.is_aligned() && (acceptor.accepted().is_some() || acceptor.abandoned().is_none());
    // A takeover has failed if another entry was decided in the place of its own. A log that still has it must not be
    // decided as it stands.
    if !decides_alone || !knows_all || has_failed_takeover(&replica) {
        return Vec::new();
    }
    let Some(history) = replica.history() else { return Vec::new() };

    // A promise must never go back, so the ballot is above all that this member has seen, in any history.
    let history_id = acceptor.seen().map_or(history, |seen| seen.history_id.max(history));
    let ballot = Ballot::above(acceptor.seen(), history_id, from);
    let last = Entry::Config(Config { voters: vec![to], tie_breaker: to, fork: None });
    let append = Op::Append { after: len, entries: Entries::from_iter([Piece::from(last)]) };
    // No configuration may be proposed while another is undecided (invariant 6 in `log/mod.rs`). These changes keep to
    // that, because they decide this one and all earlier ones at once.
    vec![Op::Promised(ballot), Op::Accepted(Some(ballot)), append, Op::Decided(len + 1)]
}
