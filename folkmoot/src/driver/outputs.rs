//! Holds the destinations of the member's outputs, and serves three of them: the network, readers and callers.
//!
//! The member does no I/O. When Ana says something, it only emits "send this to Ben" and "show this event". The driver
//! gives the first to [`Outputs::carry_out_net`], and the second to [`Outputs::tell_news`].
//!
//! Messages, events and the answers to `say` are gathered first, and [`Outputs::flush`] passes them on together, which
//! saves writes and wake-ups. Events are flushed before most requests are answered. So when Ana's call to rename
//! herself returns, the events from before that answer are in her stream already.
//!
//! A program's casts bypass the member and the history, and go straight to the mesh of links. Each reader is one stream
//! of events.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use chat::{KeptState, Update};
use futures::future::select;
use group::layer::{OutgoingEnvelope, RequestNumber};
use group::{Group, News, Outgoing, Report};
use member::{Answer, Member, NetAction};
use overlay::{Class, Farewell, PeerId};
use services::output::ServiceAnswer;
use transport::{Batch, Mesh};

use super::bulk::Bulk;
use super::layers::Layers;
use super::readers::Readers;
use super::replies::Replies;
use super::users::LocalUsers;
use crate::messaging::cast::Casts;
use crate::storage::Storage;

const LOG_TARGET: &str = "node::driver::outputs";

/// Ends the casts and the mesh when it is dropped. If the driver panics, callers that cast would otherwise wait for
/// ever, and the links would stay up, so that the other members would not see this one end.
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
    /// A copy of the list that `casts` has, so that noticing a change takes no lock.
    cast_receivers: Vec<PeerId>,
    bulk: Bulk,
    pub(crate) storage: Option<Storage>,
    pub(crate) layers: Layers,
    pub(crate) readers: Readers,
    pub(crate) replies: Replies,
    pub(super) users: LocalUsers,
}

impl Outputs {
    pub(crate) fn new(
        mesh: Mesh,
        casts: Arc<Casts>,
        storage: Option<Storage>,
        layers: Layers,
        readers: Readers,
        replies: Replies,
    ) -> Self {
        Self {
            mesh,
            casts,
            cast_receivers: Vec::new(),
            bulk: Bulk::default(),
            storage,
            layers,
            readers,
            replies,
            users: LocalUsers::default(),
        }
    }

    pub(crate) fn mesh(&self) -> &Mesh {
        &self.mesh
    }

    /// Returns the guard that the driver holds for as long as it runs.
    pub(super) fn abort_on_panic(&self) -> Abort {
        Abort { mesh: self.mesh.clone(), casts: self.casts.clone() }
    }

    /// Directs casts to the members that are in reach. The log of connections also records their links as accepted.
    pub(super) fn update_cast_receivers(&mut self, group: &Group) {
        let is_unchanged = group.peer_view().cast_receivers().eq(self.cast_receivers.iter().copied());
        if is_unchanged {
            return;
        }
        self.cast_receivers = group.peer_view().cast_receivers().collect();
        self.mesh.record_members(&self.cast_receivers);
        self.casts.set_partners(self.cast_receivers.clone());
    }

    /// Carries out an action on the links to other members.
    pub(super) fn carry_out_net(&mut self, action: NetAction) {
        let shared = &self.layers.shared;
        match action {
            NetAction::Send(to, message) => self.send(to, &message),
            NetAction::SendEnvelope(OutgoingEnvelope { to, tag, content }) => {
                shared.exchange.send(&to, tag, &[&content])
            }
            NetAction::TakeEnvelope { from, tag, content } => shared.exchange.handle_envelope(from, tag, content),
            NetAction::Contact(peer) => shared.exchange.handle_peer(peer, true),
            NetAction::Lost(peer) => shared.exchange.handle_peer(peer, false),
            NetAction::Dial { peer, address, eager } => self.mesh.add_member(peer, address, eager),
            NetAction::Seek(peer, address) => self.mesh.remember(peer, address),
            NetAction::Bar(peers) => self.mesh.set_barred(peers),
            NetAction::Refuse(peers) => self.mesh.set_foreign(peers),
            NetAction::Disconnect(peer) => self.mesh.disconnect(peer),
            NetAction::Require(level) => self.mesh.require_version(level.protocol_version()),
        }
    }

