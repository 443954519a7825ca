//! [`Group`], the state machine of one member: the inputs of its driver, and the commands of its application.
//!
//! The driver owns the sockets, the disk and the clock. It passes in one input at a time, and carries out the outputs.
//! When Ana writes a message, her driver calls [`Group::say`], and then gets an [`Output::Send`] from
//! [`Group::poll_output`]. Ben's driver passes those bytes to [`Group::handle_frames`], and gets an [`Output::News`]
//! that shows him the message.
//!
//! The methods in this file only hand their input to the right parts of the [`Engine`], which is the place to read
//! next. The [crate's documentation](crate#terms) explains the terms that all parts share.
//!
//! # The parts of a member
//!
//! | module | what it does |
//! | --- | --- |
//! | `engine` | holds the parts, dispatches messages from peers, and routes events between the parts |
//! | `tracked` | knows what the engine has done since it last changed, so that no poll repeats it |
//! | `context`, `outbox` | what every part is lent: the time, the history and the queue of outputs |
//! | `timeline` | drives the history, and turns it into messages and confirmations for the application |
//! | `members`, `peers` | know the roster, who is reachable and under which name, and run the election |
//! | `membership` | joins, founds and leaves a group, and keeps the members' rosters equal |
//! | `admission` | decides, at the leader, about newcomers, names and removals |
//! | `requests`, `users` | send requests to the leader and serve them; keep a gateway's users in the roster |
//! | `direct` | delivers private messages |
//! | `voting` | follows the log for proposals, votes, and the other state that derives from it |
//! | `layers` | run the lease, handovers, the pre-vote, safe reads, health checks and the recovery of messages |
//! | `gate` | with fixed voters, hides the peers of other groups and those whose version is too old |
//! | `upgrade`, `resize` | with fixed voters, raise the level of the group's rules; change the number of voters |
//! | `witness` | notices that this member's disk was replaced by an old copy |
//! | `takeover` | goes on without voters that a person has declared dead |
//! | `rhythm`, `forgers` | move gossip onto the leader's heartbeats; warn of peers that speak in the name of another |
//!
//! # More methods of `Group`
//!
//! | module | its methods |
//! | --- | --- |
//! | `inspect`, `backlog` | show the members, the leader and the history; show the unconfirmed messages |
//! | `features`, `peer_view`, `voter_view` | show the peers' versions and roles, and which voters are missing |
//! | `services` | found a group with fixed voters, upgrade and resize it, and serve its lease and replicated state |
//! | `runs` | claim and record jobs that must run at most once |
//! | `steering`, `health` | let a higher layer move the lead, and judge whether members are fit for it |
//! | `integrity` | report damaged, outdated and diverged copies of the log |
//!
//! The types that a driver deals with are in `settings`, `retention`, `now`, `output` and `outgoing`. The module
//! `tests` runs whole groups on a simulated network.

mod admission;
mod backlog;
mod context;
mod direct;
mod engine;
mod erasure;
mod features;
mod forgers;
mod gate;
mod health;
mod inspect;
mod integrity;
mod layers;
mod members;
mod membership;
mod now;
mod outbox;
mod outgoing;
mod output;
mod peer_view;
mod peers;
mod requests;
mod resize;
mod retention;
mod rhythm;
mod runs;
mod services;
mod settings;
mod steering;
mod takeover;
#[cfg(test)]
mod tests;
mod timeline;
mod tracked;
mod upgrade;
mod users;
mod voter_view;
mod voting;
mod witness;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use bytes::Bytes;
use history::{DisplacedRead, Entries, History, LogRecord, MessageId, Read};
use overlay::{Address, DialError, PeerId, PeerInfo, Unreachable};

use self::engine::Engine;
pub use self::inspect::{Listed, Sizes};
pub use self::integrity::Defects;
pub use self::layers::Recovered;
pub use self::now::Now;
pub use self::outgoing::Outgoing;
pub use self::output::{Direct, Output, Task};
use self::peers::Path;
use self::requests::Asked;
pub use self::requests::Done;
pub use self::retention::Memory;
pub use self::settings::{Restored, Settings};
pub use self::timeline::{Direction, HistoryQuery, Hole, Searchable, Selection};
use self::tracked::Tracked;
use crate::body::{Body, Line};
use crate::condition::Condition;
use crate::draft::Draft;
use crate::envelope::Envelope;
use crate::error::{BacklogFull, Ended, MsgError, RemoveError, SayError, TakeoverError};
use crate::event::Private;
use crate::layer::{self, LayerInput};
use crate::message::Request;
use crate::name::Name;

