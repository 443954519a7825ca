//! Uses the log to decide how pools answer each other's requests for missing messages.
//!
//! A pool holds only unconfirmed messages, and pulls those that it lacks from other pools. That alone is not enough.
//! Suppose that Ben's member pulls messages which this member has confirmed, and so dropped from its pool. If both
//! follow the same log, that will bring them, and sending them here would only double the traffic. If Ben's log is of
//! another history, as when two groups meet, it will not bring them, so they are sent from this member's log.
//!
//! The pool knows nothing of the log, so the functions that need both are here. A *recap* is the last few messages
//! before a given one, which a member asks for during a merge instead of waiting for all earlier ones.

use std::time::Instant;

use crate::answer::Answer;
use crate::flow::{Feed, Flow};
use crate::{Log, Message, MessageId, Peer, Pool, Range, To, Want, WriteFilter};

/// The weight above which the wanted messages of a session are a *backlog*, such as a merge or a partition leaves.
const BACKLOG_BYTES: usize = 64 * 1024;

/// The most messages in a recap.
const RECAP_MESSAGES: u64 = 50;

/// The weight after which a recap ends. The log will bring the same messages again, so it has to be small.
const RECAP_BYTES: usize = 16 * 1024;

/// The most sessions that one message brings back into a full pool. Each makes the pool forget another. The next
/// digest brings back others.
const MAX_RECALLED: usize = 64;

/// Sends the confirmed messages just before one that the peer has. The newest go first, so each adjoins what it has.
pub(crate) fn send_recap<P: Peer>(to: P, before: MessageId, pool: &mut Pool<P>, log: &Log<P>) {
    let numbers = before.number.saturating_sub(RECAP_MESSAGES)..before.number;
    let of_session =
        log.records().rev().map(|(_, records)| records).filter(|records| records.session() == before.session);
    let recent = of_session.take_while(|records| numbers.start < records.numbers().end);
    let mut weight = 0;
    for records in recent.filter_map(|records| records.numbered(numbers.clone())) {
        weight += records.weight();
        pool.send_records(To::One(to), records);
        if weight >= RECAP_BYTES {
            break;
        }
    }
}

/// Resumes the exchange with a peer once the history of either is known, or has changed. Until then writes were dropped,
/// so pulls in both directions may be waiting for their timeouts.
pub(crate) fn start_over<P: Peer>(peer: P, pool: &mut Pool<P>, log: &Log<P>, filter: WriteFilter) {
    pool.forget_pulls(peer);
    pool.meet(peer);
    let has_writes = pool.kept(pool.session(), 0..u64::MAX).any(|records| filter.has_writes(&records));
    if has_writes && log.leader() == Some(peer) {
        pool.repeat_own(peer);
    }
}

/// Returns true if a request is for a backlog in the pool.
fn is_backlog<P: Peer>(want: &Want, pool: &Pool<P>) -> bool {
    let mut kept = pool.kept(want.session, want.from..u64::MAX);
    kept.try_fold(BACKLOG_BYTES, |room, records| room.checked_sub(records.weight())).is_none()
}

/// Answers pulls for records that have left the pool. A peer of this history gets them with the log. A peer of
/// another history needs them from here, or it could not show the records that follow. The answer reports lost records
/// as lost.
pub(crate) fn answer_from_log<P: Peer>(from: P, wants: &mut [Want], pool: &mut Pool<P>, log: &Log<P>) {
    let is_elsewhere = log.may_be_elsewhere(from);
    // With fixed voters the peer's status must come first. It may have diverged, and would confirm old writes again.
    if is_elsewhere && log.fixed_voters().is_some() && !log.is_elsewhere(from) {
        return;
    }
    let mut wanted = pool.wanted_of_log(wants);
    if !is_elsewhere {
        wanted.retain(|session, numbers| log.applied().next(*session) < numbers.end);
    }
    if wanted.is_empty() {
        return;
    }
    // A peer of this history gets the records with the log, so the answer has none of them.
    let records = is_elsewhere.then(|| log.records()).into_iter().flatten().map(|(_, records)| records);
    let Answer { records, rest, next } = Answer::new(records, wanted);
    records.into_iter().for_each(|records| pool.send_records(To::One(from), records));
    pool.send_rest(from, &rest);
    for want in wants {
        if let Some(next) = next.get(&want.session) {
            want.from = *next;
        }
    }
}

/// Returns false for a pull whose answer would cross this member's link more than once. The peer repeats it.
pub(crate) fn serves<P: Peer>(
    peer: P,
    want: &Want,
    pool: &Pool<P>,
    log: &Log<P>,
    flow: &Flow<P>,
    now: Instant,
) -> bool {
    // Whatever the leader confirms during a merge, this member has to fetch back. Later it gets only the names.
    if pool.has_passed(want.session, want.from) {
        return !flow.is_merging();
    }
    // A backlog goes to the leader alone, whose log brings it to everybody else.
    let gets_it_from_leader = log.feeder().is_some_and(|leader| leader != peer) && !log.is_elsewhere(peer);
    let is_fetching = flow.feed_of(peer) != Feed::Everything;
    let withholds_backlog = gets_it_from_leader || is_fetching || flow.is_rejoining(now);
    !(withholds_backlog && is_backlog(want, pool))
}

/// Reminds the pool of sessions that it has forgotten and the log still knows, if there are more records of them. It
/// would wait for their first records, which have left all pools.
pub(crate) fn recall<P: Peer>(message: &Message, pool: &mut Pool<P>, log: &Log<P>, now: Instant) {
    let (said, ranges) = match message {
        Message::Records(records) => (Some(records.session()), &[][..]),
        Message::Digest { ranges, .. } | Message::Rest { ranges } => (None, &ranges[..]),
        Message::Pull { .. } => return,
    };
    let offered = ranges.iter().filter(|range| range.lo < range.hi).map(|range| range.session);
    let unknown = said.into_iter().chain(offered).filter(|session| !pool.knows(*session));
    let rows: Vec<_> = unknown.filter_map(|session| log.applied().row(session)).take(MAX_RECALLED).collect();
    for row in rows {
        pool.confirmed_below(row.session, row.next, row.lamport, now);
    }
}

/// Looks in a peer's ranges for records that the log needs next. This pool passed over them, because no peer had
/// them.
pub(crate) fn look_for_passed_over<P: Peer>(ranges: &[Range], pool: &mut Pool<P>, log: &Log<P>, now: Instant) {
    for range in pool.within_table(ranges) {
        let next = log.next_proposed(range.session);
        if next < range.hi && range.lo < range.hi && pool.has_passed(range.session, next) {
            pool.want_below(range.session, next, now);
        }
    }
}
