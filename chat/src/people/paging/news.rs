//! Decides which alerts are still worth a page to one person.
//!
//! One message may report several alerts. The call for a page about it waits for at least some seconds, and much longer
//! if the paging command fails. So this is decided just before the page goes out, against the table of alerts. That has
//! a row for each alert, with a post for each message about it. The posts of one outage share an *episode*.
//!
//! For example, a message says that `DiskFull` fires for `@ana` and `HighLoad` for `@ben`. Ana's page has
//! only `DiskFull`. With `--notify-repeat`, she gets none at all if Ben has taken that alert meanwhile, or if
//! she was already paged about this outage. Without that option, every message pages, unless it would tell
//! her an outdated state.
//!
//! An outage that was open when its page fell due is reported even if it is over by the time that the page can go out,
//! as *missed*. Whoever was paged about an outage hears of its recovery, whether or not the resolution mentions them.
//!
//! To remember who was told what, each page also closes *receipts*, which are special call ids. An outage has one for
//! its firing, and one for its recovery.

use std::time::Duration;

use group::{Message, Name, Timestamp};
use history::MessageId;

use super::calls::{Calls, SETTLING_TIME};
use super::open_call::{OpenCall, Subject};
use super::recipients::Recipients;
use super::rounds::Rounds;
use super::sent::{AlertUpdate, SentUpdates};
use super::text::Alert;
use crate::alerting::{Description, Report, Reported};
use crate::alerts::board::{Key, Post, Row, View};
use crate::call::{Call, CallId};
use crate::id::Person;
use crate::syntax::AlertState;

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
    /// The message to which a link leads.
    pub(super) opens: MessageId,
    /// The round of `--notify-repeat`, if this is only a reminder.
    pub(super) round: Option<u64>,
    /// The receipts and the repeat that a successful page closes, beside the call from which this item comes.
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
            Subject::Repeat { key, episode } => Vec::from_iter(self.item_of_repeat(*key, *episode, &open.call)),
        }
    }

    /// Returns true if an alert in a message ends an outage about which the person was paged, or may be at this moment.
    pub(super) fn may_await_resolution(&self, alert: &Reported, message: &Message) -> bool {
        !alert.is_open() && self.posts_of(alert, message.id, &message.from).any(|post| self.may_have_been_paged(post))
    }

    fn items_of_report(&self, report: &'a Report, call: &Call) -> Vec<NewsItem<'a>> {
        let is_called = |alert: &Reported| {
            let mentions = &alert.description.calls;
            // A full list of mentions may have been cut off before this person's name.
            mentions.is_full() || self.recipients.called_by_alert(mentions).contains(&self.person)
        };
        let ends_own_outage = |alert: &Reported| {
            let mut posts = self.posts_of(alert, call.id.message, &call.from);
            !alert.is_open() && posts.any(|post| self.may_have_been_paged(post))
        };
        // The person may have changed their name since they were called. Any alert could then be the one for them.
        let has_lost_track = !report.alerts.iter().any(|alert| is_called(alert) || ends_own_outage(alert));

        let mut items = Vec::new();
        for alert in &report.alerts {
            let is_called = has_lost_track || is_called(alert);
            if !alert.is_open() {
                items.extend(self.item_of_resolution(alert, call, is_called));
            } else if is_called {
                items.extend(self.item_of_firing(alert, call));
            }
        }
        items
    }

    fn item_of_firing(&self, alert: &'a Reported, call: &Call) -> Option<NewsItem<'a>> {
        let Some(post) = self.posts_of(alert, call.id.message, &call.from).next() else {
            return self.item_without_row(alert, call);
        };
        let is_news =
            if self.pages_every_message(call) { !self.would_mislead(post) } else { self.is_unheard_outage(post) };
        if is_news {
            return self.item_as_posted(alert, call, self.closed_by_firing(post));
        }

        let PostInRow { row, index } = post;
        let firing = &row.posts[index];
        let end = self.missed_end(row, firing.episode, firing.stamp.sent_at, self.calls.grace())?;
        if !row.is_open() {
            return Some(self.item_of_missed_outage(row, end, self.visible_text(alert, call), call.id.message));
        }
        // The alert flaps. Its next outage may end too soon for a page of its own, so this one stands for both.
        let latest = PostInRow { row, index: row.posts.len() - 1 };
        if self.is_unheard_outage(latest) {
            self.item_as_posted(alert, call, self.closed_by_firing(latest))
        } else {
            None
        }
    }

    fn item_of_resolution(&self, alert: &'a Reported, call: &Call, is_called: bool) -> Option<NewsItem<'a>> {
        let posts: Vec<_> = self.posts_of(alert, call.id.message, &call.from).collect();
        if posts.is_empty() {
            return if is_called { self.item_without_row(alert, call) } else { None };
        }
        let owed: Vec<_> = posts.iter().filter_map(|post| self.owed_recovery(*post)).collect();
        let is_news = if is_called && self.pages_every_message(call) {
            !posts.iter().any(|post| self.would_mislead(*post))
        } else {
            !owed.is_empty()
        };
        if is_news { self.item_as_posted(alert, call, owed) } else { None }
    }

    /// Returns the item for a message that the table lacks, perhaps because it is full. When in doubt, the person is
    /// paged. But a page with neither a text nor an entry in the list would tell them nothing.
    fn item_without_row(&self, alert: &'a Reported, call: &Call) -> Option<NewsItem<'a>> {
        if call.is_retracted(self.view.chat) {
            return None;
        }
        let closes = match self.view.table.find(&alert.identities[0]) {
            Some(row) if row.is_open() && alert.is_open() && self.rounds.is_some() => {
                self.closed_by_firing(PostInRow { row, index: row.posts.len() - 1 })
            }
            _ => Vec::new(),
        };
        self.item_as_posted(alert, call, closes)
    }

    /// Returns true if a message pages unless it would mislead. Otherwise it pages only if its outage needs that.
    fn pages_every_message(&self, call: &Call) -> bool {
        self.rounds.is_none() && !call.is_retracted(self.view.chat)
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
        let is_ongoing = row.is_open() && firing.fires() && firing.episode == row.latest().episode;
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
        !self.has_receipt(row, firing.episode) || row.is_first_since_recovery(index, chat)
    }

    /// Returns the end of an outage, if that was still open when a page fell due, and the person has never heard of it.
    /// The page fell due `delay` after `called_at`.
    fn missed_end(&self, row: &'a Row, episode: Timestamp, called_at: Timestamp, delay: Duration) -> Option<&'a Post> {
        let since_outage = &row.posts[row.posts.iter().position(|post| post.episode == episode)?..];
        let end = since_outage.iter().find(|post| !post.fires() && post.episode == episode)?;
        let was_due = end.stamp.sent_at.saturating_since(called_at) >= delay;
        if !was_due || end.was_attended {
            return None;
        }
        // A title such as `[FIRING:1] Disk` also ends when `[FIRING:2] Disk` replaces it, and that is no recovery.
        let mut overlapping = self.view.table.overlapping(&row.identity);
        let is_replaced = overlapping.any(|other| other.key() != row.key() && other.is_open());
        // After a page about a later outage, one about this would read as the end of that.
        let has_heard = since_outage.iter().any(|post| self.heard_episode(row, post).is_some())
            || self.sent.is_outdated(self.person, update_of(row, end), Some(row));
        if is_replaced || has_heard { None } else { Some(end) }
    }

    /// Returns true if a post is the first resolution of an outage that calls the person, or of which they have heard.
    ///
    /// A receipt exists only once the command has ended, so it cannot decide who gets a call for the resolution.
    fn may_have_been_paged(&self, post: PostInRow<'_>) -> bool {
        if !is_first_resolution(post) {
            return false;
        }
        let is_fallback = self.rounds.is_some() && self.recipients.fallback == Some(self.person);
        is_fallback
            || self.last_heard_outage(post).is_some()
            || self.recipients.called_by_alert(&post.row.description.calls).contains(&self.person)
    }

    /// Returns the receipt for a recovery, if the last that the person has heard of an alert is that it fires.
    fn owed_recovery(&self, post: PostInRow<'_>) -> Option<CallId> {
        if post.row.is_open() || !is_first_resolution(post) {
            return None;
        }
        // That need not be the outage which this post ends. The alert may have flapped while its recovery waited.
        let episode = self.last_heard_outage(post)?;
        let receipt = CallId::recovery_receipt(post.row.identity.id, episode, self.person);
        if self.is_closed(receipt.message) { None } else { Some(receipt) }
    }

    /// Returns the episode of the latest outage before a post about which the person was paged.
    fn last_heard_outage(&self, post: PostInRow<'_>) -> Option<Timestamp> {
        post.row.posts[..post.index].iter().rev().find_map(|earlier| self.heard_episode(post.row, earlier))
    }

    /// Returns the item that says what one alert of a message says, unless this pager has already sent a later state.
    fn item_as_posted(&self, alert: &'a Reported, call: &Call, closes: Vec<CallId>) -> Option<NewsItem<'a>> {
        let identity = &alert.identities[0];
        let update = AlertUpdate {
            alert: identity.id,
            message: call.id.message,
            key: call.annotation().key,
            sent_at: call.sent_at()?,
            fires: alert.is_open(),
        };
        if self.sent.is_outdated(self.person, update, self.view.table.find(identity)) {
            return None;
        }
        let shown = Alert { state: alert.state, was_missed: false, description: self.visible_text(alert, call) };
        Some(NewsItem { update, alert: shown, opens: call.id.message, round: None, closes })
    }

    fn item_of_missed_outage(
        &self,
        row: &Row,
        end: &Post,
        description: &'a Description,
        opens: MessageId,
    ) -> NewsItem<'a> {
        NewsItem {
            update: update_of(row, end),
            alert: Alert { state: Some(AlertState::Resolved), was_missed: true, description },
            opens,
            round: None,
            closes: vec![CallId::recovery_receipt(row.identity.id, end.episode, self.person)],
        }
    }

    /// Returns the reminder of an outage, unless that is taken, or has paged the person in this round.
    fn item_of_repeat(&self, key: Key, episode: Timestamp, call: &Call) -> Option<NewsItem<'a>> {
        let chat = self.view.chat;
        let row = self.view.table.get(key)?;
        if !row.is_open() {
            // For the fallback, a reminder is the first page.
            let end = self.missed_end(row, episode, call.sent_at()?, SETTLING_TIME)?;
            return Some(self.item_of_missed_outage(row, end, row.visible_text(chat), end.stamp.id));
        }
        let latest = row.latest();
        if latest.episode != episode || row.is_taken(chat) {
            return None;
        }
        if let Some(repeat) = self.due_repeat(row)
            && self.is_closed(repeat.message)
        {
            return None;
        }
        let update = update_of(row, latest);
        if self.sent.is_outdated(self.person, update, Some(row)) {
            return None;
        }
        let state = if row.has_state { Some(AlertState::Firing) } else { None };
        Some(NewsItem {
            update,
            alert: Alert { state, was_missed: false, description: row.visible_text(chat) },
            opens: latest.stamp.id,
            round: self.rounds.map(|rounds| rounds.due_round(row, self.view.now).max(1)),
            closes: self.closed_by_firing(PostInRow { row, index: row.posts.len() - 1 }),
        })
    }

    /// Returns the ids that a page about a firing closes beside its own call.
    fn closed_by_firing(&self, post: PostInRow<'_>) -> Vec<CallId> {
        let PostInRow { row, index } = post;
        // Any page about an alert also serves as the reminder that is due.
        let mut ids = Vec::from_iter(self.due_repeat(row));
        let episode = row.posts[index].episode;
        // Other pagers take a receipt for the report of a bundle, which only a pager with repeats sends.
        if self.rounds.is_some() || !self.has_receipt(row, episode) {
            ids.push(CallId::receipt(row.identity.id, episode, self.person));
        }
        ids
    }

    fn visible_text(&self, alert: &'a Reported, call: &Call) -> &'a Description {
        if call.is_retracted(self.view.chat) { Description::retracted() } else { &alert.description }
    }

    /// Returns the id of the person's latest reminder that is due for an alert, if there is one.
    fn due_repeat(&self, row: &Row) -> Option<CallId> {
        let round = self.rounds?.due_round(row, self.view.now);
        if round == 0 {
            return None;
        }
        Some(CallId::of_round(row.identity.id, row.latest().episode, round, self.person))
    }

    /// Returns true if the person was paged about an outage while it fired.
    fn has_receipt(&self, row: &Row, episode: Timestamp) -> bool {
        self.is_closed(CallId::receipt(row.identity.id, episode, self.person).message)
    }

    /// Returns the episode under which the person was paged about a firing's outage, even if only after its end.
    fn heard_episode(&self, row: &Row, post: &Post) -> Option<Timestamp> {
        if !post.fires() {
            return None;
        }
        // A merge can bring an earlier firing, and so move the episode away from the time that the receipt has.
        [post.episode, post.stamp.sent_at].into_iter().find(|&episode| {
            let recovery = CallId::recovery_receipt(row.identity.id, episode, self.person);
            self.has_receipt(row, episode) || self.is_closed(recovery.message)
        })
    }

    /// Returns true if the person's call for a message is closed, under any id that their account has had.
    fn is_closed(&self, message: MessageId) -> bool {
        self.calls.is_closed_for(message, &self.view.chat.guests().identities(self.person))
    }

    /// Returns the posts that a hook's message has added to the table with one of its alerts.
    fn posts_of(
        &self,
        alert: &Reported,
        message: MessageId,
        hook: &Name,
    ) -> impl Iterator<Item = PostInRow<'a>> + use<'a> {
        let table = self.view.table;
        let mut rows = Vec::new();
        // A firing belongs to one row. A resolution can end several.
        if alert.is_open() {
            rows.extend(table.find(&alert.identities[0]));
        } else {
            for identity in &alert.identities {
                rows.extend(table.overlapping(identity).chain(table.on_other_routes(hook, identity)));
            }
        }
        rows.into_iter().filter_map(move |row| row.position_of(message).map(|index| PostInRow { row, index }))
    }
}

/// Returns false for a resolution that only repeats another, as a script sends after every good run.
fn is_first_resolution(post: PostInRow<'_>) -> bool {
    post.row.posts[..post.index].last().is_some_and(|previous| !previous.resolves())
}

fn update_of(row: &Row, post: &Post) -> AlertUpdate {
    let stamp = post.stamp;
    AlertUpdate {
        alert: row.identity.id,
        message: stamp.id,
        key: stamp.key,
        sent_at: stamp.sent_at,
        fires: post.fires(),
    }
}
