//! The people who ask, told apart by their tokens.

use std::rc::Rc;

use super::journal::Reader;
use super::seats::{Presence, Seat, Seats};
use super::token::Token;

/// Somebody with a token.
#[derive(Clone, Debug)]
pub(super) enum Caller {
    /// The person whose member this is.
    Owner,
    /// Somebody with the link for others, who has no name yet.
    Newcomer,
    /// A user of this member.
    User(Rc<Seat>),
}

/// The tokens of the two links, and the users with tokens of their own.
#[derive(Debug)]
pub(super) struct Callers {
    pub(super) owner: Token,
    pub(super) newcomers: Token,
    pub(super) seats: Seats,
}

impl Callers {
    /// Returns the person behind a request. `is_here` is true if it comes from this machine.
    pub(super) fn find(&self, token: Token, is_here: bool) -> Option<Caller> {
        // Somebody who reads the owner's token on the network cannot use it there.
        if token.matches(self.owner) && is_here {
            return Some(Caller::Owner);
        }
        if token.matches(self.newcomers) {
            return Some(Caller::Newcomer);
        }
        self.seats.find(token).map(Caller::User)
    }
}

impl Caller {
    /// Notes an open stream of a user.
    pub(super) fn attend(&self) -> Option<Presence> {
        if let Self::User(seat) = self { Some(seat.attend()) } else { None }
    }

    /// Returns the reader of events, unless the caller is not in the chat yet.
    pub(super) fn reader(&self) -> Option<Reader> {
        match self {
            Self::Owner => Some(Reader::Owner),
            Self::Newcomer => None,
            Self::User(seat) => Some(Reader::User(seat.user.id())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_owners_link_works_on_this_machine_only() {
        let callers = Callers { owner: Token::random(), newcomers: Token::random(), seats: Seats::default() };
        for (token, is_here, caller) in [
            (callers.owner, true, Some("Owner")),
            (callers.owner, false, None),
            (callers.newcomers, false, Some("Newcomer")),
            (Token::random(), true, None),
        ] {
            let found = callers.find(token, is_here).map(|caller| format!("{caller:?}"));
            assert_eq!(found.as_deref(), caller);
        }
    }
}
