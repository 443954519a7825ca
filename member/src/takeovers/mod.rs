//! Giving up lost voters at any member: the shell's `takeover`, and in a group without fixed voters also
//! `remove NAME --lost` and a terminal's `@takeover`.
//!
//! Only the leader can take over, so the member at which the person sits asks it:
//!
//! ```text
//! member                                leader
//!   | -- Remove, for `remove --lost` ---> |  bans the lost member
//!   | -- Request without a ticket ------> |  checks that every missing voter is given up
//!   | <- Ticket ------------------------- |
//!   | -- Request with the ticket -------> |  checks again, and takes over
//!   | -- Barrier -----------------------> |  answers once a majority follows it
//! ```
//!
//! A ticket expires before the command does. So a request that was held up on its way, or has waited for a sleeping
//! leader, cannot fork the history after the person was told of a failure.

mod attempt;
mod message;
mod named;
mod serving;
mod target;

use std::collections::BTreeMap;
use std::time::Instant;

use chat::Chat;
use group::layer::LayerInput;
use group::rpc::{Requester, Rpc};
use group::tags::TAG_TAKEOVER;
use group::{Group, Now};
use overlay::PeerId;
use tracing::info;

use self::attempt::{Attempt, Step};
pub use self::message::fuzz;
use self::named::{Before, Unchecked};
use self::serving::Server;
pub use self::target::LostMember;
pub(crate) use self::target::find_lost;
use crate::healing::GivenUp;
pub use crate::lost::{GiveUpError, NotLost, TakenOver};
use crate::output::{Answer, Outbox, Output};

/// This member's own commands, and its service to the others while it leads.
#[derive(Clone, Debug)]
pub(crate) struct Takeovers {
    /// The commands under way, by the numbers of their requests. Each ends by a deadline.
    attempts: BTreeMap<u64, Attempt>,
    /// The shell's commands that will become attempts once their names are checked.
    unchecked: BTreeMap<u64, Unchecked>,
    /// For each attempt that comes from the shell, the state of the log at its start.
    before: BTreeMap<u64, Before>,
    rpc: Rpc<u64>,
    server: Server,
}

impl Takeovers {
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            attempts: BTreeMap::new(),
            unchecked: BTreeMap::new(),
            before: BTreeMap::new(),
            rpc: Rpc::new(TAG_TAKEOVER, seed),
            server: Server::new(seed),
        }
    }

    pub(crate) fn take_over(&mut self, request: u64, names: Vec<String>, now: Instant) {
        self.unchecked.insert(request, Unchecked::new(names, now));
    }

    pub(crate) fn give_up(&mut self, request: u64, voters: Vec<PeerId>, now: Instant) {
        self.attempts.insert(request, Attempt::new(voters, now));
    }

    pub(crate) fn remove(&mut self, request: u64, lost: LostMember, group: &mut Group, now: Now) {
        self.attempts.insert(request, Attempt::with_removal(request, lost, group, now));
    }

    /// Returns true if the output answers the removal with which one of these commands began.
    pub(crate) fn handle_output(&mut self, output: &group::Output, now: Instant) -> bool {
        let group::Output::Removed(request, outcome) = output else { return false };
        let Some(attempt) = self.attempts.get_mut(request) else { return false };
        attempt.handle_removal(outcome, now);
        true
    }

    /// Returns true if the input concerns nobody else.
    pub(crate) fn handle_input(
        &mut self,
        input: &LayerInput,
        chat: &mut Chat,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> bool {
        let LayerInput::Envelope(from, TAG_TAKEOVER, content) = input else {
            return self.rpc.handle_input(input);
        };
        if let Some((requester, request)) = Requester::read(*from, content)
            && group.partners().contains(from)
        {
            let answer = self.server.serve(*from, &request, chat, group, outbox, now);
            requester.answer(&answer, outbox);
        }
        true
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.attempts.is_empty() && self.unchecked.is_empty() && self.rpc.is_idle()
    }

    /// Advances one command. Returns true if there was any work.
    pub(crate) fn poll(
        &mut self,
        given_up: &GivenUp,
        chat: &mut Chat,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> bool {
        if self.check_names(given_up, group, outbox, now) {
            return true;
        }
        while let Some(ended) = self.rpc.poll(now.instant) {
            if let Some(attempt) = self.attempts.get_mut(&ended.purpose) {
                attempt.handle_answer(ended.answer(), group, now.instant);
            }
        }
        for (&number, attempt) in &mut self.attempts {
            let Some(step) = attempt.advance(group, now) else { continue };
            match step {
                Step::Ask(leader, request) if leader == group.me().id => {
                    let answer = self.server.serve(leader, &request, chat, group, outbox, now);
                    attempt.handle_answer(Some(answer), group, now.instant);
                }
                Step::Ask(leader, request) => {
                    self.rpc.ask(leader, &request, number, now.instant + message::TICKET_LIFETIME, outbox);
                }
                Step::Pause => {}
                Step::Finish(verdict) => {
                    match &verdict {
                        Ok(()) => info!("the group goes on without its lost voters"),
                        Err(error) => info!(reason = ?error, "giving up lost voters has failed"),
                    }
                    self.attempts.remove(&number);
                    let answer = match self.before.remove(&number) {
                        Some(before) => Answer::TakenOver(before.judge(verdict, group, now.wall)),
                        None => Answer::GivenUp(verdict),
                    };
                    outbox.push_back(Output::Answer(number, answer));
                }
            }
            return true;
        }
        false
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        let attempts = self.attempts.values().filter_map(Attempt::poll_timeout);
        let checks = self.unchecked.values().map(|command| command.check_by);
        attempts.chain(checks).chain(self.rpc.poll_timeout()).min()
    }

    /// Begins or refuses one of the shell's commands. Returns false if none is due.
    fn check_names(&mut self, given_up: &GivenUp, group: &Group, outbox: &mut Outbox, now: Now) -> bool {
        let Some((&number, command)) = self.unchecked.iter().find(|(_, command)| command.is_due(group, now.instant))
        else {
            return false;
        };
        if let Some(kept_through) = given_up.kept_without(&command.names, group) {
            let last_write = named::last_write(kept_through, group, now.wall);
            let taken_over = TakenOver { has_quorum: true, was_automatic: true, kept_through, last_write };
            outbox.push_back(Output::Answer(number, Answer::TakenOver(Ok(taken_over))));
        } else {
            match command.check(group) {
                Ok(lost) => {
                    self.before.insert(number, Before::new(group));
                    self.give_up(number, lost, now.instant);
                }
                Err(refusal) => outbox.push_back(Output::Answer(number, Answer::TakenOver(Err(refusal)))),
            }
        }
        self.unchecked.remove(&number);
        true
    }
}
