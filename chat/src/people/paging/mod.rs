//! Rings people's phones about the messages that they have not read: once if nothing fails, and otherwise at
//! least once.
//!
//! A *call* is a mention, a reply or a private message for one person, and a *pager* is a member that runs a
//! command for calls. Suppose that members A and B both have `--notify-person`, and that Ben writes
//! `@ana look`. Each finds the call in the message by itself. If Ana has not read it after ten seconds, the
//! two have compared their claims, and only A runs its command. A then tells everybody that the call is
//! closed. Had A died or its command failed, B would have paged her.
//!
//! Pagers cannot see private messages, so the sender's member tells them of those calls, without the text. Whenever a
//! member meets a pager, it also sends all the calls that it knows, so neither a restart nor a partition loses one.
//!
//! This file has the messages between members, and routes each input to the member's two [`Pager`]s. Every member has
//! one for the accounts, even without a command. With `--notify` it has another for its *owner*, the person who runs
//! it, whose calls never leave the member.
//!
//! | step | modules |
//! | --- | --- |
//! | finding whom a message calls | [`lookups`], [`recipients`], [`seen`], and [`rounds`] for repeats |
//! | keeping the calls | [`calls`], [`open_call`], [`obsolete`] |
//! | deciding who pages, and when | [`claims`], [`scheduler`], [`queue`] |
//! | writing a page about alerts | [`news`], [`sent`], [`page`], [`text`] |

mod calls;
mod claims;
mod lookups;
mod news;
mod obsolete;
mod open_call;
mod page;
mod pager;
mod queue;
mod recipients;
mod rounds;
mod scheduler;
mod seen;
mod sent;
mod text;

use std::collections::BTreeSet;
use std::time::Instant;

use group::layer::{self, LayerInput};
use group::tags::TAG_PAGING;
use group::{Name, Now, Private, Record, Settings, Timestamp};
use history::{Earliest as _, MessageId};
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use self::calls::CALL_LIFETIME;
use self::claims::Claims;
use self::lookups::{Lookups, Thread};
use self::pager::Pager;
use self::recipients::Role;
use self::seen::Seen;
use super::context::Context;
use crate::alerts::board::{Missed, Row};
use crate::annotation::Annotation;
use crate::call::{Call, CallId};
use crate::chat::Chat;
use crate::id::Person;
use crate::mention::may_mention;
#[cfg(doc)]
use crate::output::ChatAction;
use crate::output::{Outbox, Output};
use crate::private::retention::age;
use crate::setup::{Reading, Setup};
use crate::syntax::Callees;

/// The kind of the row with the time since which this member has had `--notify-person`.
const KIND: &str = "pager";

/// The number of known pagers from which the unreachable ones are forgotten.
const MAX_IDLE_PAGERS: usize = 64;

/// What members tell each other about the accounts' calls. The layout is part of the protocol.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    /// The sender is a pager. The receiver answers with all closed and open calls, and tells it of later ones.
    Hello,
    /// This call awaits its page. A receiver that knows better answers with `Closed`.
    Open(Box<Call>),
    /// These calls are paged or read.
    Closed(Vec<CallId>),
    /// The calls that the sender means to page. They replace its earlier claims.
    Claims(Claims),
}

#[derive(Clone, Debug)]
pub(super) struct Paging {
    accounts: Pager,
    owner: Option<Pager>,
    /// The other members that have said `Hello`. Some may be unreachable.
    pagers: BTreeSet<PeerId>,
    lookups: Lookups,
    /// The messages that earlier runs have received, if this member has a command and has been in a group before.
    seen: Option<Seen>,
    /// The messages about which an earlier run still had to page the owner.
    unfinished: BTreeSet<MessageId>,
}

impl Paging {
    pub(super) fn new(settings: &Settings, setup: &Setup, chat: &Chat, outbox: &mut Outbox, now: Now) -> Self {
        let since = update_stored_rows(setup, outbox, now.wall);
        let owner = restore_owner(settings, setup, chat, now);
        let role = Role::Accounts { fallback: setup.paging.fallback.clone() };
        let accounts = Pager::new(role, since, setup.paging.repeat, &setup.records, chat, now.instant);
        let seen = match &settings.disk {
            Some(restored) if setup.pages() => Seen::of(restored),
            _ => None,
        };
        let unfinished = match &setup.paging.owner {
            Some(record) => record.unfinished.iter().copied().collect(),
            None => BTreeSet::new(),
        };
        Self { accounts, owner, pagers: BTreeSet::new(), lookups: Lookups::default(), seen, unfinished }
    }

