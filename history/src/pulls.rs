//! The part that the log plays when a peer pulls messages from the pool.

use crate::answer::Answer;
use crate::{Log, MessageId, Peer, Pool, To, Want};

/// The weight above which the wanted messages of a session are a *backlog*, such as a merge or a partition leaves.
const BACKLOG_BYTES: usize = 64 * 1024;

/// The most messages in a recap.
const RECAP_MESSAGES: u64 = 50;

/// The weight after which a recap ends. The log will bring the same messages again, so it has to be small.
const RECAP_BYTES: usize = 16 * 1024;

/// Sends the confirmed messages just before one that the peer has. The newest go first, so each adjoins what it has.
pub(crate) fn send_recap<P: Peer>(to: P, before: MessageId, pool: &mut Pool<P>, log: &Log<P>) {
    let numbers = before.number.saturating_sub(RECAP_MESSAGES)..before.number;
    let of_session = log.lines().rev().map(|(_, lines)| lines).filter(|lines| lines.session() == before.session);
    let recent = of_session.take_while(|lines| numbers.start < lines.numbers().end);
    let mut weight = 0;
    for lines in recent.filter_map(|lines| lines.numbered(numbers.clone())) {
        weight += lines.weight();
        pool.send_lines(To::One(to), lines);
        if weight >= RECAP_BYTES {
            break;
        }
    }
}

/// Returns true if a request is for a backlog in the pool.
pub(crate) fn is_backlog<P: Peer>(want: &Want, pool: &Pool<P>) -> bool {
    let mut kept = pool.kept(want.session, want.from..u64::MAX);
    kept.try_fold(BACKLOG_BYTES, |room, lines| room.checked_sub(lines.weight())).is_none()
}

/// Answers pulls for lines that have left the pool. A peer of this history gets them with the log. A peer of
/// another history needs them from here, or it could not show the lines that follow. The answer reports lost lines
/// as lost.
pub(crate) fn answer_from_log<P: Peer>(from: P, wants: &mut [Want], pool: &mut Pool<P>, log: &Log<P>) {
    let is_elsewhere = log.may_be_elsewhere(from);
    let mut wanted = pool.wanted_of_log(wants);
    if !is_elsewhere {
        wanted.retain(|session, numbers| log.applied().next(*session) < numbers.end);
    }
    if wanted.is_empty() {
        return;
    }
    // A peer of this history gets the lines with the log, so the answer has none of them.
    let lines = is_elsewhere.then(|| log.lines()).into_iter().flatten().map(|(_, lines)| lines);
    let Answer { lines, rest, next } = Answer::new(lines, wanted);
    lines.into_iter().for_each(|lines| pool.send_lines(To::One(from), lines));
    pool.send_rest(from, &rest);
    for want in wants {
        if let Some(next) = next.get(&want.session) {
            want.from = *next;
        }
    }
}
