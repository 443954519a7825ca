//! The tags of all envelopes between members that belong to [layers](crate::layer).
//!
//! A number is never reused, and the content of a released tag never changes. The content of a *request* begins with a
//! `u64` that numbers it.

use overlay::Class;

/// The chat's gossip of facts.
pub const TAG_CHAT: u16 = 256;

/// The answer to any request: its number, then bytes.
pub const TAG_ANSWER: u16 = 257;

/// A request about files.
pub const TAG_FILE_REQUEST: u16 = 258;

/// A request to the member that serves a guest: the guest, then their command. The answer is a line of JSON.
pub const TAG_GUEST_COMMAND: u16 = 259;

/// A request for a snapshot of replicated state, or for a piece of one.
pub const TAG_STATE_REQUEST: u16 = 260;

/// The candidacies for work.
pub const TAG_WORK: u16 = 261;

/// The questions and answers about the voters' clocks.
pub const TAG_CLOCK: u16 = 262;

/// The chat's gossip of extended facts.
pub const TAG_EXTENDED_FACTS: u16 = 263;

/// A request about a hook's alert.
pub const TAG_ALERT: u16 = 264;

/// The renewals of sessions, and their answers.
pub const TAG_RENEWAL: u16 = 265;

/// The changes of a guest's record.
pub const TAG_DEVICES: u16 = 266;

/// The messages between pagers.
pub const TAG_PAGING: u16 = 267;

/// A request for a takeover.
pub const TAG_TAKEOVER: u16 = 268;

/// The private messages that a sender leaves with other members, and the questions about them.
pub const TAG_DEPOSITS: u16 = 269;

/// A request for what only the receiver knows: the findings about its host, or why a member does not lead.
pub const TAG_INQUIRY: u16 = 270;

/// A request to answer once the receiver's disk has the facts so far.
pub const TAG_FLUSH: u16 = 271;

/// A leader's roll call, before it takes over by itself.
pub const TAG_ROLL_CALL: u16 = 272;

/// The voters that a leader has given up by itself.
pub const TAG_HEALED: u16 = 273;

/// A request for the old messages that the sender's disk lacks.
pub const TAG_BACKFILL: u16 = 276;

/// Returns the class in which a driver sends the envelopes of a tag. Behind a backlog, a renewal would come too late,
/// and an old candidacy would misreport where the work runs.
pub fn envelope_class(tag: u16) -> Class {
    if matches!(tag, TAG_RENEWAL | TAG_WORK) { Class::Urgent } else { Class::Bulk }
}
