//! How a member finds its next output and its next timer, and routes what other members send.
//!
//! The group and the [parts](super::parts) put their outputs into one queue, the outbox. The driver calls `poll_output`
//! until it returns `None`. Whenever the outbox is empty, the member takes one more step: it handles the group's next
//! output, or else polls the parts in their order until one has work.
//!
//! For example, the group reports that a claim of a once-key is confirmed. One step handles that event. The next finds the
//! group quiet and polls the parts, and the claims put their verdict into the outbox.

use std::time::Instant;

use chat::output::ChatAction;
use chat::people::People;
use group::Now;
use group::layer::LayerInput;
use history::Earliest as _;

use super::Member;
use super::parts::{Part, for_each_part};
use crate::output::{AppAction, DiskAction, NetAction, Output};

impl Member {
    /// Returns the next thing to do.
    ///
    /// # Polling order
    ///
    /// 1. **The group, one output at a time.** The chat takes its envelopes and acts first, so a message never overtakes
    ///    its own annotation or retraction.
    /// 2. **The other parts,** in the order of `member/src/member/parts.rs`. They see a group that has handled all its
    ///    log's events, because polling starts over whenever a part has done something.
    ///
    /// Content for a peer that may not know of a removal waits, and comes first once that peer is cleared.
    pub fn poll_output(&mut self, now: Now) -> Option<Output> {
        loop {
            while self.outbox.is_empty() {
                let has_worked = self.step(now);
                if !has_worked {
                    break;
                }
            }
            if let Some(released) = self.embargo.poll(&self.group) {
                return Some(released);
            }
            let mut output = self.outbox.pop_front()?;
            self.follow_alerts(&mut output, now);
            self.show_to_people(&output, now);
            if let Some(output) = self.embargo.filter(output, &self.group) {
                return Some(output);
            }
        }
    }

    /// Returns the next moment at which work is due.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let mut earliest = self.group.poll_timeout();
        for_each_part!(P, {
            if !<P as Part>::is_idle(self) {
                earliest = earliest.earliest(<P as Part>::poll_timeout(self));
            }
        });
        earliest
    }

    /// Asks the idle parts, and returns true if one has work or a timer after all. The simulator calls this whenever
    /// [`poll_output`](Self::poll_output) has returned `None`.
    pub fn has_skipped_work(&mut self, now: Now) -> bool {
        for_each_part!(P, {
            if <P as Part>::is_idle(self) {
                let has_worked = <P as Part>::poll(self, now);
                if has_worked || <P as Part>::poll_timeout(self).is_some() {
                    return true;
                }
            }
        });
        !self.outbox.is_empty()
    }

    /// Shows an output to the part that pages people, which thus sees exactly the messages that readers do.
    fn show_to_people(&mut self, output: &Output, now: Now) {
        match output {
            Output::Update(update) => self.with_people(now, |people, cx| people.handle_update(update, cx)),
            Output::News(news) => self.with_people(now, |people, cx| people.handle_news(news, cx)),
            Output::App(AppAction::Chat(ChatAction::Guests(_))) => self.with_people(now, People::review_records),
            _ => {}
        }
    }

    /// Takes the first step of the polling order that has work. Returns true if another step may have some by now.
    fn step(&mut self, now: Now) -> bool {
        self.choice.refuse_other(&self.work, &self.group, &mut self.outbox);
        self.review_level(now);
        let output = self.group.poll_output();
        while let Some(input) = self.group.poll_layer_input() {
            self.route(input, now);
        }
        self.chat.drain_actions(&mut self.outbox);
        match output {
            Some(output) => {
                self.handle_group_output(output, now);
                true
            }
            None => self.poll_parts(now),
        }
    }

    /// Asks for level 4 if the chat needs it, and has the disk store the level ahead of anything that relies on it.
    fn review_level(&mut self, now: Now) {
        let needs_level_4 = self.chat.get_mut().poll_needs_level_4();
        if needs_level_4 {
            self.group.want_level_4(now);
        }
        if let Some(record) = self.group.poll_upgrade_record() {
            self.outbox.push_back(Output::Disk(DiskAction::StoreUpgrade(record)));
        }
    }

    /// Shows an output of the group to the parts that follow it, and sends it on its way to the driver.
    fn handle_group_output(&mut self, output: group::Output, now: Now) {
        match &output {
            group::Output::Write(write) => {
                self.backfill.handle_write(&write.ops);
                if let Some(replica) = &mut self.replica {
                    replica.handle_write(write.ticket);
                }
                if let Some(retention) = &mut self.retention {
                    retention.handle_write(now.instant);
                }
            }
            group::Output::Admitted(_) => {
                if let Some(retention) = &mut self.retention {
                    retention.schedule(true, now.instant);
                }
            }
            group::Output::Removed(_, Ok(removed)) => self.group.want_level_4_without(*removed, now),
            group::Output::News(news) => {
                if let Some(event) = news.event() {
                    self.inquiries.handle_event(event, now.instant);
                    self.healing.handle_event(event);
                }
            }
            _ => {}
        }
        let is_taken = self.takeovers.handle_output(&output, now.instant);
        if !is_taken {
            self.route_output(output, now);
        }
    }

    /// Polls the parts until one has work, and returns true if one had.
    fn poll_parts(&mut self, now: Now) -> bool {
        // A member whose keyspace is still behind the log is not fit for work.
        self.work.is_loading = match &mut self.locks {
            Some(locks) => locks.is_loading(&self.group, now.instant),
            None => false,
        };
        // Routing may have produced outputs. They go out first, and the parts can rely on an empty outbox.
        if !self.outbox.is_empty() {
            return true;
        }
        for_each_part!(P, {
            if !<P as Part>::is_idle(self) {
                let has_worked = <P as Part>::poll(self, now);
                if has_worked {
                    return true;
                }
            }
        });
        false
    }

    /// Gives a message from another member to the part that it is for, and a change of the reachable members to all.
    fn route(&mut self, input: LayerInput, now: Now) {
        if let LayerInput::Skipped(session, numbers) = input {
            return self.board.handle_skipped(session, numbers);
        }
        self.embargo.handle_input(&input);
        for_each_part!(P, {
            let is_taken = <P as Part>::handle_input(self, &input, now);
            if is_taken {
                return;
            }
        });
        let is_taken = self.chat.handle_input(&input, now);
        // The driver transfers files and snapshots by itself, so it gets the envelopes that no part has taken.
        let action = match input {
            LayerInput::Contact(peer) => NetAction::Contact(peer),
            LayerInput::Lost(peer) => NetAction::Lost(peer),
            LayerInput::Envelope(from, tag, content) if !is_taken => NetAction::TakeEnvelope { from, tag, content },
            _ => return,
        };
        self.outbox.push_back(Output::Net(action));
    }
}
