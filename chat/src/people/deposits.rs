//! Leaves a waiting private message with other members, so that it arrives even if its sender's member is off.
//!
//! Suppose that Ben writes to Ana, who is away, and then closes the laptop that runs his member. His member has at once
//! *deposited* the message in her record of private messages at two [keepers], which are servers of the group, so she
//! gets it from them when she returns.
//!
//! The sender's mailbox keeps its own copy, and reports the message's state to its author. So in each *round*, this
//! member asks the keepers about all messages that still wait. It thus hears that Ana has had hers, and deposits again
//! whatever no keeper holds. Rounds are a second apart after a change, and slow down to a minute while nothing happens.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use group::Private;
use group::layer::{self, LayerInput};
use group::tags::TAG_DEPOSITS;
use history::{Earliest as _, MessageId};
use overlay::PeerId;

use super::context::Context;
use super::devices::custody::{Custody, Message};
use super::devices::{Devices, Owner, keepers};
use super::outgoing::Outgoing;
use crate::holdback;
use crate::id::Person;
use crate::personal::{Entry, EntryState};
use crate::private::mailbox::Kept;

/// The time until the next round after a change. The keepers have at least this long to answer.
const SHORT_ROUND: Duration = Duration::from_secs(1);

/// The longest time between two rounds.
const LONG_ROUND: Duration = Duration::from_secs(60);

/// The least time between two repeated deposits of one message. A full record or a slow connection must not get it in
/// every round.
const RETRY: Duration = Duration::from_secs(15);

/// The number of keepers that get a deposit. With two, it arrives even if one has just died.
const COPIES: usize = 2;

/// The most messages in one query.
const MAX_QUERIED: usize = 4096;

#[derive(Clone, Debug, Default)]
pub(super) struct Deposits {
    /// The messages about which the last round has asked.
    queried: BTreeMap<MessageId, Queried>,
    /// For each message that was recently deposited again, the earliest time for the next attempt.
    retry_at: BTreeMap<MessageId, Instant>,
    /// The time of the next round, unless nothing waits.
    round_at: Option<Instant>,
    /// The pause after the next round. It doubles while nothing changes.
    pause: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Queried {
    author: Person,
    to_id: PeerId,
    /// True once any member has answered in this round that it holds the message, or has delivered it.
    is_held: bool,
}

/// How good a place for a deposit a keeper is. The fields are compared in order, and true is better.
///
/// This member needs no network. The others that have the record already come next, since any other would
/// fetch all of it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Preference {
    is_me: bool,
    is_home: bool,
    is_standby: bool,
}

impl Deposits {
    /// Deposits a message with the best keepers.
    pub(super) fn deposit(private: Private, to_id: PeerId, devices: &mut Devices, cx: &mut Context<'_>) {
        let Some(recipient) = Owner::find(Person::of(to_id), cx.chat, cx.group) else { return };
        // The deposit's lifetime counts from the sending, so that it expires together with the copy in the mailbox.
        let kept_at = private.sent_at;
        let is_own = false;
        let entry = Entry::new(private, to_id, is_own, kept_at);
        let standby = devices.standby_of(recipient.person);
        let mut keepers = recipient.keepers(cx.chat, cx.group);
        keepers.sort_by_key(|&peer| Preference {
            is_me: peer == cx.me(),
            is_home: peer == recipient.home,
            is_standby: Some(peer) == standby,
        });
        for keeper in keepers.into_iter().rev().take(COPIES) {
            if keeper == cx.me() {
                devices.deposit(entry.clone(), keeper, cx);
            } else {
                Message::Deposit(entry.clone().into()).send(vec![keeper], cx);
            }
        }
    }

    /// Takes a message that has been delivered. A recipient of version 0.1.6 does not tell the keepers, which would
    /// give it the message again after its upgrade.
    pub(super) fn handle_delivered(kept: &Kept, devices: &mut Devices, cx: &mut Context<'_>) {
        if cx.group.runs_previous_release(kept.to_id) {
            let recipient = Person::of(kept.to_id);
            devices.withdraw(recipient, kept.id, cx.now.wall);
            Message::Withdraw(recipient, kept.id).send(other_keepers(cx), cx);
        }
    }

    /// Has a round begin soon, because a message has been sent or the keepers may have changed.
    pub(super) fn hurry(&mut self, now: Instant) {
        self.round_at = self.round_at.earliest(Some(now + SHORT_ROUND));
        self.pause = SHORT_ROUND;
    }

    /// Takes a possible change of the keepers. A member at which nothing waits sets no timer for that.
    pub(super) fn handle_keepers(&mut self, devices: &Devices, cx: &Context<'_>) {
        let is_any_waiting = cx.chat.outbox().all_waiting().next().is_some() || devices.undelivered().next().is_some();
        // A guest's record may be about to arrive with messages that wait.
        if is_any_waiting || devices.serves_guests {
            self.hurry(cx.now.instant);
        }
    }

