//! The order in which a member's parts are polled.
//!
//! Most parts serve requests, and are *idle* without any: a poll would change nothing, and they have no timer. Each tells
//! that from its own queues, so there is no flag that an input could forget to set.

use std::time::Instant;

use group::Now;
use history::Earliest as _;

use super::Member;
use crate::locks::Locks;
use crate::output::Output;
use crate::people::People;
use crate::retention::Retention;
use crate::state::Replica;

/// Which parts are asked.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    Busy,
    Idle,
}

impl Member {
    /// Returns the next thing to do.
    ///
    /// # Polling order
    ///
    /// A step runs only when all before it are idle, and polling starts over after each step that did something.
    ///
    /// 1. **The group, one output at a time.** The chat takes its envelopes and acts first, so a message never overtakes
    ///    its own annotation or retraction. The later steps see a group that has handled all its log's events.
    /// 2. **Older messages** go on once the peers' facts are here, and **waiting messages** go to those who are back.
    /// 3. **Work:** the member judges its fitness, announces it, and steers the lead. One that must not work has given
    ///    up the lease by the next step.
    /// 4. **Guards** follow the lease, before anything that may take long.
    /// 5. **The state machine** gets its next task, and then its reads, writes and **locks** go on.
    /// 6. **Claims** go on, callers get their verdicts, and the news of runs is appended. **Incidents** are reported.
    /// 7. **Alerts**, **edits**, an operator's **operations** and **takeovers**, the copies of **files**, the **board** of
    ///    open alerts, and guests' **devices** and **pages** go on.
    /// 8. Changes get their verdict on **durability**, now that all records are out, and **inquiries** their answers.
    /// 9. **Retention**, the group's duties, probes, audits and reads of displaced messages, which only ask for the disk.
    ///
    /// Content for a peer that may not know of a removal waits, and comes first once that peer is cleared.
    pub fn poll_output(&mut self, now: Now) -> Option<Output> {
        loop {
            while self.outbox.is_empty() && self.step(now) {}
            if let Some(released) = self.embargo.poll(&self.group) {
                return Some(released);
            }
            let mut output = self.outbox.pop_front()?;
            self.follow_alerts(&mut output, now);
            self.with_people(now, |people, cx| people.observe(&output, cx));
            if let Some(output) = self.embargo.filter(output, &self.group) {
                return Some(output);
            }
        }
    }

