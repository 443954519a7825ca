#!/usr/bin/env python3
"""Measures services on loopback, with three members, beside three of etcd.

    scripts/bench_services.py FOLDER [jobs|requests|keep]...

FOLDER has optimised builds of `node` and `kv`: cargo build --release --package node --package kv. The benchmark starts
etcd itself, and needs `etcd`, `etcdctl` and `h2load` (Debian: etcd-server, etcd-client, nghttp2-client). Linux only.
"""

import json
import os
import re
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from itertools import islice
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")
NAMES = ["a", "b", "c"]
ROUNDS = 5
IN_FLIGHT = 64
MIB = 1 << 20

# Writes down when it begins, with the id of its process, and when SIGTERM ends it.
JOB = """trap 'echo "end $EPOCHREALTIME" >>journal; kill $!; exit' TERM
echo "begin $EPOCHREALTIME $0 $$" >>journal; sleep 600 & wait"""


class Site:
    """A temporary directory, and the processes that run in it."""

    def __init__(self, stack: ExitStack) -> None:
        self.stack, self.home = stack, Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.peers, self.clients = ({name: free_address() for name in NAMES} for _ in range(2))

    def start(self, name: str, command: Iterable[str], **variables: str) -> None:
        """Starts a process, whose output goes to the file NAME.out."""
        with open(self.home / f"{name}.out", "wb") as out:
            process = subprocess.Popen(list(command), cwd=self.home, stdout=out, stderr=out, env=os.environ | variables)
        self.processes[name] = self.stack.enter_context(process)
        self.stack.callback(process.kill)

    def lines(self, file: str) -> list[str]:
        """Returns the lines of a file, which need not exist."""
        return (self.home / file).read_text().splitlines() if (self.home / file).exists() else []

    def start_kv(self, name: str, **variables: str) -> None:
        """Starts a member of the key-value example. The first of them leads."""
        command = [program("kv"), name, name, self.peers[name], self.clients[name], *self.peers.values()]
        self.start(name, command, KV_PRIORITY=str(int(name == NAMES[0])), **variables)

    def start_etcd(self) -> str:
        """Starts three members of etcd, and returns the address of their leader."""
        cluster = ",".join(f"{name}=http://{address}" for name, address in self.peers.items())
        for name in NAMES:
            options = [f"--{urls}-urls=http://{self.peers[name]}" for urls in ("listen-peer", "initial-advertise-peer")]
            options += [f"--{urls}-urls=http://{self.clients[name]}" for urls in ("listen-client", "advertise-client")]
            self.start(f"etcd-{name}", ["etcd", f"--name={name}", f"--initial-cluster={cluster}", *options])

        def leads(address: str) -> bool:
            return bool(status := etcd_status(address)) and status.get("leader") == status["member_id"]

        return until(lambda: next(filter(leads, self.clients.values()), None))


@contextmanager
def new_site() -> Iterator[Site]:
    """Yields a site, and ends its processes afterwards."""
    with ExitStack() as stack:
        yield Site(stack)


def program(name: str) -> str:
    """Returns the path of one of the programs under test."""
    return str(Path(sys.argv[1], name).resolve())