/// The state machine of one member: its inputs, its outputs, and the commands of the application.
#[derive(Clone, Debug)]
pub struct Group {
    engine: Tracked,
}

impl Group {
    /// Creates the state machine of a peer that wants to be a member. Without an address to join through, it founds a
    /// group.
    pub fn new(settings: Settings, now: Now) -> Self {
        Self { engine: Tracked::new(Engine::new(settings, None, now)) }
    }

    /// Sets the current time, and returns the engine.
    fn at(&mut self, now: Now) -> &mut Engine {
        self.engine.cx.now = now;
        &mut self.engine
    }

    /// Applies an input, and propagates its effects to all parts.
    fn step(&mut self, now: Now, input: impl FnOnce(&mut Engine)) {
        input(self.at(now));
        self.engine.settle();
    }

    /// Applies an input to the history, and propagates its effects to all parts.
    fn step_history(&mut self, now: Now, input: impl FnOnce(&mut History<PeerId>)) {
        self.step(now, |engine| input(engine.cx.timeline.history_mut()));
    }

    /// Sends a request to the leader, and to each later one until it is answered or times out.
    fn ask(&mut self, id: u64, request: Request, now: Now) {
        let engine = self.at(now);
        engine.requests.ask(id, request, &mut engine.cx);
        engine.send_to_leader();
    }

    // Inputs of the driver.

    /// Handles frames from a reachable peer.
    pub fn handle_frames(&mut self, from: PeerId, frames: Vec<Bytes>, now: Now) {
        self.step(now, |engine| engine.handle_frames(from, frames));
    }

    /// Notes that a peer is reachable. `direct` is true if the two have a link of their own.
    pub fn handle_reachable(&mut self, peer: PeerInfo, direct: bool, now: Now) {
        let path = if direct { Path::Direct } else { Path::Relayed };
        self.step(now, |engine| {
            // With fixed voters, the other parts must not see a peer before it has shown that it is of the same group.
            if engine.gate.accepts(peer.id) {
                engine.add_peer(peer, path);
            } else {
                engine.gate.block(peer, path, &mut engine.cx);
            }
        });
    }

    /// Notes that a reachable peer is reached another way. `direct` is true if the two have gained a link of their own,
    /// and false if messages take a route through other peers. Messages on a link that ended may be lost.
    pub fn handle_path(&mut self, peer: PeerId, direct: bool, now: Now) {
        let path = if direct { Path::Direct } else { Path::Relayed };
        let Engine { gate, layers, members, requests, direct: private, membership, cx, .. } = self.at(now);
        if gate.is_blocked(peer) {
            gate.handle_path(peer, path);
            return;
        }
        layers.greet(peer, members, cx);
        members.handle_path(peer, path, cx);
        if path == Path::Relayed {
            // Whatever was on the link that ended may be lost, so the parts that wait for this peer send theirs again.
            requests.handle_lost(peer);
            private.handle_path(peer, members, cx);
            membership.send_version(peer, members, cx);
        }
        self.engine.settle();
    }

    /// Notes that a peer is unreachable, or that more is known of the reason.
    pub fn handle_unreachable(&mut self, peer: PeerId, why: Unreachable, now: Now) {
        // The other parts have never heard of a peer that the gate has blocked.
        let was_blocked = self.at(now).gate.handle_unreachable(peer);
        if !was_blocked {
            self.engine.remove_peer(peer, why);
        }
        self.engine.settle();
    }

