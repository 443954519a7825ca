//! The answers that a leader has given (pure). A repeated request gets the same answer, and does not run twice.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use overlay::PeerId;

use crate::calc::ExpressionError;
use crate::message::{Response, Unserved};

/// The time for which a leader keeps an answer: far longer than anybody asks again.
const KEEP_REPLIES: Duration = Duration::from_secs(60);

/// The most answers kept; the oldest goes first.
const MAX_REPLIES: usize = 4096;

/// The most bytes of answers kept.
const MAX_REPLY_BYTES: usize = 4 << 20;

/// The most requests of programs that run at once.
const MAX_RUNNING: usize = 256;

/// The peer that asked, and the number of its request.
pub(super) type Asked = (PeerId, u64);

/// The state of a known request.
#[derive(Clone, Debug)]
pub(super) enum Known {
    /// The request is running.
    Running,
    /// The leader has given this answer.
    Given(Box<Response>),
}

impl Known {
    /// Returns the answer, if there is one.
    pub(super) fn response(&self) -> Option<Response> {
        match self {
            Self::Running => None,
            Self::Given(response) => Some(Response::clone(response)),
        }
    }
}

/// The requests of the last minute.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replies {
    known: BTreeMap<Asked, Known>,
    /// The answered requests, each with the time of its answer.
    given: VecDeque<(Instant, Asked)>,
    bytes: usize,
    running: usize,
}

impl Replies {
    pub(super) fn known(&self, asked: Asked) -> Option<&Known> {
        self.known.get(&asked)
    }

    /// Begins a request. Returns false if too many are running.
    pub(super) fn begin(&mut self, asked: Asked) -> bool {
        let room = self.running < MAX_RUNNING;
        if room && self.known.insert(asked, Known::Running).is_none() {
            self.running += 1;
        }
        room
    }

    /// Ends a request, and keeps its answer. Returns the answer.
    pub(crate) fn give(&mut self, asked: Asked, response: Response, now: Instant) -> Response {
        self.bytes += weight(&response);
        match self.known.insert(asked, Known::Given(Box::new(response.clone()))) {
            Some(Known::Given(before)) => self.bytes -= weight(&before),
            Some(Known::Running) => {
                self.running -= 1;
                self.given.push_back((now, asked));
            }
            None => self.given.push_back((now, asked)),
        }
        self.forget(now);
        response
    }

    fn forget(&mut self, now: Instant) {
        while let Some((at, asked)) = self.given.front().copied()
            && (at + KEEP_REPLIES <= now || self.given.len() > MAX_REPLIES || self.bytes > MAX_REPLY_BYTES)
        {
            self.given.pop_front();
            if let Some(Known::Given(response)) = self.known.remove(&asked) {
                self.bytes -= weight(&response);
            }
        }
    }

    /// Returns true while a program's request has begun here, and has no answer yet.
    pub(crate) fn is_any_running(&self) -> bool {
        self.running > 0
    }

    pub(crate) fn len(&self) -> usize {
        self.known.len()
    }
}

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
            assert!(replies.begin((peer, id)));
            replies.give((peer, id), done(bytes), now);
        }
        (replies, peer, now)
    }

    #[test]
    fn an_answer_is_kept_for_a_minute() {
        let (mut replies, peer, now) = replies(1, 1);
        assert!(matches!(replies.known((peer, 0)), Some(Known::Given(_))));
        replies.give((peer, 1), done(1), now + KEEP_REPLIES - Duration::from_millis(1));
        assert!(replies.known((peer, 0)).is_some());
        replies.give((peer, 2), done(1), now + KEEP_REPLIES);
        assert!(replies.known((peer, 0)).is_none() && replies.known((peer, 1)).is_some());
    }

    #[test]
    fn answers_are_bounded_in_number_and_in_bytes() {
        assert_eq!(replies(0, 5_000).0.len(), MAX_REPLIES);
        assert_eq!(replies(1 << 20, 9).0.len(), 4);
    }

    #[test]
    fn only_so_many_are_done_at_once() {
        let (mut replies, peer, now) = replies(0, 0);
        assert!((0..256).all(|id| replies.begin((peer, id))));
        assert!(!replies.begin((peer, 256)));
        replies.give((peer, 0), done(0), now);
        assert!(replies.begin((peer, 256)));
    }
}
