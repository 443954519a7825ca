use std::time::Duration;

use history::Session;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;
use crate::service::RunName;

const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(60 * 60);
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// A record, with the log and the clocks around it.
struct Log {
    record: Record,
    index: u64,
    now: Duration,
    runner: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Outcome {
    Won,
    Taken,
    Refused,
}

impl Log {
    fn new() -> Self {
        Self { record: Record::default(), index: 0, now: DAY * 20_000, runner: "db-1".into() }
    }

    fn time(&self) -> Timestamp {
        Timestamp::from_millis(self.now.as_millis() as u64)
    }

    fn apply(&mut self, step: Step) -> MessageId {
        self.index += 1;
        let id = MessageId { session: Session::new(uuid::Uuid::nil()), number: self.index };
        self.record.apply(self.index, id, step);
        id
    }

    fn claim_step(&self, name: &str) -> Step {
        let name: RunName = name.parse().unwrap();
        let time = ClaimTime::new(vec![self.time()], self.index).unwrap();
        let runner = self.runner.parse().unwrap();
        Step::FamilyClaim { key: name.key(), runner, at: self.time(), time, family: name.family() }
    }

    fn claim(&mut self, name: &str) -> MessageId {
        self.apply(self.claim_step(name))
    }

    /// Claims a key, and ends its run with a code if the claim wins.
    fn run_with(&mut self, name: &str, code: u8) -> Outcome {
        let key = key(name);
        let claim = self.claim(name);
        if self.record.won_by(key, claim).is_some() {
            self.apply(Step::End { key, claim, state: Some(RunState::Finished(code)) });
            Outcome::Won
        } else if self.record.key(key).is_some() {
            Outcome::Taken
        } else {
            Outcome::Refused
        }
    }

    fn run(&mut self, name: &str) -> Outcome {
        self.run_with(name, 0)
    }

    fn run_all(&mut self, names: impl IntoIterator<Item = String>) {
        for name in names {
            assert_eq!(self.run(&name), Outcome::Won, "{name}");
        }
    }

    /// Fills the record with four families, all at this moment.
    fn fill(&mut self) {
        self.run_all((0..MAX_KEYS).map(|nth| format!("{}-{nth}", word(nth % 4))));
    }

    fn has(&self, name: &str) -> bool {
        self.record.key(key(name)).is_some()
    }

    fn restore(&mut self) {
        self.record = overlay::decode(&overlay::encode(&self.record).unwrap()).unwrap();
    }
}

fn key(name: &str) -> RunKey {
    name.parse().unwrap()
}

/// Spells a number without digits, so that each has a family of its own.
fn word(number: usize) -> String {
    number.to_string().bytes().map(|digit| char::from(digit - b'0' + b'a')).collect()
}

#[test]
fn a_key_has_no_age_limit() {
    let mut log = Log::new();
    log.run("migrate-users");
    log.now += DAY * 3_650;
    assert_eq!(log.run("migrate-users"), Outcome::Taken);
}

#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn three_months_of_a_busy_crontab_refuse_no_key_and_repeat_none() {
    let mut log = Log::new();
    let nightly = |day: u32| (0..300).map(move |job| format!("nightly-{}-{day}", word(job)));
    let migrations = || (0..25).map(|nth| format!("migrate-{}", word(nth)));
    log.run_all(migrations());
    for day in 0..92 {
        let monthly = log.run(&format!("invoices-{}", day / 31));
        assert_eq!(monthly, if day % 31 == 0 { Outcome::Won } else { Outcome::Taken }, "{day}");
        log.run_all(nightly(day));
        for minute in 0..24 * 60 {
            log.run_all((0..17).map(|job| format!("poll-{}-{day}-{minute}", word(job))));
            log.now += MINUTE;
        }
        for name in migrations().chain(nightly(day)) {
            assert_eq!(log.run(&name), Outcome::Taken, "{name} on day {day}");
        }
    }
    assert_eq!(log.record.keys.len(), MAX_KEYS);
    // The minutely jobs have not taken the details of last night either.
    assert!(nightly(91).all(|name| log.record.get(key(&name)).is_some()));
}

