"""scripts/bench --consul [PART]... [--rewrites N] [--build OTHER/node]

Measures keys, sessions and locks on loopback, with three members, beside three servers of Consul.

idle       the bytes written while 1,000 sessions are only renewed
deletions  the wake-ups of 100 watchers of prefixes by ten unrelated deletions. Fails if a related change wakes none.
watch      a watch's wake-up
handover   a lock's handover by HTTP
lock       a handover between `lock` commands
reads      consistent reads a second
writes     writes a second
memory     the peak memory of fresh servers while one key of 60 kB is written N (10,000) times

The sides take turns in each round. The benchmark starts Consul itself, and needs `consul` (conda-forge) and `h2load`
(Debian: nghttp2-client). TMPDIR should be on a disk. --build adds another build as a third side.
"""

import json
import os
import re
import select
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from contextlib import ExitStack, closing, suppress
from functools import partial
from statistics import median

from harness.launcher import until

from .options import builds, parse, require
from .trio import IN_FLIGHT, NAMES, ROUNDS, Trio, free_address, port

LOAD_SECONDS = 2
KEYS, VALUE = 100, "v" * 100
SAMPLES = 20
SESSIONS, SESSION_TTL = 1_000, 10
SESSION = json.dumps({"TTL": f"{SESSION_TTL}s", "Checks": []})
# At one every half TTL, these take longer than a session lasts without them.
RENEWALS = 5
# Neither side shows that a waiter has blocked, so a request and a command get this many seconds to do so.
REQUEST_BLOCKS, COMMAND_BLOCKS = 0.02, 0.7
# A client that uses more of its one core may be what limits a rate.
MAX_CLIENT_LOAD = 0.8
WATCHERS = 100
DELETIONS = 10
# The seconds without an answer after which all watchers count as blocked.
WATCHERS_BLOCK = 0.3
LARGE_VALUE_BYTES = 60_000
REWRITERS = 4

JOB = f"echo $EPOCHREALTIME >>journal; sleep {COMMAND_BLOCKS}; echo $EPOCHREALTIME >>journal"


class Client:
    """A connection for short answers. The parser of `http.client` would be a large part of the times measured."""

    def __init__(self, address: str) -> None:
        self.address, self.index = address, 0
        self.socket = socket.create_connection(("127.0.0.1", port(address)), timeout=30)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.answers = self.socket.makefile("rb")

    def close(self) -> None:
        self.answers.close()
        self.socket.close()

    def send(self, method: str, path: str, body: str = "") -> None:
        head = f"{method} /v1/{path} HTTP/1.1\r\nHost: {self.address}\r\nContent-Length: {len(body)}"
        self.socket.sendall(f"{head}\r\n\r\n{body}".encode())

    def receive(self, expected: str | None = None) -> str:
        """Returns the body of the next answer, which must be a success, and notes its index."""
        status = self.answers.readline()
        headers = dict(line.lower().split(b":", 1) for line in iter(lambda: self.answers.readline().strip(), b""))
        body = self.answers.read(int(headers.get(b"content-length", 0))).decode().strip()
        if b" 200 " not in status or expected not in (None, body):
            raise OSError(f"{self.address} answered {status.decode().strip()}: {body}")
        self.index = int(headers.get(b"x-consul-index", 0))
        return body

    def call(self, method: str, path: str, body: str = "", expected: str | None = None) -> str:
        self.send(method, path, body)
        return self.receive(expected)

    def put(self, key: str, value: str = "") -> None:
        self.call("PUT", f"kv/{key}", value, "true")

    def session(self) -> str:
        return str(json.loads(self.call("PUT", "session/create", SESSION))["ID"])

    def watch(self, key: str) -> None:
        """Begins a blocking read, whose answer is the key's next value."""
        self.call("GET", f"kv/{key}?consistent")
        self.send("GET", f"kv/{key}?consistent&raw&index={self.index}")
        time.sleep(REQUEST_BLOCKS)


