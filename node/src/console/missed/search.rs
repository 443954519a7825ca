//! Searches the chat for messages that mention the reader or reply to them, and that they have missed.
//!
//! One [`Search`] covers what was written since the previous one. It reads backwards, so that a limit cuts off the
//! oldest messages: first the pool of unconfirmed messages, and then the confirmed history, a batch at a time.
//!
//! A mention shows in a message's own text. A reply calls the reader only if they wrote its *parent*, the message that it
//! answers, and the search comes to that later. Suppose that Ben is the reader:
//!
//! ```text
//! #12  ana: @ben lunch?           a call at once
//! #11  cy:  why? (reply to #10)   waits until the author of #10 is known
//! #10  ben: I restart db1         is Ben's own, so #11 is a call
//! ```
//!
//! A parent that is older than the searched part is looked up by its id at the end.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::Callees;
use folkmoot::internal::Pooled;
use folkmoot::mention::Callee;
use folkmoot::{HistoryError, Index, Message, MessageId, Node, Person, Post, Query, Timestamp, runtime};

use super::call::{Call, Kind, MAX_LISTED};
use super::examined::ExaminedIds;
use super::record::Position;

/// The most messages that one search reads.
const MAX_SEARCHED: usize = 1_000_000;

/// The most parents from before the searched part that are looked up, to see whom the replies to them call.
const MAX_LOOKUPS: usize = 1000;

/// The messages read at once. The member does its other work between batches.
const BATCH: usize = 256;

/// The time between two looks at a history that catches up. It also lets the console print the latest messages first.
const PAUSE: Duration = Duration::from_millis(200);

/// What one search needs to know.
pub(super) struct Search {
    pub(super) node: Node,
    /// The person at the terminal.
    pub(super) reader: Callee,
    /// When this terminal started.
    pub(super) started_at: Timestamp,
    /// True in the first seconds, when the member may not know yet that it lacks a quorum.
    pub(super) is_starting: bool,
    /// True if no earlier run has left a record. The user's last message before this start then shows when they were here.
    pub(super) is_first_run: bool,
    /// How far the previous search came, if there was one.
    pub(super) after: Option<Position>,
    /// The last index to read. `None` means to wait until this member has caught up, and to read to the end.
    pub(super) through: Option<Index>,
    /// The calls that are already known.
    pub(super) shown: BTreeSet<MessageId>,
    /// The messages that earlier searches have covered while they were unconfirmed.
    pub(super) examined: ExaminedIds,
}

/// The result of a search.
pub(super) struct Findings {
    /// The latest calls of each kind, in the order of the history.
    pub(super) calls: Vec<Call>,
    /// The number of further calls.
    pub(super) unlisted: usize,
    /// The index before which there may be calls that the search could not find.
    pub(super) unsearched_before: Option<Index>,
    /// The position after which the next search begins.
    pub(super) reached: Position,
    /// The unconfirmed entries that the search has covered.
    pub(super) pool: BTreeSet<MessageId>,
}

/// Where a message stands. The unconfirmed ones sort last, in the order of the pool.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Location {
    Confirmed(Index, MessageId),
    Unconfirmed(usize, MessageId),
}

/// What a running search has found so far.
#[derive(Default)]
struct Progress {
    calls: BTreeMap<Location, Kind>,
    /// For each parent whose author is not known yet, the replies to it, the latest first.
    replies: BTreeMap<MessageId, Vec<Location>>,
    /// The latest confirmed message that was read.
    newest: Option<Position>,
    /// True if the reader's last message from before this start is in the pool, so that the whole history is older.
    is_last_visit_in_pool: bool,
    unsearched_before: Option<Index>,
}

impl Search {
    pub(super) async fn run(self) -> Result<Findings, HistoryError> {
        let end = match self.through {
            Some(index) => index.number(),
            None => catch_up(&self.node).await?,
        };
        let start = self.start(end).await?;
        let pool = self.fetch_pool().await?;

        let mut progress = Progress::default();
        self.read_pool(&pool.posts, &mut progress);
        self.read_history(start.index, end, &mut progress).await?;
        self.look_up_parents(end, &mut progress).await?;

        let calls = latest_of_each_kind(&progress.calls);
        Ok(Findings {
            unlisted: progress.calls.len() - calls.len(),
            calls,
            unsearched_before: progress.unsearched_before,
            reached: progress.newest.unwrap_or(start),
            pool: pool.ids,
        })
    }

