//! The commands that people and programs give a process, each recorded for the invariants to check its outcome.

mod chat;
mod erasure;
mod files;
mod hooks;
mod people;
mod rooms;
mod voters;

use std::time::Duration;

use bytes::Bytes;
use group::service::RunName;
use group::{Group, Name, Now, ProposalState, Via};
use history::MessageId;
use overlay::PeerId;

use super::driver::Driver;
use super::mutations::Mutation;
use crate::invariants::authors::Said;

/// Names that users ask for. Some are usually taken.
const WANTED_NAMES: [&str; 7] = ["p0", "p1", "guest2", "guest3", "nick", "Nick", "nora"];

/// Makes every message and every request of a run unique.
#[derive(Debug, Default)]
pub(crate) struct Serials {
    messages: u64,
    requests: u64,
    /// The chat messages without a key so far, which may be retracted.
    sent: Vec<MessageId>,
}

/// Gives commands to one process. Most do nothing unless it is an unpaused member.
pub(crate) struct Client<'a, 'b> {
    driver: &'a mut Driver<'b>,
    serials: &'a mut Serials,
}

impl<'a, 'b> Client<'a, 'b> {
    pub(super) fn new(driver: &'a mut Driver<'b>, serials: &'a mut Serials) -> Self {
        Self { driver, serials }
    }

    // Messages.

    /// Sends chat messages as one batch. Returns the id of the last.
    pub(super) fn say(&mut self, count: usize, bytes: usize) -> Option<MessageId> {
        let mut last = None;
        if self.driver.process.is_active() {
            let (me, name) = self.me();
            (0..count).for_each(|_| last = self.queue_message((me, name.clone()), me, bytes));
        }
        self.driver.flush();
        last
    }

    /// Sends a chat message as a gateway user.
    pub(super) fn say_as(&mut self, user: PeerId, bytes: usize) -> Option<MessageId> {
        let name = self.driver.group().user_name(user)?.clone();
        let sender = if self.driver.mutations.has(&Mutation::HostSpeaks) { self.me().0 } else { user };
        let id = self.queue_message((user, name), sender, bytes)?;
        self.driver.flush();
        Some(id)
    }

    /// Sends a private message to the member with a name, as a gateway user or as the process itself.
    pub(super) fn msg(&mut self, user: Option<PeerId>, to: &str) -> Option<MessageId> {
        let (group, me) = (self.driver.group(), self.driver.process.info.id);
        let (author, name) = match user {
            Some(user) => (user, group.user_name(user)?.clone()),
            None => self.me(),
        };
        let run = self.active_run()?;
        let member = group.members().into_iter().find(|member| member.name.as_str() == to)?;
        let home = match member.via {
            Via::Peer => member.id,
            Via::Gateway => group.roster_users().find(|(id, ..)| *id == member.id)?.2,
        };
        let to_user = member.via == Via::Gateway;
        // The recipient has left this very gateway, but the roster still lists it.
        let is_gone = to_user && home == me && group.user_name(member.id).is_none();
        self.serials.messages += 1;
        let text = format!("psst {}", self.serials.messages);
        let said = Said { author, name, text: text.clone(), to: Some(member.id), by_user: user.is_some(), to_user };
        let id = self.driver.call(|group, now| group.msg(author, to, text, now)).ok()?;
        let (now, invariants) = (self.driver.scheduler.now(), self.driver.invariants());
        invariants.authors.note_said(id, said);
        invariants.privates.note_sent(id, run, (member.id, home), now);
        if is_gone {
            invariants.privates.note_untaken(id);
        }
        self.driver.flush();
        Some(id)
    }

    /// Appends an entry for the state machine.
    pub(super) fn append(&mut self) {
        let Some(id) = self.begin_request() else { return };
        self.driver.step_member(|member, now| member.submit(id, 1, Bytes::from_static(b"entry"), now));
    }

    pub(super) fn read(&mut self) {
        let Some(id) = self.begin_request() else { return };
        self.driver.invariants().services.note_read(id);
        self.driver.step_member(|member, now| member.read(id, now));
    }

    pub(super) fn ask_keyspace(&mut self, request: services::locks::Request) {
        let Some(id) = self.begin_request() else { return };
        self.driver.ask_keyspace(id, request);
    }

