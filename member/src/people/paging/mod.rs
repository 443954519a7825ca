//! Pages accounts for the calls that they have not read: once if nothing fails, and otherwise at least once.
//!
//! A *pager* is a member with `--notify-person`. Each finds the public calls by itself, and hears of the private ones from
//! their senders' members. Whoever pages a call, or hears that it was read, closes it everywhere. At each contact a
//! member tells a pager all that it knows, so neither a restart nor a partition loses a call.

mod callees;
mod calls;
mod turns;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use chat::retention::age;
use chat::{Annotation, Person, Record};
use group::extension::Extension;
use group::{Now, Timestamp};
use history::MessageId;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use self::calls::{CALL_LIFETIME, Calls, Open};
use self::turns::{Claims, Turns};
use super::context::Context;
use crate::call::{Call, CallId};
use crate::envelope::{self, TAG_PAGING};
use crate::output::Output;

/// The kind of the row with the time since which this member has been a pager.
const KIND: &str = "pager";

/// The time between two announcements of a pager's claims, and between two looks at the open calls.
const TICK: Duration = Duration::from_secs(1);

/// After a suspension this long, a pager waits as long again to hear what the others have paged meanwhile.
const LISTENING: Duration = Duration::from_secs(3);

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
    /// Since when this member has been a pager, if it is one.
    since: Option<Timestamp>,
    pagers: BTreeSet<PeerId>,
    calls: Calls,
    turns: Turns,
    tick_at: Instant,
    /// True if a run has ended, so that the next need not wait for the tick.
    may_proceed: bool,
}

impl Paging {
    pub(super) fn new(rows: &[Record], is_pager: bool, now: Now) -> Self {
        let mut calls = Calls::restore(rows, now.instant);
        let stored = rows.iter().find(|row| row.kind == KIND).and_then(|row| overlay::decode(row.value.as_ref()?).ok());
        let since = is_pager.then(|| stored.unwrap_or(now.wall).min(now.wall));
        if since != stored {
            calls
                .rows
                .push(since.map_or_else(|| Record::delete(KIND, &0_u8), |since| Record::put(KIND, &0_u8, &since)));
        }
        Self {
            since,
            pagers: BTreeSet::new(),
            calls,
            turns: Turns::default(),
            tick_at: now.instant,
            may_proceed: false,
        }
    }

    pub(super) fn handle_contact(&mut self, peer: PeerId, cx: &mut Context<'_>) {
        if self.is_pager() {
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
            Message::Open(call) if self.calls.is_closed(call.id) => {
                envelope::send(vec![from], TAG_PAGING, &Message::Closed(vec![call.id]), cx.outbox);
            }
            Message::Open(call) if call.text_bytes() <= group::text::MAX_TEXT_BYTES => self.add(*call, cx),
            Message::Open(_) => {}
            Message::Claims(claims) => self.turns.handle_claims(from, claims, cx.now.instant),
            Message::Closed(ids) => ids.into_iter().for_each(|id| self.calls.close(id, cx.now.wall)),
        }
        true
    }

    /// Opens the calls of a public message. An earlier one counts if this pager has missed it in a recent restart.
    pub(super) fn handle_message(&mut self, message: &group::Message, annotation: &Annotation, cx: &mut Context<'_>) {
        // Whoever replies or reacts to a call has read it.
        if let Some(answered) = annotation.reply_to
            && let Some(id) =
                ids_of(answered, Person::of(message.from_id), cx).find(|id| self.calls.open.contains_key(id))
        {
            self.close(vec![id], cx);
        }
        let was_missed = |since| since <= message.sent_at && age(message.sent_at, cx.now.wall) < CALL_LIFETIME;
        if self.since.is_some_and(|since| !message.earlier || was_missed(since)) {
            callees::new_calls_in(message, annotation, cx).into_iter().for_each(|call| self.add(call, cx));
        }
    }

    /// Asks for the page of a private message that this member has accepted.
    pub(super) fn request(&mut self, call: Call, cx: &mut Context<'_>) {
        envelope::send(self.other_pagers(cx), TAG_PAGING, &Message::Open(call.clone().into()), cx.outbox);
        self.add(call, cx);
    }

