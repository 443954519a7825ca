//! The connections of the page, a bounded number of them (pure).
//!
//! A stranger who opens many keeps nobody out: a connection without a valid token makes room for the next.

use std::collections::BTreeMap;
use std::net::IpAddr;

use folkmoot::Guests;
use transport::Strangers;

use super::callers::Caller;

/// The most connections at once. A browser has two or three, and one of them carries its events.
const MAX_CONNECTIONS: usize = 1_000;

/// The open connections. The oldest has the lowest number.
#[derive(Debug)]
pub(super) struct Doors<C> {
    /// Each with the last caller whose token it has shown.
    open: BTreeMap<u64, Option<(Caller, C)>>,
    /// Those that have shown no token.
    strangers: Strangers<(u64, C)>,
    next: u64,
    limit: usize,
}

impl<C> Doors<C> {
    pub(super) fn new(descriptors: usize) -> Self {
        Self {
            open: BTreeMap::new(),
            strangers: Strangers::new(MAX_CONNECTIONS),
            next: 0,
            limit: descriptors.min(MAX_CONNECTIONS),
        }
    }

    /// Adds a connection. Returns its number, and a connection that must end for it.
    ///
    /// # Errors
    ///
    /// All others have shown a token that is still valid. The new connection comes back.
    pub(super) fn open(&mut self, from: IpAddr, connection: C, guests: &Guests) -> Result<(u64, Option<C>), C> {
        let ended = if self.open.len() < self.limit {
            None
        } else {
            let revoked = self.open.iter_mut().find_map(|(number, known)| {
                known.take_if(|(caller, _)| caller.is_revoked(guests)).map(|(_, connection)| (*number, connection))
            });
            let Some((oldest, ended)) = revoked.or_else(|| self.strangers.evict()) else { return Err(connection) };
            self.close(oldest);
            Some(ended)
        };
        let number = self.next;
        self.next += 1;
        self.open.insert(number, None);
        self.strangers.arrive(number, from.into(), (number, connection));
        Ok((number, ended))
    }

    /// Notes that a request of the connection had a token.
    pub(super) fn recognize(&mut self, number: u64, caller: Caller, connection: C) {
        self.open.entry(number).and_modify(|known| *known = Some((caller, connection)));
        self.strangers.remove(number);
    }

    /// Removes a connection.
    pub(super) fn close(&mut self, number: u64) {
        self.open.remove(&number);
        self.strangers.remove(number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crowd_of_strangers_keeps_nobody_out_and_puts_nobody_out() {
        let [crowd, other]: [IpAddr; 2] = [[10, 0, 0, 1].into(), [10, 0, 0, 2].into()];
        let (mut doors, guests) = (Doors::new(usize::MAX), Guests::default());
        let (friend, _) = doors.open(crowd, "friend", &guests).unwrap();
        doors.recognize(friend, Caller::Owner, "friend");
        doors.open(other, "newcomer", &guests).unwrap();
        let ended: Vec<_> =
            (0..2 * MAX_CONNECTIONS).map(|_| doors.open(crowd, "stranger", &guests).unwrap().1).collect();
        assert!(ended.iter().flatten().all(|ended| *ended == "stranger"));
        assert_eq!((doors.open.len(), ended.iter().flatten().count()), (MAX_CONNECTIONS, MAX_CONNECTIONS + 2));
        assert_eq!(doors.open(other, "latecomer", &guests).unwrap().1, Some("stranger"));
    }

    #[test]
    fn the_last_place_is_taken_when_all_have_a_token() {
        let from: IpAddr = [10, 0, 0, 1].into();
        let (mut doors, guests) = (Doors::new(usize::MAX), Guests::default());
        for number in 0..MAX_CONNECTIONS as u64 {
            assert_eq!(doors.open(from, (), &guests).unwrap(), (number, None));
            doors.recognize(number, Caller::Owner, ());
        }
        assert!(doors.open(from, (), &guests).is_err());
        doors.close(7);
        assert!(doors.open(from, (), &guests).is_ok());
    }
}
