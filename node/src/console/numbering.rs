//! Holds a terminal's messages back for the moment that their confirmation takes, so that each shows its index (pure).

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use folkmoot::{Event, MessageId};

use crate::command::text::shown::Shown;

/// The longest wait. A message that takes longer is shown without an index.
const MAX_WAIT: Duration = Duration::from_millis(300);

/// The most lines that wait.
const MAX_HELD: usize = 1024;

#[derive(Debug, Default)]
pub(super) struct Numbering {
    /// The lines in their order. One that waits has its message and its deadline, and holds up those behind it.
    held: VecDeque<(Shown, Option<(MessageId, Instant)>)>,
    lacks_quorum: bool,
}

impl Numbering {
    /// Takes the lines about an event, if there is one, and returns those to print now.
    pub(super) fn handle(&mut self, event: Option<&Event>, lines: Vec<Shown>, now: Instant) -> Vec<Shown> {
        let mut awaited = None;
        match event {
            Some(Event::Message(message)) if !self.lacks_quorum => awaited = Some((message.id, now + MAX_WAIT)),
            Some(Event::Quorum { held, .. }) => self.lacks_quorum = !held,
            Some(Event::Confirmed { id, index }) => {
                let waiting = self.held.iter_mut().find(|(_, wait)| wait.is_some_and(|(awaited, _)| awaited == *id));
                if let Some((Shown::Said(said), wait)) = waiting {
                    (said.index, *wait) = (Some(*index), None);
                }
            }
            _ => {}
        }
        for shown in lines {
            let wait = awaited.filter(|_| matches!(shown, Shown::Said(_)));
            self.held.push_back((shown, wait));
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
}

#[cfg(test)]
mod tests {
    use folkmoot::{Index, Message, PeerId, Timestamp};

    use super::*;
    use crate::command::text::format;

    fn id(number: u64) -> MessageId {
        format!("{}:{number}", uuid::Uuid::nil()).parse().unwrap()
    }

    fn say(numbering: &mut Numbering, number: u64, now: Instant) -> Vec<Shown> {
        let (from, from_id, sent_at) = ("al".parse().unwrap(), PeerId::random(), Timestamp::default());
        let event =
            Event::Message(Message { id: id(number), from, from_id, text: "hi".into(), sent_at, earlier: false });
        numbering.handle(Some(&event), format::event(&event, PeerId::random()).into_iter().collect(), now)
    }

    fn indexes(lines: &[Shown]) -> Vec<Option<u64>> {
        lines
            .iter()
            .map(|shown| if let Shown::Said(said) = shown { said.index.map(Index::number) } else { None })
            .collect()
    }

    #[test]
    fn lines_keep_their_order_and_wait_only_for_a_moment() {
        let (mut numbering, now) = (Numbering::default(), Instant::now());
        assert!(say(&mut numbering, 0, now).is_empty() && say(&mut numbering, 1, now).is_empty());
        let confirmed = Event::Confirmed { id: id(1), index: Index::new(7).unwrap() };
        assert_eq!(numbering.handle(Some(&confirmed), vec![Shown::News("news".into())], now), []);
        let due = numbering.poll_timeout().unwrap();
        assert_eq!(indexes(&numbering.handle(None, Vec::new(), due)), [None, Some(7), None]);
    }

    #[test]
    fn nothing_waits_without_a_quorum() {
        let (mut numbering, now) = (Numbering::default(), Instant::now());
        numbering.handle(Some(&Event::Quorum { held: false, missing: Vec::new() }), Vec::new(), now);
        assert_eq!(indexes(&say(&mut numbering, 0, now)), [None]);
    }
}
