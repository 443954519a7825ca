//! The state machine of one member.

mod admission;
mod context;
mod direct;
mod engine;
mod forgers;
mod gate;
mod inspect;
mod layers;
mod members;
mod membership;
mod now;
mod outbox;
mod outgoing;
mod output;
mod peers;
mod requests;
mod retention;
mod services;
mod settings;
mod takeover;
#[cfg(test)]
mod tests;
mod timeline;
mod users;
mod voting;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use bytes::Bytes;
use history::{DisplacedRead, Entries, MessageId, Read, Say};
use overlay::{Address, DialError, PeerId, PeerInfo, Unreachable};

use self::engine::Engine;
pub use self::inspect::{Listed, Sizes};
pub use self::layers::Recovered;
pub use self::now::Now;
pub use self::outgoing::Outgoing;
pub use self::output::{Direct, Output, Task};
pub use self::requests::Done;
pub use self::retention::Memory;
pub use self::settings::{Restored, Settings};
pub use self::timeline::{HistoryQuery, Searchable};
use crate::body::{Body, Line};
use crate::condition::Condition;
use crate::envelope::Envelope;
use crate::error::{BacklogFull, Ended, MsgError, SayError, TakeoverError};
use crate::event::Private;
use crate::extension::{self, Extension};
use crate::message::Request;
use crate::name::Name;

/// The state machine of one member: its inputs, its outputs, and the commands of the application.
#[derive(Clone, Debug)]
pub struct Group {
    engine: Engine,
}

impl Group {
    /// Creates the state machine of a peer that wants to be a member. Without an address to join through, it founds a
    /// group.
    pub fn new(settings: Settings, now: Now) -> Self {
        Self { engine: Engine::new(settings, None, now) }
    }

    /// Returns the engine at the moment of an input.
    fn at(&mut self, now: Now) -> &mut Engine {
        self.engine.cx.now = now;
        &mut self.engine
    }

    // Inputs of the driver.

    /// Handles frames from a reachable peer.
    pub fn handle_frames(&mut self, from: PeerId, frames: Vec<Bytes>, now: Now) {
        self.at(now).handle_frames(from, frames);
    }

    /// Notes that a peer is reachable. `direct` is true if the two have a link of their own.
    pub fn handle_reachable(&mut self, peer: PeerInfo, direct: bool, now: Now) {
        self.at(now).handle_reachable(peer, direct);
    }

    /// Notes that a reachable peer is reached another way. Messages on a link that ended may be lost.
    pub fn handle_path(&mut self, peer: PeerId, direct: bool, now: Now) {
        self.at(now).handle_path(peer, direct);
    }

    /// Notes that a peer is unreachable, or that more is known of the reason.
    pub fn handle_unreachable(&mut self, peer: PeerId, why: Unreachable, now: Now) {
        self.at(now).handle_unreachable(peer, why);
    }

    /// Notes that another peer refuses this one, because the group has removed it. `by` is the id that it has proved.
    pub fn handle_barred(&mut self, by: Option<PeerId>, now: Now) {
        self.at(now).handle_barred(by);
    }

    /// Notes that an address to join through failed.
    pub fn handle_seed_failed(&mut self, address: Address, error: DialError, now: Now) {
        self.at(now).handle_seed_failed(address, error);
    }

    /// Takes the [patience](overlay::LinkHealth::patience) of the link to each neighbour. Call it before a timeout.
    ///
    /// The group's own timeouts follow the link to the leader, or the median one: a single slow member slows nobody else.
    pub fn handle_patience(&mut self, links: &BTreeMap<PeerId, Duration>, now: Now) {
        let Engine { members, cx, layers, timeout, .. } = self.at(now);
        let mut sorted: Vec<_> = links.values().collect();
        sorted.sort_unstable();
        let to_leader = members.election().leader().and_then(|leader| links.get(&leader));
        if let Some(patience) = sorted.get(sorted.len().saturating_sub(1) / 2).copied().max(to_leader) {
            layers.patience = *patience;
            members.election_mut().handle_patience(*patience, now.instant);
            cx.timeline.history_mut().log_mut().set_slack(sorted[sorted.len() - 1].saturating_sub(*timeout));
        }
    }

    /// Takes this member's condition, and tells the others if it has changed. Call it every second or two.
    pub fn handle_condition(&mut self, condition: Condition, now: Now) {
        let Engine { layers, members, cx, .. } = self.at(now);
        layers.handle_envelope(members.me().id, Envelope::Condition(condition), members, cx);
    }

