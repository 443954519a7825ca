//! The local network: multicast DNS (RFC 6762) with service discovery (RFC 6763). Only this file names mdns_sd.
//!
//! With this, laptops on one network find their group without anybody typing an address. Each member announces its port
//! as an instance of `_folkmoot._tcp`, and browses for the others.
//!
//! Everybody on the network sees the announcements. So an instance has a random name, and shows its group only by tags
//! that stand for the group's secrets. [`Network::next()`] yields the addresses of those that share a tag with this
//! member. They are only hints, and the handshake decides who is a member.

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use folkmoot::Config;
use mdns_sd::{
    Error, IfKind, IfPredicate, Receiver, ResolvedService, ScopedIp, ServiceDaemon, ServiceEvent, ServiceInfo,
};
use socket2::{Domain, Socket, Type};

use crate::platform;

/// The UDP port of multicast DNS, which all programs on a machine have to share.
pub(super) const PORT: u16 = 5353;

/// The type of the service.
const SERVICE: &str = "_folkmoot._tcp.local.";

/// The property with the tags of the group's secrets.
const TAGS: &str = "g";

/// The time for a goodbye to the network.
const GOODBYE: Duration = Duration::from_millis(200);

/// A change on the network.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Change {
    /// A member of the group announces itself, perhaps again. The addresses of other machines come first.
    Found { instance: String, addresses: Vec<SocketAddr> },
    /// A member took its announcement back, or did not renew it.
    Gone { instance: String },
}

/// A member's view of the local network.
pub(super) struct Network {
    daemon: ServiceDaemon,
    events: Receiver<ServiceEvent>,
    /// The events of the search that replaces the one of `events`, which is read to its end first.
    later_events: Option<Receiver<ServiceEvent>>,
    interfaces: IfKind,
    searched: Arc<Mutex<BTreeSet<String>>>,
    /// This member's own announcement, whose name tells nothing about it.
    instance: String,
    ip: IpAddr,
    /// The only interface that the person wants.
    only: Option<String>,
    announced: Option<String>,
}

impl Network {
    /// Begins to search on the interfaces on which the member listens, or on the one with the given name.
    pub(super) fn open(config: &Config, interface: Option<&str>) -> Result<Self, Error> {
        let ip = config.bind;
        let only = interface.map(str::to_owned);
        let searched: Arc<Mutex<BTreeSet<String>>> = Arc::default();
        let seen = Arc::clone(&searched);
        let wanted = only.clone();
        let interfaces = IfKind::Predicate(IfPredicate::new(move |interface| {
            let listens =
                if ip.is_unspecified() { interface.ip().is_ipv4() || ip.is_ipv6() } else { interface.ip() == ip };
            let is_wanted = listens && wanted.as_ref().is_none_or(|wanted| *wanted == interface.name);
            if is_wanted {
                seen.lock().unwrap_or_else(PoisonError::into_inner).insert(interface.name.clone());
            }
            is_wanted
        }));
        let daemon = ServiceDaemon::new()?;
        daemon.disable_interface(IfKind::All)?;
        daemon.enable_interface(interfaces.clone())?;
        let events = daemon.browse(SERVICE)?;
        let instance = format!("{:016x}", rand::random::<u64>());
        Ok(Self { daemon, events, later_events: None, interfaces, searched, instance, ip, only, announced: None })
    }

    /// Returns the names of the interfaces on which the search runs.
    pub(super) fn searched(&self) -> Vec<String> {
        self.searched.lock().unwrap_or_else(PoisonError::into_inner).iter().cloned().collect()
    }

    /// Says why the search runs on no interface.
    pub(super) fn no_interface(&self) -> String {
        match &self.only {
            Some(only) => format!("there is no interface {only} with the address {}", self.ip),
            None => format!("no interface has the address {}", self.ip),
        }
    }

