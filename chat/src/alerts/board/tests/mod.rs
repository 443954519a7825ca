mod routes;

use group::Timestamp;
use history::{MessageId, Session};
use overlay::PeerId;
use uuid::Uuid;

use super::choice::Chooser;
use super::*;
use crate::alert::Alert;
use crate::alerting::layout::start_line;
use crate::id::{HookId, Person};
use crate::mention::Audience;
use crate::syntax::AlertState::{self, Firing, Resolved};

const BOTH: &str = "**2 firing, 0 resolved**\n**[FIRING] A** (x=1)\n@ana\n**[FIRING] B** (x=1)\n@ben";
const ONLY_B: &str = "**[FIRING] B** (x=1)\n@ben";

#[test]
fn an_acknowledgement_takes_the_alerts_that_call_its_author_or_else_all() {
    let mut log = Log::new();
    let both = log.post(1, "group", BOTH);
    log.reply(2, "ana", both, "[+] ack");
    assert_eq!(log.open(), ["A (x=1) ana", "B (x=1)"]);
    log.reply(3, "cy", both, "[+] ack");
    log.reply(4, "ana", both, "[-] ack");
    assert_eq!(log.open(), ["A (x=1) cy", "B (x=1) cy"]);
}

#[test]
fn a_late_acknowledgement_takes_neither_a_colleagues_alert_nor_the_next_outage() {
    let mut log = Log::new();
    let first = log.post(1, "group", BOTH);
    log.post(2, "group", ONLY_B);
    log.post(3, "group", BOTH);
    log.reply(4, "ana", first, "[+] ack");
    assert_eq!(log.open(), ["A (x=1)", "B (x=1)"]);
}

#[test]
fn only_a_complete_post_ends_the_alerts_that_it_omits() {
    let mut log = Log::new();
    log.post(1, "group", BOTH);
    log.post(2, "group", &format!("The sender has left out 1 more.\n{ONLY_B}"));
    log.post(3, "group", &format!("**2 firing, 0 resolved**\n{ONLY_B}\n… shortened"));
    log.post(4, "other", "**[RESOLVED] A** (x=1)");
    assert_eq!(log.open().len(), 2);
    log.post(5, "group", ONLY_B);
    assert_eq!(log.open(), ["B (x=1)"]);
}

#[test]
fn posts_give_the_same_alerts_in_whatever_order_a_partition_delivers_them() {
    for (series, texts, open) in [
        ("group", [ONLY_B, BOTH, ONLY_B], &["B (x=1)"][..]),
        ("", ["[FIRING] A\ndb1", "[RESOLVED] A", "[FIRING] A\ndb2"], &["A"]),
        ("", ["[FIRING:1] A (db1)", "[FIRING:2] A", "[RESOLVED] A"], &[]),
        ("", ["[FIRING:1] A (web warn)", "[FIRING:1] A (db)", "[RESOLVED] A (web warn)"], &["A (db)"]),
        ("key", ["[FIRING] x", "[FIRING] y", "[RESOLVED] z"], &[]),
    ] {
        for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
            let mut log = Log::new();
            order.into_iter().for_each(|nth| _ = log.post(nth as u64, series, texts[nth]));
            assert_eq!(log.open(), open, "{texts:?} in the order {order:?}");
        }
    }
}

#[test]
fn a_late_resolution_frees_the_outage_after_it() {
    let mut log = Log::new();
    let first = log.post(1, "", "[FIRING] A");
    log.reply(2, "ana", first, "[+] ack");
    log.post(4, "", "[FIRING] A");
    log.post(3, "", "[RESOLVED] A");
    assert_eq!(log.open(), ["A"]);
}

#[test]
fn an_update_without_a_mention_calls_the_same_people_until_the_outage_ends() {
    let mut log = Log::new();
    for (minute, text, calls) in
        [(1, "[FIRING] A @ana", true), (2, "[FIRING] still", true), (3, "[OK]", true), (4, "[FIRING] A", false)]
    {
        log.post(minute, "key", text);
        assert_eq!(log.table.iter().any(|row| !row.description.calls.is_empty()), calls, "{text}");
    }
}