    /// Notes that all writes up to this ticket would survive a crash.
    pub fn handle_written(&mut self, ticket: u64, now: Now) {
        self.at(now).handle_history(|history| history.handle_written(ticket, now.instant));
    }

    /// Takes the entries that [`Output::Read`] asked for: see [`history::Log::handle_read`].
    pub fn handle_read(&mut self, read: Read<PeerId>, entries: Entries<PeerId>, now: Now) {
        self.at(now).handle_history(|history| history.log_mut().handle_read(read, entries, now.instant));
    }

    /// Notes if the disk keeps up. A leader with a slow disk lets another member lead.
    pub fn handle_disk(&mut self, fit: bool, now: Now) {
        self.at(now).handle_disk(fit);
    }

    /// Notes that the disk has failed or hangs, or that it works again. Meanwhile this member counts towards no quorum.
    pub fn handle_disk_failure(&mut self, has_failed: bool, now: Now) {
        self.at(now).handle_history(|history| history.handle_disk_failure(has_failed, now.instant));
    }

    /// Takes the rest of what the disk kept, before any other input. The driver must then serve
    /// [`poll_displaced`](Self::poll_displaced).
    pub fn recover(&mut self, recovered: Recovered, now: Now) {
        self.at(now).recover(recovered);
    }

    /// Announces that the driver runs [layers](crate::extension), before any input from the network. It must then take
    /// all of [`poll_extension`](Self::poll_extension) before it carries out each output, and after the last.
    pub fn enable_extensions(&mut self) {
        let Engine { cx, .. } = &mut self.engine;
        cx.outbox.enable_extensions();
        cx.timeline.replay_annotations(&mut cx.outbox);
    }

    /// Returns the next input for the layers.
    pub fn poll_extension(&mut self) -> Option<Extension> {
        self.engine.cx.outbox.pop_extension()
    }

    /// Returns a read of the lines that the disk saved when it cut decided entries. Poll it after the last output, and
    /// serve it after all writes so far.
    pub fn poll_displaced(&mut self) -> Option<DisplacedRead> {
        self.engine.layers.recovery.poll_read()
    }

    /// Takes the result of such a read: see [`history::Salvage::handle_read`].
    pub fn handle_displaced(&mut self, read: DisplacedRead, page: Option<Vec<Say>>, now: Now) {
        self.engine.layers.recovery.handle_read(read, page, now.instant);
        self.at(now).settle();
    }

    /// Takes the outcome of an [`Output::Execute`], and sends it to the peer that asked.
    pub fn handle_done(&mut self, from: PeerId, id: u64, done: Done, now: Now) {
        self.at(now).handle_done(from, id, done);
    }

    /// Takes the outcome of an [`Output::Direct`]. `taken` is true if that client's queue has the line.
    pub fn handle_handed(&mut self, sender: PeerId, id: MessageId, taken: bool) {
        self.engine.handle_handed(sender, id, taken);
    }

