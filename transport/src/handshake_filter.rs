//! Decides whether a new connection may begin a handshake, at little cost to this peer. It does no I/O.
//!
//! Anybody can connect, and answering a handshake takes costly public-key operations. So the dialler's first flight
//! must prove that it knows a secret, which takes only a hash to check. Two kinds of secret count: those of the group,
//! of which there are several while it changes its secret, and the tickets of one-time invitations. Ben's ticket gets
//! him no link, only the group's secret, with which he dials again (see `tickets`).
//!
//! Eve has no secret, but could record a member's first flight and send it again and again. So the filter remembers
//! recent flights and rejects repeats, and limits the rate of answers.

use std::time::Instant;

use overlay::{PeerId, Refusal};
use secure::{
    FIRST_FLIGHT_BYTES, FirstFlight, HandshakeBudget, Preamble, Roll, Secret, SecretId, Secrets, SeenFlights,
};

use crate::keys::Keys;
use crate::tickets::{Ticket, Tickets};

/// The secrets that let a dialler in, and the defences against replayed handshakes.
#[derive(Debug)]
pub(crate) struct HandshakeFilter {
    keys: Keys,
    tickets: Tickets,
    seen: SeenFlights,
    budget: HandshakeBudget,
}

/// The reasons to turn a first flight away.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Stranger {
    /// The dialler has another secret or another group.
    NotLetIn,
    /// The flight came before: somebody recorded it.
    Repeated,
}

impl HandshakeFilter {
    pub(crate) fn new(keys: Keys, now: Instant) -> Self {
        Self { keys, tickets: Tickets::default(), seen: SeenFlights::default(), budget: HandshakeBudget::new(now) }
    }

    /// Returns the secrets that this peer accepts.
    pub(crate) fn secrets(&self) -> &Secrets {
        self.keys.own()
    }

    pub(crate) fn keys(&self) -> &Keys {
        &self.keys
    }

    /// Merges a roll into this peer's. Returns true if that has changed anything. Tickets end with the pass that they give.
    pub(crate) fn merge_roll(&mut self, roll: &Roll) -> bool {
        let Some(keys) = self.keys.with_roll(roll) else { return false };
        self.tickets.revoke(keys.open());
        self.keys = keys;
        true
    }

    /// Replaces the secrets. Connections that are open stay open. Tickets for a secret that is gone end.
    pub(crate) fn replace(&mut self, secrets: Secrets) {
        self.keys = self.keys.with_given(secrets);
        self.tickets.revoke(self.keys.open());
    }

    /// Adds the ticket of a one-time invitation. Returns false if too many are open.
    pub(crate) fn add_ticket(&mut self, ticket: Ticket, now: Instant) -> bool {
        let is_added = self.tickets.add(ticket, now);
        // The ticket may come from an earlier run, and the group may have changed its secret since.
        self.tickets.revoke(self.keys.open());
        is_added
    }

    /// Returns all known tickets.
    pub(crate) fn tickets(&mut self, now: Instant) -> Vec<Ticket> {
        self.tickets.all(now)
    }

    /// Returns true if the secret is one of the group. A peer that proved another one has a ticket, and gets no link.
    pub(crate) fn is_of_group(&self, id: SecretId) -> bool {
        self.keys.all().any(|secret| secret.id() == id)
    }

    /// Uses a ticket up, and returns the secret to hand out for it. That is the secret for which the ticket was issued,
    /// and never a later one, or an old invitation would defeat a change of the secret.
    ///
    /// # Errors
    ///
    /// The ticket has been used or has expired, or the group has dropped its secret.
    pub(crate) fn redeem(&mut self, ticket: SecretId, bearer: PeerId, now: Instant) -> Result<Secret, Refusal> {
        let gives = self.tickets.redeem(ticket, bearer, now)?;
        self.keys.open().iter().find(|secret| secret.id() == gives).cloned().ok_or(Refusal::InvitationExpired)
    }

    /// Checks the first flight of a dialler. This costs a hash for each secret and each ticket.
    ///
    /// # Errors
    ///
    /// The dialler has not proved that it may come in.
    pub(crate) fn check(
        &mut self,
        preamble: Preamble,
        flight: &[u8; FIRST_FLIGHT_BYTES],
        group: &str,
    ) -> Result<FirstFlight, Stranger> {
        let first = FirstFlight::check(preamble, flight, group, self.keys.all().chain(self.tickets.secrets()));
        let first = first.ok_or(Stranger::NotLetIn)?;
        // Only flights that prove a secret are remembered, so that random bytes cannot push those out of the memory.
        let is_new = self.seen.handle_gate(first.gate());
        if is_new { Ok(first) } else { Err(Stranger::Repeated) }
    }

    /// Returns `None` if a first flight may be answered at once, and counts that answer against the rate limit.
    /// Otherwise returns the time at which to ask again.
    pub(crate) fn poll_answer(&mut self, now: Instant) -> Option<Instant> {
        self.budget.poll_answer(now).err()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::tickets::TicketState;

    #[test]
    fn a_ticket_gives_no_later_secret_and_ends_with_its_own() {
        let (now, [old, new], bob, eve) =
            (Instant::now(), [(); 2].map(|()| Secret::random()), PeerId::random(), PeerId::random());
        let open = TicketState::Open { left: Duration::from_secs(60), gives: old.id() };
        let tickets = [(); 3].map(|()| Ticket { secret: Secret::random(), state: open });
        let [first, second, third] = tickets.each_ref().map(|ticket| ticket.secret.id());
        let mut handshake_filter = HandshakeFilter::new(Keys::new(Secrets::new(old.clone()), None), now);
        assert!(tickets.iter().all(|ticket| handshake_filter.add_ticket(ticket.clone(), now)));
        assert_eq!(handshake_filter.redeem(first, bob, now).map(|secret| secret.id()), Ok(old.id()));

        // The group adds a secret, promotes it, and drops the old one.
        let mut secrets = Secrets::new(old.clone());
        secrets.add(new.clone()).unwrap();
        secrets.promote();
        handshake_filter.replace(secrets.clone());
        assert_eq!(
            handshake_filter.redeem(second, eve, now).map(|secret| secret.id()),
            Ok(old.id()),
            "Eve learns nothing new"
        );
        secrets.drop(old.id()).unwrap();
        handshake_filter.replace(secrets.clone());
        for (ticket, bearer) in [(first, bob), (second, eve), (third, eve)] {
            assert_eq!(handshake_filter.redeem(ticket, bearer, now).unwrap_err(), Refusal::InvitationExpired);
        }

        // A run that begins with other secrets restores a ticket of before.
        let mut next = HandshakeFilter::new(Keys::new(secrets, None), now);
        assert!(next.add_ticket(tickets[2].clone(), now));
        assert_eq!(next.redeem(third, eve, now).unwrap_err(), Refusal::InvitationExpired);
    }
}
