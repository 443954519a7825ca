//! Holds a terminal's messages back for the moment that their confirmation takes, so that each shows its index (pure).
//!
//! A message that gets no index in that time shows its handle. The person's own messages already stand at their prompt,
//! so they hold up nothing: each comes out once it has its index, or with its handle if the quorum is gone.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use folkmoot::internal::MessageHandle;
use folkmoot::{Event, Index, Message, MessageId, PeerId};

use crate::command::text::shown::{Reference, Said, Shown};

/// The longest wait. A message that takes longer is shown with its handle.
const MAX_WAIT: Duration = Duration::from_millis(300);

/// The most lines that wait, and the most of the person's own messages.
const MAX_HELD: usize = 1024;

#[derive(Debug)]
pub(super) struct Numbering {
    me: PeerId,
    /// The lines in their order. One that waits has its message and its deadline, and holds up those behind it.
    held: VecDeque<(Shown, Option<(MessageId, Instant)>)>,
    /// The person's unconfirmed messages. The quorum may be gone already, although the member has not noticed yet.
    own: VecDeque<(MessageId, Said)>,
    lacks_quorum: bool,
}

impl Numbering {
    pub(super) fn new(me: PeerId) -> Self {
        Self { me, held: VecDeque::new(), own: VecDeque::new(), lacks_quorum: false }
    }

    /// Takes the lines about an event, if there is one, and returns those to print now.
    pub(super) fn handle(&mut self, event: Option<&Event>, lines: Vec<Shown>, now: Instant) -> Vec<Shown> {
        match event {
            Some(Event::Quorum { held, .. }) => self.lacks_quorum = !held,
            Some(Event::Confirmed { id, index }) => self.confirm(*id, *index),
            // The lost events may include confirmations.
            Some(Event::Lagged { .. }) => self.own.clear(),
            _ => {}
        }
        for shown in lines {
            match (event, shown) {
                (Some(Event::Message(message)), Shown::Said(said)) => self.hold(message, said, now),
                (_, shown) => self.held.push_back((shown, None)),
            }
        }
        if self.lacks_quorum {
            self.held.extend(self.own.drain(..).map(|(_, said)| (Shown::Sent(said), None)));
        }
        let ready = self.held.iter().take_while(|(_, wait)| wait.is_none_or(|(_, until)| until <= now)).count();
        self.held.drain(..ready.max(self.held.len().saturating_sub(MAX_HELD))).map(|(shown, _)| shown).collect()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.held.front()?.1.map(|(_, until)| until)
    }

    /// Returns all lines that wait.
    pub(super) fn finish(self) -> impl Iterator<Item = Shown> {
        self.held.into_iter().map(|(shown, _)| shown)
    }

    fn hold(&mut self, message: &Message, mut said: Said, now: Instant) {
        said.reference = Some(Reference::Handle(MessageHandle::of(message.id)));
        if message.from_id == self.me && !message.earlier {
            self.own.push_back((message.id, said));
            self.own.drain(..self.own.len().saturating_sub(MAX_HELD));
        } else {
            // An earlier message may have been confirmed before the quorum was lost.
            let may_get_index = message.earlier || !self.lacks_quorum;
            self.held.push_back((Shown::Said(said), may_get_index.then_some((message.id, now + MAX_WAIT))));
        }
    }

    fn confirm(&mut self, id: MessageId, index: Index) {
        if let Some(position) = self.own.iter().position(|(own, _)| *own == id)
            && let Some((_, mut said)) = self.own.remove(position)
        {
            said.reference = Some(Reference::Index(index));
            self.held.push_back((Shown::Sent(said), None));
        }
        let waiting = self.held.iter_mut().find(|(_, wait)| wait.is_some_and(|(awaited, _)| awaited == id));
        if let Some((Shown::Said(said), wait)) = waiting {
            said.reference = Some(Reference::Index(index));
            *wait = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use folkmoot::Timestamp;

    use super::*;
    use crate::command::text::format;

    fn id(number: u64) -> MessageId {
        format!("{}:{number}", uuid::Uuid::nil()).parse().unwrap()
    }

    fn author() -> PeerId {
        PeerId::new(uuid::Uuid::nil())
    }

    fn say(numbering: &mut Numbering, number: u64, now: Instant) -> Vec<Shown> {
        let (from, from_id, sent_at) = ("al".parse().unwrap(), author(), Timestamp::default());
        let event =
            Event::Message(Message { id: id(number), from, from_id, text: "hi".into(), sent_at, earlier: false });
        numbering.handle(Some(&event), format::event(&event, PeerId::random()).into_iter().collect(), now)
    }

    fn handle(number: u64) -> Option<Reference> {
        Some(Reference::Handle(MessageHandle::of(id(number))))
    }

    fn references(lines: &[Shown]) -> Vec<Option<Reference>> {
        lines.iter().map(|shown| if let Shown::Said(said) = shown { said.reference } else { None }).collect()
    }

    #[test]
    fn lines_keep_their_order_and_wait_only_for_a_moment() {
        let (mut numbering, now) = (Numbering::new(PeerId::random()), Instant::now());
        assert!(say(&mut numbering, 0, now).is_empty() && say(&mut numbering, 1, now).is_empty());
        let confirmed = Event::Confirmed { id: id(1), index: Index::new(7).unwrap() };
        assert_eq!(numbering.handle(Some(&confirmed), vec![Shown::News("news".into())], now), []);
        let due = numbering.poll_timeout().unwrap();
        assert_eq!(
            references(&numbering.handle(None, Vec::new(), due)),
            [handle(0), Index::new(7).map(Reference::Index), None]
        );
    }

    #[test]
    fn nothing_waits_without_a_quorum() {
        let (mut numbering, now) = (Numbering::new(PeerId::random()), Instant::now());
        numbering.handle(Some(&Event::Quorum { held: false, missing: Vec::new() }), Vec::new(), now);
        assert_eq!(references(&say(&mut numbering, 0, now)), [handle(0)]);
    }

    #[test]
    fn an_own_message_gets_its_number_or_else_its_handle_once_the_quorum_goes() {
        let mut numbering = Numbering::new(author());
        let now = Instant::now();
        assert!(say(&mut numbering, 0, now).is_empty() && say(&mut numbering, 1, now).is_empty());
        let confirmed = Event::Confirmed { id: id(0), index: Index::FIRST };
        let lines = numbering.handle(Some(&confirmed), Vec::new(), now + MAX_WAIT);
        assert!(matches!(&lines[..], [Shown::Sent(said)] if said.reference == Some(Reference::Index(Index::FIRST))));
        let lost = Event::Quorum { held: false, missing: Vec::new() };
        let lines = numbering.handle(Some(&lost), Vec::new(), now + MAX_WAIT);
        assert!(matches!(&lines[..], [Shown::Sent(said)] if said.reference == handle(1)));
    }
}
