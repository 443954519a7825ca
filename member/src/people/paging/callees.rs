//! Finds the accounts that a public message calls.

use chat::mention::Callee;
use chat::retention::age;
use chat::{Account, Annotation, Person, Reaction};
use group::{Message, Name};

use super::calls::CALL_LIFETIME;
use crate::call::Call;
use crate::people::context::Context;

/// Leaves out those whom a version from long ago has called. For recent versions the closed calls say who was reached.
pub(super) fn new_calls_in(message: &Message, annotation: &Annotation, cx: &Context<'_>) -> Vec<Call> {
    if Reaction::of(&message.text, annotation).is_some() {
        return Vec::new();
    }
    let mut calls = calls_in(message, annotation, cx);
    if !calls.is_empty() {
        let earlier = annotation.replaces.iter().filter_map(|id| Some(cx.group.find(*id)?.message));
        let old = earlier.filter(|version| age(version.sent_at, cx.now.wall) > CALL_LIFETIME);
        for had in old.flat_map(|version| calls_in(&version, annotation, cx)) {
            calls.retain(|call| call.id.person != had.id.person);
        }
    }
    calls
}

fn calls_in(message: &Message, annotation: &Annotation, cx: &Context<'_>) -> Vec<Call> {
    if annotation.reply_to.is_none() && !chat::mention::may_mention(&message.text) {
        return Vec::new();
    }
    let guests = cx.chat.guests();
    let author = |message: &Message| guests.current(Person::of(message.from_id));
    let replied_to = annotation.reply_to.and_then(|id| cx.group.find(id)).map(|line| author(&line.message));
    let is_called = |account: &&Account| {
        let person = account.person();
        let is_own = |name: &Name| guests.reserved(name.as_str()).is_none_or(|owner| owner.person() == person);
        // A guest who calls themselves `all` must not silence that word for everybody's pager.
        let is_mentioned = |name| Callee::new(person.user_id(cx.me(), 0), name, |_| false).is_mentioned(message);
        let nick = guests.get(person).map(|guest| guest.name).filter(|nick| *nick != account.name);
        replied_to == Some(person) || nick.into_iter().chain([account.name.clone()]).filter(is_own).any(is_mentioned)
    };
    guests
        .all_accounts()
        .filter(|account| account.person() != author(message))
        .filter(|account| !message.earlier || account.created <= message.sent_at)
        .filter(is_called)
        .map(|account| Call::public(message.clone(), annotation.clone(), account.person(), account.name.clone()))
        .collect()
}
