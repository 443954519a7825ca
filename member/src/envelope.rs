//! The envelopes between members that this crate defines. The content of a released tag never changes, but its enum may
//! gain variants, which older members drop.

use group::layer::LayerInput;
#[doc(inline)]
pub use group::tags::{TAG_CLOCK, TAG_DEVICES, TAG_PAGING, TAG_RENEWAL, TAG_WORK};
pub(crate) use group::tags::{TAG_DEPOSITS, TAG_TAKEOVER};
use overlay::{Class, PeerId};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::output::{Outbox, Output};

/// Returns the class in which a driver sends the envelopes of a tag. Behind a backlog, a renewal would come too late,
/// and an old candidacy would misreport where the work runs.
pub fn envelope_class(tag: u16) -> Class {
    if matches!(tag, TAG_RENEWAL | TAG_WORK) { Class::Urgent } else { Class::Bulk }
}

pub(crate) fn send(to: Vec<PeerId>, tag: u16, message: &impl Serialize, outbox: &mut Outbox) {
    if !to.is_empty() {
        outbox.push_back(Output::envelope(to, tag, overlay::encode(message).expect("its texts are short")));
    }
}

/// Returns the sender and the message, if the input is a valid envelope with this tag.
pub(crate) fn read<T: DeserializeOwned>(input: &LayerInput, wanted: u16) -> Option<(PeerId, T)> {
    match input {
        LayerInput::Envelope(from, tag, content) if *tag == wanted => Some((*from, overlay::decode(content).ok()?)),
        _ => None,
    }
}
