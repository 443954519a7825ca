//! The chat's parsers, for a fuzzer and for the test that replays its corpus.

use std::time::Instant;

use overlay::PeerId;

use crate::file::{Manifest, Request};
use crate::{AlertRequest, Annotation, Chat, FileId, Token};

/// Reads the input as everything that a peer or a client can send.
pub fn chat(input: &[u8], now: Instant) {
    let (me, peer) = (PeerId::new(Default::default()), group::user_id(PeerId::new(Default::default()), 1));
    let mut chat = Chat::new(me, Vec::new(), now);
    chat.handle_contact(peer, now);
    chat.handle_later_contact(peer, now);
    chat.handle_message(peer, input, now);
    chat.handle_later_message(peer, input, now);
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
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_corpus_finds_nothing() {
        testkit::replay("chat", |input| super::chat(input, testkit::start()));
    }
}
