//! The identity of a peer, its run and its address.
//!
//! These three are kept apart because they change separately. When Ana restarts her member on its data directory, it
//! keeps its [`PeerId`] and gets a higher [`Incarnation`], by which the others tell news of this process from late news
//! of the last. When her laptop moves to another network, only its [`Address`] changes.

use std::cmp::Ordering;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;
use std::time::{SystemTime, UNIX_EPOCH};

use rand::RngExt;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::codec::read_uuid;
use crate::error::AddressError;

/// The number of random bits in an incarnation.
const RANDOM_BITS: u32 = 16;

/// The identity of a peer: a UUID of version 8, which follows from the peer's key. A peer that keeps nothing on disk
/// has a new one for each run. Users of gateways have no key, and their ids follow from those of their members.
///
/// The order of ids breaks ties: of two simultaneous dials, the lower id's stays.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PeerId(#[serde(serialize_with = "uuid::serde::compact::serialize", deserialize_with = "read_uuid")] Uuid);

/// The order is that of the bytes, which are quicker to compare as one number.
impl Ord for PeerId {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.as_u128().cmp(&other.0.as_u128())
    }
}

impl PartialOrd for PeerId {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl From<PeerId> for u128 {
    fn from(id: PeerId) -> Self {
        id.0.as_u128()
    }
}

impl PeerId {
    /// Creates an identity from a UUID.
    pub const fn new(uuid: Uuid) -> Self {
        Self(uuid)
    }

    /// Creates a new id, which nobody else has and nobody can prove.
    pub fn random() -> Self {
        Self(Uuid::now_v7())
    }

    /// Returns the UUID behind the identity.
    pub const fn uuid(self) -> Uuid {
        self.0
    }
}

impl FromStr for PeerId {
    type Err = uuid::Error;

    fn from_str(text: &str) -> Result<Self, uuid::Error> {
        text.parse().map(Self)
    }
}

impl fmt::Display for PeerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Debug for PeerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// One run of a peer. Of two processes that claim the same id, peers believe the one of the higher run.
///
/// The number is the milliseconds from 1970 to the start, with 16 random low bits, so copies of one identity differ.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Incarnation(pub u64);

impl Incarnation {
    /// Returns the only run of a peer whose identity is stored nowhere. After its process ends, it does not come back.
    pub fn only(id: PeerId) -> Self {
        let (start, _) = id.0.as_u64_pair();
        Self(start)
    }

    /// Returns a run that begins `now`. It is later than the run `last` before it, even if the clock was set back.
    pub fn next(last: Self, now: SystemTime) -> Self {
        let since_1970 = now.duration_since(UNIX_EPOCH).unwrap_or_default();
        let now =
            u64::try_from(since_1970.as_millis()).unwrap_or(u64::MAX).min(u64::MAX >> (RANDOM_BITS + 1)) << RANDOM_BITS;
        let drawn = rand::rng().random_range(1..1 << RANDOM_BITS);
        Self(now.max(last.0).saturating_add(drawn))
    }
}

/// The address at which others dial a peer: `HOST:PORT`, with a name or a numeric address as host. An IPv6 address
/// stands in brackets, with its zone if it needs one: `[fe80::1%eth0]:8000`.
///
/// An address has at most [`Address::MAX_BYTES`]. The host is not empty, and the port is not 0.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Address(String);

impl Address {
    /// The longest valid address, in bytes: a DNS name has at most 253.
    pub const MAX_BYTES: usize = 262;

    /// Returns the address as it was given.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the host, without the brackets of an IPv6 address, and the port.
    pub fn host_and_port(&self) -> (&str, u16) {
        let (host, port) = self.0.rsplit_once(':').unwrap_or((&self.0, ""));
        let bare = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
        (bare.unwrap_or(host), port.parse().unwrap_or(0))
    }

    /// Returns the numeric address, if it is one.
    fn ip(&self) -> Option<IpAddr> {
        let (host, _) = self.host_and_port();
        host.split('%').next()?.parse().ok()
    }

    /// Returns true if the address leads to one machine only. A name may lead to several.
    pub fn is_of_one_machine(&self) -> bool {
        self.ip().is_some() || self.is_local()
    }

