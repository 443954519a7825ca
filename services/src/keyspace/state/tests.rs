use super::*;
use crate::keyspace::tombstones::MAX_TOMBSTONES;
use crate::keyspace::{MAX_BYTES, MAX_KEYS, MAX_SESSIONS, MAX_VALUE_BYTES, SessionSpec, Terms};

const YES: Outcome = Outcome::Done(true);
const NO: Outcome = Outcome::Done(false);
const SECOND: Duration = Duration::from_secs(1);

#[test]
fn a_late_write_replaces_nothing_that_another_member_did_meanwhile() {
    let operations =
        [put("k", Condition::Always), Operation::Delete("k".into(), None), Operation::DeleteTree("".into())];
    for (exists, newer, late) in [(0, 0), (0, 1), (0, 2), (1, 0), (2, 0)].iter().flat_map(|&(newer, late)| {
        [false, true].map(|exists| (exists, operations[newer].clone(), operations[late].clone()))
    }) {
        let mut log = Log::default();
        log.write(put(if exists { "k" } else { "other" }, Condition::Always));
        let seen = log.index;
        assert_eq!(log.write_as(2, seen, newer), YES);
        // The late author's own deletion must not hide the other's.
        log.write_as(1, seen, Operation::Delete("unrelated".into(), None));
        assert_eq!(log.write_as(1, seen, late.clone()), Outcome::Stale, "{late:?}");
        assert_eq!(log.write(late), YES);
    }
}

#[test]
fn the_writes_of_one_member_do_not_refuse_each_other() {
    let (mut log, set) = (Log::default(), put("k", Condition::Always));
    for operation in [set.clone(), set.clone(), Operation::Delete("k".into(), None), set] {
        assert_eq!(log.write_as(1, 0, operation), YES);
    }
}

#[test]
fn a_deletion_concerns_only_its_own_key_and_prefixes() {
    for deletion in
        [Operation::Delete("a/k".into(), None), Operation::DeleteTree("a".into()), Operation::Destroy(id(1))]
    {
        let mut log = Log::default();
        log.write(create(1));
        log.write(put("a/k", Condition::Acquire(id(1))));
        log.write(put("b/k", Condition::Always));
        let known = log.index;
        log.write(deletion);
        let has_changed = |query| log.state.may_have_changed(&query, known);
        assert_eq!(["", "a/", "a/kk", "b/"].map(|it| has_changed(Query::Tree(it.into()))), [true, true, false, false]);
        assert_eq!(["a/k", "a/", "b/k"].map(|it| has_changed(Query::Key(it.into()))), [true, false, false]);
    }
}

#[test]
fn a_watcher_hears_of_a_deletion_whose_tombstone_is_forgotten() {
    let mut log = Log::default();
    let keys = (0..2 * MAX_TOMBSTONES).map(|number| format!("{number}/k"));
    let mut watchers = Vec::new();
    for key in keys {
        log.write(put(&key, Condition::Always));
        watchers.extend([Query::Key(key.clone()), Query::Tree(key.clone())].map(|query| (query, log.index)));
        log.write(Operation::Delete(key, None));
    }
    let mut snapshot = Vec::new();
    log.state.save(&mut snapshot).unwrap();
    for state in [Keyspace::load(&mut &snapshot[..]).unwrap(), log.state] {
        assert!(watchers.iter().all(|(query, known)| state.may_have_changed(query, *known)));
        assert!(!watchers.iter().any(|(query, _)| state.may_have_changed(query, state.index_of(query))));
    }
}

#[test]
fn only_the_latest_watcher_ends_a_session_or_hands_over() {
    let (mut log, remainders) = (Log::default(), vec![(Timer::Expire(id(1)), SECOND)]);
    log.write(create(1));
    log.apply(Command::Watch(fence(2)));
    for late in [Command::Watch(fence(1)), expire(1, 1), Command::Handover(fence(1), remainders.clone())] {
        assert_eq!(log.apply(late), NO);
    }
    log.apply(Command::Handover(fence(2), remainders.clone()));
    assert_eq!(log.apply(Command::Watch(fence(3))), Outcome::Watching { previous: Some(fence(2)), remainders });
    // That one may have renewed the session, so the remainders hold only once.
    assert_eq!(log.apply(Command::Watch(fence(4))), Outcome::Watching { previous: Some(fence(3)), remainders: vec![] });
    assert_eq!((log.apply(expire(4, 1)), log.state.session(id(1))), (YES, None));
}

