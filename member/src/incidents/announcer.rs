//! Posts incidents to the chat, once for the group however many members have `--announce`.
//!
//! All members give an incident the same message key, and the chat shows only one message for each key. They also take
//! turns in the order of their ranks, so that usually only one copy is sent. For example, alpha, beta and gamma all
//! notice a failed run. Alpha has the highest rank, and posts at once. Beta would post after 1.5 s and gamma after 3 s,
//! but by then they have alpha's message, and drop their own.
//!
//! The report of a run brings its key along. The leader's job (the *work*) can stall and recover again and again, so
//! the key of news about it is a growing *serial number*: odd for trouble, and the next even one for its end. Each
//! member remembers the greatest that it has seen in the chat. That tells it both what the chat was told last and the
//! next key.

use std::collections::{BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use chat::{Annotation, Chat, MessageKey, Person};
use group::layer::{self, LayerInput};
use group::service::RunState;
use group::{Group, Now, Timestamp};
use history::{Entry, Index};
use services::work::{STALL_AFTER, Streak, WorkStatus};

use super::report::{IncidentText, verbatim};
use super::runs;

/// The author in the keys of announcements about runs. A key includes an author, so all members use this made-up one.
const OF_RUNS: Person = Person(*b"\xffruns\xff");

/// The author in the keys of announcements about the work.
const OF_WORK: Person = Person(*b"\xffwork\xff");

/// How long a member waits for each member of higher rank.
const TURN: Duration = Duration::from_millis(1_500);

/// The most turns that a member waits, however large the group is.
const MAX_TURNS: usize = 10;

/// The most runs that wait to be posted. Further ones show only in the log and the metrics.
const MAX_WAITING: usize = 100;

#[derive(Clone, Debug, Default)]
pub(super) struct Announcer {
    /// The announcements about runs that wait to be posted.
    runs: VecDeque<Announcement>,
    /// The announcement about the work that waits to be posted. Each review replaces or drops it.
    work: Option<Announcement>,
    /// The greatest serial number in anybody's news about the work.
    serial: u128,
    /// The start of the work that this member last saw running.
    ran_since: Option<Timestamp>,
    /// True once anybody has posted the trouble that this member sees.
    is_trouble_posted: bool,
}

#[derive(Clone, Debug)]
struct Announcement {
    key: (Person, MessageKey),
    text: String,
    /// When this member noticed the incident. Its wait for the others counts from then.
    found_at: Instant,
}

/// What the chat should be told about the work.
struct WorkNews {
    serial: u128,
    text: String,
}

impl Announcer {
    /// Learns the serial numbers of all members' news about the work, including this member's own.
    pub(super) fn handle_input(&mut self, input: &LayerInput) {
        let LayerInput::Annotation(_, tag, content) = input else { return };
        let Some(annotation) = Annotation::decode(*tag, content) else { return };
        if let Some((OF_WORK, key)) = annotation.key {
            self.serial = self.serial.max(u128::from_be_bytes(key.0));
        }
    }

    /// Queues the report of a run, unless it waits already or the queue is full.
    pub(super) fn add_run(&mut self, report: IncidentText, now: Instant) {
        let key = (OF_RUNS, report.key);
        let is_waiting = self.runs.iter().any(|waiting| waiting.key == key);
        if !is_waiting && self.runs.len() < MAX_WAITING {
            self.runs.push_back(Announcement { key, text: report.text, found_at: now });
        }
    }

    /// Compares the state of the work with what the chat was told last, and queues the news if there is any.
    pub(super) fn review_work(&mut self, work: &WorkStatus, streak: &Streak, group: &Group, now: Now) {
        let trouble = describe_trouble(work, streak, group);
        // The flag stays set even if another member posts that the work runs. Members that disagree must not argue in
        // the chat.
        if trouble.is_none() {
            self.is_trouble_posted = false;
        } else if self.is_trouble_in_chat() {
            self.is_trouble_posted = true;
        }
        if work.since.is_some() {
            self.ran_since = work.since;
        }

        let Some(WorkNews { serial, text }) = self.news_about_work(work, streak, trouble, now) else {
            self.work = None;
            return;
        };
        // An announcement that waits keeps its time, or each review would put off this member's turn.
        let found_at = self.work.as_ref().map_or(now.instant, |waiting| waiting.found_at);
        self.work = Some(Announcement { key: (OF_WORK, MessageKey(serial.to_be_bytes())), text, found_at });
    }

    /// Posts what nobody of higher rank has posted in their turns. Returns true if any announcement has stopped
    /// waiting.
    pub(super) fn post(&mut self, chat: &Chat, group: &mut Group, now: Now) -> bool {
        let higher_ranks = group.roster().filter(|member| Some(member.rank) > group.rank());
        let turns = higher_ranks.take(MAX_TURNS).count();
        let delay = TURN * turns as u32;

        let mut has_progressed = false;
        for announcement in std::mem::take(&mut self.runs) {
            let is_done = announcement.post_after(delay, chat, group, now);
            if is_done {
                has_progressed = true;
            } else {
                self.runs.push_back(announcement);
            }
        }
        if let Some(announcement) = &self.work {
            let is_done = announcement.post_after(delay, chat, group, now);
            if is_done {
                has_progressed = true;
                self.work = None;
            }
        }
        has_progressed
    }

    /// Returns true if no run waits to be posted.
    pub(super) fn is_idle(&self) -> bool {
        self.runs.is_empty()
    }

    /// Returns true if the chat's last news about the work is of trouble.
    fn is_trouble_in_chat(&self) -> bool {
        self.serial % 2 == 1
    }

    fn news_about_work(
        &self,
        work: &WorkStatus,
        streak: &Streak,
        trouble: Option<String>,
        now: Now,
    ) -> Option<WorkNews> {
        let next_serial = self.serial.saturating_add(1);

        // The trouble is over once the work runs somewhere, and has outlasted its recent failures.
        if let Some(host) = &work.at
            && self.is_trouble_in_chat()
            && streak.is_over()
        {
            // If the trouble's serial number was derived from the start of this very work, it was only out of reach.
            let is_same_work = work.since.map(serial_of_trouble) == Some(self.serial);
            let text = if is_same_work && trouble.is_none() {
                format!("the job has been running all along, at {host}")
            } else {
                format!("the job runs again, at {host}")
            };
            return Some(WorkNews { serial: next_serial, text });
        }

        if self.is_trouble_posted {
            return None;
        }
        let text = trouble?;
        let last_start = self.ran_since.unwrap_or(now.wall);
        Some(WorkNews { serial: next_serial.max(serial_of_trouble(last_start)), text })
    }
}

impl Announcement {
    /// Posts this once it has waited for `delay`. Returns true if the chat has it, whoever has posted it.
    fn post_after(&self, delay: Duration, chat: &Chat, group: &mut Group, now: Now) -> bool {
        if now.instant < self.found_at + delay {
            return false;
        }
        let mut annotation = Annotation::default();
        annotation.key = Some(self.key);
        if chat.original(&annotation).is_some() {
            return true;
        }
        // If the backlog has no room, the next review tries again.
        let sent = group.say(group.me().id, annotation.draft(self.text.clone()), now);
        sent.is_ok()
    }
}

/// Returns the sentence that says what is wrong with the work, if it has stalled or keeps failing.
fn describe_trouble(work: &WorkStatus, streak: &Streak, group: &Group) -> Option<String> {
    if work.stalled
        && let Some(why) = &work.why
    {
        // Without a quorum, this member may be the one that is cut off.
        let doubt = if group.has_quorum() { "" } else { ", unless it runs on a host out of reach" };
        return Some(format!("the job has stalled for over {} s: {}{doubt}", STALL_AFTER.as_secs(), verbatim(why)));
    }
    let crash_loop = streak.crash_loop()?;
    Some(format!("the job keeps failing, last at {}: {}", crash_loop.host, verbatim(&crash_loop.reason)))
}

/// Derives an odd serial number from the start of the last work. A member that has restarted may have forgotten the
/// earlier numbers, and would reuse one if it merely counted.
fn serial_of_trouble(ran_since: Timestamp) -> u128 {
    2 * u128::from(ran_since.as_millis()) + 1
}

/// Returns the reports that the chat lacks about runs that have ended, as far as the log in memory can tell.
pub(super) fn unannounced(group: &Group, now: Now) -> Vec<IncidentText> {
    let log = group.history().log();
    let mut ids_in_memory = BTreeSet::new();
    let mut posted_keys = BTreeSet::new();
    for index in (log.first_in_memory()..=log.decided()).filter_map(Index::new) {
        let Some(entry) = log.get(index) else { continue };
        let Entry::Record(message) = &*entry else { continue };
        ids_in_memory.insert(message.id);
        if let Some((tag, content)) = layer::annotation(&message.body)
            && let Some(annotation) = Annotation::decode(tag, content)
            && let Some(key) = annotation.key
        {
            posted_keys.insert(key);
        }
    }

    let is_posted = |report: &IncidentText| posted_keys.contains(&(OF_RUNS, report.key));
    let mut reports = Vec::new();
    for recorded in group.runs(|state| state != RunState::Running) {
        // An announcement follows the run's claim. If the claim has left memory, the announcement may have too.
        if ids_in_memory.contains(&recorded.run.claim)
            && let Some(report) = runs::overdue_report(&recorded, is_posted, now)
        {
            reports.push(report);
        }
    }
    reports
}
