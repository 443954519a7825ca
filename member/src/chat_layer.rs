//! The wiring between the group and the [`Chat`], which filters the group's events on their way to the application.

use std::collections::VecDeque;
use std::time::Instant;

use chat::{Action, Annotation, Chat, Notice, Person, Role, SecretTag, TAG_CHAT, Verdict};
use group::extension::Extension;
use group::{Event, Group, LeftReason, Name, News, Now, Via};
use overlay::{Incarnation, PeerId};

use crate::output::{Outbox, Output};

/// The most notices that wait for this member's admission. A newcomer learns of every retraction there ever was.
const MAX_EARLY_NOTICES: usize = 512;

#[derive(Clone, Debug)]
pub(crate) struct ChatLayer {
    chat: Chat,
    secrets: Vec<SecretTag>,
    /// The notices that wait for the first events, which are this member's own arrival and its leader.
    early: Option<VecDeque<Notice>>,
}

impl ChatLayer {
    pub(crate) fn new(chat: Chat) -> Self {
        Self { chat, secrets: Vec::new(), early: Some(VecDeque::new()) }
    }

    pub(crate) fn get(&self) -> &Chat {
        &self.chat
    }

    pub(crate) fn get_mut(&mut self) -> &mut Chat {
        &mut self.chat
    }

    pub(crate) fn handle_secrets(&mut self, secrets: Vec<SecretTag>, now: Instant) {
        if secrets != self.secrets {
            self.secrets.clone_from(&secrets);
            self.chat.set_secrets(secrets, now);
        }
    }

    pub(crate) fn handle_extension(&mut self, extension: Extension, outbox: &mut Outbox, now: Instant) {
        match &extension {
            Extension::Contact(peer) => self.chat.handle_contact(*peer, now),
            Extension::Lost(peer) => self.chat.handle_lost(*peer),
            Extension::Envelope(from, TAG_CHAT, content) => return self.chat.handle_message(*from, content, now),
            Extension::Annotation(message, tag, content) => {
                if let Some(annotation) = Annotation::decode(*tag, content) {
                    self.chat.handle_annotation(*message, annotation);
                }
                return;
            }
            _ => {}
        }
        outbox.push_back(Output::Extension(extension));
    }

    /// Shows the chat an output of the group, and passes it on.
    pub(crate) fn handle_output(&mut self, output: group::Output, group: &Group, outbox: &mut Outbox, now: Now) {
        // A batch stays whole unless the chat has something to say about it.
        let concerns = |news: &News| news.event().is_some() || news.batch().is_some_and(|ids| self.chat.concerns(ids));
        match output {
            group::Output::News(news) if concerns(&news) => {
                return outbox.extend(news.map(|event| self.filter(event, group, now)));
            }
            group::Output::Admitted(ref members) => {
                members.iter().for_each(|member| self.handle_joined(member.id, &member.name, member.via, group, now));
            }
            group::Output::Delivered(id, delivered) => self.chat.handle_delivered(id, delivered),
            _ => {}
        }
        outbox.push_back(Output::Group(output));
    }

    /// Turns everything that the chat wants done into outputs.
    pub(crate) fn drain_actions(&mut self, outbox: &mut Outbox) {
        let (mut records, mut sends, mut has_new_guests) = (Vec::new(), Vec::new(), false);
        while let Some(action) = self.chat.poll_action() {
            match action {
                Action::Send(to, content) => sends.push(Output::Send(to, TAG_CHAT, content)),
                Action::Store(record) => records.push(record),
                Action::Notify(Notice::Guests) => has_new_guests = true,
                Action::Notify(Notice::Withdrawn(file)) => outbox.push_back(Output::DeleteFile(file)),
                Action::Notify(notice) => self.notify(notice, outbox),
                _ => {}
            }
        }
        // The guests come first: a peer that hears that this member knows a token may send its bearer here at once.
        if has_new_guests {
            outbox.push_back(Output::Guests(self.chat.guests().clone()));
            self.notify(Notice::Guests, outbox);
        }
        outbox.extend(sends);
        if !records.is_empty() {
            outbox.push_back(Output::Store(records));
        }
    }

    /// Once this member is admitted, releases the early notices and sends the waiting messages that are due. Returns true
    /// if there was work.
    pub(crate) fn poll(&mut self, group: &mut Group, outbox: &mut Outbox, now: Now) -> bool {
        if !group.is_member() || self.early.is_none() && !self.chat.has_mail() {
            return false;
        }
        outbox.extend(self.early.take().into_iter().flatten().map(Output::Notice));
        for private in self.chat.poll_deliveries(|| group.next_private_id(), now.wall) {
            group.redeliver(private, now);
        }
        true
    }

    fn filter(&mut self, event: Event, group: &Group, now: Now) -> Output {
        if let Event::Joined { id, name, via, .. } = &event {
            self.handle_joined(*id, name, *via, group, now);
        }
        let is_moving = matches!(&event, Event::Left { id, reason, .. } if self.is_moving(*id, *reason));
        match (self.chat.handle_event(&event, now), event) {
            (Verdict::Drop, event) => Output::Hidden(event),
            (Verdict::Annotate(annotation), Event::Message(message)) => Output::Annotated(message, annotation.into()),
            (_, event) if is_moving => Output::Moving(event),
            (_, event) => Output::Group(group::Output::News(event.into())),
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

    /// Returns true for a guest whose member has failed, or who has moved to another.
    fn is_moving(&self, id: PeerId, reason: LeftReason) -> bool {
        let guest = self.chat.guests().get(Person::of(id));
        let serial = id.uuid().as_u64_pair().0 as u16;
        guest.is_some_and(|guest| reason == LeftReason::Failed || guest.person.user_id(guest.home, serial) != id)
    }

    fn notify(&mut self, notice: Notice, outbox: &mut Outbox) {
        let Some(early) = &mut self.early else { return outbox.push_back(Output::Notice(notice)) };
        early.push_back(notice);
        if early.len() > MAX_EARLY_NOTICES {
            early.pop_front();
        }
    }
}
