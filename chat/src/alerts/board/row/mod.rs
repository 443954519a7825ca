//! One alert: the latest messages about it, and who has taken it.
//!
//! The same alert can fire and end many times, and messages about it can arrive late. So a row keeps no flag that says
//! "open". It keeps the messages (its *posts*) in the order in which they were sent, and the alert is open if the last
//! one fires. Firings without an end between them are one *outage*, and whoever takes the alert takes only that outage:
//!
//! ```text
//! 10:00 fires   10:05 fires   10:20 resolves   11:00 fires
//! `------- first outage, taken by Ana -----'   `- second outage, open and untaken
//! ```
//!
//! Some monitoring systems (*senders*) never post a resolution. A firing therefore also begins another outage if it
//! comes long after the acknowledgement or the last message, or if the sender gives a clearly later time for its start.

mod senders;

use std::time::Duration;

use group::{Name, Timestamp};
use history::MessageId;
use serde::{Deserialize, Serialize};

pub(super) use self::senders::Omission;
use super::post::{Effect, Post, Stamp};
use crate::alerting::{AlertId, Calls, Description, Identity, Source};
use crate::chat::Chat;
use crate::id::Person;
use crate::mention::Audience;
use crate::syntax::RoomName;

/// The most messages that a row remembers. The command `ack` takes the alerts of an older one by their ids.
const MAX_POSTS: usize = 64;

/// The most people who have one alert. The earliest is dropped to make room.
const MAX_TAKERS: usize = 16;

/// How long an acknowledgement covers further firings. Some senders never resolve, so a later one is a new outage.
const TAKEN_FOR: Duration = Duration::from_secs(4 * 3600);

/// How long after its last message an alert is still paged again, and is still listed if it has no state.
pub(crate) const FRESH_FOR: Duration = Duration::from_secs(24 * 3600);

/// An alert's scope and id. The scope comes first, so that the alerts that can affect each other are neighbours in a
/// map.
pub type Key = (u64, AlertId);

/// What is known about one alert. The order of the fields is part of the stored format.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Row {
    pub(crate) identity: Identity,
    /// The name of the webhook that posts its messages.
    pub(crate) hook: Name,
    /// The room of its newest firing, or `None` for the main room.
    pub(crate) room: Option<RoomName>,
    /// The text of its newest firing, and whom that calls.
    pub(crate) description: Description,
    /// True if the sender has marked it as firing, so that a resolution can be expected. A plain notice has no state.
    pub(crate) has_state: bool,
    /// The oldest first. A row in the table has at least one.
    pub(crate) posts: Vec<Post>,
    /// The acknowledgements, in the order in which they were applied. Some may have become void: see [`Row::takers`].
    takers: Vec<Taker>,
    /// Whom it called when it was last taken.
    pub(crate) calls_when_taken: Calls,
    /// The omission that has last ended it, until it fires again. It is stored [apart](super::extra).
    #[serde(skip)]
    pub(super) omission: Option<Omission>,
}

/// Somebody who has taken an alert. The order of the fields is part of the stored format.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Taker {
    pub(super) person: Person,
    pub(super) name: Name,
    /// The reply by which they took it.
    pub(super) ack: Stamp,
    /// The firing that they replied to.
    pub(super) target: MessageId,
}

impl Row {
    /// Returns a row without posts. It needs one before it goes into the table.
    pub(super) fn new(identity: Identity, hook: Name) -> Self {
        Self {
            identity,
            hook,
            room: None,
            description: Description::default(),
            has_state: false,
            posts: Vec::new(),
            takers: Vec::new(),
            calls_when_taken: Calls::default(),
            omission: None,
        }
    }

    /// Adds a message where it belongs among the posts, unless the row has it already.
    pub(super) fn insert_in_order(&mut self, stamp: Stamp, effect: Effect) {
        self.insert(self.position_for(&stamp), stamp, effect);
    }

    /// Adds a message at a position among the posts, unless the row has it already.
    pub(super) fn insert(&mut self, at: usize, stamp: Stamp, effect: Effect) {
        if self.position_of(stamp.id).is_some() {
            return;
        }
        // The outage that is open just before this position, if there is one.
        let mut episode = match self.posts[..at].last() {
            Some(previous) if previous.fires() => Some(previous.episode),
            _ => None,
        };
        let mut was_attended = false;
        if effect != Effect::Fires {
            let outage = self.firings_before(at);
            was_attended = self.takers.iter().any(|taker| outage.iter().any(|post| post.stamp.id == taker.target));
            self.end_outage(at, episode);
        } else if at == self.posts.len() && self.has_outage_expired(stamp.sent_at) {
            self.takers.clear();
            episode = None;
        } else if episode.is_none() {
            // A late firing joins the outage that follows it.
            episode = self.firing_at(at).map(|next| next.episode);
        }
        // A post that belongs to no known outage begins its own.
        let episode = episode.unwrap_or(stamp.sent_at);
        self.posts
            .insert(at, Post { stamp, effect, episode, started_at: None, source: Source::default(), was_attended });

        if self.posts.len() > MAX_POSTS {
            // People still acknowledge the first message of a long outage, so that one stays.
            let surplus = if self.posts.iter().all(Post::fires) { 1 } else { 0 };
            self.posts.remove(surplus);
        }
    }

