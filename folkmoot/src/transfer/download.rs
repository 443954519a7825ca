//! Keeps several requests for the chunks of a file or a snapshot in flight.
//!
//! Asking for one chunk at a time would cost a round trip for each. Asking for all at once would fill the link, and the
//! chat would wait behind them. So a download has a *window* of open requests, which grows only while the answers come
//! promptly. With a window of three, the call that returns chunk 0 has asked for chunks 1 and 2 as well.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Instant;

use bytes::Bytes;
use chat::file::Window;
use futures::FutureExt as _;
use futures::future::BoxFuture;

/// The open requests of one download from one source.
#[derive(Default)]
pub(crate) struct Pipeline {
    window: Window,
    /// The requests for the next chunks, each with the time at which it was sent.
    asked: VecDeque<(Instant, BoxFuture<'static, Option<Bytes>>)>,
}

impl Pipeline {
    /// Returns the first of the `remaining` chunks, or `None` if its request has failed. `ask` sends the request for
    /// one.
    pub(crate) async fn next<F>(&mut self, remaining: Range<usize>, ask: impl Fn(usize) -> F) -> Option<Bytes>
    where
        F: Future<Output = Option<Bytes>> + Send + 'static,
    {
        // The first of the remaining chunks have been asked for by earlier calls.
        for chunk in remaining.take(self.window.size()).skip(self.asked.len()) {
            self.asked.push_back((Instant::now(), ask(chunk).boxed()));
        }
        let (asked_at, answer) = self.asked.pop_front()?;
        let chunk = answer.await;
        self.window.handle_answer(asked_at.elapsed());
        chunk
    }

    /// Forgets the requests in flight, before a change of source.
    pub(crate) fn clear(&mut self) {
        self.asked.clear();
    }
}
