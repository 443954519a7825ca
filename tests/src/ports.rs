//! Ports for peers that must be found at an address fixed beforehand. All others take any (`--port 0`).

use std::net::{Ipv4Addr, SocketAddr};
use std::process;
use std::sync::atomic::{AtomicU16, Ordering};

use socket2::{Domain, Socket, Type};

/// Below the range from which the system takes ports for outgoing connections, so that none of those gets there first.
const FIRST: u16 = 10_000;
const COUNT: u16 = 22_000;

static NEXT: AtomicU16 = AtomicU16::new(0);

/// A port of loopback on which nobody listens, given to no other caller in this process.
///
/// # Panics
///
/// If every port of the range is taken.
pub fn free() -> u16 {
    free_row(1)
}

/// The first of `count` neighbouring ports on which nobody listens.
///
/// # Panics
///
/// If there is no such row.
pub fn free_row(count: u16) -> u16 {
    // Test programs that run at the same time begin at different places.
    let start = (process::id() as u16).wrapping_mul(211) % COUNT;
    let mut rows = (0..COUNT).map(|_| FIRST + (start + NEXT.fetch_add(count, Ordering::Relaxed) % COUNT) % COUNT);
    rows.find(|first| (*first..first + count).all(is_free)).expect("some row of ports is free")
}

/// Binds without listening. A process that another test is starting shares this socket until its `exec`, and a
/// listening one would keep the port taken for that long.
fn is_free(port: u16) -> bool {
    let probe = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket can be opened");
    probe.set_reuse_address(true).expect("a new socket takes options");
    probe.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, port)).into()).is_ok()
}
