//! The texts that the gateway's clients get (pure): one event goes in, and one frame comes out.
//!
//! Clients have no frames for events, so they read them as text. Bob's arrival is `**bob is joining the chat**`, and
//! his message is `[bob] hi`. Control characters in a message are escaped. The manual documents these texts, and
//! programs may parse them, so their bytes must stay as they are.

use bytes::Bytes;
use group::text::escape;
use group::{Event, Name, News, Private};

use super::frame::{self, DIRECT, ERROR, LIST, MESSAGE};

/// The first frame for every client.
pub(crate) const COMMANDS: &str = "\
Commands, by the type of their frame:
0 join NAME: become a member of the chat
1 leave: leave the chat and end the connection
2 message TEXT: say something to everyone
3 list: who is in the chat
4 direct NAME TEXT: say something to one member alone";

/// The next frame, where clients need a token.
const TOKEN: &str = "6 auth TOKEN: say the token of this gateway, before you join";

/// Returns the frame about the token.
pub(crate) fn token() -> Bytes {
    frame::text(MESSAGE, TOKEN)
}

/// Returns the frame with the list of commands.
pub(crate) fn commands() -> Bytes {
    frame::text(MESSAGE, COMMANDS)
}

/// Returns true for the events that clients hear of.
pub(crate) fn shows(news: &News) -> bool {
    let is_shown = |event: &Event| {
        matches!(event, Event::Joined { .. } | Event::Left { .. } | Event::Renamed { .. } | Event::Skipped { .. })
    };
    news.are_messages() || news.event().is_some_and(is_shown)
}

/// Returns the frame about an event, or `None` if clients are not told of it.
pub(crate) fn event(event: &Event) -> Option<Bytes> {
    let text = match event {
        Event::Message(message) if !message.earlier => format!("[{}] {}", message.from, escape(&message.text)),
        Event::Joined { name, known: false, .. } => {
            format!("**{name} is joining the chat (not the {name} of before)**")
        }
        Event::Joined { name, .. } => format!("**{name} is joining the chat**"),
        Event::Left { name, .. } => return Some(leaving(name)),
        Event::Renamed { from, to, .. } => format!("**{from} is now called {to}**"),
        Event::Lagged { events } => {
            let text = format!("this member is too busy: {events} events before this one are lost");
            return Some(frame::text(ERROR, &text));
        }
        Event::Skipped { lines } => {
            return Some(frame::text(ERROR, &format!("this member was away and missed {lines} messages")));
        }
        _ => return None,
    };
    Some(frame::text(MESSAGE, &text))
}

/// Returns the frame about a member that leaves.
pub(crate) fn leaving(name: &Name) -> Bytes {
    frame::text(MESSAGE, &format!("**{name} is leaving the chat**"))
}

/// Returns the frame about a client's new name, after two groups met.
pub(crate) fn renamed(to: &Name) -> Bytes {
    frame::text(MESSAGE, &format!("**You are now called {to}**"))
}

/// Returns the frame with a private message.
pub(crate) fn direct(private: &Private) -> Bytes {
    frame::text(DIRECT, &format!("[{} -> you] {}", private.from, escape(&private.text)))
}

/// Returns the frame with the members' names.
pub(crate) fn list(names: &[Name]) -> Bytes {
    frame::text(LIST, &names.iter().map(Name::as_str).collect::<Vec<_>>().join("\n"))
}
