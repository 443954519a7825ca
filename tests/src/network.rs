//! Real networks: every host is a network namespace, and all hosts are plugged into one switch.
//!
//! The switch is a namespace too, and a bridge is all there is in it. So the machine's own network gets no interface,
//! no address and no rule, every network may use the same addresses, and all of it is gone when the [`Network`] is
//! dropped. What the switch does not carry is lost in silence, as where a real cable or router fails: neither end is
//! sent a reset.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::{self, Command, Stdio};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};
use std::{fs, io};

use crate::launch::Launch;

/// The port of every peer, since the host of each is its own.
const PORT: u16 = 8000;

/// The folder in which `ip` keeps the namespaces that have names.
const NAMESPACES: &str = "/run/netns";

/// The beginning of the names of these namespaces, followed by the process that made them.
const PREFIX: &str = "mesh-tests";

/// The pairs of (from, to) that the switch does not carry; nothing is in it yet.
const FIREWALL: &str = "add table bridge mesh; \
    add set bridge mesh cut { type ipv4_addr . ipv4_addr; }; \
    add chain bridge mesh forward { type filter hook forward priority 0; policy accept; }; \
    add rule bridge mesh forward ip saddr . ip daddr @cut drop";

/// Hosts with nothing but each other. The processes in them should be ended before it is dropped.
#[derive(Debug)]
pub struct Network {
    /// The beginning of the names of its namespaces.
    prefix: String,
    hosts: BTreeMap<String, Host>,
}

#[derive(Clone, Debug)]
struct Host {
    address: String,
    /// The end of its cable at the switch.
    port: String,
}

