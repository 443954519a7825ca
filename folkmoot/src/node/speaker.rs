//! What a member or one of its users does in the chat beyond plain text: replies, reactions, edits, retractions,
//! private messages that wait for their recipient, and files.
//!
//! These share their options, so a [`Speaker`] collects those first, and its last method sends. Ana's program answers a
//! message with `node.speaker().replying_to(id).say("on it")`. The room becomes a label in the text. What the message
//! replies to, its key and its file travel beside it, as its *annotation*.
//!
//! A retraction does not go through the log. It spreads as a fact, which members pass to each other, so it needs no
//! quorum. The methods that make one `settle` it: they wait until a disk has it, and return the members that it has not
//! reached yet.

use std::collections::BTreeMap;
use std::io::Read;
use std::time::Duration;

use chat::alerts::board::OpenAlert;
use chat::file::Attachment;
use chat::output::{ChatAnswer, Storage};
use chat::{
    Annotation, DiskError, EditError, Full, KeepError, Kept, KeptState, MessageKey, Person, Progress, Reaction,
    ReactionError, RoomError,
};
use futures::channel::oneshot;
use group::{Delivery, Ended, HistoryError, MsgError, Name, SayError, Timestamp, text};
use history::MessageId;
use member::Answer;
use overlay::PeerId;
use thiserror::Error;
use transport::runtime;

use super::Node;
use super::archive::{Found, Hidden};
use super::upload::{Offer, Stored};
use crate::answer::wrong_answer;
use crate::driver::Context;
use crate::messaging::commands::Submit;
use crate::messaging::query::Post;
use crate::messaging::user::User;
use crate::transfer::files::FileError;

/// The longest wait for a first attempt to reach somebody who is here. It is longer if earlier messages go first.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(5500);

/// The longest wait for another member to store a message to somebody who is away.
const DEPOSIT_TIMEOUT: Duration = Duration::from_secs(2);

/// A member or one of its users as an author: see [`Node::speaker`].
#[derive(Clone, Copy, Debug)]
pub struct Speaker<'a> {
    pub(super) node: &'a Node,
    /// The author, unless that is the member itself.
    user: Option<&'a User>,
    reply_to: Option<MessageId>,
    key: Option<MessageKey>,
    written_at: Option<Timestamp>,
    room: Option<&'a str>,
}

/// A file that is stored and announced.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct SentFile {
    /// The file.
    pub file: Attachment,
    /// The message that brings it.
    pub message: MessageId,
    /// The number of members that hold it, this one included.
    pub copies: usize,
}