    /// Returns the next moment at which work is due.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.group
            .poll_timeout()
            .earliest(self.chat.poll_timeout())
            .earliest(self.people.poll_timeout())
            .earliest(self.work.poll_timeout())
            .earliest(self.board.poll_timeout())
            .earliest(self.replica.as_ref().and_then(Replica::poll_timeout))
            .earliest(self.locks.as_ref().and_then(Locks::poll_timeout))
            .earliest(self.retention.as_ref().and_then(Retention::poll_timeout))
            .earliest(self.request_timeout(Scope::Busy))
    }

    /// Asks the idle parts, and returns true if one has work or a timer after all. The simulator calls this whenever
    /// [`poll_output`](Self::poll_output) has returned `None`.
    #[doc(hidden)]
    pub fn has_skipped_work(&mut self, now: Now) -> bool {
        self.poll_parts(Scope::Idle, now) || self.request_timeout(Scope::Idle).is_some()
    }

    /// Runs the first step of the polling order that has work. Returns true if another step may have some by now.
    fn step(&mut self, now: Now) -> bool {
        self.choice.refuse_other(&self.work, &self.group, &mut self.outbox);
        let output = self.group.poll_output();
        while let Some(extension) = self.group.poll_extension() {
            self.route(extension, now);
        }
        self.chat.drain_actions(&mut self.outbox);
        if let Some(output) = output {
            match (&output, &mut self.replica, &mut self.retention) {
                (group::Output::Write(write), Some(replica), _) => replica.handle_write(write.ticket),
                (group::Output::Admitted(_), _, Some(retention)) => retention.schedule(true, now.instant),
                (group::Output::News(news), ..) => {
                    if let Some(event) = news.event() {
                        self.inquiries.handle_event(event, now.instant);
                    }
                }
                _ => {}
            }
            if !self.takeovers.handle_output(&output, now.instant) {
                self.route_output(output, now);
            }
            return true;
        }
        let has_worked = self.poll_parts(Scope::Busy, now);
        if !has_worked {
            let Self { group, replica, retention, outbox, .. } = self;
            let output = None
                .or_else(|| retention.as_mut()?.poll(now.instant).then_some(Output::MeasureLog))
                .or_else(|| group.poll_duty().map(Output::Duty))
                .or_else(|| group.poll_disk_probe().then_some(Output::ProbeDisk))
                .or_else(|| self.audits.as_mut()?.poll(replica.as_ref().map(Replica::saved), now.instant))
                .or_else(|| group.poll_displaced().map(Output::ReadDisplaced));
            outbox.extend(output);
        }
        has_worked
    }

    /// Runs steps 2 to 8 until one has work, and returns true if one had.
    fn poll_parts(&mut self, scope: Scope, now: Now) -> bool {
        let Self { group, chat, work, guards, claims, requests, replica, choice, locks, outbox, .. } = self;
        // The parts that watch the group or the clock are never idle.
        let is_regular = scope == Scope::Busy;
        if is_regular {
            work.is_loading = locks.as_mut().is_some_and(|locks| locks.is_loading(group, now.instant));
        }
        !outbox.is_empty()
            || is_regular && chat.poll(group, outbox, now)
            || is_regular && work.poll(guards, group, outbox, now)
            || is_regular && guards.poll(group, outbox, now)
            || is_regular && choice.poll(work, group, now)
            || is_regular
                && replica.as_mut().is_some_and(|replica| match locks {
                    Some(locks) => locks.poll(replica, work, group, outbox, now),
                    None => replica.poll(group, outbox, now),
                })
            || scope.covers(requests.is_idle()) && requests.poll(group, outbox, now)
            || scope.covers(claims.is_idle()) && claims.poll(work, group, outbox, now)
            || is_regular && self.incidents.poll(work, claims, chat.get(), group, now)
            || scope.covers(self.alerts.is_idle())
                && self.alerts.poll(&self.board.table, chat.get_mut(), group, outbox, now)
            || scope.covers(self.edits.is_idle()) && self.edits.poll(chat.get_mut(), group, outbox, now.instant)
            || scope.covers(self.operations.is_idle()) && self.operations.poll(work, group, outbox, now)
            || scope.covers(self.takeovers.is_idle()) && self.takeovers.poll(chat.get_mut(), group, outbox, now)
            || scope.covers(self.files.is_idle(group)) && self.files.poll(chat.get(), group, outbox, now)
            || scope.covers(self.board.is_idle(group)) && self.poll_board(now)
            || is_regular && self.with_people(now, People::poll)
            || scope.covers(self.durability.is_idle())
                && self.durability.poll(self.chat.get(), &self.group, &mut self.outbox, now)
            || scope.covers(self.inquiries.is_idle()) && self.inquiries.poll(&self.group, &mut self.outbox, now)
            || is_regular && self.depart(now)
    }

    /// Returns the earliest timer of the parts that serve requests.
    fn request_timeout(&self, scope: Scope) -> Option<Instant> {
        scope
            .timeout(self.requests.is_idle(), || self.requests.poll_timeout())
            .earliest(scope.timeout(self.claims.is_idle(), || self.claims.poll_timeout()))
            .earliest(scope.timeout(self.alerts.is_idle(), || self.alerts.poll_timeout()))
            .earliest(scope.timeout(self.edits.is_idle(), || self.edits.poll_timeout()))
            .earliest(scope.timeout(self.operations.is_idle(), || self.operations.poll_timeout()))
            .earliest(scope.timeout(self.takeovers.is_idle(), || self.takeovers.poll_timeout()))
            .earliest(scope.timeout(self.files.is_idle(&self.group), || self.files.poll_timeout()))
            .earliest(scope.timeout(self.durability.is_idle(), || self.durability.poll_timeout()))
            .earliest(scope.timeout(self.inquiries.is_idle(), || self.inquiries.poll_timeout()))
    }
}

impl Scope {
    fn covers(self, is_idle: bool) -> bool {
        is_idle == (self == Self::Idle)
    }

    fn timeout(self, is_idle: bool, poll: impl FnOnce() -> Option<Instant>) -> Option<Instant> {
        if self.covers(is_idle) { poll() } else { None }
    }
}
