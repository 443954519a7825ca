"""usage: scripts/bench --networks [outages] [thin] [wan]

Needs root, ip and nft; wan also needs serf and etcd, and takes ten minutes.
"""

import itertools
import shutil
import subprocess
import sys
import time
from collections.abc import Sequence
from contextlib import ExitStack
from functools import partial

from .members import Member, Process, etcd, group, serf, until
from .network import Host, Network

WAN_SECONDS = 600
TEXT_BYTES = 1000
LEFT = '("event":"left")'

SERVE = "import socket; s = socket.create_server(('', 9)); print('up', flush=True); s.accept()[0].sendall(bytes({}))"
FETCH = """import socket, time; began = time.monotonic()
socket.create_connection(('{}', 9)).makefile('rb').read(); print(time.monotonic() - began)"""


def outage(stack: ExitStack, program: str, verdict: str, seconds: int) -> None:
    """Cuts three members off from each other, and times their reunion."""
    hosts = Network(stack, 3, delay=0.001).hosts
    members = group(stack, program, hosts)
    for rule, pause in ((verdict, seconds), ("accept", 0)):
        for host in hosts:
            host.filter(rule)
        time.sleep(pause)

    def is_one() -> bool:
        views = {(status["members"], status["quorum"], status["leader"]) for status in map(Member.status, members)}
        return len(views) == 1 and views.pop()[:2] == (len(members), True)

    print(f"{verdict} for {seconds} s: one group after {until(is_one):.1f} s")


def plain_tcp(stack: ExitStack, sender: Host, receiver: Host, size: int) -> float:
    """Returns the seconds that so many bytes take."""
    server = Process(stack, sender.command(sys.executable, "-c", SERVE.format(size)))
    until(lambda: server.lines)
    return float(subprocess.check_output(receiver.command(sys.executable, "-c", FETCH.format(sender.ip))))


def catch_up(stack: ExitStack, program: str, kbits: int) -> None:
    """Lets a member fetch twenty seconds' worth of history while another chats. Plain TCP carries only the texts."""
    hosts, count = Network(stack, 3, delay=0.01).hosts, kbits * 125 * 20 // TEXT_BYTES
    members = group(stack, program, hosts[:2])
    for number in range(count):
        members[0].tell(do="say", text=str(number).ljust(TEXT_BYTES, "x"))
    until(lambda: members[1].status()["confirmed"] > count)
    hosts[2].rate = kbits * 1000
    plain = plain_tcp(stack, hosts[0], hosts[2], count * TEXT_BYTES)
    began, said = time.monotonic(), 0
    late = Member(stack, program, hosts[2], hosts[0])

    def has_caught_up() -> bool:
        nonlocal said
        if said < time.monotonic() - began:
            members[0].tell(do="say", text=f"live {time.monotonic()}")
            said += 1
        time.sleep(0.2)
        return bool(late.status()["confirmed"] > count)

    until(has_caught_up)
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


def wan(stack: ExitStack, program: str) -> None:
    """Runs all three systems at once on five hosts, with a round trip of 300 ms and 5 % loss each way."""
    if not (shutil.which("serf") and shutil.which("etcd")):
        sys.exit("wan needs serf and etcd: on Debian, install serf and etcd-server")
    network = Network(stack, 5, delay=0.15)
    hosts = network.hosts
    members, agents, servers = group(stack, program, hosts), serf(stack, hosts), etcd(stack, hosts)
    network.loss, began = 0.05, time.monotonic()
    for member in itertools.islice(itertools.cycle(members), WAN_SECONDS):
        member.tell(do="say", text="hello")
        members[0].tell(do="leader")
        time.sleep(1)
    changes = leader_changes(members, '"event":"leader".*"name":"(.*?)"', began)
    leased = most(members, '("lease":true)', began) / WAN_SECONDS
    print(f"Folkmoot: {most(members, LEFT, began)} departures, {changes} leader changes, lease held {leased:.1%}")
    print(f"Serf: {most(agents, '(EventMemberFailed)', began)} departures")
    changes = leader_changes(servers, r"(?:elected leader|changed leader from \w+ to) (\w+)", began)
    print(f"etcd: {changes} leader changes")


VERDICTS = ("drop", "reject with tcp reset", "reject with icmp type host-unreachable")
PARTS: dict[str, list[partial[None]]] = {
    "outages": [partial(outage, verdict=verdict, seconds=seconds) for verdict in VERDICTS for seconds in (3, 40)],
    "thin": [partial(catch_up, kbits=kbits) for kbits in (256, 1000, 10_000)],
    "wan": [partial(wan)],
}

if not set(sys.argv[2:]) <= set(PARTS):
    sys.exit(__doc__)
for part in sys.argv[2:] or PARTS:
    for run in PARTS[part]:
        with ExitStack() as running:
            run(running, sys.argv[1])
