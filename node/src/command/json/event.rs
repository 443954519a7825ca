//! Turns a member's events into the lines of JSON that programs and browsers follow.
//!
//! For example, a message that gets its index in the history becomes a line with `"event":"confirmed"`, its `id` and
//! its `index`. The names of the fields are a public interface. A reader gets [`ready()`] first, and [`bye()`] last.
//!
//! [`EventLines`] keeps a little state, because some lines depend on earlier events: the line that says that nobody
//! leads has the last known epoch, and mentions are recognised by the names that people have at that moment. An event
//! that needs somebody's attention, such as a failed disk, also yields an `error` line.

use std::fmt::Display;
use std::net::SocketAddr;

use chat::Mentioned;
use folkmoot::mention::{Audience, Callee};
use folkmoot::{
    Address, Annotation, ByeReason, Entry, Event, Member, Message, MessageId, Name, Node, PeerId, Report, Update,
};
use secure::hex;
use serde::Serialize;
use serde_json::Value::{self, Null};
use serde_json::json;

use super::line::{Object, Wishes, error, line};
use super::mentions::{self, Marked};
use crate::command::fields::{Annotated, KeptFields, TopicFields};
use crate::command::text::notices;
use crate::command::text::rooms::RoomFields;

/// The lines for the events of one member, in order.
#[derive(Debug, Default)]
pub(crate) struct EventLines {
    /// The greatest epoch seen.
    pub(crate) epoch: u64,
    /// The member whose mentions are marked.
    pub(crate) me: Option<Callee>,
    /// For the page: the people whose mentions each message lists.
    pub(crate) audience: Option<Audience>,
    /// The member by whose rooms messages are read.
    pub(crate) node: Option<Node>,
    /// The message of the last update, if that was a takedown. Its retraction needs no second line.
    taken_down: Option<MessageId>,
    mentioned: Mentioned,
}

impl EventLines {
    pub(crate) fn new(epoch: u64, me: Option<Callee>, node: &Node) -> Self {
        Self { epoch, me, node: Some(node.clone()), ..Self::default() }
    }

    /// Returns the lines for an update.
    pub(crate) fn of_update(&mut self, update: &Update) -> impl Iterator<Item = String> + use<> {
        let mut rest = None;
        let none = Annotation::default();
        let taken_down = self.taken_down.take();
        let first = match update {
            Update::Event(Event::Message(message)) if self.is_plain(message) => Some(line("message", message)),
            Update::Event(Event::Message(message)) => Some(self.message(message, &none)),
            Update::Annotated(message, annotation) => Some(self.message(message, annotation)),
            Update::Moving(left @ Event::Left { id, name, reason, detail }) => {
                if let Some(audience) = &mut self.audience {
                    audience.handle_event(left);
                }
                let reason = json!(reason.as_str());
                let detail = text(detail);
                let fields = [
                    ("id", text(id)),
                    ("name", text(name)),
                    ("reason", reason),
                    ("detail", detail),
                    ("moving", json!(true)),
                ];
                Some(line("left", Object(fields)))
            }
            Update::Event(event) | Update::Moving(event) => {
                rest = Some(self.of(event));
                None
            }
            Update::TakenDown(id, by) => {
                self.taken_down = Some(*id);
                Some(line("retracted", Object([("id", text(id)), ("by", text(by))])))
            }
            Update::Omitted(count) => Some(error(&Wishes::default(), "omitted", &notices::omitted(*count))),
            Update::Retracted(id) if taken_down == Some(*id) => None,
            Update::Retracted(id) => Some(line("retracted", Object([("id", text(id))]))),
            Update::Kept(kept) => Some(line("kept", KeptFields::from(kept))),
            Update::Transfer(transfer) => Some(line("transfer", transfer)),
            Update::Report(Report::Merged(displaced)) => Some(line("merged", displaced)),
            Update::Report(Report::Missed(index)) => Some(line("missed", Object([("through", json!(index))]))),
            Update::Healed(voters) => Some(line("healed", Object([("lost", json!(voters))]))),
            Update::Lease { fence, held } => {
                Some(line("lease", Object([("held", json!(held)), ("fence", json!(fence))])))
            }
            Update::Topic(topic) => Some(line("topic", TopicFields::from(topic))),
            Update::Room(room) => Some(line("room", RoomFields::from(room))),
            Update::Edited(id, replaced) => {
                let replaces = replaced.iter().map(|id| text(id)).collect();
                Some(line("edited", Object([("id", text(id)), ("replaces", replaces)])))
            }
            Update::Guests | Update::Pages => None,
            _ => None,
        };
        first.into_iter().chain(rest.into_iter().flatten())
    }

