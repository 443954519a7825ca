//! Members that find each other on their network, without an address from a person.

use std::net::UdpSocket;
use std::process::Command;

use mesh_tests::{Cluster, Launch, Network, Peer, Process};

/// A browser for services that is not our own: the package python3-zeroconf of Debian.
const OTHER_BROWSER: &str = r#"
import sys, threading
from zeroconf import ServiceBrowser, ServiceStateChange, Zeroconf
seen = threading.Event()
def change(zeroconf, service_type, name, state_change):
    info = zeroconf.get_service_info(service_type, name)
    if state_change is ServiceStateChange.Added and info:
        print(info.parsed_addresses(), info.port, info.properties, flush=True)
        seen.set()
network = Zeroconf(interfaces=[sys.argv[1]])
ServiceBrowser(network, "_folkmoot._tcp.local.", handlers=[change])
sys.exit(0 if seen.wait(10) else 1)
"#;

/// A stranger that repeats the tag of the group with addresses at which nobody answers.
const FALSE_ANNOUNCER: &str = r#"
import socket, sys, threading
from zeroconf import ServiceBrowser, ServiceInfo, Zeroconf
SERVICE = "_folkmoot._tcp.local."
tags, seen = {}, threading.Event()
def change(zeroconf, service_type, name, state_change):
    info = zeroconf.get_service_info(service_type, name)
    if info and not seen.is_set():
        tags.update(info.properties)
        seen.set()
network = Zeroconf(interfaces=[sys.argv[1]])
ServiceBrowser(network, SERVICE, handlers=[change])
assert seen.wait(10)
for number in range(8):
    name, nowhere = f"0{number}", [socket.inet_aton("10.77.0.99")]
    service = ServiceInfo(SERVICE, f"{name}.{SERVICE}", 8000, addresses=nowhere, properties=tags, server=f"{name}.local.")
    network.register_service(service, cooperating_responders=True)
print("announced", flush=True)
sys.stdin.read()
"#;

fn searching(network: &Network, mesh: &Cluster, name: &str) -> Launch {
    network.place(mesh.launch(name)).switch("--discover")
}

fn has_zeroconf() -> bool {
    let found = Command::new("/usr/bin/python3").args(["-c", "import zeroconf"]).status();
    let is_found = found.is_ok_and(|status| status.success());
    if !is_found {
        testkit::skip("python3-zeroconf is missing");
    }
    is_found
}

