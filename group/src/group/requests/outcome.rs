//! Turns the end of a request to the leader into the output that the application is waiting for.
//!
//! On the network, all requests share the types [`Request`] and [`Response`]. The application, however, expects a
//! result of its own type for each kind, under the number that it gave the request. If Ana asks for a new name under
//! the number 7, she gets `Output::Renamed(7, ..)`, whether the leader agrees, objects or never answers.
//!
//! A *named* request runs a handler that the application has registered at the leader. `Allow` lets a removed peer back
//! in, and `Calc` evaluates an arithmetic expression.

use crate::error::{AllowError, CalcError, LeaderError, RemoveError, RequestError, UserRefusal};
use crate::group::output::Output;
use crate::message::{Request, Response, Unserved};
use crate::reply::Members;
use crate::roster::Roster;

/// Why a request ends without a result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    /// Every leader that was asked has replied that it could not begin the request.
    Refused,
    /// There is no usable answer, so a leader may or may not have carried out the request.
    Unanswered,
    /// The request was to remove a member of a group with fixed voters, and no leader with a quorum has answered.
    Unconfirmed,
}

/// Returns the output for a request that the leader has answered.
pub(super) fn of_response(id: u64, request: Request, response: Response) -> Output {
    match (request, response) {
        (Request::Members, Response::Members(present)) => Output::Members(id, Ok(list_members(&present))),
        (Request::Rename { .. }, Response::Renamed(answer)) => Output::Renamed(id, answer.map_err(UserRefusal::from)),
        (Request::Remove(_), Response::Removed(answer)) => Output::Removed(id, answer.map_err(RemoveError::from)),
        (Request::Allow(_), Response::Allowed(true)) => Output::Allowed(id, Ok(())),
        (Request::Allow(peer), Response::Allowed(false)) => Output::Allowed(id, Err(AllowError::NotBarred(peer))),
        (Request::Calc(_), Response::Value(value)) => Output::Calculated(id, value.map_err(CalcError::from)),
        (Request::Named { name, .. }, Response::Done(done)) => {
            Output::Requested(id, done.map_err(|unserved| request_error(name, unserved)))
        }
        // A response of the wrong kind says nothing about what became of the request.
        (request, _) => of_failure(id, request, Failure::Unanswered),
    }
}

/// Returns the output for a request that is given up.
pub(super) fn of_failure(id: u64, request: Request, failure: Failure) -> Output {
    let no_leader = LeaderError::NoLeader;
    match request {
        Request::Rename { .. } => Output::Renamed(id, Err(UserRefusal::NoLeader)),
        Request::Remove(_) if failure == Failure::Unconfirmed => Output::Removed(id, Err(RemoveError::NoQuorum)),
        Request::Remove(_) => Output::Removed(id, Err(no_leader.into())),
        Request::Allow(_) => Output::Allowed(id, Err(no_leader.into())),
        Request::Members => Output::Members(id, Err(no_leader)),
        Request::Calc(_) => Output::Calculated(id, Err(no_leader.into())),
        // A named request runs a handler of the application, which may not be safe to run twice. So its caller must
        // be able to tell "nothing was done" from "it may have run".
        Request::Named { .. } if failure == Failure::Refused => Output::Requested(id, Err(RequestError::NoQuorum)),
        Request::Named { .. } => Output::Requested(id, Err(no_leader.into())),
    }
}

/// Returns the public error for the leader's reason why the request called `name` has no result.
fn request_error(name: String, unserved: Unserved) -> RequestError {
    match unserved {
        Unserved::Unknown => RequestError::Unknown(name),
        Unserved::NoQuorum => RequestError::NoQuorum,
        Unserved::Busy => RequestError::Busy,
        Unserved::Failed(why) => RequestError::Failed(why),
    }
}

/// Returns the public form of the leader's list of members, in the order in which they joined.
fn list_members(present: &Roster) -> Members {
    let leader = present.leader();
    Members { epoch: present.version.epoch.counter, leader, members: present.list(Some(leader)) }
}
