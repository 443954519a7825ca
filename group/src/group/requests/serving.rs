//! The leader's work on the requests of members.

use bytes::Bytes;
use history::Ballot;
use overlay::PeerId;

use super::replies::{Asked, Replies};
use crate::calc;
use crate::group::admission;
use crate::group::context::Context;
use crate::group::members::Members;
use crate::group::output::{Output, Task};
use crate::message::{Request, Response, Unserved};
use crate::roster::UserId;
use crate::text;

/// The most characters of a program's report on its failure.
const MAX_FAILURE: usize = 1_000;

/// The outcome of a [`Task`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Done {
    /// The program's answer.
    Answer(Bytes),
    /// The program's report on its failure.
    Failed(String),
    /// This peer serves no request of that name.
    Unknown,
}

/// Serves a request. Returns the answer, if there is one at once. A program's request needs a `fence`.
pub(crate) fn serve(
    asked: Asked,
    request: &Request,
    fence: Option<Ballot<PeerId>>,
    replies: &mut Replies,
    members: &mut Members,
    cx: &mut Context,
) -> Option<Response> {
    match request {
        Request::Members => members.present().map(Response::Members),
        // A repeated request for the same name changes nothing, so its answer need not be kept.
        Request::Rename { user, name } => {
            admission::rename(members, UserId { home: asked.0, user: *user }, name, cx).map(Response::Renamed)
        }
        // A new leader may still need the promise of the one before, who is to go.
        Request::Remove(_) if cx.timeline.has_quorum() && cx.timeline.history().log().established().is_none() => {
            Some(Response::Done(Err(Unserved::NoQuorum)))
        }
        Request::Remove(name) if admission::would_bar_majority(members, name, cx) => {
            Some(Response::Done(Err(Unserved::NoQuorum)))
        }
        Request::Remove(name) => admission::remove(members, asked.0, name, cx).map(Response::Removed),
        Request::Allow(peer) => admission::allow(members, *peer, cx).map(Response::Allowed),
        Request::Calc(expression) => match replies.known(asked) {
            Some(known) => known.response(),
            None => Some(replies.give(asked, Response::Value(calc::evaluate(expression)), cx.now.instant)),
        },
        Request::Named { name, bytes } => match replies.known(asked) {
            Some(known) => known.response(),
            None => begin(asked, name, bytes, fence, replies, cx).err().map(|unserved| Response::Done(Err(unserved))),
        },
    }
}

/// Begins a request of a program. Its outcome comes later.
fn begin(
    asked: Asked,
    name: &str,
    bytes: &Bytes,
    fence: Option<Ballot<PeerId>>,
    replies: &mut Replies,
    cx: &mut Context,
) -> Result<(), Unserved> {
    let ballot = fence.ok_or(Unserved::NoQuorum)?;
    if !replies.begin(asked) {
        return Err(Unserved::Busy);
    }
    let (from, id) = asked;
    cx.outbox.push(Output::Execute(Task { from, id, name: name.to_owned(), bytes: bytes.clone(), ballot }));
    Ok(())
}

/// Returns the answer to a program's request.
pub(crate) fn answer(done: Done) -> Response {
    Response::Done(match done {
        Done::Answer(bytes) if bytes.len() <= text::MAX_TEXT_BYTES => Ok(bytes),
        Done::Answer(bytes) => Err(Unserved::Failed(format!("its answer of {} bytes is too long", bytes.len()))),
        Done::Failed(why) => Err(Unserved::Failed(why.chars().take(MAX_FAILURE).collect())),
        Done::Unknown => Err(Unserved::Unknown),
    })
}
