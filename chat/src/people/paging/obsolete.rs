//! Drops the open calls that need no page any more, just before a pager would send them.
//!
//! A call for a page waits some seconds before it is due. Much can happen in that time. Suppose that Ben writes
//! `@ana lok` and corrects it to `@ana look`. Each version has a call of its own, but Ana should get one page. If the
//! first is still open, it is dropped, because an edit retracts the earlier version. If she was already paged about it,
//! the second is dropped instead. A call is also dropped if its account is gone.
//!
//! Only calls that are due are judged, because before that the facts about their accounts may still be on their way.

use group::Now;

use super::calls::Calls;
use super::open_call::{OpenCall, Subject};
use super::scheduler::Scheduler;
use crate::alerts::board::{Row, View};
use crate::call::CallId;
use crate::chat::Chat;

/// Drops the due calls whose message is retracted, whose account is gone, or that another call has made needless.
pub(super) fn drop_obsolete(calls: &mut Calls, chat: &Chat, now: Now) {
    // The call of a message that has only turned out to be a copy stays, since this member may never have shown the
    // original. So does that of an alert, whose outage goes on without its text.
    let retracted =
        calls.select(|open| open.due <= now.instant && !open.call.is_alert() && open.call.is_retracted(chat));
    for id in retracted {
        calls.open[&id].log("a page is skipped", Some("its message was retracted or edited"));
        // A closed call would count as paged, and so cancel the page for the corrected version too.
        calls.forget(id);
    }

    let needless = calls.select(|open| {
        let id = open.call.id;
        open.due <= now.instant && (is_account_gone(id, calls, chat) || is_any_version_closed(id, calls, chat))
    });
    for id in needless {
        if calls.is_closed_for(id.message, &chat.guests().identities(id.person)) {
            // After a restart, a renewed account's calls are found again under its present id. The log has already said
            // how they ended, so this adds nothing to it.
            calls.close(id, now.wall);
        } else if is_account_gone(id, calls, chat) {
            calls.skip(id, "the account is gone", now.wall);
        } else {
            calls.skip(id, "another version of it was paged or read", now.wall);
        }
    }
}

/// Drops the due calls whose message is being paged under another id of the same account. After a restart, a renewed
/// account has a stored call under its old id, and the same call is found again under its present one.
pub(super) fn drop_twins(calls: &mut Calls, scheduler: &Scheduler, chat: &Chat, now: Now) {
    let has_running_twin = |id: CallId| {
        let identities = chat.guests().identities(id.person);
        !scheduler.is_sending(id) && identities.into_iter().any(|person| scheduler.is_sending(CallId { person, ..id }))
    };
    for id in calls.select(|open| open.due <= now.instant && has_running_twin(open.call.id)) {
        // A closed call would count as paged, and so cancel the retry if that run fails.
        calls.forget(id);
    }
}

/// Returns true if a call is about an alert that is open, untaken and was posted within the last day. The sender may
/// not post that alert again for hours, so its page is worth trying for as long as that holds.
pub(super) fn awaits_taker(open: &OpenCall, calls: &Calls, view: View<'_>) -> bool {
    let needs_somebody = |row: &Row| row.is_open() && !row.is_taken(view.chat) && row.is_fresh(view.now);
    let CallId { message, person } = open.call.id;
    // One call for each alert is enough. Otherwise those of a sender that repeats each minute would fill the queue.
    let is_last_call = |row: &Row| {
        let mut firings = row.firings().iter().rev().map(|post| post.stamp.id);
        firings.find(|&message| calls.open.contains_key(&CallId { message, person })) == Some(message)
    };
    match &open.subject {
        Subject::Chat => false,
        Subject::Alerts(report) => {
            let mut rows = report.alerts.iter().filter_map(|alert| view.table.find(&alert.identities[0]));
            rows.any(|row| needs_somebody(row) && is_last_call(row))
        }
        Subject::Repeat { key, episode } => {
            view.table.get(*key).is_some_and(|row| row.latest().episode == *episode && needs_somebody(row))
        }
    }
}

fn is_account_gone(id: CallId, calls: &Calls, chat: &Chat) -> bool {
    // The person who runs the member needs no account.
    !calls.is_owners && chat.guests().is_gone(id.person)
}

/// Returns true if the person's call is closed for any version of the message, under any id that their account has had.
fn is_any_version_closed(id: CallId, calls: &Calls, chat: &Chat) -> bool {
    let identities = chat.guests().identities(id.person);
    // A message that was never edited has no list of versions.
    let mut versions = chat.versions(id.message).into_iter().chain([id.message]);
    versions.any(|version| calls.is_closed_for(version, &identities))
}