fn told(peer: &Peer, part: &str) -> String {
    peer.process().complaint(part, |line| line.contains(part))
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_member_finds_the_group_of_its_network_and_no_other_group() {
    let Some(network) = Network::of(["alice", "bob", "eve"]) else { return };
    let mut mesh = Cluster::empty();
    let alice = mesh.start(searching(&network, &mesh, "alice"));
    alice.ready();
    assert!(told(alice, "nobody answers").contains("eth0"), "the interface is in the message");
    let bob = mesh.start(searching(&network, &mesh, "bob"));
    bob.ready();
    told(bob, "found the group of alice at 10.77.0.1:8000");
    mesh.agree();
    let mut others = Cluster::empty();
    let eve = others.start(searching(&network, &others, "eve"));
    eve.ready();
    told(eve, "nobody answers");
    assert_eq!(eve.members().len(), 1);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn members_that_start_at_once_are_one_group_in_the_end() {
    let names = ["alice", "bob", "carol"];
    let Some(network) = Network::of(names) else { return };
    let mut mesh = Cluster::empty();
    for name in names {
        mesh.start(searching(&network, &mesh, name));
    }
    mesh.peers().iter().for_each(|peer| drop(peer.ready()));
    mesh.agree();
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_member_that_only_joins_searches_until_the_group_appears() {
    let Some(network) = Network::of(["alice", "bob"]) else { return };
    let mut mesh = Cluster::empty();
    let bob = mesh.start(searching(&network, &mesh, "bob").switch("--join-only"));
    told(bob, "searching the local network until a member of the group answers");
    mesh.start(searching(&network, &mesh, "alice")).ready();
    mesh.peer("bob").ready();
    mesh.agree();
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn where_multicast_is_blocked_a_founder_names_the_remedy() {
    let Some(network) = Network::of(["alice", "bob"]) else { return };
    network.block_multicast();
    let mut mesh = Cluster::empty();
    mesh.start(searching(&network, &mesh, "alice")).ready();
    let bob = mesh.start(searching(&network, &mesh, "bob"));
    bob.ready();
    let told = told(bob, "nobody answers");
    assert!(told.contains("multicast") && told.contains("--leader HOST:PORT"), "{told}");
    assert_eq!(bob.members().len(), 1);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_port_that_another_program_has_to_itself_is_named() {
    let Some(network) = Network::of(["alice", "bob"]) else { return };
    let take_port = || {
        network.enter("alice").unwrap();
        UdpSocket::bind("0.0.0.0:5353").unwrap()
    };
    let _holder = std::thread::scope(|scope| scope.spawn(take_port).join().unwrap());
    let mut mesh = Cluster::empty();
    let outcome = searching(&network, &mesh, "alice").run();
    assert_eq!(outcome.code, 5);
    assert!(outcome.stderr.concat().contains("UDP port 5353"), "{:?}", outcome.stderr);

    // With an address to join through, she does without the search.
    mesh.start(searching(&network, &mesh, "bob")).ready();
    mesh.start(searching(&network, &mesh, "alice").with("--leader", "10.77.0.2:8000")).ready();
    mesh.agree();
}

#[test]
fn an_interface_that_does_not_exist_is_an_error() {
    let mesh = Cluster::empty();
    let outcome = mesh.launch("alice").switch("--discover=nowhere0").run();
    assert_eq!(outcome.code, 5);
    assert!(outcome.stderr.concat().contains("nowhere0"), "{:?}", outcome.stderr);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn another_implementation_of_the_standard_sees_a_member_and_neither_its_name_nor_its_group() {
    let Some(network) = Network::of(["alice", "watcher"]) else { return };
    if !has_zeroconf() {
        return;
    }
    let mut mesh = Cluster::empty();
    mesh.start(searching(&network, &mesh, "alice")).ready();
    let [ip, netns, exec, host] = network.within("watcher");
    let browser = ["/usr/bin/python3", "-c", OTHER_BROWSER, "10.77.0.2"];
    let seen = Command::new(ip).args([&netns, &exec, &host]).args(browser).output().unwrap();
    let (seen, errors) = (String::from_utf8_lossy(&seen.stdout), String::from_utf8_lossy(&seen.stderr));
    assert!(seen.contains("10.77.0.1") && seen.contains("8000"), "{seen}{errors}");
    assert!(!seen.contains("alice") && !seen.contains(mesh.group()), "{seen}");
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn false_announcements_hide_no_member_and_lead_to_one_complaint() {
    let Some(network) = Network::of(["alice", "bob", "eve"]) else { return };
    if !has_zeroconf() {
        return;
    }
    let mut mesh = Cluster::empty();
    mesh.start(searching(&network, &mesh, "alice")).ready();
    let [ip, netns, exec, host] = network.within("eve");
    let mut announcer = Command::new(ip);
    announcer.args([&netns, &exec, &host]).args(["/usr/bin/python3", "-c", FALSE_ANNOUNCER, "10.77.0.3"]);
    let eve = Process::spawn("eve", &mut announcer);
    eve.line("announced", |line| line == "announced");
    mesh.start(searching(&network, &mesh, "bob")).ready();
    told(mesh.peer("bob"), "found the group of alice at 10.77.0.1:8000");
    for name in ["alice", "bob"] {
        told(mesh.peer(name), "cannot be reached");
    }
    mesh.agree();
    let complaints =
        mesh.peer("alice").process().stderr().into_iter().filter(|line| line.contains("cannot be reached"));
    assert_eq!(complaints.count(), 1);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_member_that_others_dial_elsewhere_announces_the_port_on_which_it_listens() {
    let Some(network) = Network::of(["alice", "bob"]) else { return };
    let mut mesh = Cluster::empty();
    mesh.start(searching(&network, &mesh, "alice").with("--advertise", "10.77.0.1:9")).ready();
    mesh.start(searching(&network, &mesh, "bob")).ready();
    told(mesh.peer("bob"), "found the group of alice at 10.77.0.1:8000");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_member_on_all_ipv6_addresses_finds_one_on_ipv4() {
    let Some(network) = Network::of(["alice", "bob"]) else { return };
    let mut mesh = Cluster::empty();
    for (name, any) in [("alice", "0.0.0.0"), ("bob", "::")] {
        mesh.start(network.place_on(any, mesh.launch(name)).switch("--discover")).ready();
    }
    mesh.agree();
}
