//! The open alerts and their pages: see [`crate::invariants::paging`].

use std::time::Duration;

use chat::Token;
use chat::alerts::board::OpenAlert;
use chat::call::PagingSetup;
use history::MessageId;

use super::World;
use crate::invariants::paging::{GroupPost, name_in};
use crate::sim::{HEARTBEAT, HostId};

/// The time in which the lists agree once the group has settled.
const LISTING_TIME: Duration = Duration::from_secs(10);

/// The time for a run that hangs, the longest pause, and the queue behind it.
const PAGING_TIME: Duration = Duration::from_secs(200);

/// The number of rounds in which the repeats are counted.
const ROUNDS: u32 = 2;

impl World {
    /// Gives the pagers that start from now on these options.
    pub fn page_alerts(&mut self, setup: PagingSetup) {
        self.processes.paging = Some(setup);
    }

    /// Makes every page fail that has one of these texts.
    pub fn refuse_texts(&mut self, texts: Vec<String>) {
        self.processes.refused_texts = texts;
    }

    /// Posts a group of alerts, and returns its message if the sender is told `ok`.
    pub fn post_group(&mut self, receiver: HostId, hook: Token, post: &GroupPost) -> Option<MessageId> {
        let request = self.command(receiver, |client| client.send_group(hook, post))??;
        let message = self.await_alert(request).ok()?;
        if !self.may_be_on_no_disk(request, message) {
            self.observer.invariants_mut().paging.note_accepted(message);
        }
        Some(message)
    }

    /// Without a quorum, `ok` promises a disk or a second member. If the disks of both hang, two power cuts lose the post.
    fn may_be_on_no_disk(&self, request: u64, message: MessageId) -> bool {
        let is_hung = |id| self.disks.get(id).is_some_and(|disk| disk.is_hung(self.scheduler.now()));
        let poster = self.poster_of(request).and_then(|host| self.group(host));
        poster.is_some_and(|poster| {
            !poster.has_confirmed(message) && is_hung(poster.me().id) && poster.partners().into_iter().any(is_hung)
        })
    }

    /// Has a member acknowledge a message.
    pub fn acknowledge(&mut self, host: HostId, message: MessageId) {
        self.command(host, |client| client.acknowledge(message));
    }

    /// Returns the alerts that a member lists, or none if it is down.
    pub fn open_alerts(&self, host: HostId) -> Vec<OpenAlert> {
        let process = self.processes.get(host);
        process.map(|it| it.member().open_alerts(self.scheduler.skewed(it.skew_ms)).list()).unwrap_or_default()
    }

    /// Checks that all members come to list the alerts that fire, with those who have taken them.
    pub fn must_list_alerts(&mut self) {
        let check = |world: &Self| {
            let lists: Vec<_> = world.running().into_iter().map(|host| world.open_alerts(host)).collect();
            world.invariants().paging.check_lists(&lists)
        };
        self.run_until(LISTING_TIME, HEARTBEAT, |world| check(world).is_ok());
        self.check(check(self));
    }

    /// Checks that these people are paged for the alerts that call them. All commands must work by now.
    pub fn must_page_alerts(&mut self, people: &[&str]) {
        if let Some(PagingSetup { repeat: Some(interval), fallback, .. }) = self.processes.paging.clone() {
            return self.must_repeat(people, fallback.as_ref().map(group::Name::as_str), interval);
        }
        let check = |world: &Self| world.invariants().paging.check_last_pages(people);
        self.run_until(PAGING_TIME, HEARTBEAT * 4, |world| check(world).is_ok());
        self.check(check(self));
    }

    fn must_repeat(&mut self, people: &[&str], fallback: Option<&str>, interval: Duration) {
        // A person's pages keep their order, so a command that still hangs delays the next ones.
        if let Some(until) = self.invariants().paging.hangs_until {
            self.run(until.saturating_duration_since(self.scheduler.now()));
        }
        let alerts = self.open_alerts(self.running()[0]);
        let pairs = || alerts.iter().flat_map(|alert| people.iter().map(move |person| (alert, *person)));
        let is_due = |(alert, person): (&OpenAlert, &str)| {
            alert.taken_by.is_empty() && (alert.calls.contains(person) || fallback == Some(person))
        };
        let count = |world: &Self, start: usize, (alert, person): (&OpenAlert, &str)| {
            let own = world.invariants().paging.pages[start..].iter().filter(|page| page.to == person);
            own.filter(|page| page.alerts.contains_key(name_in(&alert.headline))).count()
        };
        let start = self.invariants().paging.pages.len();
        self.run_until(PAGING_TIME, HEARTBEAT * 4, |world| {
            pairs().all(|pair| !is_due(pair) || count(world, start, pair) > 0)
        });
        let start = self.invariants().paging.pages.len();
        self.run(interval * ROUNDS);
        for pair in pairs() {
            // A page may fall just inside or outside either end of that time.
            let wanted = if is_due(pair) { ROUNDS - 1..=ROUNDS + 1 } else { 0..=0 };
            let pages = count(self, start, pair);
            if !wanted.contains(&(pages as u32)) {
                self.fail(&format!("paged alert: {pages} pages in {ROUNDS} rounds for {pair:?}"));
            }
        }
    }
}
