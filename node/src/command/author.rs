//! Carries out the commands that write or change a chat message: say, reply, edit, retract, react and acknowledge.
//!
//! An [`Author`] is the member itself, or a user who chats through it, such as a guest in a browser, together with the
//! room in which they write. So each command is written once for both.
//!
//! The library knows messages by their ids, but a person types `@react #12 +1`, gives a short handle, or just
//! `@retract` for their last message. [`Author::resolve()`] finds the id. A reply to a private message is sent
//! privately too.

use folkmoot::{Kept, KeptState, MessageId, MessageKey, Name, Node, Person, Post, Query, Speaker, Timestamp, User};

use super::ack::Taker;
use super::arguments::Target;
use super::error::CommandError;
use super::handles;
use super::level_watch::LevelWatch;
use super::messages::posts;
use super::paging::MAX_LINES;
use super::reply::{Outcome, Reply};
use super::text::alerts::AlertReply;
use super::text::level::TakenBack;
use super::text::rooms::RoomReply;

/// What a retraction cannot do.
const TEXT_STAYS: &str = "phones, screens, log files, earlier backups and absent members can still have the text, so \
                          change any password in it";

/// What it does not do to an alert.
const ALERT_STAYS: &str = "its alerts stay open without their text, until the sender or `alerts close ID` ends them";

#[derive(Clone, Copy)]
pub(crate) struct Author<'a> {
    node: &'a Node,
    speaker: Speaker<'a>,
    room: Option<&'a str>,
}

impl<'a> Author<'a> {
    pub(crate) fn new(node: &'a Node, user: Option<&'a User>, room: Option<&'a str>) -> Self {
        let speaker = node.speaker().in_room(room);
        Self { node, speaker: user.map_or(speaker, |user| speaker.for_user(user)), room }
    }

    pub(super) fn written_at(self, time: Option<Timestamp>) -> Self {
        Self { speaker: self.speaker.written_at(time), ..self }
    }

    pub(super) async fn post(self, text: &str, reply_to: Option<Target>, key: Option<MessageKey>) -> Outcome {
        let reply_to = match reply_to {
            Some(target) => Some(self.resolve(target).await?),
            None => None,
        };
        if let Some(id) = reply_to
            && let Some(author) = self.speaker.private_author(id).await?
        {
            return self.keep(author.to_string(), text.into(), key).await;
        }
        Ok(Reply::Said { message: self.speaker.with_key(key).replying_to(reply_to).say(text).await? })
    }

    pub(super) async fn keep(self, to: String, text: String, key: Option<MessageKey>) -> Outcome {
        let Kept { id: message, state, to: name, is_deposited, .. } =
            self.speaker.with_key(key).keep(&to, &text).await?;
        let to = if Name::id_in(&to).is_some() { name.to_string() } else { to };
        Ok(Reply::Sent {
            message,
            delivered: state == KeptState::Delivered,
            state: Some(state),
            is_deposited,
            to,
            text,
        })
    }

    pub(super) async fn waiting(self) -> Outcome {
        let messages = self.speaker.kept().await?;
        let barred = if messages.is_empty() { Vec::new() } else { self.node.status().await?.barred };
        Ok(Reply::Waiting { messages, removed: barred.iter().map(|peer| peer.id).collect() })
    }

    pub(super) async fn retract(self, target: Target) -> Outcome {
        self.take_down(Person::of(self.speaker.id()), target).await
    }

    pub(super) async fn take_down(self, by: Person, target: Target) -> Outcome {
        let message = self.resolve(target).await?;
        let watch = LevelWatch::begin(self.node).await?;
        let unreached = self.speaker.retract_as(by, message).await?;
        let level = watch.end(TakenBack::Text, self.node).await?;
        let has_open_alert = self.node.hooks().has_open_alert_in(message).await == Ok(true);
        let notice = if has_open_alert { format!("{TEXT_STAYS}; {ALERT_STAYS}") } else { TEXT_STAYS.into() };
        Ok(Reply::Retracted { message, unreached, notice, level })
    }

    pub(super) async fn edit(self, target: Target, text: &str) -> Outcome {
        let watch = LevelWatch::begin(self.node).await?;
        let (message, unreached) = self.speaker.edit(self.resolve(target).await?, text).await?;
        let level = watch.end(TakenBack::EarlierText, self.node).await?;
        Ok(Reply::Room(RoomReply::Edited { message, unreached, level }))
    }

    pub(super) async fn react(self, target: Target, with: &str, is_on: bool, key: Option<MessageKey>) -> Outcome {
        let target = self.resolve(target).await?;
        let speaker = self.speaker.with_key(key);
        let sent = if is_on { speaker.react(target, with).await } else { speaker.unreact(target, with).await };
        Ok(Reply::Said { message: sent? })
    }

    pub(super) async fn ack(self, target: Option<Target>, key: Option<MessageKey>) -> Outcome {
        let taker = Taker { node: self.node, speaker: self.speaker, room: self.room };
        let acked = match target {
            Some(target) => taker.take_message(self.resolve(target).await?, key).await?,
            None => taker.take_latest(key).await?,
        };
        Ok(Reply::Alerts(AlertReply::Acked(acked)))
    }

    /// Returns a public message, or without a target that of the alert to take.
    pub(crate) async fn find(self, target: Option<Target>) -> Result<Post, CommandError> {
        let id = match target {
            Some(target) => self.resolve(target).await?,
            None => Taker { node: self.node, speaker: self.speaker, room: self.room }.latest_message().await?,
        };
        Ok(self.speaker.find_subject(id).await?)
    }

    async fn resolve(self, target: Target) -> Result<MessageId, CommandError> {
        match target {
            Target::Id(id) => Ok(id),
            Target::Index(index) => {
                let found = self.node.archive().find_at(index).await?;
                found
                    .map(|post| post.line.message.id)
                    .ok_or_else(|| CommandError::NoMessage(format!("there is no message #{index}")))
            }
            Target::Handle(handle) => handles::resolve(handle, self.node).await,
            Target::OwnLast => self.own_last().await,
        }
    }

    async fn own_last(self) -> Result<MessageId, CommandError> {
        let me = self.node.lobby().guests().identities(Person::of(self.speaker.id()));
        let is_own =
            |post: &Post| me.contains(&Person::of(post.line.message.from_id)) && post.parts().reaction.is_none();
        let latest = posts(self.node, self.room, Query::Last(MAX_LINES)).await?.posts;
        let own = latest.into_iter().rfind(is_own).map(|post| post.line.message);
        let private = self.speaker.sent_privately().await?.into_values().max();
        // Somebody who wants a private message back must not lose an earlier public one.
        if private.is_some() && private >= own.as_ref().map(|message| message.sent_at) {
            let why = "your last message was private and cannot be retracted or edited: name a public one by its number or handle";
            return Err(CommandError::NoMessage(why.into()));
        }
        own.map(|message| message.id)
            .ok_or_else(|| CommandError::NoMessage("none of the latest messages is yours".into()))
    }
}
