//! Serializers for the replies whose JSON has another shape than the Rust values behind them.
//!
//! `Reply` in `reply.rs` derives `Serialize`, and names these functions in `serialize_with`. For example, the reply to
//! `leader` holds an `Option<Leader>`, but programs get flat fields such as `id`, `name` and `epoch`, whether or not
//! somebody leads. [`of_leader()`] makes those.
//!
//! Serde passes all fields of a variant to its function. So some functions ignore arguments, which only the text for
//! people needs.

use std::collections::BTreeMap;

use folkmoot::{
    Annotation, Attachment, Fence, FileId, FileSpace, Headline, Hook, Index, Kept, KeptState, Leader, Line, Member,
    Members, MessageId, Name, Parts, PeerId, Person, Post, Posts, RoomName, Tags, Timestamp, Topic, text,
};
use group::AwaitedVoter;
use secure::Invitation;
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use super::wire::{File, Invited, Leadership, Page, Sent, Stored};

pub(super) fn of_leader<S: Serializer>(
    leader: &Option<Leader>,
    fence: &Option<Fence>,
    lease: &bool,
    tags: &Tags,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    #[derive(Serialize)]
    struct Fields<'a> {
        #[serde(flatten)]
        leadership: Leadership,
        #[serde(skip_serializing_if = "Tags::is_empty")]
        tags: &'a Tags,
    }
    let leader = leader.as_ref();
    let leadership = Leadership {
        id: leader.map(|leader| leader.id.to_string()),
        name: leader.map(|leader| leader.name.to_string()),
        epoch: leader.map(|leader| leader.epoch),
        me: leader.is_some_and(|leader| leader.me),
        since: leader.map(|leader| leader.since.to_string()),
        reason: leader.map(|leader| leader.reason.clone()),
        fence: fence.map(|fence| fence.to_string()),
        lease: *lease,
    };
    Fields { leadership, tags }.serialize(serializer)
}

/// Serializes the fate of a private message. Only the console repeats its recipient and its text.
pub(super) fn of_sent<S: Serializer>(
    message: &MessageId,
    delivered: &bool,
    state: &Option<KeptState>,
    _is_deposited: &bool,
    _to: &str,
    _text: &str,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    Sent { message: message.to_string(), delivered: *delivered, state: state.map(Into::into) }.serialize(serializer)
}

pub(super) fn of_record_full<S: Serializer>(
    message: &MessageId,
    _to: &str,
    _text: &str,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serde_json::json!({ "message": message.to_string(), "delivered": false, "full": true }).serialize(serializer)
}

/// The list of members, with the tags of those that have any.
#[derive(Debug)]
pub(crate) struct Tagged {
    pub(super) list: Members,
    pub(super) tags: BTreeMap<PeerId, Tags>,
    /// The missing voters, which only people are shown. Programs take every entry of the list for a present member.
    pub(super) missing: Vec<AwaitedVoter>,
}

impl Serialize for Tagged {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Entry<'a> {
            #[serde(flatten)]
            member: &'a Member,
            #[serde(skip_serializing_if = "Option::is_none")]
            tags: Option<&'a Tags>,
        }
        #[derive(Serialize)]
        struct Fields<'a> {
            epoch: u64,
            leader: String,
            members: Vec<Entry<'a>>,
        }
        let Members { epoch, leader, members } = &self.list;
        let members = members.iter().map(|member| Entry { member, tags: self.tags.get(&member.id) }).collect();
        Fields { epoch: *epoch, leader: leader.to_string(), members }.serialize(serializer)
    }
}

/// Serializes an invitation as the line that people pass on.
pub(super) fn of_invitation<S: Serializer>(
    invitation: &Invitation,
    seconds: &u64,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    Invited { invitation: Some(invitation.to_text().as_str()), seconds: Some(*seconds) }.serialize(serializer)
}

pub(super) fn of_any_invitation<S: Serializer>(
    invitation: &Option<Invitation>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    let text = invitation.as_ref().map(Invitation::to_text);
    Invited { invitation: text.as_deref(), seconds: None }.serialize(serializer)
}

/// The number up to which a float has a value for each whole number.
const WHOLE: f64 = 9_007_199_254_740_992.0;

/// Serializes a number, without a fraction if it is whole.
pub(super) fn number<S: Serializer>(value: &f64, serializer: S) -> Result<S::Ok, S::Error> {
    if value.fract() == 0.0 && value.abs() < WHOLE {
        // The conversion is exact: the value is whole, and far from the ends of the type.
        serializer.serialize_i64(*value as i64)
    } else {
        serializer.serialize_f64(*value)
    }
}

/// Serializes the topic. Without one, the text is empty and the other fields are null.
pub(super) fn of_topic<S: Serializer>(topic: &Option<Topic>, serializer: S) -> Result<S::Ok, S::Error> {
    topic.as_ref().map(TopicFields::from).unwrap_or_default().serialize(serializer)
}

#[derive(Default, Serialize)]
pub(super) struct TopicFields<'a> {
    text: &'a str,
    by: Option<&'a Name>,
    set_at: Option<String>,
}