    /// Returns the position after which to search, in a history with `end` entries.
    async fn start(&self, end: u64) -> Result<Position, HistoryError> {
        let Some(after) = self.after else { return Ok(Position::BEGINNING) };
        // The console has followed the history without a gap, so it would have heard of a merge.
        if self.through.is_some() {
            return Ok(after);
        }
        // Otherwise a merge or a restore may have renumbered the messages, and the previous search then proves nothing.
        let Some(last_searched) = after.message else { return Ok(after) };
        let is_renumbered = match self.node.archive().find(last_searched).await? {
            Some(post) => post.line.index != Index::new(after.index),
            // The message may only have been retracted or trimmed, unless the history has become shorter.
            None => end < after.index,
        };
        Ok(if is_renumbered { Position::BEGINNING } else { after })
    }

    /// Returns the pool, with those of its messages that no search has seen.
    async fn fetch_pool(&self) -> Result<Pooled, HistoryError> {
        // With a quorum, these messages are about to reach the history, where a later search finds them.
        if !self.is_starting {
            let status = self.node.status().await?;
            if status.quorum {
                return Ok(Pooled::default());
            }
        }
        let pool = self.node.archive().pooled(|id| !self.examined.contains(id)).await?;
        if !pool.posts.is_empty() {
            // Some of them may still be on their way to the console, which notices their calls itself.
            runtime::sleep(PAUSE).await;
        }
        Ok(pool)
    }

    /// Examines the unconfirmed messages, the latest first.
    fn read_pool(&self, posts: &[Post], progress: &mut Progress) {
        for (position, post) in posts.iter().enumerate().rev() {
            let message = &post.line.message;
            if self.is_first_run && self.is_from_last_visit(message) {
                progress.is_last_visit_in_pool = true;
                return;
            }
            self.examine(post, Location::Unconfirmed(position, message.id), progress);
        }
    }

    /// Examines the confirmed messages after the index `start` and up to `end`, the latest first.
    async fn read_history(&self, start: u64, end: u64, progress: &mut Progress) -> Result<(), HistoryError> {
        if start >= end {
            return Ok(());
        }
        let Some(mut before) = Index::new(end + 1) else { return Ok(()) };
        let mut searched = 0;
        while searched < MAX_SEARCHED {
            let count = (before.number() - start).min(BATCH as u64) as usize;
            let batch = self.node.archive().posts(Query::Before(before, count)).await?;
            for post in batch.posts.iter().rev() {
                let Some(index) = post.line.index else { continue };
                if index.number() <= start {
                    return Ok(());
                }
                let message = &post.line.message;
                if progress.newest.is_none() {
                    progress.newest = Some(Position { index: index.number(), message: Some(message.id) });
                }
                // The first search has no earlier one to stop at. It assumes that the reader has seen everything up to
                // their own last message.
                let is_first_search = self.after.is_none();
                if is_first_search && (progress.is_last_visit_in_pool || self.is_from_last_visit(message)) {
                    return Ok(());
                }
                self.examine(post, Location::Confirmed(index, message.id), progress);
                before = index;
            }
            if !batch.more || batch.posts.is_empty() {
                // There are no older messages. If that is because they were trimmed, the reader must be told.
                let oldest_wanted = Index::new(start + 1).unwrap_or(Index::FIRST);
                if let Ok(Some(first_kept)) = self.node.archive().complete_from(oldest_wanted).await {
                    progress.unsearched_before = Some(first_kept);
                }
                return Ok(());
            }
            searched += batch.posts.len();
        }
        progress.unsearched_before = Some(before);
        Ok(())
    }