#[test]
fn a_firing_four_hours_after_the_acknowledgement_opens_the_alert_again() {
    let mut log = Log::new();
    let first = log.post(0, "", "[FIRING] A");
    (1..100).for_each(|minute| _ = log.post(minute, "", "[FIRING] A"));
    log.reply(100, "ana", first, "[+] ack");
    log.post(340, "", "[FIRING] A");
    assert_eq!(log.open(), ["A ana"]);
    log.post(341, "", "[FIRING] A");
    assert_eq!(log.open(), ["A"]);
}

#[test]
fn an_acknowledgement_from_a_backup_covers_no_firing_after_it() {
    let mut log = Log::new();
    let both = log.post(1, "", "[FIRING] A\n[FIRING] B");
    log.reply(2, "ana", both, "[+] ack");
    let again = log.post(4, "", "[FIRING] A");
    // The fact may arrive after the firing, and a second restore must not hide the first.
    for backups in [&[3][..], &[3, 5]] {
        log.learn_of_restores(backups);
        assert_eq!(log.open(), ["A", "B ana"], "{backups:?}");
    }
    log.reply(6, "ben", again, "[+] ack");
    log.post(7, "", "[FIRING] A");
    assert_eq!(log.open(), ["A ben", "B ana"]);
}

#[test]
fn a_clearly_later_start_begins_an_outage_that_nobody_has_taken() {
    // The sender's clock is years ahead of the members'. Its replicas notice one outage up to a minute apart.
    for (start, open) in [(0, "A ana"), (60, "A ana"), (-600, "A ana"), (600, "A")] {
        let mut log = Log::new();
        let first = log.post(1, "group", &since(Firing, 0));
        log.reply(2, "ana", first, "[+] ack");
        log.post(20, "group", &since(Firing, start));
        assert_eq!(log.open(), [open], "{start} s later");
        log.reply(21, "ben", first, "[+] ack");
        assert_eq!(log.open()[0].contains("ben"), open != "A", "{start} s later");
    }
}

#[test]
fn a_post_without_a_start_continues_the_outage() {
    let mut log = Log::new();
    let first = log.post(1, "group", "**[FIRING] A**");
    log.reply(2, "ana", first, "[+] ack");
    log.post(3, "group", &since(Firing, 0));
    log.post(4, "group", "**[FIRING] A**");
    assert_eq!(log.open(), ["A ana"]);
    log.post(5, "group", &since(Firing, 600));
    assert_eq!(log.open(), ["A"]);
}

#[test]
fn a_firing_after_a_resolution_opens_an_untaken_alert_even_with_the_same_start() {
    for end in [&*since(Resolved, 0), "**[RESOLVED] A**"] {
        for minute in [2, 3, 4] {
            let mut log = Log::new();
            let first = log.post(1, "group", &since(Firing, 0));
            log.reply(1, "ana", first, "[+] ack");
            log.post(2, "group", end);
            assert_eq!(log.open(), [""; 0], "{end}");
            log.post(minute, "group", &since(Firing, 0));
            assert_eq!(log.open(), ["A"], "{end}, then a firing at minute {minute}");
        }
    }
}

#[test]
fn a_firing_reopens_an_alert_that_a_person_has_closed() {
    let mut log = Log::new();
    let first = log.post(1, "group", &since(Firing, 0));
    let id = log.table.iter().find(|row| row.is_open()).unwrap().identity.id;
    log.reply(2, "ana", first, &closing_text(id));
    assert_eq!(log.open(), [""; 0]);
    log.post(2, "group", &since(Firing, 0));
    assert_eq!(log.open(), ["A"]);
}

#[test]
fn a_late_retry_ends_no_alert_that_has_begun_since() {
    let mut log = Log::new();
    log.post(1, "group", &since(Firing, 0));
    log.post(2, "group", &format!("**1 firing, 1 resolved**\n**[FIRING] B**\n{}", since(Resolved, 0)));
    // The sender retries at each member.
    for _member in 0..2 {
        log.post(3, "group", &since(Firing, 0));
        assert_eq!(log.open(), ["A", "B"]);
    }
    // This is too late for a retry, so the omission counts.
    log.post(4, "group", &since(Firing, 0));
    assert_eq!(log.open(), ["A"]);
}

