//! Competing histories: how they arise, and how they become one again.
//!
//! Paxos gives agreement within one *history*, whose id is a [`HistoryId`](crate::HistoryId). A second one arises when
//! groups are founded apart, or when a [`takeover`] forks the log without a quorum:
//!
//! ```text
//! index       1  2  3  4  5  6
//! history X   C  a  b  c  d        C is the configuration that founded X
//! history Y   C  a  b  T  e  f     T is that of the takeover, which forked after index 3
//! ```
//!
//! A merge never interleaves logs. One history wins, and the members of the other roll back. If that is X:
//!
//! 1. Members that meet exchange statuses, and each works out the same [`preference`] for Y.
//! 2. If the elected leader is in X, it hands over to a member of Y.
//! 3. That member establishes a log of Y, counting only the [`promises`] that are safe to count. Once its view has
//!    settled and a quorum has answered, its heartbeats say that it is *sure*.
//! 4. The [`policy`] then lets each member of X start a [`switch`], which finds index 3 and gathers `T e f`.
//! 5. `Replica::switch_history` replaces `c d` with them in one transaction, and records an *abandoned ballot*: an
//!    upper bound on the ballots under which this member voted in X.
//! 6. Outside the log, the messages `c d` return to the pool, and are confirmed again at later indexes.
//!
//! # Rules
//!
//! Comments in this folder cite these rules, and the [invariants of the log](super#invariants), by number.
//!
//! | rule | enforced by |
//! | --- | --- |
//! | 1. Ballots order all attempts to lead, across histories. | [`takeover::next_ballot`] |
//! | 2. A takeover forks directly after what its leader knows to be decided. | [`takeover::begin`] |
//! | 3. A promise counts for a history only if it cannot hide an entry chosen there. | [`promises::counted`] |
//! | 4. Members rank histories alike, and the leader of a losing one hands over. | [`preference::Preference::review`] |
//! | 5. A member gives up decided entries only for a sure leader, unless its log is unused. | [`policy::may_switch`] |
//!
//! Rules 1 to 3 keep each history consistent, whatever the timing. Rules 4 and 5 depend on timeouts and on views that
//! may be stale. They determine which history survives, so a mistake there can move confirmed messages or cost a
//! history its quorum, but cannot make two members of one history disagree.

pub(super) mod policy;
pub(super) mod preference;
pub(super) mod promises;
pub(super) mod switch;
pub(super) mod takeover;
