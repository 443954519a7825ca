//! A voter whose application still lacks the state that replaces its missing entries.

use std::sync::Arc;

use bytes::Bytes;
use history::{Config, Durable, Entry, History, HistoryEvent, Limits, Log, LogConfig};

use crate::lost::{converse, turn};
use crate::{record, start};

/// Were its vote to count, the third voter could fall behind and jump too, and only one disk would have the state.
#[test]
fn its_vote_counts_only_once_it_has_the_state() {
    for restoring in [0, 1] {
        let (mut now, settings) = (start(), LogConfig { has_store: true, ..LogConfig::default() });
        let entries = vec![Arc::new(Entry::Config(Config { voters: vec![0, 1, 2], tie_breaker: 0, fork: None }))];
        let disk = || Durable { decided: 1, entries: entries.clone().into(), ..Durable::default() };
        let mut logs = [0, 1].map(|id| Log::restore(id, settings, disk(), now));
        for log in &mut logs {
            log.fix_voters(&[0, 1, 2], now);
            log.handle_members(&[0, 1, 2], now);
            [0, 1].into_iter().for_each(|peer| log.handle_reachable(peer, now));
            log.handle_leader(Some(0), now);
        }
        converse(&mut logs, now);
        logs[restoring].handle_restoring(true, now);
        assert!(logs[0].propose(record(7, 0).into()));
        for decided in [1, 2] {
            for _ in 0..4 {
                now += settings.heartbeat;
                logs.iter_mut().for_each(|log| log.handle_timeout(now));
                converse(&mut logs, now);
            }
            assert_eq!(logs.each_ref().map(Log::decided), [decided; 2], "while {restoring} restores");
            logs[restoring].handle_restoring(false, now);
        }
    }
}

#[test]
fn a_leader_that_gets_its_state_reports_at_once_what_its_vote_decides() {
    let (now, settings) = (start(), LogConfig { has_store: true, ..LogConfig::default() });
    let mut leader = History::found(0, record(7, 0).id.session, Limits::default(), settings, 0, now);
    leader.handle_members(&[0], now);
    leader.handle_leader(Some(0), now);
    turn(&mut leader, now);
    let decisions = |leader: &mut History<u8>| {
        std::iter::from_fn(|| leader.poll_event()).filter(|event| matches!(event, HistoryEvent::Decided { .. })).count()
    };
    decisions(&mut leader);

    leader.handle_restoring(true, now);
    leader.say(None, Bytes::new(), now).unwrap();
    turn(&mut leader, now);
    assert_eq!(decisions(&mut leader), 0);
    leader.handle_restoring(false, now);
    assert_eq!(decisions(&mut leader), 1);
}