    /// Passes events on to the readers, and answers the callers whose entries they confirm.
    pub(super) fn tell_news(&mut self, news: News) {
        self.replies.handle_entries(&news);
        self.readers.push(news);
    }

    /// Passes an update on to the readers.
    pub(super) fn tell_update(&mut self, update: Update) {
        // The final outcome of a private message becomes an event only if no caller has got it as an answer.
        if let Update::Kept(kept) = &update {
            let has_told_caller = self.replies.handle_attempt(kept);
            if has_told_caller || kept.state == KeptState::Waiting {
                return;
            }
        }
        self.readers.push(update);
    }

    /// Answers the caller of a request, after delivering the events that came before the answer.
    pub(super) fn answer(&mut self, request: RequestNumber, answer: Answer) {
        // An answer about locks goes out without waiting for the earlier events.
        if !matches!(answer, Answer::Service(ServiceAnswer::Keyspace(_))) {
            self.readers.flush();
        }
        self.replies.handle_answer(request, answer);
    }

    /// Encodes a message for other members, and sends it at once if it is urgent. Any other waits for `send_bulk`.
    fn send(&mut self, to: Vec<PeerId>, message: &Outgoing) {
        // The mesh cannot read messages, so it must be told for its log of connections that a newcomer was refused.
        if let Some((newcomer, refusal)) = message.refusal()
            && to.contains(&newcomer)
        {
            self.mesh.record_rejection(newcomer, refusal);
        }
        let frame = match message.to_frame() {
            Ok(frame) => frame,
            Err(error) => {
                tracing::error!(target: LOG_TARGET, %error, kind = message.kind(), "a message that cannot be sent");
                return;
            }
        };
        // Urgent messages, such as those of an election, overtake the others, so that a flood cannot delay them.
        if message.class() == Class::Urgent {
            self.mesh.multicast_urgent(&to, &frame);
            return;
        }
        if !self.bulk.has_room_for(&frame) {
            self.send_bulk();
        }
        self.bulk.push(to, frame);
    }

    /// Hands the gathered messages to the mesh, in one batch for each peer. Here they enter the crate `transport`.
    fn send_bulk(&mut self) {
        let bulk = std::mem::take(&mut self.bulk);
        for (to, frames) in bulk.writes() {
            let mut batch = Batch::default();
            for frame in frames {
                if let Err(error) = batch.push(&[frame]) {
                    tracing::error!(target: LOG_TARGET, %error, "a message that cannot be sent");
                }
            }
            self.mesh.multicast(to, batch);
        }
    }

    /// Sends the messages so far, delivers the events, and answers the callers whose wait is over.
    pub(super) fn flush(&mut self, member: &Member) {
        let group = member.group();
        // A member that got a snapshot in place of entries has no events for them, and the application must know.
        if let Some(index) = group.missed_through() {
            self.readers.report(Report::Missed(index));
        }
        self.replies.handle_covered(|id| group.backlog().has_settled(id), |id| group.history().withholding().fate(id));
        // A caller of `say` is answered only after the mesh has its message, and the readers have its event.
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
        // Neither casts nor chat messages go out while some link's queue is full, so waiting casts must not wake the
        // driver then.
        let can_send = async { if mesh.is_congested() { mesh.uncongested().await } else { casts.filled().await } };
        select(pin!(can_send), pin!(readers.room())).await;
    }

    /// Ends all casts, and says goodbye to the other members. It takes no longer than `limit`.
    pub(super) async fn say_goodbye(&mut self, limit: Duration) {
        self.casts.end();
        self.mesh.close(Farewell::Left, limit).await;
    }
}
