//! Bounds the connections that have not finished their handshake, without letting a flood lock members out. It does no
//! I/O.
//!
//! Each such *stranger* takes a descriptor, so there must be a limit. But if new connections were refused at the limit,
//! Eve could fill all places with silent ones, and Ben would never get in. So a new connection is always taken, and
//! another is closed for it: the oldest one from the address that has the most. Eve's flood then pushes out only her
//! own connections.
//!
//! The caller gives each connection a number, its *token*, by which it removes the connection when the handshake is
//! over.

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;

/// The most connections that have not yet proved a secret and got their answer. A member does that with its first
/// bytes, so it needs such a place only briefly.
pub(crate) const MAX_SILENT: usize = 64;

/// The most connections that have proved a secret, but are no links yet: enough for a large group that joins at once.
pub(crate) const MAX_GREETED: usize = 1024;

/// Where a connection comes from: an IPv4 address, or the first 64 bits of an IPv6 address. One machine can have all
/// IPv6 addresses with the same first 64 bits, and must not count as many sources.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Source(IpAddr);

impl From<IpAddr> for Source {
    fn from(ip: IpAddr) -> Self {
        Self(match ip.to_canonical() {
            IpAddr::V6(ip) => IpAddr::V6((ip.to_bits() >> 64 << 64).into()),
            ip @ IpAddr::V4(_) => ip,
        })
    }
}

/// Chooses the connection to close: the oldest one of the sources that have the most. `waiting` yields the key and the
/// source of each connection, the oldest first.
///
/// If all sources have equally many, the oldest connection goes. So a crowd from many addresses cannot keep a newcomer
/// out either.
pub fn oldest_of_crowd<K, S: Ord>(waiting: impl Iterator<Item = (K, S)> + Clone) -> Option<K> {
    let mut counts = BTreeMap::<S, usize>::new();
    for (_, source) in waiting.clone() {
        *counts.entry(source).or_default() += 1;
    }
    let most = counts.values().max();
    for (key, source) in waiting {
        if counts.get(&source) == most {
            return Some(key);
        }
    }
    None
}

/// A bounded set of connections that wait for the end of their handshakes.
#[derive(Debug)]
pub struct Strangers<C> {
    limit: usize,
    /// The token, the source and the connection of each stranger, the oldest first.
    waiting: VecDeque<(u64, Source, C)>,
}

impl<C> Strangers<C> {
    /// Creates an empty collection for at most `limit` connections.
    pub fn new(limit: usize) -> Self {
        Self { limit, waiting: VecDeque::new() }
    }

    /// Adds a connection. If it is one too many, returns the one to close: the oldest of the busiest sources.
    pub fn arrive(&mut self, token: u64, source: Source, connection: C) -> Option<C> {
        self.waiting.push_back((token, source, connection));
        if self.waiting.len() <= self.limit { None } else { self.evict() }
    }

    /// Removes the oldest connection of the busiest sources.
    pub fn evict(&mut self) -> Option<C> {
        let oldest = oldest_of_crowd(self.waiting.iter().map(|(token, source, _)| (*token, *source)))?;
        self.remove(oldest).map(|(_, connection)| connection)
    }

    /// Removes a connection, and returns it with its source.
    pub fn remove(&mut self, token: u64) -> Option<(Source, C)> {
        let at = self.waiting.iter().position(|(other, _, _)| *other == token)?;
        self.waiting.remove(at).map(|(_, source, connection)| (source, connection))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn source(text: &str) -> Source {
        text.parse::<IpAddr>().unwrap().into()
    }

    #[test]
    fn a_flood_from_one_place_pushes_out_nobody_from_another() {
        let mut strangers = Strangers::new(4);
        assert_eq!(strangers.arrive(0, source("10.0.0.1"), "member"), None);
        for token in 1..4 {
            assert_eq!(strangers.arrive(token, source("10.0.0.9"), "flood"), None);
        }
        for token in 4..100 {
            assert_eq!(strangers.arrive(token, source("10.0.0.9"), "flood"), Some("flood"));
        }
        assert_eq!(strangers.remove(0), Some((source("10.0.0.1"), "member")));
        assert_eq!((strangers.remove(0), strangers.remove(1)), (None, None));
    }

    #[test]
    fn silent_connections_from_everywhere_keep_nobody_out() {
        let mut strangers = Strangers::new(4);
        for token in 0..4 {
            assert_eq!(strangers.arrive(token, source(&format!("10.0.0.{}", token + 1)), "silent"), None);
        }
        for (token, member) in [(4, "10.0.0.99"), (5, "10.0.0.0")] {
            assert_eq!(strangers.arrive(token, source(member), "member"), Some("silent"));
        }
        assert_eq!(strangers.remove(4), Some((source("10.0.0.99"), "member")));
    }

    #[test]
    fn the_addresses_of_one_ipv6_network_are_one_source() {
        assert_eq!(source("2001:db8::1"), source("2001:db8::ffff:1"));
        assert_ne!(source("2001:db8::1"), source("2001:db8:0:1::1"));
        assert_eq!(source("::ffff:10.0.0.1"), source("10.0.0.1"));
    }
}
