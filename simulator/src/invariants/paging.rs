//! The open alerts and their pages, judged by what the monitoring has really sent.
//!
//! - **Same alerts:** at rest all members list the same alerts, which are those in the monitoring's last posts.
//! - **Exact acknowledgement:** one covers no other alert, and no firing after a resolution.
//! - **Paged alert:** whom an untaken alert calls is paged, and if nothing fails, once in each round.
//! - **Ordered pages:** no pager sends an alert's earlier state after its later one.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use chat::MessageKey;
use chat::alerts::board::OpenAlert;
use chat::call::Call;
use group::Name;
use history::MessageId;

use super::Verdict;

/// A complete post about one group of alerts, as Alertmanager sends it.
#[derive(Clone, Debug)]
pub struct GroupPost {
    /// The group. The names of its alerts begin with it.
    pub series: String,
    /// The firing alerts, each with the name that it calls.
    pub firing: BTreeMap<String, String>,
    /// The same for those that have ended since the last post.
    pub resolved: BTreeMap<String, String>,
}

/// A page that has reached a phone.
#[derive(Clone, Debug)]
pub struct Page {
    /// Whose phone it is.
    pub to: String,
    /// The alerts that it names, each with true if it says that the alert fires.
    pub alerts: BTreeMap<String, bool>,
    /// The message that it is about.
    pub message: MessageId,
    /// True if it says that it need not wake anybody.
    pub is_silent: bool,
    pager: u32,
}

/// What was posted, acknowledged and paged.
#[derive(Debug, Default)]
pub struct Paging {
    sent: BTreeMap<MessageKey, GroupPost>,
    /// The posts that were answered with `ok`.
    accepted: BTreeSet<MessageKey>,
    messages: BTreeMap<MessageId, (Instant, MessageKey)>,
    acks: Vec<(Name, MessageId)>,
    /// The pages, the oldest first.
    pub pages: Vec<Page>,
    /// When the last command that hangs is given up.
    pub hangs_until: Option<Instant>,
}

impl GroupPost {
    /// Returns the text of its message.
    pub fn text(&self) -> String {
        let mut lines = vec![format!("**{} firing, {} resolved**", self.firing.len(), self.resolved.len())];
        for (mark, alerts) in [("FIRING", &self.firing), ("RESOLVED", &self.resolved)] {
            lines.extend(alerts.iter().map(|(alert, callee)| format!("**[{mark}] {alert}**\n@{callee} look")));
        }
        lines.join("\n")
    }
}

impl Paging {
    /// Notes a post on its way to a member.
    pub fn note_sent(&mut self, key: MessageKey, post: GroupPost) {
        self.sent.insert(key, post);
    }

    /// Notes a message that carries a post.
    pub fn note_posted(&mut self, message: MessageId, key: MessageKey, now: Instant) {
        if self.sent.contains_key(&key) {
            self.messages.insert(message, (now, key));
        }
    }

    /// Notes that the sender of a message's post was told `ok`.
    pub fn note_accepted(&mut self, message: MessageId) {
        self.accepted.extend(self.messages.get(&message).map(|(_, key)| *key));
    }

    /// Notes which message somebody has acknowledged.
    pub fn note_ack(&mut self, taker: Name, message: MessageId) {
        self.acks.push((taker, message));
    }

    /// Ordered pages.
    ///
    /// # Errors
    ///
    /// The page contradicts a later state.
    pub fn note_paged(&mut self, pager: u32, call: &Call, may_bundle: bool) -> Verdict {
        let Some(((message, _), summary)) = call.message().zip(call.details.summary.as_ref()) else { return Ok(()) };
        let lines = summary.lines().filter_map(|line| line.split_once("] "));
        let alerts = lines.map(|(mark, rest)| (name_in(rest).into(), mark == "[FIRING")).collect();
        let is_silent = call.details.is_resolved;
        let page = Page { to: call.to.to_string(), alerts, message: message.id, is_silent, pager };
        for (alert, fires) in &page.alerts {
            let contradicts = |earlier: &Page| {
                let is_same_phone = earlier.pager == pager && earlier.to == page.to;
                is_same_phone
                    && earlier.alerts.get(alert) == Some(&!fires)
                    && self.precedes(page.message, earlier.message)
            };
            let is_stale =
                if may_bundle { !self.follows_posts(alert, &page) } else { self.pages.iter().any(contradicts) };
            if is_stale {
                return Err(format!("ordered pages: {alert} has a later state than in {page:?}"));
            }
        }
        self.pages.push(page);
        Ok(())
    }

