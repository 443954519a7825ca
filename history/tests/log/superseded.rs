//! The greatest log among the promises is one that later decisions have superseded.
//!
//! That can happen once a voter has jumped to a snapshot, because it forgets the ballot under which it accepted.

use std::sync::Arc;

use bytes::Bytes;
use history::{
    Applied, Ballot, Config, Durable, Entries, Entry, Index, Lineage, Log, LogConfig, LogMessage, Regime, RunningHash,
    Snapshot,
};

use crate::lost::converse_but;
use crate::{line, start};

const REGIME: Regime<u8> = Regime::founded(3);

/// The length of the decided log: a configuration, and lines of the session [`CHOSEN`].
const DECIDED: u64 = 9;
const CHOSEN: u64 = 8;
const STALE: u64 = 7;

fn voters() -> Config<u8> {
    Config { voters: vec![3, 4, 5], tie_breaker: 3, fork: None }
}

/// Returns a log of `len` entries: the configuration, and lines of one session.
fn log_of(session: u64, len: u64) -> Vec<Arc<Entry<u8>>> {
    let lines = (0..len - 1).map(|number| Entry::Line(line(session, number)));
    [Entry::Config(voters())].into_iter().chain(lines).map(Arc::new).collect()
}

fn hash_of(log: &[Arc<Entry<u8>>]) -> RunningHash {
    log.iter().fold(RunningHash::default(), |hash, entry| hash.then(entry))
}

/// Returns the disk of a voter that accepted a log long ago, and has heard of no decision.
fn behind(session: u64, len: u64) -> Durable<u8> {
    let accepted = Some(Ballot { regime: REGIME, round: 1, peer: 5 });
    Durable { promised: accepted, accepted, decided: 1, entries: log_of(session, len).into(), ..Durable::default() }
}

/// Returns the disk of a voter that accepted a stale log, and set it aside when it learnt the decided one.
fn aside(len: u64) -> Durable<u8> {
    let (entries, aside) = (log_of(CHOSEN, DECIDED).into(), log_of(STALE, len).split_off(1).into());
    Durable { decided: DECIDED, entries, fork: Some(1), aside, ..behind(STALE, len) }
}

/// Returns the disk of a voter that has jumped to a snapshot of the decided log.
fn jumped() -> Durable<u8> {
    let (decided, mut applied) = (log_of(CHOSEN, DECIDED), Applied::default());
    applied.fold_all(&Entries::from(decided.clone()), 0);
    let snapshot = Snapshot {
        index: DECIDED,
        hash: hash_of(&decided),
        lineage: Lineage::known_from(1, REGIME),
        config: voters(),
        config_index: 1,
        applied,
        state: Bytes::new(),
    };
    let promised = Some(Ballot { regime: REGIME, round: 2, peer: 5 });
    Durable { promised, decided: DECIDED, base: DECIDED, start: Some(snapshot.into()), ..Durable::default() }
}

/// Lets 3 lead itself and 4, and asserts that both decide `len` entries of the chosen log and no other line. At first, decided
/// entries are lost on the way, so the promise arrives before its sender has caught up.
fn assert_both_decide(len: u64, [three, four]: [Durable<u8>; 2]) {
    let (now, settings) = (start(), LogConfig::default());
    let mut logs = [(3, three), (4, four)].map(|(id, durable)| Log::restore(id, settings, durable, now));
    for log in &mut logs {
        log.handle_members(&[3, 4, 5], now);
        [3, 4].into_iter().for_each(|peer| log.handle_reachable(peer, now));
        log.handle_leader(Some(3), now);
    }
    for beat in 0..40 {
        let now = now + beat * settings.heartbeat;
        logs.iter_mut().for_each(|log| log.handle_timeout(now));
        let is_lost = |sent: &_| beat < 3 && matches!(sent, LogMessage::Learn(_) | LogMessage::Snapshot(_));
        converse_but(is_lost, &mut logs, now);
    }
    assert!(logs[0].established().is_some(), "nobody leads");
    for log in logs {
        assert_eq!(log.hash_at(len), Some(hash_of(&log_of(CHOSEN, len))), "at {}", log.me());
        // The leader may go on to remove the absent voter.
        let mut later = (len + 1..=log.accepted_len()).filter_map(|at| log.accepted_entry(Index::new(at)?));
        assert_eq!(later.find(|entry| !matches!(**entry, Entry::Config(_))), None, "at {}", log.me());
    }
}

#[test]
fn a_stale_log_that_begins_before_the_leaders_snapshot_is_not_continued() {
    for len in [DECIDED - 1, DECIDED, DECIDED + 4] {
        assert_both_decide(DECIDED, [jumped(), behind(STALE, len)]);
    }
}

#[test]
fn entries_that_may_be_chosen_are_kept_though_their_log_begins_before_the_leaders_snapshot() {
    assert_both_decide(DECIDED + 4, [jumped(), behind(CHOSEN, DECIDED + 4)]);
}

#[test]
fn a_log_that_its_voter_has_set_aside_is_not_continued() {
    assert_both_decide(DECIDED, [jumped(), aside(DECIDED + 4)]);
}

#[test]
fn a_leader_that_has_set_its_own_log_aside_leads_without_it() {
    assert_both_decide(DECIDED, [aside(DECIDED + 4), jumped()]);
}
