//! The commands that give up lost voters.

use group::{Now, TakeoverError};
use overlay::PeerId;

use super::Member;
use crate::takeovers::{self, LostMember, NotLost};

impl Member {
    /// Begins a takeover at the leader, as [`group::Group::takeover`] does, and tells the chat.
    #[doc(hidden)]
    pub fn takeover(&mut self, lost: &[String], now: Now) -> Result<(), TakeoverError> {
        self.group_mut().takeover(lost, now)?;
        self.chat_mut().handle_takeover(now);
        Ok(())
    }

    /// Has the leader take over without the named voters, which must be exactly the missing ones.
    /// [`TakenOver`](crate::Output::TakenOver) follows within 20 s.
    #[doc(hidden)]
    pub fn request_takeover(&mut self, request: u64, lost: Vec<String>, now: Now) {
        self.takeovers.take_over(request, lost, now.instant);
    }

    /// Returns whom a name or an id means in `remove --lost`.
    #[doc(hidden)]
    pub fn find_lost(&self, given: &str) -> Result<LostMember, NotLost> {
        takeovers::find_lost(given, self.chat(), &self.group)
    }

    /// Removes an absent member, and has the leader take over if every missing voter is then removed.
    /// [`GivenUp`](crate::Output::GivenUp) follows within 15 s.
    #[doc(hidden)]
    pub fn remove_lost(&mut self, request: u64, lost: LostMember, now: Now) {
        self.takeovers.remove(request, lost, &mut self.group, now);
    }

    /// Has the leader take over if only these voters and removed ones are missing. The same output follows.
    #[doc(hidden)]
    pub fn give_up_voters(&mut self, request: u64, voters: Vec<PeerId>, now: Now) {
        self.takeovers.give_up(request, voters, now.instant);
    }
}
