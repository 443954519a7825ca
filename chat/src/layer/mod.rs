//! The wiring between the group and the [`Chat`], which filters the group's events on their way to the application.
//!
//! The group knows only plain messages, and the chat does not own the group. So [`ChatLayer`] shows the chat each
//! output of the group, and carries out what the chat asks for in return. For example, the group reports Ben's message,
//! and the chat knows from its annotation that it is a reply, so the application gets an [`Update::Annotated`]. A
//! private message to this member may wait here for the disk, because its sender stops repeating it once it has a
//! receipt.

pub mod authors;
mod edits;
mod erasure;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;

use group::layer::{LayerInput, OutgoingEnvelope};
use group::tags::{TAG_CHAT, TAG_EXTENDED_FACTS};
use group::{Direct, Event, Group, LeftReason, Name, News, Now, Private, Via};
use history::MessageId;
use overlay::{Incarnation, PeerId};

use self::authors::AuthorSearch;
pub use self::edits::Edits;
pub use self::erasure::Erasure;
use crate::action::Action;
use crate::annotation::Annotation;
use crate::chat::Chat;
use crate::chat::feed::Verdict;
use crate::guests::SecretTag;
use crate::holdback::{self, Holdback, Released};
use crate::id::Person;
use crate::messages::rooms::RoomList;
use crate::names::directory::Role;
use crate::output::{Barrier, ChatAction, ChatDiskAction, ChatObservation, FileAction, Outbox, Output};
use crate::setup::Reading;
use crate::update::Update;

/// The most updates that wait for this member's admission. A newcomer learns of every retraction there ever was.
const MAX_EARLY_UPDATES: usize = 512;

/// The most private messages whose senders get a receipt once the owner has read them. The oldest is forgotten first.
const MAX_UNACKNOWLEDGED: usize = 4096;

/// A member's [`Chat`], together with the events and receipts that wait between it, the group and the application.
#[derive(Clone, Debug)]
pub struct ChatLayer {
    chat: Chat,
    holdback: Holdback,
    authors: AuthorSearch,
    reading: Reading,
    /// The private messages that were shown but are not on the disk, each with the member that sent it.
    unacknowledged: VecDeque<(MessageId, PeerId)>,
    secrets: Vec<SecretTag>,
    /// The rooms as the driver knows them.
    rooms: Arc<RoomList>,
    /// The updates that wait for the first events, which are this member's own arrival and its leader.
    early: Option<VecDeque<Update>>,
}

impl ChatLayer {
    /// Wraps a chat. `reading` says when a private message to this member counts as received.
    pub fn new(chat: Chat, reading: Reading) -> Self {
        Self {
            chat,
            holdback: Holdback::default(),
            authors: AuthorSearch::default(),
            reading,
            unacknowledged: VecDeque::new(),
            secrets: Vec::new(),
            rooms: Arc::default(),
            early: Some(VecDeque::new()),
        }
    }

    /// Returns the chat.
    pub fn get(&self) -> &Chat {
        &self.chat
    }

    /// Returns the chat, for a command. What that causes comes out when this layer is next polled.
    pub fn get_mut(&mut self) -> &mut Chat {
        &mut self.chat
    }

    /// Tells the chat which of the group's secrets this member accepts, if they have changed.
    pub fn handle_secrets(&mut self, secrets: Vec<SecretTag>, now: Instant) {
        if secrets != self.secrets {
            self.secrets.clone_from(&secrets);
            self.chat.set_secrets(secrets, now);
        }
    }

    /// Takes a change of the reachable peers, an envelope or an annotation. Returns true for an envelope of the chat.
    pub fn handle_input(&mut self, input: &LayerInput, now: Now) -> bool {
        match input {
            LayerInput::Contact(peer) => {
                self.holdback.handle_contact(now.wall);
                self.chat.handle_contact(*peer, now.instant);
            }
            LayerInput::Lost(peer) => self.chat.handle_lost(*peer),
            LayerInput::Envelope(from, TAG_CHAT, content) => self.chat.handle_message(*from, content, now.instant),
            LayerInput::Envelope(from, TAG_EXTENDED_FACTS, content) => {
                self.chat.handle_extended_message(*from, content, now.instant);
            }
            LayerInput::Annotation(message, tag, content) => {
                if let Some(annotation) = Annotation::decode(*tag, content) {
                    self.chat.handle_annotation(*message, &annotation);
                }
            }
            LayerInput::Envelope(..) | LayerInput::Skipped(..) => {}
        }
        matches!(input, LayerInput::Envelope(_, TAG_CHAT | TAG_EXTENDED_FACTS, _))
    }