impl Network {
    /// A network with these hosts, each of which can reach each other.
    ///
    /// There is none where none may be made: then a line on stderr says so, past whatever captures the output of tests.
    ///
    /// # Panics
    ///
    /// If none may be made, and `MESH_REQUIRE_TOOLS=1` asks that nothing be skipped.
    pub fn of<'a>(hosts: impl IntoIterator<Item = &'a str>) -> Option<Self> {
        if let Some(reason) = forbidden() {
            testkit::skip(format!("network namespaces are not available: {reason}"));
            return None;
        }
        let mut network = Self::empty();
        network.build(hosts).unwrap_or_else(|error| panic!("no network: {error}"));
        Some(network)
    }

    /// Puts a peer on the host of its name.
    #[must_use]
    pub fn place(&self, launch: Launch) -> Launch {
        self.place_on(&self.host(launch.name()).address, launch)
    }

    /// Puts a peer on the host of its name, where it listens on `bind`.
    #[must_use]
    pub fn place_on(&self, bind: &str, launch: Launch) -> Launch {
        let namespace = self.namespace(launch.name());
        launch.inside(namespace).port(PORT).with("--bind", bind).switch("--insecure")
    }

    /// Returns the IP address of a host.
    pub fn address(&self, host: &str) -> &str {
        &self.host(host).address
    }

    /// Moves the calling thread to a host. The sockets that it opens from then on stay there.
    ///
    /// # Errors
    ///
    /// There is no such host, the thread may not enter it, or the system is not Linux.
    pub fn enter(&self, host: &str) -> io::Result<()> {
        enter_namespace(&Path::new(NAMESPACES).join(self.namespace(host)))
    }

    /// The words with which a command begins that runs on a host.
    pub fn within(&self, host: &str) -> [String; 4] {
        ["ip".into(), "netns".into(), "exec".into(), self.namespace(host)]
    }

    /// The words with which a command begins that runs at the switch, where all traffic passes.
    pub fn within_switch(&self) -> [String; 4] {
        ["ip".into(), "netns".into(), "exec".into(), self.switch()]
    }

    /// From now on nothing passes between these two.
    pub fn cut(&self, one: &str, other: &str) {
        self.split(&[one], &[other]);
    }

    /// From now on nothing that the one sends reaches the other.
    pub fn cut_one_way(&self, from: &str, to: &str) {
        self.drop_between(&[(from, to)]);
    }

    /// From now on nothing passes between hosts of the one side and of the other. It ends everywhere at one instant.
    pub fn split(&self, one: &[&str], other: &[&str]) {
        let across = one.iter().flat_map(|one| other.iter().flat_map(move |other| [(*one, *other), (*other, *one)]));
        self.drop_between(&across.collect::<Vec<_>>());
    }

    /// From now on the switch drops all multicast, as many wireless networks do.
    pub fn block_multicast(&self) {
        self.at_switch("nft", "add rule bridge mesh forward ip daddr 224.0.0.0/4 drop");
    }

    /// Ends all cuts and splits.
    pub fn mend(&self) {
        self.at_switch("nft", "flush set bridge mesh cut");
    }

    /// Replaces the nftables rules for the packets that arrive at a host.
    pub fn filter(&self, host: &str, rules: &[&str]) {
        let chain = "flush ruleset; add table ip own; add chain ip own in { type filter hook input priority 0; }";
        let rules: Vec<_> = rules.iter().map(|rule| format!("add rule ip own in {rule}")).collect();
        self.run_at(host, &format!("nft {chain}; {}", rules.join("; ")));
    }

    /// Gives a host another address in the same network.
    pub fn renumber(&self, host: &str, address: &str) {
        self.run_at(host, "ip address flush dev eth0");
        self.run_at(host, &format!("ip address add {address}/24 dev eth0"));
    }

    /// Runs a command on a host.
    ///
    /// # Panics
    ///
    /// If it fails.
    pub fn run_at(&self, host: &str, command: &str) {
        run(&format!("{} {command}", self.within(host).join(" "))).unwrap_or_else(|error| panic!("{error}"));
    }

    /// Pulls a host's cable out of the switch.
    pub fn unplug(&self, host: &str) {
        self.at_switch("ip", &format!("link set {} down", self.host(host).port));
    }

    /// Puts it back.
    pub fn plug(&self, host: &str) {
        self.at_switch("ip", &format!("link set {} up", self.host(host).port));
    }

    fn drop_between(&self, pairs: &[(&str, &str)]) {
        let addresses = |(from, to): &(&str, &str)| format!("{} . {}", self.host(from).address, self.host(to).address);
        let pairs: Vec<_> = pairs.iter().map(addresses).collect();
        self.at_switch("nft", &format!("add element bridge mesh cut {{ {} }}", pairs.join(", ")));
    }

    fn at_switch(&self, program: &str, arguments: &str) {
        let switch = self.switch();
        run(&format!("ip netns exec {switch} {program} {arguments}")).unwrap_or_else(|error| panic!("{error}"));
    }

    fn host(&self, name: &str) -> &Host {
        self.hosts.get(name).unwrap_or_else(|| panic!("there is no host {name} in this network"))
    }

    /// Returns the name of a host's namespace.
    pub fn namespace(&self, host: &str) -> String {
        format!("{}-at-{host}", self.prefix)
    }

    fn switch(&self) -> String {
        format!("{}-switch", self.prefix)
    }

    fn empty() -> Self {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let count = COUNT.fetch_add(1, Ordering::Relaxed);
        Self { prefix: format!("{PREFIX}-{}-{count}", process::id()), hosts: BTreeMap::new() }
    }

    fn build<'a>(&mut self, hosts: impl IntoIterator<Item = &'a str>) -> Result<(), String> {
        let switch = self.switch();
        run(&format!("ip netns add {switch}"))?;
        run(&format!("ip -n {switch} link add name bridge type bridge"))?;
        run(&format!("ip -n {switch} link set bridge up"))?;
        run(&format!("ip netns exec {switch} nft {FIREWALL}"))?;
        hosts.into_iter().try_for_each(|name| self.add(name))
    }

    fn add(&mut self, name: &str) -> Result<(), String> {
        let number = self.hosts.len() + 1;
        let host = Host { address: format!("10.77.0.{number}"), port: format!("port{number}") };
        let (switch, inside) = (self.switch(), self.namespace(name));
        let Host { address, port } = &host;
        run(&format!("ip netns add {inside}"))?;
        run(&format!("ip -n {switch} link add {port} type veth peer name eth0 netns {inside}"))?;
        run(&format!("ip -n {switch} link set {port} master bridge up"))?;
        run(&format!("ip -n {inside} link set lo up"))?;
        run(&format!("ip -n {inside} address add {address}/24 dev eth0"))?;
        run(&format!("ip -n {inside} link set eth0 up"))?;
        self.hosts.insert(name.to_owned(), host);
        Ok(())
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        remove(|name| name.strip_prefix(&self.prefix).is_some_and(|rest| rest.starts_with('-')));
    }
}

#[cfg(target_os = "linux")]
fn enter_namespace(file: &Path) -> io::Result<()> {
    use std::os::fd::AsFd as _;

    use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

    let namespace = fs::File::open(file)?;
    Ok(move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network))?)
}

#[cfg(not(target_os = "linux"))]
fn enter_namespace(_: &Path) -> io::Result<()> {
    Err(io::Error::new(io::ErrorKind::Unsupported, "only Linux has network namespaces"))
}

/// Returns the reason for which no network may be made here, if there is one. It tries to make one to find out.
fn forbidden() -> Option<&'static str> {
    static REASON: OnceLock<Option<String>> = OnceLock::new();
    let reason = REASON.get_or_init(|| {
        remove(|name| maker(name).is_some_and(|pid| !runs(pid)));
        Network::empty().build(["probe"]).err()
    });
    reason.as_deref()
}

