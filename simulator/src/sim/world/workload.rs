//! Playing plans, and the commands that a test can give to processes.

use std::time::Duration;

use group::Group;
use history::MessageId;
use overlay::PeerId;

use super::World;
use crate::sim::client::pick;
use crate::sim::ids::HostId;
use crate::sim::plan::{Act, Plan, Start, Whom};
use crate::sim::timing::{HEARTBEAT, TIMEOUT};

impl World {
    /// Starts a group and lets it settle. Returns its hosts, the oldest member's first.
    ///
    /// # Panics
    ///
    /// If it does not settle.
    pub fn group_of(&mut self, count: usize) -> Vec<HostId> {
        let hosts: Vec<_> = (0..count).map(|_| self.add_host()).collect();
        for (at, host) in hosts.iter().enumerate() {
            self.start(&Start::joining(*host, &hosts[..at.min(1)]));
            self.run_until(TIMEOUT, Duration::from_millis(2), |world| world.group(*host).is_some_and(Group::is_member));
        }
        self.settle().unwrap_or_else(|| self.fail("a group that begins does not come to rest"));
        hosts
    }

    /// Plays a plan to its end.
    pub fn play(&mut self, plan: &Plan) {
        self.give_disks(plan.disks);
        self.set_memory(plan.memory);
        self.slow_clients = plan.slow_clients;
        while self.processes.hosts().len() < plan.hosts {
            self.add_host();
        }
        for (after, act) in &plan.steps {
            self.run(*after);
            self.perform(act);
        }
    }

    /// Performs one act, unless the process or user that it is about does not exist.
    pub fn perform(&mut self, act: &Act) {
        self.try_perform(act);
    }

    fn try_perform(&mut self, act: &Act) -> Option<()> {
        match *act {
            Act::Start(ref start) => self.start(start),
            Act::Rule(ref rule) => self.rule(rule.clone()),
            Act::Heal => self.heal(),
            Act::Crash(whom) => self.crash(self.select(whom)?),
            Act::PowerOff(whom) => self.power_off(self.select(whom)?),
            Act::Restart(whom, identity, after) => self.restart(self.select(whom)?, identity, after),
            Act::Reboot(whom, identity, after) => self.restart_after_power_cut(self.select(whom)?, identity, after),
            Act::Move(whom) => self.change_address(self.select(whom)?),
            Act::Pause(whom) => self.pause(self.select(whom)?),
            Act::Resume(whom) => self.resume(self.select(whom)?),
            Act::ResumeAny => {
                let host = self.processes.iter().find(|process| process.is_paused())?.pid.host;
                self.resume(host);
            }
            Act::JumpClock(whom, ms) => self.jump_clock(self.select(whom)?, ms),
            Act::Break(a, b) => self.break_link(self.select(a)?, self.select(b)?),
            Act::HangDisk(whom, time) => self.hang_disk(self.select(whom)?, time),
            Act::Leave(whom) => self.leave(self.select(whom)?),
            Act::Takeover(whom) => _ = self.takeover(self.select(whom)?),
            Act::Say(whom, bytes) => {
                // Half of the messages are so long that the leader's log refers to them instead of carrying them.
                let length = if bytes % 2 == 0 { 4_000 + bytes } else { bytes };
                self.command(self.select(whom)?, |client| client.say(1 + bytes % 3, length));
            }
            Act::Msg(whom, to) => _ = self.msg_to(self.select(whom)?, &to.to_string()),
            Act::Ask(whom) => self.ask(self.select(whom)?),
            Act::Calc(whom) => self.command(self.select(whom)?, |client| client.calc())?,
            Act::Request(whom) => self.command(self.select(whom)?, |client| client.request())?,
            Act::Propose(whom) => self.propose(self.select(whom)?),
            Act::Vote(whom, number) => self.vote(self.select(whom)?, number),
            Act::Remove(whom, number) => self.command(self.select(whom)?, |client| client.remove(number))?,
            Act::Allow(whom) => self.command(self.select(whom)?, |client| client.allow())?,
            Act::Rename(whom, number) => self.command(self.select(whom)?, |client| client.rename(number))?,
            Act::Chat(whom, what, number) => self.command(self.select(whom)?, |client| client.chat(what, number))??,
            Act::AdmitUser(whom, name) => self.admit_user(self.select(whom)?, name),
            Act::DropUser(whom) => self.command(self.select(whom)?, |client| client.drop_user())?,
            Act::SayAs(user, bytes) => _ = self.say_as(*pick(&self.users(), user)?, bytes),
            Act::MsgAs(user, to) => {
                let user = *pick(&self.users(), user)?;
                self.msg_as(user, pick(&self.group(user.0)?.members(), to)?.name.as_str());
            }
            Act::MsgUser(whom, user) => {
                _ = self.msg_to(self.select(whom)?, &self.user_name(*pick(&self.users(), user)?)?)
            }
        }
        Some(())
    }