impl<'a> From<&'a Topic> for TopicFields<'a> {
    fn from(topic: &'a Topic) -> Self {
        Self { text: &topic.text, by: Some(&topic.by), set_at: Some(topic.at.to_string()) }
    }
}

pub(super) fn of_hooks<S: Serializer>(hooks: &[Hook], serializer: S) -> Result<S::Ok, S::Error> {
    let fields = |hook: &Hook| {
        let mut fields = json!({ "name": hook.name, "by": hook.by, "created": hook.created.to_string() });
        if let Some(room) = &hook.room {
            fields["room"] = json!(room);
        }
        fields
    };
    serializer.collect_seq(hooks.iter().map(fields))
}

/// The fields that a message gets from its annotation and from the parts of its text.
#[derive(Serialize)]
pub(super) struct Annotated {
    #[serde(skip_serializing_if = "Option::is_none")]
    reply_to: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<File>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    hook: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    room: Option<RoomName>,
    #[serde(skip_serializing_if = "String::is_empty")]
    label: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    reaction: Option<Value>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    replaces: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    alert: Option<Headline>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    firing: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    alert_reply: Option<Value>,
}

/// The fields of a private message that may wait.
#[derive(Serialize)]
pub(super) struct KeptFields<'a> {
    #[serde(serialize_with = "text::display")]
    id: MessageId,
    to: &'a Name,
    #[serde(serialize_with = "text::display")]
    sent_at: Timestamp,
    state: KeptState,
}

impl Annotated {
    pub(super) fn new(annotation: &Annotation, parts: Parts<'_>) -> Self {
        let Annotation { reply_to, file, key, replaces, alert_reply, .. } = annotation;
        let hook = key.is_some_and(|(author, _)| author == Person::HOOK);
        let key = key.map(|(_, key)| key.to_string());
        Self {
            reply_to: reply_to.map(|id| id.to_string()),
            file: file.as_ref().map(File::from),
            key,
            hook,
            room: parts.room,
            label: parts.label.into(),
            reaction: parts.reaction.map(|reaction| json!({ "with": reaction.with, "on": reaction.is_on })),
            replaces: replaces.iter().map(ToString::to_string).collect(),
            firing: parts.alert.iter().flat_map(|alert| &alert.firing).map(ToString::to_string).collect(),
            alert: parts.alert,
            alert_reply: alert_reply
                .as_ref()
                .map(|reply| json!({ "action": reply.action, "id": reply.id.to_string(), "name": reply.name })),
        }
    }
}

impl<'a> From<&'a Kept> for KeptFields<'a> {
    fn from(kept: &'a Kept) -> Self {
        Self { id: kept.id, to: &kept.to, sent_at: kept.sent_at, state: kept.state }
    }
}

pub(super) fn of_stored<S: Serializer>(
    file: &Attachment,
    message: &MessageId,
    copies: &usize,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    Stored { file: file.into(), message: message.to_string(), copies: *copies }.serialize(serializer)
}

pub(super) fn of_kept<S: Serializer>(all: &[Kept], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(all.iter().map(KeptFields::from))
}

pub(super) fn of_space<S: Serializer>(space: &FileSpace, serializer: S) -> Result<S::Ok, S::Error> {
    #[derive(Serialize)]
    struct Held<'a> {
        #[serde(serialize_with = "text::display")]
        id: FileId,
        size: u64,
        messages: Vec<Entry<'a>>,
    }
    #[derive(Serialize)]
    struct Fields<'a> {
        used: u64,
        quota: u64,
        files: Vec<Held<'a>>,
        more: bool,
    }
    let FileSpace { used, quota, ref files, more, .. } = *space;
    let files = files
        .iter()
        .map(|file| Held { id: file.id, size: file.size, messages: file.posts.iter().map(entry).collect() })
        .collect();
    Fields { used, quota, files, more }.serialize(serializer)
}

/// A message of the history.
#[derive(Serialize)]
pub(super) struct Entry<'a> {
    #[serde(flatten)]
    line: &'a Line,
    #[serde(flatten)]
    annotation: Annotated,
    #[serde(skip_serializing_if = "Option::is_none")]
    original: Option<Value>,
}

pub(super) fn entry(post: &Post) -> Entry<'_> {
    let original = post.original.map(|first| json!({ "index": first.index, "sent_at": first.sent_at.to_string() }));
    Entry { line: &post.line, annotation: Annotated::new(&post.annotation, post.parts()), original }
}

/// Returns a page on which each message has the fields that `entry` gives it.
pub(super) fn page<'a, T>(posts: &'a Posts, first: Option<Index>, entry: impl Fn(&'a Post) -> T) -> Page<T> {
    Page {
        entries: posts.posts.iter().map(entry).collect(),
        more: posts.more,
        truncated: posts.truncated,
        incomplete: posts.incomplete,
        first: first.map(Index::number),
    }
}

pub(super) fn of_history<S: Serializer>(
    posts: &Posts,
    first: &Option<Index>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    page(posts, *first, entry).serialize(serializer)
}

pub(super) fn of_found<S: Serializer>(posts: &Posts, _wanted: &usize, serializer: S) -> Result<S::Ok, S::Error> {
    page(posts, None, entry).serialize(serializer)
}
