//! Reading the history and its files.

use std::collections::BTreeSet;
use std::path::PathBuf;

use chat::{Annotation, FileId};
use futures::future::OptionFuture;
use group::{HistoryError, Line};
use history::MessageId;

use super::Node;
use super::progress::Progress;
use crate::events::update::Stage;
use crate::messaging::query::{Post, Posts, Query};
use crate::transfer::files::{Download, FileError};

/// The history of one member, with replies and files: see [`Node::archive`].
#[derive(Clone, Copy, Debug)]
pub struct Archive<'a>(pub(super) &'a Node);

/// Why readers do not get a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Hidden {
    Retracted,
    Repeat,
}

impl Archive<'_> {
    /// Returns messages of the history.
    ///
    /// # Errors
    ///
    /// A search has no word, the disk cannot return the messages, or the member has left.
    pub async fn posts(self, mut query: Query) -> Result<Posts, HistoryError> {
        let (most, goes_forward) = (query.most(), matches!(query, Query::From(..)));
        let mut posts = Vec::new();
        loop {
            let asked = query.clone();
            let mut page = self.0.call(|cx| cx.lines(asked)).await?.await?;
            let beyond = query.beyond(&page, most.max(page.lines.len()));
            let (count, mut keys) = (page.lines.len(), BTreeSet::new());
            let mut shown = self.reveal(std::mem::take(&mut page.lines)).await?;
            // Repeats are recorded only once they are confirmed.
            shown.retain(|(post, hidden)| hidden.is_none() && post.annotation.key.is_none_or(|key| keys.insert(key)));
            let is_short = page.more && shown.len() < count && posts.len() + shown.len() < most;
            let at = if goes_forward { posts.len() } else { 0 };
            posts.splice(at..at, shown.into_iter().map(|(post, _)| post));
            query = match (beyond, query) {
                (Some(beyond), _) if is_short => beyond,
                // None of them is confirmed, so there is no index to go on from.
                (None, Query::Last(asked)) if is_short && count >= asked => {
                    posts.clear();
                    Query::Last(2 * asked)
                }
                _ => {
                    let surplus = posts.len().saturating_sub(most);
                    posts.drain(if goes_forward { posts.len() - surplus..posts.len() } else { 0..surplus });
                    return Ok(Posts { posts, more: page.more || surplus > 0 });
                }
            };
        }
    }

    /// Returns one message, unless it is retracted or this member does not have it.
    ///
    /// # Errors
    ///
    /// The disk cannot be read, or the member has left.
    pub async fn find(self, id: MessageId) -> Result<Option<Post>, HistoryError> {
        Ok(self.find_any(id).await?.filter(|(_, hidden)| *hidden != Some(Hidden::Retracted)).map(|(post, _)| post))
    }

    /// Reads a file from this member or from any other that holds it. If a holder dies, another takes over.
    ///
    /// # Errors
    ///
    /// No reachable member has the file, or it was retracted.
    pub async fn fetch(self, file: FileId) -> Result<Download, FileError> {
        self.check(file).await?;
        self.0.shared.files.fetch(file).await
    }

    /// Writes a file to a path, where it appears once it is whole, and returns its size. After a failure, another call goes
    /// on where this one stopped. [`Update::Transfer`](crate::Update::Transfer) reports the progress.
    ///
    /// # Errors
    ///
    /// Those of [`fetch`](Self::fetch), or the path has other content or cannot be written.
    pub async fn save(self, file: FileId, path: PathBuf) -> Result<u64, FileError> {
        self.check(file).await?;
        let progress = Progress::new(self.0, path.file_name().unwrap_or_default().to_string_lossy().into());
        self.0.shared.files.save(file, path, move |done, total| progress.report(Stage::Fetching, done, total)).await
    }

    pub(super) async fn find_any(self, id: MessageId) -> Result<Option<(Post, Option<Hidden>)>, HistoryError> {
        let mut line = self.0.call(move |cx| cx.member.group().find(id)).await?;
        if line.is_none() {
            let stored = self.0.call(move |cx| Some(cx.outputs.storage.as_ref()?.archive().0.find(id))).await?;
            line = OptionFuture::from(stored).await.transpose()?.flatten();
        }
        Ok(self.reveal(Vec::from_iter(line)).await?.pop())
    }

    /// Adds the annotations to some lines, and says which of them are hidden.
    async fn reveal(self, lines: Vec<Line>) -> Result<Vec<(Post, Option<Hidden>)>, HistoryError> {
        let ids = lines.iter().map(|line| line.message.id).collect();
        let stored = self.0.call(|cx| Some(cx.outputs.storage.as_ref()?.archive().0.annotations(ids))).await?;
        let mut stored = OptionFuture::from(stored).await.transpose()?.unwrap_or_default();
        let reveal = move |cx: crate::driver::Context<'_>| {
            let chat = cx.member.chat();
            let post = |line: Line| {
                let id = line.message.id;
                let annotation: Annotation =
                    stored.remove(&id).or_else(|| chat.annotation(id).cloned()).unwrap_or_default();
                let why = if chat.is_retracted(id, &annotation) { Hidden::Retracted } else { Hidden::Repeat };
                let hidden = chat.hides(id, &annotation).then_some(why);
                (Post { line, annotation }, hidden)
            };
            lines.into_iter().map(post).collect()
        };
        Ok(self.0.call(reveal).await?)
    }

    async fn check(self, file: FileId) -> Result<(), FileError> {
        let is_withdrawn = self.0.call(move |cx| cx.member.chat().is_withdrawn(file)).await?;
        if is_withdrawn { Err(FileError::Retracted(file)) } else { Ok(()) }
    }
}
