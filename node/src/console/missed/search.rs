//! One search for calls, backwards through the pool and the history.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use folkmoot::internal::Pooled;
use folkmoot::mention::Callee;
use folkmoot::{HistoryError, Index, Message, MessageId, Node, Person, Post, Query, Reaction, Timestamp, runtime};

use serde::{Deserialize, Serialize};

use super::examined::ExaminedIds;

/// The most messages that one search reads.
const MAX_SEARCHED: usize = 1_000_000;

/// The most calls listed of each [`Kind`].
pub(crate) const MAX_LISTED: usize = 50;

/// The most messages from before the searched part that are looked up, to see whom the replies to them call.
const MAX_LOOKUPS: usize = 1000;

/// The messages read at once. The member does its other work between pages.
const PAGE: usize = 256;

/// The time between two looks at a history that catches up. It also lets the console print the latest messages first.
const PAUSE: Duration = Duration::from_millis(200);

pub(super) struct Search {
    pub(super) node: Node,
    pub(super) callee: Callee,
    /// When this terminal started.
    pub(super) started_at: Timestamp,
    /// True in the first seconds, when the member may not know yet that it lacks a quorum.
    pub(super) is_starting: bool,
    /// True if no earlier run has left a record. The user's last message before this start then shows when they were here.
    pub(super) is_first_run: bool,
    /// Where the last search ended.
    pub(super) after: Option<Position>,
    /// The last index to read, or `None` for the whole history.
    pub(super) through: Option<Index>,
    pub(super) shown: BTreeSet<MessageId>,
    pub(super) examined: ExaminedIds,
}

pub(super) struct Findings {
    /// The latest calls, in the order of the history.
    pub(super) calls: Vec<Call>,
    /// The number of further calls.
    pub(super) unlisted: usize,
    /// The index before which there may be calls that the search could not find.
    pub(super) unsearched_before: Option<Index>,
    pub(super) reached: Position,
    /// The unconfirmed entries that the search has covered.
    pub(super) pool: BTreeSet<MessageId>,
}

/// Where a message stands. The unconfirmed ones come last, in the order of the pool.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    Confirmed(Index, MessageId),
    Pooled(usize, MessageId),
}

impl Place {
    fn message(self) -> MessageId {
        let (Self::Confirmed(_, id) | Self::Pooled(_, id)) = self;
        id
    }
}

/// A position in the history.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(super) struct Position {
    /// The number of entries up to here.
    pub(super) index: u64,
    /// The message at that index. If it has moved, histories have merged.
    pub(super) message: Option<MessageId>,
}

/// A message that mentions the reader or everyone, or replies to the reader.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Call {
    pub(crate) id: MessageId,
    pub(crate) kind: Kind,
}

/// Each kind of call has its own room in the list, so that a storm of alerts does not displace a colleague's request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum Kind {
    Personal,
    FromHook,
    ToEveryone,
}

#[derive(Default)]
struct Candidates {
    calls: BTreeMap<Place, Kind>,
    /// The replies to each message whose author is not known yet.
    replies: BTreeMap<MessageId, Vec<Place>>,
    newest: Option<Position>,
    /// True if the pool has the message at which a first search ends.
    has_reached_last_visit: bool,
    unsearched_before: Option<Index>,
}

impl Call {
    /// Describes a message that is known to call the reader.
    pub(crate) fn of(message: &Message, callee: &Callee) -> Self {
        let is_named = folkmoot::mention::mentions(&message.text, callee.name());
        let kind = if callee.is_mentioned(message) && !is_named {
            Kind::ToEveryone
        } else if Person::of(message.from_id) == Person::HOOK {
            Kind::FromHook
        } else {
            Kind::Personal
        };
        Self { id: message.id, kind }
    }
}

impl Search {
    pub(super) async fn run(self) -> Result<Findings, HistoryError> {
        let end = match self.through {
            Some(index) => index.number(),
            None => catch_up(&self.node).await?,
        };
        let start = self.start(end).await?;
        let pool = self.pool().await?;
        let mut found = Candidates::default();
        self.read_pool(&pool.posts, &mut found);
        let mut found = self.read(start.index, end, found).await?;
        self.look_up_replies(end, &mut found).await?;
        let mut findings = Findings {
            calls: Vec::new(),
            unlisted: 0,
            unsearched_before: found.unsearched_before,
            reached: found.newest.unwrap_or(start),
            pool: pool.ids,
        };
        let mut counts = BTreeMap::<Kind, usize>::new();
        for (place, kind) in found.calls.into_iter().rev() {
            let count = counts.entry(kind).or_default();
            *count += 1;
            if *count > MAX_LISTED {
                findings.unlisted += 1;
                continue;
            }
            findings.calls.push(Call { id: place.message(), kind });
        }
        findings.calls.reverse();
        Ok(findings)
    }

    /// Returns the end of the last search, or the beginning if that search was in another history.
    async fn start(&self, end: u64) -> Result<Position, HistoryError> {
        let beginning = Position { index: 0, message: None };
        let Some(after) = self.after else { return Ok(beginning) };
        let Some(message) = after.message.filter(|_| self.through.is_none()) else { return Ok(after) };
        let has_moved = match self.node.archive().find(message).await? {
            Some(post) => post.line.index != Index::new(after.index),
            None => end < after.index,
        };
        Ok(if has_moved { beginning } else { after })
    }

