//! Queues the outputs of all parts until the driver takes them.
//!
//! The group, which is the state machine of one member, does no I/O. When one of its parts wants to send Ben a message
//! or show Ana an event, it puts an [`Output`] here, and the driver gets it from `Group::poll_output`. There is one
//! queue for all parts, so the driver sees outputs in the order in which they were made.
//!
//! The outbox also keeps one promise for all parts: the application gets *events* only between its admission and the
//! end of its membership. A part can therefore emit one without checking.
//!
//! A second queue holds the inputs for the *layers* above the group, such as rooms and replies: see
//! [`crate::layer`].

use std::collections::VecDeque;

use bytes::Bytes;
use history::MessageId;
use overlay::PeerId;

use super::output::Output;
use crate::event::{Event, Member};
use crate::layer::{self, LayerInput};
use crate::message::Message;
use crate::news::News;

/// The outputs that the driver has not taken yet, in their order.
#[derive(Clone, Debug, Default)]
pub(super) struct Outbox {
    outputs: VecDeque<Output>,
    /// True while the application knows that this peer is a member.
    is_member: bool,
    /// The inputs for the layers above.
    layer_inputs: VecDeque<LayerInput>,
}

impl Outbox {
    /// Reports the admission of this peer. From now on the application gets events.
    pub(super) fn admit(&mut self, members: Vec<Member>) {
        self.is_member = true;
        self.push(Output::Admitted(members));
    }

    /// Reports the end of the membership with the output `how`. No event follows.
    pub(super) fn end(&mut self, how: Output) {
        self.is_member = false;
        self.push(how);
    }

    pub(super) fn push(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    /// Adds an event for the application, or drops it while this peer is not a member.
    pub(super) fn emit(&mut self, event: Event) {
        self.emit_all(event.into());
    }

    /// Adds events for the application, or drops them while this peer is not a member.
    pub(super) fn emit_all(&mut self, news: News) {
        if self.is_member {
            self.push(Output::News(news));
        }
    }

    pub(super) fn send(&mut self, to: PeerId, message: Message) {
        self.multicast(vec![to], message);
    }

    /// Adds one message for several peers, which the driver encodes only once. Does nothing if there are none.
    pub(super) fn multicast(&mut self, to: Vec<PeerId>, message: Message) {
        if !to.is_empty() {
            self.push(Output::Send(to, message.into()));
        }
    }

    /// Adds an input for the layers.
    pub(super) fn extend(&mut self, input: LayerInput) {
        self.layer_inputs.push_back(input);
    }

    /// Passes an entry to the layers if it is an *annotation*, such as the note that a message is a reply. An author
    /// sends that just before the message, so it concerns the entry with the next number.
    pub(super) fn annotate(&mut self, id: MessageId, body: &[u8]) {
        if let Some((tag, content)) = layer::annotation(body) {
            let message = MessageId { number: id.number.saturating_add(1), ..id };
            self.extend(LayerInput::Annotation(message, tag, Bytes::copy_from_slice(content)));
        }
    }

    pub(super) fn pop_layer_input(&mut self) -> Option<LayerInput> {
        self.layer_inputs.pop_front()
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
