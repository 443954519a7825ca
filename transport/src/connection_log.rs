//! Logs what became of each connection, so that an operator can see who came in and who was turned away.
//!
//! If somebody dials with the wrong secret, for example, there is one `tracing` event with their address, the outcome
//! `rejected` and the reason. These events have a target of their own, so that a program can keep them apart from its
//! other logs.
//!
//! Each event has the target [`CONNECTIONS`], the level INFO, and the fields `kind`, `ip`, `port`, `name`, `outcome`
//! and `reason`. The kind is `peer` for the mesh's own connections. The name is the one that the other end gave, if
//! any. The outcome is `accepted`, `rejected` or `closed`, and the reason is empty for the first. Long names and
//! reasons are cut, because a stranger may give any name. An attempt to connect that reaches nobody emits no event.

use std::borrow::Cow;
use std::fmt::Display;
use std::net::SocketAddr;

use tracing::info;

/// The `tracing` target of the events that say whether a connection was accepted, rejected or closed.
pub const CONNECTIONS: &str = "connections";

/// The longest name in an event, in characters: twice as long as a member's may be.
const MAX_NAME_CHARS: usize = 64;

/// The longest reason in an event, in characters.
const MAX_REASON_CHARS: usize = 256;

/// The other end of a connection, as far as known. Programs can also record connections of another kind with it.
#[derive(Clone, Copy, Debug)]
pub struct OtherEnd<'a> {
    /// The kind of the connection.
    pub kind: &'static str,
    /// The address of the other end. A connection that ended at once has none, and emits no event.
    pub address: Option<SocketAddr>,
    /// The name that the other end gave; empty if it gave none.
    pub name: &'a str,
}

impl<'a> OtherEnd<'a> {
    pub(crate) fn peer(address: Option<SocketAddr>, name: &'a str) -> Self {
        Self { kind: "peer", address, name }
    }

    /// Records that the connection was accepted.
    pub fn accepted(&self) {
        self.emit("accepted", &"");
    }

    /// Records that the connection was rejected.
    pub fn rejected(&self, reason: impl Display) {
        self.emit("rejected", &reason);
    }

    /// Records that the connection has ended.
    pub fn closed(&self, reason: impl Display) {
        self.emit("closed", &reason);
    }

    fn emit(&self, outcome: &str, reason: &dyn Display) {
        let Some(address) = self.address else { return };
        let kind = self.kind;
        let ip = address.ip();
        let port = address.port();
        let name = cut(self.name, MAX_NAME_CHARS);
        let reason = reason.to_string();
        let reason = cut(&reason, MAX_REASON_CHARS);
        info!(target: CONNECTIONS, kind, %ip, port, name = &*name, outcome, %reason);
    }
}

/// Returns the first characters of a text; an ellipsis marks a cut.
fn cut(text: &str, chars: usize) -> Cow<'_, str> {
    match text.char_indices().nth(chars) {
        None => Cow::Borrowed(text),
        Some((end, _)) => Cow::Owned(format!("{}…", &text[..end])),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn as_much_of_a_name_is_told_as_anybody_needs() {
        assert_eq!(cut("Bob", 3), "Bob");
        assert_eq!(cut("Ärger", 2), "Är…");
        assert_eq!(cut(&"\u{1}".repeat(65_535), MAX_NAME_CHARS).chars().count(), 65);
    }
}
