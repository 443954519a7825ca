//! The inputs and questions about alerts.
//!
//! Monitoring posts alerts such as `[FIRING] DiskFull` to the chat through a webhook. Each member works out from those
//! messages which are still open, and keeps that list, the board. This file feeds the board with stored and live
//! messages, and answers from it, for example which alert Ana means when she types only `ack`.

use chat::alerts::board::{Choice, Row, StoredLog, View};
use chat::alerts::posting;
use chat::output::ChatObservation;
use chat::{AlertError, HookId, Person, RoomName, Update};
use group::{Event, Message, Now};
use history::MessageId;
use overlay::PeerId;

use super::Member;
use crate::output::{Observation, Output};

impl Member {
    /// Takes the answer to [`ChatDiskAction::ReadLog`](chat::output::ChatDiskAction::ReadLog).
    pub fn handle_stored_log(&mut self, stored: StoredLog, now: Now) {
        self.board.handle_stored(stored, now.instant);
    }

    /// Takes the answer to [`ChatAction::FindMessage`](chat::output::ChatAction::FindMessage), which is `None` if the
    /// disk does not have that message.
    pub fn handle_found(&mut self, id: MessageId, message: Option<&Message>) {
        self.people.handle_found(id, message);
    }

    /// Returns the members to ask for [posting](Self::post_alert) a hook's alert, in order. The last is this member. All who
    /// reach each other begin with the same one, which therefore recognises copies.
    ///
    /// # Errors
    ///
    /// This member does not know the hook.
    pub fn alert_posters(&self, hook: HookId) -> Result<Vec<PeerId>, AlertError> {
        posting::posters(hook, self.chat(), &self.group)
    }

    /// Returns the reachable members that take alerts from senders, each with the URL of its page.
    pub fn alert_receivers(&self) -> Vec<(PeerId, String)> {
        posting::receivers(self.chat(), &self.group)
    }

    /// Returns the open alerts, as far as the member [knows](Self::knows_alerts) them.
    pub fn open_alerts(&self, now: Now) -> View<'_> {
        View { table: &self.board.table, chat: self.chat(), group: &self.group, now: now.wall }
    }

    /// Returns what somebody means by a plain `ack`, among the rooms that `is_wanted` picks.
    pub fn alert_to_take(&self, taker: PeerId, is_wanted: impl Fn(Option<&RoomName>) -> bool, now: Now) -> Choice {
        let guests = self.chat().guests();
        let mut identities = guests.identities(Person::of(taker));
        // Pages go to accounts, but their owner may answer from a member of the same name.
        let name = self.group.user_name(taker).unwrap_or(self.group.name());
        if let Some(account) = guests.reserved(name.as_str()) {
            identities.extend(guests.identities(account.person()));
        }
        let has_paged_taker = |row: &Row| identities.iter().any(|person| self.people.has_paged(*person, row));
        self.open_alerts(now).chooser(taker, &identities).choose(is_wanted, has_paged_taker)
    }

    /// Returns false while the member is still reading its history for alerts.
    pub fn knows_alerts(&self) -> bool {
        self.board.is_current(&self.group) && self.has_facts()
    }

    /// Shows the board a message on its way to the driver, and adds what the board knows about it.
    pub(super) fn follow_alerts(&mut self, output: &mut Output, now: Now) {
        let chat = self.chat.get();
        match output {
            Output::Update(Update::Annotated(message, annotation)) => {
                self.board.handle_message(message, annotation, chat, &self.group);
                self.open_alerts(now).annotate(message, annotation);
            }
            Output::Observation(Observation::Chat(ChatObservation::Hidden(Event::Message(message)))) => {
                if let Some(annotation) = chat.annotation(message.id) {
                    self.board.handle_message(message, &annotation, chat, &self.group);
                }
            }
            _ => {}
        }
    }
}
