//! The methods of [`Group`] that show its state to tests and to the driver. Nothing here changes anything.
//!
//! When Ana asks who is here, who leads, or what was said yesterday, her member answers from its own state and asks
//! nobody. So each answer is what this member knows, and a member that is cut off may know less than the others.
//!
//! - The leader's roster can list a member that is away at the moment. Only those that are both listed and reachable
//!   count as partners.
//! - A chat message waits in the backlog until a quorum has confirmed it, which gives it its index in the log. Only the
//!   latest part of the log is in memory.
//! - A newcomer gets the latest messages when the leader welcomes it, and fetches the earlier ones afterwards. So for a
//!   while its log has a hole.
//! - Members that were apart can have logs of different histories. When they meet, one wins, and the other's chat
//!   messages are confirmed again in it.
//! - The votes on a proposal, which is put to all members, are log entries, and not Paxos votes.
//!
//! Three things say that a member leads, from the weakest to the strongest. Two members can both [believe
//! so](Group::believes_to_lead). A [fence](Group::fence) needs a quorum, and lets a database refuse an earlier leader.
//! A [lease](Group::lease) is the permission to work, and expires unless a quorum keeps renewing it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use election::{Epoch, Rank};
use history::{Ballot, History, Index, MessageId};
use overlay::{Address, Incarnation, PeerId, PeerInfo};

use super::Group;
use super::engine::Engine;
use super::timeline::{HistoryQuery, Hole, Lookup, Searchable, Selection};
use crate::condition::Condition;
use crate::error::HistoryError;
use crate::event::{self, Leader, Member};
use crate::filter::TextFilter;
use crate::lease::Lease;
use crate::name::Name;
use crate::proposals::Proposal;
use crate::register::Register;
use crate::reply::Page;
use crate::roster::{Roster, UserId};
use crate::text;

/// The slots of the backlog that chat messages leave free while they can wait. Without them, a long paste would keep
/// the backlog full, and every entry, proposal and vote would fail meanwhile.
const RESERVED_LINES: u64 = 64;

/// A member as the roster lists it, whether or not it is here.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Listed<'a> {
    /// Its rank in elections.
    pub rank: Rank<PeerId>,
    /// Its name.
    pub name: &'a Name,
    /// The address at which others dial it.
    pub address: &'a Address,
    /// The lifetime of its process that the leader has admitted. Its users belong to that one, and end with it.
    pub incarnation: Incarnation,
}

/// The sizes of what the group state machine keeps. Each has a bound.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Sizes {
    /// The unconfirmed messages that are kept, in bytes with overhead.
    pub line_bytes: usize,
    /// The sessions with known messages. A session identifies one author during one run of its program.
    pub sessions: usize,
    /// The entries that the log has accepted and does not know to be decided, in bytes with overhead.
    pub undecided_bytes: usize,
    /// The sessions in the deduplication table, which makes a message that is in the log twice count once.
    pub applied: usize,
    /// The private messages on their way.
    pub privates: usize,
    /// The shown private messages whose ids this peer remembers.
    pub shown: usize,
    /// The requests that wait for an answer.
    pub requests: usize,
    /// The requests that this peer serves or has answered as the leader.
    pub answers: usize,
    /// This peer's proposals and votes that are not confirmed.
    pub votes: usize,
    /// The outputs that the driver has not polled.
    pub outputs: usize,
}

impl Group {
    // This peer.

    /// Returns this peer, as it describes itself to others.
    pub fn me(&self) -> &PeerInfo {
        self.engine.members.me()
    }

    /// Returns this peer's name. It is not the one that it asked for if two groups met that both had that name.
    pub fn name(&self) -> &Name {
        self.engine.members.name()
    }

    /// Returns true if the group has admitted this peer, and it has not left.
    pub fn is_member(&self) -> bool {
        self.engine.membership.is_member()
    }

    /// Returns true if this member was asked to leave, and waits until the others can go on without it.
    pub fn is_leaving(&self) -> bool {
        self.engine.membership.is_leaving()
    }

    /// Returns true if this member has won the election, as far as it knows. During a partition, another may believe
    /// the same.
    pub fn believes_to_lead(&self) -> bool {
        self.engine.members.election().is_leader()
    }

    /// Returns this peer's rank in elections, once the group has admitted it. The highest priority ranks first, and
    /// among equals the member that joined first.
    pub fn rank(&self) -> Option<Rank<PeerId>> {
        self.engine.members.election().rank()
    }

