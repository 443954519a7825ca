//! The proposer: prepares a ballot, establishes a log under it, and appends entries.

use std::collections::BTreeMap;
use std::time::Instant;

use tracing::{debug, info};

use crate::Ballot;
use crate::log::clock::Clock;
use crate::log::effects::{AfterSync, Effects, Review};
use crate::log::entries::Entries;
use crate::log::entry::{Entry, Peer};
use crate::log::limits::{FORGOTTEN_ROUNDS, TAKEOVER_TIMEOUT};
use crate::log::merge::takeover::{self, Attempt};
use crate::log::message::{Promise, dropped};
use crate::log::output::{Alarm, LogEvent};
use crate::log::paxos::choice::{Choice, Prior, choose_log};
use crate::log::paxos::lead::{Lead, Role};
use crate::log::paxos::leader::{Extent, Leading, Reported};
use crate::log::paxos::prepare::Preparing;
use crate::log::peers::{HistorySource, Peers};
use crate::log::piece::Piece;
use crate::log::replica::Replica;

/// What phase 1 needs from the rest of the log before it can go on.
#[must_use]
pub(crate) enum Need<P> {
    Nothing,
    /// A promiser knows decided entries that this peer lacks. The caller fetches them, and then calls
    /// [`Proposer::establish`].
    CatchUp(HistorySource<P>),
}

/// This peer as a proposer, while it handles an input.
pub(crate) struct Proposer<'a, P> {
    pub(crate) lead: &'a mut Lead<P>,
    pub(crate) clock: Clock,
    pub(crate) peers: &'a Peers<P>,
    pub(crate) replica: &'a mut Replica<P>,
    pub(crate) effects: &'a mut Effects<P>,
}

