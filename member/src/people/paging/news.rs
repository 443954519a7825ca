//! Decides which alerts are still worth a page to one person.
//!
//! A *call* asks for a page about one message, which may report several alerts. It waits for at least some seconds, and
//! much longer if the paging command fails. So this is decided just before the page goes out, against the
//! table of alerts. That has a *row* for each alert, with a *post* for each message about it. The posts of
//! one outage share an *episode*.
//!
//! For example, a message says that `DiskFull` fires for `@ana` and `HighLoad` for `@ben`. Ana's page has
//! only `DiskFull`. With `--notify-repeat`, she gets none at all if Ben has taken that alert meanwhile, or if
//! she was already paged about this outage. Without that option, every message pages, unless it would tell
//! her an outdated state.
//!
//! To remember who was paged about which outage, each page also closes a *receipt*, which is a special call id.

use chat::alerting::{Report, Reported};
use chat::{AlertState, Person};
use history::MessageId;

use super::calls::Calls;
use super::open_call::{OpenCall, Subject};
use super::recipients::Recipients;
use super::rounds::Rounds;
use super::sent::{AlertUpdate, SentUpdates};
use super::text::Alert;
use crate::board::{Row, View};
use crate::call::{Call, CallId};

/// Picks the alerts for the pages of one person.
pub(super) struct NewsFilter<'a> {
    pub(super) person: Person,
    pub(super) recipients: &'a Recipients<'a>,
    pub(super) calls: &'a Calls,
    pub(super) sent: &'a SentUpdates,
    /// Present with `--notify-repeat`.
    pub(super) rounds: Option<&'a Rounds>,
    pub(super) view: View<'a>,
}

/// What a person should hear about one alert.
pub(super) struct NewsItem<'a> {
    pub(super) update: AlertUpdate,
    /// The state and the text that the page shows.
    pub(super) alert: Alert<'a>,
    /// The round of `--notify-repeat`, if this is only a reminder.
    pub(super) round: Option<u64>,
    /// The receipt and the repeat that a successful page closes, beside the call from which this item comes.
    pub(super) closes: Vec<CallId>,
}

/// One message's post in the row of one alert.
#[derive(Clone, Copy)]
struct PostInRow<'a> {
    row: &'a Row,
    /// Its index among the row's posts.
    index: usize,
}

