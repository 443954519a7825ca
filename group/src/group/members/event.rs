//! The events by which `Members`, this peer's view of the group, informs the parts above it.
//!
//! For example, when Ben leaves, the private messages that wait for him must fail. `Members` does not know the part
//! that sends them, so it queues an event, and the engine passes that on. These events stay inside this crate, unlike
//! the application's `Event`.

use overlay::PeerId;

use crate::event::LeftReason;

/// A change in the group that concerns other parts of this member.
#[derive(Clone, Debug)]
pub(crate) enum MembersEvent {
    /// The roster may have changed, so the users of this peer's gateway must be compared with it again.
    Changed,
    /// This user has left, so private messages to them can no longer be delivered.
    Left(PeerId),
    /// This peer, as the leader, has dropped a member from the roster. Open proposals, which need everybody's consent,
    /// may be waiting for its vote.
    Dropped(PeerId, LeftReason),
    /// This peer has become a member, and the application has been given the messages from before it joined.
    Begun,
    /// Another leader's roster has replaced this peer's. Peers that followed the former leader may not know of it yet.
    Replaced,
    /// The leader's roster lists this peer again. Requests must be repeated, because the leader ignores those of a peer
    /// that it does not list.
    Readmitted,
    /// This peer leads, and somebody has asked to remove it. It must leave, so that the next leader can do that.
    Unwanted,
}
