//! Ports for peers that must be found at an address fixed beforehand. All others take any (`--port 0`).

use std::fs::File;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::FileExt as _;
use std::{env, io, process};

use socket2::{Domain, Socket, Type};

/// Below the range from which the system takes ports for outgoing connections, so that none of those gets there first.
const FIRST: u16 = 10_000;
const COUNT: u16 = 22_000;

/// A port of loopback on which nobody listens, given to no other test of this build.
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
    let mut rows = (0..COUNT).map(|_| FIRST + reserve(count).expect("the folder of the test program is writable"));
    rows.find(|first| (*first..first + count).all(is_free)).expect("some row of ports is free")
}

/// Returns the offset of the next `count` ports. The counter is a file, because some tests run in a process of their own.
fn reserve(count: u16) -> io::Result<u16> {
    let path = env::current_exe()?.with_file_name("next-port");
    let counter = File::options().read(true).write(true).create(true).truncate(false).open(path)?;
    counter.lock()?;
    // An empty file leaves this value, so that different checkouts begin at different places.
    let mut bytes = (process::id() as u16).wrapping_mul(211).to_be_bytes();
    counter.read_at(&mut bytes, 0)?;
    let offset = u16::from_be_bytes(bytes) % COUNT;
    counter.write_all_at(&(offset + count).to_be_bytes(), 0)?;
    // A process that another test is starting would keep the lock until its `exec`.
    counter.unlock()?;
    Ok(offset)
}

/// Binds without listening. A process that another test is starting shares this socket until its `exec`, and a
/// listening one would keep the port taken for that long.
fn is_free(port: u16) -> bool {
    let probe = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket can be opened");
    probe.set_reuse_address(true).expect("a new socket takes options");
    probe.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, port)).into()).is_ok()
}
