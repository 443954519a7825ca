//! The command `ack`, which takes the alerts of a message. Without a message, the member chooses an alert by the rules in
//! [`chat::alerts::board`].
//!
//! Monitoring systems post alerts to the chat, and one message may have several. To take an alert is to tell the others
//! that one is dealing with it. Somebody who is paged at night types just `/ack`, or `/ack #52` for a certain message.
//!
//! The acknowledgement is itself a chat message, from which every member works out who has taken what. A reaction to
//! the alert's message takes several of its alerts at once. If only some of them are meant, each gets a reply of its
//! own. The answer names what was taken, and after a plain `ack` also what still needs somebody.

use chat::alerting::strip_label;
use chat::alerts::board::{Choice, OpenAlert};
use folkmoot::{MessageId, MessageKey, Node, Post, PostError, Reaction, Speaker, text};

use super::Command;
use super::alert_names::{AlertName, NothingToTake, OwnAlert};
use super::alerts::{in_room, room_filter, take_one};
use super::error::CommandError;
use super::reply::{Outcome, Reply};
use super::text::alerts::{Acked, WORD_TOOK_NOTHING};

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
        let name_of_message = post.map(|post| name_of_post(&post)).unwrap_or_default();
        let name = name_of(&taken).unwrap_or_else(|| name_of_message.clone());
        let is_whole = name.short_form == name_of_message.short_form && refired.is_empty();
        Ok(Acked { message, target, name, taken: ids(&taken), refired: ids(&refired), untaken: Vec::new(), is_whole })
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
        Ok(Acked {
            message,
            target,
            name: name_of(&taken).unwrap_or_default(),
            taken: ids(&taken),
            refired: Vec::new(),
            untaken: Vec::new(),
            is_whole: false,
        })
    }

    /// Returns what a plain `ack` takes, or the error that says why it takes nothing.
    async fn choose(self) -> Result<Subject, CommandError> {
        let is_wanted = room_filter(self.node, self.room).await?;
        let own = match self.node.hooks().alert_to_take(self.speaker.id(), is_wanted).await? {
            Choice::Message(id) => return Ok(Subject::Message(id)),
            Choice::Alerts(mut alerts) if !alerts.is_empty() => {
                return Ok(Subject::Alerts(Box::new(alerts.remove(0)), alerts));
            }
            Choice::Alerts(_) | Choice::Nothing => None,
            Choice::Ended(alert) => Some(OwnAlert::Ended(AlertName::of(&alert))),
            Choice::Retracted => Some(OwnAlert::Retracted),
        };
        let (open, _) = in_room(self.node, self.room).await?;
        Err(CommandError::NothingToTake(NothingToTake { own, open, is_in_room: self.room.is_some() }))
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

/// Returns true if a command sends the single word `ack`, which its author has probably meant as `/ack`.
pub(crate) fn is_bare_word(command: &Command) -> bool {
    let Command::Say { text, .. } = command else { return false };
    // The page puts the label of a room in front, and a phone's keyboard may add a capital and a full stop.
    let word = strip_label(text).trim().trim_end_matches(['.', '!']);
    word.eq_ignore_ascii_case(Reaction::ACK)
}

/// Returns the notice for the author of a [bare word](is_bare_word), if it was sent while an alert needs somebody.
pub(crate) async fn notice_of_bare_word(outcome: &Outcome, node: &Node) -> Option<&'static str> {
    let was_sent_in_public = matches!(outcome, Ok(Reply::Said { .. }));
    if was_sent_in_public && node.hooks().has_untaken_alert().await == Ok(true) {
        Some(WORD_TOOK_NOTHING)
    } else {
        None
    }
}

/// Names the first alert, and counts the others.
fn name_of(alerts: &[OpenAlert]) -> Option<AlertName> {
    let (first, others) = alerts.split_first()?;
    let mut name = AlertName::of(first);
    if !others.is_empty() {
        name.headline += &format!(", and {} more", others.len());
        // A short form often ends with the full stop of its summary.
        name.short_form += &format!(" (and {} more)", others.len());
    }
    Some(name)
}

/// Names a hook's message by its alert, and any other by its beginning.
fn name_of_post(post: &Post) -> AlertName {
    let parts = post.parts();
    match parts.alert {
        Some(alert) => AlertName { headline: alert.text, short_form: alert.short_form },
        None => {
            let beginning = text::quote(parts.body);
            AlertName { headline: beginning.to_string(), short_form: beginning.to_string() }
        }
    }
}

fn ids(alerts: &[OpenAlert]) -> Vec<String> {
    alerts.iter().map(|alert| alert.id.to_string()).collect()
}
