//! Keeps track of one-time invitations. It does no I/O.
//!
//! Ana wants to invite Ben by e-mail, without leaving the group's secret in his mailbox for good. So the invitation
//! holds a *ticket*: a random secret that only Ana's member accepts. Ben, its *bearer*, proves it in a handshake and
//! gets the group's secret in return. If Eve finds the e-mail afterwards, the ticket is of no use to her.
//!
//! A ticket is *open* until it is *spent*: until somebody uses it, its time is up, or the group drops the secret for
//! which it was issued. Spent tickets are remembered, so that a late bearer learns why it is refused.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use overlay::{PeerId, Refusal};
use secure::{Secret, SecretId, Secrets};

/// The most open tickets. Each known ticket adds a hash to the cost of checking a stranger's connection. There is no
/// further one until somebody uses one, or until one expires.
const MAX_OPEN: usize = 64;

/// The most spent tickets that a member remembers, to tell their bearers why they come too late.
const MAX_SPENT: usize = 64;

/// A ticket, as a member keeps it for its next run.
#[derive(Clone, Debug)]
pub struct Ticket {
    /// The secret that only the bearer of the invitation has.
    pub secret: Secret,
    /// The state of the ticket.
    pub state: TicketState,
}

/// The state of a ticket.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TicketState {
    /// The ticket lets one stranger in.
    Open {
        /// The time that is left.
        left: Duration,
        /// The secret of the group that the stranger gets. The ticket ends with it.
        gives: SecretId,
    },
    /// Somebody used the ticket.
    Used,
    /// Nobody used the ticket in time.
    Expired,
}

/// The tickets of one member.
#[derive(Debug, Default)]
pub(crate) struct Tickets {
    open: Vec<Open>,
    spent: VecDeque<Spent>,
}

#[derive(Debug)]
struct Open {
    secret: Secret,
    until: Instant,
    gives: SecretId,
}

#[derive(Debug)]
struct Spent {
    ticket: Ticket,
    /// What the ticket was used for, if that happened in this run.
    gave: Option<Handout>,
}

/// The use of a ticket.
#[derive(Debug)]
struct Handout {
    bearer: PeerId,
    /// The secret of the group that the bearer got.
    secret: SecretId,
}

impl Tickets {
    /// Adds a ticket. Returns false if too many are open.
    pub(crate) fn add(&mut self, ticket: Ticket, now: Instant) -> bool {
        self.expire(now);
        let Ticket { secret, state } = ticket;
        match state {
            TicketState::Open { .. } if self.open.len() >= MAX_OPEN => return false,
            TicketState::Open { left, gives } => self.open.push(Open { secret, until: now + left, gives }),
            TicketState::Used | TicketState::Expired => self.spend(secret, state, None),
        }
        true
    }

    /// Returns the secrets of all known tickets. Spent ones are among them, because their bearers must get through the
    /// handshake to be told why they are refused.
    pub(crate) fn secrets(&self) -> impl Iterator<Item = &Secret> {
        self.open.iter().map(|open| &open.secret).chain(self.spent.iter().map(|spent| &spent.ticket.secret))
    }

    /// Uses a ticket up, and returns the id of the group's secret to hand out. The same bearer may ask again, because
    /// the first answer may have been lost.
    ///
    /// # Errors
    ///
    /// The ticket has expired, or somebody else has used it. An unknown ticket counts as used.
    pub(crate) fn redeem(&mut self, id: SecretId, bearer: PeerId, now: Instant) -> Result<SecretId, Refusal> {
        self.expire(now);
        if let Some(at) = self.open.iter().position(|open| open.secret.id() == id) {
            let Open { secret, gives, .. } = self.open.remove(at);
            self.spend(secret, TicketState::Used, Some(Handout { bearer, secret: gives }));
            return Ok(gives);
        }
        match self.spent.iter().find(|spent| spent.ticket.secret.id() == id) {
            Some(Spent { gave: Some(handout), .. }) if handout.bearer == bearer => Ok(handout.secret),
            Some(Spent { ticket, .. }) if ticket.state == TicketState::Expired => Err(Refusal::InvitationExpired),
            _ => Err(Refusal::InvitationUsed),
        }
    }

