//! The field `mentions`, which tells the page whom each message mentions, and where.
//!
//! All readers of a page share its lines, so the field names everybody. It is there even if it is empty, because only its
//! absence tells a page that the member is too old to send it.

use folkmoot::mention::{Audience, Mention, may_mention};
use folkmoot::{Index, Name, Node, PeerId, Posts};
use serde::Serialize;

use super::line::{Wishes, failure, outcome, success};
use crate::command::fields;
use crate::command::reply::{Outcome, Reply};

/// The fields of a message, followed by its mentions.
#[derive(Serialize)]
pub(super) struct Marked<F> {
    #[serde(flatten)]
    pub(super) fields: F,
    /// `None` on the front ends other than the page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) mentions: Option<Vec<MentionFields>>,
}

#[derive(Serialize)]
pub(super) struct MentionFields {
    /// `None` for everyone.
    name: Option<Name>,
    /// The start and the end of each occurrence, in UTF-16 code units, as JavaScript counts.
    ranges: Vec<[usize; 2]>,
}

/// Returns the people whom a member knows at present. One that has left knows nobody.
pub(crate) async fn audience(node: &Node) -> Audience {
    let present = node.present().await.unwrap_or_default();
    let away = node.away().await.unwrap_or_default();
    let reserved = node.lobby().guests().accounts().map(|account| account.name.clone()).collect();
    Audience::new(present.into_iter().map(|member| (member.id, member.name)), away).with_reserved(reserved)
}

/// Like [`outcome`], with the mentions of each message that the reply has or confirms.
pub(crate) async fn outcome_with_mentions(wishes: &Wishes, done: &Outcome, node: &Node) -> String {
    let page = async |posts: &Posts, first: Option<Index>| {
        let audience = audience(node).await;
        let page = fields::page(posts, first, |post| {
            let message = &post.line.message;
            let mentions = Some(find(&audience, &message.text, Some(message.from_id)));
            Marked { fields: fields::entry(post), mentions }
        });
        success(wishes, page, done, node)
    };
    match done {
        Ok(Reply::History { posts, first }) => page(posts, *first).await,
        Ok(Reply::Found(posts, _)) => page(posts, None).await,
        // No event shows a private message to its author.
        Ok(reply @ (Reply::Sent { text, .. } | Reply::RecordFull { text, .. })) => {
            let mentions = Some(if may_mention(text) { find(&audience(node).await, text, None) } else { Vec::new() });
            success(wishes, Marked { fields: reply, mentions }, done, node)
        }
        _ => outcome(wishes, done, node),
    }
}

/// Like [`outcome`], but each entry of a history says whether it mentions this member, as its event would have.
pub(super) async fn outcome_with_own_mentions(wishes: &Wishes, done: &Outcome, node: &Node) -> String {
    #[derive(Serialize)]
    struct Entry<F> {
        #[serde(flatten)]
        fields: F,
        /// It is there even if it is false, because only its absence tells a program that the member is too old for it.
        mention: bool,
    }
    let Ok(Reply::History { posts, first }) = done else { return outcome(wishes, done, node) };
    let me = match node.callee().await {
        Ok(me) => me,
        Err(ended) => return failure(wishes, &ended.into()),
    };
    let page = fields::page(posts, *first, |post| Entry {
        fields: fields::entry(post),
        mention: me.is_mentioned(&post.line.message),
    });
    success(wishes, page, done, node)
}

/// Adds the mentions of a text to the fields of its event.
pub(crate) fn with_mentions<F: Serialize>(fields: F, audience: &Audience, text: &str) -> impl Serialize + use<F> {
    Marked { fields, mentions: Some(find(audience, text, None)) }
}

pub(super) fn find(audience: &Audience, text: &str, author: Option<PeerId>) -> Vec<MentionFields> {
    let mentions = audience.mentions(text, author);
    if mentions.is_empty() {
        return Vec::new();
    }
    // Each code unit has the offset of its character's first byte here.
    let starts: Vec<_> = text.char_indices().flat_map(|(at, c)| std::iter::repeat_n(at, c.len_utf16())).collect();
    let units_before = |byte: usize| starts.partition_point(|start| *start < byte);
    let convert = |Mention { name, ranges, .. }| MentionFields {
        name,
        ranges: ranges.into_iter().map(|range| [range.start, range.end].map(units_before)).collect(),
    };
    mentions.into_iter().map(convert).collect()
}