    /// Returns true if the address leads each machine to itself.
    pub fn is_local(&self) -> bool {
        self.ip().map_or(self.host_and_port().0 == "localhost", |ip| ip.is_loopback())
    }
}

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        if text.len() > Self::MAX_BYTES {
            return Err(AddressError::TooLong(text.len()));
        }
        let (host, port) = text.rsplit_once(':').ok_or_else(|| AddressError::NoPort(text.to_owned()))?;
        let bare_ipv6 = host.contains(':') && !(host.starts_with('[') && host.ends_with(']'));
        let unprintable = host.chars().any(|c| c.is_whitespace() || c.is_control());
        if host.is_empty() || bare_ipv6 || unprintable {
            return Err(AddressError::BadHost(text.to_owned()));
        }
        match port.parse::<u16>() {
            Ok(port) if port != 0 => Ok(Self(text.to_owned())),
            _ => Err(AddressError::BadPort(text.to_owned())),
        }
    }
}

impl TryFrom<String> for Address {
    type Error = AddressError;

    fn try_from(text: String) -> Result<Self, AddressError> {
        text.parse()
    }
}

impl From<Address> for String {
    fn from(address: Address) -> String {
        address.0
    }
}

impl From<SocketAddr> for Address {
    fn from(address: SocketAddr) -> Self {
        Self(address.to_string())
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The longest name of a peer, in bytes. The layers above decide which names are valid.
pub const MAX_PEER_NAME_BYTES: usize = 256;

/// A peer's description of itself, which its hello contains.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PeerInfo {
    /// The identity of the peer.
    pub id: PeerId,
    /// The current run of the peer.
    pub incarnation: Incarnation,
    /// The name that the peer asks for. The layers above decide if it gets that name.
    pub name: String,
    /// The address at which others dial the peer.
    pub address: Address,
    /// The priority of the peer: the highest one leads.
    pub priority: u16,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_a_host_and_a_port() {
        for good in ["localhost:8000", "127.0.0.1:1", "[::1]:65535", "[fe80::1%eth0]:1", "a.b.c:9"] {
            assert_eq!(good.parse::<Address>().unwrap().as_str(), good);
        }
    }

    #[test]
    fn what_is_no_address_says_what_is_wrong_with_it() {
        for (bad, says) in [
            ("localhost", "has no port"),
            (":8000", "host"),
            ("::1:8000", "brackets"),
            ("a b:1", "host"),
            ("localhost:0", "port"),
            ("localhost:65536", "port"),
            ("localhost:x", "port"),
        ] {
            let error = bad.parse::<Address>().unwrap_err().to_string();
            assert!(error.contains(says) && error.contains(bad), "{bad}: {error}");
        }
        assert!(format!("{}:1", "x".repeat(300)).parse::<Address>().is_err());
    }

    #[test]
    fn addresses_of_this_machine_are_told_from_names_that_several_may_share() {
        let address = |text: &str| text.parse::<Address>().unwrap();
        assert_eq!(address("[fe80::1%eth0]:80").host_and_port(), ("fe80::1%eth0", 80));
        for (text, of_one, local) in [
            ("localhost:1", true, true),
            ("127.7.0.1:1", true, true),
            ("[::1]:1", true, true),
            ("10.0.0.1:1", true, false),
            ("[fe80::1%eth0]:1", true, false),
            ("all.test:1", false, false),
        ] {
            assert_eq!((address(text).is_of_one_machine(), address(text).is_local()), (of_one, local), "{text}");
        }
    }

    #[test]
    fn a_run_is_later_than_the_one_before_whatever_the_clock_says_and_copies_differ() {
        let future = Incarnation(u64::MAX / 2);
        assert!(Incarnation::next(future, UNIX_EPOCH) > future);
        let runs: std::collections::BTreeSet<_> = (0..8).map(|_| Incarnation::next(future, UNIX_EPOCH)).collect();
        assert!(runs.len() > 1);
        let later = UNIX_EPOCH + std::time::Duration::from_secs(1 << 30);
        // A run is also later if the peer's directory was put back to an older state.
        assert!(Incarnation::next(Incarnation(3), later) > Incarnation::only(PeerId::new(Uuid::from_u128(9 << 64))));
    }
}
