//! The names of hosts, processes and sockets.

use std::fmt;

use overlay::Address;

/// A machine with an address. Network faults apply to hosts, and processes come and go on them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct HostId(u16);

impl HostId {
    /// Returns the host with an index.
    pub fn at(index: usize) -> Self {
        Self(u16::try_from(index).expect("far fewer hosts than ports"))
    }

    /// Returns its index.
    pub fn index(self) -> usize {
        usize::from(self.0)
    }

    /// Returns the host at an address. Each has its own port.
    pub(super) fn of(address: &Address) -> Self {
        Self(address.host_and_port().1 - 1)
    }

    pub(super) fn port(self) -> u16 {
        self.0 + 1
    }

    /// Returns its address by host name, which stays valid when its IP address changes.
    pub(super) fn address(self) -> Address {
        format!("h:{}", self.port()).parse().expect("a host and a port")
    }

    /// Returns its address in a world whose hosts are ports of one machine.
    pub(super) fn local_address(self) -> Address {
        format!("localhost:{}", self.port()).parse().expect("a host and a port")
    }
}

impl fmt::Display for HostId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "p{}", self.0)
    }
}

/// Identifies one process among all that ever ran.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Pid {
    pub(super) host: HostId,
    /// Its serial number, by which the invariants know it.
    pub(super) run: u32,
}

/// One end of a connection, like a socket.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct LinkEnd {
    /// The number of the connection, which is never reused.
    pub(super) link: usize,
    pub(super) side: Side,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Side {
    Dialler,
    Acceptor,
}

impl LinkEnd {
    pub(super) fn other(self) -> Self {
        Self { side: if self.side == Side::Dialler { Side::Acceptor } else { Side::Dialler }, ..self }
    }

    /// Returns both ends of the connection, the dialler's first.
    pub(super) fn both(self) -> [Self; 2] {
        [Side::Dialler, Side::Acceptor].map(|side| Self { side, ..self })
    }
}

/// One direction of a host's access to the network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Access {
    /// Everything that the host sends.
    Uplink(HostId),
    /// Everything that the host receives.
    Downlink(HostId),
}