    /// Notes that another peer refuses this one, because the group has removed it. `by` is the id that the other peer
    /// has proved, if any, and `ban` the number of the decision, if it has given that.
    ///
    /// One refusal may be a mistake, since the other peer may have missed a readmission. So [`Output::Expelled`]
    /// follows only if no member is reachable, or if at least as many have been refusing this one for a while as are
    /// reachable. It never follows from a ban that this peer knows to be undone.
    pub fn handle_barred(&mut self, by: Option<PeerId>, ban: Option<u64>, now: Now) {
        let Engine { gate, members, membership, cx, .. } = self.at(now);
        // A group that was restored from this group's backup, for example as a drill, knows this member's id. But it
        // has another initial configuration, and its removals count only there.
        if by.is_some_and(|by| gate.foreigners.initial_config_of(by).is_some()) {
            return;
        }
        // Only the refusals of members are counted. One that refuses this peer is unreachable, and so soon drops off
        // the roster here. It still counts if it is a voter, or if it has begun to refuse before.
        let voters = cx.timeline.history().log().voters();
        let refuser = by.filter(|by| members.is_listed(*by) || voters.contains(by) || members.is_refused_by(*by));
        let is_outdated = match ban {
            Some(ban) => members.is_readmitted_after(ban),
            // A peer of 0.1.6 does not say which ban it means. A non-member may not know that the group has readmitted
            // this peer, but a member may have removed it again.
            None => refuser.is_none() && members.known_register().readmission_of(members.me().id).is_some(),
        };
        // Even an outdated refusal suspends a fixed voter's work, since it could hide a takeover from this peer.
        if let Some(refuser) = refuser {
            members.note_refusal(refuser, now.instant);
        }
        if !is_outdated && membership.is_member() && members.is_shut_out() {
            membership.end(Output::Expelled, members, cx);
        } else if membership.is_member() && gate.initial_config().is_some() {
            // The wait for more refusals is long enough to run a job twice. So with fixed voters, the first refusal by
            // a voter already suspends this member's work, which happens as the engine settles (decision 18).
            self.engine.settle();
        }
    }

    /// Notes that an address to join through failed.
    pub fn handle_seed_failed(&mut self, address: Address, mut error: DialError, now: Now) {
        // A member that has missed this peer's readmission will hear of it from the others. Until then it is only out of
        // reach, which is no reason to give up.
        if let DialError::Barred { ban: Some(ban) } = error
            && self.engine.members.is_readmitted_after(ban)
        {
            error = DialError::Connect("it has not heard that this member was let back in".into());
        }
        // A fixed voter that has just started waits a moment before it leads, in case another voter has removed it. If
        // nothing listens at that voter's address, there is no need to wait for it.
        let suspension = &mut self.engine.layers.suspension;
        let is_answer = error == DialError::NobodyThere && suspension.handle_nobody_at(&address, now.instant);
        let error = self.engine.gate.handle_seed_failed(&address, error);
        let is_joining = self.at(now).membership.handle_seed_failed(address, error);
        if is_joining || is_answer {
            self.engine.settle();
        }
    }

    /// Takes the [adaptive timeout](overlay::LinkHealth::adaptive_timeout) of the link to each neighbour, which is how
    /// long that link may be silent before it counts as lost. Call it before a timeout.
    ///
    /// The group's own timeouts follow the link to the leader or the median link, whichever is slower. So a single slow
    /// member slows nobody else.
    pub fn handle_adaptive_timeout(&mut self, links: &BTreeMap<PeerId, Duration>, now: Now) {
        let Engine { members, cx, layers, .. } = self.at(now);
        let mut sorted: Vec<_> = links.values().collect();
        sorted.sort_unstable();
        let Some(slowest) = sorted.last() else { return };
        let median = sorted[(sorted.len() - 1) / 2];
        let to_leader = members.election().leader().and_then(|leader| links.get(&leader));
        layers.adaptive_timeout = *to_leader.unwrap_or(median).max(median);
        layers.update_election_timeout(links.len(), members, now.instant);
        // The log's own wait for an answer grows by as much as the slowest link needs beyond the timeout.
        cx.timeline.history_mut().log_mut().set_slack(slowest.saturating_sub(layers.timeout));
    }

    /// Takes this member's condition, which is its report on its own state, and tells the others if it has changed.
    /// Call it every second or two.
    pub fn handle_condition(&mut self, condition: Condition, now: Now) {
        let Engine { layers, members, cx, .. } = self.at(now);
        layers.handle_envelope(members.me().id, Envelope::Condition(condition), members, cx);
    }

    /// Notes that all writes up to this ticket, the number that came with an `Output::Write`, would survive a crash.
    pub fn handle_written(&mut self, ticket: u64, now: Now) {
        self.step_history(now, |history| history.handle_written(ticket, now.instant));
    }

    /// Takes the entries that [`Output::Read`] asked for: see [`history::Log::handle_read`].
    pub fn handle_read(&mut self, read: Read<PeerId>, entries: Entries<PeerId>, now: Now) {
        self.step_history(now, |history| history.log_mut().handle_read(read, entries, now.instant));
    }

