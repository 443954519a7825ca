//! The chat's parsers, for a fuzzer and for the test that replays its corpus.

use std::time::Instant;

use history::{MessageId, Session};
use overlay::PeerId;

use crate::file::{Manifest, Request};
use crate::messages::remains;
use crate::syntax::{Headline, RETRACTED, Reaction, Report, RoomName, erased};
use crate::{AlertRequest, Annotation, Chat, FileId, Token, label};

/// Reads the input as everything that a peer or a client can send.
pub fn chat(input: &[u8], now: Instant) {
    let me = PeerId::new(Default::default());
    let peer = group::user_id(me, 1);
    let mut chat = Chat::new(me, Vec::new(), now);
    chat.handle_contact(peer, now);
    chat.handle_message(peer, input, now);
    chat.handle_extended_message(peer, input, now);
    while chat.poll_action().is_some() {}
    if let Some(file) = Annotation::decode(Annotation::TAG, input).and_then(|annotation| annotation.file) {
        assert!(!file.name.as_str().contains(['/', '\\', '\n']) && !file.name.as_str().starts_with('.'));
    }
    if let Some(manifest) = Manifest::decode(FileId(blake3::hash(input).into()), input) {
        assert_eq!(manifest.encode(), input);
    }
    let _ = (overlay::decode::<Request>(input), overlay::decode::<AlertRequest>(input));
    let text = String::from_utf8_lossy(input);
    let _ = (crate::mention::calling_words(&text), group::Pattern::parse(&text));
    let _ = text.parse::<Token>();
    syntax(&text);
    erasure(input, &text);
}

/// Reads the input as a tombstone and as the alerts in one, and checks that remains can be read and need no erasing.
fn erasure(input: &[u8], text: &str) {
    assert!(input.ends_with(history::readable(input)));
    let encoded = secure::base32::encode(input);
    let _ = erased::read(&format!("{RETRACTED}{}{encoded}", erased::ALERTS_MARK));

    let remains_of = |text: &str| {
        let message = group::Message {
            id: MessageId { session: Session::new(Default::default()), number: 1 },
            from: "prom".parse().expect("it is a name"),
            from_id: crate::Person::HOOK.user_id(PeerId::new(Default::default()), 0),
            text: text.into(),
            sent_at: group::Timestamp::from_millis(0),
            earlier: false,
        };
        remains::of(&message, None, &Default::default(), &Default::default())
    };
    let remains = remains_of(&text.replace(erased::ALERTS_MARK, ""));
    assert!(erased::read(&remains).is_some());
    assert_eq!(remains_of(&remains), remains);
}

/// Checks that readers understand the labels and reactions that a member writes.
fn syntax(text: &str) {
    assert_eq!(label::split(&label::neutralise(text)), None);
    let hook = "prom".parse().expect("it is a name");
    assert!(!Headline::of(text, &hook, &Annotation::default()).text.contains('\n'));
    for series in [None, Some(&b"disk"[..])] {
        let Report { alerts, .. } = Report::parse(text, &hook, series);
        assert!(!alerts.is_empty() && alerts.iter().all(|alert| !alert.identities.is_empty()));
    }
    if let Ok(room) = text.parse::<RoomName>() {
        assert_eq!(label::split(&room.label("x")), Some((room.as_str(), "x")));
        assert_eq!(room.as_str().parse(), Ok(room));
    }
    let reply_to = Some(MessageId { session: Session::new(Default::default()), number: 1 });
    let reply = Annotation { reply_to, ..Annotation::default() };
    if let Some(reaction) = Reaction::of(text, &reply).or_else(|| Reaction::new(text, true).ok()) {
        assert_eq!(Reaction::of(&reaction.text(), &reply), Some(reaction));
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_corpus_finds_nothing() {
        testkit::replay("chat", |input| super::chat(input, testkit::start()));
    }
}
