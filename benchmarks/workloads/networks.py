"""scripts/bench --networks [outages] [thin] [wan]

Measures Folkmoot, Serf and etcd on emulated networks, each with its default timing.

It needs root, ip and nft; wan also needs serf and etcd (Debian: serf, etcd-server), and takes ten minutes.
"""

import itertools
import subprocess
import sys
import time
from collections.abc import Sequence
from functools import partial

from harness.launcher import Member, Process, Site, until
from harness.namespaces import Host, Network

from .options import NODE, parse, require

# In seconds, for a reunion and for a catch-up.
LONG_PATIENCE = 300
WAN_SECONDS = 600
TEXT_BYTES = 1000
LEFT = '("event":"left")'
ETCD_LEADER = r"(?:elected leader|changed leader from \w+ to) (\w+)"

SERVE = "import socket; s = socket.create_server(('', 9)); print('up', flush=True); s.accept()[0].sendall(bytes({}))"
FETCH = """import socket, time; began = time.monotonic()
socket.create_connection(('{}', 9)).makefile('rb').read(); print(time.monotonic() - began)"""


def join(site: Site, host: Host, *via: Member) -> Member:
    """Starts a member on a host, without its warnings about the network."""
    options = ["--insecure", "--control=none", *(f"--{option}={host.ip}" for option in ("name", "bind", "data-dir"))]
    return Member(site, host.command(NODE, *options), *via, stderr=subprocess.DEVNULL)


def group(site: Site, hosts: list[Host]) -> list[Member]:
    """Starts a member on each host, and waits until all vote."""
    members = [join(site, hosts[0])]
    members += [join(site, host, members[0]) for host in hosts[1:]]
    until(lambda: members[0].ask("status")["voters"] == len(hosts))
    return members


def serf(site: Site, hosts: list[Host]) -> list[Process]:
    """Starts an agent on each host, and waits until all know each other."""
    words = ["serf", "agent", f"-retry-join={hosts[0].ip}"]
    agents = [Process(site, host.command(*words, f"-node={host.ip}", f"-bind={host.ip}")) for host in hosts]
    until(lambda: all(len(agent.find("(EventMemberJoin)")) >= len(hosts) for agent in agents))
    return agents


def etcd(site: Site, hosts: list[Host]) -> list[Process]:
    """Starts a server on each host, and waits until all know a leader."""
    cluster = ",".join(f"{host.ip}=http://{host.ip}:2380" for host in hosts)

    def start(host: Host) -> Process:
        urls = [f"--{kind}-peer-urls=http://{host.ip}:2380" for kind in ("listen", "initial-advertise")]
        words = ["etcd", f"--name={host.ip}", f"--initial-cluster={cluster}"]
        return Process(site, host.command(*words, *urls))

    servers = [start(host) for host in hosts]
    until(lambda: all(server.find("(elected leader)") for server in servers))
    return servers


def outage(site: Site, verdict: str, seconds: int) -> None:
    """Cuts three members off from each other, and times their reunion."""
    hosts = Network(site, 3, delay=0.001).hosts
    members = group(site, hosts)
    for rule, pause in ((verdict, seconds), ("accept", 0)):
        for host in hosts:
            host.filter(rule)
        time.sleep(pause)

    def is_one() -> bool:
        statuses = [member.ask("status") for member in members]
        views = {(status["members"], status["quorum"], status["leader"]) for status in statuses}
        return len(views) == 1 and views.pop()[:2] == (len(members), True)

    began = time.monotonic()
    until(is_one, LONG_PATIENCE, pause=0.02)
    print(f"{verdict} for {seconds} s: one group after {time.monotonic() - began:.1f} s")


def plain_tcp(site: Site, sender: Host, receiver: Host, size: int) -> float:
    """Returns the seconds that so many bytes take."""
    server = Process(site, sender.command(sys.executable, "-c", SERVE.format(size)))
    until(lambda: server.lines)
    return float(subprocess.check_output(receiver.command(sys.executable, "-c", FETCH.format(sender.ip))))


def catch_up(site: Site, kbits: int) -> None:
    """Lets a member fetch twenty seconds' worth of history while another chats. Plain TCP carries only the texts."""
    hosts, count = Network(site, 3, delay=0.01).hosts, kbits * 125 * 20 // TEXT_BYTES
    members = group(site, hosts[:2])
    for number in range(count):
        members[0].tell("say", text=str(number).ljust(TEXT_BYTES, "x"))
    until(lambda: members[1].ask("status")["confirmed"] > count)
    hosts[2].rate = kbits * 1000
    plain = plain_tcp(site, hosts[0], hosts[2], count * TEXT_BYTES)
    began, said = time.monotonic(), 0
    late = join(site, hosts[2], members[0])

    def has_caught_up() -> bool:
        nonlocal said
        if said < time.monotonic() - began:
            members[0].tell("say", text=f"live {time.monotonic()}")
            said += 1
        return bool(late.ask("status")["confirmed"] > count)

    until(has_caught_up, LONG_PATIENCE, pause=0.2)
    took, live = time.monotonic() - began, r'"text":"live ([\d.]+)'
    until(lambda: len(late.find(live)) >= said)
    delay, gone = max(at - float(sent) for at, sent in late.find(live)), most([*members, late], LEFT, began)
    print(f"{kbits} kbit/s: {took:.1f} s, {took / plain:.2f} x plain TCP; chat within {delay:.1f} s; {gone} departures")


def most(processes: Sequence[Process], pattern: str, since: float) -> int:
    """Returns the most matches that any one process has printed."""
    return max(len(process.find(pattern, since)) for process in processes)


def leader_changes(processes: Sequence[Process], pattern: str, since: float) -> int:
    """Returns the most changes from one leader to another that any one process has seen."""
    pairs = (itertools.pairwise(process.find(pattern)) for process in processes)
    return max(sum(at >= since and old != new for (_, old), (at, new) in each) for each in pairs)


def wan(site: Site) -> None:
    """Runs all three systems at once on five hosts, with a round trip of 300 ms and 5 % loss each way."""
    require("serf", "etcd")
    network = Network(site, 5, delay=0.15)
    hosts = network.hosts
    members, agents, servers = group(site, hosts), serf(site, hosts), etcd(site, hosts)
    network.loss, began = 0.05, time.monotonic()
    for member in itertools.islice(itertools.cycle(members), WAN_SECONDS):
        member.tell("say", text="hello")
        members[0].tell("leader")
        time.sleep(1)
    changes = leader_changes(members, '"event":"leader".*"name":"(.*?)"', began)
    leased = most(members, '("lease":true)', began) / WAN_SECONDS
    print(f"Folkmoot: {most(members, LEFT, began)} departures, {changes} leader changes, lease held {leased:.1%}")
    print(f"Serf: {most(agents, '(EventMemberFailed)', began)} departures")
    changes = leader_changes(servers, ETCD_LEADER, began)
    print(f"etcd: {changes} leader changes")


VERDICTS = ("drop", "reject with tcp reset", "reject with icmp type host-unreachable")
PARTS: dict[str, list[partial[None]]] = {
    "outages": [partial(outage, verdict=verdict, seconds=seconds) for verdict in VERDICTS for seconds in (3, 40)],
    "thin": [partial(catch_up, kbits=kbits) for kbits in (256, 1000, 10_000)],
    "wan": [partial(wan)],
}

if __name__ == "__main__":
    for part in parse(__doc__, PARTS).parts:
        for run in PARTS[part]:
            with Site() as running:
                run(running)
