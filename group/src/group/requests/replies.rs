//! The leader's cache of responses, which keeps a repeated request from running twice.
//!
//! Suppose that member b asks the leader to run the application's handler `send-invoice`, and their link breaks. b
//! cannot tell whether the request or the response was lost, so it asks again under the same number. The leader looks
//! up b and that number here. If the handler is still running, the repeat is ignored. If it has finished, b gets the
//! cached response.
//!
//! The cache is in the memory of one leader, and it is bounded. So a request does run again if it is repeated to
//! another leader, or after a flood of other requests has pushed its response out.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use overlay::PeerId;

use crate::calc::ExpressionError;
use crate::message::{Response, Unserved};

/// How long a response is cached. This is far longer than the five seconds for which a member repeats a request.
const KEEP_REPLIES: Duration = Duration::from_secs(60);

/// The most cached responses. Beyond it, the oldest is dropped.
const MAX_REPLIES: usize = 4096;

/// The most bytes in cached responses. A handler may return long ones, so their number alone is a poor bound.
const MAX_REPLY_BYTES: usize = 4 << 20;

/// The most handlers that run at once. A running request is never evicted, so these need a bound of their own.
const MAX_RUNNING: usize = 256;

/// Identifies a request among those of all members.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Asked {
    /// The member that asks.
    pub(crate) from: PeerId,
    /// The number that it gave the request.
    pub(crate) id: u64,
}

/// The state of a request that the leader has seen before.
#[derive(Clone, Debug)]
pub(super) enum Known {
    /// Its handler is running.
    Running,
    /// It was answered with this response.
    Given(Box<Response>),
}

impl Known {
    /// Returns the response to a repeat. There is none while the handler runs, because its end brings the response.
    pub(super) fn response(&self) -> Option<Response> {
        match self {
            Self::Running => None,
            Self::Given(response) => Some(Response::clone(response)),
        }
    }
}

/// The requests that are running at this leader, and those that it has answered lately.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replies {
    known: BTreeMap<Asked, Known>,
    /// The answered requests in `known`, the oldest first.
    answered: VecDeque<Answered>,
    /// The total weight of the responses in `known`.
    bytes: usize,
    /// The number of running requests in `known`.
    running: usize,
}

#[derive(Clone, Copy, Debug)]
struct Answered {
    asked: Asked,
    at: Instant,
}

impl Replies {
    /// Notes that a request's handler is about to run. Returns false, and notes nothing, if too many are running. The
    /// caller has checked that the request is not known yet.
    pub(super) fn begin(&mut self, asked: Asked) -> bool {
        if self.running >= MAX_RUNNING {
            return false;
        }
        let previous = self.known.insert(asked, Known::Running);
        if previous.is_none() {
            self.running += 1;
        }
        true
    }

    /// Caches the response to a request, and returns it for sending.
    pub(crate) fn give(&mut self, asked: Asked, response: Response, now: Instant) -> Response {
        self.bytes += weight(&response);
        let previous = self.known.insert(asked, Known::Given(Box::new(response.clone())));
        match previous {
            // A second response replaces the first, and expires when that would have.
            Some(Known::Given(replaced)) => self.bytes -= weight(&replaced),
            Some(Known::Running) => {
                self.running -= 1;
                self.answered.push_back(Answered { asked, at: now });
            }
            // The leader has worked out this response itself, without a handler.
            None => self.answered.push_back(Answered { asked, at: now }),
        }
        self.evict(now);
        response
    }

    /// Returns the state of a request, or `None` if it is new or forgotten.
    pub(super) fn known(&self, asked: Asked) -> Option<&Known> {
        self.known.get(&asked)
    }

    /// Returns true while a handler is running. A leader that is passing on the lead waits a while for that, or the
    /// successor would run it again.
    pub(crate) fn is_any_running(&self) -> bool {
        self.running > 0
    }

    /// Returns the number of known requests, running or answered.
    pub(crate) fn len(&self) -> usize {
        self.known.len()
    }

    /// Drops the oldest responses until the cache is within all its bounds.
    fn evict(&mut self, now: Instant) {
        while let Some(oldest) = self.answered.front().copied()
            && (oldest.at + KEEP_REPLIES <= now || self.answered.len() > MAX_REPLIES || self.bytes > MAX_REPLY_BYTES)
        {
            self.answered.pop_front();
            let evicted = self.known.remove(&oldest.asked);
            if let Some(Known::Given(response)) = evicted {
                self.bytes -= weight(&response);
            }
        }
    }
}

/// Returns the bytes of variable length in a response. `MAX_REPLIES` bounds the rest.
fn weight(response: &Response) -> usize {
    match response {
        Response::Done(Ok(bytes)) => bytes.len(),
        Response::Done(Err(Unserved::Failed(why))) => why.len(),
        Response::Value(Err(ExpressionError::Syntax(why) | ExpressionError::UnknownName(why))) => why.len(),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    fn done(bytes: usize) -> Response {
        Response::Done(Ok(Bytes::from(vec![0; bytes])))
    }

    fn replies(bytes: usize, count: u64) -> (Replies, PeerId, Instant) {
        let (mut replies, peer, now) = (Replies::default(), PeerId::random(), crate::clock::start());
        for id in 0..count {
            assert!(replies.begin(Asked { from: peer, id }));
            replies.give(Asked { from: peer, id }, done(bytes), now);
        }
        (replies, peer, now)
    }

    #[test]
    fn an_answer_is_kept_for_a_minute() {
        let (mut replies, peer, now) = replies(1, 1);
        assert!(matches!(replies.known(Asked { from: peer, id: 0 }), Some(Known::Given(_))));
        replies.give(Asked { from: peer, id: 1 }, done(1), now + KEEP_REPLIES - Duration::from_millis(1));
        assert!(replies.known(Asked { from: peer, id: 0 }).is_some());
        replies.give(Asked { from: peer, id: 2 }, done(1), now + KEEP_REPLIES);
        assert!(
            replies.known(Asked { from: peer, id: 0 }).is_none()
                && replies.known(Asked { from: peer, id: 1 }).is_some()
        );
    }

    #[test]
    fn answers_are_bounded_in_number_and_in_bytes() {
        assert_eq!(replies(0, 5_000).0.len(), MAX_REPLIES);
        assert_eq!(replies(1 << 20, 9).0.len(), 4);
    }

    #[test]
    fn only_so_many_are_done_at_once() {
        let (mut replies, peer, now) = replies(0, 0);
        assert!((0..256).all(|id| replies.begin(Asked { from: peer, id })));
        assert!(!replies.begin(Asked { from: peer, id: 256 }));
        replies.give(Asked { from: peer, id: 0 }, done(0), now);
        assert!(replies.begin(Asked { from: peer, id: 256 }));
    }
}
