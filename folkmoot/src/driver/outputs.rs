//! The routing of the member's outputs: to the disk, the layers, the mesh, the readers of events or a caller.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use chat::{KeptState, Notice};
use futures::future::select;
use group::service::Duty;
use group::{Group, Outgoing};
use member::{Member, Output};
use overlay::{Class, Farewell, PeerId};
use transport::{Batch, Mesh};

use super::bulk::Bulk;
use super::callers::{Caller, answer};
use super::layers::Layers;
use super::readers::Readers;
use super::replies::Replies;
use super::users::LocalUsers;
use crate::events::update::Update;
use crate::messaging::cast::Casts;
use crate::services::handlers::Fence;
use crate::status::reports::Report;
use crate::storage::Storage;

const LOG_TARGET: &str = "node::driver::outputs";

/// The guard against a panic of the driver. Nobody waits for the driver then, and the others see this member end.
pub(super) struct Abort {
    mesh: Mesh,
    casts: Arc<Casts>,
}

impl Drop for Abort {
    fn drop(&mut self) {
        self.casts.end();
        self.mesh.abort();
    }
}

/// The destinations of the member's outputs.
pub(crate) struct Outputs {
    mesh: Mesh,
    casts: Arc<Casts>,
    /// The receivers of casts.
    partners: Vec<PeerId>,
    bulk: Bulk,
    pub(crate) storage: Option<Storage>,
    pub(crate) layers: Layers,
    pub(crate) readers: Readers,
    pub(crate) replies: Replies,
    pub(super) users: LocalUsers,
}

impl Outputs {
    pub(crate) fn new(
        (mesh, casts): (Mesh, Arc<Casts>),
        storage: Option<Storage>,
        layers: Layers,
        readers: Readers,
        replies: Replies,
    ) -> Self {
        let (partners, bulk, users) = Default::default();
        Self { mesh, casts, partners, bulk, storage, layers, readers, replies, users }
    }

    pub(crate) fn mesh(&self) -> &Mesh {
        &self.mesh
    }

    pub(super) fn abort_on_panic(&self) -> Abort {
        Abort { mesh: self.mesh.clone(), casts: self.casts.clone() }
    }

    /// Casts go to the group's partners from now on, and the connection log calls their links accepted.
    pub(super) fn follow_partners(&mut self, group: &Group) {
        if !group.peer_view().cast_receivers().eq(self.partners.iter().copied()) {
            self.partners = group.peer_view().cast_receivers().collect();
            self.mesh.record_members(&self.partners);
            self.casts.set_partners(self.partners.clone());
        }
    }

    /// Carries out an output, or returns it if it is for the driver itself.
    pub(super) fn carry_out(&mut self, output: Output) -> Option<Output> {
        let output = match &mut self.storage {
            Some(storage) => storage.carry_out(output)?,
            None => output,
        };
        match self.layers.carry_out(output)? {
            Output::Group(output) => return self.carry_out_for_group(output).map(Output::Group),
            Output::Duty(Duty::Refuse(peers)) => self.mesh.set_foreign(peers),
            Output::Duty(Duty::RefuseOlder) => self.mesh.refuse_older(),
            Output::Duty(Duty::RequireLevel3) => self.mesh.require_level_3(),
            Output::Annotated(message, annotation) => self.readers.push(Update::Annotated(message, annotation)),
            Output::Moving(event) => self.readers.push(Update::Moving(event)),
            Output::Lease(ballot, held) => self.readers.push(Update::Lease { fence: Fence(ballot), held }),
            Output::Notice(Notice::Retracted(id)) => self.readers.push(Update::Retracted(id)),
            Output::Notice(Notice::TakenDown(id, by)) => self.readers.push(Update::TakenDown(id, by)),
            Output::Notice(Notice::Topic(topic)) => self.readers.push(Update::Topic(topic)),
            Output::Notice(Notice::Room(room)) => self.readers.push(Update::Room(room)),
            Output::Notice(Notice::Edited(id, replaced)) => self.readers.push(Update::Edited(id, replaced)),
            Output::Omitted(count) => self.readers.push(Update::Omitted(count)),
            Output::Notice(Notice::Guests) => self.readers.push(Update::Guests),
            Output::Notice(Notice::Authors) => self.readers.push(Update::Authors),
            Output::Notice(Notice::Pages) => self.readers.push(Update::Pages),
            Output::Notice(Notice::Kept(kept)) => {
                if !self.replies.handle_attempt(&kept) && kept.state != KeptState::Waiting {
                    self.readers.push(Update::Kept(kept));
                }
            }
            Output::RecordChanged(person) => self.readers.push(Update::Record(person)),
            Output::Placed(id, is_here) => answer!(self.caller(id), Placed, is_here),
            Output::Claimed(id, verdict) => answer!(self.caller(id), Claimed, verdict),
            Output::Answered(id, answer) => answer!(self.replies.take(id), Answered, answer),
            Output::RunEnded(id) => answer!(self.caller(id), RunEnded, ()),
            Output::Edited(id, outcome) => answer!(self.caller(id), Edited, outcome),
            Output::AlertAnswered(id, answer) => answer!(self.caller(id), AlertAnswered, answer),
            Output::VotersChanged(id, verdict) => answer!(self.caller(id), VotersChanged, verdict),
            Output::GivenUp(id, verdict) => answer!(self.caller(id), GivenUp, verdict),
            Output::TakenOver(id, verdict) => answer!(self.caller(id), TakenOver, verdict),
            Output::ClocksCompared(id, offsets) => answer!(self.caller(id), ClocksCompared, offsets),
            Output::Settled(id, settlement) => answer!(self.caller(id), Settled, settlement),
            Output::CaughtUp(id, index) => answer!(self.caller(id), CaughtUp, index),
            Output::FilesCounted(id, count) => answer!(self.caller(id), FilesCounted, count),
            Output::Readiness(id, verdict) => answer!(self.caller(id), Readiness, verdict),
            Output::HostsAnswered(id, answers) => answer!(self.caller(id), HostsAnswered, answers),
            Output::LeadExplained(id, why) => answer!(self.caller(id), LeadExplained, why),
            Output::TakeoverBegun => {}
            Output::Runs(id, list) => answer!(self.caller(id), Runs, list),
            Output::Upgraded(id, verdict) => answer!(self.caller(id), Upgraded, verdict),
            Output::HandedOver(id, verdict) => answer!(self.caller(id), HandedOver, verdict),
            Output::GuestRemoved(id, receipt, files) => answer!(self.caller(id), GuestRemoved, (receipt, files)),
            Output::Replicating(upload, bytes) => self.replies.handle_replicating(upload, bytes),
            Output::Replicated(upload, copies) => self.replies.handle_replicated(upload, copies),
            other => return Some(other),
        }
        None
    }

