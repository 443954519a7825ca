//! Takes an elected peer through Paxos: it prepares a ballot, establishes a log under it, and then appends entries.
//!
//! Suppose that b is elected after the leader a has died. Ana's last message may be decided, although b has never seen
//! it. So b must not simply append to its own log:
//!
//! 1. [`Proposer::prepare`] takes a ballot above those of all earlier leaders, and writes it to disk.
//! 2. [`Proposer::on_own_promise`] then asks the voters to promise that they will accept nothing under a lower ballot.
//! 3. [`Proposer::on_promise`] collects the answers, which bring the entries that b lacks.
//! 4. [`Proposer::establish`] waits for a quorum, accepts the greatest promised log under the new ballot, and syncs the
//!    voters, which replace their logs by it. Any two quorums share a voter, so that log has Ana's message.
//! 5. [`Proposer::propose`] appends new entries, and [`Proposer::on_accepted`] decides those that a quorum has stored.
//!
//! Steps 1 to 4 are phase 1 of Paxos, and step 5 is phase 2. If b hears of a greater ballot at any point, it gives up
//! its own.
//!
//! If a person has declared the missing voters dead, the leader takes over: it needs no quorum, and appends a
//! [fork](crate::Fork) that begins a new history with other voters. Comments cite the [invariants of the
//! log](crate::log#invariants) by number.

use std::collections::BTreeMap;

use tracing::{debug, info};