    // The members.

    /// Returns the leader, as far as this peer knows.
    pub fn leader(&self) -> Option<&Leader> {
        self.engine.members.leader()
    }

    /// Returns the greatest epoch known. The epoch numbers the leaders' terms.
    pub fn epoch(&self) -> u64 {
        self.engine.members.election().epoch().map_or(0, |epoch| epoch.counter)
    }

    /// Returns the newest epoch that this peer has heard of, which its disk must keep for the next start.
    pub fn newest_epoch(&self) -> Option<Epoch<PeerId>> {
        self.engine.members.election().last_epoch()
    }

    /// Returns the members that are here, the oldest first.
    pub fn members(&self) -> Vec<Member> {
        self.engine.members.list(self.leader().map(|leader| leader.id))
    }

    /// Returns the version of this peer's roster: the epoch, and the number of that leader's changes.
    pub fn roster_version(&self) -> Option<(Epoch<PeerId>, u64)> {
        self.engine.members.version().map(|version| (version.epoch, version.version))
    }

    /// Returns the members in the roster, sorted by id.
    pub fn roster(&self) -> impl Iterator<Item = Listed<'_>> {
        let members = self.engine.members.roster().into_iter().flat_map(Roster::members);
        members.map(|(peer, home)| {
            let rank = Rank { priority: home.priority, seniority: home.own.seniority, peer };
            Listed { rank, name: &home.own.name, address: &home.address, incarnation: home.incarnation }
        })
    }

    /// Returns the users of gateways in the roster, sorted by id: the id and name of each, and the member that it chats
    /// through.
    pub fn roster_users(&self) -> impl Iterator<Item = (PeerId, &Name, PeerId)> {
        let users = self.engine.members.roster().into_iter().flat_map(Roster::everybody);
        users.filter(|(id, _)| !id.is_member()).map(|(id, user)| (id.user, &user.name, id.home))
    }

    /// Returns the group's record of removed peers and of the last holder of each name, as far as this peer knows.
    pub fn register(&self) -> &Register {
        self.engine.members.known_register()
    }

    /// Returns the peers that this one can reach, members or not, sorted by id.
    pub fn reachable(&self) -> impl Iterator<Item = PeerId> {
        self.engine.members.peers().reachable()
    }

    /// Returns the partners, which are the members that this peer can reach, sorted by id.
    pub fn partners(&self) -> Vec<PeerId> {
        self.engine.members.partners().iter().copied().collect()
    }

    /// Returns the name of a user of this peer: its own, or one of its gateway, once the group has admitted it. Nobody
    /// has a name while this peer is no member.
    pub fn user_name(&self, user: PeerId) -> Option<&Name> {
        // Sending a message needs a name. Without this check, a member that has just left would accept one that nobody
        // gets.
        if !self.is_member() {
            return None;
        }
        self.engine.members.name_of(UserId { home: self.me().id, user })
    }

    /// Returns the users of this peer's gateway by id, those that wait for admission included.
    pub fn own_users(&self) -> impl Iterator<Item = PeerId> {
        self.engine.members.presence().hosted().iter().copied()
    }

    /// Returns the last known name of a peer, or else a stand-in made from its id.
    pub fn name_of(&self, peer: PeerId) -> Name {
        if peer == self.me().id { self.name().clone() } else { self.engine.members.peers().name_of(peer) }
    }

    /// Returns the names of the members and voters, for a disk to keep.
    pub fn names(&self) -> Vec<(PeerId, Name)> {
        let peers = self.history().log().voters().into_iter().chain(self.roster().map(|member| member.rank.peer));
        peers.filter_map(|peer| Some((peer, self.engine.members.peers().known_name(peer)?))).collect()
    }

    // The history.

    /// Returns true while the disk may have messages from a history that lost a merge, which the group can still
    /// confirm.
    pub fn is_salvaging(&self) -> bool {
        self.engine.layers.recovery.is_salvaging()
    }

    /// Returns the last index up to which this member, since its start, has got a snapshot instead of the entries.
    pub fn missed_through(&self) -> Option<Index> {
        self.engine.cx.timeline.missed_through()
    }

    /// Returns this member's history: the unconfirmed messages, and the log of the confirmed ones.
    pub fn history(&self) -> &History<PeerId> {
        self.engine.cx.timeline.history()
    }

    /// Returns the number of confirmed entries in the history, as far as this peer knows.
    pub fn confirmed(&self) -> u64 {
        self.history().log().decided()
    }

    /// Returns true if a message or an entry is confirmed, even if this peer got a snapshot instead of it.
    pub fn has_confirmed(&self, id: MessageId) -> bool {
        // An entry also stops waiting if it was withheld when two histories met, but then it has had no effect. That is
        // done to a program's write, so that it cannot land on top of newer ones. Only a withheld entry has a `fate`.
        self.backlog().has_settled(id) && self.history().withholding().fate(id).is_none()
    }

    /// Returns true if this peer has a message, or knows that it is confirmed.
    pub fn holds(&self, id: MessageId) -> bool {
        self.has_confirmed(id) || self.history().pool().record(id).is_some()
    }

    /// Returns the number of messages that wait here for confirmation.
    pub fn unconfirmed(&self) -> usize {
        self.history().pool().len()
    }

    /// Returns true if the backlog of unconfirmed messages has room for another text. The last slots are for entries,
    /// proposals and votes, whose callers don't wait for room.
    pub fn has_room(&self) -> bool {
        // With a quorum, a small window paces the sender. Without one nothing is confirmed, so chat gets far more room.
        let (lines, bytes) = if self.has_quorum() { self.history().window() } else { self.history().room() };
        lines > RESERVED_LINES && bytes > text::MAX_TEXT_BYTES
    }

    /// Returns the number of messages that this peer has ignored, because it already had them.
    pub fn duplicates(&self) -> u64 {
        self.history().pool().counts().duplicates
    }

    /// Returns the number of members that vote on confirmations.
    pub fn voters(&self) -> usize {
        self.history().log().voters().len()
    }

    /// Returns true if enough voters are there to confirm messages.
    pub fn has_quorum(&self) -> bool {
        self.engine.cx.timeline.has_quorum()
    }

    /// Returns this leader's ballot, which is the fencing token for its actions. It is `None` if this peer does not
    /// lead, or has no quorum.
    pub fn fence(&self) -> Option<Ballot<PeerId>> {
        let Engine { cx, members, .. } = &*self.engine;
        if !self.leader()?.me {
            return None;
        }
        // A reachable peer that is about to join may have seen a greater ballot, so the log gives it time to say so.
        cx.timeline.fence(members.meets_strangers())
    }

    /// Returns the lease, if this member holds it at the moment `now`.
    pub fn lease(&self, now: Instant) -> Option<Lease> {
        self.engine.layers.leasing.lease(self.history().log(), now)
    }

    /// Returns the lease under which this member may issue the guards that the application holds while it works, and
    /// the time from which [`lease`](Self::lease) has it too. That is up to 50 ms away if the last leader has dropped
    /// all its guards.
    pub fn lease_for_guards(&self, now: Instant) -> Option<(Lease, Instant)> {
        let leasing = &self.engine.layers.leasing;
        leasing.lease_for_guards(self.history().log(), now).zip(leasing.margin_ends())
    }

    /// Returns what this peer and the reachable ones report of their own addresses and network problems.
    pub fn conditions(&self) -> &BTreeMap<PeerId, Condition> {
        &self.engine.layers.survey.conditions
    }

    /// Returns the voters that this peer cannot reach, or that have gone over to another history.
    pub fn missing_voters(&self) -> Vec<Name> {
        let missing = self.engine.cx.timeline.missing_voters().into_iter();
        let mut names: Vec<_> = missing.map(|voter| self.engine.members.peers().name_of(voter)).collect();
        // The log orders voters by their ids, which are random.
        names.sort();
        names
    }

    /// Returns true if the log still lacks messages that the leader's welcome brought.
    pub fn is_catching_up(&self) -> bool {
        self.lookup().is_catching_up()
    }

    /// Returns the confirmed indexes that this member is known to lack, and is yet to fetch.
    pub fn hole(&self, now: Instant) -> Option<Hole> {
        if self.is_catching_up() {
            return self.lookup().hole();
        }
        let log = self.history().log();
        // A member that has fallen behind its leader lacks everything after its own last confirmed index.
        let has_backlog = self.engine.layers.lag.has_backlog(log, now);
        if has_backlog { Some(Hole { start: log.decided() + 1, end: None }) } else { None }
    }

    /// Returns true if the history has a hole before the messages of the welcome, and a member in reach can fill it.
    pub fn is_filling_hole(&self) -> bool {
        let lookup = self.lookup();
        if lookup.hole().is_none() {
            return false;
        }
        // What a peer has reported of its log may be old. But a leader with a quorum has all that was confirmed.
        self.has_quorum() || self.engine.members.partners().iter().any(|peer| lookup.may_teach(*peer))
    }

    /// Looks up messages in memory, where a member without a disk has the last 100,000 entries by default.
    ///
    /// # Errors
    ///
    /// The search text has no word.
    pub fn lines(&self, query: &HistoryQuery) -> Result<Page, HistoryError> {
        self.lookup().lines(query)
    }

    /// Returns the first index in memory, and the part of a page from there on. A member with a disk has only the last
    /// messages in memory. For a search, use [`searchable`](Self::searchable).
    pub fn lines_in_memory(&self, query: &HistoryQuery) -> (u64, Page) {
        self.lookup().lines_in_memory(query)
    }

    /// Returns the first index in memory, and the last messages in memory before an index, at most `most` of them.
    pub fn lines_before(&self, before: Index, most: usize) -> (u64, Page) {
        (self.history().log().first_in_memory(), self.lookup().lines_before(before, most))
    }

    /// Returns a message, confirmed or not, if memory has it.
    pub fn find(&self, id: MessageId) -> Option<crate::reply::Line> {
        self.lookup().find(id, usize::MAX).map(|(line, _)| line)
    }

    /// Like [`find`](Self::find), but looks at only the last `batches` of confirmed messages. Also returns true if a
    /// user wrote the message.
    pub fn find_recent(&self, id: MessageId, batches: usize) -> Option<(crate::reply::Line, bool)> {
        self.lookup().find(id, batches)
    }

    /// Like [`find_recent`](Self::find_recent), for many messages at about the cost of one.
    pub fn find_all_recent(
        &self,
        ids: &BTreeSet<MessageId>,
        batches: usize,
    ) -> BTreeMap<MessageId, crate::reply::Line> {
        self.lookup().find_all(ids, batches)
    }

    /// Returns programs' own entries from an index on, at most `most` of them.
    ///
    /// # Errors
    ///
    /// The index is no longer in memory. The error is the first index that is.
    pub fn entries(&self, from: Index, most: usize) -> Result<Vec<event::Entry>, u64> {
        self.lookup().entries(from, most)
    }

    /// Returns the first index in memory, and programs' own entries from there on. A member with a disk reads the
    /// earlier ones from that.
    pub fn entries_in_memory(&self, from: Index, most: usize) -> (u64, Vec<event::Entry>) {
        self.lookup().entries_in_memory(from, most)
    }

    /// Returns a copy of the history in memory. A search takes a while, so it runs elsewhere.
    pub fn searchable(&self) -> Searchable {
        self.lookup().searchable()
    }

    /// Like [`searchable`](Self::searchable), but for pages of the messages that a filter picks.
    pub fn select(&self, filter: TextFilter) -> Selection {
        self.lookup().select(filter)
    }

    /// Returns the last leaders, the present one at the end. All members have the same record.
    pub fn leaders(&self) -> Vec<Leader> {
        self.engine.voting.leaders().view(self.me().id, self.leader())
    }

    /// Returns the leader with the reason that all members know, once the log has it.
    pub fn recorded_leader(&self) -> Option<Leader> {
        let leader = self.leader()?;
        let reason = self.engine.voting.leaders().reason(leader).unwrap_or(&leader.reason).to_owned();
        Some(Leader { reason, ..leader.clone() })
    }

    /// Returns the open proposals and the last decided ones, by their numbers.
    pub fn proposals(&self) -> Vec<Proposal> {
        self.engine.voting.proposals()
    }

    pub(super) fn lookup(&self) -> Lookup<'_> {
        self.engine.cx.timeline.lookup()
    }

    // The use of memory.

    /// Returns the sizes of what this member keeps in memory.
    pub fn sizes(&self) -> Sizes {
        let Engine { cx, requests, replies, direct, voting, .. } = &*self.engine;
        let pool = self.history().pool();
        let log = self.history().log();
        Sizes {
            line_bytes: pool.weight(),
            sessions: pool.sessions(),
            undecided_bytes: log.undecided_bytes(),
            applied: log.applied().len(),
            privates: direct.sent_len(),
            shown: direct.received_len(),
            requests: requests.len(),
            answers: replies.len(),
            votes: voting.len(),
            outputs: cx.outbox.len(),
        }
    }
}
