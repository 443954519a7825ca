//! Health for load balancers and supervisors (pure).
//!
//! A load balancer that must send traffic to the leader polls `/leader` on each member, and a supervisor polls
//! `/health`. This file gives the yes or no for each such path, and the JSON that explains it. `/leader` goes by the
//! lease, which expires at a leader that is cut off before the next one starts, so that two members do not both say
//! yes.

use folkmoot::{Status, Unready};
use serde_json::json;

/// A question about this member, with a yes or a no.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Question {
    /// Is it a member of a group?
    Health,
    /// Can it confirm messages: is there a leader and a quorum? The member may know further reasons against it.
    Ready,
    /// Does it lead?
    Leader,
    /// Does it follow another leader?
    Follower,
}

impl Question {
    /// Returns the question that a path asks.
    pub(super) fn of(path: &str) -> Option<Self> {
        Some(match path {
            "/health" => Self::Health,
            "/ready" => Self::Ready,
            "/leader" => Self::Leader,
            "/follower" => Self::Follower,
            _ => return None,
        })
    }

    /// Returns the answer of a member that takes part in its group.
    pub(super) fn answer(self, status: &Status, has_lease: bool) -> bool {
        let leads = status.leader.as_ref().map(|leader| leader.me);
        match self {
            Self::Health => true,
            Self::Ready => status.quorum && leads.is_some(),
            Self::Leader => has_lease,
            Self::Follower => status.quorum && leads == Some(false),
        }
    }
}

/// Returns the facts behind the answers. They have names if the caller may know these.
pub(super) fn facts(status: &Status, unready: Option<Unready>, names: bool) -> String {
    let Status { name, leader, epoch, fence, quorum, .. } = status;
    let mut facts = json!({ "epoch": epoch, "fence": fence, "quorum": quorum });
    if let Some(why) = unready {
        facts["why"] = json!(why.to_string());
    }
    if names {
        facts["name"] = json!(name);
        facts["leader"] = json!(leader.as_ref().map(|leader| &leader.name));
    }
    facts.to_string()
}
