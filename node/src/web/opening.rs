//! Opens the stream of server-sent events through which a browser follows the chat.
//!
//! A browser that comes back with a `Last-Event-ID` goes on where it stopped, if the member still has those events. Any
//! other first gets the present state: the members, who the reader is, their private messages, and the replies to a
//! fixed list of questions, such as the latest history. The position in the events is taken before that state is read,
//! so a change may arrive twice, but is never missed.
//!
//! Opening a stream is also what brings a guest into the chat. This member becomes their home, the one that serves
//! them, unless another is their home already and the device can share them with it.

use std::cell::RefCell;
use std::net::SocketAddr;

use chat::personal::Device;
use folkmoot::{Ended, Guest, Person};
use hyper::header::HeaderMap;
use serde_json::json;

use super::callers::{Caller, Pass};
use super::commands::Commands;
use super::guard::Refusal;
use super::journal::Reader;
use super::local_guests::Presence;
use super::news::{News, successors};
use super::records::Backlog;
use super::refusals::{CROWDED, FULL, GONE, NAME_TAKEN};
use super::stream::{EventStream, Opening};
use super::tally::Tally;
use crate::command::CommandError;
use crate::command::json::{Object, Ways, line, ready};
use crate::command::paging::MAX_PAGE_BYTES;
use crate::display::permalink;

/// The most bytes of beginnings of streams that users have not taken yet. A class that opens the page at once has room.
const MAX_OPENING_BYTES: usize = 64 << 20;

/// The questions whose replies begin a stream, so that a page shows everything at once.
const OPENING: [&str; 7] = [
    r#"{"do":"room","ref":"rooms"}"#,
    r#"{"do":"topic","ref":"topic"}"#,
    r#"{"do":"waiting","ref":"waiting"}"#,
    r#"{"do":"history","last":100,"ref":"history"}"#,
    r#"{"do":"proposals","ref":"proposals"}"#,
    r#"{"do":"leaders","ref":"leaders"}"#,
    r#"{"do":"status","ref":"status"}"#,
];

/// The header with which a client promises to acknowledge each private message.
const RECEIPTS: &str = "folkmoot-receipts";

/// The header of a [sharing](Device::Sharing) device.
const DEVICES: &str = "folkmoot-devices";

/// One request for a stream.
pub(super) struct Opener<'a> {
    pub(super) commands: &'a Commands,
    pub(super) news: &'a RefCell<News>,
    pub(super) streams: &'a Tally,
    pub(super) openings: &'a Tally,
    pub(super) pass: &'a Pass,
    pub(super) reader: Reader,
    pub(super) from: SocketAddr,
}

impl Opener<'_> {
    /// Opens the stream of a connection. It goes on where the reader's last one broke, or begins with the present state.
    pub(super) async fn open(self, headers: &HeaderMap, connection: u64) -> Result<EventStream, Refusal> {
        let Commands { journal, local_guests, .. } = self.commands;
        let device =
            if headers.get(DEVICES).is_some_and(|value| value == "1") { Device::Sharing } else { Device::Sole };
        let mut last_id = headers.get("last-event-id").and_then(|id| id.to_str().ok());
        let mut presence = None;
        if let Caller::Guest(guest) = &self.pass.caller {
            // Any member but the home may have dropped its copy of the record during the break.
            if last_id.is_some()
                && device == Device::Sharing
                && local_guests.get(guest.person).is_none_or(|local_guest| local_guest.user().is_none())
            {
                last_id = None;
            }
            presence = Some(self.admit(guest, device).await?);
        }
        let next = last_id.and_then(|id| journal.borrow().resume(id));
        let start = match next {
            Some(next) => (Opening::default(), next),
            None if presence.is_some() && self.openings.sum() > MAX_OPENING_BYTES => return Err(CROWDED),
            None => self.describe(presence.as_ref()).await.map_err(|_| GONE)?,
        };
        let shares = (self.streams.add(1), presence);
        Ok(EventStream::new(journal.clone(), connection, self.reader, start, shares, headers.contains_key(RECEIPTS)))
    }

    /// Makes a guest a user of this member, unless their device can share them with their home.
    async fn admit(&self, guest: &Guest, device: Device) -> Result<Presence, Refusal> {
        let Commands { node, local_guests, .. } = self.commands;
        let local_guest = local_guests.visit(guest.person, Some(self.from)).map_err(|_| FULL)?;
        let presence = local_guest.attend(device, node).await.map_err(|_| GONE)?;
        if device == Device::Sharing && !node.devices().place_guest(guest.person).await.map_err(|_| GONE)? {
            return Ok(presence);
        }
        match local_guests.ensure_user(&local_guest, &guest.name).await {
            Ok(_) => Ok(presence),
            // Another member has taken the guest at the same moment, and won.
            Err(_) if device == Device::Sharing && !local_guests.is_home_of(guest.person) => Ok(presence),
            Err(CommandError::NameRefused { .. }) if local_guests.is_taken(&guest.name, Some(guest.person)).await => {
                Err(NAME_TAKEN)
            }
            Err(_) => Err(GONE),
        }
    }

    /// Returns the first lines of a new stream, and the number of the event behind them.
    async fn describe(&self, guest: Option<&Presence>) -> Result<(Opening, u64), Ended> {
        let Commands { node, journal, .. } = self.commands;
        // Other requests must notice this one while its text is made.
        let _coming = guest.map(|_| self.openings.add(MAX_PAGE_BYTES));
        let Backlog { lines: private, receipt, next } = match guest {
            Some(guest) => guest.local_guest().record.advance(Some(guest.device()), node, journal).await?,
            None => Backlog { lines: journal.borrow().owners_private(), receipt: None, next: journal.borrow().end() },
        };
        // What changes from here on is in the stream as well. To read of a change twice does no harm.
        let mut lines = vec![ready(node, &node.present().await?, Ways::default()), self.you().await?];
        lines.extend(self.news.borrow().lines().map(str::to_owned));
        lines.extend(private);
        for question in OPENING {
            lines.push(self.commands.act(self.pass, Some(self.from), question).await);
        }
        let text = journal.borrow().opening(&lines, next);
        Ok((Opening { unread: guest.map(|_| self.openings.add(text.len())), text, receipt }, next))
    }

    async fn you(&self) -> Result<String, Ended> {
        let node = &self.commands.node;
        let person = if let Reader::Guest(person) = self.reader { person } else { Person::of(node.id()) };
        let guests = node.lobby().guests();
        let fields = [
            ("person", json!(person.to_string())),
            ("guest", json!(self.reader != Reader::Owner)),
            ("away", json!(node.away().await?)),
            ("account", json!(guests.reserved_for(person))),
            ("moderator", json!(guests.moderator(person).is_some())),
            ("successors", successors(&guests)),
            ("devices", json!(self.reader != Reader::Owner)),
            ("public_url", json!(permalink::to(None))),
        ];
        Ok(line("you", Object(fields)))
    }
}
