//! Rooms, the hooks that post to them, and edits.

use std::time::Duration;

use chat::RoomChange::{Archive, Create, Reopen, SetTopic};
use chat::{Alert, Annotation, EditError, Person, RoomChange, RoomError, Token};
use group::Message;

use super::{Stored, after, message, peer};

#[test]
fn the_largest_room_fits_a_fact_and_a_slow_clock_can_change_it() {
    let [mut ana, mut ben] = pair();
    let name = "障".repeat(16);
    let by = "𠀀".repeat(32).parse().unwrap();
    ana.chat.change_room(&name, Create("x".repeat(256)), by, after(Duration::from_secs(3600))).unwrap();
    ana.meet(&mut ben);
    change(&mut ben, &name, Archive).unwrap();
    ana.meet(&mut ben);
    assert!(matches!(ana.restart().chat.rooms().find_open(&name), Err(RoomError::Archived(_))));
}

#[test]
fn a_replaced_topic_is_dropped_once_the_chat_erases_and_is_never_taken_back() {
    let has_secret =
        |member: &Stored| member.disk.iter().any(|it| String::from_utf8_lossy(&it.key).contains("hunter2"));
    let [mut ana, mut ben] = pair();
    change(&mut ana, "db", Create("hunter2".into())).unwrap();
    change(&mut ana, "db", SetTopic("see the vault".into())).unwrap();
    ana.meet(&mut ben);
    let mut ana = ana.restart();
    assert!(has_secret(&ana), "version 0.1.6 needs every change");

    ana.chat.begin_level_4();
    ana.meet(&mut ben);
    let mut newcomer = Stored::start(2, Vec::new());
    ana.meet(&mut newcomer);
    for member in [ana.restart(), newcomer.restart()] {
        assert!(!has_secret(&member));
        assert_eq!(member.chat.rooms().find_open("db").unwrap().unwrap().topic, "see the vault");
    }
}

#[test]
fn archiving_frees_a_place_and_reopening_needs_one() {
    let [mut ana, _] = pair();
    (0..100).for_each(|number| change(&mut ana, &format!("r{number}"), Create(String::new())).unwrap());
    assert_eq!(change(&mut ana, "db", Create(String::new())), Err(RoomError::TooMany));
    change(&mut ana, "r0", Archive).unwrap();
    change(&mut ana, "db", Create(String::new())).unwrap();
    assert_eq!(change(&mut ana, "r0", Reopen), Err(RoomError::TooMany));
}

#[test]
fn an_alert_goes_to_the_room_of_its_hook_and_never_to_one_that_it_names() {
    let [mut ana, _] = pair();
    let hook = Token([1; 16]).hook();
    let now = after(Duration::ZERO);
    let placed = |member: &Stored, text: &str, is_placed| {
        let mut alert = Alert::new(hook, text.into(), ("", &[]), [0; 4]);
        member.chat.place_alert(&mut alert, is_placed);
        alert.text
    };
    ana.chat.create_hook(hook, "prom".parse().unwrap(), "ana".parse().unwrap(), now).unwrap();
    assert_eq!(placed(&ana, "[#web] down", false), "[#web] down");
    change(&mut ana, "web", Create(String::new())).unwrap();
    assert_eq!(placed(&ana, "[#web] down", false), "(#web) down");
    assert_eq!(placed(&ana, "[#web] down", true), "[#web] down");
    change(&mut ana, "db", Create(String::new())).unwrap();
    ana.chat.move_hook("prom", "DB", now).unwrap();
    assert_eq!(placed(&ana, "[#web] down", false), "[#db] [#web] down");
    assert_eq!(placed(&ana, "down", true), "[#db] down");
    change(&mut ana, "db", Archive).unwrap();
    assert_eq!(placed(&ana, "down", false), "down");
}