impl<P: Peer> Proposer<'_, P> {
    /// Ends the lead if this peer has promised another ballot. Does the same if it has seen a greater one than its own,
    /// and soon prepares again with one that is greater still. Its ballot is a fencing token for the outside world, and
    /// must not be below any that a member here has seen.
    pub(crate) fn outbid(&mut self) {
        let Some(own) = self.lead.ballot() else { return };
        let acceptor = self.replica.acceptor();
        if acceptor.promised() != Some(own) {
            self.lead.end();
        } else if acceptor.seen() > Some(own) {
            self.lead.end();
            self.lead.retry_at = Some(self.clock.now + self.clock.heartbeat / 4);
        }
    }

    /// Gives up a ballot that cannot end a voter's doubt, or that has served to decide a takeover.
    pub(crate) fn review_ballot(&mut self) {
        let doubted = self.peers.doubts.all();
        match &self.lead.role {
            Role::Preparing(preparing) if self.lead.doubted != *doubted => self.prepare(preparing.attempt()),
            Role::Leading(leading) => {
                // A spare's doubt can wait until it is needed, since a new ballot interrupts the leader's work.
                let is_needed =
                    |peer: &P| *peer == self.peers.me() || leading.targets(self.replica, self.peers).contains(peer);
                let has_new_doubt =
                    doubted.iter().any(|(peer, doubt)| self.lead.doubted.get(peer) != Some(doubt) && is_needed(peer));
                let has_taken_over = self.lead.is_provisional(self.replica)
                    && self.replica.decided_history() == self.replica.accepted_history();
                if has_new_doubt || has_taken_over {
                    self.lead.end();
                }
            }
            Role::Following | Role::Preparing(_) => {}
        }
    }

    /// Begins or repeats phase 1, if that is due.
    pub(crate) fn advance(&mut self) -> Need<P> {
        if self.peers.is_suspended {
            self.lead.end();
            self.lead.retry_at = None;
            return Need::Nothing;
        }
        let is_due = |at: Instant| at <= self.clock.now;
        match &mut self.lead.role {
            Role::Following if self.lead.elected_at.is_some() && !self.lead.is_stopped => {
                if !self.lead.is_held_back && self.lead.retry_at.is_none_or(is_due) {
                    self.prepare(Attempt::Ordinary);
                }
                Need::Nothing
            }
            Role::Preparing(preparing) if is_due(preparing.next_beat()) => {
                if let Some(peer) = preparing.promises(self.peers.me(), &self.lead.doubted).incomparable(self.replica) {
                    // The status makes that peer catch up, and its next promise shows the result.
                    let attempt = preparing.attempt();
                    self.peers.report(peer, self.replica, self.effects);
                    self.prepare(attempt);
                    return Need::Nothing;
                }
                preparing.ask(self.replica, self.peers, self.clock, self.effects);
                self.establish()
            }
            _ => Need::Nothing,
        }
    }

    /// Takes a ballot above every one seen, and asks all voters of every live configuration once that is on disk.
    pub(crate) fn prepare(&mut self, attempt: Attempt) {
        self.lead.retry_at = None;
        let me = self.peers.me();
        let now = self.clock.now;
        let acceptor = self.replica.acceptor();
        let seen = acceptor.promised().max(acceptor.seen()).max(self.peers.statuses().seen());
        let Some(mut ballot) = takeover::next_ballot(seen, attempt, me, self.replica, self.lead.wall_clock) else {
            return;
        };
        self.lead.doubted.clone_from(self.peers.doubts.all());
        if !self.lead.doubted.is_empty() {
            // Invariants 2 and 3: an absent leader may still hold a promise that its voter has forgotten.
            ballot.round = ballot.round.saturating_add(FORGOTTEN_ROUNDS);
        }
        let takes_over = attempt == Attempt::Takeover;
        debug!(?ballot, takes_over, "preparing");
        self.replica.promise(ballot, self.effects);
        let until = takes_over.then(|| now + TAKEOVER_TIMEOUT);
        self.lead.role = Role::Preparing(Preparing::new(ballot, until, now + self.clock.heartbeat));
        // Invariants 3 and 5: a leader that forgot its ballot in a crash could take it again for another log, and
        // promises for its first use would count for the second.
        self.effects.disk.after_writes(AfterSync::OwnPromise(ballot));
    }

    /// Asks the voters, now that the own promise is on disk.
    pub(crate) fn on_own_promise(&mut self, ballot: Ballot<P>) -> Need<P> {
        let Role::Preparing(preparing) = &mut self.lead.role else {
            return Need::Nothing;
        };
        if preparing.ballot() != ballot {
            return Need::Nothing;
        }
        preparing.take_own(self.peers.me(), self.replica);
        preparing.ask(self.replica, self.peers, self.clock, self.effects);
        self.establish()
    }

    /// Takes a promise, and establishes a log if that was the last one missing.
    pub(crate) fn on_promise(&mut self, from: P, theirs: Promise<P>) -> Need<P> {
        if let Some(leading) = self.lead.leading_mut().filter(|leading| leading.ballot() == theirs.ballot)
            && theirs.chain == self.replica.decided_history()
        {
            leading.sync_promiser(from, &theirs, self.peers, self.replica, self.clock, self.effects);
        }
        let Role::Preparing(preparing) = &mut self.lead.role else {
            return Need::Nothing;
        };
        let brings_config = theirs.entries.configs(theirs.from).next().is_some();
        if preparing.ballot() != theirs.ballot || !preparing.take(from, theirs, self.replica) {
            dropped("Promise", from, "it does not answer the current prepare");
            return Need::Nothing;
        }
        if brings_config {
            preparing.ask(self.replica, self.peers, self.clock, self.effects);
        } else {
            preparing.ask_more(from, self.replica, self.effects);
        }
        self.establish()
    }

    /// Establishes a log if there are enough promises for one.
    pub(crate) fn establish(&mut self) -> Need<P> {
        let Role::Preparing(preparing) = &mut self.lead.role else {
            return Need::Nothing;
        };
        self.peers.divergence.peers().for_each(|peer| preparing.disregard(peer));
        if preparing.is_broken_off(self.replica, self.peers) {
            // A late piece of that promise must not count as a whole one, so the next promises are for another ballot.
            let attempt = preparing.attempt();
            self.prepare(attempt);
            return Need::Nothing;
        }
        // Invariant 4: decided entries may be missing from the promised logs, and may change which quorums are needed.
        if let Some(source) = preparing.knows_more(self.replica, self.peers) {
            return Need::CatchUp(source);
        }
        if preparing.attempt() == Attempt::Takeover && takeover::must_catch_up(self.replica, self.peers) {
            preparing.postpone(self.clock.now);
            return Need::Nothing;
        }
        if preparing.may_choose(self.peers, self.clock.now)
            && let Some(choice) = choose_log(preparing.promises(self.peers.me(), &self.lead.doubted), self.replica)
            && let Role::Preparing(preparing) = std::mem::replace(&mut self.lead.role, Role::Following)
        {
            self.conclude(preparing, choice);
        }
        Need::Nothing
    }

    /// Ends phase 1: accepts the chosen log under the own ballot and leads it, or gives up.
    fn conclude(&mut self, preparing: Preparing<P>, choice: Choice<P>) {
        let ballot = preparing.ballot();
        let decided = self.replica.decided();
        let prior = match choice {
            Choice::Keep(prior) => {
                self.replica.accept(ballot, self.replica.len(), Entries::default(), self.effects);
                prior
            }
            Choice::Adopt { start, entries, prior } => {
                self.replica.accept(ballot, start, entries, self.effects);
                prior
            }
            Choice::Truncate => {
                self.replica.accept(ballot, decided, Entries::default(), self.effects);
                Prior::NONE
            }
            Choice::Retry => {
                debug!(?ballot, "superseded while preparing");
                self.lead.retry_at = Some(self.clock.now + self.clock.heartbeat / 4);
                return;
            }
            Choice::Alarm => {
                self.lead.is_stopped = true;
                return self.effects.emit(LogEvent::Alarm(Alarm::DecidedWouldChange { ballot, decided }));
            }
        };
        let attempt = preparing.attempt();
        let promises = preparing.into_promises();
        self.lead.found_fork =
            attempt == Attempt::Ordinary && self.peers.founders.is_some() && self.replica.has_undecided_fork();
        match attempt {
            Attempt::Ordinary => self.become_leader(ballot, prior, promises),
            Attempt::Takeover => {
                // Invariant 3: the fork rewrites the log in this same step, before anybody sees it under this ballot.
                takeover::begin(ballot, &promises, self.replica, self.peers, self.effects);
                // The undecided entries have moved behind the fork, so no follower can keep its copy of them.
                self.become_leader(ballot, Prior::NONE, promises);
            }
        }
    }

    /// Begins phase 2 by syncing those that have promised.
    fn become_leader(&mut self, ballot: Ballot<P>, prior: Prior<P>, promises: BTreeMap<P, Promise<P>>) {
        info!(?ballot, decided = self.replica.decided(), len = self.replica.len(), "leading the log");
        let me = self.peers.me();
        let mut leading = Leading::new(ballot, prior, self.replica, self.clock.now);
        for (peer, promise) in promises.into_iter().filter(|(peer, _)| *peer != me) {
            leading.sync_promiser(peer, &promise, self.peers, self.replica, self.clock, self.effects);
        }
        self.lead.role = Role::Leading(leading);
        self.lead.proposed = Some(self.replica.applied_to_all());
        self.effects.review(Review::Voters);
        self.effects.acknowledge_when_written(me, ballot, self.replica.len());
    }

    /// Appends the next entries to the log. Returns false, and changes nothing, if this peer does not lead or the log
    /// has no room. It does the same if the exactly-once table would not apply all of them next.
    pub(crate) fn propose(&mut self, piece: Piece<P>) -> bool {
        let index = self.replica.len() + 1;
        let must_wait = matches!(piece, Piece::Lines(_)) && self.lead.resumes_takeover(self.replica);
        if must_wait || !self.lead.has_room(self.replica) {
            return false;
        }
        let Some(table) = &mut self.lead.proposed else {
            return false;
        };
        let is_awaited = match &piece {
            Piece::Lines(lines) => table.awaits(lines),
            Piece::Other(entry) => !matches!(**entry, Entry::Skip { session, next } if table.next(session) >= next),
        };
        if !is_awaited {
            return false;
        }
        table.fold(&piece, index);
        self.append(piece)
    }

    /// Appends entries to the log if this peer leads, even if the log has no room. Returns true if it did.
    pub(crate) fn append(&mut self, piece: Piece<P>) -> bool {
        let Some(ballot) = self.lead.leading().map(Leading::ballot) else {
            return false;
        };
        // Invariant 3: an established leader changes its log only by appending.
        debug_assert!(self.replica.acceptor().is_synced(ballot));
        self.replica.append(Entries::from_iter([piece]), self.effects);
        self.effects.acknowledge_when_written(self.peers.me(), ballot, self.replica.len());
        true
    }

    /// Sends a follower the entries that its log lacks.
    pub(crate) fn on_ask(&mut self, from: P, ballot: Ballot<P>, theirs: Reported<P>) {
        if let Some(leading) = self.lead.leading_mut()
            && leading.ballot() == ballot
            && leading.targets(self.replica, self.peers).contains(&from)
        {
            let extent = Extent { len: self.replica.len(), window: self.peers.pacing.window(from) };
            leading.sync(from, theirs, extent, self.replica, self.clock, self.effects);
        } else {
            dropped("Ask", from, "this peer does not sync the sender under that ballot");
        }
    }

    /// Counts an acknowledgement.
    pub(crate) fn on_accepted(&mut self, from: P, ballot: Ballot<P>, len: u64) {
        if let Some(leading) = self.lead.leading_mut()
            && leading.ballot() == ballot
            && len <= self.replica.len()
        {
            leading.on_accepted(from, len, self.replica, self.clock.now, self.effects);
        } else {
            dropped("Accepted", from, "this peer does not lead that log");
        }
    }
}
