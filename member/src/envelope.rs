//! The envelopes between members that this crate defines. The content of a released tag never changes, but its enum may
//! gain variants, which older members drop.

use chat::TAG_STATE_REQUEST;
use group::extension::Extension;
use overlay::{Class, PeerId};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::output::{Outbox, Output};

/// The tag of the messages about [work](crate::work).
pub const TAG_WORK: u16 = TAG_STATE_REQUEST + 1;

/// The tag of the questions and answers about the voters' clocks.
pub const TAG_CLOCK: u16 = TAG_STATE_REQUEST + 2;

/// The tag of the renewals of sessions, and their answers.
pub const TAG_RENEWAL: u16 = group::extension::FIRST_TAG + 9;

/// The tag of the changes of a guest's [record](crate::personal).
pub const TAG_DEVICES: u16 = group::extension::FIRST_TAG + 10;

/// The tag of the messages about [calls](crate::Call).
pub const TAG_PAGING: u16 = group::extension::FIRST_TAG + 11;

/// The tag of the requests for a [takeover](crate::takeovers).
#[doc(hidden)]
pub const TAG_TAKEOVER: u16 = group::extension::FIRST_TAG + 12;

/// The tag of the private messages that a sender leaves with other members, and of the questions about them.
#[doc(hidden)]
pub const TAG_DEPOSITS: u16 = group::extension::FIRST_TAG + 13;

/// Returns the class in which a driver sends the envelopes of a tag. Behind a backlog, a renewal would come too late,
/// and an old candidacy would misreport where the work runs.
pub fn envelope_class(tag: u16) -> Class {
    if matches!(tag, TAG_RENEWAL | TAG_WORK) { Class::Urgent } else { Class::Bulk }
}

pub(crate) fn send(to: Vec<PeerId>, tag: u16, message: &impl Serialize, outbox: &mut Outbox) {
    if !to.is_empty() {
        outbox.push_back(Output::Send(to, tag, overlay::encode(message).expect("its texts are short")));
    }
}

/// Returns the sender and the message, if the input is a valid envelope with this tag.
pub(crate) fn read<T: DeserializeOwned>(extension: &Extension, wanted: u16) -> Option<(PeerId, T)> {
    match extension {
        Extension::Envelope(from, tag, content) if *tag == wanted => Some((*from, overlay::decode(content).ok()?)),
        _ => None,
    }
}