    /// Shows the chat an output of the group, and passes it on.
    pub fn handle_output(&mut self, output: group::Output, group: &mut Group, outbox: &mut Outbox, now: Now) {
        let is_new_author =
            matches!(&output, group::Output::News(news) if authors::follow(news, &mut self.chat, group));
        if self.authors.advance(&mut self.chat, group) || is_new_author {
            self.announce_authors(outbox);
        }
        // A batch stays whole unless the chat has something to say about it.
        let concerns = |news: &News| {
            news.event().is_some()
                || news.batch().is_some_and(|ids| self.holdback.is_active() || self.chat.concerns(ids))
        };
        match output {
            group::Output::News(news) if concerns(&news) => {
                for event in news {
                    let released = self.holdback.handle_event(event, &self.chat, group, outbox, now);
                    self.pass_on(released, group, outbox, now);
                }
                return;
            }
            group::Output::Direct(direct) if direct.user == group.me().id => {
                return self.receive(direct, group, outbox, now);
            }
            group::Output::Direct(ref direct) => self.chat.handle_private(&direct.private, direct.user),
            group::Output::Bar(ref peers) => self.chat.handle_removed(peers.iter().map(|(peer, _)| *peer)),
            group::Output::Admitted(ref members) => {
                members.iter().for_each(|member| self.handle_joined(member.id, &member.name, member.via, group, now));
            }
            group::Output::Delivered(id, delivered) => self.chat.handle_delivered(id, delivered),
            _ => {}
        }
        outbox.push_back(Output::Group(output));
    }

    /// Takes the disk's verdict on a private message to this member. Its sender gets a receipt if it is stored.
    pub fn handle_kept(&mut self, sender: PeerId, id: MessageId, is_stored: bool, group: &mut Group) {
        if is_stored {
            self.take_unacknowledged(id);
        }
        group.handle_handed(sender, id, is_stored);
    }

    /// A message that its recipient has read is delivered, even if the inbox was full or the disk has failed.
    pub fn handle_read(&mut self, id: MessageId, group: &mut Group) {
        self.chat.mark_read(id);
        if let Some(sender) = self.take_unacknowledged(id) {
            group.handle_handed(sender, id, true);
        }
    }

    /// Returns true if private messages to this member wait in the inbox until they are seen.
    pub(crate) fn has_inbox(&self) -> bool {
        matches!(self.reading, Reading::Later | Reading::AtTerminal)
    }

