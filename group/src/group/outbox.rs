//! The outputs on their way to the driver.

use std::collections::VecDeque;

use bytes::Bytes;
use history::MessageId;
use overlay::PeerId;

use super::output::Output;
use crate::event::{Entry, Event, Member};
use crate::extension::{self, Extension};
use crate::message::Message;
use crate::news::News;

/// The outputs that the driver has not taken yet, in their order.
#[derive(Clone, Debug, Default)]
pub(super) struct Outbox {
    outputs: VecDeque<Output>,
    /// True while the application knows that this peer is a member.
    is_member: bool,
    /// The inputs for the layers above, if the driver runs any.
    extensions: Option<VecDeque<Extension>>,
    /// True if the driver has asked for a program's entries in batches.
    batches_entries: bool,
}

impl Outbox {
    /// Reports the admission of this peer. From now on the application gets events.
    pub(super) fn admit(&mut self, members: Vec<Member>) {
        self.is_member = true;
        self.push(Output::Admitted(members));
    }

    /// Reports the end of the membership. No event follows.
    pub(super) fn end(&mut self, how: Output) {
        self.is_member = false;
        self.push(how);
    }

    pub(super) fn push(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    /// Adds an event for the application. Drops it while this peer is no member.
    pub(super) fn emit(&mut self, event: Event) {
        self.emit_all(event.into());
    }

    /// Adds events for the application. Drops them while this peer is no member.
    pub(super) fn emit_all(&mut self, news: News) {
        if self.is_member {
            self.push(Output::News(news));
        }
    }

    pub(super) fn enable_entry_batches(&mut self) {
        self.batches_entries = true;
    }

    /// Adds the events for a program's own entries, which were confirmed together.
    pub(super) fn emit_entries(&mut self, entries: Vec<Entry>) {
        if self.batches_entries && entries.len() > 1 {
            self.emit_all(News::of_entries(entries));
        } else {
            for entry in entries {
                self.emit(Event::Entry(entry));
            }
        }
    }

    pub(super) fn send(&mut self, to: PeerId, message: Message) {
        self.multicast(vec![to], message);
    }

    /// Adds one message to several peers. Does nothing if there are none.
    pub(super) fn multicast(&mut self, to: Vec<PeerId>, message: Message) {
        if !to.is_empty() {
            self.push(Output::Send(to, message.into()));
        }
    }

    pub(super) fn enable_extensions(&mut self) {
        self.extensions.get_or_insert_default();
    }

    pub(super) fn has_extensions(&self) -> bool {
        self.extensions.is_some()
    }

    pub(super) fn extend(&mut self, extension: Extension) {
        if let Some(extensions) = &mut self.extensions {
            extensions.push_back(extension);
        }
    }

    /// Passes an entry to the layers if it is an annotation, which concerns the next entry of its session.
    pub(super) fn annotate(&mut self, id: MessageId, body: &[u8]) {
        if let Some((tag, content)) = extension::annotation(body) {
            let message = MessageId { number: id.number.saturating_add(1), ..id };
            self.extend(Extension::Annotation(message, tag, Bytes::copy_from_slice(content)));
        }
    }

    pub(super) fn pop_extension(&mut self) -> Option<Extension> {
        self.extensions.as_mut()?.pop_front()
    }

    pub(super) fn pop(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.outputs.is_empty()
    }

    pub(super) fn len(&self) -> usize {
        self.outputs.len()
    }
}