class Side:
    """Three servers, and the words that run a command under a lock through one of them."""

    def __init__(self, site: Trio, lock: Callable[[str], list[str]]) -> None:
        self.site, self.lock, self.client_load = site, lock, 0.0
        for name in NAMES:
            until(partial(self.serves, name))

    def connect(self, name: str) -> closing[Client]:
        return closing(Client(self.site.clients[name]))

    def serves(self, name: str) -> bool:
        with suppress(OSError), self.connect(name) as client:
            client.call("PUT", f"session/destroy/{client.session()}")
            return True
        return False

    def roles(self) -> list[str]:
        """Returns the name of the leader, and then those of the others."""
        with self.connect(NAMES[0]) as client:
            address = json.loads(client.call("GET", "status/leader"))
        [leader] = (name for name in NAMES if self.site.peers[name] == address)
        return [leader, *(name for name in NAMES if name != leader)]


def start_folkmoot(site: Trio, program: str) -> Side:
    for name in NAMES:
        options = [f"--control={site.home / name}.socket", f"--consul={port(site.clients[name])}"]
        site.start(name, [program, "--headless", *site.voter(name), *options])
    return Side(site, lambda name: [program, "lock", "job", f"--control={site.home / name}.socket", "--"])


def start_consul(site: Trio) -> Side:
    gossip = {name: free_address() for name in NAMES}
    for name in NAMES:
        ports = {"server": port(site.peers[name]), "http": port(site.clients[name]), "serf_lan": port(gossip[name])}
        settings = {
            "server": True,
            "bootstrap_expect": len(NAMES),
            "node_name": name,
            "data_dir": name,
            "bind_addr": "127.0.0.1",
            "ports": ports | {"dns": -1, "serf_wan": -1},
            "retry_join": list(gossip.values()),
            "retry_interval": "1s",
            "performance": {"raft_multiplier": 1},
            "disable_update_check": True,
            # Otherwise, coordinates and diagnostics would count as writes of the idle sessions.
            "disable_coordinates": True,
            "log_level": "err",
        }
        (site.home / f"{name}.json").write_text(json.dumps(settings))
        site.start(name, ["consul", "agent", f"-config-file={name}.json"])
    return Side(site, lambda name: ["consul", "lock", f"-http-addr={site.clients[name]}", "-shell=false", "job"])


def rate(side: Side, query: str, *options: str) -> float:
    """Returns the requests a second that the leader answers, and notes how busy the client was."""
    leader = side.site.clients[side.roles()[0]]
    urls = [f"http://{leader}/v1/kv/load/{key}{query}" for key in range(KEYS)]
    command = ["h2load", "--h1", f"-c{IN_FLIGHT}", f"-D{LOAD_SECONDS}", *options, *urls]
    before, report, after = os.times(), subprocess.check_output(command, text=True), os.times()
    if " 0 failed, 0 errored" not in report or " 0 succeeded" in report:
        sys.exit(f"requests failed:\n{report}")
    busy = after.children_user + after.children_system - before.children_user - before.children_system
    side.client_load = max(side.client_load, busy / LOAD_SECONDS)
    return float(re.findall(r"([\d.]+) req/s", report)[0])


def writes(side: Side) -> float:
    (side.site.home / "value").write_text(VALUE)
    return rate(side, "", "-H:method: PUT", f"-d{side.site.home}/value")


def reads(side: Side) -> float:
    with side.connect(side.roles()[0]) as client:
        for key in range(KEYS):
            client.put(f"load/{key}", VALUE)
    return rate(side, "?consistent")


def wake_up(side: Side) -> float:
    """Returns the median time in ms from sending a write to one follower until a watch on the other has it."""
    _, one, two = side.roles()
    times = []
    with side.connect(one) as writer, side.connect(two) as watcher:
        writer.put("watched")
        for value in map(str, range(SAMPLES)):
            watcher.watch("watched")
            began = time.perf_counter()
            writer.send("PUT", "kv/watched", value)
            watcher.receive(value)
            times.append(time.perf_counter() - began)
            writer.receive("true")
    return median(times) * 1000


def handover(side: Side) -> float:
    """Returns the median time in ms from sending a release to one follower until a waiter on the other has the lock."""
    _, one, two = side.roles()
    times = []
    with side.connect(one) as holder, side.connect(two) as waiter:
        sessions = {client: client.session() for client in (holder, waiter)}
        holder.put(f"lock?acquire={sessions[holder]}", "held")
        for _ in range(SAMPLES):
            waiter.watch("lock")
            began = time.perf_counter()
            holder.send("PUT", f"kv/lock?release={sessions[holder]}", "free")
            waiter.receive("free")
            waiter.put(f"lock?acquire={sessions[waiter]}", "held")
            times.append(time.perf_counter() - began)
            holder.receive("true")
            holder, waiter = waiter, holder
        holder.put(f"lock?release={sessions[holder]}")
        for client, session in sessions.items():
            client.call("PUT", f"session/destroy/{session}")
    return median(times) * 1000