    /// Takes the snapshot that has replaced the entries that [`Output::Read`] asked for: see
    /// [`history::Log::handle_trimmed`].
    pub fn handle_trimmed(&mut self, read: Read<PeerId>, start: &history::Snapshot<PeerId>, now: Now) {
        self.step_history(now, |history| history.log_mut().handle_trimmed(read, start, now.instant));
    }

    /// Notes whether the disk keeps up. A leader with a slow disk lets another member lead.
    pub fn handle_disk(&mut self, fit: bool, now: Now) {
        self.step(now, |engine| engine.members.election_mut().handle_fit(fit, now.instant));
    }

    /// Notes that the disk has failed or hangs, or that it works again. Meanwhile this member counts towards no quorum.
    pub fn handle_disk_failure(&mut self, has_failed: bool, now: Now) {
        self.step_history(now, |history| history.handle_disk_failure(has_failed, now.instant));
    }

    /// Takes what the disk has kept besides [`Restored`], before any other input. The driver must then serve
    /// [`poll_displaced`](Self::poll_displaced).
    pub fn recover(&mut self, recovered: Recovered, now: Now) {
        self.engine.members.remember_names(recovered.names);
        self.engine.layers.observers = layers::Observers::stored(recovered.observers);
        self.engine.gate.upgrade.bind(recovered.upgrade.level);
        self.engine.auto_upgrade.recover(recovered.upgrade, now.instant);
        self.engine.cx.timeline.note_shown(recovered.displaced);
        // A sole voter whose damaged store was moved aside would otherwise found an empty group. Clients would take
        // that for the old one, and finished jobs would run again.
        if recovered.has_damaged_store {
            self.engine.gate.bootstrap.forbid_founding();
        }
        if let Some(origin) = recovered.origin {
            self.engine.gate.bootstrap.recover(origin);
        }
        // Members remember how many commits each other's disks have synced, and so notice one that was replaced by an
        // old copy.
        if let Some(record) = recovered.witness {
            let Engine { gate, cx, .. } = &mut *self.engine;
            gate.witness.start(record, recovered.commits, recovered.lineage, cx);
        }
        self.step(now, |engine| engine.layers.recovery.start(recovered.former_id, now.instant));
    }

    /// Announces that no person sits at this member, before any input from the network.
    pub fn announce_headless(&mut self) {
        self.engine.layers.versions.is_headless = true;
    }

    /// Returns the next input for the [layers](crate::layer) above the group.
    pub fn poll_layer_input(&mut self) -> Option<LayerInput> {
        self.engine.take(|engine| engine.cx.outbox.pop_layer_input())
    }

    /// Returns a read of the messages that were confirmed in a history that lost a merge, and that the disk has saved
    /// so that they can be offered again. Poll it after the last output, and serve it after all writes so far.
    pub fn poll_displaced(&mut self) -> Option<DisplacedRead> {
        self.engine.take(|engine| engine.layers.recovery.poll_read())
    }

    /// Takes the result of a read from [`poll_displaced`](Self::poll_displaced): see [`history::Salvage::handle_read`].
    pub fn handle_displaced(&mut self, read: DisplacedRead, page: Option<Vec<LogRecord>>, now: Now) {
        self.step(now, |engine| engine.layers.recovery.handle_read(read, page, now.instant));
    }

    /// Takes the outcome of an [`Output::Execute`], and sends it to the peer that asked.
    pub fn handle_done(&mut self, from: PeerId, id: u64, done: Done, now: Now) {
        // The response is cached, so that a repeat of the request gets it without running again.
        let response = self.engine.replies.give(Asked { from, id }, requests::answer(done), now.instant);
        self.step(now, |engine| engine.respond(from, id, response));
    }

    /// Takes the outcome of an [`Output::Direct`]. `taken` is true if that client's queue has the message.
    pub fn handle_handed(&mut self, sender: PeerId, id: MessageId, taken: bool) {
        let Engine { direct, members, cx, .. } = &mut *self.engine;
        direct.handle_handed(sender, id, taken, members, cx);
    }

    /// Does the work that is due. An early call changes nothing.
    pub fn handle_timeout(&mut self, now: Now) {
        self.step(now, Engine::handle_timeout);
    }

