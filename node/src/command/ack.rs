//! The command `ack`, which takes the alerts of a message. Without a message, the member chooses an alert by the rules in
//! [`member::board`].

use folkmoot::text::{self, escape};
use folkmoot::{MessageId, MessageKey, Node, Post, PostError, Reaction, Speaker};
use member::board::{Choice, OpenAlert};

use super::alerts::{in_room, room_filter, take_one};
use super::error::CommandError;
use super::text::alerts::{Acked, ids_and_headlines};

/// The member or user who gives the command, and the room in which they give it.
#[derive(Clone, Copy)]
pub(super) struct Taker<'a> {
    pub(super) node: &'a Node,
    pub(super) speaker: Speaker<'a>,
    pub(super) room: Option<&'a str>,
}

/// What a plain `ack` takes.
enum Subject {
    Message(MessageId),
    /// One or more alerts of a message, but not the others that an acknowledgement of it would take.
    Alerts(Box<OpenAlert>, Vec<OpenAlert>),
}

impl Taker<'_> {
    /// Carries out a plain `ack`.
    pub(super) async fn take_latest(self, key: Option<MessageKey>) -> Result<Acked, CommandError> {
        // This comes first, so that no failure after the acknowledgement reports it as not done.
        let (mut untaken, _) = in_room(self.node, self.room).await?;
        let mut acked = match self.choose().await? {
            Subject::Message(id) => self.take_message(id, key).await?,
            Subject::Alerts(first, others) => self.take_singly(*first, others, key).await?,
        };
        untaken.retain(|alert| alert.taken_by.is_empty() && !acked.taken.contains(&alert.id.to_string()));
        acked.is_whole &= untaken.is_empty();
        acked.untaken = untaken;
        Ok(acked)
    }

    /// Returns the message that a plain `ack` is about.
    pub(super) async fn latest_message(self) -> Result<MessageId, CommandError> {
        Ok(match self.choose().await? {
            Subject::Message(id) => id,
            Subject::Alerts(first, _) => first.message,
        })
    }

    /// Acknowledges a message, which takes its alerts that call the taker, or all if none does.
    pub(super) async fn take_message(self, id: MessageId, key: Option<MessageKey>) -> Result<Acked, CommandError> {
        let speaker = self.speaker.with_key(key);
        let post = speaker.find_subject(id).await;
        let target = post.as_ref().map_or(id, |post| post.line.message.id);
        let taker = speaker.id();
        // A member that is still reading its history can acknowledge a message all the same.
        let covered = self.node.hooks().alerts(move |alerts| alerts.taken_with(target, taker)).await;
        let is_known = covered.is_ok();
        let mut taken = covered.unwrap_or_default();
        let (forgotten, refired) = match &post {
            Ok(post) if is_known => self.missed_alerts(post.clone()).await?,
            _ => Default::default(),
        };
        let ack = Reaction::new(Reaction::ACK, true).map_err(PostError::from)?;
        let message = match taken.first() {
            Some(first) => speaker.replying_to(target).answer_alert(first, &ack.text()).await?,
            None => speaker.react(target, Reaction::ACK).await?,
        };
        for alert in forgotten {
            take_one(self.node, self.speaker, &alert).await?;
            taken.push(alert);
        }
        let own_headline = post.map(|post| headline_of_post(&post)).unwrap_or_default();
        let headline = headline_of(&taken).unwrap_or_else(|| own_headline.clone());
        let is_whole = headline == own_headline && refired.is_empty();
        Ok(Acked {
            message,
            target,
            headline,
            taken: ids(&taken),
            refired: ids(&refired),
            untaken: Vec::new(),
            is_whole,
        })
    }

    /// Takes some alerts of one message, each with a reply of its own.
    async fn take_singly(
        self,
        first: OpenAlert,
        others: Vec<OpenAlert>,
        key: Option<MessageKey>,
    ) -> Result<Acked, CommandError> {
        let target = first.message;
        let message = take_one(self.node, self.speaker.with_key(key), &first).await?;
        let mut taken = vec![first];
        for alert in others {
            take_one(self.node, self.speaker, &alert).await?;
            taken.push(alert);
        }
        let headline = headline_of(&taken).unwrap_or_default();
        Ok(Acked {
            message,
            target,
            headline,
            taken: ids(&taken),
            refired: Vec::new(),
            untaken: Vec::new(),
            is_whole: false,
        })
    }

    /// Returns what a plain `ack` takes, or the error that says why it takes nothing.
    async fn choose(self) -> Result<Subject, CommandError> {
        let is_wanted = room_filter(self.node, self.room).await?;
        let place = if self.room.is_some() { " in this room" } else { "" };
        let none_open = format!("there is no open alert{place}");
        match self.node.hooks().alert_to_take(self.speaker.id(), is_wanted).await? {
            Choice::Message(id) => Ok(Subject::Message(id)),
            Choice::Alerts(mut alerts) if !alerts.is_empty() => Ok(Subject::Alerts(Box::new(alerts.remove(0)), alerts)),
            Choice::Alerts(_) | Choice::Nothing => Err(CommandError::NothingToTake(none_open)),
            Choice::Ended(headline) => {
                let (open, _) = in_room(self.node, self.room).await?;
                let remedy = if open.is_empty() {
                    none_open
                } else {
                    format!("to take another, use `alerts take ID`: {}", ids_and_headlines(&open))
                };
                let why = format!("nothing was taken, because your alert has ended ({}); {remedy}", escape(&headline));
                Err(CommandError::NothingToTake(why))
            }
        }
    }

    /// Returns the alerts of an old message that a reaction to it would miss: those whose outage has gone on since, and
    /// those that have fired again.
    async fn missed_alerts(self, post: Post) -> Result<(Vec<OpenAlert>, Vec<OpenAlert>), CommandError> {
        let taker = self.speaker.id();
        let sent_at = post.line.message.sent_at;
        let missed = self.node.hooks().alerts(move |all| all.missed_with(&post.line.message, &post.annotation, taker));
        Ok(missed.await?.into_iter().partition(|alert| alert.since <= sent_at))
    }
}

/// Returns the headline of the first alert, and counts the others.
fn headline_of(alerts: &[OpenAlert]) -> Option<String> {
    match alerts {
        [] => None,
        [only] => Some(only.headline.clone()),
        [first, others @ ..] => Some(format!("{}, and {} more", first.headline, others.len())),
    }
}

/// Returns the headline of a hook's message, or the beginning of any other.
fn headline_of_post(post: &Post) -> String {
    let parts = post.parts();
    match parts.alert {
        Some(alert) => alert.text,
        None => text::quote(parts.body).into(),
    }
}

fn ids(alerts: &[OpenAlert]) -> Vec<String> {
    alerts.iter().map(|alert| alert.id.to_string()).collect()
}
