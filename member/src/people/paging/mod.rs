//! Pages people for the calls that they have not read: once if nothing fails, and otherwise at least once.
//!
//! A member has a [`Pager`] for the accounts, and with `--notify` another for its owner. Only the first concerns other
//! members. Each member with `--notify-person` finds the public calls by itself, and hears of the private ones from their
//! senders' members. Whoever pages a call, or hears that it was read, closes it everywhere. At each contact a member tells
//! a pager all that it knows, so neither a restart nor a partition loses a call.

mod callees;
mod calls;
mod claims;
mod lookups;
mod news;
mod pager;
mod rounds;
mod seen;
mod sent;
mod text;
mod turns;

use std::collections::BTreeSet;
use std::time::Instant;

use chat::mention::may_mention;
use chat::retention::age;
use chat::{Annotation, Chat, Person, Reaction, Record};
use group::extension::Extension;
use group::{Name, Now, Private, Settings};
use history::{Earliest as _, MessageId};
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use self::calls::CALL_LIFETIME;
use self::claims::Claims;
use self::lookups::{Lookups, Thread};
use self::pager::{Pager, Role};
use self::seen::Seen;
use super::context::Context;
use crate::board::{Missed, Row};
use crate::call::{Call, CallId};
use crate::chat_layer::Reading;
use crate::envelope::{self, TAG_PAGING};
use crate::output::{Outbox, Output};
use crate::setup::Setup;

/// The kind of the row with the time since which this member has been a pager.
const KIND: &str = "pager";

/// The number of known pagers from which the unreachable ones are forgotten.
const MAX_IDLE_PAGERS: usize = 64;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    /// The sender is a pager, and wants to hear of all calls.
    Hello,
    Open(Box<Call>),
    /// These calls are paged or read.
    Closed(Vec<CallId>),
    /// They replace the earlier claims of this pager.
    Claims(Claims),
}

#[derive(Clone, Debug)]
pub(super) struct Paging {
    accounts: Pager,
    owner: Option<Pager>,
    pagers: BTreeSet<PeerId>,
    lookups: Lookups,
    seen: Option<Seen>,
    /// The owner's calls that an earlier run has not finished.
    unfinished: BTreeSet<MessageId>,
}

impl Paging {
    pub(super) fn new(settings: &Settings, setup: &Setup, chat: &Chat, outbox: &mut Outbox, now: Now) -> Self {
        let Setup { records: rows, paging, .. } = setup;
        let stored = rows.iter().find(|row| row.kind == KIND).and_then(|row| overlay::decode(row.value.as_ref()?).ok());
        let since = setup.is_pager.then(|| stored.unwrap_or(now.wall).min(now.wall));
        // Without `--notify`, nothing would ever delete the private text in the owner's calls.
        let orphans = rows.iter().filter(|row| row.kind == Record::OWN_CALL && paging.owner.is_none());
        let mut changes: Vec<_> = orphans.map(|row| Record { value: None, ..row.clone() }).collect();
        if since != stored {
            changes.push(since.map_or_else(|| Record::delete(KIND, &0_u8), |since| Record::put(KIND, &0_u8, &since)));
        }
        if !changes.is_empty() {
            outbox.push_back(Output::Store(changes));
        }
        let pager = |role, since| Pager::new(role, since, paging.repeat, rows, chat, now.instant);
        let owner = paging.owner.as_ref().map(|record| {
            let original_names = paging.original_name.iter().chain([&settings.name]).cloned().collect();
            let mut owner = pager(Role::Owner { original_names }, Some(record.since));
            owner.calls.is_only_reader = setup.reading == Reading::Unattended;
            let person = Person::of(settings.me.id);
            record.paged.iter().for_each(|&message| owner.calls.close(CallId { message, person }, now.wall));
            owner
        });
        Self {
            accounts: pager(Role::Accounts { fallback: paging.fallback.clone() }, since),
            owner,
            pagers: BTreeSet::new(),
            lookups: Lookups::default(),
            seen: settings.disk.as_ref().filter(|_| setup.pages()).and_then(Seen::of),
            unfinished: paging.owner.iter().flat_map(|record| &record.unfinished).copied().collect(),
        }
    }

    pub(super) fn handle_contact(&mut self, peer: PeerId, cx: &mut Context<'_>) {
        if self.accounts.since.is_some() {
            envelope::send(vec![peer], TAG_PAGING, &Message::Hello, cx.outbox);
        }
        if self.pagers.contains(&peer) {
            self.brief(peer, cx);
        }
    }