#[test]
fn a_removed_member_has_no_alerts() {
    let mut log = Log::new();
    let both = log.post(1, "group", BOTH);
    log.reply(2, "ana", both, "[+] ack");
    log.reply(3, "ben", both, "[+] ack");
    log.chat.handle_removed([PeerId::new(Uuid::from_bytes([b'a'; 16]))]);
    assert_eq!(log.open(), ["A (x=1)", "B (x=1) ben"]);
}

#[test]
fn a_full_table_keeps_its_open_alerts_and_frees_the_ended_ones() {
    let mut log = Log::new();
    (0..=MAX_ALERTS).for_each(|nth| _ = log.post(1, "", &format!("[FIRING] host{nth}")));
    assert_eq!(log.open().len(), MAX_ALERTS);
    assert!(log.table.losses.overflowed_at.is_some());
    log.post(2, "", "[RESOLVED] host0");
    log.post(3, "", "[FIRING] A");
    assert_eq!(log.open()[..2], ["A", "host1"]);
}

#[test]
fn a_plain_ack_takes_each_of_ones_own_alerts_and_then_no_other() {
    let mut log = Log::new();
    let alerts = ["[FIRING] Old", "[FIRING] A\n@ana", "[FIRING] B\n@all", "Note\n@ana", "[FIRING] C\n@ben"];
    for (minute, text) in (1..).zip(alerts) {
        log.post(minute, "", text);
    }
    assert_eq!([(); 5].map(|()| log.ack(10, "ana", &[])), ["B", "A", "Note", "Note", "Note"]);
    assert_eq!(log.open(), ["A ana", "B ana", "C", "Note ana", "Old"]);
}

#[test]
fn a_retry_or_a_second_host_takes_no_older_alert() {
    let mut log = Log::new();
    log.post(1, "", "[FIRING] Database");
    log.post(2, "", "[FIRING] Certificate");
    log.post(3, "", "Maintenance tonight\n@all");
    assert_eq!(["ana", "ana", "ben"].map(|name| log.ack(4, name, &[])), ["Certificate"; 3]);
}

#[test]
fn a_late_ack_takes_nothing_for_an_hour_however_often_the_resolution_is_repeated() {
    let mut log = Log::new();
    log.post(1, "", "[FIRING] Web\n@ben");
    log.post(2, "", "[FIRING] Database\n@cy");
    log.post(10, "", "[RESOLVED] Web");
    log.post(60, "", "[RESOLVED] Web");
    assert_eq!(log.ack(69, "ben", &[]), "nothing, because Web has ended");
    assert_eq!(log.ack(70, "ben", &[]), "Database");
}

#[test]
fn after_a_recovery_a_plain_ack_takes_the_newest_alert_that_has_begun_since_and_no_other() {
    let mut log = Log::new();
    log.post(1, "", "[FIRING] Old");
    log.post(2, "", "[FIRING] Web\n@all");
    log.post(3, "", "[RESOLVED] Web");
    log.post(4, "", "[FIRING] Mail");
    log.post(5, "", "[FIRING] Shop");
    log.post(6, "", "[FIRING] Old");
    assert_eq!(log.ack(7, "ben", &[]), "Shop");
    log.post(8, "", "[FIRING] Mail");
    assert_eq!(log.ack(9, "ben", &[]), "Shop");
    assert_eq!(log.open(), ["Mail", "Old", "Shop ben"]);
}

#[test]
fn after_a_recovery_a_plain_ack_takes_no_earlier_outage_no_notice_and_no_colleagues_alert() {
    for text in ["[FIRING] Old", "A notice", "A notice\n@all", "[FIRING] Database\n@cy"] {
        let mut log = Log::new();
        log.post(1, "", "[FIRING] Web\n@ben");
        log.post(2, "", "[FIRING] Old");
        log.post(3, "", "[RESOLVED] Web");
        log.post(4, "", text);
        assert_eq!(log.ack(5, "ben", &[]), "nothing, because Web has ended", "{text}");
    }
}

