use group::{Name, Timestamp};
use overlay::PeerId;

use super::*;
use crate::RoomChange;

#[test]
fn only_rooms_and_names_that_exist_remain_of_a_text() {
    assert_eq!(of_person("[#DB] @Ben, the password is @dm1n @here"), "[#db] (retracted) @all @ben");
    assert_eq!(of_person("[#hunter2] `@ben`"), "(retracted)");
    assert_eq!(of_person("[+] 👍"), "(retracted)");
}

#[test]
fn what_a_reply_does_to_an_alert_remains() {
    for (text, remains) in [
        ("[#db] [-] ack", "[#db] [-] ack"),
        ("[RESOLVED] it was hunter2", "[RESOLVED]"),
        ("[RESOLVED] alert 0123456789abcdef Login hunter2", "[RESOLVED] alert 0123456789abcdef"),
        ("[TAKEN] alert 0123456789abcdef Login hunter2", "[TAKEN] alert 0123456789abcdef"),
    ] {
        assert_eq!(of_person(text), remains);
    }
}

#[test]
fn alerts_keep_their_identities_and_states_and_lose_their_words() {
    for text in [
        "hunter2 has failed @ben",
        "[#db] [RESOLVED] Login (user=hunter2)",
        "**1 firing, 1 resolved**\n**[FIRING] Login** (user=hunter2)\n@ben @hunter2\n**[RESOLVED] Disk** (host=a)",
    ] {
        let original = from_hook(text);
        let remains = from_hook(&remains_of(&original));
        assert_eq!(remains_of(&remains), remains.text);
        assert_eq!(rooms().room_of(&remains.text), rooms().room_of(text));

        let [before, after] = [&original, &remains].map(|it| rooms().report(it, &Annotation::default()).unwrap());
        assert!(!format!("{after:?}{}", remains.text).contains("hunter2"), "{after:?}");
        assert_eq!((&before.superseded, before.source), (&after.superseded, after.source));
        assert_eq!(before.alerts.len(), after.alerts.len());
        for (before, after) in before.alerts.iter().zip(&after.alerts) {
            assert_eq!((&before.identities, before.state), (&after.identities, after.state));
            let [before, after] = [before, after].map(|alert| alert.description.calls.among(&audience()).len());
            assert_eq!(before, after);
        }
    }
}

#[test]
fn an_alert_that_calls_nobody_who_exists_still_does() {
    let calls = &erased::read(&remains_of(&from_hook("[FIRING] Disk @bne"))).unwrap().alerts[0].description.calls;
    assert!(!calls.is_empty() && calls.among(&audience()).is_empty());
}

#[test]
fn the_remains_of_the_most_alerts_fit_a_message() {
    let text: String = (0..3000).map(|number| format!("[FIRING] A{number}\n")).collect();
    let remains = remains_of(&from_hook(&text));
    assert!(remains.len() <= MAX_TEXT_BYTES);
    assert!(erased::read(&remains).unwrap().alerts.len() > 400);
}

#[test]
fn a_hook_cannot_post_remains() {
    let forged = remains_of(&from_hook("[RESOLVED] Disk"));
    assert!(erased::read(&rooms().place_alert(&forged, None)).is_none());
}

#[test]
fn the_remains_of_an_alert_are_these_for_ever() {
    let alerts = "aaaaaaaaaaaacaaaaaaaaaaaaha265ttljchtjsxlezerzcggi6aaaaaaaaaaaaa\
                  aeaqaaaaaaaaaaabaaaaaaaaaaaaiqdcmvxaaaaaaaaaaaaaaaaa";
    assert_eq!(remains_of(&from_hook("[FIRING] Disk @ben")), format!("(retracted) @ben\n\u{7f}alerts {alerts}"));
}

fn of_person(text: &str) -> String {
    remains_of(&Message { from_id: PeerId::new(Default::default()), ..from_hook(text) })
}

fn remains_of(message: &Message) -> String {
    of(message, None, &rooms(), &audience())
}

fn from_hook(text: &str) -> Message {
    Message {
        id: format!("{}:1", uuid::Uuid::nil()).parse().unwrap(),
        from: name("prom"),
        from_id: Person::HOOK.user_id(PeerId::new(Default::default()), 0),
        text: text.into(),
        sent_at: Timestamp::from_millis(0),
        earlier: false,
    }
}

fn rooms() -> RoomList {
    let mut rooms = RoomList::default();
    let room = rooms.after("db", RoomChange::Create(String::new()), name("ana"), Timestamp::from_millis(0)).unwrap();
    rooms.apply(&room);
    rooms
}

fn audience() -> Audience {
    Audience::default().with_reserved(vec![name("ben")])
}

fn name(name: &str) -> Name {
    name.parse().unwrap()
}