impl<'a> NewsFilter<'a> {
    /// Returns what is still worth saying about the alerts of a call. If that is nothing, the call needs no page.
    pub(super) fn items(&self, open: &'a OpenCall) -> Vec<NewsItem<'a>> {
        match &open.subject {
            Subject::Chat => Vec::new(),
            Subject::Alerts(report) => self.items_of_report(report, &open.call),
            Subject::Repeat { key, episode } => match self.view.table.get(*key) {
                Some(row) if row.latest().episode == *episode => Vec::from_iter(self.item_of_repeat(row)),
                // The alert has left the table, or another outage has begun.
                _ => Vec::new(),
            },
        }
    }

    /// Returns true if an alert in a message is the resolution of an outage about which the person was paged.
    pub(super) fn awaits_resolution(&self, alert: &Reported, message: MessageId) -> bool {
        !alert.is_open() && posts_of(alert, message, self.view).any(|post| self.has_receipt(post))
    }

    fn items_of_report(&self, report: &'a Report, call: &Call) -> Vec<NewsItem<'a>> {
        let message = call.id.message;
        let mut alerts: Vec<_> = report.alerts.iter().filter(|alert| self.concerns_person(alert, message)).collect();
        // The person may have changed their name since they were called. Any alert could then be the one for them.
        if alerts.is_empty() {
            alerts.extend(&report.alerts);
        }
        let mut items = Vec::new();
        for alert in alerts {
            if self.is_news(alert, message)
                && let Some(item) = self.item_of_alert(alert, call)
            {
                items.push(item);
            }
        }
        items
    }

    /// Returns true if one alert of a message is meant for the person.
    fn concerns_person(&self, alert: &Reported, message: MessageId) -> bool {
        let mentions = &alert.description.calls;
        // A full list of mentions may have been cut off before this person's name.
        mentions.is_full()
            || self.recipients.called_by_alert(mentions).contains(&self.person)
            || self.awaits_resolution(alert, message)
    }

    /// Returns true if one alert of a message tells the person anything that they need to know.
    fn is_news(&self, alert: &Reported, message: MessageId) -> bool {
        let mut posts = posts_of(alert, message, self.view).peekable();
        // The table does not have this message, perhaps because it is full. When in doubt, the person is paged.
        if posts.peek().is_none() {
            return true;
        }
        if self.rounds.is_none() {
            // Without repeats, every message pages, unless it would mislead.
            !posts.any(|post| self.would_mislead(post))
        } else if alert.is_open() {
            posts.any(|post| self.is_unheard_outage(post))
        } else {
            // A resolution is for those who were paged about the outage, and only while the alert has not fired again.
            posts.any(|post| !post.row.latest().fires() && self.has_receipt(post))
        }
    }

    /// Returns true if a page about a post would give the person a state that is known to be over.
    fn would_mislead(&self, post: PostInRow<'_>) -> bool {
        let PostInRow { row, index } = post;
        let fires = row.posts[index].fires();
        // The person may already have had a later message, in which the alert has the other state.
        row.posts[index..].iter().any(|later| later.fires() != fires && self.is_closed(later.stamp.id))
    }

    /// Returns true if a firing belongs to an outage that goes on, needs this person, and has not paged them yet.
    fn is_unheard_outage(&self, post: PostInRow<'_>) -> bool {
        let PostInRow { row, index } = post;
        let chat = self.view.chat;
        let firing = &row.posts[index];
        let is_ongoing = row.is_open(chat) && firing.fires() && firing.episode == row.latest().episode;
        if !is_ongoing {
            return false;
        }
        // Taking an alert relieves those whom it called at that time, but not somebody whom a later message adds.
        if row.is_taken(chat) {
            let is_among = |mentions| self.recipients.called_by_alert(mentions).contains(&self.person);
            let was_added = is_among(&row.description.calls) && !is_among(&row.calls_when_taken);
            if !was_added {
                return false;
            }
        }
        // A takeover or a restored backup may have lost a resolution, so the first firing after it may be
        // another outage.
        !self.has_receipt(post) || row.is_first_since_recovery(index, chat)
    }

    /// Returns the item for one alert of a message, unless this pager has already sent a later state.
    fn item_of_alert(&self, alert: &'a Reported, call: &Call) -> Option<NewsItem<'a>> {
        let identity = &alert.identities[0];
        let update = AlertUpdate {
            alert: identity.id,
            message: call.id.message,
            key: call.annotation().key,
            sent_at: call.sent_at()?,
            fires: alert.is_open(),
        };
        let row = self.view.table.find(identity);
        if self.sent.is_outdated(self.person, update, row) {
            return None;
        }
        let closes = match row {
            Some(row) => self.also_closed(row, update),
            None => Vec::new(),
        };
        let shown = Alert { state: alert.state, description: &alert.description };
        Some(NewsItem { update, alert: shown, round: None, closes })
    }

    /// Returns the reminder of an alert, unless it is over, is taken, or has paged the person in this round.
    fn item_of_repeat(&self, row: &'a Row) -> Option<NewsItem<'a>> {
        if !row.is_open(self.view.chat) || row.is_taken(self.view.chat) {
            return None;
        }
        if let Some(repeat) = self.due_repeat(row)
            && self.is_closed(repeat.message)
        {
            return None;
        }
        let stamp = row.latest().stamp;
        let update = AlertUpdate {
            alert: row.identity.id,
            message: stamp.id,
            key: stamp.key,
            sent_at: stamp.sent_at,
            fires: true,
        };
        if self.sent.is_outdated(self.person, update, Some(row)) {
            return None;
        }
        let state = if row.has_state { Some(AlertState::Firing) } else { None };
        Some(NewsItem {
            update,
            alert: Alert { state, description: &row.description },
            round: self.rounds.map(|rounds| rounds.due_round(row, self.view.now).max(1)),
            closes: self.also_closed(row, update),
        })
    }

    /// Returns the ids that a page about an alert closes beside its own call.
    fn also_closed(&self, row: &Row, update: AlertUpdate) -> Vec<CallId> {
        let mut ids = Vec::new();
        // Any page about an alert also serves as the reminder that is due.
        ids.extend(self.due_repeat(row));
        if self.rounds.is_some() {
            ids.push(CallId::receipt(row.identity.id, row.latest().episode, self.person));
        } else if update.fires
            && let Some(index) = row.position_of(update.message)
            && !self.has_receipt(PostInRow { row, index })
        {
            // This pager does not repeat, but another may, and that one needs the receipt to page the resolution. This
            // one also pages outages that are over, so the receipt is for the message's outage, and not for the latest.
            ids.push(CallId::receipt(row.identity.id, row.posts[index].episode, self.person));
        }
        ids
    }

    /// Returns the id of the person's latest reminder that is due for an alert, if there is one.
    fn due_repeat(&self, row: &Row) -> Option<CallId> {
        let round = self.rounds?.due_round(row, self.view.now);
        if round == 0 {
            return None;
        }
        Some(CallId::of_round(row.identity.id, row.latest().episode, round, self.person))
    }

    /// Returns true if the person was paged about the outage that a post reports or ends.
    fn has_receipt(&self, post: PostInRow<'_>) -> bool {
        let episode = post.row.posts[post.index].episode;
        self.is_closed(CallId::receipt(post.row.identity.id, episode, self.person).message)
    }

    /// Returns true if the person's call for a message is closed, under any id that their account has had.
    fn is_closed(&self, message: MessageId) -> bool {
        self.calls.is_closed_for(message, &self.view.chat.guests().identities(self.person))
    }
}

/// Returns the posts that a message has added to the table with one of its alerts.
fn posts_of<'a>(alert: &'a Reported, message: MessageId, view: View<'a>) -> impl Iterator<Item = PostInRow<'a>> {
    // A firing belongs to one row. A resolution ends every row that overlaps any of its identities.
    let mut fired_row = None;
    let mut resolved_identities: &[_] = &[];
    if alert.is_open() {
        fired_row = view.table.find(&alert.identities[0]);
    } else {
        resolved_identities = &alert.identities;
    }
    let resolved_rows = resolved_identities.iter().flat_map(move |identity| view.table.overlapping(identity));
    let rows = fired_row.into_iter().chain(resolved_rows);
    rows.filter_map(move |row| row.position_of(message).map(|index| PostInRow { row, index }))
}