/// The reasons why a reply or a retraction was refused.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum PostError {
    /// This member does not have the message that was named.
    #[error("this member has no message {0}")]
    Unknown(MessageId),
    /// Somebody else wrote it, and the speaker may not take it down.
    #[error(
        "only its author can retract this message, and {0} wrote it; members can take down only the messages of guests, gateway clients, hooks and removed members"
    )]
    NotAuthor(Name),
    /// The guest has used up their share.
    #[error(transparent)]
    Full(#[from] Full),
    /// The message could not be looked up, or the member is still catching up and may yet get it.
    #[error(transparent)]
    History(#[from] HistoryError),
    /// The reply cannot be sent, or the member has left.
    #[error(transparent)]
    Say(#[from] SayError),
    /// Its room is unknown or archived.
    #[error(transparent)]
    Room(#[from] RoomError),
    /// Nobody can react with that.
    #[error(transparent)]
    Reaction(#[from] ReactionError),
    /// No disk has stored it. It may have taken effect all the same.
    #[error(transparent)]
    Disk(#[from] DiskError),
}

impl<'a> Speaker<'a> {
    pub(super) fn new(node: &'a Node) -> Self {
        Self { node, user: None, reply_to: None, key: None, written_at: None, room: None }
    }

    /// Speaks for a user of this member instead.
    #[must_use]
    pub fn for_user(self, user: &'a User) -> Self {
        Self { user: Some(user), ..self }
    }

    /// Makes the message a reply to another.
    #[must_use]
    pub fn replying_to(self, message: impl Into<Option<MessageId>>) -> Self {
        Self { reply_to: message.into(), ..self }
    }

    /// Sends the message or file to a room. Without this, a reply goes to the room of the message that it answers, and
    /// anything else to the main room. Private messages have no room.
    #[must_use]
    pub fn in_room(self, room: impl Into<Option<&'a str>>) -> Self {
        Self { room: room.into(), ..self }
    }

    /// Gives a public message a random key. Readers then get it once, however often and wherever its author sends it.
    /// A repeat of a private message is recognised by the same member, for a day.
    #[must_use]
    pub fn with_key(self, key: impl Into<Option<MessageKey>>) -> Self {
        Self { key: key.into(), ..self }
    }

    /// Dates a private message that has a key and may wait. Its recipient then recognises a repeat through any member.
    #[doc(hidden)]
    #[must_use]
    pub fn written_at(self, time: Option<Timestamp>) -> Self {
        Self { written_at: time, ..self }
    }

    /// Returns the author's id.
    pub fn id(self) -> PeerId {
        self.user.map_or(self.node.id(), User::id)
    }

    /// Sends a message to everyone, as [`Node::say`] does.
    ///
    /// # Errors
    ///
    /// Those of [`Node::say`], this member does not have the message replied to, or the room is unknown or archived.
    pub async fn say(self, text: &str) -> Result<MessageId, PostError> {
        let (text, reply_to) = self.compose(text).await?;
        Ok(self.submit(&text, self.replying_to(reply_to).annotation()).await?)
    }

    /// Returns the text that [`say`](Self::say) would send, and the version of the message that it would reply to.
    #[doc(hidden)]
    pub async fn compose(self, body: &str) -> Result<(String, Option<MessageId>), PostError> {
        text::check(body).map_err(SayError::from)?;
        let target = match self.reply_to {
            Some(id) => Some(self.find_target(id).await?.post.line.message),
            None => None,
        };
        let replied_to = target.as_ref().map(|target| target.text.as_str());
        let text = match self.node.rooms().known().compose(body, self.room, replied_to) {
            Ok(text) => text,
            // A member that has just joined may not know the room yet. Only a refusal is worth waiting for the list.
            Err(_) => self.node.rooms().current().await?.compose(body, self.room, replied_to)?,
        };
        Ok((text, target.map(|target| target.id)))
    }

    /// Reacts to a public message with one emoji, or with `ack` to say that the author has taken it. This calls nobody.
    ///
    /// # Errors
    ///
    /// Those of [`say`](Self::say), the message is retracted, or `with` is something else.
    pub async fn react(self, id: MessageId, with: &str) -> Result<MessageId, PostError> {
        self.send_reaction(id, &Reaction::new(with, true)?).await
    }

    /// Withdraws a reaction.
    ///
    /// # Errors
    ///
    /// Those of [`react`](Self::react).
    pub async fn unreact(self, id: MessageId, with: &str) -> Result<MessageId, PostError> {
        self.send_reaction(id, &Reaction::new(with, false)?).await
    }

    /// Replaces one of the author's public messages by a correction, and [retracts](Self::retract) the earlier text
    /// once that is safe. Returns the correction, and the members that have not been reached yet. It is safe to repeat.
    ///
    /// # Errors
    ///
    /// See [`EditError`].
    pub async fn edit(self, id: MessageId, text: &str) -> Result<(MessageId, Vec<Name>), EditError> {
        let found = self.node.archive().find_if_current(id).await;
        // A private message is not in the history, and its author should not be told that it is unknown or yet to come.
        let is_found = matches!(found, Ok(Some(_)));
        if !is_found && self.sent_privately().await.is_ok_and(|sent| sent.contains_key(&id)) {
            return Err(EditError::Private);
        }
        let post = found?.ok_or(EditError::Unknown(id))?;
        let author = self.id();
        let text = text.to_owned();
        let asked = self.node.ask_member(move |member, request, now| {
            member.edit(request, author, &post.line.message, &post.annotation, &text, now);
        });
        let Answer::Chat(ChatAnswer::Edited(edited)) = asked.await.map_err(SayError::from)? else {
            return Err(SayError::from(wrong_answer()).into());
        };
        match edited? {
            (correction, Some(receipt)) => {
                Ok((correction, self.node.settle(vec![receipt]).await.map_err(SayError::from)?.stored()?))
            }
            (unchanged, None) => Ok((unchanged, Vec::new())),
        }
    }

    /// Retracts one of the author's messages, so that no member shows it any more. At level 4 they also erase its
    /// text from their disks, but not from log files or earlier backups. Returns the members that have not been reached
    /// yet.
    ///
    /// A member can also take down any message of a guest, a gateway's client, a hook or a removed member.
    ///
    /// # Errors
    ///
    /// See [`PostError`].
    pub async fn retract(self, id: MessageId) -> Result<Vec<Name>, PostError> {
        self.retract_as(Person::of(self.id()), id).await
    }

    /// Like [`retract`](Self::retract), for this member or any guest, who need not be its user. A moderator can take
    /// down what members can.
    #[doc(hidden)]
    pub async fn retract_as(self, speaker: Person, id: MessageId) -> Result<Vec<Name>, PostError> {
        let Found { post, hidden, is_by_user } = self.find_target(id).await?;
        let message = post.line.message;
        let id = message.id;
        let is_member = speaker == Person::of(self.node.id());
        let retracted = self.node.call(move |Context { member, now, .. }| {
            let is_new = hidden != Some(Hidden::Retracted);
            let by = if is_member { Some(member.group().name()) } else { member.chat().guests().moderator(speaker) }
                .cloned();
            let is_by_user = is_by_user || Person::of(message.from_id) == Person::HOOK;
            let may_take_down = is_by_user || member.group().register().is_barred(message.from_id);
            let chat = member.chat_mut();
            let is_author = chat.guests().current(Person::of(message.from_id)) == speaker;
            let moderator = if may_take_down { by } else { None };
            match (is_author, moderator) {
                // Members keep each retraction for good, so a guest may make only a limited number. A repeat is free.
                (true, _) if is_new => chat.charge(speaker, now.instant)?,
                (false, None) => return Err(PostError::NotAuthor(message.from)),
                (false, Some(by)) if is_new => return Ok(chat.take_down(id, &post.annotation, by, now.instant)),
                _ => {}
            }
            Ok(chat.retract(id, &post.annotation, now.instant)?)
        });
        let receipt = retracted.await.map_err(SayError::from)??;
        Ok(self.node.settle(vec![receipt]).await.map_err(SayError::from)?.stored()?)
    }

    /// Sends a private message that waits at this member while its recipient is away. `to` is a name or an id. Resolves
    /// once it is delivered or waits, on disk if there is one.
    /// [`Update::Kept`](crate::Update::Kept) then reports its end.
    ///
    /// # Errors
    ///
    /// See [`KeepError`].
    pub async fn keep(self, to: &str, text: &str) -> Result<Kept, KeepError> {
        let from = self.id();
        let to = to.to_owned();
        let text = text.to_owned();
        let (caller, mut attempt) = oneshot::channel();
        let Self { key, written_at, .. } = self;
        let kept = self.node.call(move |cx| {
            let kept = cx.member.private_messages(cx.now).keep_once(from, &to, text, key, written_at)?;
            // The caller waits a moment for an outcome that may come soon: the delivery, or a copy at another member.
            let longest_wait = match kept.state {
                KeptState::Waiting if cx.member.chat().is_here(&to) => ATTEMPT_TIMEOUT,
                KeptState::Waiting if cx.member.people().is_depositing(&kept) => DEPOSIT_TIMEOUT,
                _ => return Ok((kept, Duration::ZERO)),
            };
            cx.outputs.replies.await_attempt(kept.id, caller);
            Ok::<_, KeepError>((kept, longest_wait))
        });
        let (waiting, longest_wait) = kept.await??;
        let outcome = runtime::timeout(longest_wait, &mut attempt).await.and_then(Result::ok);
        // An outcome may arrive just after the timeout. It counts as told then, and becomes no event, so it is fetched
        // once more after the channel is closed.
        attempt.close();
        let kept = outcome.or_else(|| attempt.try_recv().ok().flatten()).unwrap_or(waiting);
        // A message that waits only here would be lost at a restart, unless this member's disk has stored it.
        let is_only_here = kept.state == KeptState::Waiting && !kept.is_deposited;
        if self.node.settle_locally().await? == Storage::Failed && is_only_here {
            return Err(DiskError::UnstoredMessage.into());
        }
        Ok(kept)
    }

    /// Sends a private message as [`Node::msg`] does. A repeat with the same key gets the first message's id.
    #[doc(hidden)]
    pub async fn msg_once(self, to: &str, text: &str, key: MessageKey) -> Result<Delivery, MsgError> {
        text::check(text)?;
        let from = self.id();
        let to = to.to_owned();
        let text = text.to_owned();
        let sent = self.node.call(move |cx| {
            let first = cx.member.private_messages(cx.now).msg_once(from, &to, text, key)?;
            let Progress::UnderWay(attempt) = first.progress else { return Ok((first, None)) };
            Ok::<_, MsgError>((first, Some(cx.outputs.replies.await_delivery(attempt))))
        });
        let (first, attempt) = sent.await??;
        let delivered = match attempt {
            Some(attempt) => attempt.await.map_err(|_| Ended)?.delivered,
            None => first.progress == Progress::Delivered,
        };
        self.node.settle_locally().await?;
        Ok(Delivery { message: first.id, delivered })
    }

    /// Returns who wrote a recent private message to this speaker, so that [`keep`](Self::keep) can reply to them.
    ///
    /// # Errors
    ///
    /// The member has left.
    pub async fn private_author(self, id: MessageId) -> Result<Option<PeerId>, Ended> {
        let reader = Person::of(self.id());
        self.node.call(move |cx| cx.member.people().private_author(id, reader)).await
    }

    /// Returns the author's private messages that wait here, after the latest that have been delivered or have expired.
    ///
    /// # Errors
    ///
    /// The member has left.
    pub async fn kept(self) -> Result<Vec<Kept>, Ended> {
        let author = Person::of(self.id());
        self.node.call(move |cx| cx.member.chat().kept(author)).await
    }

    /// Sends a file of exactly `size` bytes to everyone. `source` is read on another thread. Resolves once three
    /// members hold the file, or all that can. [`Update::Transfer`](crate::Update::Transfer) reports the member's own
    /// progress.
    ///
    /// # Errors
    ///
    /// See [`FileError`].
    pub async fn send_file(
        self,
        name: &str,
        size: u64,
        source: impl Read + Send + 'static,
    ) -> Result<SentFile, FileError> {
        let offer = Offer {
            author: Person::of(self.id()),
            name,
            size,
            reply_to: self.reply_to,
            key: self.key,
            room: self.room,
        };
        let stored = Stored::store(self.node, offer, source, self.user.is_none()).await?;
        let sent = SentFile {
            message: self.announce(&stored.file, &stored.text).await?,
            file: stored.file.clone(),
            copies: stored.copies,
        };
        // If anything above fails, the drop of `stored` frees the file's space at all members.
        stored.finish();
        Ok(sent)
    }

    /// Sends the message for a file that any member has stored.
    #[doc(hidden)]
    pub async fn announce(self, file: &Attachment, text: &str) -> Result<MessageId, SayError> {
        let id = file.id;
        let mut annotation = self.annotation();
        annotation.file = Some(file.clone());
        let message = self.submit(text, annotation.clone()).await?;
        let receipt =
            self.node.call(move |cx| cx.member.chat_mut().attach(id, message, &annotation, cx.now.instant)).await?;
        self.node.settle(vec![receipt]).await?;
        Ok(message)
    }

    /// Returns when the author sent each of their recent private messages.
    #[doc(hidden)]
    pub async fn sent_privately(self) -> Result<BTreeMap<MessageId, Timestamp>, Ended> {
        let author = Person::of(self.id());
        self.node.call(move |cx| cx.member.people().sent_privately(author)).await
    }

    /// Returns true if the latest attempt to deliver a private message found no room in its recipient's record.
    #[doc(hidden)]
    pub async fn has_met_full_record(self, id: MessageId) -> bool {
        self.node.call(move |cx| cx.member.people().has_met_full_record(id)).await.unwrap_or(false)
    }

    /// Returns the message that somebody means by an id. A reaction is shown as part of its target, so it stands for
    /// that.
    #[doc(hidden)]
    pub async fn find_subject(self, id: MessageId) -> Result<Post, PostError> {
        let find = |id| async move { self.node.archive().find_if_current(id).await?.ok_or(PostError::Unknown(id)) };
        let post = find(id).await?;
        match post.parts().reaction.and(post.annotation.reply_to) {
            Some(target) => find(target).await,
            None => Ok(post),
        }
    }

    /// Replies to an open alert, by default to its latest message, even if `--keep` has deleted that or its room is
    /// archived.
    #[doc(hidden)]
    pub async fn answer_alert(self, alert: &OpenAlert, body: &str) -> Result<MessageId, SayError> {
        let room = alert.room.as_ref().map(|room| room.as_str());
        let text = self.node.rooms().known().compose(body, room, None).unwrap_or_else(|_| body.into());
        self.submit(&text, self.replying_to(self.reply_to.unwrap_or(alert.message)).annotation()).await
    }

    /// Sends a reaction, which is a reply with a special text. It always goes to the room of its target.
    async fn send_reaction(self, id: MessageId, reaction: &Reaction) -> Result<MessageId, PostError> {
        let target = self.find_subject(id).await?.line.message.id;
        self.in_room(None).replying_to(target).say(&reaction.text()).await
    }

    /// Returns the latest version of the message that a reply or a retraction names, even if it is hidden.
    async fn find_target(self, id: MessageId) -> Result<Found, PostError> {
        let archive = self.node.archive();
        archive.if_current(archive.find_latest(id)).await?.ok_or(PostError::Unknown(id))
    }

    fn annotation(self) -> Annotation {
        let mut annotation = Annotation::default();
        annotation.reply_to = self.reply_to;
        annotation.key = self.key.map(|key| (Person::of(self.id()), key));
        annotation
    }

    /// Sends a finished text through the author's channel, and returns its id.
    async fn submit(self, text: &str, annotation: Annotation) -> Result<MessageId, SayError> {
        let (line, said) = Submit::one(self.id(), text)?;
        let line = line.annotated(annotation);
        match self.user {
            Some(user) => user.submit(line).await?,
            None => self.node.lines.send(line).await.map_err(|_| Ended)?,
        }
        said.await
    }
}