    /// Returns the next moment at which work is due.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.engine.poll_timeout()
    }

    /// Returns the next output.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.engine.poll_output()
    }

    // Commands of the application.

    /// Sends a chat message to everyone for a user: this peer itself, or one of its gateway. The caller has checked
    /// the text. [`Event::Confirmed`](crate::Event::Confirmed) follows when the message is committed.
    ///
    /// # Errors
    ///
    /// The user is not in the chat, or the backlog of unconfirmed messages is full.
    pub fn say(&mut self, user: PeerId, draft: Draft, now: Now) -> Result<MessageId, SayError> {
        let Draft { text, annotation, unlisted_name } = draft;
        if !self.is_member() {
            return Err(Ended.into());
        }
        let name = unlisted_name.or_else(|| self.user_name(user).cloned()).ok_or(Ended)?;
        let author = self.engine.cx.timeline.run().speaking_for(user.uuid()).ok_or(Ended)?;
        let body = Body::Line(Line { name, sent_at: now.wall, text });
        let timeline = &mut self.at(now).cx.timeline;
        let sent = match annotation {
            Some((tag, content)) => timeline.say_annotated(author, layer::annotation_body(tag, &content), &body, now),
            None => timeline.say(author, &body, now),
        };
        Ok(sent?)
    }

    /// Puts a program's own entry into the history. Every member emits [`Event::Entry`](crate::Event::Entry) when it
    /// is committed, and shows nothing before.
    ///
    /// Like a chat message, the entry has a unique id, and members keep it until it is confirmed. So the group confirms
    /// it exactly once, even if members die, and it needs no retry.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed messages is full.
    pub fn append(&mut self, kind: u16, bytes: Bytes, now: Now) -> Result<MessageId, BacklogFull> {
        let author = self.engine.cx.timeline.run();
        self.at(now).cx.timeline.say(author, &Body::Entry { kind, bytes }, now)
    }

    /// Sends a private message to the person called `to`. As for [`say`](Self::say), `user` is this peer itself or a
    /// user of its gateway. The outcome follows as [`Output::Delivered`].
    ///
    /// # Errors
    ///
    /// The user is not in the chat, or nobody has the name `to`.
    pub fn msg(&mut self, user: PeerId, to: &str, text: String, now: Now) -> Result<MessageId, MsgError> {
        self.user_name(user).ok_or(Ended)?;
        let Engine { direct, members, cx, .. } = self.at(now);
        direct.say(user, to, text, members, cx)
    }

    /// Returns a new id for [`redeliver`](Self::redeliver).
    pub fn next_private_id(&mut self) -> MessageId {
        self.engine.direct.next_id()
    }

    /// Sends a private message that has waited at this peer, whose author may have left since. The outcome follows as
    /// [`Output::Delivered`]. The recipient gets it once, even if it is sent again within a minute.
    pub fn redeliver(&mut self, private: Private, now: Now) {
        let Engine { direct, members, cx, .. } = self.at(now);
        direct.redeliver(private, members, cx);
    }

    /// Says whether anybody reads the private messages to this member itself. Otherwise they count as not delivered.
    pub fn set_attended(&mut self, is_attended: bool) {
        self.engine.direct.set_attended(is_attended);
    }

    /// Hands over private messages to this member as [`Output::Direct`], like those to its users. Their senders then
    /// hear nothing before [`handle_handed`](Self::handle_handed).
    pub fn defer_receipts(&mut self) {
        self.engine.direct.defer_receipts();
    }

    /// Asks the leader for another name for a user of this peer. The answer follows as [`Output::Renamed`] with the
    /// same number, which is unique as for [`calc`](Self::calc).
    pub fn rename(&mut self, id: u64, user: PeerId, name: Name, now: Now) {
        self.ask(id, Request::Rename { user, name }, now);
    }

    /// Asks the leader to remove the member that has this name, or that had it last, for good. The answer follows as
    /// [`Output::Removed`] with the same number, which is unique as for [`calc`](Self::calc).
    pub fn remove(&mut self, id: u64, name: Name, now: Now) {
        // The leader would not remove such a voter either, but its answer cannot say why.
        if let Some(voter) = self.engine.needed_voter(&name) {
            let error = RemoveError::NeededVoter(self.name_of(voter));
            self.engine.cx.outbox.push(Output::Removed(id, Err(error)));
            return;
        }
        self.ask(id, Request::Remove(name), now);
    }

    /// Like [`remove`](Self::remove), but for a certain peer that had `name`, whoever has that name now.
    pub fn remove_peer(&mut self, id: u64, peer: PeerId, name: Name, now: Now) {
        let roster = self.engine.members.roster();
        let is_unambiguous = roster.is_some_and(|roster| roster.member_called(&name) == Ok(peer));
        // If the name could remove the wrong member, the request carries the id, written as a name.
        self.remove(id, if is_unambiguous { name } else { Name::for_id(peer) }, now);
    }

    /// Like [`remove_peer`](Self::remove_peer), but names a voter by its id, because a namesake may join at any moment.
    pub fn remove_absent(&mut self, request: u64, peer: PeerId, name: Name, now: Now) {
        // For an id that is not a voter's, the leader may know no name to put on record.
        if !self.history().log().voters().contains(&peer) {
            return self.remove_peer(request, peer, name, now);
        }
        self.remove(request, Name::for_id(peer), now);
    }

    /// Asks the leader to let a removed peer back in. The answer follows as [`Output::Allowed`] with the same number.
    pub fn allow(&mut self, id: u64, peer: PeerId, now: Now) {
        self.ask(id, Request::Allow(peer), now);
    }

    /// Asks the leader for its list of members. The answer follows as [`Output::Members`] with the same number.
    pub fn request_members(&mut self, id: u64, now: Now) {
        self.ask(id, Request::Members, now);
    }

    /// Asks the leader for the value of an expression. The answer follows as [`Output::Calculated`] with the same
    /// number. No other request of this peer may ever have had that number, in an earlier run either.
    pub fn calc(&mut self, id: u64, expression: String, now: Now) {
        self.ask(id, Request::Calc(expression), now);
    }

    /// Sends a program's own request to the leader; the caller has checked name and bytes. The answer follows as
    /// [`Output::Requested`] with the same number, which is unique as for [`calc`](Self::calc).
    pub fn request(&mut self, id: u64, name: String, bytes: Bytes, now: Now) {
        self.ask(id, Request::Named { name, bytes }, now);
    }

    /// Puts a proposal to all members; the caller has checked its text. [`Output::Proposed`] follows with the same
    /// number.
    pub fn propose(&mut self, request: u64, text: String, now: Now) {
        let Engine { voting, members, cx, .. } = self.at(now);
        voting.propose(request, text, members, cx);
        self.engine.drain();
    }

    /// Consents to a proposal, or rejects it. [`Output::Voted`] follows with the same number.
    pub fn vote(&mut self, request: u64, proposal: MessageId, consent: bool, now: Now) {
        let Engine { voting, members, cx, .. } = self.at(now);
        voting.vote(request, proposal, consent, members, cx);
        self.engine.drain();
    }

    /// Asks the leader to admit a user of this peer's gateway, whose id comes from [`user_id`](crate::user_id).
    /// [`Output::User`] follows. After a refusal, the caller may ask for the same id again.
    pub fn admit_user(&mut self, user: PeerId, name: Name, now: Now) {
        self.step(now, |engine| engine.users.admit(user, name, &mut engine.members, &mut engine.cx));
    }

    /// Removes a user of this peer's gateway that is gone, and tells everybody why.
    pub fn drop_user(&mut self, user: PeerId, why: Unreachable, now: Now) {
        self.step(now, |engine| engine.users.remove(user, why, &mut engine.members, &mut engine.cx));
    }

    /// Forces a takeover without the named voters, which must be exactly the missing ones and are declared dead. The
    /// group then goes on in a new history, and whatever only they had is lost.
    ///
    /// # Errors
    ///
    /// There is a quorum, another peer leads, the names are not exactly those of the missing voters, or the log refuses.
    pub fn takeover(&mut self, lost: &[String], now: Now) -> Result<(), TakeoverError> {
        let engine = self.at(now);
        takeover::take_over(lost, &engine.members, &mut engine.cx)?;
        engine.settle();
        Ok(())
    }

    /// Lets a spare, a member that could vote but does not, take this member's seat among fixed voters, because the
    /// member is about to [leave](Self::leave).
    pub fn give_up_seat(&mut self, now: Now) {
        self.step(now, Engine::give_up_seat);
    }

    /// Leaves the group; a leader hands over first. [`Output::Depart`] follows.
    pub fn leave(&mut self, now: Now) {
        self.at(now).leave();
    }
}