#[test]
fn a_lock_delay_outlasts_its_deleted_key_and_is_lifted_alone() {
    let mut log = Log::default();
    log.apply(Command::Watch(fence(1)));
    for (session, key) in [(1, "a"), (2, "b")] {
        log.write(create(session));
        log.write(put(key, Condition::Acquire(id(session))));
        log.write(Operation::Destroy(id(session)));
    }
    log.write(create(3));
    log.apply(Command::Timeout(fence(1), Timer::Lift(id(1))));
    assert_eq!(log.state.usage().keys, 0);
    assert_eq!(["a", "b"].map(|key| log.write(put(key, Condition::Acquire(id(3))))), [YES, NO]);
}

#[test]
fn at_level_4_a_doubled_slash_is_refused_unless_it_is_stored_or_in_a_lock_delay() {
    const DOUBLED: Outcome = Outcome::Refused(Refusal::DoubledSlash);
    let mut log = Log::default();
    log.apply(Command::Watch(fence(1)));
    assert_eq!([create(1), create(2), put("a//k", Condition::Acquire(id(1)))].map(|it| log.write(it)), [YES; 3]);
    log.is_level_4 = true;
    let puts = ["a//k", "a/k", "a//new", "/a"].map(|key| log.write(put(key, Condition::Always)));
    assert_eq!(puts, [YES, YES, DOUBLED, DOUBLED]);
    let deletions = [Operation::Delete("b//k".into(), None), Operation::DeleteTree("b//".into())];
    assert_eq!(deletions.map(|it| log.write(it)), [DOUBLED; 2]);

    let queries = [Query::Key("a//k".into()), Query::Tree("a//".into())];
    assert!(!queries.iter().any(|query| log.state.is_misspelt(query)));
    log.write(Operation::Destroy(id(1)));
    assert!(!queries.iter().any(|query| log.state.is_misspelt(query)));
    assert_eq!(log.write(put("a//k", Condition::Acquire(id(2)))), NO);
    log.apply(Command::Timeout(fence(1), Timer::Lift(id(1))));
    assert!(queries.iter().all(|query| log.state.is_misspelt(query)));
    assert_eq!(log.write(put("a//k", Condition::Acquire(id(2)))), DOUBLED);
}

#[test]
fn a_named_lock_goes_to_its_waiters_in_order_and_clients_cannot_touch_it() {
    let mut log = Log::default();
    log.apply(Command::Watch(fence(1)));
    assert_eq!([3, 2, 1].map(|session| log.apply(lock(session, true))), [YES; 3]);
    assert_eq!(log.apply(lock(4, false)), Outcome::Refused(Refusal::Held("m".into())));
    log.write(Operation::Destroy(id(3)));
    assert_eq!(log.write(put("k", Condition::Acquire(id(3)))), Outcome::Refused(Refusal::InvalidSession));
    assert_eq!(log.state.read(&Query::Sessions).sessions, []);
    let holder = |log: &Log| (1..=3).find_map(|n| Some((n, log.state.session(id(n))?.token()?.round)));
    assert_eq!(holder(&log), Some((3, 2)));
    log.apply(Command::Unlock(id(3)));
    assert_eq!(holder(&log), Some((2, log.index)));
    log.apply(expire(1, 2));
    assert_eq!(holder(&log), None, "the stopping time is running");
    log.apply(Command::Timeout(fence(1), Timer::Lift(id(2))));
    assert_eq!(holder(&log), Some((1, log.index)));
}

#[test]
fn a_waiter_that_has_stepped_aside_is_passed_over_and_its_member_takes_the_place_again() {
    let mut log = Log::default();
    for (session, member) in [(1, "a"), (2, "b"), (3, "c"), (4, "d")] {
        log.apply(lock_at(member, session));
    }
    assert_eq!(log.apply(Command::StepAside(id(2))), NO, "it needs level 4");
    log.is_level_4 = true;
    assert_eq!([1, 2].map(|session| log.apply(Command::StepAside(id(session)))), [NO, YES]);
    assert_eq!((log.apply(Command::Unlock(id(2))), log.state.session(id(2))), (NO, None));
    log.apply(Command::Unlock(id(1)));
    assert_eq!((log.queue(), log.state.usage().waiting), ("c d".into(), 1));

    let mut saved = Vec::new();
    log.state.save(&mut saved).unwrap();
    log.state = Keyspace::load(&mut &saved[..]).unwrap();
    for (session, member) in [(5, "e"), (6, "b"), (7, "b")] {
        log.apply(lock_at(member, session));
    }
    assert_eq!(log.queue(), "c b d e b");
    log.apply(Command::Unlock(id(3)));
    assert_eq!(log.state.read(&Query::Locks).locks[0].session, id(6));
}

