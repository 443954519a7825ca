//! The commands that give up lost voters, and the input by which a leader does so without a command.
//!
//! If two of three voters are gone for good, the group has no quorum. A takeover lets the survivor go on without them,
//! and loses whatever only they had, so it normally takes a person's command. On one machine, each member locks a
//! presence file while it runs. Those files can prove that the voters have ended, and the leader then needs no command.

use chat::Chat;
use group::{Group, Name, Now, TakeoverError};
use overlay::PeerId;

use super::Member;
use crate::healing::{Found, GivenUp};
use crate::takeovers::{self, LostMember, NotLost, Takeovers};

/// The commands of one member that let the group go on without lost voters.
#[derive(Debug)]
pub struct LostVoters<'a> {
    takeovers: &'a mut Takeovers,
    given_up: &'a GivenUp,
    chat: &'a mut Chat,
    group: &'a mut Group,
}

impl Member {
    /// Returns whom a name or an id means in `remove --lost`.
    pub fn find_lost(&self, given: &str) -> Result<LostMember, NotLost> {
        takeovers::find_lost(given, self.chat(), &self.group)
    }

    /// Returns the commands that give up lost voters.
    pub fn lost_voters(&mut self) -> LostVoters<'_> {
        let given_up = self.healing.given_up();
        LostVoters { takeovers: &mut self.takeovers, given_up, chat: self.chat.get_mut(), group: &mut self.group }
    }

    /// Takes the answer to [`PresenceAction::ReadAll`](crate::PresenceAction::ReadAll): the presence files of all
    /// members with this group's name, or `None` if any could not be read.
    pub fn handle_presence(&mut self, found: Option<Vec<Found>>, now: Now) {
        self.healing.handle_files(found, &mut self.group, &mut self.outbox, now);
    }

    /// Returns true if the group has given up the voters of all these names by itself, and has a quorum.
    pub fn has_healed_without(&self, names: &[String]) -> bool {
        self.healing.given_up().kept_without(names, &self.group).is_some()
    }

    /// Returns the members for which a group without a quorum waits before it goes on by itself. Returns `None` if it
    /// cannot do that.
    pub fn healing_awaits(&self) -> Option<&[Name]> {
        self.healing.absent()
    }
}

impl LostVoters<'_> {
    /// Begins a takeover at the leader, as [`group::Group::takeover`] does, and tells the chat. At any member, it
    /// succeeds if the group has given up these voters by itself.
    pub fn takeover(&mut self, lost: &[String], now: Now) -> Result<(), TakeoverError> {
        if self.given_up.kept_without(lost, self.group).is_some() {
            return Ok(());
        }
        self.group.takeover(lost, now)?;
        self.chat.handle_takeover(now);
        Ok(())
    }

    /// Has the leader take over without the named voters, which must be exactly the missing ones.
    /// [`TakenOver`](crate::Answer::TakenOver) follows within 20 s.
    pub fn request_takeover(&mut self, request: u64, lost: Vec<String>, now: Now) {
        self.takeovers.take_over(request, lost, now.instant);
    }

    /// Removes an absent member, and has the leader take over if every missing voter is then removed.
    /// [`GivenUp`](crate::Answer::GivenUp) follows within 15 s.
    pub fn remove_lost(&mut self, request: u64, lost: LostMember, now: Now) {
        self.takeovers.remove(request, lost, self.group, now);
    }

    /// Has the leader take over if only these voters and removed ones are missing. The same output follows.
    pub fn give_up(&mut self, request: u64, voters: Vec<PeerId>, now: Now) {
        self.takeovers.give_up(request, voters, now.instant);
    }
}
