//! The conversation as a person reads it: events and time go in, lines come out (pure).
//!
//! Most events of the chat become a line by themselves. [`Conversation`] adds the lines that depend on what came
//! before, or on time. When Ben joins, the old messages that he is sent stand between the headings `**earlier:**` and
//! `**now:**`. If messages stay unconfirmed for a while, or the quorum is lost, he gets a notice.
//!
//! It prints nothing and reads no clock. The console passes the time in, and calls [`Conversation::handle_timeout()`]
//! when [`Conversation::poll_timeout()`] says so.

use std::time::{Duration, Instant};

use folkmoot::mention::{self, Callee};
use folkmoot::{Event, MessageId, Name, PeerId};

use super::confirmations::WaitingLines;
use super::quorum::Quorum;
use crate::command::text::format;
use crate::command::text::proposals::Read;
use crate::command::text::shown::Shown;

/// The silence that ends the messages from before the member joined. They come all at once.
const EARLIER_ENDS: Duration = Duration::from_millis(100);

/// The conversation, as one member reads it.
#[derive(Debug)]
pub(super) struct Conversation {
    me: PeerId,
    callee: Callee,
    ticks: WaitingLines,
    quorum: Quorum,
    /// False if the terminal has [calmer notices](super::awaited) about the quorum.
    reports_quorum: bool,
    proposals: Read,
    /// The end of the messages from before this member joined, while the console shows them.
    earlier: Option<Instant>,
}

impl Conversation {
    pub(super) fn new(me: PeerId, callee: Callee) -> Self {
        Self {
            me,
            callee,
            ticks: WaitingLines::default(),
            quorum: Quorum::default(),
            reports_quorum: true,
            proposals: Read::default(),
            earlier: None,
        }
    }

    /// Returns the member's own name.
    pub(super) fn name(&self) -> &Name {
        self.callee.name()
    }

    pub(super) fn callee(&self) -> &Callee {
        &self.callee
    }

    /// Stops the notices about the quorum and about [waiting messages](WaitingLines::expect_delays).
    pub(super) fn expect_delays(&mut self) {
        self.reports_quorum = false;
        self.ticks.expect_delays();
    }

    /// Handles an event, and returns the lines to show.
    pub(super) fn handle(&mut self, event: &Event, now: Instant) -> Vec<Shown> {
        let mut shown = Vec::new();
        match event {
            Event::Message(message) if message.earlier => {
                if self.earlier.is_none() {
                    shown.push(Shown::Heading("**earlier:**"));
                }
                self.earlier = Some(now + EARLIER_ENDS);
                shown.extend(format::event(event, self.me));
            }
            _ => {
                let line = match event {
                    Event::Proposal(proposal) => Some(Shown::News(self.proposals.event(proposal))),
                    _ => self.heed(event),
                };
                if line.is_some() {
                    shown.extend(self.end_earlier());
                }
                shown.extend(line);
            }
        }
        self.callee.handle_event(event);
        match event {
            Event::Message(message) => self.ticks.said(message.id, now),
            Event::Confirmed { id, index } => shown.extend(self.ticks.confirmed(id, *index, now).map(Shown::News)),
            Event::Unconfirmed { id, was } => self.ticks.unconfirmed(*id, *was, now),
            Event::Quorum { held, missing } if self.reports_quorum => {
                shown.extend(self.quorum.changed(*held, missing, now).map(Shown::News))
            }
            // The lost events may include confirmations.
            Event::Lagged { .. } => self.ticks.forget(),
            _ => {}
        }
        shown
    }

    /// Notes a message that gets no line.
    pub(super) fn omit(&mut self, id: MessageId, now: Instant) {
        self.ticks.said(id, now);
    }

    /// Returns the time at which lines may be due without an event. To look earlier changes nothing.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.ticks.poll_timeout().into_iter().chain(self.quorum.poll_timeout()).chain(self.earlier).min()
    }

    /// Returns the lines that are due.
    pub(super) fn handle_timeout(&mut self, now: Instant) -> Vec<Shown> {
        let mut shown = Vec::new();
        if self.earlier.is_some_and(|ends| ends <= now) {
            shown.extend(self.end_earlier());
        }
        shown.extend(self.quorum.handle_timeout(now).map(Shown::News));
        shown.extend(self.ticks.handle_timeout(now).into_iter().map(Shown::News));
        shown
    }

    fn end_earlier(&mut self) -> Option<Shown> {
        self.earlier.take().map(|_| Shown::Heading("**now:**"))
    }

    /// Formats an event, and marks a line that calls the reader by name.
    fn heed(&self, event: &Event) -> Option<Shown> {
        let mut shown = format::event(event, self.me)?;
        if let Shown::Said(said) = &mut shown {
            said.calls = said.name != self.name().as_str()
                && match event {
                    Event::Message(message) => self.callee.is_addressed(message),
                    _ => mention::calls(&said.body.text, self.name()),
                };
        }
        Some(shown)
    }
}