def command_handover(side: Side) -> float:
    """Returns the time in ms from the end of a command under a lock to the start of one on the other follower."""
    site, followers = side.site, side.roles()[1:]
    (site.home / "journal").unlink(missing_ok=True)
    for name in followers:
        site.start(f"lock-{name}", [*side.lock(name), "bash", "-c", JOB])
        until(site.journal)
    for name in followers:
        site.processes[f"lock-{name}"].finish()
    first, ended, second, _ = map(float, site.journal())
    if ended - first < COMMAND_BLOCKS:
        sys.exit("two commands held the lock at once")
    return (second - ended) * 1000


def idle_bytes(side: Side) -> int:
    """Returns the bytes that the servers write while sessions are only renewed, through a follower."""
    follower = side.roles()[1]
    with ExitStack() as stack:
        clients = [stack.enter_context(side.connect(follower)) for _ in range(IN_FLIGHT)]

        def ask(paths: list[str], body: str = "") -> list[str]:
            asked, answers = time.monotonic(), list[str]()
            for first in range(0, len(paths), IN_FLIGHT):
                batch = list(zip(clients, paths[first:], strict=False))
                for client, path in batch:
                    client.send("PUT", f"session/{path}", body)
                answers += [client.receive() for client, _ in batch]
                if time.monotonic() - asked > 2 * SESSION_TTL:
                    sys.exit("the servers are too slow to keep the sessions alive: use an idle machine")
            return answers

        sessions = [json.loads(answer)["ID"] for answer in ask(["create"] * SESSIONS, SESSION)]
        began, written = time.monotonic(), []
        # Counting begins after a first period, in which the servers finish storing the sessions.
        for period in range(1, RENEWALS + 2):
            ask([f"renew/{session}" for session in sessions])
            time.sleep(max(0, began + period * SESSION_TTL / 2 - time.monotonic()))
            written.append(sum(side.site.processes[name].written() for name in NAMES))
        ask([f"destroy/{session}" for session in sessions])
    if not written[0]:
        sys.exit(f"the kernel counts no writes to {side.site.home}: set TMPDIR to a folder on a disk")
    return written[-1] - written[0]


class Watchers:
    """Blocking reads at one server, each of a prefix of its own."""

    def __init__(self, clients: list[Client], prefixes: list[str]) -> None:
        self.prefixes = dict(zip(clients, prefixes, strict=True))
        for client, prefix in self.prefixes.items():
            client.call("GET", f"kv/{prefix}?recurse&consistent")
            self.block(client)
        self.woken()

    def block(self, client: Client) -> None:
        client.send("GET", f"kv/{self.prefixes[client]}?recurse&index={client.index}")

    def woken(self, patience: float = WATCHERS_BLOCK) -> list[str]:
        """Returns the prefix of each read that is answered, and repeats those reads until all are blocked."""
        clients = {client.socket: client for client in self.prefixes}
        woken: list[str] = []
        while answered := select.select(list(clients), [], [], WATCHERS_BLOCK if woken else patience)[0]:
            for client in (clients[connection] for connection in answered):
                client.receive()
                woken.append(self.prefixes[client])
                self.block(client)
            if len(woken) > DELETIONS * len(clients):
                sys.exit("the watchers' reads do not block")
        return woken


def needless_wake_ups(side: Side) -> int:
    """Returns how often deletions outside their prefixes wake the watchers at a follower."""
    leader, follower, _ = side.roles()
    prefixes = [f"service/{number}/" for number in range(WATCHERS)]
    unrelated = [f"unrelated/{number}" for number in range(DELETIONS)]
    with side.connect(leader) as writer, ExitStack() as stack:
        for key in [*unrelated, *(f"{prefix}key" for prefix in prefixes)]:
            writer.put(key, VALUE)
        watchers = Watchers([stack.enter_context(side.connect(follower)) for _ in prefixes], prefixes)
        count = 0
        for key in unrelated:
            writer.call("DELETE", f"kv/{key}")
            count += len(watchers.woken())
        for method in ("PUT", "DELETE"):
            writer.call(method, f"kv/{prefixes[0]}related")
            if prefixes[0] not in watchers.woken(patience=5):
                sys.exit(f"a {method} under a watched prefix did not wake its watcher")
    return count