    fn message(&mut self, message: &Message, annotation: &Annotation) -> String {
        #[derive(Serialize)]
        struct Fields<'a> {
            #[serde(flatten)]
            message: &'a Message,
            #[serde(flatten)]
            annotation: Annotated,
            #[serde(skip_serializing_if = "std::ops::Not::not")]
            mention: bool,
        }
        let mention = self.is_mentioned(message) && self.mentioned.insert(message, annotation);
        let rooms = self.node.as_ref().map(|node| node.rooms().known()).unwrap_or_default();
        let annotation = Annotated::new(annotation, rooms.read(message, annotation));
        let fields = Fields { message, annotation, mention };
        line("message", self.marked(fields, &message.text, message.from_id))
    }

    /// Returns true if a message needs no fields beyond its own, which are much quicker to write.
    fn is_plain(&self, message: &Message) -> bool {
        self.audience.is_none() && !message.text.starts_with('[') && !self.is_mentioned(message)
    }

    fn marked<F>(&self, fields: F, text: &str, author: PeerId) -> Marked<F> {
        Marked { fields, mentions: self.audience.as_ref().map(|audience| mentions::find(audience, text, Some(author))) }
    }

    fn is_mentioned(&self, message: &Message) -> bool {
        self.me.as_ref().is_some_and(|me| me.is_mentioned(message))
    }

    /// Returns the lines for an event. Most have one.
    pub(crate) fn of(&mut self, happened: &Event) -> impl Iterator<Item = String> + use<> {
        if let Event::Leader(Some(leader)) = happened {
            self.epoch = self.epoch.max(leader.epoch);
        }
        self.follow_names(happened);
        let first = match happened {
            Event::Message(message) if self.audience.is_some() => Some(self.message(message, &Annotation::default())),
            Event::Private(private) if self.audience.is_some() => {
                Some(line("private", self.marked(private, &private.text, private.from_id)))
            }
            _ => event(happened, self.epoch),
        };
        first.into_iter().chain(complaint(happened))
    }

    fn follow_names(&mut self, event: &Event) {
        if let Some(me) = &mut self.me {
            me.handle_event(event);
        }
        if let Some(audience) = &mut self.audience {
            audience.handle_event(event);
        }
    }
}

