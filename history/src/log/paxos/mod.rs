//! Sequence Paxos: lets the members agree on one log, although leaders change, hosts crash and messages are lost.
//!
//! Suppose that a, b and c are the voters. The leader a has stored Ana's message on its own disk and on that of b, and
//! dies. Two of three are a quorum, so Ana may have been told that her message is decided. If c is elected next, it
//! must keep that message, although it has never seen it:
//!
//! 1. In phase 1, c takes a ballot above those of all earlier leaders. It asks the voters to promise that they will
//!    accept nothing under a lower one. It needs a quorum, so b has to answer, and b's promise brings the message.
//! 2. Then c chooses the greatest of the promised logs, by ballot and then by length, and makes that its own.
//! 3. In phase 2, c syncs each follower, which replaces its log by that of c. From then on c appends entries, and
//!    decides each one that a quorum has stored.
//!
//! Classic Paxos (Lamport, *Paxos Made Simple*, 2001) agrees on each index separately. Like Sequence Paxos in
//! OmniPaxos, this code accepts a whole log under one ballot. The election only says who should try to lead. Two
//! leaders at once cannot decide different entries, because safety rests on ballots and quorums alone.
//!
//! | module | contents |
//! | --- | --- |
//! | `lead` | the role of this peer, and what else a proposer remembers between inputs |
//! | `proposer` | the changes of role, and proposing entries |
//! | `prepare` | step 1: gathering promises |
//! | `choice` | step 2: choosing the log |
//! | `leader` | step 3: syncs, new entries and heartbeats |
//! | `streaming` | the followers that get no new entries for a while, because they are catching up |
//! | `follower` | a voter's answers in both phases |
//!
//! All of this gives agreement within one history. A second history arises when groups are founded apart, or when a
//! person forces a takeover without a quorum. Messages therefore name their history, and a few calls into `merge` deal
//! with there being several. With one history, those calls change nothing.

mod choice;
pub(super) mod follower;
pub(super) mod lead;
pub(super) mod leader;
pub(super) mod prepare;
pub(super) mod proposer;
mod streaming;
#[cfg(test)]
mod tests;