    /// Returns the pool with the messages that no search has seen. With a quorum, they are about to reach the history.
    async fn pool(&self) -> Result<Pooled, HistoryError> {
        if !self.is_starting && self.node.status().await?.quorum {
            return Ok(Pooled::default());
        }
        let pool = self.node.archive().pooled(|id| !self.examined.contains(id)).await?;
        if !pool.posts.is_empty() {
            // Some of them may still be on their way to the console.
            runtime::sleep(PAUSE).await;
        }
        Ok(pool)
    }

    fn read_pool(&self, posts: &[Post], found: &mut Candidates) {
        for (position, post) in posts.iter().enumerate().rev() {
            let message = &post.line.message;
            if self.is_first_run && self.is_from_last_visit(message) {
                found.has_reached_last_visit = true;
                return;
            }
            self.examine(post, Place::Pooled(position, message.id), found);
        }
    }

    /// Reads the messages after `start` and up to `end`, the last first.
    async fn read(&self, start: u64, end: u64, mut found: Candidates) -> Result<Candidates, HistoryError> {
        let Some(mut before) = Index::new(end + 1).filter(|_| start < end) else { return Ok(found) };
        let mut searched = 0;
        while searched < MAX_SEARCHED {
            let most = (before.number() - start).min(PAGE as u64) as usize;
            let page = self.node.archive().posts(Query::Before(before, most)).await?;
            for post in page.posts.iter().rev() {
                let Some(index) = post.line.index else { continue };
                if index.number() <= start {
                    return Ok(found);
                }
                let message = &post.line.message;
                found.newest.get_or_insert(Position { index: index.number(), message: Some(message.id) });
                if self.after.is_none() && (found.has_reached_last_visit || self.is_from_last_visit(message)) {
                    return Ok(found);
                }
                self.examine(post, Place::Confirmed(index, message.id), &mut found);
                before = index;
            }
            if !page.more || page.posts.is_empty() {
                let wanted = Index::new(start + 1).unwrap_or(Index::FIRST);
                if let Err(HistoryError::Gone(first)) = self.node.entries(wanted, 0).await {
                    found.unsearched_before = Index::new(first);
                }
                return Ok(found);
            }
            searched += page.posts.len();
        }
        found.unsearched_before = Some(before);
        Ok(found)
    }

    fn examine(&self, post: &Post, place: Place, found: &mut Candidates) {
        let message = &post.line.message;
        let annotation = &post.annotation;
        let versions = annotation.replaces.iter().chain([&message.id]);
        let replies: Vec<_> = versions.filter_map(|id| found.replies.remove(id)).flatten().collect();
        if self.is_own(message) {
            found.calls.extend(replies.into_iter().map(|reply| (reply, Kind::Personal)));
        } else if self.is_new(message.id) && Reaction::of(&message.text, annotation).is_none() {
            let was_shown = annotation.replaces.iter().any(|id| self.shown.contains(id));
            // Before 0.1.5, every reply was recorded as shown, so a mention in its correction may be the first.
            if self.callee.is_mentioned(message) && (!was_shown || annotation.reply_to.is_some()) {
                found.calls.insert(place, Call::of(message, &self.callee).kind);
            }
            if let Some(original) = annotation.reply_to.filter(|_| !was_shown) {
                found.replies.entry(original).or_default().push(place);
            }
        }
    }

    async fn look_up_replies(&self, end: u64, found: &mut Candidates) -> Result<(), HistoryError> {
        // The first of a message's replies is its latest.
        let mut open = BTreeMap::new();
        open.extend(found.replies.iter().map(|(original, replies)| (replies[0], *original)));
        for original in open.values().rev().take(MAX_LOOKUPS) {
            if self.node.archive().find(*original).await?.is_some_and(|post| self.is_own(&post.line.message)) {
                found.calls.extend(found.replies[original].iter().map(|reply| (*reply, Kind::Personal)));
            }
        }
        let unchecked = open.keys().rev().nth(MAX_LOOKUPS).and_then(|reply| match reply {
            Place::Confirmed(index, _) => Index::new(index.number() + 1),
            Place::Pooled(..) => Index::new(end + 1),
        });
        found.unsearched_before = found.unsearched_before.max(unchecked);
        Ok(())
    }

    fn is_new(&self, id: MessageId) -> bool {
        !self.shown.contains(&id) && !self.examined.contains(id)
    }

    fn is_from_last_visit(&self, message: &Message) -> bool {
        message.sent_at < self.started_at && self.is_own(message)
    }

    /// Without a data directory, only the name connects the user with their earlier runs.
    fn is_own(&self, message: &Message) -> bool {
        message.from_id == self.node.id()
            || Person::of(message.from_id) != Person::HOOK && message.from.key() == self.callee.name().key()
    }
}

/// Waits until this member has the history, and returns its length.
pub(crate) async fn catch_up(node: &Node) -> Result<u64, HistoryError> {
    // This waits for the retractions, as the latest messages do before the console gets them.
    node.archive().posts(Query::Last(1)).await?;
    loop {
        runtime::sleep(PAUSE).await;
        if !node.archive().is_catching_up().await {
            return Ok(node.status().await?.confirmed);
        }
    }
}
