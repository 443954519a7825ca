//! The output of an election: messages and events.
//!
//! The election does no I/O. After each input, the application takes the messages that it must send, and the events
//! that tell it what has changed, such as who leads.

use std::fmt;

use crate::{Epoch, Message};

/// A message to be sent.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Transmit<P> {
    /// The receiver.
    pub to: P,
    /// The message.
    pub message: Message<P>,
}

/// An event for the application.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event<P> {
    /// The leader or its epoch has changed.
    Leader {
        /// The leader, as far as this peer knows; `None` while the peers settle who leads.
        leader: Option<P>,
        /// The newest epoch that this peer has followed or led. It is that of `leader` if there is one, and never goes
        /// back.
        epoch: Option<Epoch<P>>,
        /// The reason for the change.
        reason: Reason<P>,
    },
}

/// The reasons for a change of the leader, as far as this peer knows. A named peer is the previous leader, unless the
/// variant says otherwise.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Reason<P> {
    /// This peer founded the group.
    Founded,
    /// This peer joined the group.
    Admitted,
    /// This peer knew of no leader.
    Leaderless,
    /// The leader became unreachable.
    Unreachable(P),
    /// The leader is reachable, but was silent for too long.
    Silent(P),
    /// The leader handed over: it leaves, its disk hangs, or its application chose another leader.
    Yielded(P),
    /// A higher-ranked member took over from the leader.
    Outranked(P),
    /// The named peer did not take over, though a leader had yielded to it.
    Declined(P),
    /// Two leaders met. The named one is not this peer's leader from now on.
    Merged(P),
    /// Another peer claimed a newer epoch than the leader's.
    Superseded(P),
    /// The leader is the same. It raised its epoch above another one that stood in its way.
    Renewed,
    /// This process was stopped or starved, and does not know what happened meanwhile.
    Suspended,
    /// The leader is the same. This peer had lost it, and hears it again.
    Heard(P),
}

impl<P: Copy + PartialEq> Reason<P> {
    /// Returns the reason to follow `leader` after this one. A peer that had lost `leader` itself has
    /// [`Heard`](Self::Heard) it again.
    pub(crate) fn to_follow(self, leader: P) -> Self {
        match self {
            Self::Unreachable(lost) | Self::Silent(lost) if lost == leader => Self::Heard(leader),
            reason => reason,
        }
    }
}

impl<P: Copy> Reason<P> {
    /// Returns the peer that the reason names.
    pub fn peer(&self) -> Option<P> {
        match *self {
            Self::Unreachable(peer)
            | Self::Silent(peer)
            | Self::Yielded(peer)
            | Self::Outranked(peer)
            | Self::Declined(peer)
            | Self::Merged(peer)
            | Self::Superseded(peer)
            | Self::Heard(peer) => Some(peer),
            Self::Founded | Self::Admitted | Self::Leaderless | Self::Renewed | Self::Suspended => None,
        }
    }

    /// Returns one plain clause for people, such as "bob cannot be reached". `name` gives the peer's name.
    pub fn display_with<N: fmt::Display>(&self, name: impl Fn(P) -> N) -> impl fmt::Display {
        Clause { peer: self.peer().map(name), text: self.text() }
    }

    /// Returns the text before the peer's name and the text after it.
    fn text(&self) -> (&'static str, &'static str) {
        match self {
            Self::Founded => ("this member founded the group", ""),
            Self::Admitted => ("this member joined the group", ""),
            Self::Leaderless => ("nobody led", ""),
            Self::Unreachable(_) => ("", " cannot be reached"),
            Self::Silent(_) => ("", " fell silent"),
            Self::Yielded(_) => ("", " handed over"),
            Self::Outranked(_) => ("", " was outranked"),
            Self::Declined(_) => ("", " did not take over"),
            Self::Merged(_) => ("two parts met, and ", " led the lesser one"),
            Self::Superseded(_) => ("a newer leader than ", " came forward"),
            Self::Renewed => ("the leader met an older claim", ""),
            Self::Suspended => ("its process was stopped for a while", ""),
            Self::Heard(_) => ("", " is heard again"),
        }
    }
}

impl<P: Copy + fmt::Display> fmt::Display for Reason<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.display_with(|peer| peer).fmt(f)
    }
}

/// A reason with its peer's name filled in.
struct Clause<N> {
    peer: Option<N>,
    text: (&'static str, &'static str),
}

impl<N: fmt::Display> fmt::Display for Clause<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (before, after) = self.text;
        f.write_str(before)?;
        if let Some(peer) = &self.peer {
            peer.fmt(f)?;
        }
        f.write_str(after)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_is_one_plain_clause() {
        assert_eq!(Reason::Unreachable(7).to_string(), "7 cannot be reached");
        assert_eq!(Reason::Merged(7).display_with(|_| "bob").to_string(), "two parts met, and bob led the lesser one");
        assert_eq!(Reason::<u8>::Founded.to_string(), "this member founded the group");
    }
}