    fn carry_out_for_group(&mut self, output: group::Output) -> Option<group::Output> {
        use group::Output;
        match output {
            Output::Send(to, message) => self.send(to, &message),
            Output::Dial { peer, address, eager } => self.mesh.add_member(peer, address, eager),
            Output::Bar(peers) => self.mesh.set_barred(peers.into_iter().collect()),
            Output::News(news) => {
                self.replies.handle_entries(news.entries());
                self.readers.push(news);
            }
            Output::Admitted(members) => self.replies.handle_start(Ok(members)),
            // The caller first hears what happened before the answer.
            Output::Delivered(message, delivered) => {
                self.readers.flush();
                self.replies.handle_delivered(message, delivered);
            }
            Output::Members(id, answer) => answer!(self.caller(id), Members, answer),
            Output::Calculated(id, answer) => answer!(self.caller(id), Calculated, answer),
            Output::Requested(id, answer) => answer!(self.caller(id), Requested, answer),
            Output::Removed(id, answer) => answer!(self.caller(id), Removed, answer),
            Output::Allowed(id, answer) => answer!(self.caller(id), Allowed, answer),
            Output::Proposed(id, answer) => answer!(self.caller(id), Proposed, answer),
            Output::Voted(id, answer) => answer!(self.caller(id), Voted, answer),
            Output::Renamed(id, answer) => answer!(self.caller(id), Renamed, answer),
            Output::User(id, outcome) => self.users.handle_admission(id, outcome),
            Output::Direct(direct) => {
                // The user first hears what happened before the message.
                self.readers.flush();
                self.users.deliver(direct);
            }
            other => return Some(other),
        }
        None
    }

    /// Returns the caller of a request that has its answer. It first hears of all that happened before that answer.
    fn caller(&mut self, request: u64) -> Option<Caller> {
        self.readers.flush();
        self.replies.take(request)
    }

    fn send(&mut self, to: Vec<PeerId>, message: &Outgoing) {
        if let Some((newcomer, refusal)) = message.refusal().filter(|(newcomer, _)| to.contains(newcomer)) {
            self.mesh.record_rejection(newcomer, refusal);
        }
        let frame = match message.to_frame() {
            Ok(frame) => frame,
            Err(error) => {
                return tracing::error!(
                    target: LOG_TARGET,
                    %error,
                    kind = message.kind(),
                    "a message that cannot be sent"
                );
            }
        };
        if message.class() == Class::Urgent {
            return self.mesh.multicast_urgent(&to, &frame);
        }
        if !self.bulk.has_room_for(&frame) {
            self.send_bulk();
        }
        self.bulk.push(to, frame);
    }

    fn send_bulk(&mut self) {
        for (to, frames) in std::mem::take(&mut self.bulk).writes() {
            let mut batch = Batch::default();
            for error in frames.filter_map(|frame| batch.push(&[frame]).err()) {
                tracing::error!(target: LOG_TARGET, %error, "a message that cannot be sent");
            }
            self.mesh.multicast(to, batch);
        }
    }

    /// Sends the messages so far, delivers the events, and answers the callers whose wait is over.
    pub(super) fn flush(&mut self, member: &Member) {
        let group = member.group();
        if let Some(index) = group.missed_through() {
            self.readers.report(Report::Missed(index));
        }
        self.replies.handle_covered(|id| group.backlog().has_settled(id), |id| group.history().withholding().fate(id));
        self.send_bulk();
        self.readers.flush();
        self.replies.flush(member);
        self.users.flush();
        self.replies.handle_confirmed(group.confirmed());
    }

    /// Sends all waiting casts in one write. Returns true if there were any.
    pub(super) fn send_casts(&self) -> bool {
        self.casts.send()
    }

    /// Waits until the driver can do what it could not do before: send casts, take messages, or read the mesh.
    pub(super) async fn change(&mut self) {
        let Self { mesh, casts, readers, .. } = self;
        let casts = async { if mesh.is_congested() { mesh.uncongested().await } else { casts.filled().await } };
        select(pin!(casts), pin!(readers.room())).await;
    }

    /// Ends all casts, and says goodbye to the other members, in `limit` at most.
    pub(super) async fn say_goodbye(&mut self, limit: Duration) {
        self.casts.end();
        self.mesh.close(Farewell::Left, limit).await;
    }
}
