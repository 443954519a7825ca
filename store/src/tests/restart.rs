//! Tests that a log restored from the store equals the log that was written.

use std::collections::BTreeMap;
use std::time::Instant;

use history::{Log, LogConfig, LogEvent};

use super::*;

/// A log with a single voter, and its store.
struct Alone {
    me: PeerId,
    log: Log<PeerId>,
    opened: Opened,
    /// The running hash at each length that was decided.
    hashes: BTreeMap<u64, RunningHash>,
}

impl Alone {
    fn start(directory: &Path, me: Option<PeerId>) -> Self {
        let (opened, now) = (Store::open(directory).unwrap(), Instant::now());
        let me = me.unwrap_or(opened.found.identity.id());
        let config = LogConfig {
            snapshot_entries: 10,
            keep_entries: 5,
            has_store: true,
            has_state: true,
            ..LogConfig::default()
        };
        let durable = opened.found.durable.clone();
        let mut log = match durable.is_empty() {
            true => Log::found(me, config, now),
            false => Log::restore(me, config, durable, now),
        };
        log.handle_members(&[me], now);
        log.handle_leader(Some(me), now);
        let mut alone = Self { me, log, opened, hashes: BTreeMap::new() };
        alone.settle();
        alone
    }

    /// Writes all waiting changes, and reports them to the log as written.
    fn settle(&mut self) {
        while let Some(next) = self.log.poll_write() {
            let ticket = next.ticket;
            write(&self.opened, Batch::from(next));
            self.log.handle_written(ticket, Instant::now());
            while self.log.poll_transmit().is_some() {}
            while let Some(event) = self.log.poll_event() {
                if let LogEvent::SnapshotDue { index } = event {
                    assert!(self.log.keep_state(index, format!("up to {index}").into()));
                }
            }
            self.hashes.insert(self.log.decided(), self.log.hash());
        }
    }

    fn say(&mut self, number: u64) {
        let Entry::Record(record) = &*said(number, &format!("line {number}")) else { panic!("not a line") };
        assert!(self.log.propose(record.clone().into()), "line {number}");
        self.settle();
    }
}

#[test]
fn a_restored_log_is_the_one_that_was_written_and_goes_on() {
    let directory = tempfile::tempdir().unwrap();
    let mut number = 0;
    for round in 1..=4 {
        let mut alone = Alone::start(directory.path(), None);
        for _ in 0..17 {
            alone.say(number);
            number += 1;
        }
        let Alone { me, log: before, opened, hashes } = alone;
        let decided = before.decided();
        let all = entries(&opened.store, 0);
        assert_eq!(
            (all.len() as u64, all.iter().filter(|entry| matches!(***entry, Entry::Record(_))).count()),
            (decided, 17 * round)
        );
        wait(opened.store.close());

        let opened = Store::open(directory.path()).unwrap();
        let Found { durable, first, .. } = opened.found;
        assert!(first == 0 && durable.base > 0 && durable.entries.len() < 20, "{}", durable.entries.len());
        let start = durable.start.as_ref().map(|start| (start.state.clone(), format!("up to {}", start.index)));
        assert!(start.is_some_and(|(state, index)| state == index), "what the program kept is kept with it");
        let log = Log::restore(me, LogConfig::default(), durable, Instant::now());
        assert_eq!(Some(&log.hash()), hashes.get(&log.decided()), "at {}", log.decided());
        assert_eq!((log.accepted_len(), log.promised()), (decided, before.promised()));
        wait(opened.store.close());
    }
}

#[test]
fn the_only_voter_of_an_earlier_version_gets_a_key_and_goes_on_alone() {
    let directory = tempfile::tempdir().unwrap();
    // Versions before had random ids, and no file for a key.
    let former = PeerId::random();
    let mut before = Alone::start(directory.path(), Some(former));
    (0..25).for_each(|number| before.say(number));
    let address: overlay::Address = "127.0.0.1:8003".parse().unwrap();
    write(&before.opened, Batch { addresses: Some(vec![(former, address.clone())]), ..batch(u64::MAX, Vec::new()) });
    let (promised, all) = (before.log.promised(), entries(&before.opened.store, 0));
    wait(before.opened.store.close());
    let connection = schema::connect(&directory.path().join("history.db")).unwrap();
    columns::write_identity(&connection, former, overlay::Incarnation(5)).unwrap();
    drop(connection);
    ["mark", "identity"].iter().for_each(|name| fs::remove_file(directory.path().join(name)).unwrap());

    let mut runs = Vec::new();
    for number in 25..28 {
        let mut alone = Alone::start(directory.path(), None);
        alone.say(number);
        assert!(alone.log.decided() == alone.log.accepted_len() && alone.log.promised() > promised);
        assert_eq!(alone.log.config().map(|(_, config)| config.voters.clone()), Some(vec![alone.me]));
        assert!(entries(&alone.opened.store, 0).starts_with(&all), "the history stays");
        runs.push((alone.me, alone.opened.found.addresses.clone()));
        wait(alone.opened.store.close());
    }
    assert!(runs[0].0 != former && runs.iter().all(|run| *run == (runs[0].0, vec![(runs[0].0, address.clone())])));
}
