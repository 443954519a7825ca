//! Keeps what needs the reader on their screen: private messages, mentions of them, replies to them, and an instruction
//! such as how to invite somebody.
//!
//! Suppose that Ben opens his laptop, and forty messages arrive at once. The private message among them has scrolled away
//! before he looks. So each such line stays *unseen* until he presses a key while it is on the screen. Whenever the
//! output comes to rest, the console *reviews* the screen. If an unseen line is not on it, the console repeats that line
//! in a [digest] just above the prompt.
//!
//! It does not matter why the line is gone, so this serves a start, a wake-up and a busy afternoon alike. Each line is
//! offered in one digest. If it scrolls away again, a single line counts what is unread, and `/unread` shows it.
//!
//! [`Unseen`] only keeps the list and decides what the screen needs. It prints nothing. The screen knows each line that
//! matters here by a tag, [`Watched`], and reports which tags are visible.

pub(super) mod digest;
pub(super) mod read;

use std::time::{Duration, Instant};

use folkmoot::{MessageId, Private};

use super::missed::{Call, Kind, MAX_LISTED};
use crate::command::text::shown::{Shown, Watched};

/// The pause in the output after which the screen is reviewed.
const QUIET: Duration = Duration::from_millis(300);

/// The longest wait for such a pause.
const MAX_WAIT: Duration = Duration::from_secs(5);

/// The most private messages that are kept for a digest, and the most bytes of their texts. That is all that an inbox
/// holds. Further ones are printed as they arrive, and not again in this run.
const MAX_PRIVATES: usize = 2000;
const MAX_PRIVATE_BYTES: usize = 4 << 20;

/// The lines that the reader has not seen yet.
#[derive(Default)]
pub(super) struct Unseen {
    /// In the order of their arrival.
    items: Vec<Item>,
    /// The calls that have given way to later ones, and have not been counted yet.
    dropped_calls: usize,
    /// The next review of the screen, if output may have pushed an item off it.
    review: Option<Review>,
    /// True until the first digest, if an earlier run has left private messages. Later ones wait behind those.
    holds_privates: bool,
}

/// The time of a review, which further output puts off.
#[derive(Clone, Copy)]
struct Review {
    due: Instant,
    /// The latest time to which it may be put off.
    deadline: Instant,
}

struct Item {
    subject: Subject,
    state: State,
}

/// Something that needs the reader.
#[derive(Clone)]
pub(crate) enum Subject {
    Private {
        private: Private,
        /// True once it has been printed. `/r` answers the last one that was.
        was_printed: bool,
    },
    /// A digest looks the message up, because it may have been edited or retracted since.
    Call(Call),
    Instruction(Vec<Shown>),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    /// No digest has shown or counted it.
    New,
    /// A digest has shown or counted it. Whenever it is off the screen, the console counts it as unread.
    Offered,
    /// A call whose count the reader has seen. Only `/unread` shows it.
    Dismissed,
}

/// What the screen needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Need {
    /// One line that counts what is unread.
    Count,
    /// The unread lines, as far as they fit.
    Digest,
    /// The answer to `/unread`: the unread lines as far as they fit, but at least one, even if they are on the screen.
    Page,
}

impl Unseen {
    /// Begins with the private messages that earlier runs have left unread.
    pub(super) fn new(earlier: Vec<Private>, now: Instant) -> Self {
        let mut unseen = Self { holds_privates: !earlier.is_empty(), ..Self::default() };
        for private in earlier {
            unseen.add(Subject::Private { private, was_printed: false }, now);
        }
        unseen
    }

    /// Takes a private message that arrives. Returns true if it must wait for the digest, so as not to overtake older ones.
    pub(super) fn handle_private(&mut self, private: &Private, now: Instant) -> bool {
        if !self.has_room_for(private) {
            return false;
        }
        let must_wait = self.holds_privates;
        self.add(Subject::Private { private: private.clone(), was_printed: !must_wait }, now);
        must_wait
    }