    /// Announces this member, with the tags of all secrets that it accepts. It replaces an earlier announcement.
    pub(super) fn announce(&mut self, port: u16, tags: &[String]) -> Result<(), Error> {
        let instance = &self.instance;
        let host = format!("{}.local.", self.instance);
        let properties = [(TAGS, tags.join(","))];
        let mut service = if self.ip.is_unspecified() {
            ServiceInfo::new(SERVICE, instance, &host, "", port, &properties[..])?.enable_addr_auto()
        } else {
            ServiceInfo::new(SERVICE, instance, &host, self.ip, port, &properties[..])?
        };
        service.set_interfaces(vec![self.interfaces.clone()]);
        // The name is random, so nobody else can have it.
        service.set_requires_probe(false);
        self.announced = Some(service.get_fullname().to_owned());
        self.daemon.register(service)
    }

    /// Begins the search anew, so that its queries are frequent again. They name the members that this one knows,
    /// which therefore do not answer.
    pub(super) fn search_again(&mut self) -> Result<(), Error> {
        self.later_events = Some(self.daemon.browse(SERVICE)?);
        Ok(())
    }

    /// Waits for the next change that concerns a member with one of these tags. Returns `None` if the search has ended.
    pub(super) async fn next(&mut self, tags: &[String]) -> Option<Change> {
        loop {
            let Ok(event) = self.events.recv_async().await else {
                self.events = self.later_events.take()?;
                continue;
            };
            match event {
                ServiceEvent::ServiceResolved(service) => {
                    let instance = service.get_fullname().to_owned();
                    if !instance.starts_with(&self.instance) && is_ours(&service, tags) {
                        return Some(Change::Found { instance, addresses: addresses(&service) });
                    }
                }
                ServiceEvent::ServiceRemoved(_, instance) => return Some(Change::Gone { instance }),
                _ => {}
            }
        }
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        if let Some(Ok(done)) = self.announced.take().map(|name| self.daemon.unregister(&name)) {
            // Without a goodbye the others keep a stale address for two minutes.
            let _ = done.recv_timeout(GOODBYE);
        }
        let _ = self.daemon.shutdown();
    }
}

/// Returns true if other programs keep [`PORT`] to themselves, in every address family that a member at `ip` searches.
///
/// The daemon starts even without a socket, and its silence would look like a network that blocks multicast.
pub(super) fn is_port_taken(ip: IpAddr) -> bool {
    let v4 = IpAddr::from(Ipv4Addr::UNSPECIFIED);
    let v6 = IpAddr::from(Ipv6Addr::UNSPECIFIED);
    let is_taken =
        |any| bind_shared(SocketAddr::new(any, PORT)).is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse);
    match ip {
        IpAddr::V4(_) => is_taken(v4),
        IpAddr::V6(ip) if ip.is_unspecified() => is_taken(v4) && is_taken(v6),
        IpAddr::V6(_) => is_taken(v6),
    }
}

/// Binds an address for a moment, in the way that the daemon does.
fn bind_shared(address: SocketAddr) -> io::Result<()> {
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, None)?;
    platform::socket::share_port(&socket)?;
    socket.bind(&address.into())
}

fn is_ours(service: &ResolvedService, tags: &[String]) -> bool {
    let theirs = service.get_property_val_str(TAGS).unwrap_or_default();
    theirs.split(',').any(|tag| tags.iter().any(|own| own == tag))
}

/// Returns the addresses of a service. A machine announces its loopback as well, which leads elsewhere from others.
fn addresses(service: &ResolvedService) -> Vec<SocketAddr> {
    let mut addresses: Vec<_> = service.get_addresses().iter().map(|ip| address(ip, service.get_port())).collect();
    addresses.sort_by_key(|address| (address.ip().is_loopback(), address.is_ipv6(), *address));
    addresses
}

fn address(ip: &ScopedIp, port: u16) -> SocketAddr {
    match ip {
        ScopedIp::V6(ip) if ip.addr().is_unicast_link_local() => {
            SocketAddrV6::new(*ip.addr(), port, 0, ip.scope_id().index).into()
        }
        ip => (ip.to_ip_addr(), port).into(),
    }
}