    /// Greets a peer that has become reachable. Either side may have missed calls while the two were apart.
    pub(super) fn handle_contact(&mut self, peer: PeerId, cx: &mut Context<'_>) {
        if self.accounts.since.is_some() {
            layer::send(vec![peer], TAG_PAGING, &Message::Hello, cx.outbox);
        }
        if self.pagers.contains(&peer) {
            self.send_all_calls(peer, cx);
        }
    }

    /// Takes a message from another member. Returns true if it was about paging.
    pub(super) fn handle_envelope(&mut self, input: &LayerInput, cx: &mut Context<'_>) -> bool {
        let Some((from, message)) = layer::read(input, TAG_PAGING) else { return false };
        match message {
            Message::Hello => {
                if self.pagers.len() >= MAX_IDLE_PAGERS {
                    self.pagers.retain(|pager| cx.peers.contains(pager));
                }
                self.pagers.insert(from);
                self.send_all_calls(from, cx);
            }
            Message::Open(call) => {
                // No message can have a longer text, so a call with one comes from a faulty peer.
                let is_valid = call.text_bytes() <= group::text::MAX_TEXT_BYTES;
                if self.accounts.calls.is_closed(call.id) {
                    layer::send(vec![from], TAG_PAGING, &Message::Closed(vec![call.id]), cx.outbox);
                } else if is_valid {
                    self.accounts.handle_call(*call, cx);
                }
            }
            Message::Claims(claims) => self.accounts.peer_claims.handle_claims(from, claims, cx.now.instant),
            Message::Closed(ids) => {
                // Pages from before the upgrade have left no fact, but those about alerts have left receipts.
                if ids.iter().any(|id| id.is_receipt()) {
                    cx.chat.handle_paged(cx.now.instant);
                }
                self.accounts.handle_closed(&ids, cx);
            }
        }
        true
    }

    /// Opens the calls of a public message, and closes the one that it answers.
    pub(super) fn handle_message(&mut self, message: &group::Message, annotation: &Annotation, cx: &mut Context<'_>) {
        let author = Person::of(message.from_id);
        if let Some(answered) = annotation.reply_to {
            self.close_answered(answered, author, cx);
        }
        // Every message passes here, so the cheap tests come first.
        if !self.all().any(|pager| self.is_wanted_by(pager, message, cx.now)) {
            return;
        }
        let may_call = match Callees::of(message, annotation) {
            Callees::Nobody => false,
            // An alert may call the fallback or end a page, even if it mentions nobody.
            Callees::Mentioned => author == Person::HOOK || may_mention(&message.text),
            Callees::MentionedAndAuthorOf(_) => true,
        };
        if !may_call {
            return;
        }
        // If the message refers to others that are only on the disk, it comes back in `poll`.
        let thread = self.lookups.begin(message.clone(), annotation.clone(), cx);
        if let Some(thread) = thread {
            self.handle_thread(&thread, cx);
        }
    }

    /// Looks for calls among the messages that reached the log while this member was away, and that no event has shown.
    pub(super) fn handle_missed(&mut self, missed: Missed, cx: &mut Context<'_>) {
        // A member that joins for the first time has missed nothing, even if the history is incomplete.
        if missed.has_gap && self.seen.is_some() {
            self.report_loss(cx);
        }
        // These were skipped and confirmed later. They would have been live messages if they had come in time.
        for (message, annotation) in missed.late {
            if age(message.sent_at, cx.now.wall) < CALL_LIFETIME {
                self.handle_missed_message(&group::Message { earlier: false, ..message }, annotation, cx);
            }
        }
        for (message, annotation) in missed.messages {
            self.handle_missed_message(&message, annotation, cx);
        }
    }

    /// Takes the driver's answer to [`ChatAction::FindMessage`].
    pub(super) fn handle_found(&mut self, id: MessageId, message: Option<&group::Message>) {
        self.lookups.handle_found(id, message);
    }

    /// Pages the owner about a private message to the member itself, unless they have sent it.
    pub(super) fn handle_private(&mut self, private: Private, cx: &mut Context<'_>) {
        let Some(owner) = &mut self.owner else { return };
        if private.from_id == cx.me() {
            return;
        }
        let id = CallId { message: private.id, person: Person::of(cx.me()) };
        let mut call = Call::private(id, private.from.clone(), private.to.clone());
        call.details.private = Some(private);
        owner.handle_call(call, cx);
    }

    /// Asks all pagers to page an account about a private message that this member has accepted from its author.
    pub(super) fn request(&mut self, call: Call, cx: &mut Context<'_>) {
        layer::send(self.reachable_pagers(cx), TAG_PAGING, &Message::Open(call.clone().into()), cx.outbox);
        // Even a member without a command keeps the call, for the pagers that it meets later.
        self.accounts.handle_call(call, cx);
    }

