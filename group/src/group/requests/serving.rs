//! Carries out, at the leader, the requests that members send to it.
//!
//! Most requests are answered on the spot. If Ana asks for a new name, the leader changes its list of members, and says
//! whether that worked. A *program's request* ([`Request::Named`]) takes longer, because it runs a handler that the
//! application has registered. [`serve`] starts it with an [`Output::Execute`], the application reports [`Done`], and
//! [`answer`] turns that into the response.
//!
//! A member repeats a request until it has an answer, so any request may arrive twice. For expressions and programs'
//! requests, the cache [`Replies`] recognises the repeat. A leader that cannot act at present answers `NoQuorum`, which
//! means that nothing was done, and makes the member ask again a moment later.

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
use crate::name::Name;
use crate::roster::UserId;
use crate::text;

/// The most characters of a handler's error that are passed on. The error is cached and sent, so it needs a bound.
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

/// Serves a request, and returns its response if there is one at once. The caller has checked that this peer is the
/// elected leader.
///
/// `fence` is this leader's fencing token, with which a database can refuse the writes of a former leader. It is `None`
/// while the leader may not start a handler, for example because it has no quorum or is handing over.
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
        // A repeated request for the same name changes nothing, so its response need not be cached.
        Request::Rename { user, name } => {
            // The sender counts as the user's home, so a member can rename only the users who chat through it.
            admission::rename(members, UserId { home: asked.from, user: *user }, name, cx).map(Response::Renamed)
        }
        Request::Remove(name) => remove(asked.from, name, members, cx),
        Request::Allow(peer) => admission::allow(members, *peer, cx).map(Response::Allowed),
        Request::Calc(expression) => match replies.known(asked) {
            Some(known) => known.response(),
            None => Some(replies.give(asked, Response::Value(calc::evaluate(expression)), cx.now.instant)),
        },
        // The cache comes before any refusal, which would wrongly say "nothing was done" of a request that has run.
        Request::Named { name, bytes } => match replies.known(asked) {
            Some(known) => known.response(),
            None => {
                // A refusal is not cached, so that a later attempt can succeed.
                let refusal = start_handler(asked, name, bytes, fence, replies, cx).err()?;
                Some(Response::Done(Err(refusal)))
            }
        },
    }
}

/// Returns the response to a program's request whose handler has finished.
pub(crate) fn answer(done: Done) -> Response {
    Response::Done(match done {
        Done::Answer(bytes) if bytes.len() <= text::MAX_TEXT_BYTES => Ok(bytes),
        Done::Answer(bytes) => Err(Unserved::Failed(format!("its answer of {} bytes is too long", bytes.len()))),
        Done::Failed(why) => Err(Unserved::Failed(why.chars().take(MAX_FAILURE).collect())),
        Done::Unknown => Err(Unserved::Unknown),
    })
}

/// Removes a member for good, unless that could leave the group unable to confirm anything.
fn remove(sender: PeerId, name: &Name, members: &mut Members, cx: &mut Context) -> Option<Response> {
    // A new leader takes charge of the log by collecting Paxos promises from the voters, and is then established. It
    // may need the promise of the very member which is to go, such as its predecessor, and a removal would cut the link
    // to it.
    let is_collecting_promises = cx.timeline.has_quorum() && cx.timeline.history().log().established().is_none();
    if is_collecting_promises {
        return Some(Response::Done(Err(Unserved::NoQuorum)));
    }
    admission::remove(members, sender, name, cx).map(Response::Removed)
}

/// Has the application run the handler of a program's request. An error means that nothing was started.
fn start_handler(
    asked: Asked,
    name: &str,
    bytes: &Bytes,
    fence: Option<Ballot<PeerId>>,
    replies: &mut Replies,
    cx: &mut Context,
) -> Result<(), Unserved> {
    let Some(ballot) = fence else { return Err(Unserved::NoQuorum) };
    let had_room = replies.begin(asked);
    if !had_room {
        return Err(Unserved::Busy);
    }
    let Asked { from, id } = asked;
    cx.outbox.push(Output::Execute(Task { from, id, name: name.to_owned(), bytes: bytes.clone(), ballot }));
    Ok(())
}
