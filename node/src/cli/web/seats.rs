//! The users of the page: people who take part through this member, each in a browser of their own.
//!
//! A browser loses its connection whenever its phone sleeps. So a user stays in the chat for a while without one.

use std::cell::{Cell, RefCell};
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::{Duration, Instant};

use thiserror::Error;
use transport::runtime;

use super::token::Token;
use crate::clients::budget::Budget;
use crate::{Name, Node, PrivateLines, User, UserRefusal};

/// The most users of one page.
const MAX_USERS: usize = 1_000;

/// The time for which a user without a connection stays in the chat.
const ABSENCE: Duration = Duration::from_secs(60);

/// The least cost of a request, in bytes.
const REQUEST_COST: usize = 1024;

/// The reasons why somebody does not become a user.
#[derive(Debug, Error)]
pub(super) enum JoinError {
    #[error("this member has {MAX_USERS} users already: open the page of another")]
    Full,
    #[error(transparent)]
    Refused(#[from] UserRefusal),
}

/// A user, and the token of their browser.
#[derive(Debug)]
pub(super) struct Seat {
    pub(super) token: Token,
    pub(super) user: User,
    /// The address from which the user joined.
    pub(super) from: SocketAddr,
    /// True if the user has left, though a stream may still be open.
    has_left: Cell<bool>,
    /// The number of open streams.
    streams: Cell<usize>,
    /// The time since which there is none.
    absent_since: Cell<Instant>,
    budget: RefCell<Budget>,
}

/// All users of the page.
#[derive(Debug, Default)]
pub(super) struct Seats(RefCell<Vec<Rc<Seat>>>);

/// An open stream of a user, who does not leave meanwhile.
#[derive(Debug)]
pub(super) struct Presence(Rc<Seat>);

impl Seats {
    /// Brings a user into the chat.
    ///
    /// # Errors
    ///
    /// The name is taken, there is no leader, or the page has too many users.
    pub(super) async fn join(
        &self,
        node: &Node,
        name: Name,
        from: SocketAddr,
    ) -> Result<(Rc<Seat>, PrivateLines), JoinError> {
        if self.0.borrow().len() >= MAX_USERS {
            return Err(JoinError::Full);
        }
        let (user, lines) = node.add_user(name).await?;
        let now = Instant::now();
        let seat = Rc::new(Seat {
            token: Token::random(),
            user,
            from,
            has_left: Cell::new(false),
            streams: Cell::new(0),
            absent_since: Cell::new(now),
            budget: Budget::new(now).into(),
        });
        self.0.borrow_mut().push(seat.clone());
        Ok((seat, lines))
    }

    /// Returns the user with this token.
    pub(super) fn find(&self, token: Token) -> Option<Rc<Seat>> {
        // Each of them is compared, so that the time tells nothing.
        let compare = |found, seat: &Rc<Seat>| if seat.token.matches(token) { Some(seat.clone()) } else { found };
        self.0.borrow().iter().fold(None, compare)
    }

    /// Takes a user out of the chat.
    pub(super) async fn leave(&self, seat: &Rc<Seat>) {
        self.0.borrow_mut().retain(|other| !Rc::ptr_eq(other, seat));
        seat.has_left.set(true);
        seat.user.leave().await;
    }

    /// Takes the users out of the chat that have been away for too long. Returns them.
    pub(super) fn handle_timeout(&self, now: Instant) -> Vec<Rc<Seat>> {
        let is_gone = |seat: &mut Rc<Seat>| seat.streams.get() == 0 && seat.absent_since.get() + ABSENCE <= now;
        self.0.borrow_mut().extract_if(.., is_gone).collect()
    }
}

impl Seat {
    /// Waits until the user's earlier requests are paid for, and charges one of that length.
    pub(super) async fn pay(&self, bytes: usize) {
        let now = Instant::now();
        self.budget.borrow_mut().spend(bytes.max(REQUEST_COST), now);
        let ready_at = self.budget.borrow().next_read(now);
        if ready_at > now {
            runtime::sleep_until(ready_at).await;
        }
    }

    /// Notes an open stream.
    pub(super) fn attend(self: &Rc<Self>) -> Presence {
        self.streams.set(self.streams.get() + 1);
        Presence(self.clone())
    }
}

impl Presence {
    /// Returns true if the user has left, and the stream should end.
    pub(super) fn is_over(&self) -> bool {
        self.0.has_left.get()
    }
}

impl Drop for Presence {
    fn drop(&mut self) {
        let left = self.0.streams.get() - 1;
        self.0.streams.set(left);
        self.0.absent_since.set(Instant::now());
    }
}
