//! A sentence for the operator about a run that has gone wrong, with a key that identifies the event.
//!
//! Every member notices the same event, and several may post it to the chat. The chat shows only one of the messages
//! that have the same key. So the key is a hash of the event, which all members compute alike, rather than of the text.
//!
//! For example, alpha and gamma both see that beta's backup has exited with 3. Both build "the run `backup` at beta has
//! failed with 3" with the hash of that run's record as its key, and readers see the sentence once.

use chat::MessageKey;
use group::text::escape;
use serde::Serialize;

#[derive(Clone, Debug)]
pub(super) struct IncidentText {
    /// The same at every member that reports the same event.
    pub(super) key: MessageKey,
    pub(super) text: String,
}

impl IncidentText {
    /// Builds the sentence "the run `title` `news`". The key depends only on the encoding of `event`.
    pub(super) fn new(event: &impl Serialize, title: &str, news: &str) -> Self {
        let hash = blake3::hash(&overlay::encode(event).expect("a run fits a message"));
        let key = MessageKey(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes"));
        Self { key, text: format!("the run {} {news}", verbatim(title)) }
    }
}

/// Quotes a text as code, so that a mention in it calls nobody.
pub(super) fn verbatim(text: &str) -> String {
    // A backtick would end the quote.
    let quotable = escape(text).replace('`', "'");
    format!("`{quotable}`")
}