    /// Adds calls, and the number of `unlisted` ones that are only to be counted.
    pub(super) fn add_calls(&mut self, calls: impl IntoIterator<Item = Call>, unlisted: usize, now: Instant) {
        self.dropped_calls += unlisted;
        for call in calls {
            self.add(Subject::Call(call), now);
            // Each kind has its own limit, so that a storm of alerts does not displace a colleague's request.
            let count = self.items.iter().filter(|item| item.is_call_of(call.kind)).count();
            if count > MAX_LISTED
                && let Some(oldest) = self.items.iter().position(|item| item.is_call_of(call.kind))
            {
                self.items.remove(oldest);
                self.dropped_calls += 1;
            }
        }
    }

    /// Adds something that needs the reader, unless it is in the list already.
    pub(super) fn add(&mut self, subject: Subject, now: Instant) {
        let watched = subject.watched();
        if self.items.iter().any(|item| item.subject.watched() == watched) {
            return;
        }
        self.items.push(Item { subject, state: State::New });
        self.handle_output(now);
    }

    /// Lets the correction of an edited call take its place, so that seeing the correction is enough. Returns true if one
    /// of the `replaced` versions was an unseen call.
    pub(super) fn handle_edit(&mut self, correction: MessageId, replaced: &[MessageId]) -> bool {
        let mut was_unseen = false;
        for item in &mut self.items {
            if let Subject::Call(call) = &mut item.subject
                && replaced.contains(&call.id)
            {
                call.id = correction;
                was_unseen = true;
            }
        }
        was_unseen
    }

    /// Forgets what the person has seen, or what has been retracted, and returns it.
    pub(super) fn remove(&mut self, gone: Watched) -> Option<Subject> {
        let position = self.items.iter().position(|item| item.subject.watched() == gone);
        let removed = position.map(|position| self.items.remove(position).subject);
        // The reader has seen the line that counts what is unread. Calls stay in the history, so the reader need not hear
        // their number again. Private messages are counted until they are read.
        if gone == Watched::Count {
            for item in &mut self.items {
                if matches!(item.subject, Subject::Call(_)) && item.state == State::Offered {
                    item.state = State::Dismissed;
                }
            }
        }
        removed
    }

    /// Notes that lines have been printed, which may have pushed others off the screen.
    pub(super) fn handle_output(&mut self, now: Instant) {
        if self.items.is_empty() {
            return;
        }
        let deadline = match self.review {
            Some(review) => review.deadline,
            None => now + MAX_WAIT,
        };
        self.review = Some(Review::after_pause(deadline, now));
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.review.map(|review| review.due)
    }

    /// Reviews the screen if that is due, and returns what to print, if anything.
    ///
    /// `visible` lists what is on the screen. `is_settled` is false while more output is known to be on its way.
    pub(super) fn review(&mut self, visible: &[Watched], is_settled: bool, now: Instant) -> Option<Need> {
        let review = self.review?;
        if now < review.due {
            return None;
        }
        // The coming output would push a digest off the screen again.
        if !is_settled && now < review.deadline {
            self.review = Some(Review::after_pause(review.deadline, now));
            return None;
        }
        self.review = None;

        let is_count_visible = visible.contains(&Watched::Count);
        if self.has_off_screen(State::New, visible) {
            Some(Need::Digest)
        } else if self.has_off_screen(State::Offered, visible) && !is_count_visible {
            Some(Need::Count)
        } else {
            None
        }
    }

    /// Returns what a digest is about. Only `/unread` brings back the calls whose count the reader has seen.
    pub(super) fn subjects(&self, need: Need) -> Vec<Subject> {
        let mut subjects = Vec::new();
        for item in &self.items {
            if item.state != State::Dismissed || need == Need::Page {
                subjects.push(item.subject.clone());
            }
        }
        subjects
    }

    /// Returns the number of calls that were too many to list, and resets it, so that the reader is told once.
    pub(super) fn take_dropped_calls(&mut self) -> usize {
        std::mem::take(&mut self.dropped_calls)
    }

    /// Notes that a digest has offered some lines, and `printed` a part of them. Returns the private messages among those
    /// that were printed for the first time.
    pub(super) fn handle_digest(&mut self, offered: &[Watched], printed: &[Watched]) -> Vec<Private> {
        self.holds_privates = false;
        let mut first_printed = Vec::new();
        for item in &mut self.items {
            let watched = item.subject.watched();
            if item.state == State::New && offered.contains(&watched) {
                item.state = State::Offered;
            }
            if let Subject::Private { private, was_printed } = &mut item.subject
                && printed.contains(&watched)
                && !*was_printed
            {
                *was_printed = true;
                first_printed.push(private.clone());
            }
        }
        first_printed
    }