    /// Closes some of the accounts' calls, here and at all reachable members.
    pub(super) fn close(&mut self, ids: Vec<CallId>, cx: &mut Context<'_>) {
        for &id in &ids {
            self.accounts.calls.skip(id, "it was read, answered or withdrawn", cx.now.wall);
        }
        let group_has_pager = self.accounts.since.is_some() || !self.pagers.is_empty();
        if group_has_pager && !ids.is_empty() {
            layer::send(cx.peers.iter().copied().collect(), TAG_PAGING, &Message::Closed(ids), cx.outbox);
        }
    }

    /// Erases the retracted text in the open calls, and on the disk.
    pub(super) fn erase(&mut self, cx: &mut Context<'_>) {
        for pager in [&mut self.accounts].into_iter().chain(&mut self.owner) {
            pager.calls.erase(cx.chat);
            pager.calls.flush(cx.outbox);
        }
    }

    /// Takes the outcome of a [`ChatAction::Page`].
    pub(super) fn handle_paged(&mut self, id: CallId, has_succeeded: bool, cx: &mut Context<'_>) {
        if let Some(owner) = &mut self.owner
            && id.person == Person::of(cx.me())
        {
            owner.handle_paged(id, has_succeeded, cx);
        } else {
            if has_succeeded {
                cx.chat.handle_paged(cx.now.instant);
            }
            let closed = self.accounts.handle_paged(id, has_succeeded, cx);
            self.close(closed, cx);
        }
    }

    /// Does what is due. Returns true if there are outputs for the driver.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> bool {
        while let Some(thread) = self.lookups.poll(cx.now.instant) {
            self.handle_thread(&thread, cx);
        }
        if let Some(claims) = self.accounts.poll(cx) {
            layer::send(self.reachable_pagers(cx), TAG_PAGING, &Message::Claims(claims), cx.outbox);
        }
        if let Some(owner) = &mut self.owner {
            // No other member pages the owner, so these claims go nowhere.
            owner.poll(cx);
        }
        !cx.outbox.is_empty()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let owners_timeout = self.owner.as_ref().and_then(Pager::poll_timeout);
        self.accounts.poll_timeout().earliest(self.lookups.poll_timeout()).earliest(owners_timeout)
    }

    /// Tells the driver that messages have gone unseen, and any calls in them too.
    pub(super) fn report_loss(&self, cx: &mut Context<'_>) {
        for pager in self.all() {
            pager.report_loss(cx.outbox);
        }
    }

    /// Returns true if the member has either command.
    pub(super) fn is_active(&self) -> bool {
        self.all().any(|pager| pager.since.is_some())
    }

    /// Returns true if an account has been paged about the latest outage of an alert. Pagers tell every member that.
    pub(super) fn has_paged(&self, person: Person, alert: &Row) -> bool {
        let Some(firing) = alert.posts.iter().rfind(|post| post.fires()) else { return false };
        self.accounts.has_sent(CallId::receipt(alert.identity.id, firing.episode, person))
    }

    /// Returns the name given with `--notify-fallback`.
    pub(super) fn fallback(&self) -> Option<&Name> {
        match &self.accounts.role {
            Role::Accounts { fallback } => fallback.as_ref(),
            Role::Owner { .. } => None,
        }
    }

    /// Closes an account's open call for a message to which they have replied or reacted, since they have read it.
    fn close_answered(&mut self, message: MessageId, author: Person, cx: &mut Context<'_>) {
        // Each renewal gives an account another id, and the call may be under any of them.
        for person in cx.chat.guests().identities(author) {
            let id = CallId { message, person };
            if self.accounts.calls.open.contains_key(&id) {
                self.close(vec![id], cx);
                return;
            }
        }
    }

    fn handle_missed_message(&mut self, message: &group::Message, mut annotation: Annotation, cx: &mut Context<'_>) {
        let is_retracted_or_copy = cx.chat.hides(message.id, &annotation);
        // A retracted alert still pages, without its text.
        let is_retracted_alert =
            Person::of(message.from_id) == Person::HOOK && cx.chat.is_retracted(message.id, &annotation);
        if (is_retracted_or_copy && !is_retracted_alert) || self.was_handled_before(message.id) {
            return;
        }
        annotation.replaces = cx.chat.replaced_by(message.id);
        self.handle_message(message, &annotation, cx);
    }

    fn handle_thread(&mut self, thread: &Thread, cx: &mut Context<'_>) {
        if self.is_wanted_by(&self.accounts, &thread.message, cx.now) {
            self.accounts.handle_thread(thread, cx);
        }
        let is_for_owner = self.owner.as_ref().is_some_and(|owner| self.is_wanted_by(owner, &thread.message, cx.now));
        if is_for_owner && let Some(owner) = &mut self.owner {
            owner.handle_thread(thread, cx);
        }
    }

    /// Returns true if a pager should look for calls in a message.
    fn is_wanted_by(&self, pager: &Pager, message: &group::Message, now: Now) -> bool {
        let Some(since) = pager.since else { return false };
        if !message.earlier {
            return true;
        }
        // The message is from the history. It counts only if the pager may have missed it in a recent restart.
        if age(message.sent_at, now.wall) >= CALL_LIFETIME {
            return false;
        }
        let had_command = since <= message.sent_at;
        if !pager.calls.is_owners {
            return had_command;
        }
        // The owner also gets what came while their member was away, even if it had no command before. But they get
        // nothing from before it first joined.
        let has_been_member = self.seen.is_some();
        has_been_member && (had_command || !self.was_handled_before(message.id))
    }

    /// Returns true if an earlier run has received a message, and has left no page to the owner unfinished for it.
    fn was_handled_before(&self, id: MessageId) -> bool {
        let was_seen = self.seen.as_ref().is_some_and(|seen| seen.contains(id));
        was_seen && !self.unfinished.contains(&id)
    }

    /// Returns the accounts' pager, and the owner's if there is one.
    fn all(&self) -> impl Iterator<Item = &Pager> {
        [&self.accounts].into_iter().chain(&self.owner)
    }

    /// Brings another pager up to date.
    fn send_all_calls(&self, pager: PeerId, cx: &mut Context<'_>) {
        let calls = &self.accounts.calls;
        let mut send = |message: Message| layer::send(vec![pager], TAG_PAGING, &message, cx.outbox);
        send(Message::Closed(calls.closed_ids()));
        // Receipts go in a list of their own. Together with calls, they would be taken for the report of a fresh page.
        let receipts = calls.receipt_ids();
        if !receipts.is_empty() {
            send(Message::Closed(receipts));
        }
        for open in calls.open.values() {
            // Each pager derives the repeats of alerts by itself.
            if !open.call.id.is_derived() {
                send(Message::Open(open.call.clone().into()));
            }
        }
    }

    fn reachable_pagers(&self, cx: &Context<'_>) -> Vec<PeerId> {
        self.pagers.intersection(cx.peers).copied().collect()
    }
}