    /// Returns the post of a message, if the row has it.
    pub(super) fn post_mut(&mut self, message: MessageId) -> Option<&mut Post> {
        self.posts.iter_mut().find(|post| post.stamp.id == message)
    }

    /// Forgets the open outage and its takers, so that the next firing begins another.
    pub(super) fn forget_outage(&mut self) {
        self.posts.truncate(self.posts.len() - self.firings().len());
        self.takers.clear();
    }

    /// Adds an acknowledgement, in place of any earlier one by the same person.
    pub(super) fn take(&mut self, taker: Taker) {
        self.give_back(|person| person == taker.person);
        if self.takers.len() == MAX_TAKERS {
            self.takers.remove(0);
        }
        self.takers.push(taker);
        self.calls_when_taken = self.description.calls.clone();
    }

    /// Removes the acknowledgements of the people that `is_meant` picks.
    pub(super) fn give_back(&mut self, is_meant: impl Fn(Person) -> bool) {
        self.takers.retain(|taker| !is_meant(taker.person));
    }

    /// Keeps only the posts and acknowledgements that the log has confirmed up to an index. That may leave no post.
    pub(super) fn truncate(&mut self, last_index: u64) {
        let stays = |stamp: Stamp| stamp.index.is_some_and(|index| index <= last_index);
        self.posts.retain(|post| stays(post.stamp));
        self.takers.retain(|taker| stays(taker.ack));
        if let Some(omission) = &mut self.omission {
            omission.takers.retain(|taker| stays(taker.ack));
        }
    }

    /// Erases its text. It still calls the same people.
    pub(super) fn erase_text(&mut self, audience: &Audience) {
        self.description =
            Description { calls: self.description.calls.erased(audience), ..Description::retracted().clone() };
        self.calls_when_taken = self.calls_when_taken.erased(audience);
    }

    /// Returns true if it still has a text that nobody may see.
    pub(super) fn has_text_to_erase(&self, chat: &Chat) -> bool {
        let Description { headline, detail, gist, .. } = &self.description;
        let has_headline = !headline.is_empty() && *headline != Description::retracted().headline;
        (has_headline || !detail.is_empty() || gist.is_some()) && !self.has_visible_text(chat)
    }

    pub(crate) fn key(&self) -> Key {
        (self.identity.scope, self.identity.id)
    }

    pub(crate) fn latest(&self) -> &Post {
        self.posts.last().expect("a row in the table has a post")
    }

    /// Returns the firings since it last ended. There are none if its last post is an end.
    pub(crate) fn firings(&self) -> &[Post] {
        self.firings_before(self.posts.len())
    }

    /// Returns the firings of the outage that is open just before a position.
    fn firings_before(&self, at: usize) -> &[Post] {
        let earlier = &self.posts[..at];
        match earlier.iter().rposition(|post| !post.fires()) {
            Some(last_end) => &earlier[last_end + 1..],
            None => earlier,
        }
    }

    /// Returns true if it fired in a message, and has not ended since.
    pub(crate) fn is_firing_since(&self, message: MessageId) -> bool {
        self.firings().iter().any(|post| post.stamp.id == message)
    }

    /// Returns when its last outage ended. A script may repeat a resolution after every good run, so this is the time
    /// of the first.
    pub(super) fn ended_at(&self) -> Option<Timestamp> {
        let last_firing = self.posts.iter().rposition(Post::fires)?;
        Some(self.posts.get(last_firing + 1)?.stamp.sent_at)
    }

    /// Returns the position of a message among the posts, if the row has it.
    pub(crate) fn position_of(&self, message: MessageId) -> Option<usize> {
        self.posts.iter().position(|post| post.stamp.id == message)
    }

    /// Returns where a message belongs among the posts: at the end, unless it is late.
    pub(super) fn position_for(&self, stamp: &Stamp) -> usize {
        match self.posts.iter().rposition(|post| !stamp.precedes(&post.stamp)) {
            Some(last_older) => last_older + 1,
            None => 0,
        }
    }

