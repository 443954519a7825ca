//! The timer of a session.

use std::task::Poll;
use std::time::Instant;

use futures::FutureExt as _;
use futures::future::{self, BoxFuture, poll_fn};
use transport::runtime::sleep_until;

/// A timer for lines that an interface shows later. It rings at the given time at the latest. If those lines become due
/// later, it rings once too early: that costs less than a timer for every line.
#[derive(Default)]
pub(crate) struct Timer(Option<(Instant, BoxFuture<'static, ()>)>);

impl Timer {
    /// Sets the timer to ring by `due`.
    pub(crate) fn set(&mut self, due: Option<Instant>) {
        let Some(due) = due else { return };
        if self.0.as_ref().is_none_or(|(set, _)| due < *set) {
            self.0 = Some((due, sleep_until(due).boxed()));
        }
    }

    /// Resolves when the timer rings.
    pub(crate) fn ring(&mut self) -> future::Fuse<impl Future<Output = ()> + Unpin> {
        poll_fn(|context| {
            let Some((_, sleep)) = &mut self.0 else { return Poll::Pending };
            let rung = sleep.as_mut().poll(context);
            if rung.is_ready() {
                self.0 = None;
            }
            rung
        })
        .fuse()
    }
}
