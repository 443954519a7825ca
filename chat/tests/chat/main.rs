//! Several chats on a simulated network, and one alone with its mailbox.

mod spreading;
mod waiting;

use history::MessageId;
use overlay::PeerId;
use uuid::Uuid;

/// Returns an id whose first bytes, which tell people apart, depend on the number.
fn peer(number: usize) -> PeerId {
    PeerId::new(Uuid::from_bytes([number as u8 + 1; 16]))
}

fn message(number: u64) -> MessageId {
    format!("{}:{number}", peer(0)).parse().expect("this is the form of an id")
}