#[test]
fn after_a_recovery_a_plain_ack_leaves_the_other_alerts_of_the_same_message() {
    let mut log = Log::new();
    log.post(1, "", "[FIRING] Web\n@cy");
    log.post(2, "", "[RESOLVED] Web");
    log.post(3, "group", &format!("**2 firing, 0 resolved**\n**[FIRING] A**\n{ONLY_B}"));
    assert_eq!(log.ack(4, "cy", &[]), "only A");
}

#[test]
fn an_ended_alert_does_not_keep_anybody_from_their_open_one() {
    let mut log = Log::new();
    log.post(1, "", "[FIRING] Disk\n@ben");
    log.post(2, "", "[FIRING] Web\n@ben");
    log.post(3, "", "[RESOLVED] Web");
    assert_eq!([(); 2].map(|()| log.ack(4, "ben", &[])), ["Disk"; 2]);
}

#[test]
fn whoever_holds_an_alert_takes_none_that_mentions_nobody() {
    for held in ["[FIRING] Held\n@ana", "[FIRING] Held"] {
        for newest in ["[FIRING] Newest", "Newest\n@all"] {
            let mut log = Log::new();
            log.post(1, "", held);
            assert_eq!(log.ack(2, "ana", &[]), "Held");
            log.post(3, "", newest);
            assert_eq!(log.ack(4, "ana", &[]), "Held", "{held}, then {newest}");
            log.post(5, "", "[FIRING] Own\n@ana");
            assert_eq!(log.ack(6, "ana", &[]), "Own");
        }
    }
}

#[test]
fn whoever_holds_an_alert_takes_none_that_has_joined_its_message_or_followed_their_own() {
    let mut log = Log::new();
    log.post(1, "group", "**[FIRING] A**");
    log.ack(2, "ana", &[]);
    log.post(3, "group", "**2 firing, 0 resolved**\n**[FIRING] A**\n**[FIRING] B**");
    assert_eq!(log.ack(4, "ana", &[]), "only A");

    log.post(5, "", "[FIRING] Web\n@ana");
    log.post(6, "", "[RESOLVED] Web");
    log.post(7, "", "[FIRING] Shop");
    assert_eq!(log.ack(8, "ana", &[]), "only A");
}

#[test]
fn the_fallback_takes_the_alert_that_has_paged_them() {
    let mut log = Log::new();
    log.post(1, "", "[FIRING] Raid\n@all");
    log.ack(2, "cy", &[]);
    log.post(3, "", "[FIRING] Paged\n@ben");
    log.post(4, "", "[FIRING] Fresh\n@cy");
    assert_eq!([(); 2].map(|()| log.ack(5, "ana", &["Paged"])), ["Paged"; 2]);
}

#[test]
fn the_fallback_takes_neither_a_newer_alert_of_the_same_message_nor_any_after_a_recovery() {
    let mut log = Log::new();
    log.post(1, "group", ONLY_B);
    log.post(2, "group", BOTH);
    assert_eq!(log.ack(3, "dee", &["B (x=1)"]), "only B (x=1)");
    log.post(4, "group", "**[FIRING] A** (x=1)\n@ana");
    assert_eq!(log.ack(5, "dee", &["B (x=1)"]), "nothing, because B (x=1) has ended");
}

/// Returns a post about the alert `A`, whose outage began so many seconds after a fixed time.
fn since(state: AlertState, seconds: i64) -> String {
    let start = Timestamp::from_millis(1_800_000_000_000_u64.saturating_add_signed(seconds * 1000));
    format!("**{} A**\n{}", state.mark(), start_line(state, start))
}

struct Log {
    table: Table,
    chat: Chat,
    len: u64,
}

impl Log {
    fn new() -> Self {
        let chat = Chat::new(PeerId::new(Uuid::nil()), Vec::new(), testkit::start());
        Self { table: Table::default(), chat, len: 0 }
    }