    pub(super) fn claim(&mut self, name: RunName) {
        let key = name.key();
        let Some(id) = self.begin_request() else { return };
        self.driver.log(format_args!("{} makes claim {id} of {key:?}", self.driver.host()));
        self.driver.process.application.claims.insert(id, key);
        self.driver.invariants().claims.note_claimed(key);
        self.driver.step_member(|member, now| member.runs().claim_named(id, name, Duration::ZERO, now));
    }

    pub(super) fn run_once(&mut self, name: RunName, wait: std::time::Duration) {
        if self.active_run().is_some() {
            self.serials.requests += 1;
            self.driver.run_once(self.serials.requests, name, wait);
        }
    }

    // Requests to the leader.

    /// Asks for the member list.
    pub(super) fn ask(&mut self) {
        self.submit(|group, id, now| group.request_members(id, now));
    }

    /// Asks for the value of an expression.
    pub(super) fn calc(&mut self) {
        self.submit(|group, id, now| group.calc(id, "2*(3+4)".into(), now));
    }

    /// Sends a request to the leader's program.
    pub(super) fn request(&mut self) {
        self.submit(|group, id, now| group.request(id, "job".into(), b"x"[..].into(), now));
    }

    pub(super) fn propose(&mut self) {
        let Some(id) = self.begin_request() else { return };
        self.note_proposed();
        self.driver.step(|group, now| group.propose(id, format!("proposal {id}"), now));
    }

    /// Votes on an open proposal. `number` picks the proposal and the vote.
    pub(super) fn vote(&mut self, number: usize) {
        let (me, mut open) = (self.driver.process.info.id, self.driver.group().proposals());
        open.retain(|proposal| proposal.state == ProposalState::Open);
        let Some(proposal) = pick(&open, number).map(|proposal| proposal.id) else { return };
        let Some(id) = self.begin_request() else { return };
        let consent = !number.is_multiple_of(8);
        self.driver.invariants().proposals.note_vote(proposal, me, consent);
        self.note_proposed();
        self.driver.step(|group, now| group.vote(id, proposal, consent, now));
    }

    /// Removes the peer that `number` picks.
    pub(super) fn remove(&mut self, number: usize) {
        let mut members = self.driver.group().members();
        members.retain(|member| member.via == Via::Peer);
        let Some(member) = pick(&members, number) else { return };
        let Some(id) = self.begin_request() else { return };
        self.driver.log(format_args!("{} removes {}", self.driver.host(), member.name));
        self.driver.step(|group, now| group.remove(id, member.name.clone(), now));
    }

    /// Removes a peer that may be absent.
    pub(super) fn remove_peer(&mut self, peer: PeerId, name: &str) {
        self.driver.log(format_args!("{} removes {name}", self.driver.host()));
        self.submit(|group, id, now| group.remove_peer(id, peer, name.parse().expect("a valid name"), now));
    }

    /// Lets the last removed peer back in.
    pub(super) fn allow(&mut self) {
        let Some(barred) = self.driver.group().register().barred().next_back().cloned() else { return };
        let Some(id) = self.begin_request() else { return };
        self.driver.log(format_args!("{} lets {} back in", self.driver.host(), barred.name));
        self.driver.invariants().removals.note_readmission(barred.id);
        self.driver.step(|group, now| group.allow(id, barred.id, now));
    }

    /// Renames the process or one of its gateway users. `number` picks whom, and the name.
    pub(super) fn rename(&mut self, number: usize) {
        let group = self.driver.group();
        let users = [group.me().id].into_iter().chain(group.own_users());
        let users: Vec<_> = users.filter(|user| group.user_name(*user).is_some()).collect();
        let Some(&user) = pick(&users, number / WANTED_NAMES.len()) else { return };
        let Some(id) = self.begin_request() else { return };
        let name = WANTED_NAMES[number % WANTED_NAMES.len()];
        self.driver.log(format_args!("{user} of {} wants to be called {name}", self.driver.host()));
        self.driver.step(|group, now| group.rename(id, user, name.parse().expect("a valid name"), now));
    }

    // Gateway users.