#[cfg(test)]
mod tests {
    use folkmoot::{Index, Message, Timestamp};

    use super::*;

    const ID: &str = "01890a5d-ac96-774b-bcce-b302099a8057";

    fn me() -> PeerId {
        PeerId::new(ID.parse().unwrap())
    }

    fn talk() -> Conversation {
        Conversation::new(me(), Callee::new(me(), "Me".parse().unwrap(), |_| false))
    }

    fn id(number: u64) -> MessageId {
        format!("{ID}:{number}").parse().unwrap()
    }

    fn said(number: u64, from_id: PeerId, earlier: bool) -> Event {
        let (from, text, sent_at) = ("Al".parse().unwrap(), format!("line {number}"), Timestamp::from_millis(0));
        Event::Message(Message { id: id(number), from, from_id, text, sent_at, earlier })
    }

    fn confirmed(number: u64, place: u64) -> Event {
        Event::Confirmed { id: id(number), index: Index::new(place).unwrap() }
    }

    fn lines(shown: Vec<Shown>) -> Vec<String> {
        shown.iter().map(Shown::to_string).collect()
    }

    #[test]
    fn what_was_said_before_stands_between_two_heads_ones_own_lines_too() {
        let (mut talk, now, al) = (talk(), Instant::now(), PeerId::random());
        assert_eq!(lines(talk.handle(&said(0, al, true), now)), ["**earlier:**", "[Al] line 0"]);
        assert_eq!(lines(talk.handle(&confirmed(0, 7), now)), [""; 0]);
        assert_eq!(lines(talk.handle(&said(1, me(), true), now)), ["[Al] line 1"]);
        assert_eq!(lines(talk.handle(&said(2, al, false), now)), ["**now:**", "[Al] line 2"]);
        assert_eq!(lines(talk.handle(&said(3, me(), false), now)), [""; 0], "one's own are not echoed");
    }

    #[test]
    fn the_second_head_does_not_wait_for_somebody_to_talk() {
        let (mut talk, now) = (talk(), Instant::now());
        talk.handle(&said(0, PeerId::random(), true), now);
        let due = talk.poll_timeout().unwrap();
        assert_eq!(lines(talk.handle_timeout(due)), ["**now:**"]);
        assert_eq!(lines(talk.handle_timeout(due)), [""; 0]);
    }

    #[test]
    fn without_a_quorum_it_is_said_that_lines_wait_and_when_they_have_their_places() {
        let (mut talk, now, al) = (talk(), Instant::now(), PeerId::random());
        talk.handle(&Event::Quorum { held: false, missing: vec!["Bob".parse().unwrap()] }, now);
        talk.handle(&said(0, al, false), now);
        talk.handle(&said(1, me(), false), now);
        let later = talk.poll_timeout().unwrap();
        assert_eq!(
            lines(talk.handle_timeout(later)),
            [
                "**no quorum: messages are shown but not confirmed (no vote from Bob)**",
                "**not confirmed yet: 2 messages**"
            ]
        );
        assert_eq!(talk.poll_timeout(), None);
        let again = talk.handle(&Event::Quorum { held: true, missing: Vec::new() }, later);
        assert_eq!(lines(again), ["**quorum again: messages are confirmed**"]);
        assert_eq!(lines(talk.handle(&confirmed(0, 811), later)), [""; 0]);
        assert_eq!(lines(talk.handle(&confirmed(1, 812), later)), ["**confirmed up to #812**"]);
    }

    #[test]
    fn only_others_call_and_by_the_name_that_one_has_now() {
        let (mut talk, now, al) = (talk(), Instant::now(), PeerId::random());
        let mut calls = |from: &str, text: &str, earlier: bool| {
            let Event::Message(mut message) = said(0, al, earlier) else { panic!() };
            (message.from, message.text) = (from.parse().unwrap(), text.into());
            let shown = talk.handle(&Event::Message(message), now);
            let renamed = Event::Renamed { id: me(), from: "Me".parse().unwrap(), to: "Me-2".parse().unwrap() };
            talk.handle(&renamed, now);
            shown.into_iter().any(|shown| matches!(shown, Shown::Said(said) if said.calls))
        };
        assert!(calls("Al", "me?", false));
        assert!(!calls("Al", "me?", false) && calls("Al", "me-2?", false));
        assert!(!calls("Me-2", "me-2", false), "a name is had by one");
        assert!(!calls("Al", "me-2?", true), "that was said before");
    }

    #[test]
    fn where_events_are_lost_nothing_is_said_of_what_waits() {
        let (mut talk, now) = (talk(), Instant::now());
        talk.handle(&said(0, me(), false), now);
        talk.handle(&Event::Lagged { events: 3 }, now);
        assert_eq!(talk.poll_timeout(), None);
    }
}