    /// Takes the minutes of the backups. Each becomes extended fact 21, in the protocol's bytes.
    fn learn_of_restores(&mut self, minutes: &[u64]) {
        let fact = |minute: u64| [&21_u32.to_be_bytes()[..], &(minute * 60_000).to_be_bytes()[..]].concat();
        let records: Vec<_> =
            minutes.iter().map(|minute| Record::put(Record::EXTENDED_FACT, &fact(*minute), &())).collect();
        self.chat = Chat::new(PeerId::new(Uuid::nil()), records, testkit::start());
    }

    fn post(&mut self, minute: u64, series: &str, text: &str) -> MessageId {
        let alert = Alert::new(HookId([0; 32]), text.into(), (series, &self.len.to_be_bytes()), [0; 4]);
        let annotation = Annotation { key: Some((Person::HOOK, alert.key)), ..Annotation::default() };
        self.append(minute, Person::HOOK, "prom", text, &annotation)
    }

    /// Stores the rows, and reads them again.
    fn restart(&mut self, keeps: impl Fn(&Record) -> bool) {
        let rows: Vec<_> = self.table.iter().cloned().collect();
        self.table.confirm(|table| rows.into_iter().for_each(|row| table.put(row)));
        let mut records = self.table.take_records();
        records.retain(|record| record.value.is_some() && keeps(record));
        let StoredBoard { mut rows, losses, .. } = StoredBoard::read(&records).unwrap();
        assert!(extra::restore_all(&records, &mut rows).is_empty());
        self.table = Table::restore(rows, losses);
    }

    fn reply(&mut self, minute: u64, name: &str, target: MessageId, text: &str) {
        let annotation = Annotation { reply_to: Some(target), ..Annotation::default() };
        self.append(minute, Person([name.as_bytes()[0]; 6]), name, text, &annotation);
    }

    /// Gives a plain `ack`, and says what it has taken. `paged` has the headlines of the alerts that have paged its
    /// author.
    fn ack(&mut self, minute: u64, name: &str, paged: &[&str]) -> String {
        let names = Audience::default().with_reserved([name.parse().unwrap()].into());
        let identities = &[Person([name.as_bytes()[0]; 6])];
        let now = Timestamp::from_millis(minute * 60_000);
        let chooser = Chooser { table: &self.table, chat: &self.chat, names, identities, now };
        match chooser.choose(|_| true, |row| paged.contains(&row.description.headline.as_str())) {
            Choice::Message(id) => {
                self.reply(minute, name, id, "[+] ack");
                self.table.iter().find(|row| row.latest().stamp.id == id).unwrap().description.headline.clone()
            }
            Choice::Alerts(alerts) => alerts.iter().fold("only".into(), |text, alert| text + " " + &alert.headline),
            Choice::Ended(alert) => format!("nothing, because {} has ended", alert.headline),
            Choice::Retracted => "nothing, because it was retracted".into(),
            Choice::Nothing => "nothing".into(),
        }
    }

    /// Each message comes from another member.
    fn append(&mut self, minute: u64, author: Person, name: &str, text: &str, annotation: &Annotation) -> MessageId {
        self.len += 1;
        let message = Message {
            id: MessageId { session: Session::new(Uuid::from_u128(self.len.into())), number: 1 },
            from: name.parse().unwrap(),
            from_id: author.user_id(PeerId::new(Uuid::nil()), 0),
            text: text.into(),
            sent_at: Timestamp::from_millis(minute * 60_000),
            earlier: false,
        };
        let input = Input::read(&message, annotation, Some(self.len), || false, &self.chat).unwrap();
        input.apply(&mut self.table, &self.chat);
        message.id
    }

    fn open(&self) -> Vec<String> {
        let describe = |row: &Row| {
            row.takers(&self.chat)
                .fold(row.description.headline.clone(), |text, taker| format!("{text} {}", taker.name))
        };
        let mut open: Vec<_> = self.table.iter().filter(|row| row.is_open()).map(describe).collect();
        open.sort();
        open
    }
}
