//! The phrases that several texts share.
//!
//! For example, every front end that shows an invitation gives the same warning about who can join with it.

use folkmoot::Address;
use secure::Invitation;

/// Returns a number of messages, in words.
pub(crate) fn count(messages: u64) -> String {
    if messages == 1 { "1 message".into() } else { format!("{messages} messages") }
}

/// Joins names with commas.
pub(crate) fn list(names: &[impl ToString]) -> String {
    names.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

/// Returns what a person must know about an invitation. A one-time invitation has a lifetime, in seconds.
pub(crate) fn notices(invitation: &Invitation, lifetime: Option<u64>) -> Vec<String> {
    let is_local = invitation.addresses().iter().all(Address::is_local);
    let here = "it works on this machine alone: --advertise HOST:PORT names an address that others can dial";
    let readers = lifetime.map_or("anybody with this line can join until the group changes its secret:".into(), first);
    is_local.then(|| here.into()).into_iter().chain([readers]).collect()
}

/// Returns the notice about the first user of a one-time invitation.
fn first(lifetime: u64) -> String {
    let minutes = lifetime.div_ceil(60);
    let time = if minutes.is_multiple_of(60) { format!("{} h", minutes / 60) } else { format!("{minutes} min") };
    format!("the first person to use this line can join, within {time} and while this member runs:")
}
