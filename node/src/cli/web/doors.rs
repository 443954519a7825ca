//! The connections of the page, a bounded number of them (pure).
//!
//! A stranger who opens many keeps nobody out: a connection without a token makes room for the next.

use std::collections::BTreeSet;
use std::net::IpAddr;

use transport::Strangers;

/// The most connections at once. A browser has two or three, and one of them carries its events.
const MAX_CONNECTIONS: usize = 1_000;

/// The open connections. The oldest has the lowest number.
#[derive(Debug)]
pub(super) struct Doors<C> {
    open: BTreeSet<u64>,
    /// Those that have shown no token.
    strangers: Strangers<(u64, C)>,
    next: u64,
    limit: usize,
}

impl<C> Doors<C> {
    pub(super) fn new(descriptors: usize) -> Self {
        Self {
            open: BTreeSet::new(),
            strangers: Strangers::new(MAX_CONNECTIONS),
            next: 0,
            limit: descriptors.min(MAX_CONNECTIONS),
        }
    }

    /// Adds a connection. Returns its number, and a connection that must end for it.
    ///
    /// # Errors
    ///
    /// All others have shown a token. The new connection comes back.
    pub(super) fn open(&mut self, from: IpAddr, connection: C) -> Result<(u64, Option<C>), C> {
        let ended = if self.open.len() < self.limit {
            None
        } else {
            let Some((oldest, ended)) = self.strangers.evict() else { return Err(connection) };
            self.close(oldest);
            Some(ended)
        };
        let number = self.next;
        self.next += 1;
        self.open.insert(number);
        self.strangers.arrive(number, from.into(), (number, connection));
        Ok((number, ended))
    }

    /// Notes that a request of the connection had a token.
    pub(super) fn recognize(&mut self, number: u64) {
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
        let mut doors = Doors::new(usize::MAX);
        let (friend, _) = doors.open(crowd, "friend").unwrap();
        doors.recognize(friend);
        doors.open(other, "newcomer").unwrap();
        let ended: Vec<_> = (0..2 * MAX_CONNECTIONS).map(|_| doors.open(crowd, "stranger").unwrap().1).collect();
        assert!(ended.iter().flatten().all(|ended| *ended == "stranger"));
        assert_eq!((doors.open.len(), ended.iter().flatten().count()), (MAX_CONNECTIONS, MAX_CONNECTIONS + 2));
        assert_eq!(doors.open(other, "latecomer").unwrap().1, Some("stranger"));
    }

    #[test]
    fn the_last_place_is_taken_when_all_have_a_token() {
        let from: IpAddr = [10, 0, 0, 1].into();
        let mut doors = Doors::new(usize::MAX);
        for number in 0..MAX_CONNECTIONS as u64 {
            assert_eq!(doors.open(from, ()).unwrap(), (number, None));
            doors.recognize(number);
        }
        assert!(doors.open(from, ()).is_err());
        doors.close(7);
        assert!(doors.open(from, ()).is_ok());
    }
}
