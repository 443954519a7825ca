//! The announcements about members, and the public conversation as somebody outside of the group reads it.
//!
//! An announcement is a line such as `**Ben is joining the chat**`. A reader that is no member, such as the file
//! `chat.log`, gets these lines and the public messages as plain text. The event of a member's own goodbye has no name
//! in it, so `Reporter` keeps track of that name.

use folkmoot::text::escape;
use folkmoot::{Event, LeftReason, Name, PeerId};

/// The member that reports events.
#[derive(Debug)]
pub(crate) struct Reporter {
    pub(crate) id: PeerId,
    pub(crate) name: Name,
}

impl Reporter {
    /// Notes a new name.
    pub(crate) fn follow(&mut self, event: &Event) {
        if let Event::Renamed { id, to, .. } = event
            && *id == self.id
        {
            self.name.clone_from(to);
        }
    }
}

/// Formats a public event for somebody outside of the group. `me` is the member that reports it.
pub(crate) fn public(event: &Event, me: Option<&Reporter>) -> Option<String> {
    match event {
        Event::Message(message) if !message.earlier => Some(format!("[{}] {}", message.from, escape(&message.text))),
        Event::Bye(_) => Some(format!("**{} is leaving the chat**", me?.name)),
        Event::Skipped { lines } => Some(format!("**{lines} messages are missing here: this member was away**")),
        Event::Lagged { events } => Some(format!("**{events} events are missing here: they came too fast**")),
        _ => line(event),
    }
}

/// Formats an event that is an announcement. A crash reads differently from a goodbye, and has its cause.
pub(crate) fn line(event: &Event) -> Option<String> {
    Some(match event {
        Event::Joined { name, known: false, .. } => {
            format!("**{name} is joining the chat (not the {name} of before)**")
        }
        Event::Joined { name, .. } => format!("**{name} is joining the chat**"),
        Event::Left { name, reason: LeftReason::Left, .. } => format!("**{name} is leaving the chat**"),
        Event::Left { name, reason: LeftReason::Failed, detail, .. } => {
            format!("**{name} is gone: {}**", escape(detail))
        }
        Event::Renamed { from, to, .. } => format!("**{from} is now called {to}**"),
        Event::Leader(Some(leader)) => format!("**{} is now the leader**", leader.name),
        _ => return None,
    })
}