/// Returns the line for an event, or `None` if this interface does not show it. `epoch` is the greatest epoch seen.
fn event(event: &Event, epoch: u64) -> Option<String> {
    Some(match event {
        Event::Joined { id, name, address, via, known } => {
            let address = text(address);
            let via = json!(via);
            let known = json!(known);
            let fields = [("id", text(id)), ("name", text(name)), ("address", address), ("via", via), ("known", known)];
            line("joined", Object(fields))
        }
        Event::Left { id, name, reason, detail } => {
            let reason = json!(reason.as_str());
            line("left", Object([("id", text(id)), ("name", text(name)), ("reason", reason), ("detail", text(detail))]))
        }
        Event::Renamed { id, from, to } => {
            line("renamed", Object([("id", text(id)), ("from", text(from)), ("to", text(to))]))
        }
        Event::Leader(Some(leader)) => line("leader", leader),
        Event::Leader(None) => {
            let epoch = json!(epoch);
            let me = json!(false);
            let fields =
                [("id", Null), ("name", Null), ("epoch", epoch), ("me", me), ("reason", Null), ("since", Null)];
            line("leader", Object(fields))
        }
        Event::Message(message) => line("message", message),
        Event::Private(private) => line("private", private),
        Event::Confirmed { id, index } => line("confirmed", Object([("id", text(id)), ("index", json!(index))])),
        Event::Unconfirmed { id, was } => line("unconfirmed", Object([("id", text(id)), ("was", json!(was))])),
        Event::Quorum { held, missing } => line("quorum", Object([("held", json!(held)), ("missing", json!(missing))])),
        Event::Entry(Entry { index, id, from, kind, bytes }) => {
            let id = text(id);
            let index = json!(index);
            let from = text(from);
            let bytes = json!(hex::encode(bytes));
            let fields = [("id", id), ("index", index), ("from_id", from), ("kind", json!(kind)), ("bytes", bytes)];
            line("entry", Object(fields))
        }
        Event::Disk { trouble } => {
            line("disk", Object([("fit", json!(trouble.is_none())), ("trouble", json!(trouble))]))
        }
        Event::Proposal(proposal) => line("proposal", proposal),
        Event::Bye(ByeReason::Left) => bye("left"),
        Event::Bye(ByeReason::Removed) => bye("removed"),
        Event::Bye(ByeReason::IdInUse | ByeReason::Fault) => bye("fault"),
        Event::Skipped { .. } | Event::Lagged { .. } | Event::Alarm(_) | Event::Cast { .. } => return None,
        _ => return None,
    })
}

/// Returns the error line for an event that needs somebody's attention.
fn complaint(event: &Event) -> Option<String> {
    Some(match event {
        Event::Skipped { lines } => {
            let message = format!("{lines} messages were not delivered live to this member: the history may have them");
            error(&Wishes::default(), "skipped", &message)
        }
        Event::Lagged { events } => error(
            &Wishes::default(),
            "lagged",
            &format!("{events} events came faster than they were taken, and are lost"),
        ),
        Event::Alarm(detail) => error(&Wishes::default(), "history_diverged", detail),
        Event::Disk { trouble: Some(trouble) } => error(&Wishes::default(), "disk_failed", trouble),
        _ => return None,
    })
}

/// The ways to the member beside this one, for a reader who may know them.
#[derive(Clone, Copy, Default, Debug, Serialize)]
pub(crate) struct Ways<'a> {
    /// The path of the control socket.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) control: Option<&'a str>,
    /// The owner's link to the page, with its token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) web: Option<&'a str>,
    /// The invitation to a group that `folkmoot open` has just created.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) invitation: Option<&'a str>,
}

/// Returns the first line for a reader, with the members of that moment.
pub(crate) fn ready(node: &Node, members: &[Member], ways: Ways<'_>) -> String {
    #[derive(Serialize)]
    struct Ready<'a> {
        id: String,
        name: &'a Name,
        address: &'a Address,
        group: &'a str,
        #[serde(skip_serializing_if = "Option::is_none")]
        gateway: Option<SocketAddr>,
        #[serde(flatten)]
        ways: Ways<'a>,
        version: &'a str,
        members: &'a [Member],
    }
    // The member may have another name than at its start.
    let name = members.iter().find(|member| member.id == node.id()).map_or(node.name(), |me| &me.name);
    line(
        "ready",
        Ready {
            id: node.id().to_string(),
            name,
            address: node.address(),
            group: node.group(),
            gateway: node.gateway(),
            ways,
            version: env!("CARGO_PKG_VERSION"),
            members,
        },
    )
}

/// Returns the last line of the output.
pub(crate) fn bye(reason: &str) -> String {
    line("bye", Object([("reason", json!(reason))]))
}

fn text(value: &dyn Display) -> Value {
    Value::String(value.to_string())
}

#[cfg(test)]
#[path = "event_tests.rs"]
mod tests;
