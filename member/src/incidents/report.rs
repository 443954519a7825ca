//! What the operator is told about a run.

use chat::MessageKey;
use group::text::escape;
use serde::Serialize;

#[derive(Clone, Debug)]
pub(super) struct Report {
    /// It is the same at every member that reports the same event.
    pub(super) key: MessageKey,
    pub(super) text: String,
}

impl Report {
    /// `news` completes a sentence that begins with the run's title.
    pub(super) fn new(event: &impl Serialize, title: &str, news: &str) -> Self {
        let hash = blake3::hash(&overlay::encode(event).expect("a run fits a message"));
        let key = MessageKey(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes"));
        Self { key, text: format!("the run {} {news}", verbatim(title)) }
    }
}

/// Marks a text as code, in which it mentions nobody.
pub(super) fn verbatim(text: &str) -> String {
    format!("`{}`", escape(text).replace('`', "'"))
}
