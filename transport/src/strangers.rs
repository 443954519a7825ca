//! Strangers: connections that are no links yet, and the choice of one to close if there are too many (pure).
//!
//! A flood of connections takes places only from its own source.

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;

/// The most connections without a hello. One more closes another, so strangers cannot keep members out.
pub(crate) const MAX_SILENT: usize = 64;

/// The most connections between their hello and a link or a refusal: a large group that joins at once. One more closes
/// another.
pub(crate) const MAX_GREETED: usize = 1024;

/// The source of connections: an IPv4 address, or the first 64 bits of an IPv6 address, of which one machine has many.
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

/// Returns the connection that makes room for another: the oldest one of the sources that have the most. `waiting` has
/// the oldest first. So a crowd from many sources soon pushes out itself, whatever the addresses are.
pub fn oldest_of_crowd<K, S: Ord>(waiting: impl Iterator<Item = (K, S)> + Clone) -> Option<K> {
    let mut counts = BTreeMap::<S, usize>::new();
    waiting.clone().for_each(|(_, source)| *counts.entry(source).or_default() += 1);
    let most = counts.values().max().copied();
    waiting.into_iter().find(|(_, source)| counts.get(source).copied() == most).map(|(key, _)| key)
}

/// Connections with their tokens, the oldest first.
#[derive(Debug)]
pub struct Strangers<C> {
    limit: usize,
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
