//! Acts, performed.

use std::time::Duration;

use group::Group;

use super::act::{Act, Start, Whom};
use super::world::{Happening, Site, World};
use super::{Place, TIMEOUT};

impl World {
    /// Does something.
    pub fn perform(&mut self, act: &Act) {
        let some = |world: &Self, whom: &Whom| world.whom(*whom);
        match act {
            Act::Start(start) => self.start(start),
            Act::Rule(rule) => self.rule(rule.clone()),
            Act::Heal => self.heal(),
            Act::ResumeAny => {
                let paused = self.running().into_iter().find(|place| self.is_paused(*place));
                paused.into_iter().for_each(|place| self.resume(place));
            }
            Act::SayAs(number, bytes) => {
                self.user(*number).and_then(|user| self.say_as(user, *bytes));
            }
            Act::MsgAs(number, to) => {
                self.user(*number).and_then(|user| {
                    let members = self.mind(user.0)?.members();
                    let to = members.get(to % members.len().max(1))?;
                    self.msg_as(user, to.name.as_str())
                });
            }
            Act::Break(a, b) => {
                if let (Some(a), Some(b)) = (some(self, a), some(self, b)) {
                    self.break_link(a, b);
                }
            }
            Act::Crash(whom)
            | Act::PowerOff(whom)
            | Act::Restart(whom, ..)
            | Act::Reboot(whom, ..)
            | Act::Move(whom)
            | Act::Pause(whom)
            | Act::Resume(whom)
            | Act::Leave(whom)
            | Act::JumpClock(whom, _)
            | Act::Say(whom, _)
            | Act::Msg(whom, _)
            | Act::AdmitUser(whom, _)
            | Act::DropUser(whom)
            | Act::Rename(whom, _)
            | Act::MsgUser(whom, _)
            | Act::HangDisk(whom, _)
            | Act::Takeover(whom)
            | Act::Calc(whom)
            | Act::Request(whom)
            | Act::Propose(whom)
            | Act::Vote(whom, _)
            | Act::Remove(whom, _)
            | Act::Allow(whom)
            | Act::Ask(whom) => {
                if let Some(place) = some(self, whom) {
                    self.perform_at(place, act);
                }
            }
        }
    }

    fn perform_at(&mut self, place: Place, act: &Act) {
        match act {
            Act::Crash(_) => self.crash(place),
            Act::PowerOff(_) => self.power_off(place),
            Act::Restart(_, identity, after) => self.restart(place, *identity, *after),
            Act::Reboot(_, identity, after) => self.restart_after_power_cut(place, *identity, *after),
            Act::Move(_) => self.change_address(place),
            Act::Pause(_) => self.pause(place),
            Act::Resume(_) => self.resume(place),
            Act::Leave(_) => self.leave(place),
            Act::JumpClock(_, ms) => self.jump_clock(place, *ms),
            Act::Say(_, bytes) => {
                // Half of the lines are so long that the log only names those of its leader.
                let length = if bytes % 2 == 0 { 4_000 + bytes } else { *bytes };
                self.say_in_a_row(place, 1 + bytes % 3, length);
            }
            Act::Msg(_, to) => drop(self.msg(place, *to)),
            Act::Ask(_) => self.ask(place),
            Act::Calc(_) => self.calc(place),
            Act::Request(_) => self.request(place),
            Act::Propose(_) => self.propose(place),
            Act::Vote(_, number) => self.vote(place, *number),
            Act::Remove(_, number) => self.remove(place, *number),
            Act::Allow(_) => self.allow(place),
            Act::AdmitUser(_, name) => self.admit_user(place, *name),
            Act::DropUser(_) => self.drop_user(place),
            Act::Rename(_, number) => self.rename(place, *number),
            Act::MsgUser(_, number) => {
                let to = self.user(*number).and_then(|user| self.user_name(user));
                to.and_then(|to| self.msg_to(place, &to));
            }
            Act::HangDisk(_, time) => self.hang_disk(place, *time),
            Act::Takeover(_) => drop(self.takeover(place)),
            _ => {}
        }
    }

    /// Does something later.
    pub fn later(&mut self, after: Duration, act: Act) {
        self.at(self.now() + after, Happening::Act(act));
    }

    /// A place for one more process.
    pub fn place(&mut self) -> Place {
        let place = Place::at(self.sites.len());
        let name = format!("p{}", place.index()).parse().expect("a short word");
        self.sites.push(Site { name, powered: true, runs: 0, moves: 0 });
        self.peers.push(None);
        place
    }

    /// So many members of one group, the oldest first, all linked and at rest.
    ///
    /// # Panics
    ///
    /// If they do not come to rest.
    pub fn group_of(&mut self, count: usize) -> Vec<Place> {
        let places: Vec<_> = (0..count).map(|_| self.place()).collect();
        for (at, place) in places.iter().enumerate() {
            self.start(&Start::joining(*place, &places[..at.min(1)]));
            let is_member = |world: &Self| world.mind(*place).is_some_and(Group::is_member);
            self.run_until(TIMEOUT, Duration::from_millis(2), is_member);
        }
        self.settle().unwrap_or_else(|| self.fail("a group that begins does not come to rest"));
        places
    }
}
