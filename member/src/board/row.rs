//! One alert: the latest messages about it, and who has taken it.

use std::time::Duration;

use chat::alerting::{AlertId, Calls, Description, Identity};
use chat::{Annotation, Chat, MessageKey, Person, RoomName};
use group::{Name, Timestamp};
use history::MessageId;
use serde::{Deserialize, Serialize};

/// The most messages that a row remembers. The command `ack` takes the alerts of an older one by their ids.
const MAX_POSTS: usize = 64;

/// The most people who have one alert. The earliest gives way.
const MAX_TAKERS: usize = 16;

/// How long an acknowledgement covers further firings. Some senders never resolve, so a later one is a new outage.
const TAKEN_FOR: Duration = Duration::from_secs(4 * 3600);

/// How long after its last message an alert repeats, and is listed if it has no state.
pub(crate) const FRESH_FOR: Duration = Duration::from_secs(24 * 3600);

/// How much later than the last firing's a start must be to mean a new outage. Two replicas of Prometheus notice the same
/// outage up to one evaluation apart, which is a minute by default.
const CLEARLY_LATER: Duration = Duration::from_secs(90);

/// How long after the sender's resolution a firing of the same outage is taken for a retry that has come late.
const LATE_RETRY: Duration = Duration::from_secs(60);

/// An alert's scope and id.
pub(crate) type Key = (u64, AlertId);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Row {
    pub(crate) identity: Identity,
    /// The author of its messages.
    pub(crate) hook: Name,
    pub(crate) room: Option<RoomName>,
    pub(crate) description: Description,
    pub(crate) has_state: bool,
    /// The oldest first. A row in the table has at least one.
    pub(crate) posts: Vec<Post>,
    takers: Vec<Taker>,
    /// Whom it called when it was last taken.
    pub(crate) calls_when_taken: Calls,
}