/// Adapts the stored rows to the options of this run. Returns since when the member has had
/// `--notify-person`, if it has.
fn update_stored_rows(setup: &Setup, outbox: &mut Outbox, now: Timestamp) -> Option<Timestamp> {
    let mut changes = Vec::new();
    // Without `--notify`, nothing would ever delete the private text in the owner's calls.
    if setup.paging.owner.is_none() {
        for row in setup.records.iter().filter(|row| row.kind == Record::OWN_CALL) {
            changes.push(Record { value: None, ..row.clone() });
        }
    }
    let row = setup.records.iter().find(|row| row.kind == KIND);
    let stored: Option<Timestamp> = row.and_then(|row| overlay::decode(row.value.as_ref()?).ok());
    // The stored time lies in the future if the clock has been set back.
    let since = if setup.is_pager { Some(stored.unwrap_or(now).min(now)) } else { None };
    if since != stored {
        changes.push(match since {
            Some(since) => Record::put(KIND, &0_u8, &since),
            None => Record::delete(KIND, &0_u8),
        });
    }
    if !changes.is_empty() {
        outbox.push_back(Output::Store(changes));
    }
    since
}

/// Returns the owner's pager, if the member has `--notify`.
fn restore_owner(settings: &Settings, setup: &Setup, chat: &Chat, now: Now) -> Option<Pager> {
    let record = setup.paging.owner.as_ref()?;
    let original_names = setup.paging.original_name.iter().chain([&settings.name]).cloned().collect();
    let role = Role::Owner { original_names };
    let mut owner = Pager::new(role, Some(record.since), setup.paging.repeat, &setup.records, chat, now.instant);
    owner.calls.is_only_reader = setup.reading == Reading::Unattended;
    // The driver's own record of pages may come from an earlier version, and have more than the stored rows.
    let person = Person::of(settings.me.id);
    for &message in &record.paged {
        owner.calls.close(CallId { message, person }, now.wall);
    }
    Some(owner)
}

#[cfg(test)]
mod tests;
