//! The lines of `chat.log`: `TIME [Bob] Hi`, `TIME **Bob is joining the chat**`, and so on.

use folkmoot::{Event, Timestamp};

use crate::display::announcement::{self, Reporter};

/// Returns the member if the event is an arrival.
pub(super) fn who_joined(event: &Event) -> Option<Reporter> {
    if let Event::Joined { id, name, .. } = event { Some(Reporter { id: *id, name: name.clone() }) } else { None }
}

/// Returns the log line for a public event. It reads as for somebody outside of the group. `me` is the member that
/// keeps the log.
pub(super) fn line(event: &Event, me: Option<&Reporter>, now: Timestamp) -> Option<String> {
    let text = announcement::public(event, me)?;
    Some(format!("{now} {text}"))
}

#[cfg(test)]
mod tests {
    use folkmoot::{Leader, LeftReason, Message, MessageId, PeerId, Private};
    use uuid::Uuid;

    use super::*;

    fn id() -> MessageId {
        format!("{}:0", Uuid::nil()).parse().unwrap()
    }

    fn written(event: &Event) -> Option<String> {
        let mut me = Reporter { id: PeerId::new(Uuid::max()), name: "Alice".parse().unwrap() };
        let [from, to] = ["Alice", "Al"].map(|name| name.parse().unwrap());
        me.follow(&Event::Renamed { id: me.id, from, to });
        line(event, Some(&me), Timestamp::from_millis(1_700_000_000_042))
    }

    fn said(text: &str, earlier: bool) -> Event {
        let (from, from_id) = ("Bob".parse().unwrap(), PeerId::new(Uuid::nil()));
        Event::Message(Message { id: id(), from, from_id, text: text.into(), sent_at: Timestamp::default(), earlier })
    }

    #[test]
    fn each_public_event_is_one_line_with_its_time() {
        let id = PeerId::new(Uuid::nil());
        let name: folkmoot::Name = "Bob".parse().unwrap();
        let left = Event::Left { id, name: name.clone(), reason: LeftReason::Failed, detail: "silent".into() };
        let renamed = Event::Renamed { id, from: name.clone(), to: "Bob-2".parse().unwrap() };
        let leader = Leader { id, name, epoch: 1, me: true, reason: String::new(), since: Timestamp::default() };
        for (event, text) in [
            (said("Hi", false), "[Bob] Hi"),
            (said("a\nb\u{1b}[2J", false), "[Bob] a\\nb\\u{1b}[2J"),
            (left, "**Bob is gone: silent**"),
            (Event::Bye(folkmoot::ByeReason::Left), "**Al is leaving the chat**"),
            (renamed, "**Bob is now called Bob-2**"),
            (Event::Leader(Some(leader)), "**Bob is now the leader**"),
        ] {
            assert_eq!(written(&event), Some(format!("2023-11-14T22:13:20.042Z {text}")));
        }
    }

    #[test]
    fn what_is_private_or_was_said_before_is_not_written() {
        let name: folkmoot::Name = "Bob".parse().unwrap();
        let (from, to, from_id) = (name.clone(), name, PeerId::new(Uuid::nil()));
        let private = Private { id: id(), from, from_id, to, text: "psst".into(), sent_at: Timestamp::default() };
        assert_eq!(written(&Event::Private(private)), None);
        assert_eq!(written(&said("Hi", true)), None);
        assert_eq!(written(&Event::Leader(None)), None);
    }
}