/// A message, and what orders it among others.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Stamp {
    pub(crate) id: MessageId,
    pub(crate) key: Option<(Person, MessageKey)>,
    pub(crate) sent_at: Timestamp,
    /// `None` until it is confirmed.
    pub(crate) index: Option<u64>,
    /// True if its poster knew a message with a later time, so that its own time says nothing about their order.
    pub(super) is_skewed: bool,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Post {
    pub(crate) stamp: Stamp,
    pub(super) effect: Effect,
    /// When the outage began that it reports or ends.
    pub(crate) episode: Timestamp,
    /// The same by the sender's clock, if the sender says. It must never be compared with a member's time.
    #[serde(skip)]
    pub(super) started_at: Option<Timestamp>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum Effect {
    Fires,
    /// It ends every alert that overlaps this row's identity, also one whose message arrives later.
    Resolves,
    /// It ends only this alert.
    Ends,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Taker {
    pub(super) person: Person,
    pub(super) name: Name,
    pub(super) ack: Stamp,
    pub(super) target: MessageId,
}

impl Row {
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
        }
    }

    /// Adds a message at a position among the posts, unless it is there already.
    pub(super) fn insert(&mut self, at: usize, stamp: Stamp, effect: Effect) {
        if self.position_of(stamp.id).is_some() {
            return;
        }
        let (earlier, later) = self.posts.split_at_mut(at);
        let mut episode = earlier.last().filter(|post| post.fires()).map(|post| post.episode);
        let has_run_out = match self.takers.last() {
            Some(taker) => stamp.sent_at.saturating_since(taker.ack.sent_at) > TAKEN_FOR,
            None => earlier.last().is_some_and(|post| stamp.sent_at.saturating_since(post.stamp.sent_at) > FRESH_FOR),
        };
        match (effect, later.first().filter(|post| post.fires()).copied()) {
            (Effect::Fires, _) if later.is_empty() && has_run_out => {
                self.takers.clear();
                episode = None;
            }
            (Effect::Fires, next) => episode = episode.or(next.map(|post| post.episode)),
            (_, next) => {
                self.takers.retain(|taker| later.iter().any(|post| post.stamp.id == taker.target));
                // A late resolution shows that the firings after it are another outage.
                if let Some(next) = next {
                    let continued = later.iter_mut().take_while(|post| Some(post.episode) == episode);
                    continued.for_each(|post| post.episode = next.stamp.sent_at);
                }
            }
        }
        self.posts.insert(at, Post { stamp, effect, episode: episode.unwrap_or(stamp.sent_at), started_at: None });
        if self.posts.len() > MAX_POSTS {
            // People acknowledge the first message of a long outage too.
            self.posts.remove(usize::from(self.posts.iter().all(Post::fires)));
        }
    }

    /// Notes when the outage began that a message is about, by its sender's clock.
    pub(super) fn note_start(&mut self, message: MessageId, started_at: Option<Timestamp>) {
        if let Some(at) = self.position_of(message) {
            self.posts[at].started_at = started_at;
        }
    }

    /// Returns true if a firing that began at this time is another outage than the one that is open. That happens if the
    /// sender has sent no resolution, as during a silence.
    pub(super) fn is_new_outage(&self, started_at: Option<Timestamp>) -> bool {
        let known = self.firings().iter().filter_map(|post| post.started_at).max();
        started_at.zip(known).is_some_and(|(new, known)| new.saturating_since(known) > CLEARLY_LATER)
    }

    /// Forgets the open outage and its takers, so that the next firing begins another.
    pub(super) fn forget_outage(&mut self) {
        self.posts.truncate(self.posts.len() - self.firings().len());
        self.takers.clear();
    }

    /// Returns true if the sender has resolved this very outage a moment before its firing arrives.
    pub(super) fn is_late_retry(&self, firing: &Stamp, started_at: Option<Timestamp>, chat: &Chat) -> bool {
        let earlier = &self.posts[..self.position_for(firing)];
        let mut ends = earlier.iter().rev().take_while(|post| !post.fires());
        ends.any(|end| {
            let is_same_outage = started_at.is_some() && end.started_at == started_at;
            // If the clocks of two members disagree, nobody knows how much time has passed.
            let is_recent =
                end.stamp.sent_at <= firing.sent_at && firing.sent_at.saturating_since(end.stamp.sent_at) <= LATE_RETRY;
            end.effect == Effect::Resolves && is_same_outage && is_recent && !end.stamp.is_retracted(chat)
        })
    }

    pub(super) fn take(&mut self, taker: Taker) {
        self.give_back(|person| person == taker.person);
        if self.takers.len() == MAX_TAKERS {
            self.takers.remove(0);
        }
        self.takers.push(taker);
        self.calls_when_taken = self.description.calls.clone();
    }

    pub(super) fn give_back(&mut self, is_meant: impl Fn(Person) -> bool) {
        self.takers.retain(|taker| !is_meant(taker.person));
    }

    /// Forgets the messages after an index. Returns false if none is left.
    pub(super) fn truncate(&mut self, last: u64) -> bool {
        let stays = |stamp: Stamp| stamp.index.is_some_and(|index| index <= last);
        self.posts.retain(|post| stays(post.stamp));
        self.takers.retain(|taker| stays(taker.ack));
        !self.posts.is_empty()
    }

    pub(crate) fn key(&self) -> Key {
        (self.identity.scope, self.identity.id)
    }

    pub(crate) fn latest(&self) -> &Post {
        self.posts.last().expect("a row in the table has a post")
    }

    /// Returns the firings since it last ended.
    pub(super) fn firings(&self) -> &[Post] {
        &self.posts[self.posts.iter().rposition(|post| !post.fires()).map_or(0, |end| end + 1)..]
    }

    /// Returns when its last outage ended. A script may repeat a resolution after every good run, so this is the time of
    /// the first. If the last firing was retracted instead, it is the time of that firing.
    pub(super) fn ended_at(&self) -> Option<Timestamp> {
        let last_firing = self.posts.iter().rposition(Post::fires)?;
        let end = self.posts.get(last_firing + 1).unwrap_or(&self.posts[last_firing]);
        Some(end.stamp.sent_at)
    }

    pub(crate) fn position_of(&self, message: MessageId) -> Option<usize> {
        self.posts.iter().position(|post| post.stamp.id == message)
    }

    /// Returns where a message belongs: at the end, unless it is late.
    pub(super) fn position_for(&self, stamp: &Stamp) -> usize {
        self.posts.iter().rposition(|post| !stamp.precedes(&post.stamp)).map_or(0, |older| older + 1)
    }

    /// Retractions are facts, which reach members in any order. So they are looked up, and never change a row.
    pub(crate) fn is_open(&self, chat: &Chat) -> bool {
        self.latest().fires() && !self.latest().stamp.is_retracted(chat)
    }

    pub(crate) fn is_listed(&self, chat: &Chat, now: Timestamp) -> bool {
        (self.has_state || !self.description.calls.is_empty() && self.is_fresh(now)) && self.is_open(chat)
    }

    pub(crate) fn is_fresh(&self, now: Timestamp) -> bool {
        now.saturating_since(self.latest().stamp.sent_at) < FRESH_FOR
    }

    /// Returns those who have it. Somebody who was removed does not.
    pub(super) fn takers(&self, chat: &Chat) -> impl Iterator<Item = &Taker> {
        self.takers.iter().filter(|taker| {
            let is_removed = chat.guests().is_removed(taker.person) || chat.is_removed_member(taker.person);
            // A recovery may have lost a resolution, so any firing since the acknowledgement may be another outage.
            let latest = self.latest().stamp;
            let has_fired_again = taker.target != latest.id && taker.ack.sent_at < latest.sent_at;
            let is_outdated = has_fired_again && Some(taker.ack.sent_at) < chat.last_recovery();
            !is_removed && !is_outdated && !taker.ack.is_retracted(chat)
        })
    }

    /// Returns true if the post at a position is the first since a recovery, and may therefore begin another outage.
    pub(crate) fn is_first_since_recovery(&self, at: usize, chat: &Chat) -> bool {
        let first_since = |time| self.posts.iter().position(|post| time <= post.stamp.sent_at);
        at > 0 && chat.last_recovery().and_then(first_since) == Some(at)
    }

    pub(crate) fn is_taken(&self, chat: &Chat) -> bool {
        self.takers(chat).next().is_some()
    }
}

impl Post {
    pub(crate) fn fires(&self) -> bool {
        self.effect == Effect::Fires
    }
}

impl Stamp {
    pub(crate) fn annotation(&self) -> Annotation {
        let mut annotation = Annotation::default();
        annotation.key = self.key;
        annotation
    }

    fn precedes(&self, other: &Self) -> bool {
        if self.id.session == other.id.session {
            self.id.number < other.id.number
        } else {
            self.sent_at < other.sent_at && !self.is_skewed
        }
    }

    fn is_retracted(&self, chat: &Chat) -> bool {
        chat.is_retracted(self.id, &self.annotation())
    }
}