use crate::Ballot;
use crate::log::clock::Clock;
use crate::log::effects::{AfterSync, Effects, Review};
use crate::log::entries::Entries;
use crate::log::entry::{Entry, Peer};
use crate::log::limits::FORGOTTEN_ROUNDS;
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
    /// Gives up this peer's ballot if it knows of a greater one. While it stays elected, it then prepares a new one.
    pub(crate) fn outbid(&mut self) {
        let Some(own) = self.lead.ballot() else { return };
        let acceptor = self.replica.acceptor();
        if acceptor.promised() != Some(own) {
            // Appending to its own log would break the promise that this peer has since made to another leader.
            self.lead.end();
        } else if acceptor.seen() > Some(own) {
            // Paxos would allow it to go on for as long as a quorum follows. But the ballot is also a fencing token for
            // the outside world, and so must not be below any that a member has seen.
            self.lead.end();
            self.retry_soon();
        }
    }

    /// Puts off the next ballot for a moment, after a greater one has superseded this peer's.
    fn retry_soon(&mut self) {
        self.lead.retry_at = Some(self.clock.now + self.clock.heartbeat / 4);
    }

    /// Gives up a ballot that has not been superseded, but no longer serves.
    ///
    /// A voter in doubt takes part only in a ballot that was taken in the knowledge of its doubt (invariant 8). So it
    /// can recover only if the leader takes a new one.
    pub(crate) fn review_ballot(&mut self) {
        match &self.lead.role {
            Role::Following => {}
            Role::Preparing(preparing) => {
                if self.lead.doubted != *self.peers.doubts.all() {
                    self.prepare(preparing.attempt());
                }
            }
            Role::Leading(leading) => {
                // A takeover's ballot may be below the fencing tokens that were issued before a restore. Once the fork
                // is decided, it makes way for a ballot that is stamped with the time.
                let has_taken_over = self.lead.is_provisional(self.replica)
                    && self.replica.decided_history() == self.replica.accepted_history();
                if has_taken_over || self.has_new_doubt(leading) {
                    self.lead.end();
                }
            }
        }
    }

    /// Returns true if this leader or one of its followers has come into doubt since the ballot was taken.
    fn has_new_doubt(&self, leading: &Leading<P>) -> bool {
        // The doubt of any other member can wait until it is to vote, since a new ballot interrupts the leader's work.
        let is_needed = |peer: &P| *peer == self.peers.me() || leading.targets(self.replica, self.peers).contains(peer);
        let doubted = self.peers.doubts.all();
        doubted.iter().any(|(peer, doubt)| self.lead.doubted.get(peer) != Some(doubt) && is_needed(peer))
    }

    /// Begins phase 1, or repeats its requests, if that is due. The log calls this after every input.
    pub(crate) fn advance(&mut self) -> Need<P> {
        // While a voter refuses this peer as one that was removed from the group, it leads nothing, not even a
        // takeover.
        if self.peers.is_suspended {
            self.lead.end();
            self.lead.retry_at = None;
            return Need::Nothing;
        }
        let now = self.clock.now;
        match &mut self.lead.role {
            Role::Following => {
                if self.lead.wants_to_lead() && self.lead.retry_at.is_none_or(|at| at <= now) {
                    self.prepare(Attempt::Ordinary);
                }
                Need::Nothing
            }
            Role::Preparing(preparing) if preparing.next_beat() <= now => {
                let promises = preparing.promises(self.peers.me(), &self.lead.doubted);
                if let Some(peer) = promises.incomparable(self.replica) {
                    // The greatest log begins before the entries in memory, so this peer cannot tell whether it is
                    // stale. A report of how much this peer has decided makes the promiser catch up and compare them,
                    // and its next promise shows the result.
                    let attempt = preparing.attempt();
                    self.peers.report(peer, self.replica, self.effects);
                    self.prepare(attempt);
                    return Need::Nothing;
                }
                preparing.ask(self.replica, self.peers, self.clock, self.effects);
                self.establish()
            }
            Role::Preparing(_) | Role::Leading(_) => Need::Nothing,
        }
    }

    /// Begins phase 1 with a ballot above every one that this peer has heard of. Does nothing if its log is empty.
    pub(crate) fn prepare(&mut self, attempt: Attempt) {
        self.lead.retry_at = None;
        let me = self.peers.me();
        let acceptor = self.replica.acceptor();
        let seen = acceptor.promised().max(acceptor.seen()).max(self.peers.statuses().seen());
        let Some(mut ballot) = takeover::next_ballot(seen, attempt, me, self.replica, self.lead.wall_clock) else {
            return;
        };
        self.lead.doubted.clone_from(self.peers.doubts.all());
        if !self.lead.doubted.is_empty() {
            // Invariants 2 and 3: a voter in doubt may have forgotten a promise that an absent leader still counts on.
            // Nobody here knows that ballot, so this one skips far enough to be above it.
            ballot.round = ballot.round.saturating_add(FORGOTTEN_ROUNDS);
        }
        let takes_over = attempt == Attempt::Takeover;
        debug!(?ballot, takes_over, "preparing");
        self.replica.promise(ballot, self.effects);
        self.lead.role = Role::Preparing(Preparing::new(ballot, attempt, self.clock));
        // Invariants 3 and 5: the voters are asked only once the ballot is on disk. A leader that forgot it in a crash
        // could take it again for another log, and promises for its first use would count for the second.
        self.effects.disk.after_writes(AfterSync::OwnPromise(ballot));
    }

    /// Asks the voters for their promises, once this peer's own is on disk.
    pub(crate) fn on_own_promise(&mut self, ballot: Ballot<P>) -> Need<P> {
        // This peer may have given up the ballot while the disk was writing it.
        let Role::Preparing(preparing) = &mut self.lead.role else {
            return Need::Nothing;
        };
        if preparing.ballot() != ballot {
            return Need::Nothing;
        }
        preparing.take_own(self.peers.me(), self.replica);
        preparing.ask(self.replica, self.peers, self.clock, self.effects);
        // This peer may be a quorum by itself.
        self.establish()
    }

    /// Takes a promise, and establishes a log if that was the last one missing.
    pub(crate) fn on_promise(&mut self, from: P, theirs: Promise<P>) -> Need<P> {
        // Phase 1 ends with the first quorum, so the other promises come late. Their senders need a sync all the same,
        // if their decided entries are of this leader's history.
        if let Some(leading) = self.lead.leading_mut()
            && leading.ballot() == theirs.ballot
            && theirs.decided_history == self.replica.decided_history()
        {
            leading.sync_promiser(from, &theirs, self.peers, self.replica, self.clock, self.effects);
        }
        let Role::Preparing(preparing) = &mut self.lead.role else {
            return Need::Nothing;
        };
        // A `config` is an entry that names the voters from there on.
        let names_voters = theirs.entries.configs(theirs.from).next().is_some();
        let is_taken = preparing.ballot() == theirs.ballot && preparing.take(from, theirs, self.replica);
        if !is_taken {
            dropped("Promise", from, "it does not answer the current prepare");
            return Need::Nothing;
        }
        if names_voters {
            // The promised log needs a quorum of those voters too, and they may not have been asked yet.
            preparing.ask(self.replica, self.peers, self.clock, self.effects);
        } else {
            preparing.ask_more(from, self.replica, self.effects);
        }
        self.establish()
    }

    /// Ends phase 1 if there are enough promises to choose a log.
    pub(crate) fn establish(&mut self) -> Need<P> {
        let Role::Preparing(preparing) = &mut self.lead.role else {
            return Need::Nothing;
        };
        // Adopting the log of a peer that has decided other entries would spread the damage.
        for peer in self.peers.divergence.peers() {
            preparing.disregard(peer);
        }
        if preparing.is_broken_off(self.replica, self.peers) {
            // The rest of a promise will not come. If this peer merely forgot its beginning, a late piece could pass
            // for a whole promise, so it starts again with another ballot.
            let attempt = preparing.attempt();
            self.prepare(attempt);
            return Need::Nothing;
        }
        // Invariant 4: decided entries may be missing from the promised logs, and may change which quorums are needed.
        if let Some(source) = preparing.knows_more(self.replica, self.peers) {
            return Need::CatchUp(source);
        }
        // A takeover forks after what its leader knows to be decided. After a restore, an empty host that did not wait
        // would fork halfway through the backup, and lose the rest.
        if preparing.attempt() == Attempt::Takeover && takeover::must_catch_up(self.replica, self.peers) {
            preparing.postpone(self.clock.now);
            return Need::Nothing;
        }
        // Without fixed voters, an old copy of a disk may name this peer as the only voter. Its own promise would then
        // be a quorum, although the others have long gone on.
        let may_be_outdated = self.peers.founders.is_none() && self.lead.doubted.contains_key(&self.peers.me());
        if may_be_outdated
            && (!self.peers.has_heard_everybody(self.clock.now) || takeover::must_catch_up(self.replica, self.peers))
        {
            return Need::Nothing;
        }
        if !preparing.may_choose(self.peers, self.clock.now) {
            return Need::Nothing;
        }
        let promises = preparing.promises(self.peers.me(), &self.lead.doubted);
        if let Some(choice) = choose_log(promises, self.replica) {
            self.conclude(choice);
        }
        Need::Nothing
    }

    /// Ends phase 1. Accepts the chosen log under this peer's ballot and leads it, or else goes back to following.
    fn conclude(&mut self, choice: Choice<P>) {
        let former_role = std::mem::replace(&mut self.lead.role, Role::Following);
        let Role::Preparing(preparing) = former_role else { return };
        let ballot = preparing.ballot();
        let decided = self.replica.decided();
        let prior = match choice {
            // Even an unchanged log is accepted anew. Votes count only under one ballot, and the next leader ranks the
            // logs by theirs.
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
                return self.retry_soon();
            }
            Choice::Alarm => {
                self.lead.is_stopped = true;
                return self.effects.emit(LogEvent::Alarm(Alarm::DecidedWouldChange { ballot, decided }));
            }
        };
        let attempt = preparing.attempt();
        let promises = preparing.into_promises();
        // An ordinary leader that finds a fork in its log completes the takeover of an earlier ballot. Only a group
        // with a fixed number of voters, which is one that has `founders`, holds messages back meanwhile: see
        // `propose`.
        let has_fixed_voters = self.peers.founders.is_some();
        self.lead.found_fork = attempt == Attempt::Ordinary && has_fixed_voters && self.replica.has_undecided_fork();
        match attempt {
            Attempt::Ordinary => self.become_leader(ballot, prior, promises),
            Attempt::Takeover => {
                // Invariant 3: one ballot must not have two different logs. So the fork rewrites the log in this same
                // step, before anybody sees it under this ballot.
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
        // The undecided entries that this leader has inherited count as proposed, so it goes on after their messages.
        self.lead.proposed = Some(self.replica.applied_to_all());
        self.effects.review(Review::Voters);
        // Invariant 5: like any other vote, the leader's own counts only once the entries are on its disk.
        self.effects.acknowledge_when_written(me, ballot, self.replica.len());
    }

    /// Appends a few entries to the log, and returns true if it did.
    ///
    /// It changes nothing if this peer does not lead, if the log has no room, or if the entries are not the next ones
    /// of their author.
    pub(crate) fn propose(&mut self, piece: Piece<P>) -> bool {
        // `Records` are messages, which include an application's writes. They wait while this leader completes an
        // earlier takeover. Its fork may be decided elsewhere with new writes after it, which a pending old one would
        // overwrite.
        let must_wait = matches!(piece, Piece::Records(_)) && self.lead.resumes_takeover(self.replica);
        if must_wait || !self.lead.has_room(self.replica) {
            return false;
        }
        // The deduplication table has the number of the next message in each author's session. Only that message may
        // come next, so that none is proposed twice or out of order.
        let Some(table) = &mut self.lead.proposed else {
            return false;
        };
        let is_awaited = match &piece {
            Piece::Records(records) => table.awaits(records),
            Piece::Other(entry) => match **entry {
                // A skip gives up on the messages below `next`, which is pointless if none of them is outstanding.
                Entry::Skip { session, next } => table.next(session) < next,
                _ => true,
            },
        };
        if !is_awaited {
            return false;
        }
        table.fold(&piece, self.replica.len() + 1);
        self.append(piece)
    }

    /// Appends entries to the log if this peer leads, and returns true if it did. It ignores whether the log has room,
    /// since a change of the voters may be what lets a full log decide again.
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

    /// Answers a follower's request for a sync.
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

    /// Counts a peer's acknowledgement that it has stored the first `len` entries of the log of `ballot`.
    pub(crate) fn on_accepted(&mut self, from: P, ballot: Ballot<P>, len: u64) {
        // The log of another ballot may have other entries. A length beyond this log would count for entries that are
        // proposed later, and which the sender does not have.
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
