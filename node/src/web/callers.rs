//! Works out from an HTTP request's token who is asking, and ends their request if that token is revoked.
//!
//! A [`Caller`] is the owner, who runs this member, a guest, who chats in a browser, or a newcomer who has the shared
//! guest URL and no name yet.
//!
//! One check at the start would not do, because an event stream or an upload can stay open for long. If Ana removes the
//! guest Ben, his open stream must carry nothing more. So each request has a [`Pass`], which is checked again whenever
//! its work makes a step, and whenever the list of guests changes.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::task::Poll;

use chat::BrowserKind;
use folkmoot::{Bearer, Guest, Guests, Node, Token};
use futures::future::{Either, LocalBoxFuture, select};

use super::journal::Reader;
use super::local_guests::LocalGuests;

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

    pub(super) fn is_revoked(&self, guests: &Guests) -> bool {
        match self {
            Self::Owner => false,
            Self::Newcomer(link) => guests.admit(*link).is_none(),
            Self::Guest(guest) => guests.get(guest.person).is_none(),
        }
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

/// The authority for one request, which a revocation ends at any moment.
#[derive(Clone)]
pub(super) struct Pass {
    pub(super) caller: Caller,
    /// What the caller has shown, unless another member has forwarded the request.
    pub(super) token: Option<Token>,
    /// What the request says about its browser.
    pub(super) browser: BrowserKind,
    node: Node,
    approval: Approval,
    /// True if the request is `leave` or `sign_out`, whose reply follows the revocation that it asks for.
    pub(super) is_leaving: Cell<bool>,
}

impl Pass {
    pub(super) fn new(caller: Caller, token: Option<Token>, node: &Node) -> Self {
        let browser = BrowserKind::default();
        Self { caller, token, browser, node: node.clone(), approval: Approval::default(), is_leaving: Cell::new(false) }
    }

    pub(super) fn is_valid(&self) -> bool {
        self.is_leaving.get() || self.approval.check(&self.caller, self.token, &self.node.lobby().guests())
    }

    /// Does the work of a request, and checks the pass before each step and after the last. A revocation drops the work
    /// wherever it waits, and yields `None`. The box keeps the work out of the memory of every open connection.
    pub(super) async fn authorize<T>(&self, local_guests: &LocalGuests, mut work: LocalBoxFuture<'_, T>) -> Option<T> {
        let mut checked =
            poll_fn(|cx| if self.is_valid() { work.as_mut().poll(cx).map(Some) } else { Poll::Ready(None) });
        loop {
            let review = local_guests.next_review();
            if let Either::Left((done, _)) = select(&mut checked, pin!(review.recv())).await {
                let done = done?;
                return if self.is_valid() { Some(done) } else { None };
            }
        }
    }
}

/// The last list of guests that admitted one caller. A stream checks its pass several times for each write, and needs no
/// lookup while the list is the same. Every change makes another list, which cannot have the address of this one.
#[derive(Clone, Default)]
struct Approval(RefCell<Weak<Guests>>);

impl Approval {
    /// Returns true unless the caller is revoked, or has signed out the token that they have shown.
    fn check(&self, caller: &Caller, token: Option<Token>, guests: &Arc<Guests>) -> bool {
        let mut approved = self.0.borrow_mut();
        if std::ptr::eq(Weak::as_ptr(&approved), Arc::as_ptr(guests)) {
            return true;
        }
        let is_signed_out =
            matches!(caller, Caller::Guest(_)) && token.is_some_and(|token| guests.admit(token).is_none());
        if is_signed_out || caller.is_revoked(guests) {
            return false;
        }
        *approved = Arc::downgrade(guests);
        true
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    #[test]
    fn an_approval_ends_with_the_list_that_gave_it() {
        let now = Instant::now();
        let link = Token([2; 16]);
        let mut chat = chat::Chat::new(folkmoot::PeerId::random(), Vec::new(), now);
        chat.set_secrets(vec![[0; 5]], now);
        chat.issue_link(link, false, now);
        let mut guests = Arc::new(Guests::clone(chat.guests()));
        let approval = Approval::default();
        let check_twice =
            |guests: &Arc<Guests>| [(); 2].map(|()| approval.check(&Caller::Newcomer(link), None, guests));
        assert_eq!(check_twice(&guests), [true; 2]);
        *Arc::make_mut(&mut guests) = Guests::default();
        assert_eq!(check_twice(&guests), [false; 2]);
    }

    #[test]
    fn the_owners_link_works_on_this_machine_only() {
        let ([owner, link, other], now) = ([1, 2, 3].map(|byte| Token([byte; 16])), Instant::now());
        let mut chat = chat::Chat::new(folkmoot::PeerId::random(), Vec::new(), now);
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
