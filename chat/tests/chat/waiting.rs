//! Private messages that wait.

use std::time::Duration;

use chat::{Action, Chat, KeepError, KeptState, Person, Role, Update};
use group::{Event, LeftReason, Now, Record, Timestamp};

use crate::{message, peer};

fn day(number: u64) -> Now {
    let time = Duration::from_secs(number * 24 * 3600);
    Now { instant: testkit::start() + time, wall: Timestamp::from_millis(time.as_millis() as u64) }
}

fn join(chat: &mut Chat, number: usize, name: &str) {
    join_as(chat, number, name, Role::Member);
}

fn join_as(chat: &mut Chat, number: usize, name: &str, role: Role) {
    chat.handle_joined(peer(number), name.parse().expect("it is a name"), role, day(0).wall);
}

fn leave(chat: &mut Chat, number: usize, name: &str) {
    let name = name.parse().expect("it is a name");
    chat.handle_event(&Event::Left { id: peer(number), name, reason: LeftReason::Left, detail: String::new() }, day(0));
}

/// Returns the rows that the chat has asked to store so far.
fn stored(chat: &mut Chat) -> Vec<Record> {
    let mut rows = Vec::new();
    while let Some(action) = chat.poll_action() {
        if let Action::Store(row) = action {
            rows.push(row);
        }
    }
    rows
}

/// Returns the chat of alice, who has seen bob leave.
fn without_bob() -> Chat {
    let mut chat = Chat::new(peer(0), Vec::new(), day(0).instant);
    join(&mut chat, 0, "alice");
    join(&mut chat, 1, "bob");
    leave(&mut chat, 1, "bob");
    chat
}

fn texts(chat: &mut Chat, now: Now) -> Vec<String> {
    chat.poll_deliveries(|| message(99), now.wall).into_iter().map(|private| private.text).collect()
}

#[test]
fn a_message_waits_for_its_reader_and_not_for_somebody_who_takes_their_name() {
    let mut chat = without_bob();
    chat.keep(message(1), peer(0), "bob", "psst".into(), day(0)).unwrap();
    join(&mut chat, 2, "bob");
    assert_eq!(texts(&mut chat, day(0)), [""; 0]);
    join(&mut chat, 1, "bob-2");
    assert_eq!(texts(&mut chat, day(0)), ["psst"]);
}

#[test]
fn nothing_waits_for_somebody_who_could_not_be_recognised_on_their_return() {
    for role in [Role::Diskless, Role::User] {
        let mut chat = without_bob();
        join_as(&mut chat, 2, "cy", role);
        leave(&mut chat, 2, "cy");
        for address in ["cy".to_owned(), peer(2).to_string()] {
            let refusal = chat.keep(message(1), peer(0), &address, "psst".into(), day(0));
            assert!(matches!(refusal, Err(KeepError::NoLastingIdentity(_))), "{role:?}: {refusal:?}");
        }
    }
}

#[test]
fn a_message_to_a_visitor_ends_with_the_visit_even_across_a_restart() {
    for (role, restarts) in [(Role::Diskless, false), (Role::Diskless, true), (Role::User, true)] {
        let mut chat = without_bob();
        join_as(&mut chat, 2, "cy", role);
        chat.keep(message(1), peer(0), "cy", "psst".into(), day(0)).unwrap();
        if restarts {
            chat = Chat::new(peer(0), stored(&mut chat), day(0).instant);
        }
        leave(&mut chat, 2, "cy");
        join_as(&mut chat, 3, "cy", role);
        assert_eq!(texts(&mut chat, day(0)), [""; 0]);
        assert_eq!(chat.kept(Person::of(peer(0)))[0].state, KeptState::Expired);
    }
}

#[test]
fn a_message_that_the_previous_release_stored_for_a_name_still_arrives() {
    let mut chat = without_bob();
    join_as(&mut chat, 2, "cy", Role::Diskless);
    chat.keep(message(1), peer(0), "cy", "psst".into(), day(0)).unwrap();
    // That release has the same row under another kind.
    let mut rows = stored(&mut chat);
    rows.iter_mut().for_each(|row| row.kind = row.kind.replace("kept for visit", "kept"));
    let mut chat = Chat::new(peer(0), rows, day(0).instant);
    join_as(&mut chat, 3, "cy", Role::Diskless);
    assert_eq!(texts(&mut chat, day(0)), ["psst"]);
}

#[test]
fn a_message_waits_while_two_people_have_its_readers_name() {
    let mut chat = without_bob();
    chat.keep(message(1), peer(0), "bob", "psst".into(), day(0)).unwrap();
    [1, 2].into_iter().for_each(|number| join(&mut chat, number, "bob"));
    assert_eq!(texts(&mut chat, day(0)), [""; 0]);
    join(&mut chat, 2, "bob-2");
    assert_eq!(texts(&mut chat, day(0)), ["psst"]);
}

#[test]
fn a_message_that_is_refused_holds_up_only_its_own_author() {
    let mut chat = without_bob();
    [(1, "bob"), (2, "kim")].into_iter().for_each(|(number, name)| join(&mut chat, number, name));
    for (number, author, text) in [(1, 2, "refused"), (2, 2, "next"), (3, 0, "other")] {
        chat.keep(message(number), peer(author), "bob", text.into(), day(0)).unwrap();
    }
    assert_eq!(texts(&mut chat, day(0)), ["refused", "other"]);
}

#[test]
fn a_message_to_a_member_expires_after_ninety_days_and_its_author_is_told() {
    let mut chat = without_bob();
    chat.keep(message(1), peer(0), "bob", "psst".into(), day(0)).unwrap();
    for (number, expected) in [(89, None), (90, Some(KeptState::Expired))] {
        chat.handle_timeout(day(number));
        assert_eq!(texts(&mut chat, day(number)), [""; 0]);
        let told = std::iter::from_fn(|| chat.poll_action()).find_map(|action| match action {
            Action::Notify(Update::Kept(kept)) => Some(kept.state),
            _ => None,
        });
        assert_eq!(told, expected);
    }
    join(&mut chat, 1, "bob");
    assert_eq!(texts(&mut chat, day(90)), [""; 0]);
}

#[test]
fn the_mailbox_takes_a_bounded_number_and_none_for_strangers() {
    let mut chat = without_bob();
    let mut keep = |number, to| chat.keep(message(number), peer(0), to, "psst".into(), day(0));
    assert!(matches!(keep(1, "eve"), Err(KeepError::Unknown(_))));
    assert_eq!((1..1000).take_while(|number| keep(*number, "bob").is_ok()).count(), 100);
}

#[test]
fn full_shares_block_neither_other_recipients_nor_the_next_week() {
    let mut chat = without_bob();
    let mut number = 0;
    let mut fill = |chat: &mut Chat, to: &str, now| {
        let sent = std::iter::repeat_with(|| {
            number += 1;
            chat.keep(message(number), peer(0), to, "psst".into(), now)
        });
        sent.take_while(Result::is_ok).count()
    };
    assert_eq!([0, 6, 7].map(|number| fill(&mut chat, "bob", day(number))), [100, 0, 100]);
    let taken = Vec::from_iter((2..22).map(|other| {
        let name = format!("m{other}");
        join(&mut chat, other, &name);
        let left = Event::Left {
            id: peer(other),
            name: name.parse().unwrap(),
            reason: LeftReason::Left,
            detail: String::new(),
        };
        chat.handle_event(&left, day(7));
        fill(&mut chat, &name, day(7))
    }));
    assert_eq!(taken, [&[100; 18][..], &[10; 2]].concat());
}