    /// Returns the calls that the next start should offer again.
    pub(super) fn calls(&self) -> Vec<Call> {
        let mut calls = Vec::new();
        for item in &self.items {
            if let Subject::Call(call) = item.subject
                && item.state != State::Dismissed
            {
                calls.push(call);
            }
        }
        calls
    }

    fn has_room_for(&self, arriving: &Private) -> bool {
        let mut count = 1;
        let mut bytes = arriving.text.len();
        for item in &self.items {
            if let Subject::Private { private, .. } = &item.subject {
                count += 1;
                bytes += private.text.len();
            }
        }
        count <= MAX_PRIVATES && bytes <= MAX_PRIVATE_BYTES
    }

    /// Returns true if an item in this state is not among the visible ones.
    fn has_off_screen(&self, state: State, visible: &[Watched]) -> bool {
        self.items.iter().any(|item| item.state == state && !visible.contains(&item.subject.watched()))
    }
}

impl Review {
    /// Plans a review for the end of a pause that begins at `now`, or for the deadline if that is sooner.
    fn after_pause(deadline: Instant, now: Instant) -> Self {
        Self { due: deadline.min(now + QUIET), deadline }
    }
}

impl Item {
    fn is_call_of(&self, kind: Kind) -> bool {
        matches!(self.subject, Subject::Call(call) if call.kind == kind)
    }
}

impl Subject {
    /// Returns the tag by which the screen knows its line.
    pub(super) fn watched(&self) -> Watched {
        match self {
            Self::Private { private, .. } => Watched::Private(private.id),
            Self::Call(call) => Watched::Call(call.id),
            Self::Instruction(_) => Watched::Instruction,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn call(number: u64, kind: Kind) -> Call {
        Call { id: format!("{}:{number}", uuid::Uuid::nil()).parse().unwrap(), kind }
    }

    fn review(unseen: &mut Unseen, visible: &[Watched]) -> Option<Need> {
        unseen.handle_output(Instant::now());
        unseen.review(visible, true, unseen.poll_timeout()?)
    }

    #[test]
    fn a_call_that_scrolls_away_is_offered_once_and_then_counted_until_the_reader_has_seen_the_count() {
        let mut unseen = Unseen::default();
        let call = call(1, Kind::Personal);
        let watched = [Watched::Call(call.id)];
        unseen.add_calls([call], 0, Instant::now());
        assert_eq!(review(&mut unseen, &watched), None);
        assert_eq!(review(&mut unseen, &[]), Some(Need::Digest));
        unseen.handle_digest(&watched, &watched);
        assert_eq!(review(&mut unseen, &[]), Some(Need::Count));
        assert_eq!(review(&mut unseen, &[Watched::Count]), None);
        unseen.remove(Watched::Count);
        assert_eq!(review(&mut unseen, &[]), None);
        assert_eq!(unseen.subjects(Need::Page).len(), 1);
    }

    #[test]
    fn output_that_never_rests_puts_the_review_off_only_for_some_seconds() {
        let mut unseen = Unseen::default();
        let start = Instant::now();
        unseen.add_calls([call(1, Kind::Personal)], 0, start);
        assert_eq!(unseen.review(&[], false, start + QUIET), None);
        unseen.handle_output(start + MAX_WAIT);
        assert_eq!(unseen.review(&[], false, start + MAX_WAIT), Some(Need::Digest));
    }

    #[test]
    fn a_storm_of_alerts_displaces_no_personal_call() {
        let mut unseen = Unseen::default();
        let storm = (1..=60).map(|number| call(number, Kind::FromHook));
        unseen.add_calls([call(0, Kind::Personal)].into_iter().chain(storm), 0, Instant::now());
        assert_eq!(unseen.calls()[..2], [call(0, Kind::Personal), call(11, Kind::FromHook)]);
        assert_eq!(unseen.take_dropped_calls(), 10);
    }
}