    pub(super) fn close(&mut self, ids: Vec<CallId>, cx: &mut Context<'_>) {
        ids.iter().for_each(|id| self.calls.close(*id, cx.now.wall));
        if self.is_pager() || !self.pagers.is_empty() {
            envelope::send(cx.peers.iter().copied().collect(), TAG_PAGING, &Message::Closed(ids), cx.outbox);
        }
    }

    pub(super) fn handle_paged(&mut self, id: CallId, has_succeeded: bool, cx: &mut Context<'_>) {
        self.turns.handle_end(id, has_succeeded, &mut self.calls, cx.now.instant);
        self.may_proceed = true;
        if has_succeeded {
            self.close(vec![id], cx);
        }
    }

    /// Returns true if there was work.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> bool {
        if self.poll_timeout().is_some_and(|at| at + LISTENING < cx.now.instant) {
            self.calls.open.values_mut().for_each(|open| open.due = open.due.max(cx.now.instant + LISTENING));
        }
        let is_tick = self.poll_timeout().is_some_and(|at| at <= cx.now.instant);
        if std::mem::take(&mut self.may_proceed) || is_tick {
            self.proceed(cx);
        }
        if is_tick {
            self.tick_at = cx.now.instant + TICK;
            if self.is_pager() {
                envelope::send(
                    self.other_pagers(cx),
                    TAG_PAGING,
                    &Message::Claims(self.turns.claims(&self.calls)),
                    cx.outbox,
                );
            }
        }
        if !self.calls.rows.is_empty() {
            cx.outbox.push_back(Output::Store(std::mem::take(&mut self.calls.rows)));
        }
        !cx.outbox.is_empty()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        (!self.calls.open.is_empty()).then_some(self.tick_at)
    }

    pub(super) fn is_pager(&self) -> bool {
        self.since.is_some()
    }

    /// Drops the calls that have lost their point, and begins the runs that are due.
    fn proceed(&mut self, cx: &mut Context<'_>) {
        // Before a call is due, the facts about its account may still be on their way.
        let is_due = |open: &Open| open.due <= cx.now.instant;
        // A retracted call is not closed, because a correction may inherit it.
        self.calls.forget_if(|open| is_due(open) && cx.chat.hides(open.call.id.message, &open.call.annotation()));
        let is_void = |id: &CallId| {
            let has_had = |message| ids_of(message, id.person, cx).any(|id| self.calls.is_closed(id));
            let mut versions = cx.chat.versions(id.message).into_iter().chain([id.message]);
            cx.chat.guests().is_gone(id.person) || versions.any(has_had)
        };
        let due = self.calls.open.values().filter(|open| is_due(open)).map(|open| open.call.id);
        for id in due.filter(is_void).collect::<Vec<_>>() {
            self.calls.close(id, cx.now.wall);
        }
        let expired = self.calls.expire(cx.now.wall);
        if self.is_pager() {
            cx.outbox.extend((expired > 0).then_some(Output::CallsMissed));
            while let Some(mut call) = self.turns.begin(cx.me(), &self.calls, cx.now.instant) {
                let guests = cx.chat.guests();
                if guests.get(guests.current(call.id.person)).is_none() {
                    call.redact();
                }
                cx.outbox.push_back(Output::Page(call.into()));
            }
        }
    }

    fn add(&mut self, call: Call, cx: &mut Context<'_>) {
        if !self.calls.add(call, cx.now) && self.is_pager() {
            cx.outbox.push_back(Output::CallsMissed);
        }
    }

    fn brief(&self, pager: PeerId, cx: &mut Context<'_>) {
        let open = self.calls.open.values().map(|open| Message::Open(open.call.clone().into()));
        for message in [Message::Closed(self.calls.closed())].into_iter().chain(open) {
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
    use history::Session;
    use overlay::encode;
    use uuid::Uuid;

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
        calls.add(call.clone(), Now { instant: testkit::start(), wall: sent_at });
        let claims = Turns::default().claims(&calls);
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
