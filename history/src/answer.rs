//! The log's answer to a pull for records that have left the pool (pure).
//!
//! Suppose that two groups with different logs meet, and Ben's member asks for Ana's messages 0 to 99. Ana's group has
//! confirmed them, so they have left its pools of unconfirmed records. Ben's log does not bring them either, and
//! without them he could not see her message 100. So the answer is gathered from the entries of the log.
//!
//! An answer has a size limit. It therefore also says, for each author's session, where the next pull should begin.
//! That is beyond the wanted records if the log lacks them too, so that the asker does not wait for them for ever.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::{Batch, Session};

/// The greatest weight of an answer, unless its first batch is heavier. The messages that start a merge queue behind
/// it, and the merge brings the same records again.
const MAX_ANSWER_BYTES: usize = 32 * 1024;

/// The records of an answer, up to a size limit, and the state of the other wanted records.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Answer {
    /// The records, in the order of the log.
    pub(crate) records: Vec<Batch>,
    /// The sessions that the answer does not finish or whose records the log lacks, each with the next number to pull.
    pub(crate) rest: Vec<(Session, u64)>,
    /// The first number of each session that these records do not reach. Sessions that ran out of room are left out.
    pub(crate) next: BTreeMap<Session, u64>,
}

impl Answer {
    /// Looks for the wanted numbers of each session among the records of a log.
    pub(crate) fn new<'a>(log: impl Iterator<Item = &'a Batch>, mut wanted: BTreeMap<Session, Range<u64>>) -> Self {
        let mut records = Vec::new();
        let mut rest = Vec::new();
        let mut room = MAX_ANSWER_BYTES;
        for batch in log {
            let Some(numbers) = wanted.get_mut(&batch.session()) else { continue };
            if !batch.numbers().contains(&numbers.start) {
                continue;
            }
            let Some(found) = batch.numbered(numbers.clone()) else { continue };
            match room.checked_sub(found.weight()).or(records.is_empty().then_some(0)) {
                Some(left) => {
                    room = left;
                    numbers.start = found.numbers().end;
                    records.push(found);
                }
                None => {
                    rest.push((batch.session(), numbers.start));
                    wanted.remove(&batch.session());
                }
            }
        }
        let lost = wanted.iter().filter(|(_, numbers)| !numbers.is_empty());
        rest.extend(lost.map(|(session, numbers)| (*session, numbers.end)));
        let next = wanted.into_iter().map(|(session, numbers)| (session, numbers.start)).collect();
        Self { records, rest, next }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use uuid::Uuid;

    use super::*;
    use crate::{LogRecord, MessageId};

    fn session(n: u128) -> Session {
        Session::new(Uuid::from_u128(n))
    }

    fn record(of: u128, number: u64, bytes: usize) -> Batch {
        let id = MessageId { session: session(of), number };
        let body = Bytes::from(vec![0; bytes]);
        LogRecord { id, lamport: number, after: None, heads: Vec::new(), body, author: None }.into()
    }

    #[test]
    fn records_come_in_their_order_and_what_the_log_lacks_is_said_to_be_lost() {
        let in_a_row = Batch::gather([record(1, 0, 1), record(1, 1, 1)].iter().flat_map(Batch::records));
        let log = [&in_a_row[..], &[record(2, 0, 1), record(2, 2, 1)]].concat();
        let wanted = [(session(1), 1..2), (session(2), 1..3)].into();
        let Answer { records, rest, next } = Answer::new(log.iter(), wanted);
        assert_eq!(records, [record(1, 1, 1)]);
        assert_eq!((rest, next), (vec![(session(2), 3)], [(session(1), 2), (session(2), 1)].into()));
    }

    #[test]
    fn what_has_no_room_is_to_be_asked_for_again() {
        let log: Vec<_> = (0..3).map(|number| record(1, number, MAX_ANSWER_BYTES / 2)).collect();
        let Answer { records, rest, next } = Answer::new(log.iter(), [(session(1), 0..3)].into());
        assert_eq!((records.len() as u64, next.len()), (rest[0].1, 0));
        assert!(records.len() < 3);
    }
}
