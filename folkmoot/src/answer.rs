//! What a caller does with an answer of the wrong kind.
//!
//! All requests to the member end in the one type `member::Answer`, and each caller picks out its own variant:
//! `Node::upgrade_to`, for example, expects `Answer::Upgraded`. No two requests have the same number, so any other
//! variant is a fault of the member. It must not take the application down.

use std::panic::Location;

use group::Ended;

const LOG_TARGET: &str = "node::driver";

/// Logs where the wrong answer has arrived, and returns the error of a request that gets no answer.
#[track_caller]
pub(crate) fn wrong_answer() -> Ended {
    tracing::error!(target: LOG_TARGET, at = %Location::caller(), "a caller expects another answer");
    Ended
}