    /// Does the work that is due. An early call changes nothing.
    pub fn handle_timeout(&mut self, now: Now) {
        self.at(now).handle_timeout();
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

    /// Says a text to everyone in the name of a user: this peer itself, or one of its gateway. The caller has checked
    /// the text. [`Event::Confirmed`](crate::Event::Confirmed) follows when the line has its place.
    ///
    /// # Errors
    ///
    /// The user is not in the chat, or the backlog of unconfirmed lines is full.
    pub fn say(&mut self, user: PeerId, text: String, now: Now) -> Result<MessageId, SayError> {
        let name = self.user_name(user).cloned().ok_or(Ended)?;
        let author = self.engine.cx.timeline.run().speaking_for(user.uuid()).ok_or(Ended)?;
        Ok(self.at(now).say(author, &Body::Line(Line { name, sent_at: now.wall, text }))?)
    }

    /// Says a text as [`say`](Self::say) does, after an annotation of at most [`MAX_ENTRY_BYTES`](crate::MAX_ENTRY_BYTES)
    /// with a tag and content that only a [layer](crate::extension) understands.
    ///
    /// # Errors
    ///
    /// As for [`say`](Self::say).
    pub fn say_annotated(
        &mut self,
        user: PeerId,
        text: String,
        (tag, content): (u16, &[u8]),
        now: Now,
    ) -> Result<MessageId, SayError> {
        let name = self.user_name(user).cloned().ok_or(Ended)?;
        let timeline = &mut self.at(now).cx.timeline;
        let author = timeline.run().speaking_for(user.uuid()).ok_or(Ended)?;
        let body = Body::Line(Line { name, sent_at: now.wall, text });
        Ok(timeline.say_annotated(author, extension::annotation_body(tag, content), &body, now.instant)?)
    }

    /// Puts a program's own entry into the history. Every member emits [`Event::Entry`](crate::Event::Entry) when it
    /// has its place, and shows nothing before.
    ///
    /// The entry travels through the pools, with a session and a number. So the group confirms it exactly once, even if
    /// members die, and it needs no retry.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed lines is full.
    pub fn append(&mut self, kind: u16, bytes: Bytes, now: Now) -> Result<MessageId, BacklogFull> {
        let author = self.engine.cx.timeline.run();
        self.at(now).say(author, &Body::Entry { kind, bytes })
    }

    /// Sends a text to one member in the name of a user, as [`say`](Self::say) does. The outcome follows as
    /// [`Output::Delivered`].
    ///
    /// # Errors
    ///
    /// The user is not in the chat, or nobody has the name `to`.
    pub fn msg(&mut self, user: PeerId, to: &str, text: String, now: Now) -> Result<MessageId, MsgError> {
        self.user_name(user).ok_or(Ended)?;
        self.at(now).msg(user, to, text)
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

    /// Asks the leader for another name for a user of this peer. The answer follows as [`Output::Renamed`] with the
    /// same number, which is unique as for [`calc`](Self::calc).
    pub fn rename(&mut self, id: u64, user: PeerId, name: Name, now: Now) {
        self.at(now).ask(id, Request::Rename { user, name });
    }

    /// Asks the leader to remove the member with this name for good, or who had it last. The answer follows as
    /// [`Output::Removed`] with the same number, which is unique as for [`calc`](Self::calc).
    pub fn remove(&mut self, id: u64, name: Name, now: Now) {
        self.at(now).ask(id, Request::Remove(name));
    }

    /// Asks the leader to let a removed peer back in. The answer follows as [`Output::Allowed`] with the same number.
    pub fn allow(&mut self, id: u64, peer: PeerId, now: Now) {
        self.at(now).ask(id, Request::Allow(peer));
    }

    /// Asks the leader for its list of members. The answer follows as [`Output::Members`] with the same number.
    pub fn request_members(&mut self, id: u64, now: Now) {
        self.at(now).ask(id, Request::Members);
    }

    /// Asks the leader for the value of an expression. The answer follows as [`Output::Calculated`] with the same
    /// number. No other request of this peer may ever have had that number, in an earlier run either.
    pub fn calc(&mut self, id: u64, expression: String, now: Now) {
        self.at(now).ask(id, Request::Calc(expression));
    }

    /// Sends a program's own request to the leader; the caller has checked name and bytes. The answer follows as
    /// [`Output::Requested`] with the same number, which is unique as for [`calc`](Self::calc).
    pub fn request(&mut self, id: u64, name: String, bytes: Bytes, now: Now) {
        self.at(now).ask(id, Request::Named { name, bytes });
    }

    /// Puts a proposal to all members; the caller has checked its text. [`Output::Proposed`] follows with the same
    /// number.
    pub fn propose(&mut self, request: u64, text: String, now: Now) {
        self.at(now).propose(request, text);
    }

    /// Consents to a proposal, or rejects it. [`Output::Voted`] follows with the same number.
    pub fn vote(&mut self, request: u64, proposal: MessageId, consent: bool, now: Now) {
        self.at(now).vote(request, proposal, consent);
    }

    /// Asks the leader to admit a user of this peer's gateway. [`user_id`](crate::user_id) made its id.
    /// [`Output::User`] follows. After a refusal, the caller may ask for the same id again.
    pub fn admit_user(&mut self, user: PeerId, name: Name, now: Now) {
        self.at(now).admit_user(user, name);
    }

    /// Removes a user of this peer's gateway that is gone, and tells everybody why.
    pub fn drop_user(&mut self, user: PeerId, why: Unreachable, now: Now) {
        self.at(now).drop_user(user, why);
    }

    /// Goes on without the named voters, which must be exactly the missing ones: a person declares that they are dead.
    ///
    /// # Errors
    ///
    /// There is a quorum, another peer leads, or the names are not exactly those of the missing voters.
    pub fn takeover(&mut self, lost: &[String], now: Now) -> Result<(), TakeoverError> {
        self.at(now).take_over(lost)
    }

    /// Leaves the group; a leader hands over first. [`Output::Depart`] follows.
    pub fn leave(&mut self, now: Now) {
        self.at(now).leave();
    }
}
