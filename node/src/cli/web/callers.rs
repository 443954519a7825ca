//! The people who ask, told apart by their tokens.

use super::journal::Reader;
use crate::{Bearer, Guest, Guests, Token};

/// Somebody with a token.
#[derive(Clone, Debug)]
pub(super) enum Caller {
    /// The person whose member this is.
    Owner,
    /// Somebody with this token of the guest URL, who has no name yet.
    Newcomer(Token),
    /// A guest of the group, who may be a user of another member at the moment.
    Guest(Guest),
}

impl Caller {
    /// Returns the person behind a request. `is_here` is true if it comes from this machine.
    pub(super) fn find(token: Token, is_here: bool, owner: Token, guests: &Guests) -> Option<Self> {
        // Somebody who reads the owner's token on the network cannot use it there.
        if token.matches(owner) && is_here {
            return Some(Self::Owner);
        }
        Some(match guests.admit(token)? {
            Bearer::Newcomer => Self::Newcomer(token),
            Bearer::Guest(guest) => Self::Guest(guest),
        })
    }

    /// Returns the reader of events, unless the caller is not in the chat yet.
    pub(super) fn reader(&self) -> Option<Reader> {
        match self {
            Self::Owner => Some(Reader::Owner),
            Self::Newcomer(_) => None,
            Self::Guest(guest) => Some(Reader::Guest(guest.person)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    #[test]
    fn the_owners_link_works_on_this_machine_only() {
        let ([owner, link, other], now) = ([1, 2, 3].map(|byte| Token([byte; 16])), Instant::now());
        let mut chat = chat::Chat::new(crate::PeerId::random(), Vec::new(), now);
        chat.set_secrets(vec![[0; 5]], now);
        chat.issue_link(link, false, now);
        for (token, is_here, caller) in [
            (owner, true, Some("Owner")),
            (owner, false, None),
            (link, false, Some("Newcomer(Token)")),
            (other, true, None),
        ] {
            let found = Caller::find(token, is_here, owner, chat.guests()).map(|caller| format!("{caller:?}"));
            assert_eq!(found.as_deref(), caller);
        }
    }
}
