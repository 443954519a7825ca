//! Who may run each command, and how the front ends have to treat it.
//!
//! Commands come from whoever runs the member, but also from its users, such as guests in a browser. A user may speak
//! in their own name and ask questions, but must not, for example, remove a member. [`Permission`] says which is which.
//!
//! A front end must also know whether a command may run beside later ones. `@members` asks the leader, and should not
//! hold up the next line, whereas two messages must keep their order. Both properties come from one exhaustive match,
//! so the compiler demands a decision for each new command.

use super::Command;
use super::arguments::{PeopleCommand, RoomCommand, TakeoverRoute, Target};

/// What a command means for a user who takes part through this member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Permission {
    /// It acts in the user's name.
    Personal,
    /// It changes nothing, so the member answers it for anybody.
    Question,
    MembersOnly,
}

impl Command {
    /// Returns true if a room narrows what the command reads, or is where it writes.
    pub(crate) fn takes_room(&self) -> bool {
        let finds_latest = matches!(self, Self::Retract { .. } | Self::Edit { .. } | Self::Ack { .. });
        let writes = matches!(self, Self::Say { .. } | Self::Send { .. } | Self::Topic(_));
        finds_latest || writes || self.returns_page()
    }

    /// Returns who may run the command, and whether it [waits](Self::waits).
    fn rules(&self) -> (Permission, bool) {
        use Permission::{MembersOnly, Personal, Question};
        match self {
            // These keep their order, because the next command may depend on them.
            Self::React { .. }
            | Self::Ack { .. }
            | Self::CloseAlert(_)
            | Self::TakeAlert(_)
            | Self::GiveBackAlert(_) => (Personal, false),
            // A message that overtook one of these would become the last, and be lost.
            Self::Edit { message: Target::OwnLast, .. } | Self::Retract { message: Target::OwnLast } => {
                (Personal, false)
            }
            Self::Room(RoomCommand::Change(..)) => (MembersOnly, false),
            Self::Room(_) => (Question, false),
            Self::Say { .. } | Self::Waiting | Self::Leave => (Personal, false),
            Self::Msg { .. } | Self::Edit { .. } | Self::Retract { .. } | Self::Nick { .. } | Self::Vote { .. } => {
                (Personal, true)
            }
            Self::Leader
            | Self::Leaders
            | Self::Proposals
            | Self::Status { is_current: false }
            | Self::Web { is_new: false }
            | Self::Events
            | Self::Topic(None) => (Question, false),
            Self::Members
            | Self::Alerts
            | Self::History { .. }
            | Self::Find(_)
            | Self::Search { .. }
            | Self::Calc { .. } => (Question, true),
            // Only the other form of each of these is a question that users may ask.
            Self::Status { is_current: true } | Self::Web { is_new: true } | Self::Topic(Some(_)) => {
                (MembersOnly, true)
            }
            Self::Takeover { route, .. } => (MembersOnly, *route != TakeoverRoute::AtLeader),
            Self::Invite { .. } | Self::Doctor | Self::Held(_) | Self::Streamed(_) | Self::Discard(_) => {
                (MembersOnly, false)
            }
            Self::Hook(_) | Self::People(_) | Self::Locks | Self::Unlock(_) | Self::Runs(_) => (MembersOnly, true),
            Self::Remove { .. } | Self::RemoveLost { .. } | Self::Allow { .. } => (MembersOnly, true),
            Self::Propose { .. } | Self::StepDown { .. } | Self::Upgrade(_) | Self::Voters(_) => (MembersOnly, true),
            Self::Send { .. } | Self::Fetch { .. } | Self::Files => (MembersOnly, true),
        }
    }

    pub(crate) fn permission(&self) -> Permission {
        self.rules().0
    }

    /// Returns true if the command asks other members, or the disk. Such commands wait for their replies side by side,
    /// up to a bound.
    pub(crate) fn waits(&self) -> bool {
        self.rules().1
    }

    /// Returns true if a moderator can do more with the command than other guests.
    pub(crate) fn is_moderation(&self) -> bool {
        matches!(
            self,
            Self::Topic(Some(_))
                | Self::Room(RoomCommand::Change(..))
                | Self::Remove { .. }
                | Self::People(PeopleCommand::SetClosed(true))
                | Self::Retract { message: Target::Id(_) | Target::Index(_) | Target::Handle(_) }
        )
    }

    /// Returns true if nothing happens twice when the command is carried out again.
    pub(crate) fn is_repeatable(&self) -> bool {
        // The key of a private message may be known only to the member that has sent it.
        !matches!(self, Self::Say { key: None, .. } | Self::Msg { .. })
    }

    /// Returns true if the reply is a page of the history, which may be long.
    pub(crate) fn returns_page(&self) -> bool {
        matches!(self, Self::History { .. } | Self::Search { .. } | Self::Files | Self::Alerts)
    }

    /// Returns true if the reply is a link or an invitation, which ends with the secret that it was issued under.
    pub(super) fn grants_access(&self) -> bool {
        matches!(
            self,
            Self::Web { .. }
                | Self::People(PeopleCommand::Add { .. } | PeopleCommand::Renew { .. } | PeopleCommand::Confirm(_))
                | Self::Invite { .. }
        )
    }
}
