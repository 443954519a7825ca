//! The download loop for files and snapshots: it keeps a window of requests for chunks in flight.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Instant;

use bytes::Bytes;
use chat::file::Window;
use futures::FutureExt as _;
use futures::future::BoxFuture;

#[derive(Default)]
pub(crate) struct Pipeline {
    window: Window,
    /// The requests for the next chunks, each with the time at which it was sent.
    asked: VecDeque<(Instant, BoxFuture<'static, Option<Bytes>>)>,
}

impl Pipeline {
    /// Returns the first of the `remaining` chunks, or `None` if its request has failed. `ask` sends the request for one.
    pub(crate) async fn next<F>(&mut self, remaining: Range<usize>, ask: impl Fn(usize) -> F) -> Option<Bytes>
    where
        F: Future<Output = Option<Bytes>> + Send + 'static,
    {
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
