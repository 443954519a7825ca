//! Moves a private message into its recipient's record at once, so that it arrives even if its sender's laptop is closed.
//!
//! The sender's mailbox keeps its own copy, and reports the message's state. In each *round* this member asks the
//! [keepers] about all that still waits. It thus hears of deliveries, and deposits again what nobody holds.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::Person;
use group::Private;
use group::extension::Extension;
use history::MessageId;
use overlay::PeerId;

use super::context::Context;
use super::devices::custody::{Custody, Message};
use super::devices::{Devices, keepers, owner};
use crate::envelope::{self, TAG_DEPOSITS};
use crate::holdback;
use crate::personal::{Entry, EntryState};

/// The time until the next round after a change. The keepers have at least this long to answer.
const SHORT_ROUND: Duration = Duration::from_secs(1);

/// The longest time between two rounds.
const LONG_ROUND: Duration = Duration::from_secs(60);

/// The least time between two repeated deposits of one message.
const RETRY: Duration = Duration::from_secs(15);

/// The number of keepers that get a deposit. With two, it arrives even if one has just died.
const COPIES: usize = 2;

/// The most messages in one query.
const MAX_QUERIED: usize = 4096;

#[derive(Clone, Debug, Default)]
pub(super) struct Deposits {
    /// The messages of the last round.
    asked: BTreeMap<MessageId, Asked>,
    /// When those that were deposited again may next be. A full record or a thin link must not get them in every round.
    retry_at: BTreeMap<MessageId, Instant>,
    round_at: Option<Instant>,
    /// The pause after the next round. It doubles while nothing changes.
    pause: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Asked {
    author: Person,
    to_id: PeerId,
    is_held: bool,
}

impl Deposits {
    /// Deposits a message with some keepers. A plain guest's is deposited only with this member.
    pub(super) fn deposit(private: Private, to_id: PeerId, devices: &mut Devices, cx: &mut Context<'_>) {
        let Some(reader) = owner(Person::of(to_id), cx) else { return };
        // Both copies then expire together.
        let sent_at = private.sent_at;
        let entry = Entry::new(private, to_id, false, sent_at);
        let mut keepers = keepers(cx.chat, cx.group);
        // Those that have the record already go first, since any other would fetch all of it.
        let standby = devices.standby_of(reader.person);
        keepers.sort_by_key(|peer| (*peer == cx.me(), *peer == reader.home, Some(*peer) == standby));
        for keeper in keepers.into_iter().rev().take(COPIES) {
            if keeper == cx.me() {
                devices.deposit(entry.clone(), keeper, cx);
            } else if cx.chat.guests().has_had_account(reader.person) {
                Message::Deposit(entry.clone().into()).send(vec![keeper], cx);
            }
        }
    }

    /// Has a round begin soon, because a message is new or the keepers may have changed.
    pub(super) fn hurry(&mut self, now: Instant) {
        self.round_at = self.round_at.into_iter().chain([now + SHORT_ROUND]).min();
        self.pause = SHORT_ROUND;
    }

    /// Returns true if the envelope was for this part.
    pub(super) fn handle_envelope(
        &mut self,
        extension: &Extension,
        devices: &mut Devices,
        cx: &mut Context<'_>,
    ) -> bool {
        let Some((from, message)) = envelope::read(extension, TAG_DEPOSITS) else { return false };
        match message {
            Message::Deposit(entry) if group::text::check(&entry.text).is_ok() => {
                let kept_at = entry.kept_at.min(cx.now.wall);
                devices.deposit(Entry::new(entry.private(), entry.to_id, false, kept_at), from, cx);
            }
            Message::Deposit(_) => {}
            Message::Full(id) => devices.refusals.insert(id),
            Message::Query(messages) => {
                let asked = messages.into_iter().take(MAX_QUERIED);
                let held: Vec<_> = asked.filter_map(|(reader, id)| Some((id, devices.custody(reader, id)?))).collect();
                if !held.is_empty() {
                    Message::Answer(held).send(vec![from], cx);
                }
            }
            Message::Answer(answers) => {
                for (id, custody) in answers.into_iter().take(MAX_QUERIED) {
                    self.note(id, custody, devices, cx);
                    cx.chat.handle_deposited(id, custody != Custody::Refused);
                }
            }
        }
        true
    }

    /// Returns true if there was work.
    pub(super) fn poll(&mut self, devices: &mut Devices, cx: &mut Context<'_>) -> bool {
        let now = cx.now.instant;
        if self.round_at.take_if(|at| *at <= now).is_none() {
            return false;
        }
        // Without the facts, the messages of a removed guest would go out.
        if holdback::has_facts(cx.chat, cx.group) && !keepers(cx.chat, cx.group).is_empty() {
            self.deposit_unheld(devices, cx);
        }
        self.ask(devices, cx);
        if !self.asked.is_empty() {
            self.round_at = Some(now + self.pause);
            self.pause = (2 * self.pause).min(LONG_ROUND);
        }
        true
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.round_at
    }

    fn deposit_unheld(&mut self, devices: &mut Devices, cx: &mut Context<'_>) {
        self.retry_at.retain(|_, at| cx.now.instant < *at);
        let unheld = self.asked.iter().filter(|(id, asked)| !asked.is_held && !self.retry_at.contains_key(id));
        for (&id, asked) in unheld.collect::<Vec<_>>() {
            // A guest's own copy may be the only one that has survived the member which took the message.
            let own_copy = || devices.undelivered().find(|entry| entry.id == id).map(Entry::private);
            if let Some(private) = cx.chat.waiting_message(id).or_else(own_copy) {
                self.retry_at.insert(id, cx.now.instant + RETRY);
                cx.chat.handle_deposited(id, false);
                Self::deposit(private, cx.chat.current_id(asked.to_id), devices, cx);
            }
        }
    }

    fn ask(&mut self, devices: &mut Devices, cx: &mut Context<'_>) {
        let asked = |author, to_id| Asked { author, to_id, is_held: false };
        let in_mailbox = cx.chat.all_waiting().map(|kept| (kept.id, asked(kept.author, kept.to_id)));
        // The member that took a guest's message may be gone for good.
        let in_records = devices.undelivered().map(|entry| (entry.id, asked(entry.author(), entry.to_id)));
        self.asked = in_mailbox
            .chain(in_records)
            .filter(|(_, it)| cx.chat.guests().has_had_account(Person::of(it.to_id)))
            .collect();

        let messages: Vec<_> = self.asked.iter().map(|(id, asked)| (Person::of(asked.to_id), *id)).collect();
        let mut others = keepers(cx.chat, cx.group);
        others.retain(|peer| *peer != cx.me());
        for part in messages.chunks(MAX_QUERIED) {
            Message::Query(part.to_vec()).send(others.clone(), cx);
        }
        for (reader, id) in messages {
            if let Some(custody) = devices.custody(reader, id) {
                self.note(id, custody, devices, cx);
            }
        }
    }

    fn note(&mut self, id: MessageId, custody: Custody, devices: &mut Devices, cx: &mut Context<'_>) {
        let Some(asked) = self.asked.get_mut(&id) else { return };
        asked.is_held |= custody != Custody::Refused;
        if custody == Custody::Delivered {
            devices.note_outcome(asked.author, id, EntryState::Delivered);
            cx.chat.handle_delivered_elsewhere(id);
        }
    }
}