    /// Sends a chat message with this many bytes of padding, if the process is an unpaused member.
    pub fn say(&mut self, host: HostId, bytes: usize) -> Option<MessageId> {
        self.command(host, |client| client.say(1, bytes))?
    }

    /// Sends a chat message as a gateway user.
    pub fn say_as(&mut self, (host, user): (HostId, PeerId), bytes: usize) -> Option<MessageId> {
        self.command(host, |client| client.say_as(user, bytes))?
    }

    /// Sends a private message to the member with a name.
    pub fn msg_to(&mut self, host: HostId, to: &str) -> Option<MessageId> {
        self.command(host, |client| client.msg(None, to))?
    }

    /// Sends a private message as a gateway user.
    pub fn msg_as(&mut self, (host, user): (HostId, PeerId), to: &str) -> Option<MessageId> {
        self.command(host, |client| client.msg(Some(user), to))?
    }

    /// Appends an entry for the state machine.
    pub fn append(&mut self, host: HostId) {
        self.command(host, |client| client.append());
    }

    /// Begins a linearizable read.
    pub fn read(&mut self, host: HostId) {
        self.command(host, |client| client.read());
    }

    /// Claims a key, and runs it if the claim wins.
    ///
    /// # Panics
    ///
    /// If the key is invalid.
    pub fn claim(&mut self, host: HostId, key: &str) {
        self.command(host, |client| client.claim(key.parse().expect("a valid key")));
    }

    /// Asks the leader for the member list.
    pub fn ask(&mut self, host: HostId) {
        self.command(host, |client| client.ask());
    }

    /// Sends a request to the leader's program.
    pub fn request(&mut self, host: HostId) {
        self.command(host, |client| client.request());
    }

    /// Puts a proposal to the group.
    pub fn propose(&mut self, host: HostId) {
        self.command(host, |client| client.propose());
    }

    /// Votes on an open proposal. `number` picks the proposal and the vote.
    pub fn vote(&mut self, host: HostId, number: usize) {
        self.command(host, |client| client.vote(number));
    }

    /// Tells a process to leave.
    pub fn leave(&mut self, host: HostId) {
        self.command(host, |client| client.leave());
    }

    /// Tells a process to step down, if it leads.
    pub fn step_down(&mut self, host: HostId) {
        self.command(host, |client| client.step_down(None));
    }

    /// Tells any process that the one on another host should lead.
    pub fn appoint(&mut self, at: HostId, heir: HostId) {
        self.command(at, |client| client.step_down(Some(heir.to_string())));
    }

    /// Declares the unreachable voters dead. Returns true if a takeover begins.
    pub fn takeover(&mut self, host: HostId) -> bool {
        self.command(host, |client| client.takeover()) == Some(true)
    }

    /// Gives the shell's `takeover` at any member. Returns the number of the request.
    pub fn request_takeover(&mut self, host: HostId) -> Option<u64> {
        self.command(host, |client| client.request_takeover())?
    }

    /// Gives up the absent member with a name or an id. Returns the number of the request, unless it is refused at once.
    pub fn remove_lost(&mut self, host: HostId, lost: &str) -> Option<u64> {
        self.command(host, |client| client.remove_lost(lost))?
    }

    /// Returns the verdict on either request, once it has one.
    pub fn lost_verdict(&self, request: u64) -> Option<&Result<(), member::takeovers::GiveUpError>> {
        self.invariants().lost.verdict(request)
    }

    /// Connects a gateway user under a numbered name. The first two names collide with those of peers.
    pub fn admit_user(&mut self, host: HostId, name: u8) {
        self.admit_user_as(host, &if name < 2 { format!("p{name}") } else { format!("guest{name}") });
    }

    /// Connects a gateway user.
    ///
    /// # Panics
    ///
    /// If the name is invalid.
    pub fn admit_user_as(&mut self, host: HostId, name: &str) {
        self.command(host, |client| client.admit_user(name));
    }

    /// Makes every gateway user chat, write to the next member in the list, and get a private message from every peer.
    pub fn users_talk(&mut self) {
        for user in self.users() {
            let Some(name) = self.user_name(user) else { continue };
            self.say_as(user, 10);
            let members = self.group(user.0).map(Group::members).unwrap_or_default();
            if let Some(at) = members.iter().position(|member| member.id == user.1) {
                self.msg_as(user, members[(at + 1) % members.len()].name.as_str());
            }
            for host in self.running() {
                self.msg_to(host, &name);
            }
            self.run(HEARTBEAT / 10);
        }
    }

    fn select(&self, whom: Whom) -> Option<HostId> {
        let process = match whom {
            Whom::At(host) => self.processes.get(host),
            Whom::Leader => self.processes.iter().find(|process| process.group().believes_to_lead()),
            Whom::Any(number) => return pick(&self.running(), number).copied(),
        };
        process.map(|process| process.pid.host)
    }
}
