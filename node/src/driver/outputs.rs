//! The way out: each output of the group goes to the mesh, to the storage, to readers of events or to callers.

use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::select;
use group::{Group, Outgoing, Output};
use overlay::{Class, Farewell, PeerId};
use transport::{Batch, Mesh};

use super::readers::Readers;
use super::replies::Replies;
use super::users::LocalUsers;
use crate::cast::Casts;
use crate::storage::Storage;

/// The most bytes of bulk messages that go out together. A link takes them all or none, so a longer run would lose
/// more.
const MAX_BULK_BYTES: usize = 256 * 1024;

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

/// The destinations of everything that the group wants done.
pub(crate) struct Outputs {
    mesh: Mesh,
    casts: Arc<Casts>,
    /// The receivers of casts.
    partners: Vec<PeerId>,
    /// The bulk messages that go out together, and their receivers.
    bulk: (Vec<PeerId>, Batch),
    pub(crate) storage: Option<Storage>,
    pub(crate) readers: Readers,
    pub(crate) replies: Replies,
    pub(super) users: LocalUsers,
}

impl Outputs {
    pub(super) fn new(
        (mesh, casts): (Mesh, Arc<Casts>),
        storage: Option<Storage>,
        readers: Readers,
        replies: Replies,
    ) -> Self {
        Self {
            mesh,
            casts,
            partners: Vec::new(),
            bulk: Default::default(),
            storage,
            readers,
            replies,
            users: LocalUsers::default(),
        }
    }

    pub(crate) fn mesh(&self) -> &Mesh {
        &self.mesh
    }

    pub(super) fn abort_on_panic(&self) -> Abort {
        Abort { mesh: self.mesh.clone(), casts: self.casts.clone() }
    }

    /// Casts go to the group's partners from now on.
    pub(super) fn follow_partners(&mut self, group: &Group) {
        if !group.has_partners(&self.partners) {
            self.partners = group.partners();
            self.casts.set_partners(self.partners.clone());
        }
    }

    /// Carries out one output of the group.
    pub(super) fn carry_out(&mut self, output: Output) {
        match output {
            Output::Send(to, message) => self.send(to, &message),
            Output::Dial { peer, address, eager } => self.mesh.add_member(peer, address, eager),
            Output::Bar(peers) => self.mesh.set_barred(peers.into_iter().collect()),
            Output::Write(_) | Output::Read(_) | Output::Keep(_) | Output::Forget(..) => {
                // Without a disk, the group asks for none of this.
                if let Some(storage) = &mut self.storage {
                    storage.carry_out(output, Instant::now());
                }
            }
            Output::Admitted(members) => self.replies.handle_start(Ok(members)),
            // The caller first hears what happened before the answer.
            Output::Delivered(message, delivered) => {
                self.readers.flush();
                self.replies.handle_delivered(message, delivered);
            }
            Output::Members(id, answer) => self.answer(id, answer),
            Output::Calculated(id, answer) => self.answer(id, answer),
            Output::Requested(id, answer) => self.answer(id, answer),
            Output::Removed(id, answer) => self.answer(id, answer),
            Output::Allowed(id, answer) => self.answer(id, answer),
            Output::Proposed(id, answer) => self.answer(id, answer),
            Output::Voted(id, answer) => self.answer(id, answer),
            Output::Renamed(id, answer) => self.answer(id, answer),
            Output::User(id, outcome) => self.users.handle_admission(id, outcome),
            Output::Direct(direct) => {
                // The user first hears what happened before the line.
                self.readers.flush();
                self.users.deliver(direct);
            }
            // The driver itself carries these out.
            Output::Execute(_) | Output::Refused(_) | Output::NotJoined(_) => {}
            Output::News(_) | Output::Depart | Output::Expelled => {}
        }
    }

    fn answer(&mut self, id: u64, answer: impl std::any::Any) {
        self.readers.flush();
        self.replies.handle_answer(id, answer);
    }

    fn send(&mut self, to: Vec<PeerId>, message: &Outgoing) {
        if let Some((newcomer, refusal)) = message.refusal().filter(|(newcomer, _)| to.contains(newcomer)) {
            self.mesh.record_rejection(newcomer, refusal);
        }
        let frame = match message.to_frame() {
            Ok(frame) => frame,
            Err(error) => return tracing::error!(%error, kind = message.kind(), "a message that cannot be sent"),
        };
        if message.class() == Class::Urgent {
            return self.mesh.multicast_urgent(&to, &frame);
        }
        if self.bulk.0 != to || self.bulk.1.bytes() + frame.len() > MAX_BULK_BYTES {
            self.send_bulk();
            self.bulk.0 = to;
        }
        if let Err(error) = self.bulk.1.push(&[&frame]) {
            tracing::error!(%error, kind = message.kind(), "a message that cannot be sent");
        }
    }

    /// Sends the bulk messages so far. Several in a row to the same peers go out in one write.
    fn send_bulk(&mut self) {
        let (to, batch) = std::mem::take(&mut self.bulk);
        if !batch.is_empty() {
            self.mesh.multicast(&to, batch);
        }
    }

    /// Sends the messages so far, delivers the events, and answers the callers that wait for a line, an admission or a
    /// place in the history.
    pub(super) fn flush(&mut self, confirmed: u64) {
        self.send_bulk();
        self.readers.flush();
        self.replies.flush();
        self.users.flush();
        self.replies.handle_confirmed(confirmed);
    }

    /// Sends all waiting casts in one write. Returns true if there were any.
    pub(super) fn send_casts(&self) -> bool {
        self.casts.send()
    }

    /// Waits until the driver can do what it could not do before: send casts, take lines, or read the mesh.
    pub(super) async fn change(&self) {
        let casts = async {
            if self.mesh.is_congested() {
                self.mesh.uncongested().await;
            } else {
                self.casts.filled().await;
            }
        };
        select(pin!(casts), pin!(self.readers.room())).await;
    }

    /// Ends all casts, and says goodbye to the other members, in `limit` at most.
    pub(super) async fn say_goodbye(&self, limit: Duration) {
        self.casts.end();
        self.mesh.close(Farewell::Left, limit).await;
    }
}