#[test]
fn a_family_is_refused_only_while_it_has_too_many_keys_under_an_hour_old() {
    let mut log = Log::new();
    log.run_all((0..MAX_YOUNG_IN_FAMILY).map(|nth| format!("poll-{nth}")));
    assert_eq!(log.record.usage(log.time()), 1.0);
    log.now += HOUR;
    assert_eq!([log.run("poll-9999"), log.run("backup-1")], [Outcome::Refused, Outcome::Won]);
    log.now += Duration::from_secs(1);
    assert_eq!(log.run("poll-9999"), Outcome::Won);
    assert!(log.record.usage(log.time()) < 0.01);
}

#[test]
fn keys_with_random_ids_count_together_and_push_out_no_recurring_job() {
    let mut log = Log::new();
    log.run_all(["backup-1".into(), "backup-2".into()]);
    for hour in 0..6 {
        log.now += HOUR + MINUTE;
        log.run_all((0..MAX_YOUNG_IN_FAMILY).map(|nth| word(hour * MAX_YOUNG_IN_FAMILY + nth)));
        assert_eq!([log.run("one-more"), log.run(&format!("backup-3{hour}"))], [Outcome::Refused, Outcome::Won]);
    }
    assert!(log.has("backup-1") && !log.has(&word(0)));
    assert!(log.record.get(key("backup-2")).is_some());
}

#[test]
fn a_full_record_forgets_no_key_in_its_first_hour() {
    let mut log = Log::new();
    log.run_all(["backup-1".into(), "backup-2".into()]);
    log.now += HOUR * 2;
    // The largest families have only young keys, so the small one must give way.
    log.fill();
    assert!(!log.has("backup-2"));
    assert_eq!(log.run("late-1"), Outcome::Refused);
    log.now += HOUR + MINUTE;
    assert_eq!(log.run("late-1"), Outcome::Won);
    assert!(!log.has("a-0") && log.has("b-1"));
}

#[test]
fn a_shrunk_key_keeps_its_exit_code_and_cannot_be_withdrawn() {
    let mut log = Log::new();
    log.run("poll-0");
    log.run_with("poll-1", 3);
    let slow = log.claim("poll-2");
    log.run_all((3..2_000).map(|nth| format!("poll-{nth}")));
    assert_eq!(log.record.get_old(key("poll-1")), Some(OldRun { since: log.time(), state: RunState::Finished(3) }));
    assert_eq!(log.record.get(key("poll-2")).map(|run| run.claim), Some(slow));

    let loser = log.claim("poll-1");
    log.apply(Step::End { key: key("poll-1"), claim: loser, state: None });
    assert_eq!(log.run("poll-1"), Outcome::Taken);
}

#[test]
fn a_run_that_shrinks_before_its_end_still_gets_its_exit_code() {
    let mut log = Log::new();
    let claim = log.claim("task-0");
    for nth in 1..2_000 {
        log.claim(&format!("task-{nth}"));
    }
    let state = |log: &Log| log.record.get_old(key("task-0")).map(|run| run.state);
    assert_eq!(state(&log), Some(RunState::Lost));
    log.apply(Step::End { key: key("task-0"), claim, state: Some(RunState::Finished(0)) });
    assert_eq!(state(&log), Some(RunState::Finished(0)));
}

#[test]
fn only_the_winner_frees_a_key() {
    let mut log = Log::new();
    let [winner, loser] = [(); 2].map(|()| log.claim("backup-1"));
    log.apply(Step::Begin { key: key("backup-1"), claim: loser });
    log.apply(Step::End { key: key("backup-1"), claim: loser, state: None });
    assert!(log.has("backup-1") && log.record.has_begun(key("backup-1")) == Some(false));
    log.apply(Step::End { key: key("backup-1"), claim: winner, state: None });
    assert_eq!(log.run("backup-1"), Outcome::Won);
}

