//! The driver of the [`Chat`], which sits between the group and the readers of its events.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};

use chat::{Action, Annotation, Chat, Guests, Kept, KeptState, Notice, Person, Receipt, Role, TAG_CHAT, Verdict};
use futures::channel::oneshot;
use group::extension::Extension;
use group::{Event, Group, LeftReason, Member, Name, News, Via};
use history::MessageId;
use overlay::{Incarnation, PeerId};
use transport::Mesh;

use super::outputs::Outputs;
use super::readers::Readers;
use crate::clock::now;
use crate::exchange::Exchange;
use crate::files::Files;
use crate::update::Update;

/// The most updates that wait for this member's admission. A newcomer learns of every retraction there ever was.
const MAX_EARLY_UPDATES: usize = 512;

/// What the driver shares with the member's other threads.
#[derive(Clone, Debug)]
pub(crate) struct Shared {
    pub(crate) exchange: Arc<Exchange>,
    pub(crate) files: Arc<Files>,
    /// The latest guests, so that checking a token costs the driver nothing.
    pub(crate) guests: Arc<Mutex<Arc<Guests>>>,
}

pub(crate) struct Layers {
    pub(crate) chat: Chat,
    shared: Shared,
    secrets: Vec<chat::SecretTag>,
    /// The updates from before the first events, which are this member's own arrival and its leader.
    early: Option<VecDeque<Update>>,
    /// The callers that wait until all reachable members have a change.
    spreading: Vec<(Receipt, oneshot::Sender<()>)>,
    /// The callers that wait for the first attempt to deliver a private message that may wait.
    attempts: BTreeMap<MessageId, oneshot::Sender<Kept>>,
}

impl Layers {
    pub(crate) fn new(chat: Chat, shared: Shared) -> Self {
        let (spreading, attempts) = Default::default();
        Self { chat, shared, secrets: Vec::new(), early: Some(VecDeque::new()), spreading, attempts }
    }

    pub(crate) fn await_spread(&mut self, receipt: Receipt, caller: oneshot::Sender<()>) {
        self.spreading.push((receipt, caller));
    }

    pub(crate) fn await_attempt(&mut self, id: MessageId, caller: oneshot::Sender<Kept>) {
        self.attempts.insert(id, caller);
    }

    /// Tells the chat if the group's secrets have changed.
    pub(crate) fn follow_secrets(&mut self, mesh: &Mesh) {
        let secrets: Vec<_> = mesh.secrets().iter().map(|secret| secret.id().0).collect();
        if secrets != self.secrets {
            self.secrets.clone_from(&secrets);
            self.chat.set_secrets(secrets, now().instant);
        }
    }

    /// Takes the group's inputs for the chat, and does what the chat wants done.
    pub(crate) fn drive(&mut self, group: &mut Group, outputs: &mut Outputs) {
        while let Some(extension) = group.poll_extension() {
            self.handle_extension(extension);
        }
        let (mut records, mut sends, mut has_new_guests) = (Vec::new(), Vec::new(), false);
        while let Some(action) = self.chat.poll_action() {
            match action {
                Action::Send(to, content) => sends.push((to, content)),
                Action::Store(record) => records.push(record),
                Action::Notify(Notice::Guests) => has_new_guests = true,
                Action::Notify(notice) => self.handle_notice(notice, &mut outputs.readers),
                _ => {}
            }
        }
        // A peer that hears that this member has a token may send its bearer here at once.
        if has_new_guests {
            *self.shared.guests.lock().unwrap_or_else(PoisonError::into_inner) = self.chat.guests().clone();
            self.update(Update::Guests, &mut outputs.readers);
        }
        sends.iter().for_each(|(to, content)| self.shared.exchange.send(to, TAG_CHAT, &[content]));
        if let Some(storage) = outputs.storage.as_mut().filter(|_| !records.is_empty()) {
            drop(storage.save_records(records));
        }
    }

    /// Ends a turn of the driver. Returns true if the group has new outputs.
    pub(crate) fn finish_turn(&mut self, group: &mut Group, outputs: &mut Outputs) -> bool {
        let is_over = |(receipt, caller): &mut (Receipt, oneshot::Sender<()>)| {
            caller.is_canceled() || self.chat.has_spread(*receipt)
        };
        self.spreading.extract_if(.., is_over).for_each(|(_, caller)| _ = caller.send(()));
        if !group.is_member() {
            return false;
        }
        self.early.take().into_iter().flatten().for_each(|update| outputs.readers.push(update));
        if !self.chat.has_mail() {
            return false;
        }
        let now = now();
        let due = self.chat.poll_deliveries(|| group.next_private_id(), now.wall);
        due.into_iter().for_each(|private| group.redeliver(private, now));
        true
    }