    /// Returns true if the envelope was for this part.
    pub(super) fn handle_envelope(&mut self, extension: &Extension, cx: &mut Context<'_>) -> bool {
        let Some((from, message)) = envelope::read(extension, TAG_PAGING) else { return false };
        match message {
            Message::Hello => {
                if self.pagers.len() >= MAX_IDLE_PAGERS {
                    self.pagers.retain(|pager| cx.peers.contains(pager));
                }
                self.pagers.insert(from);
                self.brief(from, cx);
            }
            Message::Open(call) if self.accounts.calls.is_closed(call.id) => {
                envelope::send(vec![from], TAG_PAGING, &Message::Closed(vec![call.id]), cx.outbox);
            }
            Message::Open(call) if call.text_bytes() <= group::text::MAX_TEXT_BYTES => {
                self.accounts.handle_call(*call, cx)
            }
            Message::Open(_) => {}
            Message::Claims(claims) => self.accounts.rivals.handle_claims(from, claims, cx.now.instant),
            Message::Closed(ids) => self.accounts.handle_closed(&ids, cx),
        }
        true
    }

    /// Opens the calls of a public message. An earlier one counts if a pager has missed it in a recent restart.
    pub(super) fn handle_message(&mut self, message: &group::Message, annotation: &Annotation, cx: &mut Context<'_>) {
        let author = Person::of(message.from_id);
        // An account that replies or reacts to a call has read it.
        if let Some(answered) = annotation.reply_to
            && let Some(id) = ids_of(answered, author, cx).find(|id| self.accounts.calls.open.contains_key(id))
        {
            self.close(vec![id], cx);
        }
        let may_call = || author == Person::HOOK || annotation.reply_to.is_some() || may_mention(&message.text);
        if self.interested(message, cx.now).next().is_some()
            && may_call()
            && Reaction::of(&message.text, annotation).is_none()
            && let Some(thread) = self.lookups.begin(message.clone(), annotation.clone(), cx)
        {
            self.handle_thread(&thread, cx);
        }
    }

    /// Looks for calls among the messages that no event has shown.
    pub(super) fn handle_missed(&mut self, missed: Missed, cx: &mut Context<'_>) {
        if missed.has_gap && self.seen.is_some() {
            self.report_loss(cx);
        }
        // A skipped message would have been news if it had come in time.
        let now = cx.now.wall;
        let late = missed.late.into_iter().filter(|(message, _)| age(message.sent_at, now) < CALL_LIFETIME);
        let late = late.map(|(message, annotation)| (group::Message { earlier: false, ..message }, annotation));
        for (message, mut annotation) in late.chain(missed.messages) {
            if cx.chat.hides(message.id, &annotation) {
                continue;
            }
            if self.unfinished.contains(&message.id) || self.seen.as_ref().is_none_or(|seen| !seen.contains(message.id))
            {
                annotation.replaces = cx.chat.replaced_by(message.id);
                self.handle_message(&message, &annotation, cx);
            }
        }
    }

    pub(super) fn handle_found(&mut self, id: MessageId, message: Option<&group::Message>) {
        self.lookups.handle_found(id, message);
    }

    /// Takes a private message to the member itself.
    pub(super) fn handle_private(&mut self, private: Private, cx: &mut Context<'_>) {
        if let Some(owner) = self.owner.as_mut().filter(|_| private.from_id != cx.me()) {
            let id = CallId { message: private.id, person: Person::of(cx.me()) };
            let mut call = Call::private(id, private.from.clone(), private.to.clone());
            call.details.private = Some(private);
            owner.handle_call(call, cx);
        }
    }

    /// Asks for the page of a private message that this member has accepted.
    pub(super) fn request(&mut self, call: Call, cx: &mut Context<'_>) {
        envelope::send(self.other_pagers(cx), TAG_PAGING, &Message::Open(call.clone().into()), cx.outbox);
        self.accounts.handle_call(call, cx);
    }

    pub(super) fn close(&mut self, ids: Vec<CallId>, cx: &mut Context<'_>) {
        ids.iter().for_each(|id| self.accounts.calls.skip(*id, "it was read, answered or withdrawn", cx.now.wall));
        if !ids.is_empty() && (self.accounts.since.is_some() || !self.pagers.is_empty()) {
            envelope::send(cx.peers.iter().copied().collect(), TAG_PAGING, &Message::Closed(ids), cx.outbox);
        }
    }

    pub(super) fn handle_paged(&mut self, id: CallId, has_succeeded: bool, cx: &mut Context<'_>) {
        if let Some(owner) = self.owner.as_mut().filter(|_| id.person == Person::of(cx.me())) {
            owner.handle_paged(id, has_succeeded, cx);
        } else {
            let closed = self.accounts.handle_paged(id, has_succeeded, cx);
            self.close(closed, cx);
        }
    }