#[test]
fn of_two_edits_at_once_all_pick_the_same_and_a_retraction_takes_both() {
    let [mut laptop, mut phone] = pair();
    let annotations = [edit(&mut laptop, 1, "one").unwrap(), edit(&mut phone, 2, "two").unwrap()];
    laptop.meet(&mut phone);
    assert_eq!(laptop.chat.versions(message(1)), phone.chat.versions(message(2)));
    let shown =
        |member: &Stored| (1..).zip(&annotations).filter(|(id, it)| !member.chat.hides(message(*id), it)).count();
    laptop.chat.finish_edit(message(1), testkit::start());
    phone.chat.finish_edit(message(2), testkit::start());
    laptop.meet(&mut phone);
    assert_eq!(shown(&laptop), 1);
    laptop.chat.retract(message(0), &Annotation::default(), testkit::start()).unwrap();
    assert_eq!(shown(&laptop), 0);
}

#[test]
fn a_retraction_takes_a_correction_from_the_other_side_of_a_partition() {
    for moderator in [None, Some("ben")] {
        let [mut laptop, mut phone] = pair();
        let now = testkit::start();
        let correction = edit(&mut phone, 1, "still secret").unwrap();
        phone.chat.finish_edit(message(1), now);
        match moderator {
            Some(name) => laptop.chat.take_down(message(0), &Annotation::default(), name.parse().unwrap(), now),
            None => laptop.chat.retract(message(0), &Annotation::default(), now).unwrap(),
        };
        let mut laptop = laptop.restart();
        laptop.meet(&mut phone);
        assert!([laptop, phone].iter().all(|member| member.chat.hides(message(1), &correction)));
    }
}

#[test]
fn of_two_corrections_on_both_sides_of_a_partition_one_stays() {
    let [mut laptop, mut phone] = pair();
    let one = edit(&mut laptop, 1, "one").unwrap();
    let two = edit(&mut phone, 2, "two").unwrap();
    laptop.chat.finish_edit(message(1), testkit::start());
    phone.chat.finish_edit(message(2), testkit::start());
    laptop.meet(&mut phone);
    for member in [laptop, phone] {
        assert_ne!(member.chat.hides(message(1), &one), member.chat.hides(message(2), &two));
    }
}

#[test]
fn an_edit_that_is_repeated_at_another_member_does_not_retract_itself() {
    let [mut first, mut second] = pair();
    let annotation = edit(&mut first, 1, "same").unwrap();
    assert_eq!(edit(&mut second, 2, "same").unwrap(), annotation);
    first.meet(&mut second);
    second.chat.finish_edit(message(2), testkit::start());
    assert!(second.chat.hides(message(0), &Annotation::default()));
    assert!(!second.chat.hides(message(2), &annotation));
}

#[test]
fn a_message_takes_fifty_edits() {
    let [mut ana, _] = pair();
    (1..=50).for_each(|number| _ = edit(&mut ana, number, "again").unwrap());
    assert_eq!(edit(&mut ana, 51, "again"), Err(EditError::TooOften));
}

fn pair() -> [Stored; 2] {
    [0, 1].map(|number| Stored::start(number, Vec::new()))
}

fn change(member: &mut Stored, name: &str, change: RoomChange) -> Result<(), RoomError> {
    member.chat.change_room(name, change, "ana".parse().expect("it is a name"), after(Duration::ZERO)).map(drop)
}

/// Begins an edit of message 0, whose correction gets this `number`. Returns the correction's annotation.
fn edit(member: &mut Stored, number: u64, text: &str) -> Result<Annotation, EditError> {
    let now = after(Duration::ZERO);
    let from = "ana".parse().expect("it is a name");
    let original =
        Message { id: message(0), from, from_id: peer(0), text: "typo".into(), sent_at: now.wall, earlier: false };
    let mut sent = Annotation::default();
    let send = |_, annotation: &Annotation| {
        sent.clone_from(annotation);
        Ok(message(number))
    };
    member.chat.begin_edit(Person::of(peer(0)), &original, &Annotation::default(), text, send, now.instant)?;
    Ok(sent)
}