    pub(super) fn handle_admitted(&mut self, members: &[Member], group: &Group) {
        members.iter().for_each(|member| self.handle_joined(member.id, member.name.clone(), member.via, group));
    }

    /// Passes the group's news on to the readers. A batch stays whole unless the chat has something to say about it.
    pub(super) fn handle_news(&mut self, news: News, group: &Group, readers: &mut Readers) {
        if news.event().is_none() && news.batch().is_none_or(|ids| !self.chat.concerns(ids)) {
            return readers.push(news);
        }
        let now = now();
        for event in news {
            if let Event::Joined { id, name, via, .. } = &event {
                self.handle_joined(*id, name.clone(), *via, group);
            }
            let is_moving = matches!(&event, Event::Left { id, reason, .. } if self.is_moving(*id, *reason));
            match (self.chat.handle_event(&event, now), event) {
                (Verdict::Drop, _) => {}
                (Verdict::Annotate(annotation), Event::Message(message)) => {
                    readers.push(Update::Annotated(message, Box::new(annotation)));
                }
                (_, event) if is_moving => readers.push(Update::Moving(event)),
                (_, event) => readers.push(event),
            }
        }
    }

    fn handle_extension(&mut self, extension: Extension) {
        let Shared { exchange, files, .. } = &self.shared;
        match extension {
            Extension::Contact(peer) => {
                self.chat.handle_contact(peer, now().instant);
                exchange.handle_peer(peer, true);
                files.handle_members();
            }
            Extension::Lost(peer) => {
                self.chat.handle_lost(peer);
                exchange.handle_peer(peer, false);
                files.handle_members();
            }
            Extension::Envelope(from, TAG_CHAT, content) => self.chat.handle_message(from, &content, now().instant),
            Extension::Envelope(from, tag, content) => exchange.handle_envelope(from, tag, content),
            Extension::Annotation(message, tag, content) => {
                Annotation::decode(tag, &content)
                    .into_iter()
                    .for_each(|read| self.chat.handle_annotation(message, read));
            }
            _ => {}
        }
    }

    fn handle_notice(&mut self, notice: Notice, readers: &mut Readers) {
        match notice {
            Notice::Retracted(id) => self.update(Update::Retracted(id), readers),
            Notice::Withdrawn(file) => self.shared.files.remove(file),
            Notice::Pages => self.update(Update::Pages, readers),
            Notice::Kept(kept) => {
                // A caller who still waits gets the outcome as the answer.
                let is_answer = self.attempts.remove(&kept.id).is_some_and(|caller| caller.send(kept.clone()).is_ok());
                if !is_answer && kept.state != KeptState::Waiting {
                    self.update(Update::Kept(kept), readers);
                }
            }
            _ => {}
        }
    }

    fn handle_joined(&mut self, id: PeerId, name: Name, via: Via, group: &Group) {
        let has_disk =
            || group.roster().any(|member| member.rank.peer == id && member.incarnation != Incarnation::only(id));
        let role = match via {
            Via::Gateway => Role::User,
            Via::Peer if has_disk() => Role::Member,
            Via::Peer => Role::Diskless,
        };
        self.chat.handle_joined(id, name, role, now().wall);
    }

    /// Returns true for a guest whose member failed, or who has gone over to another.
    fn is_moving(&self, id: PeerId, reason: LeftReason) -> bool {
        let guest = self.chat.guests().get(Person::of(id));
        let serial = id.uuid().as_u64_pair().0 as u16;
        guest.is_some_and(|guest| reason == LeftReason::Failed || guest.person.user_id(guest.home, serial) != id)
    }

    fn update(&mut self, update: Update, readers: &mut Readers) {
        let Some(early) = &mut self.early else { return readers.push(update) };
        early.push_back(update);
        if early.len() > MAX_EARLY_UPDATES {
            early.pop_front();
        }
    }
}

impl Drop for Layers {
    fn drop(&mut self) {
        self.shared.exchange.close();
        self.shared.files.close();
    }
}