    /// Same alerts and exact acknowledgement, for the lists of all members at rest.
    ///
    /// # Errors
    ///
    /// They differ from each other or from what was sent.
    pub fn check_lists(&self, lists: &[Vec<OpenAlert>]) -> Verdict {
        let Some(list) = lists.first() else { return Ok(()) };
        if let Some(other) = lists.iter().find(|other| *other != list) {
            return Err(format!("same alerts: {list:?} and {other:?}"));
        }
        for (_, last) in self.last_posts() {
            let names = list.iter().map(|alert| name_in(&alert.headline));
            let listed: BTreeSet<_> = names.filter(|name| name.starts_with(&last.series)).collect();
            if !last.firing.keys().eq(&listed) {
                return Err(format!("same alerts: {listed:?} are listed after {last:?}"));
            }
        }
        let mut takers =
            list.iter().flat_map(|alert| alert.taken_by.iter().map(|taker| (name_in(&alert.headline), taker)));
        match takers.find(|(alert, taker)| !self.has_taken(taker, alert)) {
            Some((alert, taker)) => Err(format!("exact acknowledgement: {taker} has not taken this outage of {alert}")),
            None => Ok(()),
        }
    }

    /// Paged alert, without repeats: each of `people` has had the last message of each alert that calls them.
    ///
    /// # Errors
    ///
    /// One has not.
    pub fn check_last_pages(&self, people: &[&str]) -> Verdict {
        for (message, last) in self.last_posts() {
            for (alert, callee) in last.firing.iter().filter(|(_, callee)| people.contains(&callee.as_str())) {
                let is_it = |page: &Page| page.to == *callee && page.alerts.get(alert) == Some(&true);
                if !self.pages.iter().any(|page| is_it(page) && !self.precedes(page.message, message)) {
                    return Err(format!("paged alert: {callee} has not heard of {alert} in {message}"));
                }
            }
        }
        Ok(())
    }

    /// Returns the last post of each group, unless it may be lost or copies have blurred its time.
    fn last_posts(&self) -> impl Iterator<Item = (MessageId, &GroupPost)> {
        self.accepted_posts().filter(|(message, post)| {
            let key = self.messages[message].1;
            let mut others =
                self.messages.iter().filter(|(_, (_, other))| *other != key && self.sent[other].series == post.series);
            others.all(|(other, _)| self.precedes(*other, *message))
        })
    }

    fn accepted_posts(&self) -> impl Iterator<Item = (MessageId, &GroupPost)> {
        let accepted = self.messages.iter().filter(|(_, (_, key))| self.accepted.contains(key));
        accepted.map(|(message, (_, key))| (*message, &self.sent[key]))
    }

    /// A bundle names only one of its messages. But the states on a phone must have occurred in that order.
    fn follows_posts(&self, alert: &str, page: &Page) -> bool {
        let own = self.pages.iter().filter(|earlier| earlier.pager == page.pager && earlier.to == page.to);
        let mut paged: Vec<_> = own.chain([page]).filter_map(|page| page.alerts.get(alert)).collect();
        paged.dedup();
        let by_time: BTreeSet<_> = self.messages.values().collect();
        let mut posts = by_time.iter().map(|(_, key)| &self.sent[key]).filter(|post| alert.starts_with(&post.series));
        paged.into_iter().all(|fires| posts.any(|post| post.firing.contains_key(alert) == *fires))
    }

    fn has_taken(&self, taker: &Name, alert: &str) -> bool {
        self.acks.iter().filter(|(name, _)| name == taker).any(|(_, message)| {
            let post = &self.sent[&self.messages[message].1];
            let calls_taker = |callee: &String| callee == taker.as_str();
            let is_meant = post
                .firing
                .get(alert)
                .is_some_and(|callee| calls_taker(callee) || !post.firing.values().any(calls_taker));
            let mut later = self.accepted_posts().filter(|(other, _)| self.precedes(*message, *other));
            is_meant && later.all(|(_, other)| other.series != post.series || other.firing.contains_key(alert))
        })
    }

    /// Returns true if all copies of one message are older than all of another, by a time that messages can show.
    fn precedes(&self, earlier: MessageId, later: MessageId) -> bool {
        let times = |message| {
            let key = self.messages.get(&message).map(|(_, key)| *key);
            self.messages.values().filter(move |(_, other)| Some(*other) == key).map(|(at, _)| *at)
        };
        let span = times(earlier).max().zip(times(later).min());
        span.is_some_and(|(end, start)| start.saturating_duration_since(end).as_millis() > 0)
    }
}

/// Returns the name of the alert in a headline, or in a line of a page without its mark.
pub fn name_in(text: &str) -> &str {
    text.split(": ").find(|part| !part.ends_with("resolved")).unwrap_or(text)
}
