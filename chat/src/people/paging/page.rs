//! Assembles the page that the paging command gets for one person's alerts.
//!
//! The command takes one [`Call`]: a message, its recipient, and some details. Usually that is the message that
//! reported the alerts, and this only adds the details, such as a summary and the target of the link. But a bundle
//! stands for several messages, and a reminder of an untaken alert for none, so for those the summary replaces the
//! text. It also does for a message that is retracted, or whose outage is over.
//!
//! For example, if a reminder of `DiskFull` and a first message about `HighLoad` both wait for Ana, she gets one page
//! with the line `2 alerts`, then `HighLoad`, and then `DiskFull`.

use std::collections::BTreeSet;

use group::Message;

use super::news::NewsItem;
use super::open_call::{OpenCall, Subject};
use super::text::PageText;
use crate::alerts::board::View;
use crate::call::Call;

/// Returns the page for the items of some calls, which come in the order of those calls. `calls` must not be empty, and
/// has the oldest first.
pub(super) fn assemble(calls: &[&OpenCall], items: Vec<NewsItem<'_>>, view: View<'_>) -> Call {
    let mut items = one_for_each_alert(items);
    // A phone shows only the beginning, so firings come before resolutions, and first pages before reminders.
    items.sort_by_key(|item| (item.alert.is_resolved(), item.alert.is_recovery(), item.round.is_some()));
    let text = PageText::new(items.iter().map(|item| item.alert).collect(), view.gists());
    let summary = text.summary();

    let has_missed_outage = items.iter().any(|item| item.alert.was_missed);
    let oldest = &calls[0].call;
    let is_plain = calls.len() == 1 && !oldest.id.is_derived() && !has_missed_outage && !oldest.is_retracted(view.chat);
    let mut page = if is_plain { oldest.clone() } else { carrier(calls, &summary, view) };
    // `None` is the least value, so a page counts as a repeat only if all its items are.
    page.details.repeat = items.iter().map(|item| item.round).min().flatten();
    page.details.summary = Some(summary);
    page.details.brief = text.brief();
    let most_urgent = items.iter().min_by_key(|item| item.alert.rank());
    page.details.opens = most_urgent.map(|item| (item.opens, item.update.alert));
    page.details.is_resolved = items.iter().all(|item| item.alert.is_recovery());
    page
}

/// Keeps one item for each alert: a missed outage, or else the last that comes from a message, or else the last
/// reminder.
fn one_for_each_alert(mut items: Vec<NewsItem<'_>>) -> Vec<NewsItem<'_>> {
    // This puts the preferred items first. The sort is stable, so among equals the later ones stay in front.
    items.reverse();
    items.sort_by_key(|item| (!item.alert.was_missed, item.round.is_some()));
    let mut seen = BTreeSet::new();
    let mut kept = Vec::with_capacity(items.len());
    for item in items {
        let is_first = seen.insert(item.update.alert);
        if is_first {
            kept.push(item);
        }
    }
    kept.reverse();
    kept
}

/// Returns a call with the id of the oldest one, and the summary as its text.
fn carrier(calls: &[&OpenCall], summary: &str, view: View<'_>) -> Call {
    let oldest = calls[0];
    let is_bundle = calls.len() > 1;
    let Some((message, mut annotation)) = oldest.call.message() else { return oldest.call.clone() };
    let mut room = view.chat.rooms().room_of(&message.text).map(|room| &room.name);
    let mut message = Message { text: summary.into(), ..message };
    let mut repeated_message = None;
    // A repeat has no message of its own, so it poses as the alert's latest one.
    if let Subject::Repeat { key, .. } = oldest.subject
        && let Some(row) = view.table.get(key)
    {
        let stamp = row.latest().stamp;
        annotation.key = stamp.key;
        message.sent_at = stamp.sent_at;
        repeated_message = Some(stamp.id);
        room = row.room.as_ref();
    }
    // The alerts of a bundle may be in different rooms, so it names none.
    if !is_bundle && let Some(room) = room {
        message.text = room.label(summary);
    }
    let mut call = Call::public(message, annotation, oldest.call.id.person, oldest.call.to.clone());
    call.details.message = repeated_message;
    call
}