    /// Returns true if there was work.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> bool {
        while let Some(thread) = self.lookups.poll(cx.now.instant) {
            self.handle_thread(&thread, cx);
        }
        if let Some(claims) = self.accounts.poll(cx) {
            envelope::send(self.other_pagers(cx), TAG_PAGING, &Message::Claims(claims), cx.outbox);
        }
        if let Some(owner) = &mut self.owner {
            owner.poll(cx);
        }
        !cx.outbox.is_empty()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.accounts
            .poll_timeout()
            .earliest(self.lookups.poll_timeout())
            .earliest(self.owner.as_ref().and_then(Pager::poll_timeout))
    }

    /// Reports that messages have gone unseen.
    pub(super) fn report_loss(&self, cx: &mut Context<'_>) {
        self.all().for_each(|pager| pager.report_loss(cx.outbox));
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

    pub(super) fn fallback(&self) -> Option<&Name> {
        if let Role::Accounts { fallback } = &self.accounts.role { fallback.as_ref() } else { None }
    }

    fn handle_thread(&mut self, thread: &Thread, cx: &mut Context<'_>) {
        self.interested(&thread.message, cx.now).for_each(|pager| pager.handle_thread(thread, cx));
    }

    /// Returns the pagers for which a message is not too old.
    fn interested(&mut self, message: &group::Message, now: Now) -> impl Iterator<Item = &mut Pager> {
        let is_recent = age(message.sent_at, now.wall) < CALL_LIFETIME;
        // The owner also gets what came while their member was away, even if it had no command before.
        let is_owed =
            self.seen.as_ref().map(|seen| !seen.contains(message.id) || self.unfinished.contains(&message.id));
        [&mut self.accounts].into_iter().chain(&mut self.owner).filter(move |pager| {
            let Some(since) = pager.since else { return false };
            let is_later = since <= message.sent_at;
            let was_missed =
                if pager.calls.is_owners { is_owed.is_some_and(|is_owed| is_owed || is_later) } else { is_later };
            !message.earlier || is_recent && was_missed
        })
    }

    fn all(&self) -> impl Iterator<Item = &Pager> {
        [&self.accounts].into_iter().chain(&self.owner)
    }

    fn brief(&self, pager: PeerId, cx: &mut Context<'_>) {
        let calls = &self.accounts.calls;
        let [closed, receipts] = calls.closed();
        let closed = [closed].into_iter().chain(Some(receipts).filter(|ids| !ids.is_empty())).map(Message::Closed);
        // Each pager derives its own repeats.
        let open = calls.open.values().filter(|open| !open.call.id.is_derived());
        for message in closed.chain(open.map(|open| Message::Open(open.call.clone().into()))) {
            envelope::send(vec![pager], TAG_PAGING, &message, cx.outbox);
        }
    }

    fn other_pagers(&self, cx: &Context<'_>) -> Vec<PeerId> {
        self.pagers.intersection(cx.peers).copied().collect()
    }
}

/// Returns the ids that a call may have, one for each link that its person has had.
fn ids_of(message: MessageId, person: Person, cx: &Context<'_>) -> impl Iterator<Item = CallId> + use<> {
    cx.chat.guests().identities(person).into_iter().map(move |person| CallId { message, person })
}

#[cfg(test)]
mod tests {
    use group::Timestamp;
    use history::Session;
    use overlay::encode;
    use uuid::Uuid;

    use super::calls::{Calls, Subject};
    use super::*;

    /// The rows on the disk have the same calls.
    #[test]
    fn messages_keep_their_layout() {
        let id = MessageId { session: Session::new(Uuid::from_u128(1)), number: 2 };
        let from_id = PeerId::new(Uuid::from_u128(3));
        let [from, to] = ["ben", "ana"].map(|name| name.parse().unwrap());
        let sent_at = Timestamp::from_millis(4);
        let said = group::Message { id, from, from_id, text: "hi".into(), sent_at, earlier: false };
        let call = Call::public(said, Annotation::default(), Person([5; 6]), to);
        let mut calls = Calls::default();
        calls.add(call.clone(), Subject::Chat, Now { instant: testkit::start(), wall: sent_at });
        let claims = Claims::new(&calls, BTreeSet::new());
        let messages = [
            Message::Hello,
            Message::Open(call.clone().into()),
            Message::Closed(vec![call.id]),
            Message::Claims(claims),
        ];

        let call_id = (id, [5_u8; 6]);
        let open = (1_u32, call_id, "ben", "ana", Some((from_id, "hi", 4_u64, Annotation::default())));
        let layout = (0_u32, open, (2_u32, vec![call_id]), (3_u32, vec![call_id], 0_u64));
        assert_eq!(encode(&messages).unwrap(), encode(&layout).unwrap());
    }
}
