//! Tests which entries of other peers a replica refuses. Logs are written as [letters](crate::log::letters).

use super::*;
use crate::log::entry::Fork;
use crate::log::letters::{ballot, entries, replica};

#[test]
fn a_late_copy_of_a_sync_cuts_off_no_entry_that_was_accepted_since() {
    let mut follower = replica(9, "Cab", "C");
    assert!(follower.adopt(ballot(9).unwrap(), 1, entries("a"), &mut Effects::new()));
    assert_eq!(follower.len(), 3);

    // The same sync is not late if the longer log is an earlier leader's.
    let mut follower = replica(8, "Cab", "C");
    assert!(follower.adopt(ballot(9).unwrap(), 1, entries("a"), &mut Effects::new()));
    assert_eq!(follower.len(), 2);
}

#[test]
fn a_takeover_is_learnt_only_after_the_log_that_it_names() {
    let decided_after = |prefix, fork| {
        let takeover = Entry::Config(Config { voters: vec![1], tie_breaker: 1, fork: Some(fork) });
        let mut batch = Entries::from_iter([Piece::from(takeover)]);
        batch.extend(entries("b"));
        let mut learner = replica(1, "C", prefix);
        learner.learn(batch, None, &mut Effects::new());
        learner.decided()
    };
    let hash = replica(1, "C", "Ca").prefix().hash();
    let fork = Fork { history_id: HistoryId::founded(0).taken_over(1), index: 2, hash };
    assert_eq!(decided_after("Ca", fork), 4);
    assert_eq!(decided_after("Cx", fork), 2, "it names other entries");
    assert_eq!(decided_after("Ca", Fork { index: 3, ..fork }), 2, "it names another index");
}