def free_address() -> str:
    """Returns an address on loopback where nobody listens."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        return f"127.0.0.1:{server.getsockname()[1]}"


def until(look: Callable[[], T | None]) -> T:
    """Waits for a true value, for at most a minute."""
    deadline = time.monotonic() + 60
    while not (found := look()):
        if time.monotonic() > deadline:
            sys.exit("a member did not get ready")
        time.sleep(0.05)
    return found


def etcd_status(address: str) -> dict[str, int]:
    """Returns the revision and the ids of a member of etcd, or nothing before it is ready."""
    asked = subprocess.run(["etcdctl", f"--endpoints={address}", "-wjson", "endpoint", "status"], capture_output=True)
    status = json.loads(asked.stdout)[0]["Status"] if asked.returncode == 0 else {"header": {}}
    return {**status, **status["header"]} if status["header"] else {}


def ask(address: str, requests: Iterable[bytes], in_flight: int = IN_FLIGHT) -> Iterator[bytes]:
    """Yields the answers of the key-value example, with so many requests under way on one connection."""
    host, port = address.split(":")
    with socket.create_connection((host, int(port))) as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        unsent, unanswered, rest = iter(requests), 0, b""
        while (batch := list(islice(unsent, in_flight - unanswered))) or unanswered:
            connection.sendall(b"".join(batch))
            *answers, rest = (rest + (connection.recv(MIB) or sys.exit("a member hung up"))).split(b"\n")
            unanswered += len(batch) - len(answers)
            yield from answers


def until_serving(site: Site) -> None:
    """Waits until all members of the key-value example vote, and the first of them leads."""
    for name in NAMES:
        until(lambda: any(line.startswith("serving") for line in site.lines(f"{name}.out")))  # noqa: B023
        until(lambda: list(ask(site.clients[name], [b"set ready 1\n", b"missing\n"])) == [b"ok", b"0"])  # noqa: B023
    until(lambda: site.lines("a.out")[-1] == "a leads")


def moves(site: Site, start: Callable[[str], None], stop: signal.Signals) -> float:
    """Returns the median time to the next job in ms, from the end of the last after SIGTERM and from a kill."""

    def begun() -> list[list[str]]:
        return [line.split() for line in site.lines("journal") if line.startswith("begin")]

    times = []
    for _ in range(ROUNDS):
        # The member that came back has joined, and the lead has settled.
        time.sleep(3)
        before = until(begun)
        name, job, sent = before[-1][2], int(before[-1][3]), time.time()
        # etcdctl passes no signal on to its job.
        is_etcd = "etcd-a" in site.processes
        os.kill(job if is_etcd and stop == signal.SIGTERM else site.processes[name].pid, stop)
        began = float(until(lambda: begun()[len(before) :])[0][1])  # noqa: B023
        ends = [float(line.split()[1]) for line in site.lines("journal") if line.startswith("end")]
        times.append(began - (ends[-1] if stop == signal.SIGTERM and ends and ends[-1] > sent else sent))
        site.processes[name].wait()
        # The job of a killed etcdctl runs on.
        with suppress(ProcessLookupError):
            os.kill(job, signal.SIGTERM)
        start(name)
    return statistics.median(times) * 1000


def jobs() -> None:
    """Times the move of a job, beside `etcdctl lock` with a lease as long as ours with its stopping time."""
    for label in ("folkmoot", "etcd"):
        with new_site() as site:
            etcd = site.start_etcd() if label == "etcd" else None

            def start(name: str, site: Site = site, etcd: str | None = etcd) -> None:
                ours = [program("node"), "run", "--on-leader", "--voters=3", f"--name={name}", f"--data-dir={name}"]
                ours += [f"--port={site.peers[name].split(':')[1]}", *(f"--leader={at}" for at in site.peers.values())]
                theirs = ["etcdctl", f"--endpoints={etcd}", "lock", "--ttl=3", "job"]
                site.start(name, [*(theirs if etcd else ours), "--", "bash", "-c", JOB, name])

            for name in NAMES:
                start(name)
            stopped, killed = (moves(site, start, stop) for stop in (signal.SIGTERM, signal.SIGKILL))
            with suppress(ProcessLookupError):
                os.kill(int([line for line in site.lines("journal") if "begin" in line][-1].split()[3]), signal.SIGTERM)
            print(f"{label}: a job moves in {stopped:.0f} ms after SIGTERM, and in {killed:.0f} ms after SIGKILL")


def etcd_rate(site: Site, leader: str, method: str, fields: list[bytes], count: int) -> float:
    """Returns the gRPC calls a second that etcd answers. Its reads are linearizable by default."""
    message = b"".join(bytes([number << 3 | 2, len(field)]) + field for number, field in enumerate(fields, 1))
    (site.home / "body").write_bytes(len(message).to_bytes(5, "big") + message)
    command = ["h2load", f"-n{count}", f"-m{IN_FLIGHT}", "-Hcontent-type: application/grpc", f"-d{site.home}/body"]
    before = etcd_status(leader)["revision"]
    report = subprocess.check_output([*command, f"http://{leader}/etcdserverpb.KV/{method}"], text=True)
    written = etcd_status(leader)["revision"] - before
    if f"{count} succeeded" not in report or written != (count if method == "Put" else 0):
        sys.exit(f"etcd did not do as asked:\n{report}")
    return float(re.findall(r"([\d.]+) req/s", report)[0])


def kv_rate(site: Site, request: bytes, answer: bytes, count: int) -> float:
    """Returns the requests a second that the leader of the key-value example answers."""
    began = time.monotonic()
    if set(ask(site.clients[NAMES[0]], [request] * count)) != {answer}:
        sys.exit("the example did not do as asked")
    return count / (time.monotonic() - began)


def requests() -> None:
    """Compares durable writes and linearizable reads of 100 bytes, in alternating rounds."""
    value = b"v" * 100
    with new_site() as ours, new_site() as theirs:
        leader = theirs.start_etcd()
        for name in NAMES:
            ours.start_kv(name)
        until_serving(ours)
        for label, request, answer, method, fields in (
            ("writes", b"set key %s\n" % value, b"ok", "Put", [b"key", value]),
            ("reads", b"get key\n", b"value " + value, "Range", [b"key"]),
        ):
            rounds = [
                (kv_rate(ours, request, answer, 100_000), etcd_rate(theirs, leader, method, fields, 20_000))
                for _ in range(ROUNDS)
            ]
            kv, etcd = (statistics.median(side) for side in zip(*rounds, strict=True))
            ratios = sorted(kv / etcd for kv, etcd in rounds)
            print(f"{label}: {kv:,.0f}/s, etcd {etcd:,.0f}/s: {kv / etcd:.1f} x ({ratios[0]:.1f} to {ratios[-1]:.1f})")


def keep(entries: int = 2_000_000, keys: int = 200_000) -> None:
    """Writes far more than the 100 MiB that members keep, to 50 MiB of state, and then replaces a member."""

    def value(number: int) -> bytes:
        return b"%0255d" % number

    with new_site() as site:
        for name in NAMES:
            site.start_kv(name, KV_TIMEOUT_MS="500")
        until_serving(site)
        told, peak, slowest, over = len(site.lines("a.out")), 0, 0.0, threading.Event()

        def watch() -> None:
            nonlocal peak, slowest
            while not over.wait(0.05):
                sizes = subprocess.run(["du", "-sB1", *NAMES], cwd=site.home, capture_output=True, text=True).stdout
                peak, asked = max(peak, *(int(line.split()[0]) for line in sizes.splitlines())), time.monotonic()
                list(ask(site.clients[NAMES[0]], [b"missing\n"]))
                slowest = max(slowest, time.monotonic() - asked)

        watcher, began = threading.Thread(target=watch), time.monotonic()
        watcher.start()
        try:
            writes = (b"set %06d %s\n" % (number % keys, value(number)) for number in range(entries))
            answers, written = set(ask(site.clients[NAMES[0]], writes, 256)), time.monotonic()
            site.processes["c"].kill()
            site.processes["c"].wait()
            shutil.rmtree(site.home / "c")
            site.start_kv("c", KV_TIMEOUT_MS="500")
            until(lambda: any(line.startswith("serving") for line in site.lines("c.out")))
            until(lambda: list(ask(site.clients["c"], [b"get ready\n"])) == [b"value 1"])
            joined = time.monotonic()
        finally:
            over.set()
            watcher.join()
        state = ask(site.clients["c"], (b"peek %06d\n" % key for key in range(keys)))
        if answers != {b"ok"} or list(state) != [b"value " + value(entries - keys + key) for key in range(keys)]:
            sys.exit(f"the newcomer's state differs, or a write failed: {answers}")
        print(f"{entries:,} entries in {written - began:.0f} s; the largest data directory had {peak / MIB:.0f} MiB")
        print(f"a newcomer had the same state after {joined - written:.1f} s")
        changes = len(site.lines("a.out")) - told
        print(f"{changes} changes of leader at a timeout of 500 ms; the leader answered within {slowest * 1000:.0f} ms")


if __name__ == "__main__":
    benchmarks: dict[str, Callable[[], None]] = {"jobs": jobs, "requests": requests, "keep": keep}
    if len(sys.argv) < 2 or not set(sys.argv[2:]) <= set(benchmarks):
        sys.exit(__doc__)
    for chosen in sys.argv[2:] or benchmarks:
        benchmarks[chosen]()