#[test]
fn a_kept_place_blocks_nobody_and_expires() {
    let mut log = Log { is_level_4: true, ..Log::default() };
    for command in [Command::Watch(fence(1)), lock_at("a", 1), lock_at("b", 2), Command::StepAside(id(2))] {
        log.apply(command);
    }
    log.apply(Command::Unlock(id(1)));
    assert_eq!(log.state.read(&Query::Locks).locks, []);
    for command in [lock_at("c", 3), lock_at("d", 4), expire(1, 2), lock_at("b", 5)] {
        assert_eq!(log.apply(command), YES);
    }
    assert_eq!(log.queue(), "c d b");
}

#[test]
fn a_waiter_takes_its_place_again_in_a_full_queue() {
    let mut log = Log { is_level_4: true, ..Log::default() };
    assert!((1..=MAX_SESSIONS as u128).all(|session| log.apply(lock(session, true)) == YES));
    log.apply(Command::StepAside(id(2)));
    assert_eq!(log.apply(lock_at("other", 0)), Outcome::Refused(Refusal::SessionsFull));
    assert_eq!(log.apply(lock(0, true)), YES);
}

#[test]
fn entries_and_snapshots_at_level_4_keep_their_bytes() {
    let mut log = Log { is_level_4: true, ..Log::default() };
    log.state.enter_level_3();
    let step_aside = Command::StepAside(id(3));
    assert_eq!([lock(2, true), lock(3, true), step_aside.clone()].map(|command| log.apply(command)), [YES; 3]);
    let mut saved = Vec::new();
    log.state.save(&mut saved).unwrap();
    assert_eq!(hex(step_aside.encode()) + &hex(saved), include_str!("golden_level_4.hex"));
}

#[test]
fn a_full_keyspace_refuses_only_what_would_grow_it() {
    for (size, fitting) in [(0, MAX_KEYS), (MAX_VALUE_BYTES, MAX_BYTES / (MAX_VALUE_BYTES + 5))] {
        let (mut log, value) = (Log::default(), bytes::Bytes::from(vec![0; size]));
        let put =
            |n| Operation::Put { key: format!("{n:05}"), value: value.clone(), flags: 0, condition: Condition::Always };
        assert!((0..fitting).all(|n| log.write(put(n)) == YES));
        assert_eq!(log.write(put(fitting)), Outcome::Refused(Refusal::KeysFull));
        assert_eq!([put(0), Operation::Delete("00000".into(), None), put(fitting)].map(|it| log.write(it)), [YES; 3]);
    }
    let mut log = Log::default();
    assert!((1..=MAX_SESSIONS as u128).all(|n| log.write(create(n)) == YES));
    assert_eq!(log.write(create(0)), Outcome::Refused(Refusal::SessionsFull));
    assert!(Command::Handover(fence(1), log.state.timers().collect()).encode().len() <= MAX_VALUE_BYTES);
    assert_eq!([Operation::Destroy(id(1)), create(0)].map(|it| log.write(it)), [YES; 2]);
}

#[test]
fn entries_and_snapshots_keep_their_bytes() {
    let write = |operation| Command::Write { seen: 99, waited_ms: 1, operation };
    let commands = [
        Command::Watch(fence(1)),
        write(create(1)),
        write(put("a", Condition::Acquire(id(1)))),
        write(put("b", Condition::Always)),
        write(put("b", Condition::Index(4))),
        write(put("b", Condition::Release(id(1)))),
        write(Operation::Delete("c".into(), Some(1))),
        write(Operation::DeleteTree("d".into())),
        write(Operation::Destroy(id(1))),
        lock(2, true),
        lock(3, true),
        Command::Unlock(id(4)),
        expire(1, 4),
        Command::Handover(fence(1), vec![(Timer::Lift(id(1)), SECOND)]),
    ];
    let (mut log, mut saved) = (Log::default(), Vec::new());
    commands.iter().for_each(|command| _ = log.apply(command.clone()));
    log.state.save(&mut saved).unwrap();
    assert_eq!(Keyspace::load(&mut &saved[..]).unwrap(), log.state);
    assert!((0..saved.len()).all(|length| Keyspace::load(&mut &saved[..length]).is_err()));
    assert_eq!(
        commands.iter().map(Command::encode).chain([saved]).map(hex).collect::<String>(),
        include_str!("golden.hex")
    );
}

