//! The lookups with which a terminal works on messages that have no index.
//!
//! People name a message by its index, as in `#52`, but it gets one only when the group confirms it. Without a quorum,
//! Ana could not reply to what Ben has just written. So her terminal shows such a message with a *handle*, a short name
//! like `%kqxvtr`, and finds it again through this module. Unconfirmed messages wait in the pool, which the terminal
//! can also list.

use std::collections::BTreeSet;

use chat::MessageHandle;
use group::HistoryError;
use history::MessageId;

use super::archive::{Archive, drop_repeats};
use crate::messaging::query::Post;

/// The messages whose annotations are read at once. The member does its other work in between.
const CHUNK: usize = 256;

/// The pool at one moment.
#[derive(Debug, Default)]
pub struct Pooled {
    /// The ids of all its entries, including annotations and hidden messages.
    pub ids: BTreeSet<MessageId>,
    /// The wanted messages in their order, without retracted ones and repeats.
    pub posts: Vec<Post>,
}

impl Archive<'_> {
    /// Returns all messages with this handle, whether unconfirmed, confirmed, edited or retracted. A handle is short,
    /// so there may be several.
    #[doc(hidden)]
    pub async fn with_handle(self, handle: MessageHandle) -> Result<Vec<MessageId>, HistoryError> {
        let lookup = self.0.call(move |cx| {
            let stored = cx.outputs.storage.as_ref().map(|storage| storage.archive().0.patterns().with_handle(handle));
            (handle.find_in(cx.member.group()), stored)
        });
        let (mut entries, stored) = lookup.await?;
        if let Some(stored) = stored {
            entries.extend(stored.await?);
        }
        // Other entries, such as annotations, have ids too, and are left out.
        let mut messages = Vec::new();
        for id in entries {
            if self.find_as_sent(id).await?.is_some() {
                messages.push(id);
            }
        }
        Ok(messages)
    }

    /// Returns the unconfirmed messages whose ids the caller wants.
    #[doc(hidden)]
    pub async fn pooled(self, is_wanted: impl Fn(MessageId) -> bool) -> Result<Pooled, HistoryError> {
        self.await_facts().await?;
        let snapshot = self.0.call(|cx| {
            let group = cx.member.group();
            let ids: BTreeSet<_> = group.history().pool().records().map(|say| say.id).collect();
            (ids, group.backlog().waiting_lines())
        });
        let (ids, mut lines) = snapshot.await?;
        lines.retain(|line| is_wanted(line.message.id));
        let mut posts = Vec::new();
        for chunk in lines.chunks(CHUNK) {
            let revealed = self.reveal(chunk.to_vec()).await?;
            posts.extend(revealed.into_iter().filter(|(_, hidden)| hidden.is_none()).map(|(post, _)| post));
        }
        drop_repeats(&mut posts);
        Ok(Pooled { ids, posts })
    }
}