def rewriting_memory(start: Callable[[Trio], Side], rewrites: int) -> int:
    """Returns the highest peak in MiB among three fresh servers, after one large key is written so many times."""
    with Trio() as site:
        side = start(site)
        leader = side.roles()[0]
        writers = [site.enter_context(side.connect(leader)) for _ in range(REWRITERS)]
        for done in range(0, rewrites, REWRITERS):
            batch = writers[: rewrites - done]
            for writer in batch:
                writer.send("PUT", "kv/large", os.urandom(LARGE_VALUE_BYTES // 2).hex())
            for writer in batch:
                writer.receive("true")
        return max(site.processes[name].peak_mib() for name in NAMES)


# These are measured once. They precede the load, whose compaction would count as writes of the idle sessions.
COUNTS = {
    "idle": (f"bytes that {SESSIONS:,} idle sessions write in {RENEWALS * SESSION_TTL // 2} s", idle_bytes),
    "deletions": (f"wake-ups of {WATCHERS} watchers by {DELETIONS} other deletions", needless_wake_ups),
}
SPEEDS = {
    "watch": ("a watch's wake-up, ms", wake_up),
    "handover": ("a lock's handover by HTTP, ms", handover),
    "lock": ("a handover between `lock` commands, ms", command_handover),
    "reads": (f"consistent reads/s, {IN_FLIGHT} connections", reads),
    "writes": (f"writes/s, {IN_FLIGHT} connections", writes),
}


def row(label: str, cells: Iterable[float | str], form: str) -> str:
    return f"{label:48}" + "".join(f"{cell:>12{form}}" for cell in cells)


def compare_speed(label: str, measure: Callable[[Side], float], sides: list[Side]) -> None:
    power, form = (1, ",.0f") if measure in (reads, writes) else (-1, ".2f")
    rounds = [[measure(side) for side in sides] for _ in range(ROUNDS)]
    ours, *others = zip(*rounds, strict=True)
    line = row(label, map(median, [ours, *others]), form)
    for theirs in others:
        ratios = [(our / their) ** power for our, their in zip(ours, theirs, strict=True)]
        line += f"  {(median(ours) / median(theirs)) ** power:.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
    print(line, flush=True)


def compare(sides: list[Side], parts: list[str]) -> None:
    for part, (label, count) in COUNTS.items():
        if part in parts:
            print(row(label, map(count, sides), ","), flush=True)
    for part, (label, measure) in SPEEDS.items():
        if part in parts:
            compare_speed(label, measure, sides)
    loads = [side.client_load for side in sides]
    if any(loads):
        print(row("the most that h2load used of one core", loads, ".0%"))
    if max(loads) > MAX_CLIENT_LOAD:
        sys.exit("the client may have limited a rate: take it as a lower bound")


if __name__ == "__main__":
    given = parse(__doc__, ["memory", *COUNTS, *SPEEDS], rewrites=10_000, build="")
    require("consul", "h2load")
    os.environ["CHECKPOINT_DISABLE"] = "1"
    starts: dict[str, Callable[[Trio], Side]] = {
        name: partial(start_folkmoot, program=program) for name, program in builds(given).items()
    }
    starts["Consul"] = start_consul
    print(subprocess.check_output(["consul", "version"], text=True).splitlines()[0])
    print(f"Speeds are medians of {ROUNDS} rounds, with the range of their ratios. Above 1, Folkmoot is ahead.")
    print(row("", starts, "") + "  ratio to " + ", and to ".join(list(starts)[1:]))
    if "memory" in given.parts:
        peaks = [rewriting_memory(start, given.rewrites) for start in starts.values()]
        print(row(f"peak MiB over {given.rewrites:,} writes of one 60 kB key", peaks, ","), flush=True)
    if set(given.parts) != {"memory"}:
        with ExitStack() as sites:
            compare([start(sites.enter_context(Trio())) for start in starts.values()], given.parts)
