//! Reads the history as people should see it, and the files that its messages bring.
//!
//! The log only ever grows, so it also has messages that are retracted, replaced by an edit, or repeats of an earlier
//! one. Suppose that Ana asks for the last 50 messages, and ten of those are retracted. [`Archive::posts`] then takes
//! these steps:
//!
//! 1. It waits until the member has its peers' facts, the changes that spread beside the log. Retractions are among
//!    them, so a newcomer would otherwise show a retracted text.
//! 2. It reads 50 messages, adds to each its annotation (what it replies to, and its file), and drops the hidden ones.
//! 3. It reads on until the page is full again.
//! 4. It checks the page against the *holes*, the ranges of the history that this member is still fetching. A reader
//!    must not skip those without knowing.
//!
//! All this runs on the caller's task. Each `call` is one short step on the member's event loop, so the history may
//! change between two of them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::PathBuf;
use std::pin::pin;
use std::slice;
use std::time::Duration;

use chat::file::Attachment;
use chat::holdback::{FACTS_TIMEOUT, FILL_TIMEOUT};
use chat::{Annotation, FileId, Scope, Stage};
use futures::FutureExt as _;
use futures::future::{OptionFuture, ready, select};
use group::{Ended, HistoryError, Line};
use history::{Index, MessageId};
use member::Member;
use transport::runtime;

use super::Node;
use super::progress::Progress;
use crate::driver::Context;
use crate::messaging::query::{Original, Post, Posts, Query};
use crate::notice::Notice;
use crate::storage::{Job, Storage};
use crate::transfer::files::{Download, FileError};

/// The most messages that one step reads to get past hidden ones, unless the query itself asks for more.
const MAX_STRIDE: usize = 1000;

/// The history of one member, with replies and files: see [`Node::archive`].
#[derive(Clone, Copy, Debug)]
pub struct Archive<'a>(pub(super) &'a Node);

/// A message, whether or not readers get it.
pub(super) struct Found {
    pub(super) post: Post,
    pub(super) hidden: Option<Hidden>,
    /// True if a user wrote it rather than a member.
    pub(super) is_by_user: bool,
}

/// Why readers do not get a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Hidden {
    Retracted,
    /// An earlier message has the same key, so its author has sent it twice.
    Repeat,
}