#[test]
fn a_corrected_clock_blocks_claims_for_an_hour_at_most() {
    let mut log = Log::new();
    log.now += DAY * 365;
    log.fill();
    log.now -= DAY * 365;
    assert_eq!(log.run("backup-1"), Outcome::Refused);
    log.now += HOUR + MINUTE;
    assert_eq!(log.run("backup-1"), Outcome::Won);
}

#[test]
fn a_claim_that_arrives_months_late_ages_no_key() {
    let mut log = Log::new();
    let late = log.claim_step("late-1");
    log.now += DAY * 90;
    log.run_all((1..MAX_KEYS).map(|nth| format!("{}-{nth}", word(nth % 5))));
    log.apply(late);
    assert!(log.has("late-1"));
    assert_eq!(log.run("backup-1"), Outcome::Refused);
}

#[test]
fn the_horizon_of_a_rare_job_stays_where_its_keys_begin() {
    let mut log = Log::new();
    let horizon =
        |log: &Log, name: &str| log.record.horizon(key(name), Some(name.parse::<RunName>().unwrap().family()));
    let first_night = log.time();
    log.run("backup-1");
    log.now += DAY;
    let flood = log.time();
    log.run_all((1..MAX_KEYS).map(|nth| format!("{}-{nth}", word(nth % 5))));
    assert_eq!(horizon(&log, "new-1"), Timestamp::default());
    log.now += DAY;
    log.run("a-99999");
    assert_eq!(horizon(&log, "backup-2"), first_night);
    assert!(flood < horizon(&log, "new-1") && horizon(&log, "new-1") < log.time());
}

#[test]
fn all_keys_of_level_3_are_inherited() {
    let mut log = Log::new();
    let mut keys = Keys::default();
    let names: Vec<_> = (0..1_400).map(|nth| format!("{}-{nth}", word(nth % 30))).collect();
    log.runner = "😀".repeat(32);
    for (nth, name) in names.iter().enumerate() {
        let claim = MessageId { session: Session::new(uuid::Uuid::nil()), number: nth as u64 };
        log.index += 1;
        log.now += MINUTE;
        keys.apply(log.index, claim, log.claim_step(name));
        keys.apply(log.index, claim, Step::End { key: key(name), claim, state: Some(RunState::Finished(7)) });
    }
    log.record = Record::inherit(keys, log.index);
    for name in &names {
        let state = log.record.get(key(name)).map(|run| run.state);
        assert_eq!(state.or(log.record.get_old(key(name)).map(|run| run.state)), Some(RunState::Finished(7)));
    }
}

#[test]
fn a_full_record_leaves_the_proposals_their_room_in_a_snapshot() {
    for runner in ["a".into(), "😀".repeat(32)] {
        let mut log = Log { runner, ..Log::new() };
        log.fill();
        assert!(overlay::encode(&log.record).unwrap().len() <= 340 * 1024);
    }
}

#[test]
fn a_member_that_starts_from_snapshots_decides_as_one_that_has_the_whole_log() {
    let mut dice = SmallRng::seed_from_u64(4);
    let [mut whole, mut restored] = [Log::new(), Log::new()];
    for nth in 0..30_000 {
        let name = match dice.random_range(0..10) {
            0..3 => word(nth),
            3..6 => format!("{}-{nth}", word(dice.random_range(0..4_000))),
            _ => format!("poll-{}-{nth}", word(dice.random_range(0..3))),
        };
        let state = [None, Some(RunState::Lost), Some(RunState::Finished(1))][dice.random_range(0..3)];
        let has_ended = dice.random_ratio(19, 20);
        let pause = Duration::from_secs(dice.random_range(0..4));
        for log in [&mut whole, &mut restored] {
            let claim = log.claim(&name);
            if has_ended {
                log.apply(Step::End { key: key(&name), claim, state });
            }
            log.now += pause;
        }
        if nth % 3_001 == 0 {
            restored.restore();
        }
    }
    assert!(whole.record.history.forgotten_through.is_some());
    assert!(overlay::encode(&whole.record).unwrap() == overlay::encode(&restored.record).unwrap());
}