/// The process that made a namespace, if it is one of these. One that was killed has left its own behind.
fn maker(namespace: &str) -> Option<&str> {
    namespace.strip_prefix(PREFIX)?.strip_prefix('-')?.split('-').next()
}

/// Returns true if there is such a process. One that has ended and was not reaped has no program.
fn runs(pid: &str) -> bool {
    Path::new("/proc").join(pid).join("exe").exists()
}

/// Removes the namespaces of such names, and with them whatever is in them.
fn remove(like: impl Fn(&str) -> bool) {
    let names = fs::read_dir(NAMESPACES).into_iter().flatten().flatten().map(|entry| entry.file_name());
    for name in names.filter_map(|name| name.into_string().ok()).filter(|name| like(name)) {
        // A test that fails shall say why, and not that its network could not be removed.
        if let Err(error) = run(&format!("ip netns delete {name}")) {
            eprintln!("{error}");
        }
    }
}

/// Runs a command of the system, whose words have no blanks in them.
fn run(command: &str) -> Result<(), String> {
    let mut words = command.split_whitespace();
    let program = words.next().unwrap_or_default();
    let output = Command::new(program).args(words).stdin(Stdio::null()).output();
    let output = output.map_err(|error| format!("`{command}`: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    Err(format!("`{command}`: {}: {}", output.status, String::from_utf8_lossy(&output.stderr).trim()))
}

#[cfg(test)]
mod tests {
    use std::net::UdpSocket;
    use std::time::{Duration, Instant};
    use std::{panic, thread};

    use super::*;
    use crate::PATIENCE;

    /// A socket on each of three hosts.
    fn three() -> Option<(Network, [UdpSocket; 3])> {
        let network = Network::of(["one", "two", "three"])?;
        let sockets = ["one", "two", "three"].map(|host| socket(&network, host));
        Some((network, sockets))
    }

    /// A socket stays in the namespace of the thread that opened it.
    fn socket(network: &Network, host: &str) -> UdpSocket {
        let open = || {
            network.enter(host).unwrap();
            UdpSocket::bind((network.address(host), PORT)).unwrap()
        };
        let socket = thread::scope(|scope| scope.spawn(open).join().unwrap());
        socket.set_read_timeout(Some(Duration::from_millis(100))).unwrap();
        socket
    }

    /// Returns true if one datagram arrives at once.
    fn reaches(from: &UdpSocket, to: &UdpSocket) -> bool {
        // A host without its cable may be told that there is no way.
        let _ = from.send_to(b"hello", to.local_addr().unwrap());
        to.recv(&mut [0; 8]).is_ok()
    }

    /// Returns true if one of many datagrams arrives: a cable takes a moment.
    fn reaches_at_last(from: &UdpSocket, to: &UdpSocket) -> bool {
        let began = Instant::now();
        while began.elapsed() < PATIENCE {
            if reaches(from, to) {
                return true;
            }
        }
        false
    }

    fn namespaces(network: &Network) -> usize {
        let names = fs::read_dir(NAMESPACES).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
        names.filter(|name| name.starts_with(&format!("{}-", network.prefix))).count()
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
    fn a_cut_is_of_one_pair_and_of_both_directions() {
        let Some((network, [one, two, three])) = three() else { return };
        assert!(reaches_at_last(&one, &two) && reaches_at_last(&two, &one));
        network.cut("one", "two");
        assert!(!reaches(&one, &two) && !reaches(&two, &one));
        assert!(reaches_at_last(&one, &three) && reaches_at_last(&three, &two));
        network.mend();
        assert!(reaches_at_last(&one, &two) && reaches_at_last(&two, &one));
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
    fn a_cut_of_one_direction_leaves_the_other() {
        let Some((network, [one, two, _])) = three() else { return };
        network.cut_one_way("one", "two");
        assert!(reaches_at_last(&two, &one));
        assert!(!reaches(&one, &two));
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
    fn a_host_without_its_cable_is_alone_until_it_is_back() {
        let Some((network, [one, two, three])) = three() else { return };
        network.unplug("one");
        assert!(!reaches(&one, &two) && !reaches(&three, &one));
        assert!(reaches_at_last(&two, &three));
        network.plug("one");
        assert!(reaches_at_last(&one, &two) && reaches_at_last(&three, &one));
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
    fn nothing_is_left_of_a_network_whose_test_panicked() {
        let Some(network) = Network::of(["one"]) else { return };
        let prefix = network.prefix.clone();
        assert_eq!(namespaces(&network), 2);
        panic::catch_unwind(move || {
            let _network = network;
            panic::resume_unwind(Box::new(()));
        })
        .unwrap_err();
        assert_eq!(namespaces(&Network { prefix, hosts: BTreeMap::new() }), 0);
    }
}