    /// Ends the open tickets for secrets that the group no longer accepts, so that a change of the secret also shuts
    /// out those who were invited before it.
    pub(crate) fn revoke(&mut self, accepted: &Secrets) {
        self.end(|open| accepted.iter().all(|secret| secret.id() != open.gives));
    }

    /// Returns all known tickets.
    pub(crate) fn all(&mut self, now: Instant) -> Vec<Ticket> {
        self.expire(now);
        let open = self.open.iter().map(|Open { secret, until, gives }| Ticket {
            secret: secret.clone(),
            state: TicketState::Open { left: until.saturating_duration_since(now), gives: *gives },
        });
        self.spent.iter().map(|spent| spent.ticket.clone()).chain(open).collect()
    }

    fn expire(&mut self, now: Instant) {
        self.end(|open| open.until <= now);
    }

    /// Marks the open tickets for which `is_over` holds as expired.
    fn end(&mut self, is_over: impl Fn(&Open) -> bool) {
        let ended: Vec<_> = self.open.extract_if(.., |open| is_over(open)).collect();
        for Open { secret, .. } in ended {
            self.spend(secret, TicketState::Expired, None);
        }
    }

    /// Remembers a spent ticket, and forgets the oldest if there are too many.
    fn spend(&mut self, secret: Secret, state: TicketState, gave: Option<Handout>) {
        self.spent.push_back(Spent { ticket: Ticket { secret, state }, gave });
        if self.spent.len() > MAX_SPENT {
            self.spent.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: Duration = Duration::from_secs(24 * 60 * 60);

    fn ticket(gives: &Secret) -> Ticket {
        Ticket { secret: Secret::random(), state: TicketState::Open { left: DAY, gives: gives.id() } }
    }

    #[test]
    fn a_ticket_is_good_for_one_stranger_and_in_time() {
        let (now, secret) = (Instant::now(), Secret::random());
        let (one, late, [bob, eve]) = (ticket(&secret), ticket(&secret), [(); 2].map(|()| PeerId::random()));
        let mut tickets = Tickets::default();
        assert!(tickets.add(one.clone(), now) && tickets.add(late.clone(), now));
        for _ in 0..2 {
            assert_eq!(tickets.redeem(one.secret.id(), bob, now), Ok(secret.id()), "the first answer may be lost");
            assert_eq!(tickets.redeem(one.secret.id(), eve, now), Err(Refusal::InvitationUsed));
        }
        assert_eq!(tickets.redeem(late.secret.id(), bob, now + DAY), Err(Refusal::InvitationExpired));
        assert_eq!(tickets.secrets().count(), 2, "both are known");

        // The next run goes on with what is left.
        let mut next = Tickets::default();
        tickets.all(now + DAY).into_iter().for_each(|ticket| _ = next.add(ticket, now));
        assert_eq!(next.redeem(one.secret.id(), eve, now), Err(Refusal::InvitationUsed));
        assert_eq!(next.redeem(late.secret.id(), bob, now), Err(Refusal::InvitationExpired));
    }

    #[test]
    fn no_more_than_64_are_open_and_64_remembered() {
        let (now, secret, bob) = (Instant::now(), Secret::random(), PeerId::random());
        let mut tickets = Tickets::default();
        let all: Vec<_> = (0..MAX_OPEN).map(|_| ticket(&secret)).collect();
        assert!(all.iter().all(|ticket| tickets.add(ticket.clone(), now)) && !tickets.add(ticket(&secret), now));
        assert_eq!(tickets.redeem(all[0].secret.id(), bob, now), Ok(secret.id()));
        assert!(tickets.add(ticket(&secret), now) && !tickets.add(ticket(&secret), now));
        assert!(tickets.add(ticket(&secret), now + DAY));
        assert_eq!(tickets.secrets().count(), 1 + MAX_SPENT);
    }
}