    /// Decides whether a message calls the reader, and whether the replies that have waited for it do.
    fn examine(&self, post: &Post, location: Location, progress: &mut Progress) {
        let message = &post.line.message;
        let annotation = &post.annotation;
        let is_own = self.is_own(message);

        // An edit gives a message another id, and a reply may name any of its versions.
        for version in annotation.replaces.iter().chain([&message.id]) {
            let replies = progress.replies.remove(version).unwrap_or_default();
            if is_own {
                for reply in replies {
                    progress.calls.insert(reply, Kind::Personal);
                }
            }
        }

        let is_known = self.shown.contains(&message.id) || self.examined.contains(message.id);
        if is_own || is_known {
            return;
        }
        // Correcting a typo in a call must not call the reader a second time.
        let corrects_shown_call = annotation.replaces.iter().any(|id| self.shown.contains(id));
        let may_call_by_mention = match Callees::of(message, annotation) {
            Callees::Nobody => false,
            Callees::Mentioned => !corrects_shown_call,
            Callees::MentionedAndAuthorOf(parent) => {
                if !corrects_shown_call {
                    progress.replies.entry(parent).or_default().push(location);
                }
                // Versions before 0.1.5 recorded every reply as shown, so a mention in its correction may be the first.
                true
            }
        };
        if may_call_by_mention && self.reader.is_mentioned(message) {
            let call = Call::of(message, &self.reader);
            progress.calls.insert(location, call.kind);
        }
    }

    /// Looks up the parents that the search has not come across, beginning with those that have the latest replies.
    async fn look_up_parents(&self, end: u64, progress: &mut Progress) -> Result<(), HistoryError> {
        let mut parents_by_latest_reply = BTreeMap::new();
        for (parent, replies) in &progress.replies {
            parents_by_latest_reply.insert(replies[0], *parent);
        }

        for parent in parents_by_latest_reply.values().rev().take(MAX_LOOKUPS) {
            let Some(post) = self.node.archive().find(*parent).await? else { continue };
            if self.is_own(&post.line.message) {
                for reply in &progress.replies[parent] {
                    progress.calls.insert(*reply, Kind::Personal);
                }
            }
        }

        // If the limit was reached, the latest undecided reply and all before it may be calls.
        if let Some(undecided) = parents_by_latest_reply.keys().rev().nth(MAX_LOOKUPS) {
            let last_index = match undecided {
                Location::Confirmed(index, _) => index.number(),
                Location::Unconfirmed(..) => end,
            };
            progress.unsearched_before = progress.unsearched_before.max(Index::new(last_index + 1));
        }
        Ok(())
    }

    /// Returns true if the reader wrote a message before this terminal started.
    fn is_from_last_visit(&self, message: &Message) -> bool {
        message.sent_at < self.started_at && self.is_own(message)
    }

    fn is_own(&self, message: &Message) -> bool {
        if message.from_id == self.node.id() {
            return true;
        }
        // Without a data directory, each run has another id, and only the name connects the user with their earlier runs.
        let is_from_hook = Person::of(message.from_id) == Person::HOOK;
        !is_from_hook && message.from.key() == self.reader.name().key()
    }
}

impl Location {
    fn message(self) -> MessageId {
        match self {
            Self::Confirmed(_, id) | Self::Unconfirmed(_, id) => id,
        }
    }
}

/// Returns the latest [`MAX_LISTED`] calls of each kind, the oldest first.
fn latest_of_each_kind(calls: &BTreeMap<Location, Kind>) -> Vec<Call> {
    let mut counts = BTreeMap::<Kind, usize>::new();
    let mut listed = Vec::new();
    for (location, &kind) in calls.iter().rev() {
        let count = counts.entry(kind).or_default();
        if *count < MAX_LISTED {
            *count += 1;
            listed.push(Call { id: location.message(), kind });
        }
    }
    listed.reverse();
    listed
}

/// Waits until this member has caught up with the group's history, and returns its length.
pub(crate) async fn catch_up(node: &Node) -> Result<u64, HistoryError> {
    // Any query waits until the member knows which messages are retracted. So do the latest messages before the console
    // gets them, and the caller should not run ahead of those.
    node.archive().posts(Query::Last(1)).await?;
    loop {
        runtime::sleep(PAUSE).await;
        if !node.archive().is_catching_up().await {
            let status = node.status().await?;
            return Ok(status.confirmed);
        }
    }
}
