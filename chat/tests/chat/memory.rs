//! The memory that facts take, which is never given back.

use std::time::Duration;

use chat::{Annotation, Chat, MessageKey, Person};
use group::{Event, Message};

use crate::{after, message, peer, signing_in};

/// Enough edits that the size of a page of memory does not matter.
const EDITS: u64 = 5000;

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn an_edit_keeps_under_a_kilobyte_of_memory() {
    testkit::isolated(|| {
        // The costliest edit is that of a reply which has a key, as the page sends it.
        let reply = |number: u64| {
            let mut annotation = Annotation::default();
            annotation.reply_to = Some(message(0));
            annotation.key = Some((Person::of(peer(0)), MessageKey(u128::from(number).to_be_bytes())));
            annotation
        };
        let mut chat = Chat::new(peer(0), Vec::new(), testkit::start());
        for number in 0..EDITS {
            edit(&mut chat, number, &reply(number));
        }

        let before = private_bytes();
        for number in EDITS..2 * EDITS {
            edit(&mut chat, number, &reply(number));
        }
        let each = (private_bytes() - before) / EDITS;
        assert!(each < 1000, "each edit has kept {each} bytes");

        // A member that fills a hole in its history needs even the oldest retraction.
        assert!(chat.is_retracted(message(0), &Annotation::default()));
        assert_eq!(chat.versions(message(0)), [message(0), message(1)]);
    });
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn ten_thousand_sign_ins_and_sign_outs_keep_under_100_kilobytes() {
    testkit::isolated(|| {
        let (mut member, phone) = signing_in::with_phone();
        let mut churn = |numbers: std::ops::Range<u128>| {
            for number in numbers {
                signing_in::churn(&mut member, phone, number..number + 1);
                while member.chat.poll_action().is_some() {}
            }
        };
        churn(100..200);
        let before = private_bytes();
        churn(200..10_200);
        let kept = private_bytes().saturating_sub(before);
        assert!(kept < 100_000, "they have kept {kept} bytes");
    });
}

/// Takes the chat through all steps of an edit of the message with this number and annotation.
fn edit(chat: &mut Chat, number: u64, annotation: &Annotation) {
    let now = after(Duration::ZERO);
    let original = Message {
        id: message(2 * number),
        from: "ana".parse().expect("it is a name"),
        from_id: peer(0),
        text: "a".into(),
        sent_at: now.wall,
        earlier: false,
    };
    let correction = Message { id: message(2 * number + 1), text: "b".into(), ..original.clone() };

    let mut sent = Annotation::default();
    let send = |_, annotation: &Annotation| {
        sent = annotation.clone();
        Ok(correction.id)
    };
    let id = chat.begin_edit(Person::of(peer(0)), &original, annotation, "b", send, now.instant).expect("it is hers");
    chat.handle_annotation(id, &sent);
    chat.handle_event(&Event::Message(correction), now);
    chat.finish_edit(id, now.instant);
    while chat.poll_action().is_some() {}
}

fn private_bytes() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").expect("this is Linux");
    let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:")).expect("Linux reports it");
    1024 * line.trim().trim_end_matches(" kB").parse::<u64>().expect("it is a number")
}
