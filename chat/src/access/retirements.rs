//! Keeps a removed person from coming back by the guest URL.
//!
//! Everybody in the chat can see the guest URL. So when Ana is removed, it is *retired*: it admits no newcomer any
//! more, while those who came by it stay. A member then issues a fresh one.
//!
//! Naming the retired URLs would not do. Suppose that in a partition Ben is removed on the other side, where Ana still
//! is. She sees the URL that replaces his, of which her remover has never heard. So each URL says which removals its
//! issuer knew of, by their checksum, and admits newcomers only at a member that knows of exactly those.

use std::collections::BTreeSet;

use crate::id::{Person, Token};

/// The removals that this member knows of, and the guest URLs that were issued after them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Retirements {
    /// Each removed person, with a number that tells their removals apart.
    removals: BTreeSet<(Person, u64)>,
    /// A sum over the removals, which does not depend on the order in which they arrived.
    checksum: u64,
    /// The start of the hash of each URL's token, with its issuer's checksum. The token itself would go into backups.
    issued: BTreeSet<(Person, u64)>,
}

impl Retirements {
    pub(crate) fn add_removal(&mut self, person: Person, number: u64) {
        if self.removals.insert((person, number)) {
            let [a, b, c, d, e, f] = person.0;
            let term = u64::from_be_bytes([a, b, c, d, e, f, 0, 1]).wrapping_add(number);
            self.checksum = self.checksum.wrapping_add(term);
        }
    }

    pub(crate) fn add_link(&mut self, hash: Person, checksum: u64) {
        self.issued.insert((hash, checksum));
    }

    /// Returns the checksum for a URL that is issued now, unless nobody has been removed.
    pub(crate) fn checksum(&self) -> Option<u64> {
        if self.removals.is_empty() { None } else { Some(self.checksum) }
    }

    /// Returns how often somebody is known to have been removed.
    pub(crate) fn count(&self, person: Person) -> u64 {
        self.removals.range((person, 0)..=(person, u64::MAX)).count() as u64
    }

    /// Returns true if a removed person may know the guest URL with this token.
    pub(crate) fn is_retired(&self, link: Token) -> bool {
        self.checksum().is_some_and(|checksum| !self.issued.contains(&(link.person(), checksum)))
    }
}