#[test]
fn entries_and_snapshots_at_level_3_keep_their_bytes() {
    let mut log = Log::default();
    log.state.enter_level_3();
    log.apply(Command::Watch(fence(1)));
    assert_eq!([2, 3].map(|session| log.apply(lock(session, true))), [YES; 2]);
    let commands = [Command::Revoke(id(2)), Command::Date(id(2), 7), Command::Dequeue(id(3))];
    assert_eq!(commands.clone().map(|command| log.apply(command)), [YES; 3]);
    let mut saved = Vec::new();
    log.state.save(&mut saved).unwrap();
    assert_eq!(Keyspace::load(&mut &saved[..]).unwrap(), log.state);
    assert_eq!(
        commands.iter().map(Command::encode).chain([saved]).map(hex).collect::<String>(),
        include_str!("golden_level_3.hex")
    );
}

#[test]
fn a_revocation_needs_level_3_moves_no_timer_and_survives_a_snapshot() {
    let mut log = Log::default();
    assert_eq!([1, 2].map(|session| log.apply(lock(session, true))), [YES; 2]);
    assert_eq!(log.apply(Command::Revoke(id(1))), NO);
    log.state.enter_level_3();
    let timers: Vec<_> = log.state.timers().collect();
    assert_eq!([1, 2].map(|session| log.apply(Command::Revoke(id(session)))), [YES, NO]);
    log.apply(Command::Date(id(1), 7));
    let mut saved = Vec::new();
    log.state.save(&mut saved).unwrap();
    let loaded = Keyspace::load(&mut &saved[..]).unwrap();
    assert_eq!((loaded.session(id(1)), loaded.timers().collect()), (None, timers));
    assert_eq!(loaded.read(&Query::Locks).locks[0].since, Some(7));
}

#[test]
fn at_level_3_each_kind_and_name_of_session_leaves_room_for_the_others() {
    let mut log = Log::default();
    log.state.enter_level_3();
    let named = |number: u128| Terms { name: number.to_string(), ..terms() };
    assert_eq!((0..1_100).filter(|number| log.apply(lock(*number, true)) == YES).count(), MAX_SESSIONS);
    let other_lock = |number| Command::Lock { id: id(number), terms: named(number), waits: true };
    assert_eq!((2_000..2_200).filter(|number| log.apply(other_lock(*number)) == YES).count(), 128);
    let client = |number| Operation::Create(id(number), SessionSpec { terms: named(number), deletes: true });
    assert_eq!((3_000..3_200).filter(|number| log.write(client(*number)) == YES).count(), 128);
}

#[derive(Default)]
struct Log {
    state: Keyspace,
    index: u64,
    is_level_4: bool,
}

impl Log {
    fn apply_as(&mut self, author: u128, command: Command) -> Outcome {
        self.index += 1;
        let author = history::Session::new(Uuid::from_u128(author));
        if self.is_level_4 {
            self.state.apply_at_level_4(self.index, author, &command)
        } else {
            self.state.apply(self.index, author, &command)
        }
    }

    /// Returns the members of the first lock's holder and waiters, in their order.
    fn queue(&self) -> String {
        let lock = self.state.read(&Query::Locks).locks.remove(0);
        [vec![lock.terms.member], lock.waiting].concat().join(" ")
    }

    fn apply(&mut self, command: Command) -> Outcome {
        self.apply_as(1, command)
    }

    fn write_as(&mut self, author: u128, seen: u64, operation: Operation) -> Outcome {
        self.apply_as(author, Command::Write { seen, waited_ms: 0, operation })
    }

    fn write(&mut self, operation: Operation) -> Outcome {
        self.write_as(1, self.index, operation)
    }
}

fn hex(bytes: Vec<u8>) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>() + "\n"
}

fn id(number: u128) -> SessionId {
    SessionId(Uuid::from_u128(number))
}

fn fence(round: u64) -> Fence {
    let peer = PeerId::new(Uuid::from_u128(9));
    Fence { history_id: HistoryId::founded(peer), round, peer }
}

fn terms() -> Terms {
    Terms { name: "n".into(), member: "m".into(), ttl: SECOND, delay: SECOND }
}

fn put(key: &str, condition: Condition) -> Operation {
    Operation::Put { key: key.into(), value: "v".into(), flags: 7, condition }
}

fn create(session: u128) -> Operation {
    Operation::Create(id(session), SessionSpec { terms: terms(), deletes: true })
}

fn lock(session: u128, waits: bool) -> Command {
    Command::Lock { id: id(session), terms: terms(), waits }
}

fn lock_at(member: &str, session: u128) -> Command {
    Command::Lock { id: id(session), terms: Terms { member: member.into(), ..terms() }, waits: true }
}

fn expire(round: u64, session: u128) -> Command {
    Command::Timeout(fence(round), Timer::Expire(id(session)))
}
