//! Posts incidents to the chat, once for the group however many members have `--announce`.
//!
//! They all give an incident the same message key, so readers get one copy. They also take turns in the order of their
//! ranks, so that usually only one is sent.

use std::collections::{BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use chat::{Annotation, Chat, MessageKey, Person};
use group::extension::{self, Extension};
use group::service::RunState;
use group::{Group, Now, Timestamp};
use history::{Entry, Index};

use super::report::{Report, verbatim};
use super::runs;
use crate::work::{STALL_AFTER, Streak, WorkStatus};

/// The authors in the keys of all members' announcements.
const OF_RUNS: Person = Person(*b"\xffruns\xff");
const OF_WORK: Person = Person(*b"\xffwork\xff");

/// The wait for each member of higher rank, and the most of those that count.
const TURN: Duration = Duration::from_millis(1_500);
const MAX_TURNS: usize = 10;

/// The most runs that wait to be posted. Further ones show only in the log and the metrics.
const MAX_WAITING: usize = 100;

#[derive(Clone, Debug, Default)]
pub(super) struct Announcer {
    runs: VecDeque<Post>,
    work: Option<Post>,
    /// The greatest key of anybody's news about the work. It is odd for a stall or a crash loop, and even for its end.
    serial: u128,
    /// The start of the work that this member last saw running.
    ran_since: Option<Timestamp>,
    /// True once the stall that this member sees has been posted. Members that disagree must not argue in the chat.
    is_stall_posted: bool,
}

#[derive(Clone, Debug)]
struct Post {
    key: (Person, MessageKey),
    text: String,
    found_at: Instant,
}

impl Announcer {
    pub(super) fn handle_extension(&mut self, extension: &Extension) {
        if let Extension::Annotation(_, tag, content) = extension
            && let Some((OF_WORK, key)) = Annotation::decode(*tag, content).and_then(|annotation| annotation.key)
        {
            self.serial = self.serial.max(u128::from_be_bytes(key.0));
        }
    }

    pub(super) fn add_run(&mut self, Report { key, text }: Report, now: Instant) {
        let key = (OF_RUNS, key);
        if self.runs.len() < MAX_WAITING && self.runs.iter().all(|post| post.key != key) {
            self.runs.push_back(Post { key, text, found_at: now });
        }
    }

    pub(super) fn review_work(&mut self, work: &WorkStatus, streak: &Streak, group: &Group, now: Now) {
        let trouble = describe_trouble(work, streak, group);
        let is_open = self.serial % 2 == 1;
        self.is_stall_posted = trouble.is_some() && (self.is_stall_posted || is_open);
        self.ran_since = work.since.or(self.ran_since);
        let next = self.serial.saturating_add(1);
        let news = match (&work.at, trouble) {
            (Some(name), None)
                if is_open && work.since.map(serial_of_stall) == Some(self.serial) && streak.is_over() =>
            {
                Some((next, format!("the job has been running all along, at {name}")))
            }
            (Some(name), _) if is_open && streak.is_over() => Some((next, format!("the job runs again, at {name}"))),
            (_, Some(text)) if !self.is_stall_posted => {
                Some((next.max(serial_of_stall(self.ran_since.unwrap_or(now.wall))), text))
            }
            _ => None,
        };
        let found_at = self.work.as_ref().map_or(now.instant, |post| post.found_at);
        self.work =
            news.map(|(serial, text)| Post { key: (OF_WORK, MessageKey(serial.to_be_bytes())), text, found_at });
    }

    /// Returns true if no run waits to be posted.
    pub(super) fn is_idle(&self) -> bool {
        self.runs.is_empty()
    }

    /// Posts what nobody of higher rank has posted in their turns. Returns true if anything is done with.
    pub(super) fn post(&mut self, chat: &Chat, group: &mut Group, now: Now) -> bool {
        let ahead = group.roster().filter(|member| Some(member.rank) > group.rank()).take(MAX_TURNS).count();
        let mut is_done =
            |post: &Post| post.found_at + TURN * ahead as u32 <= now.instant && post.send(chat, group, now);
        let waiting = self.runs.len();
        self.runs.retain(|post| !is_done(post));
        self.work.take_if(|post| is_done(post)).is_some() || self.runs.len() < waiting
    }
}

impl Post {
    /// Returns false if the backlog has no room.
    fn send(&self, chat: &Chat, group: &mut Group, now: Now) -> bool {
        let mut annotation = Annotation::default();
        annotation.key = Some(self.key);
        let envelope = (Annotation::TAG, &annotation.encode()[..]);
        chat.original(&annotation).is_some()
            || group.say_annotated(group.me().id, self.text.clone(), envelope, now).is_ok()
    }
}

fn describe_trouble(work: &WorkStatus, streak: &Streak, group: &Group) -> Option<String> {
    let Some(why) = work.why.as_ref().filter(|_| work.stalled) else {
        let (host, reason) = streak.crash_loop()?;
        return Some(format!("the job keeps failing, last at {host}: {}", verbatim(reason)));
    };
    let doubt = if group.has_quorum() { "" } else { ", unless it runs on a host out of reach" };
    Some(format!("the job has stalled for over {} s: {}{doubt}", STALL_AFTER.as_secs(), verbatim(why)))
}

/// Derives a key from the start of the last work, so that a member that has forgotten the earlier stalls reuses none.
fn serial_of_stall(ran_since: Timestamp) -> u128 {
    2 * u128::from(ran_since.as_millis()) + 1
}

/// Returns the reports that are missing for the runs that the log in memory shows from their claim on.
pub(super) fn unannounced(group: &Group, now: Now) -> Vec<Report> {
    let log = group.history().log();
    let mut ids = BTreeSet::new();
    let mut keys = BTreeSet::new();
    for entry in (log.first_in_memory()..=log.decided()).filter_map(|index| log.get(Index::new(index)?)) {
        let Entry::Line(say) = &*entry else { continue };
        ids.insert(say.id);
        keys.extend(extension::annotation(&say.body).and_then(|(tag, content)| Annotation::decode(tag, content)?.key));
    }
    let is_posted = |report: &Report| keys.contains(&(OF_RUNS, report.key));
    let ended = group.runs(|state| state != RunState::Running);
    let shown = ended.iter().filter(|recorded| ids.contains(&recorded.run.claim));
    shown.filter_map(|recorded| runs::overdue_report(recorded, is_posted, now)).collect()
}
