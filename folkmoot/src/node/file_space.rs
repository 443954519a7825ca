//! Lists the files that take a member's space, each with the messages that bring it.
//!
//! When a disk is full, `doctor` sends Ana to `folkmoot files`, and the member may hold thousands. A lookup of a
//! message passes between several threads, which is slow on just such a busy machine. So the messages of many files are
//! looked up together.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chat::{FileId, Scope};
use group::HistoryError;

use super::archive::Archive;
use crate::driver::Context;
use crate::messaging::query::Post;

/// The files whose messages are looked up at once. The member does its other work in between.
const CHUNK: usize = 512;

/// What takes a member's space for files.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FileSpace {
    /// The bytes that count against the quota.
    pub used: u64,
    /// The quota.
    pub quota: u64,
    /// The largest files, the largest first.
    pub files: Vec<HeldFile>,
    /// True if the member holds more than these.
    pub more: bool,
}

/// A file that a member holds.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct HeldFile {
    /// Its address.
    pub id: FileId,
    /// Its size in bytes.
    pub size: u64,
    /// The messages that bring it, as far as the member has them. It goes once all are retracted.
    pub posts: Vec<Post>,
}

impl Archive<'_> {
    /// Returns what takes this member's space for files: at most so many of them, each with its messages.
    ///
    /// # Errors
    ///
    /// Those of [`posts`](Self::posts).
    pub async fn files(self, most: usize) -> Result<FileSpace, HistoryError> {
        self.await_facts().await?;
        self.files_in(&Scope::default(), most).await
    }

    /// Like [`files`](Self::files), for the files that were sent to a scope. The caller has waited for the facts.
    pub(super) async fn files_in(self, scope: &Scope, most: usize) -> Result<FileSpace, HistoryError> {
        let (used, quota) = self.0.shared.files.usage();
        let mut held = self.0.shared.files.list();
        held.sort_by_key(|(_, size)| Reverse(*size));
        let mut files = Vec::new();
        for chunk in held.chunks(CHUNK) {
            for file in self.with_posts(chunk.to_vec(), scope).await? {
                // A file without a message is in no room, but it takes space all the same.
                if scope.filter().is_none() || !file.posts.is_empty() {
                    files.push(file);
                }
            }
            if files.len() > most {
                break;
            }
        }
        let more = files.len() > most;
        files.truncate(most);
        Ok(FileSpace { used, quota, files, more })
    }

    /// Adds their messages within a scope to some files and their sizes.
    async fn with_posts(self, held: Vec<(FileId, u64)>, scope: &Scope) -> Result<Vec<HeldFile>, HistoryError> {
        let ids: Vec<_> = held.iter().map(|(id, _)| *id).collect();
        let look = move |cx: Context<'_>| ids.iter().map(|id| cx.member.chat().bringers(*id)).collect::<Vec<_>>();
        let bringers = self.0.call(look).await?;
        let lines = self.find_all_as_sent(bringers.iter().flatten().copied().collect()).await?;
        let lines = lines.into_values().filter(|line| scope.contains(&line.message.text)).collect();
        let mut shown = BTreeMap::new();
        for (post, hidden) in self.reveal(lines).await? {
            if hidden.is_none() {
                shown.insert(post.line.message.id, post);
            }
        }

        let mut files = Vec::new();
        for ((id, size), messages) in held.into_iter().zip(bringers) {
            let posts = messages.iter().filter_map(|message| shown.get(message)).cloned().collect();
            files.push(HeldFile { id, size, posts });
        }
        Ok(files)
    }
}
