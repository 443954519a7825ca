//! The room in which the console writes, and the news of rooms.
//!
//! Rooms are like channels, but the console shows all of them on one screen. So `/room db` only chooses where the
//! person's next messages go, which the prompt then shows. The member knows nothing of that choice, and
//! [`Rooms::direct()`] adds it to each command that writes.
//!
//! An update has only a room's new state. [`Rooms`] keeps the previous one, so that it can say what has changed, as in
//! "ana archived #db".

use std::collections::BTreeMap;

use folkmoot::text::{escape, quote};
use folkmoot::{Node, Room, RoomError, RoomName, Timestamp};

use crate::command::text::rooms::describe;
use crate::command::text::shown::Shown;
use crate::command::{Command, Invocation};

pub(super) struct Rooms {
    /// `None` for the main room.
    chosen: Option<String>,
    known: BTreeMap<RoomName, Room>,
    started_at: Timestamp,
}

impl Rooms {
    pub(super) fn new(node: &Node, now: Timestamp) -> Self {
        let mut known = BTreeMap::new();
        known.extend(node.rooms().known().iter().map(|room| (room.name.clone(), room.clone())));
        Self { chosen: None, known, started_at: now }
    }

    /// Chooses where to write, and returns the answer.
    ///
    /// # Errors
    ///
    /// The room is unknown or archived. The choice stays as it was.
    pub(super) async fn choose(&mut self, name: &str, node: &Node) -> Result<String, RoomError> {
        let room = match node.rooms().get(name).await? {
            Some(room) if room.is_archived => return Err(RoomError::Archived(room.name)),
            room => room,
        };
        self.chosen = room.as_ref().map(|room| room.name.to_string());
        Ok(format!("you are writing to {}", room.as_ref().map_or_else(|| "#main".into(), describe)))
    }

    /// Chooses a room that was refused, so that a script's next lines fail too instead of going to the previous room.
    pub(super) fn insist(&mut self, name: String) {
        self.chosen = Some(name);
    }

    /// Returns the line about a change. Those from before the console started have none.
    pub(super) fn handle(&mut self, room: &Room) -> Option<Shown> {
        let before = self.known.insert(room.name.clone(), room.clone());
        let Room { name, by, topic, .. } = room;
        let change = match before {
            _ if room.at < self.started_at => return None,
            Some(before) if before.is_archived == room.is_archived && before.topic == *topic => return None,
            _ if room.is_archived && self.chosen.as_deref() == Some(name.as_str()) => {
                format!("archived #{name}, where you are writing: /room main goes back")
            }
            _ if room.is_archived => format!("archived #{name}"),
            None => format!("opened {}", describe(room)),
            Some(before) if before.is_archived => format!("reopened #{name}"),
            Some(_) if topic.is_empty() => format!("cleared the topic of #{name}"),
            Some(_) => format!("set the topic of #{name}: {}", escape(topic)),
        };
        Some(Shown::News(format!("**{by} {change}**")))
    }

    /// Directs a command to the room that its line has `named`. Without one, a command that writes goes to the chosen
    /// room, and all others concern every room, as the screen does.
    pub(super) fn direct(&self, command: Command, named: Option<String>) -> Invocation {
        let writes = matches!(
            command,
            Command::Say { .. } | Command::Send { .. } | Command::Topic(_) | Command::Ack { message: None, .. }
        );
        let room = if named.is_none() && writes { self.chosen.clone() } else { named };
        Invocation::typed_in(room, command)
    }

    /// Returns what follows the person's name in the prompt.
    pub(super) fn in_prompt(&self) -> String {
        self.chosen.as_ref().map(|name| format!(" #{}", quote(name.trim_start_matches('#')))).unwrap_or_default()
    }

    pub(super) fn current(&self) -> &str {
        self.chosen.as_deref().unwrap_or(RoomName::MAIN)
    }

    pub(super) fn names(&self) -> Vec<RoomName> {
        self.known.keys().cloned().collect()
    }
}