impl Archive<'_> {
    /// Returns messages of the history.
    ///
    /// A member that has just joined or returned has the latest messages before it has the earlier ones. If the last
    /// messages, or the first page of a search, may lack some for that reason, they come at once and are marked as
    /// [`incomplete`](Posts::incomplete). Any other query waits up to 2 s for the missing messages, provided that a
    /// member in reach has them.
    ///
    /// # Errors
    ///
    /// A search has no word, the disk cannot return the messages, or the member has left. [`HistoryError::Short`] says
    /// to try again: the member does not know the retractions yet, or is still fetching the messages.
    pub async fn posts(self, query: Query) -> Result<Posts, HistoryError> {
        self.await_facts().await?;
        self.posts_in(&Scope::all(self.0.rooms().known()), query).await
    }

    /// Like [`posts`](Self::posts), for the messages of a scope. The caller has waited for the facts.
    pub(super) async fn posts_in(self, scope: &Scope, query: Query) -> Result<Posts, HistoryError> {
        let mut page = self.read(scope, &query).await?;
        // Somebody who looks at the latest messages wants them at once. But a program that goes through the history
        // would skip the missing ones for good unless it looked at `incomplete`.
        if page.incomplete && !query.is_for_latest() {
            let is_over = self.await_filling().await?;
            // Even a part of the hole may be enough for this page.
            page = self.read(scope, &query).await?;
            if page.incomplete && !is_over {
                return Err(still_catching_up());
            }
        }
        self.add_originals(&mut page.posts).await?;
        Ok(page)
    }

    /// Returns a page of the messages that the member has at present.
    async fn read(self, scope: &Scope, query: &Query) -> Result<Posts, HistoryError> {
        let mut page = self.fill_page(scope, query.clone()).await?;
        let is_search = matches!(query.base(), Query::Search(..) | Query::Matching(..));
        // After a search, `more` invites the caller to continue before the first result's index, so it needs one.
        if is_search && page.more && self.begins_unconfirmed(&page).await? {
            page.more = false;
            page.truncated = true;
            let pages_by_id = matches!(query, Query::Beyond(..));
            // Whoever asks for a single result wants the latest match, and takes the first entry for it.
            let wants_only_latest = query.most() == 1;
            if !pages_by_id
                && !wants_only_latest
                && let Some(longer) = self.reach_confirmed(scope, query).await?
            {
                page = longer;
            }
        }
        Ok(page)
    }

    /// Returns true if the first message of a page waits to be confirmed.
    async fn begins_unconfirmed(self, page: &Posts) -> Result<bool, HistoryError> {
        let Some(first) = page.posts.first().filter(|post| post.line.index.is_none()) else { return Ok(false) };
        let id = first.line.message.id;
        // A stranded message has no index either, but it is not in memory.
        Ok(self.0.call(move |cx| cx.member.group().find(id).is_some()).await?)
    }

    /// Repeats a search with ever longer pages, and returns its results from the latest confirmed one on, if there is
    /// any.
    ///
    /// Such a page is longer than the caller asked for. But it is the only one from which both ways of paging find
    /// everything: by index, which skips unconfirmed messages, and by the id of the first result.
    async fn reach_confirmed(self, scope: &Scope, query: &Query) -> Result<Option<Posts>, HistoryError> {
        let mut most = query.most();
        while let Some(longer) = most.max(1).checked_mul(4) {
            most = longer;
            let mut page = self.fill_page(scope, query.ending_at(None, most)).await?;
            if let Some(latest_confirmed) = page.posts.iter().rposition(|post| post.line.index.is_some()) {
                // The messages may have been confirmed meanwhile, and then the page has its usual length.
                let start = latest_confirmed.min(page.posts.len().saturating_sub(query.most()));
                page.more |= start > 0;
                page.posts.drain(..start);
                return Ok(Some(page));
            }
            if !page.more {
                break;
            }
        }
        Ok(None)
    }

    /// Reads on past hidden messages until a page is full, and marks it as incomplete if a hole may affect it.
    async fn fill_page(self, scope: &Scope, mut query: Query) -> Result<Posts, HistoryError> {
        let most = query.most();
        let goes_forward = matches!(query.base(), Query::From(..));
        let mut posts = Vec::new();
        let mut asked = self.prefer_index(query.clone()).await?;
        let direction = asked.direction();
        let mut holes = Vec::new();
        loop {
            let scope = scope.clone();
            // The holes are read in the same step as the page, because one may be filled before the next.
            let step = move |cx: Context<'_>| (cx.lines(asked, &scope), cx.member.holes().all(cx.now.instant));
            let (page, holes_at_step) = self.0.call(step).await?;
            let page = page.await?;
            holes.extend(holes_at_step);
            // The steps double in length, so that a long run of hidden messages takes few of them.
            let beyond = query.beyond(&page, most.max(MAX_STRIDE.min(2 * page.lines.len())));
            let unfiltered = posts.len() + page.lines.len();
            let shown = self.reveal(page.lines).await?.into_iter().filter(|(_, hidden)| hidden.is_none());
            let at = if goes_forward { posts.len() } else { 0 };
            posts.splice(at..at, shown.map(|(post, _)| post));
            drop_repeats(&mut posts);
            match beyond {
                // Another step is needed only if hidden messages have left the page short.
                Some(beyond) if page.more && posts.len() < unfiltered.min(most) => {
                    query = beyond;
                    asked = self.prefer_index(query.clone()).await?;
                }
                _ => {
                    let surplus = posts.len().saturating_sub(most);
                    posts.drain(if goes_forward { posts.len() - surplus..posts.len() } else { 0..surplus });
                    let mut filled = Posts::new(posts, page.more || surplus > 0);
                    if !holes.is_empty() {
                        let indexes: Vec<_> = filled.posts.iter().map(|post| post.line.index).collect();
                        filled.incomplete = holes.iter().any(|hole| hole.affects(direction, &indexes, filled.more));
                    }
                    return Ok(filled);
                }
            }
        }
    }

    /// Replaces the message before which a query ends with its index, if it has one by now. Other queries stay as they
    /// are.
    async fn prefer_index(self, query: Query) -> Result<Query, HistoryError> {
        let id = match query {
            Query::Beyond(id, _) if !matches!(query.base(), Query::From(..)) => id,
            _ => return Ok(query),
        };
        let end = match self.0.call(move |cx| cx.member.group().find(id)).await? {
            Some(line) => line.index,
            // Nothing comes before a message that is unknown or stranded.
            None => self.find_as_sent(id).await?.and_then(|line| line.index).or(Some(Index::FIRST)),
        };
        Ok(if end.is_some() { query.ending_at(end, query.most()) } else { query })
    }

    /// Returns the latest version of one message, unless it is retracted or this member does not have it.
    ///
    /// # Errors
    ///
    /// Those of [`posts`](Self::posts).
    pub async fn find(self, id: MessageId) -> Result<Option<Post>, HistoryError> {
        self.await_facts().await?;
        let found = self.find_latest(id).await?.filter(|found| found.hidden != Some(Hidden::Retracted));
        let Some(Found { mut post, .. }) = found else { return Ok(None) };
        self.add_originals(slice::from_mut(&mut post)).await?;
        Ok(Some(post))
    }

    /// Like [`find`](Self::find), but fails instead of returning `None` while the member may still be fetching the
    /// message. A caller would take `None` as final.
    #[doc(hidden)]
    pub async fn find_if_current(self, id: MessageId) -> Result<Option<Post>, HistoryError> {
        self.if_current(self.find(id)).await
    }

    /// Runs a lookup by id or handle, and fails if it finds nothing while the member may still be fetching the message.
    /// An id does not say where its message stands, so any hole may have it.
    #[doc(hidden)]
    pub async fn if_current<T>(
        self,
        lookup: impl Future<Output = Result<Option<T>, HistoryError>>,
    ) -> Result<Option<T>, HistoryError> {
        // This is asked first, because the message may arrive between the search and the question.
        let was_catching_up = self.is_catching_up().await;
        match lookup.await? {
            None if was_catching_up => Err(still_catching_up()),
            found => Ok(found),
        }
    }

    /// Like [`find`](Self::find), for the message at an index. People go on using that index after an edit.
    pub async fn find_at(self, index: Index) -> Result<Option<Post>, HistoryError> {
        let is_missing =
            move |cx: Context<'_>| cx.member.holes().all(cx.now.instant).iter().any(|hole| hole.contains(index));
        if self.0.call(is_missing).await? {
            let is_over = self.await_filling().await?;
            if !is_over && self.0.call(is_missing).await? {
                return Err(still_catching_up());
            }
        }
        let page = self.0.call(move |cx| cx.lines(Query::From(index, 1), &Scope::default())).await?.await?;
        match page.lines.first().filter(|line| line.index == Some(index)) {
            Some(line) => self.find(line.message.id).await,
            None => Ok(None),
        }
    }

    /// Returns a message as it was sent, even if it has been edited or retracted since.
    #[doc(hidden)]
    pub async fn find_as_sent(self, id: MessageId) -> Result<Option<Line>, HistoryError> {
        Ok(self.0.call(move |cx| cx.find(id)).await?.await?.map(|(line, _)| line))
    }

    /// Returns the ids of all files that this member holds or has heard of, so that a person can give the start of one.
    #[doc(hidden)]
    pub async fn file_ids(self) -> Result<BTreeSet<FileId>, HistoryError> {
        // A newcomer would otherwise call every file unknown.
        self.await_facts().await?;
        let mut ids: BTreeSet<_> = self.0.call(|cx| cx.member.chat().files().collect()).await?;
        ids.extend(self.0.shared.files.list().into_iter().map(|(id, _)| id));
        Ok(ids)
    }

    /// Reads a file from this member or from any other that holds it. If a holder dies, another takes over.
    ///
    /// # Errors
    ///
    /// No reachable member has the file, or it was retracted.
    pub async fn fetch(self, file: FileId) -> Result<Download, FileError> {
        self.fetch_range(file, |size| 0..size).await
    }

    /// Reads the part of a file that `choose` picks by its size. The download has the size of the whole.
    #[doc(hidden)]
    pub async fn fetch_range(
        self,
        file: FileId,
        choose: impl FnOnce(u64) -> Range<u64> + Send + 'static,
    ) -> Result<Download, FileError> {
        self.check(file).await?;
        self.0.shared.files.fetch(file, choose).await
    }

    /// Returns a file as a message that is not retracted describes it, if this member has one.
    ///
    /// # Errors
    ///
    /// The disk cannot return the message, or the member has left.
    pub async fn attachment(self, file: FileId) -> Result<Option<Attachment>, HistoryError> {
        let Some(message) = self.0.call(move |cx| cx.member.chat().bringers(file).pop()).await? else {
            return Ok(None);
        };
        Ok(self.find_any(message).await?.and_then(|found| found.post.annotation.file))
    }

    /// Returns true if a laptop that is away may hold a file which no member in reach has.
    #[doc(hidden)]
    pub async fn may_be_on_absent_laptop(self, file: FileId) -> Result<bool, HistoryError> {
        let mut senders = Vec::new();
        for message in self.0.call(move |cx| cx.member.chat().bringers(file)).await? {
            if let Some(found) = self.find_any(message).await? {
                senders.push(found.post.line.message.from_id);
            }
        }
        Ok(self.0.call(move |cx| cx.member.group().voter_view().may_be_on_absent_laptop(&senders)).await?)
    }

    /// Writes a file to a path, where it appears once it is whole, and returns its size. After a failure, another call
    /// goes on where this one stopped. [`Update::Transfer`](crate::Update::Transfer) reports the progress.
    ///
    /// # Errors
    ///
    /// Those of [`fetch`](Self::fetch), or the path has other content or cannot be written.
    pub async fn save(self, file: FileId, path: PathBuf) -> Result<u64, FileError> {
        self.check(file).await?;
        let progress = Progress::new(self.0, path.file_name().unwrap_or_default().to_string_lossy().into());
        self.0.shared.files.save(file, path, move |done, total| progress.report(Stage::Fetching, done, total)).await
    }

    /// Deletes this member's copy of a file as if it had expired, and leaves its messages alone. Returns false if the
    /// member has no copy.
    pub fn discard(self, file: FileId) -> bool {
        let Some(size) = self.0.shared.files.discard(file) else { return false };
        self.0.users.notices.send(Notice::Discarded(file, size));
        true
    }

    /// Waits until the disk has the unconfirmed messages so far, or has failed. Otherwise they are written with a
    /// delay.
    #[doc(hidden)]
    pub async fn flush(self) -> Result<(), Ended> {
        let flush = |cx: Context<'_>| cx.outputs.storage.as_mut().map(Storage::flush);
        let Some(flushed) = self.0.call(flush).await? else { return Ok(()) };
        let written = self.0.ask(move |cx, caller| {
            if let Some(storage) = &mut cx.outputs.storage {
                storage.push(Job::AwaitMessages { caller, flushed });
            }
        });
        let has_failed = |member: &Member| member.group().disk_trouble().is_some();
        let failed = self.0.ask(move |cx, caller| cx.outputs.replies.await_state(has_failed, caller));
        select(pin!(written), pin!(failed)).await.factor_first().0
    }

    /// Returns the index from which this member has every message or is fetching it, if that is after `from`.
    #[doc(hidden)]
    pub async fn complete_from(self, from: Index) -> Result<Option<Index>, HistoryError> {
        let look = |cx: Context<'_>| {
            let on_disk = cx.outputs.storage.as_ref().map(|storage| storage.archive().0.gaps());
            (on_disk, cx.member.holes().backfill(), cx.member.group().history().log().first_in_memory())
        };
        let (on_disk, expected, first_in_memory) = self.0.call(look).await?;
        let first = match on_disk {
            Some(gaps) => gaps.await?.without(&expected).last() + 1,
            None => first_in_memory,
        };
        Ok(if from.number() < first { Index::new(first) } else { None })
    }

    /// Returns true while the history lacks messages from before this member joined or returned.
    #[doc(hidden)]
    pub async fn is_catching_up(self) -> bool {
        let look = |cx: Context<'_>| cx.member.group().is_catching_up() || !cx.member.holes().backfill().is_empty();
        self.0.call(look).await.unwrap_or(false)
    }

    /// Looks up exactly this version of a message, even if it is hidden.
    pub(super) async fn find_any(self, id: MessageId) -> Result<Option<Found>, HistoryError> {
        let Some((line, is_by_user)) = self.0.call(move |cx| cx.find(id)).await?.await? else { return Ok(None) };
        Ok(self.reveal(vec![line]).await?.pop().map(|(post, hidden)| Found { post, hidden, is_by_user }))
    }

    /// Returns the latest version of a message that is not retracted, or else the message itself.
    pub(super) async fn find_latest(self, id: MessageId) -> Result<Option<Found>, HistoryError> {
        for version in self.0.call(move |cx| cx.member.chat().versions(id)).await?.into_iter().rev() {
            if let Some(found) = self.find_any(version).await?.filter(|found| found.hidden.is_none()) {
                return Ok(Some(found));
            }
        }
        self.find_any(id).await
    }

    /// Does what [`find_as_sent`](Self::find_as_sent) does for many messages at once, and returns those that it finds.
    pub(super) async fn find_all_as_sent(
        self,
        ids: BTreeSet<MessageId>,
    ) -> Result<BTreeMap<MessageId, Line>, HistoryError> {
        if ids.is_empty() {
            return Ok(BTreeMap::new());
        }
        let look = move |cx: Context<'_>| match &cx.outputs.storage {
            Some(storage) => storage.archive().find_all(ids, cx.member.group()),
            None => ready(Ok(cx.member.group().find_all_recent(&ids, usize::MAX))).boxed(),
        };
        self.0.call(look).await?.await
    }

    /// Notes where the first versions of edited messages stood.
    async fn add_originals(self, posts: &mut [Post]) -> Result<(), HistoryError> {
        let ids = posts.iter().filter_map(|post| post.annotation.replaces.first()).copied().collect();
        let originals = self.find_all_as_sent(ids).await?;
        for post in posts {
            let line = post.annotation.replaces.first().and_then(|id| originals.get(id));
            post.original = line.map(|line| Original { index: line.index, sent_at: line.message.sent_at });
        }
        Ok(())
    }

    /// Waits until the member has its peers' facts. Before that it does not know all retractions, rooms and shared
    /// files.
    pub(super) async fn await_facts(self) -> Result<(), HistoryError> {
        if self.await_state(Member::has_facts, FACTS_TIMEOUT).await? {
            Ok(())
        } else {
            Err(HistoryError::Short("this member is still learning which messages are retracted: try again".into()))
        }
    }

    /// Waits until the holes in the history are filled, or nobody in reach can fill them. Returns false if that takes
    /// too long.
    async fn await_filling(self) -> Result<bool, Ended> {
        self.await_state(|member| !member.holes().are_filling(), FILL_TIMEOUT).await
    }

    /// Returns true once the member is in some state, or false if it does not get there in time.
    async fn await_state(self, is_reached: fn(&Member) -> bool, limit: Duration) -> Result<bool, Ended> {
        let reached = self.0.ask(move |cx, reply| cx.outputs.replies.await_state(is_reached, reply));
        match runtime::timeout(limit, reached).await {
            Some(outcome) => outcome.map(|()| true),
            None => Ok(false),
        }
    }

    /// Adds the annotations to some messages, and says which of them are hidden.
    pub(super) async fn reveal(self, lines: Vec<Line>) -> Result<Vec<(Post, Option<Hidden>)>, HistoryError> {
        let ids = lines.iter().map(|line| line.message.id).collect();
        let stored = self.0.call(|cx| Some(cx.outputs.storage.as_ref()?.archive().0.annotations(ids))).await?;
        let mut stored = OptionFuture::from(stored).await.transpose()?.unwrap_or_default();
        let reveal = move |cx: Context<'_>| {
            let chat = cx.member.chat();
            let post = |line: Line| {
                let id = line.message.id;
                let mut annotation: Annotation = stored.remove(&id).or_else(|| chat.annotation(id)).unwrap_or_default();
                let why = if chat.is_retracted(id, &annotation) { Hidden::Retracted } else { Hidden::Repeat };
                let hidden = chat.hides(id, &annotation).then_some(why);
                annotation.replaces = chat.replaced_by(id);
                cx.member.open_alerts(cx.now).annotate(&line.message, &mut annotation);
                let room = chat.rooms().room_of(&line.message.text).map(|room| room.name.clone());
                (Post { line, annotation, room, original: None }, hidden)
            };
            lines.into_iter().map(post).collect()
        };
        Ok(self.0.call(reveal).await?)
    }

    /// Fails if every message that brought a file is retracted.
    async fn check(self, file: FileId) -> Result<(), FileError> {
        let is_withdrawn = self.0.call(move |cx| cx.member.chat().is_withdrawn(file)).await?;
        if is_withdrawn { Err(FileError::Retracted(file)) } else { Ok(()) }
    }
}

fn still_catching_up() -> HistoryError {
    HistoryError::Short("this member is still catching up with the others: try again".into())
}

/// Keeps the first message with each key, since repeats are recorded only once they are confirmed. A message that was
/// confirmed between two steps of a read also comes twice, and keeps the copy with its index.
pub(super) fn drop_repeats(posts: &mut Vec<Post>) {
    let mut seen: BTreeSet<_> =
        posts.iter().filter_map(|post| post.line.index.and(Some(post.line.message.id))).collect();
    let mut keys = BTreeSet::new();
    posts.retain(|post| post.line.index.is_some() || seen.insert(post.line.message.id));
    posts.retain(|post| post.annotation.key.is_none_or(|key| keys.insert(key)));
}