    /// Takes a message from another member, as a keeper or as a sender. Returns true if it was about deposits.
    pub(super) fn handle_envelope(
        &mut self,
        input: &LayerInput,
        devices: &mut Devices,
        outgoing: &mut Outgoing,
        cx: &mut Context<'_>,
    ) -> bool {
        let Some((from, message)) = layer::read(input, TAG_DEPOSITS) else { return false };
        match message {
            Message::Deposit(entry) => {
                if group::text::check(&entry.text).is_ok() {
                    // The entry is built afresh, so that a peer can choose neither its state nor a time in the future.
                    let kept_at = entry.kept_at.min(cx.now.wall);
                    let is_own = false;
                    devices.deposit(Entry::new(entry.private(), entry.to_id, is_own, kept_at), from, cx);
                }
            }
            Message::Full(id) => outgoing.handle_refusal(id),
            Message::Withdraw(recipient, id) => devices.withdraw(recipient, id, cx.now.wall),
            Message::Query(messages) => {
                let mut held = Vec::new();
                for (recipient, id) in messages.into_iter().take(MAX_QUERIED) {
                    if let Some(custody) = devices.custody(recipient, id) {
                        held.push((id, custody));
                    }
                }
                if !held.is_empty() {
                    Message::Answer(held).send(vec![from], cx);
                }
            }
            Message::Answer(answers) => {
                for (id, custody) in answers.into_iter().take(MAX_QUERIED) {
                    self.note_custody(id, custody, devices, cx);
                    cx.chat.handle_deposited(id, custody != Custody::Refused);
                }
            }
        }
        true
    }

    /// Begins a round if one is due, and returns true if it was.
    pub(super) fn poll(&mut self, devices: &mut Devices, cx: &mut Context<'_>) -> bool {
        let now = cx.now.instant;
        let is_due = self.round_at.is_some_and(|at| at <= now);
        if !is_due {
            return false;
        }
        self.round_at = None;
        // Until this member has caught up with the gossiped facts, it could send out the messages of a removed guest.
        if holdback::has_facts(cx.chat, cx.group) && !keepers(cx.chat, cx.group).is_empty() {
            self.deposit_unheld(devices, cx);
        }
        self.query_keepers(devices, cx);
        if !self.queried.is_empty() {
            self.round_at = Some(now + self.pause);
            self.pause = (2 * self.pause).min(LONG_ROUND);
        }
        true
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.round_at
    }

    /// Deposits again the messages of the last round for which no keeper has answered.
    fn deposit_unheld(&mut self, devices: &mut Devices, cx: &mut Context<'_>) {
        self.retry_at.retain(|_, at| cx.now.instant < *at);
        for (&id, queried) in &self.queried {
            if queried.is_held || self.retry_at.contains_key(&id) {
                continue;
            }
            // The copy in the author's own record may be the only one that has outlived the member which took
            // the message.
            let authors_copy = || devices.undelivered().find(|entry| entry.id == id).map(Entry::private);
            let Some(private) = cx.chat.outbox().waiting_message(id).or_else(authors_copy) else { continue };
            self.retry_at.insert(id, cx.now.instant + RETRY);
            cx.chat.handle_deposited(id, false);
            Self::deposit(private, cx.chat.current_id(queried.to_id), devices, cx);
        }
    }

    /// Asks all keepers about every waiting message.
    fn query_keepers(&mut self, devices: &mut Devices, cx: &mut Context<'_>) {
        self.queried = waiting_messages(devices, cx);
        let messages: Vec<_> = self.queried.iter().map(|(id, queried)| (Person::of(queried.to_id), *id)).collect();
        let others = other_keepers(cx);
        for chunk in messages.chunks(MAX_QUERIED) {
            Message::Query(chunk.to_vec()).send(others.clone(), cx);
        }
        // This member may have a copy of the recipient's record too, and answers itself at once.
        for (recipient, id) in messages {
            if let Some(custody) = devices.custody(recipient, id) {
                self.note_custody(id, custody, devices, cx);
            }
        }
    }

    /// Takes one member's answer about a message of this round.
    fn note_custody(&mut self, id: MessageId, custody: Custody, devices: &mut Devices, cx: &mut Context<'_>) {
        let Some(queried) = self.queried.get_mut(&id) else { return };
        if custody != Custody::Refused {
            queried.is_held = true;
        }
        if custody == Custody::Delivered {
            devices.note_outcome(queried.author, id, EntryState::Delivered);
            cx.chat.handle_delivered_elsewhere(id);
        }
    }
}

fn other_keepers(cx: &Context<'_>) -> Vec<PeerId> {
    let mut others = keepers(cx.chat, cx.group);
    others.retain(|peer| *peer != cx.me());
    others
}

/// Returns the undelivered messages that this member knows of, if their recipients have records. None counts as held
/// yet.
fn waiting_messages(devices: &Devices, cx: &Context<'_>) -> BTreeMap<MessageId, Queried> {
    let mut waiting = BTreeMap::new();
    for kept in cx.chat.outbox().all_waiting() {
        waiting.insert(kept.id, Queried { author: kept.author, to_id: kept.to_id, is_held: false });
    }
    // A guest's own record has their messages too. The member whose mailbox took one may be gone for good.
    for entry in devices.undelivered() {
        waiting.insert(entry.id, Queried { author: entry.author(), to_id: entry.to_id, is_held: false });
    }
    waiting.retain(|_, queried| devices.is_recipient(queried.to_id, cx.chat, cx.group));
    waiting
}
