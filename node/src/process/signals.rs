//! The signals that ask the program to end, as a stream.
//!
//! On Ctrl-C a member should say goodbye to its group before it exits. So the signals are caught, and a loop waits for
//! the next one beside its other work.

use std::io;

use futures::StreamExt;
use futures::future::FusedFuture;
use futures::stream::{BoxStream, Fuse, Stream};

use crate::platform::process;

/// The requests to end: SIGINT, SIGTERM, SIGQUIT, and SIGHUP, which a closed terminal sends.
pub(crate) struct Signals(Fuse<BoxStream<'static, ()>>);

impl Signals {
    /// Catches the signals from now on. `heeds_hangup` is false if SIGHUP has another meaning for the member.
    pub(crate) fn listen(heeds_hangup: bool) -> io::Result<Self> {
        process::requests_to_end(heeds_hangup).map(|numbers| Self::of(numbers.map(drop)))
    }

    /// Returns signals that come from elsewhere, for a session whose end another task decides.
    pub(crate) fn of(requests: impl Stream<Item = ()> + Send + 'static) -> Self {
        Self(requests.boxed().fuse())
    }

    /// Resolves at the next signal.
    pub(crate) fn next(&mut self) -> impl FusedFuture<Output = ()> + Unpin {
        self.0.select_next_some()
    }
}