    /// Puts a private message that a keeper has held into the inbox, and shows it. Returns false if there is no room.
    pub(crate) fn receive_from_keeper(
        &mut self,
        private: Private,
        group: &Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> bool {
        // The inbox has one quota for the messages that members send for themselves, and one for those of their users.
        let is_from_user = matches!(self.chat.person(private.from_id), Some((_, Role::Guest | Role::User)));
        let sender = if is_from_user { group.me().id } else { private.from_id };
        let is_kept = self.keep(private.clone(), sender, outbox, now);
        if is_kept {
            self.chat.handle_private(&private, group.me().id);
            outbox.push_back(Output::News(Event::Private(private).into()));
        }
        is_kept
    }

    /// Turns everything that the chat wants done into outputs.
    pub fn drain_actions(&mut self, outbox: &mut Outbox) {
        if !Arc::ptr_eq(&self.rooms, self.chat.rooms()) {
            let known = std::mem::replace(&mut self.rooms, self.chat.rooms().clone());
            outbox.extend((known != self.rooms).then(|| Output::App(ChatAction::Rooms(self.rooms.clone()))));
        }
        let mut first = self.chat.poll_action();
        if first.is_none() {
            return;
        }
        let mut records = Vec::new();
        let mut sends = Vec::new();
        let mut has_new_guests = false;
        while let Some(action) = first.take().or_else(|| self.chat.poll_action()) {
            match action {
                Action::Send(to, content) => sends.push(Output::Send(OutgoingEnvelope { to, tag: TAG_CHAT, content })),
                Action::SendExtended(to, content) => {
                    sends.push(Output::Send(OutgoingEnvelope { to, tag: TAG_EXTENDED_FACTS, content }));
                }
                Action::Store(record) => records.push(record),
                Action::Notify(Update::Guests) => has_new_guests = true,
                Action::DeleteFile(file) => outbox.push_back(Output::File(FileAction::Delete(file))),
                Action::Notify(update) => self.notify(update, outbox),
            }
        }
        // The guests come first: a peer that hears that this member knows a token may send its bearer here at once.
        if has_new_guests {
            outbox.push_back(Output::App(ChatAction::Guests(self.chat.guests().clone())));
            self.notify(Update::Guests, outbox);
        }
        outbox.extend(sends);
        if !records.is_empty() {
            outbox.push_back(Output::Store(records));
        }
    }

    /// Passes on the older messages that no longer wait. Once this member is admitted, also releases the early updates
    /// and sends the waiting messages that are due. Returns true if there was work.
    pub fn poll(&mut self, group: &mut Group, outbox: &mut Outbox, now: Now) -> bool {
        let released = self.holdback.poll(&self.chat, now.instant);
        if !released.is_empty() {
            self.pass_on(released, group, outbox, now);
        } else if !group.is_member() {
            return false;
        } else if let Some(early) = self.early.take() {
            let topic = self.chat.topic().filter(|topic| !topic.text.is_empty()).cloned().map(Update::Topic);
            let others = early.into_iter().filter(|update| !matches!(update, Update::Topic(_)));
            outbox.extend(others.chain(topic).map(Output::Update));
            if self.reading == Reading::AtOnce {
                self.replay_unseen(outbox);
            }
        } else if self.authors.advance(&mut self.chat, group) {
            self.announce_authors(outbox);
        } else if self.chat.has_mail() && holdback::has_facts(&self.chat, group) {
            // Without the facts, a guest could pass for a gateway's client, and a removed guest's messages would go
            // out.
            for private in self.chat.poll_deliveries(|| group.next_private_id(), now.wall) {
                group.redeliver(private, now);
            }
        } else {
            return false;
        }
        true
    }

    /// Returns the earliest time at which the chat has something due, or held-back events must be released.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.chat.poll_timeout().into_iter().chain(self.holdback.poll_timeout()).min()
    }

    /// Keeps a private message to this member. Its sender repeats it until it has a receipt.
    fn receive(&mut self, Direct { private, sender, .. }: Direct, group: &mut Group, outbox: &mut Outbox, now: Now) {
        let id = private.id;
        self.chat.handle_private(&private, group.me().id);
        if self.chat.inbox().has_copy_of(&private) {
            return outbox.push_back(Output::Disk(ChatDiskAction::Flush(Barrier::Receipt { sender, id })));
        }
        let is_kept = self.keep(private.clone(), sender, outbox, now);
        // A full inbox hides nothing from somebody who is watching the terminal.
        if is_kept || self.reading == Reading::AtTerminal {
            self.show_once(private, sender, outbox);
        }
        if is_kept {
            outbox.push_back(Output::Disk(ChatDiskAction::Flush(Barrier::Receipt { sender, id })));
        } else {
            group.handle_handed(sender, id, false);
        }
    }

    /// Puts a message into the inbox, and has it stored. Returns false if there is no room.
    fn keep(&mut self, private: Private, sender: PeerId, outbox: &mut Outbox, now: Now) -> bool {
        let is_kept = if self.reading == Reading::AtTerminal {
            self.chat.receive_for_person(private, sender, now)
        } else {
            self.chat.receive(private, sender, now)
        };
        self.drain_actions(outbox);
        is_kept
    }

    fn show_once(&mut self, private: Private, sender: PeerId, outbox: &mut Outbox) {
        if self.unacknowledged.contains(&(private.id, sender)) {
            return;
        }
        if self.unacknowledged.len() == MAX_UNACKNOWLEDGED {
            self.unacknowledged.pop_front();
        }
        self.unacknowledged.push_back((private.id, sender));
        outbox.push_back(Output::News(Event::Private(private).into()));
    }

    fn take_unacknowledged(&mut self, id: MessageId) -> Option<PeerId> {
        let at = self.unacknowledged.iter().position(|(other, _)| *other == id)?;
        self.unacknowledged.remove(at).map(|(_, sender)| sender)
    }

