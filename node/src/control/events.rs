//! Turns a member's events into lines for a local program that has asked to follow them over the member's Unix socket.
//!
//! Suppose that Ben writes to the group while two clients follow Ana's member. Her Python bot gets the message as JSON
//! with all its fields. A client that shows the chat to a person has asked for `shown`, and gets a line with the
//! finished text instead. That form leaves out private messages.

use folkmoot::{Event, Node, Status, Update, Updates};

use crate::command::json::{EventLines, Wishes, line};
use crate::command::text::{notices, rooms};
use crate::command::wire::Text;
use crate::display::announcement::{self, Reporter};

/// The events that one client follows.
pub(super) struct Subscription {
    pub(super) updates: Updates,
    form: Form,
}

/// The form in which a client gets the events.
enum Form {
    /// JSON, for a program.
    Fields(Box<EventLines>),
    /// The public conversation as text, for a person.
    Shown(Reporter),
}

impl Subscription {
    /// Subscribes to the events from this moment on, in the form that the options of the command (`wishes`) ask for.
    /// Returns `None` if the member has left.
    pub(super) async fn begin(node: &Node, wishes: &Wishes) -> Option<Self> {
        let updates = node.subscribe().await.ok()?.updates();
        let Status { id, epoch, name, .. } = node.status().await.ok()?;
        let form = if wishes.shown {
            Form::Shown(Reporter { id, name })
        } else {
            Form::Fields(EventLines::new(epoch, Some(node.callee().await.ok()?), node).into())
        };
        Some(Self { updates, form })
    }

    /// Returns the lines for an update that the caller has already taken, if any, and for all that wait behind it.
    pub(super) fn take_lines(&mut self, first: Option<Update>, node: &Node) -> Vec<String> {
        let mut lines = Vec::new();
        for update in first.into_iter().chain(self.updates.all_ready()) {
            // Only the JSON form passes a private message on, so only there may it count as seen. The member's inbox
            // forgets a seen message, unless it keeps it for a person.
            if let (Update::Event(Event::Private(private)), Form::Fields(_)) = (&update, &self.form) {
                node.inbox().mark_seen(private.id);
            }
            match &mut self.form {
                Form::Fields(fields) => lines.extend(fields.of_update(&update)),
                Form::Shown(reporter) => lines.extend(shown_line(&update, reporter)),
            }
        }
        lines
    }
}

/// Returns the line that shows an update to a person, unless it is not part of the public conversation.
fn shown_line(update: &Update, reporter: &mut Reporter) -> Option<String> {
    let kind = if matches!(update, Update::Event(Event::Bye(_))) { "bye" } else { "shown" };
    let text = match update {
        Update::Report(report) => format!("**{report}**"),
        Update::TakenDown(id, by) => format!("**{by} takes down the message {id}**"),
        Update::Topic(topic) => notices::new_topic(topic),
        Update::Room(room) => format!("**room {}**", rooms::describe(room)),
        Update::Edited(_, replaced) => format!("**the message {} is edited**", replaced.last()?),
        Update::Healed(voters) => format!("**{}**", notices::healed(voters)),
        Update::Omitted(count) => format!("**{}**", notices::omitted(*count)),
        Update::Retracted(id) => format!("**the message {id} is retracted**"),
        update => {
            let event = update.event()?;
            reporter.follow(&event);
            announcement::public(&event, Some(reporter))?
        }
    };
    Some(line(kind, Text { shown: Some(text) }))
}
