//! Keeps what needs the reader on their screen: private messages, calls, and an instruction such as a new invitation.
//!
//! Suppose that Ben opens his laptop, and forty messages arrive at once. The private message among them has scrolled away
//! before he looks. So each such line stays *unseen* until he presses a key while it is on the screen. Whenever the
//! output comes to rest and an unseen line is not on the screen, the console prints a [digest] just above the prompt.
//!
//! It does not matter why the line is gone, so this serves a start, a wake-up and a busy afternoon alike. Each line is
//! offered in one digest. If it scrolls away again, a single line counts what is unread, and `/unread` shows it.

pub(super) mod digest;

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

#[derive(Default)]
pub(super) struct Unseen {
    /// In the order of their arrival.
    items: Vec<Item>,
    /// The calls that have given way to later ones, and have not been counted yet.
    dropped_calls: usize,
    /// When to review the screen, and the latest time to which that may be put off.
    review: Option<(Instant, Instant)>,
    /// True until the first digest, if an earlier run has left private messages.
    holds_privates: bool,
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
    /// A digest has. The console goes on counting it.
    Offered,
    /// A call whose count the reader has seen. Only `/unread` shows it now.
    Dismissed,
}

/// What the screen needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Need {
    /// One line that counts what is unread.
    Count,
    /// The unread lines, as far as they fit.
    Digest,
    /// The same for `/unread`, which must show at least one.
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
        let mut count = 1;
        let mut bytes = private.text.len();
        for item in &self.items {
            if let Subject::Private { private, .. } = &item.subject {
                count += 1;
                bytes += private.text.len();
            }
        }
        if count > MAX_PRIVATES || bytes > MAX_PRIVATE_BYTES {
            return false;
        }
        self.add(Subject::Private { private: private.clone(), was_printed: !self.holds_privates }, now);
        self.holds_privates
    }

    /// Adds calls. Each kind has its own room, so that a storm of alerts does not displace a colleague's request.
    pub(super) fn add_calls(&mut self, calls: impl IntoIterator<Item = Call>, unlisted: usize, now: Instant) {
        self.dropped_calls += unlisted;
        for call in calls {
            self.add(Subject::Call(call), now);
            let is_same_kind = |item: &Item| matches!(item.subject, Subject::Call(other) if other.kind == call.kind);
            if self.items.iter().filter(|item| is_same_kind(item)).count() > MAX_LISTED
                && let Some(oldest) = self.items.iter().position(is_same_kind)
            {
                self.items.remove(oldest);
                self.dropped_calls += 1;
            }
        }
    }

    pub(super) fn add(&mut self, subject: Subject, now: Instant) {
        if self.items.iter().all(|item| item.subject.watched() != subject.watched()) {
            self.items.push(Item { subject, state: State::New });
            self.handle_output(now);
        }
    }

    /// Lets the correction of a call stand for it, so that seeing either is enough.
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

    /// Forgets what the person has seen, or what no longer exists.
    pub(super) fn remove(&mut self, gone: Watched) {
        self.items.retain(|item| item.subject.watched() != gone);
        // Calls stay in the history, so a reader who has been told their number need not hear it again.
        if gone == Watched::Count {
            for item in &mut self.items {
                if matches!(item.subject, Subject::Call(_)) && item.state == State::Offered {
                    item.state = State::Dismissed;
                }
            }
        }
    }

    /// Notes that lines have been printed, which may have pushed others off the screen.
    pub(super) fn handle_output(&mut self, now: Instant) {
        if !self.items.is_empty() {
            let latest = self.review.map_or(now + MAX_WAIT, |(_, latest)| latest);
            self.review = Some((latest.min(now + QUIET), latest));
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.review.map(|(due, _)| due)
    }

    /// Reviews the screen if that is due. `is_settled` is false while more output is known to be on its way.
    pub(super) fn review(&mut self, visible: &[Watched], is_settled: bool, now: Instant) -> Option<Need> {
        let (due, latest) = self.review?;
        if now < due {
            return None;
        }
        if !is_settled && now < latest {
            self.review = Some((latest.min(now + QUIET), latest));
            return None;
        }
        self.review = None;
        let is_hidden =
            |state| self.items.iter().any(|item| item.state == state && !visible.contains(&item.subject.watched()));
        if is_hidden(State::New) {
            Some(Need::Digest)
        } else if is_hidden(State::Offered) && !visible.contains(&Watched::Count) {
            Some(Need::Count)
        } else {
            None
        }
    }

    /// Returns what a digest is about. Only `/unread` brings back the calls whose count the reader has seen.
    pub(super) fn subjects(&self, need: Need) -> Vec<Subject> {
        let wanted = self.items.iter().filter(|item| need == Need::Page || item.state != State::Dismissed);
        wanted.map(|item| item.subject.clone()).collect()
    }

    /// Returns the number of calls that are too many to list, once.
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
                && !std::mem::replace(was_printed, true)
            {
                first_printed.push(private.clone());
            }
        }
        first_printed
    }

    /// Returns the calls that the next start should offer again.
    pub(super) fn calls(&self) -> Vec<Call> {
        let mut calls = Vec::new();
        for item in self.items.iter().filter(|item| item.state != State::Dismissed) {
            if let Subject::Call(call) = item.subject {
                calls.push(call);
            }
        }
        calls
    }
}

impl Subject {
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