    /// Gives a program what a headless run has kept. It gets nothing that a terminal has shown.
    fn replay_unseen(&mut self, outbox: &mut Outbox) {
        for private in self.chat.unseen() {
            if !self.chat.inbox().awaits_person(private.id) {
                self.chat.mark_seen(private.id);
                outbox.push_back(Output::News(Event::Private(private).into()));
            }
        }
    }

    fn pass_on(&mut self, events: Released, group: &Group, outbox: &mut Outbox, now: Now) {
        let omitted = events.iter().filter(|(_, is_omitted)| *is_omitted).count() as u64;
        if omitted > 0 {
            outbox.push_back(Output::Update(Update::Omitted(omitted)));
        }
        for (event, is_omitted) in events {
            outbox.push_back(if is_omitted {
                Output::Observation(ChatObservation::Hidden(event))
            } else {
                self.filter(event, group, now)
            });
        }
    }

    fn filter(&mut self, mut event: Event, group: &Group, now: Now) -> Output {
        if let Event::Joined { id, name, via, known, .. } = &mut event {
            *known &= *via == Via::Peer || !self.chat.is_namesake(*id, name);
            self.handle_joined(*id, name, *via, group, now);
        }
        if let Event::Renamed { id, to, .. } = &event {
            self.handle_renamed(*id, to, group, now);
        }
        let is_moving = matches!(&event, Event::Left { id, reason, .. } if self.is_moving(*id, *reason));
        match (self.chat.handle_event(&event, now), event) {
            (Verdict::Drop, event) => Output::Observation(ChatObservation::Hidden(event)),
            (Verdict::Annotate(annotation), Event::Message(message)) => {
                Output::Update(Update::Annotated(message, annotation.into()))
            }
            (_, event) if is_moving => Output::Update(Update::Moving(event)),
            (_, event) => Output::News(event.into()),
        }
    }

    fn handle_joined(&mut self, id: PeerId, name: &Name, via: Via, group: &Group, now: Now) {
        let has_disk =
            || group.roster().any(|member| member.rank.peer == id && member.incarnation != Incarnation::only(id));
        let role = match via {
            Via::Gateway => Role::User,
            Via::Peer if has_disk() => Role::Member,
            Via::Peer => Role::Diskless,
        };
        self.chat.handle_joined(id, name.clone(), role, now.wall);
    }

    /// Records the new name of this member's guest, who must keep it at the next member even if the group gave it
    /// unasked.
    ///
    /// A member that resumes may bring back a guest who has moved meanwhile. That clash of a person with themselves
    /// passes, so the name that settles it is not kept.
    fn handle_renamed(&mut self, id: PeerId, name: &Name, group: &Group, now: Now) {
        let person = Person::of(id);
        let is_hosted = self.chat.guests().get(person).is_some_and(|guest| guest.home == group.me().id);
        let is_here_twice = || group.members().iter().any(|other| other.id != id && Person::of(other.id) == person);
        if is_hosted && group.user_name(id).is_some() && !is_here_twice() {
            self.chat.host(person, name.clone(), now.instant);
        }
    }

    /// Returns true for a guest whose member has failed, or who has moved to another.
    fn is_moving(&self, id: PeerId, reason: LeftReason) -> bool {
        let guest = self.chat.guests().get(Person::of(id));
        let serial = id.uuid().as_u64_pair().0 as u16;
        guest.is_some_and(|guest| reason == LeftReason::Failed || guest.person.user_id(guest.home, serial) != id)
    }

    /// Readers ask for the names when they begin, so they need no news from before the admission.
    fn announce_authors(&self, outbox: &mut Outbox) {
        if self.early.is_none() {
            outbox.push_back(Output::Update(Update::Authors));
        }
    }

    fn notify(&mut self, update: Update, outbox: &mut Outbox) {
        let Some(early) = &mut self.early else { return outbox.push_back(Output::Update(update)) };
        // No message has been shown yet, and each will come with its room and its earlier versions.
        if matches!(update, Update::Room(_) | Update::Edited(..)) {
            return;
        }
        early.push_back(update);
        if early.len() > MAX_EARLY_UPDATES {
            early.pop_front();
        }
    }
}
