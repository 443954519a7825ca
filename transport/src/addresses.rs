//! Works out the addresses at which others can dial this peer.
//!
//! If Ana gives her member an address to advertise, or one to listen on, that is the answer. But `0.0.0.0` or `::`
//! means all interfaces, and nobody can dial that. Then the addresses are *learnt* from the machine's interfaces, anew
//! at each call, because her laptop may move to another network. Those that its links already use come first, since
//! they are known to work.

use std::cmp::Reverse;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};

use overlay::Address;

/// The most addresses that a peer announces. Others keep no more alternatives than this for one member.
const MAX_OWN_ADDRESSES: usize = 4;

/// An address that is reserved for documentation. No local network should have it, so the route to it is the default
/// route.
const ELSEWHERE: (Ipv4Addr, u16) = (Ipv4Addr::new(192, 0, 2, 1), 9);

/// The addresses with which this peer was started.
#[derive(Debug)]
pub(crate) struct Addresses {
    pub(crate) listening: SocketAddr,
    pub(crate) advertised: Option<Address>,
}

impl Addresses {
    /// Returns true if the addresses follow the machine's interfaces.
    pub(crate) fn are_learnt(&self) -> bool {
        self.advertised.is_none() && self.listening.ip().is_unspecified()
    }

    /// Returns at least one address, the best first. `in_use` has the local address of each link.
    pub(crate) fn current(&self, in_use: &[IpAddr]) -> Vec<Address> {
        if !self.are_learnt() {
            return vec![self.advertised.clone().unwrap_or_else(|| self.listening.into())];
        }
        let ranked = rank(interface_addresses(), self.listening.is_ipv6(), in_use);
        ranked.into_iter().map(|ip| SocketAddr::new(ip, self.listening.port()).into()).collect()
    }

    /// Returns true if the machine no longer has the address on which this peer listens.
    pub(crate) fn is_lost(&self) -> bool {
        let mut any_port = self.listening;
        any_port.set_port(0);
        if any_port.ip().is_loopback() {
            return false;
        }
        // The system refuses to bind an address that the machine does not have.
        UdpSocket::bind(any_port).is_err_and(|error| error.kind() == ErrorKind::AddrNotAvailable)
    }
}

/// Returns this machine's addresses that other machines could dial. That of the default route comes first, then IPv4.
pub fn interface_addresses() -> Vec<IpAddr> {
    let routed = default_route_address();
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    dialable(routed, interfaces.iter().map(if_addrs::Interface::ip))
}

/// Returns the address from which this machine sends by its default route, if it has one.
fn default_route_address() -> Option<IpAddr> {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
    // Connecting a UDP socket sends nothing. It only makes the system choose a route.
    socket.connect(ELSEWHERE).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

/// Drops the addresses that mean something only on this machine or its own network segment, and sorts the rest. The
/// sort is stable, so `routed` stays first.
fn dialable(routed: Option<IpAddr>, interfaces: impl IntoIterator<Item = IpAddr>) -> Vec<IpAddr> {
    let mut all: Vec<_> = routed.into_iter().chain(interfaces.into_iter().filter(|ip| Some(*ip) != routed)).collect();
    all.retain(|ip| match ip {
        _ if ip.is_loopback() || ip.is_unspecified() => false,
        IpAddr::V4(ip) => !ip.is_link_local(),
        IpAddr::V6(ip) => !ip.is_unicast_link_local(),
    });
    all.sort_by_key(IpAddr::is_ipv6);
    all
}

/// Chooses the addresses to announce, those that most links use first. The default route alone would be a poor guide,
/// because for a group on a VPN it leads elsewhere. A machine without any address gets that of loopback.
fn rank(mut own: Vec<IpAddr>, takes_ipv6: bool, in_use: &[IpAddr]) -> Vec<IpAddr> {
    own.retain(|ip| takes_ipv6 || ip.is_ipv4());
    own.sort_by_key(|ip| Reverse(in_use.iter().filter(|used| used.to_canonical() == *ip).count()));
    own.truncate(MAX_OWN_ADDRESSES);
    if own.is_empty() { vec![Ipv4Addr::LOCALHOST.into()] } else { own }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ips(list: &str) -> Vec<IpAddr> {
        list.split_whitespace().map(|ip| ip.parse().unwrap()).collect()
    }

    #[test]
    fn only_addresses_that_others_could_dial_count_with_or_without_a_default_route() {
        let machine = ips("127.0.0.1 ::1 fe80::1 fd00::1 169.254.3.4 10.0.0.1 10.0.0.2");
        assert_eq!(dialable(None, machine.clone()), ips("10.0.0.1 10.0.0.2 fd00::1"));
        assert_eq!(dialable(machine.last().copied(), machine), ips("10.0.0.2 10.0.0.1 fd00::1"));
    }

    #[test]
    fn the_address_that_links_use_comes_first_while_the_machine_has_it() {
        let own = ips("10.0.0.1 10.8.0.1 fd00::1");
        assert_eq!(rank(own.clone(), true, &ips("::ffff:10.8.0.1")), ips("10.8.0.1 10.0.0.1 fd00::1"));
        assert_eq!(rank(own, false, &ips("10.9.9.9")), ips("10.0.0.1 10.8.0.1"));
        assert_eq!(rank(Vec::new(), false, &[]), ips("127.0.0.1"));
    }
}