    /// Returns true if its last post fires. A retraction does not change that, because the outage goes on.
    pub(crate) fn is_open(&self) -> bool {
        self.latest().fires()
    }

    /// Returns true if its [description](Self::description) may be shown, because nobody has retracted the firing from
    /// which that comes.
    pub(crate) fn has_visible_text(&self, chat: &Chat) -> bool {
        // Retractions are gossiped outside the log, and reach members in any order. So they are looked up each time,
        // and never change a row's state.
        match self.posts.iter().rfind(|post| post.fires()) {
            Some(newest_firing) => !newest_firing.stamp.is_retracted(chat),
            // It has never fired, or the row has forgotten that message and cannot look it up.
            None => false,
        }
    }

    /// Returns the text that people may see of it.
    pub(crate) fn visible_text(&self, chat: &Chat) -> &Description {
        if self.has_visible_text(chat) { &self.description } else { Description::retracted() }
    }

    /// Returns true if it belongs on the list of open alerts.
    pub(crate) fn is_listed(&self, now: Timestamp) -> bool {
        if self.has_state {
            return self.is_open();
        }
        // No resolution can be expected for a plain notice. It is listed only if it calls somebody, and only for a
        // while.
        let calls_somebody = !self.description.calls.is_empty();
        calls_somebody && self.is_fresh(now) && self.is_open()
    }

    /// Returns true if its last message is less than [`FRESH_FOR`] old.
    pub(crate) fn is_fresh(&self, now: Timestamp) -> bool {
        now.saturating_since(self.latest().stamp.sent_at) < FRESH_FOR
    }

    /// Returns those who have it, without the acknowledgements that have become void.
    pub(super) fn takers(&self, chat: &Chat) -> impl Iterator<Item = &Taker> {
        self.takers.iter().filter(|taker| self.still_has_it(taker, chat))
    }

    pub(crate) fn is_taken(&self, chat: &Chat) -> bool {
        self.takers(chat).next().is_some()
    }

    /// Returns true if somebody has it under one of their identities.
    pub(super) fn is_held_by(&self, identities: &[Person], chat: &Chat) -> bool {
        self.takers(chat).any(|taker| identities.contains(&taker.person))
    }

    /// Returns true if the post at a position is the first since a *recovery*, which is a forced takeover or the
    /// restore of a backup. That may have lost a resolution, so the post may begin another outage.
    pub(crate) fn is_first_since_recovery(&self, at: usize, chat: &Chat) -> bool {
        // The first post has no earlier outage to be mistaken for.
        if at == 0 {
            return false;
        }
        let Some(recovered_at) = chat.last_recovery() else { return false };
        self.posts.iter().position(|post| recovered_at <= post.stamp.sent_at) == Some(at)
    }

    /// Prepares for an end that is about to be inserted at a position. `episode` is the outage that is open there.
    fn end_outage(&mut self, at: usize, episode: Option<Timestamp>) {
        // Only those who have answered a later message keep the alert.
        let later = &self.posts[at..];
        self.takers.retain(|taker| later.iter().any(|post| post.stamp.id == taker.target));

        // If the end is late, the firings after it were counted as the same outage. They turn out to be another.
        let Some(next) = self.firing_at(at) else { return };
        let next_episode = next.stamp.sent_at;
        for post in &mut self.posts[at..] {
            if Some(post.episode) != episode {
                break;
            }
            post.episode = next_episode;
        }
    }

    /// Returns true if a firing at this time comes too late to continue the last outage.
    fn has_outage_expired(&self, sent_at: Timestamp) -> bool {
        if let Some(taker) = self.takers.last() {
            sent_at.saturating_since(taker.ack.sent_at) > TAKEN_FOR
        } else if let Some(post) = self.posts.last() {
            sent_at.saturating_since(post.stamp.sent_at) > FRESH_FOR
        } else {
            false
        }
    }

    /// Returns the post at a position, if there is one and it fires.
    fn firing_at(&self, at: usize) -> Option<&Post> {
        self.posts.get(at).filter(|post| post.fires())
    }

    fn still_has_it(&self, taker: &Taker, chat: &Chat) -> bool {
        // Somebody who was removed from the group cannot be relied on to deal with it.
        if chat.guests().is_removed(taker.person) || chat.is_removed_member(taker.person) {
            return false;
        }
        // A recovery since the acknowledgement may have lost a resolution, so a further firing may be another outage.
        let latest = self.latest().stamp;
        let has_fired_again = taker.target != latest.id && taker.ack.sent_at < latest.sent_at;
        if has_fired_again && chat.last_recovery().is_some_and(|recovered_at| taker.ack.sent_at < recovered_at) {
            return false;
        }
        !taker.ack.is_retracted(chat)
    }
}
