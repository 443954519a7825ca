//! The fields of replies whose form differs from that of their values.

use std::collections::BTreeMap;

use folkmoot::{
    Annotation, Attachment, FileId, FileSpace, Hook, Kept, KeptState, Leader, Line, Member, Members, MessageId, Name,
    PeerId, Person, Post, Posts, Tags, Timestamp, Topic, text,
};
use secure::Invitation;
use serde::{Serialize, Serializer};
use serde_json::json;

/// Serializes a leader. While nobody leads, `me` is false and all other fields are null.
pub(super) fn of_leader<S: Serializer>(leader: &Option<Leader>, serializer: S) -> Result<S::Ok, S::Error> {
    #[derive(Default, Serialize)]
    struct Fields<'a> {
        id: Option<String>,
        name: Option<&'a Name>,
        epoch: Option<u64>,
        me: bool,
        since: Option<String>,
        reason: Option<&'a str>,
    }
    let fields = leader.as_ref().map(|Leader { id, name, epoch, me, since, reason }| Fields {
        id: Some(id.to_string()),
        name: Some(name),
        epoch: Some(*epoch),
        me: *me,
        since: Some(since.to_string()),
        reason: Some(reason),
    });
    fields.unwrap_or_default().serialize(serializer)
}

/// The list of members, with the tags of those that have any.
#[derive(Debug)]
pub(crate) struct Tagged {
    pub(super) list: Members,
    pub(super) tags: BTreeMap<PeerId, Tags>,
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
pub(super) fn of_invitation<S: Serializer>(invitation: &Invitation, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&invitation.to_text())
}

pub(super) fn of_any_invitation<S: Serializer>(
    invitation: &Option<Invitation>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    match invitation {
        Some(invitation) => of_invitation(invitation, serializer),
        None => serializer.serialize_none(),
    }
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
    let fields = |hook: &Hook| json!({ "name": hook.name, "by": hook.by, "created": hook.created.to_string() });
    serializer.collect_seq(hooks.iter().map(fields))
}

/// The fields that an annotation adds to its message.
#[derive(Serialize)]
pub(super) struct Annotated<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    reply_to: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<File<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    hook: bool,
}

#[derive(Serialize)]
struct File<'a> {
    #[serde(serialize_with = "text::display")]
    id: FileId,
    name: &'a str,
    size: u64,
    image: bool,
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

impl<'a> From<&'a Annotation> for Annotated<'a> {
    fn from(Annotation { reply_to, file, key, .. }: &'a Annotation) -> Self {
        let hook = key.is_some_and(|(author, _)| author == Person::HOOK);
        let key = key.map(|(_, key)| key.to_string());
        Self { reply_to: reply_to.map(|id| id.to_string()), file: file.as_ref().map(File::from), key, hook }
    }
}

impl<'a> From<&'a Attachment> for File<'a> {
    fn from(file: &'a Attachment) -> Self {
        Self { id: file.id, name: file.name.as_str(), size: file.size, image: file.image }
    }
}

impl<'a> From<&'a Kept> for KeptFields<'a> {
    fn from(kept: &'a Kept) -> Self {
        Self { id: kept.id, to: &kept.to, sent_at: kept.sent_at, state: kept.state }
    }
}

pub(super) fn of_file<S: Serializer>(file: &Attachment, serializer: S) -> Result<S::Ok, S::Error> {
    File::from(file).serialize(serializer)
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
    let files =
        files.iter().map(|file| Held { id: file.id, size: file.size, messages: entries(&file.posts) }).collect();
    Fields { used, quota, files, more }.serialize(serializer)
}

/// A message of the history.
#[derive(Serialize)]
struct Entry<'a> {
    #[serde(flatten)]
    line: &'a Line,
    #[serde(flatten)]
    annotation: Annotated<'a>,
}

fn entries(posts: &[Post]) -> Vec<Entry<'_>> {
    posts.iter().map(|post| Entry { line: &post.line, annotation: (&post.annotation).into() }).collect()
}

pub(super) fn of_posts<S: Serializer>(posts: &Posts, serializer: S) -> Result<S::Ok, S::Error> {
    #[derive(Serialize)]
    struct Fields<'a> {
        entries: Vec<Entry<'a>>,
        more: bool,
    }
    Fields { entries: entries(&posts.posts), more: posts.more }.serialize(serializer)
}
