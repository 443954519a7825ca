//! Posts incidents to the chat, once for the group however many members have `--announce`.
//!
//! They all give an incident the same message key, so readers get one copy. They also take turns in the order of their
//! ranks, so that usually only one is sent.

use std::collections::{BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use chat::{Annotation, Chat, MessageKey, Person};
use group::extension::{self, Extension};
use group::service::{RecordedRun, Run};
use group::{Group, Now, Timestamp};
use history::{Entry, Index};

use super::verbatim;
use crate::work::{STALL_AFTER, WorkStatus};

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
    /// The greatest key of anybody's news about the work. It is odd for a stall, and even for its end.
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

    pub(super) fn add_run(&mut self, run: &Run, text: String, now: Instant) {
        let key = key_of(run);
        if self.runs.len() < MAX_WAITING && self.runs.iter().all(|post| post.key != key) {
            self.runs.push_back(Post { key, text, found_at: now });
        }
    }

    pub(super) fn review_work(&mut self, work: &WorkStatus, now: Now) {
        let is_open = self.serial % 2 == 1;
        self.is_stall_posted = work.stalled && (self.is_stall_posted || is_open);
        self.ran_since = work.since.or(self.ran_since);
        let next = self.serial.saturating_add(1);
        let news = match (&work.at, &work.why) {
            (Some(name), _) if is_open => Some((next, format!("the job runs again, at {name}"))),
            (_, Some(why)) if work.stalled && !self.is_stall_posted => {
                // The time keeps a member that has forgotten the earlier stalls from reusing a key.
                let dated = 2 * u128::from(self.ran_since.unwrap_or(now.wall).as_millis()) + 1;
                let text = format!("the job has stalled for over {} s: {}", STALL_AFTER.as_secs(), verbatim(why));
                Some((next.max(dated), text))
            }
            _ => None,
        };
        let found_at = self.work.as_ref().map_or(now.instant, |post| post.found_at);
        self.work =
            news.map(|(serial, text)| Post { key: (OF_WORK, MessageKey(serial.to_be_bytes())), text, found_at });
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

/// Returns those of some runs that the log in memory shows from their claim on, without an announcement.
pub(super) fn unannounced(runs: impl Iterator<Item = RecordedRun>, group: &Group) -> Vec<RecordedRun> {
    let log = group.history().log();
    let mut ids = BTreeSet::new();
    let mut keys = BTreeSet::new();
    for entry in (log.first_in_memory()..=log.decided()).filter_map(|index| log.get(Index::new(index)?)) {
        let Entry::Line(say) = &*entry else { continue };
        ids.insert(say.id);
        keys.extend(extension::annotation(&say.body).and_then(|(tag, content)| Annotation::decode(tag, content)?.key));
    }
    runs.filter(|RecordedRun { run, .. }| ids.contains(&run.claim) && !keys.contains(&key_of(run))).collect()
}

fn key_of(run: &Run) -> (Person, MessageKey) {
    let hash = blake3::hash(&overlay::encode(run).expect("a run fits a message"));
    (OF_RUNS, MessageKey(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes")))
}
