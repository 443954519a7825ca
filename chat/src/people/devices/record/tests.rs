use group::Private;
use history::Session;
use overlay::PeerId;
use uuid::Uuid;

use super::*;
use crate::private::retention::LIFETIME;

#[test]
fn a_full_record_drops_read_messages_first_and_then_refuses() {
    let (mut record, mut log) = with_messages_from(&[1]);
    assert!(!record.has_room_for(&entry(1, 500)) && record.usage() >= 1.0);
    assert!(record.has_room_for(&entry(2, 0)), "one sender leaves room for the others");
    (0..500).for_each(|number| _ = record.insert(entry(2, number), &mut log, Timestamp::default()));
    record.acknowledge(entry(2, 499).id, &mut log);
    assert!(!record.has_room_for(&entry(3, 0)), "a hidden tab has not read them");
    record.mark_read(entry(2, 7).id, &mut log);
    assert!(record.has_room_for(&entry(3, 0)));
    record.insert(entry(3, 0), &mut log, Timestamp::default());
    assert_eq!((record.unread().count(), record.received(entry(2, 7).id)), (1000, None));
}

#[test]
fn a_client_that_never_reports_reading_never_fills_its_record() {
    let (mut record, mut log) = with_messages_from(&[1]);
    record.marks.reports_reading = false;
    record.acknowledge(entry(1, 499).id, &mut log);
    assert!(record.has_room_for(&entry(1, 500)));
}

#[test]
fn a_large_record_travels_whole_in_several_deltas() {
    let (record, _) = with_messages_from(&[1, 2]);
    let next = |last: &Delta| (last.through < record.version()).then(|| record.delta(last.through));
    let deltas: Vec<_> = std::iter::successors(Some(record.delta(0)), next).collect();
    assert!(deltas.len() > 1 && deltas.iter().flat_map(|delta| &delta.entries).eq(record.entries()));
}

#[test]
fn a_plain_guests_message_lasts_seven_days_and_no_other_copy_brings_it_back() {
    let (mut record, mut log) = with_messages_from(&[1]);
    record.set_plain_guest(true, &mut log, day(0));
    let week = LIFETIME.as_millis() as u64;
    record.expire(&mut log, Timestamp::from_millis(week - 1));
    assert_eq!(record.entries().count(), 500);
    record.expire(&mut log, Timestamp::from_millis(week));
    record.insert(entry(1, 0), &mut log, Timestamp::from_millis(week));
    assert_eq!((record.bytes(), log.rows.iter().filter(|row| row.value.is_none()).count()), (0, 500));
}

#[test]
fn an_accounts_message_lasts_ninety_days_or_seven_after_it_is_read() {
    let (mut record, mut log) = with_messages_from(&[1]);
    // There is no room for this many marks.
    read(&mut record, 0..300, day(20), &mut log);
    assert_eq!(shown_on(&mut record, 26, &mut log), 500);
    assert_eq!(shown_on(&mut record, 27, &mut log), 200);
    read(&mut record, 300..301, day(89), &mut log);
    assert_eq!([89, 90, 95, 96, 97].map(|day| shown_on(&mut record, day, &mut log)), [200, 1, 1, 0, 0]);
    assert_eq!((record.bytes(), log.bytes), (0, 0));
}

#[test]
fn a_copy_that_has_missed_the_reading_loses_the_text_and_brings_nothing_back() {
    let (mut home, mut log) = with_messages_from(&[1]);
    let (mut stale, mut stale_log) = with_messages_from(&[1]);
    read(&mut home, 0..500, day(1), &mut log);
    home.expire(&mut log, day(8));
    home.inherit(&stale, &mut log, day(9));
    stale.inherit(&home, &mut stale_log, day(9));
    assert!(home.entries().chain(stale.entries()).all(Entry::is_tombstone));
}

fn day(number: u64) -> Timestamp {
    Timestamp::from_millis(number * 24 * 3_600_000)
}

fn read(record: &mut PersonalRecord, numbers: std::ops::Range<u64>, at: Timestamp, log: &mut ChangeLog) {
    let read = numbers.map(|number| (entry(1, number).id, at)).collect();
    record.merge_marks(Marks { read, ..Marks::default() }, log);
}

fn shown_on(record: &mut PersonalRecord, number: u64, log: &mut ChangeLog) -> usize {
    record.expire(log, day(number));
    record.changes(0).added.len()
}

/// Returns a record in which each sender has used up their share.
fn with_messages_from(senders: &[u8]) -> (PersonalRecord, ChangeLog) {
    let mut record = PersonalRecord::new(Person([0; 6]));
    let mut log = ChangeLog::default();
    record.marks.reports_reading = true;
    for sender in senders {
        (0..500).for_each(|number| _ = record.insert(entry(*sender, number), &mut log, Timestamp::default()));
    }
    (record, log)
}

fn entry(sender: u8, number: u64) -> Entry {
    let uuid = Uuid::from_bytes([sender; 16]);
    let id = MessageId { session: Session::new(uuid), number };
    let [from, to] = [&format!("sender{sender}"), "ana"].map(|name| name.parse().unwrap());
    let sent_at = Timestamp::default();
    let private = Private { id, from, from_id: PeerId::new(uuid), to, text: "hi".into(), sent_at };
    Entry::new(private, PeerId::new(Uuid::nil()), false, sent_at)
}