    pub(super) fn admit_user(&mut self, name: &str) {
        if !self.driver.process.is_active() {
            return;
        }
        self.serials.requests += 1;
        self.driver.log(format_args!("{name} comes to the gateway of {}", self.driver.host()));
        let home = self.driver.process.info.clone();
        let id = group::user_id(home.id, self.serials.requests << 16);
        self.driver.invariants().note_user(id, home.id, home.incarnation);
        self.driver.step(|group, now| group.admit_user(id, name.parse().expect("a valid name"), now));
    }

    pub(super) fn drop_user(&mut self) {
        if let Some(user) = self.active_run().and_then(|_| self.driver.group().own_users().next()) {
            self.driver.disconnect_user(user);
        }
    }

    // Operation.

    pub(super) fn leave(&mut self) {
        if !self.driver.process.is_paused() {
            self.driver.log(format_args!("{} is told to leave", self.driver.host()));
            if self.driver.mutations.has(&Mutation::AbruptDeparture) {
                return self.driver.step(group::Group::leave);
            }
            self.driver.step_member(member::Member::leave);
        }
    }

    pub(super) fn step_down(&mut self, heir: Option<String>) {
        if !self.driver.process.is_paused() {
            self.driver.log(format_args!("{} is told to step down for {heir:?}", self.driver.host()));
            self.driver.step_member(|member, now| member.hand_over(0, heir.as_deref(), now));
        }
    }

    /// Declares the unreachable voters dead. Returns true if a takeover begins.
    pub(super) fn takeover(&mut self) -> bool {
        if !self.driver.process.is_active() {
            return false;
        }
        self.driver.log(format_args!("{} is told to take over", self.driver.host()));
        let missing: Vec<_> = self.driver.group().missing_voters().iter().map(ToString::to_string).collect();
        let has_begun = self.driver.call(|group, now| group.takeover(&missing, now).is_ok());
        if has_begun {
            let me = self.driver.process.info.id;
            self.driver.invariants().logs.histories.note_takeover(me);
        }
        self.driver.flush();
        has_begun
    }

    /// Hands the group a chat message. `sender` differs from the author only under a mutation.
    fn queue_message(&mut self, (author, name): (PeerId, Name), sender: PeerId, bytes: usize) -> Option<MessageId> {
        self.serials.messages += 1;
        let text = format!("line {} {}", self.serials.messages, "x".repeat(bytes));
        let by_user = author != self.driver.process.info.id;
        let said = Said { author, name, text: text.clone(), to: None, by_user, to_user: false };
        let id = self.driver.call_member(|member, now| member.say(sender, text, None, now)).ok()?;
        self.serials.sent.push(id);
        self.driver.note_said(id, said);
        Some(id)
    }

    /// Begins a request that needs nothing but its number, which it returns.
    pub(super) fn inquire(&mut self, begin: impl FnOnce(&mut member::Member, u64, Now)) -> Option<u64> {
        self.active_run()?;
        let request = self.next_request();
        self.driver.step_member(|member, now| begin(member, request, now));
        Some(request)
    }

    fn next_request(&mut self) -> u64 {
        self.serials.requests += 1;
        self.serials.requests
    }

    fn submit(&mut self, request: impl FnOnce(&mut Group, u64, Now)) {
        if let Some(id) = self.begin_request() {
            self.driver.step(|group, now| request(group, id, now));
        }
    }

    /// Returns the id for a request, which must then be answered in time.
    fn begin_request(&mut self) -> Option<u64> {
        let (run, now) = (self.active_run()?, self.driver.scheduler.now());
        self.serials.requests += 1;
        self.driver.invariants().requests.note_asked(self.serials.requests, run, now);
        Some(self.serials.requests)
    }

    fn note_proposed(&mut self) {
        let now = self.driver.scheduler.now();
        self.driver.invariants().spread.note_proposed(now);
    }

    fn active_run(&self) -> Option<u32> {
        self.driver.process.is_active().then_some(self.driver.process.pid.run)
    }

    fn me(&self) -> (PeerId, Name) {
        (self.driver.process.info.id, self.driver.group().name().clone())
    }
}

/// Picks an item by a random number of any size.
pub(super) fn pick<T>(items: &[T], number: usize) -> Option<&T> {
    items.get(number.checked_rem(items.len())?)
}
