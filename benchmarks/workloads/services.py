"""scripts/bench --services [jobs] [requests] [keep] [claims] [--build FOLDER]

Measures services on loopback, with three members, beside three of etcd.

--build also measures the `node` and `kv` in FOLDER, in turn with this build. The benchmark starts etcd itself, and
needs `etcd`, `etcdctl` and `h2load` (Debian: etcd-server, etcd-client, nghttp2-client). `claims` needs only
`faketime`. TMPDIR should be on a disk.
"""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, suppress
from functools import partial
from itertools import count, islice
from pathlib import Path
from statistics import median

from harness.launcher import Member, Site, until

from .options import PROGRAMS, parse, require
from .trio import IN_FLIGHT, NAMES, ROUNDS, Trio, port

# The folder of each build under test, by its label.
Builds = dict[str, Path]

MIB = 1 << 20

# Writes down when it begins, with the id of its process, and when SIGTERM ends it. It opens the journal only once,
# so the last job cannot recreate the file while the directory is being deleted.
JOB = """exec >>journal; trap 'echo "end $EPOCHREALTIME"; kill $!; exit' TERM
echo "begin $EPOCHREALTIME $0 $$"; sleep 600 & wait"""


def compare(title: str, form: str, sides: Mapping[str, Callable[[], float]]) -> None:
    """Measures the sides in turn. Prints each median, and the ratio of the first to it with its range over rounds."""
    rounds = [[measure() for measure in sides.values()] for _ in range(ROUNDS)]
    columns = list(zip(*rounds, strict=True))
    print(title)
    for label, values in zip(sides, columns, strict=True):
        ratios = [our / their for our, their in zip(columns[0], values, strict=True)]
        ratio = f"  ours is {median(columns[0]) / median(values):.2f} x that ({min(ratios):.2f} to {max(ratios):.2f})"
        print(f"  {label:12}{median(values):10{form}}{'' if values is columns[0] else ratio}", flush=True)


def start_etcd(site: Trio) -> str:
    """Starts three members of etcd, and returns the address of their leader."""
    cluster = ",".join(f"{name}=http://{address}" for name, address in site.peers.items())
    for name in NAMES:
        options = [f"--{urls}-urls=http://{site.peers[name]}" for urls in ("listen-peer", "initial-advertise-peer")]
        options += [f"--{urls}-urls=http://{site.clients[name]}" for urls in ("listen-client", "advertise-client")]
        site.start(f"etcd-{name}", ["etcd", f"--name={name}", f"--initial-cluster={cluster}", *options])

    def leads(address: str) -> bool:
        return bool(status := etcd_status(address)) and status.get("leader") == status["member_id"]

    return until(lambda: next(filter(leads, site.clients.values()), None))


def etcd_status(address: str) -> dict[str, int]:
    """Returns the revision and the ids of a member of etcd, or nothing before it is ready."""
    asked = subprocess.run(["etcdctl", f"--endpoints={address}", "-wjson", "endpoint", "status"], capture_output=True)
    status = json.loads(asked.stdout)[0]["Status"] if asked.returncode == 0 else {"header": {}}
    return {**status, **status["header"]} if status["header"] else {}


def ask(address: str, requests: Iterable[bytes], in_flight: int = IN_FLIGHT) -> Iterator[bytes]:
    """Yields the answers of the key-value example, with so many requests under way on one connection."""
    with socket.create_connection(("127.0.0.1", port(address))) as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        unsent, unanswered, rest = iter(requests), 0, b""
        while (batch := list(islice(unsent, in_flight - unanswered))) or unanswered:
            connection.sendall(b"".join(batch))
            *answers, rest = (rest + (connection.recv(MIB) or sys.exit("a member hung up"))).split(b"\n")
            unanswered += len(batch) - len(answers)
            yield from answers


def start_kv(site: Trio, build: Path, names: list[str], **variables: str) -> None:
    """Starts members of the key-value example, and waits until they serve."""
    for name in names:
        command = [str(build / "kv"), name, name, site.peers[name], site.clients[name], *site.peers.values()]
        site.start(name, command, KV_PRIORITY=str(int(name == NAMES[0])), **variables)
    until(lambda: all(site.processes[name].find("^(serving)") for name in names))


def found_kv(site: Trio, build: Path, **variables: str) -> None:
    """Starts all members of the key-value example, and waits until they vote and the first of them leads."""
    start_kv(site, build, NAMES, **variables)
    probe = [b"set ready 1\n", b"missing\n"]
    until(lambda: all(list(ask(address, probe)) == [b"ok", b"0"] for address in site.clients.values()))
    until(lambda: site.processes["a"].lines[-1][1] == "a leads\n")


def journaled(site: Trio, kind: str) -> list[list[str]]:
    """Returns what jobs have written down after the word `begin` or `end`."""
    return [line.split()[1:] for line in site.journal() if line.startswith(kind)]


def end_jobs(begun: list[list[str]]) -> None:
    """Ends these jobs of the journal, because a job outlives a killed etcdctl."""
    for *_, pid in begun:
        with suppress(ProcessLookupError):
            os.kill(int(pid), signal.SIGTERM)


def move(site: Trio, stop: signal.Signals) -> float:
    """Returns the time to the next job in ms, from the end of the last after SIGTERM and from a kill."""
    # The member that came back has joined, and the lead has settled.
    time.sleep(3)
    before = until(lambda: journaled(site, "begin"))
    _, name, job = before[-1]
    runner, sent = site.processes[name], time.time()
    # etcdctl passes no signal on to its job.
    os.kill(int(job) if runner.command[0] == "etcdctl" and stop == signal.SIGTERM else runner.child.pid, stop)
    began = float(until(lambda: journaled(site, "begin")[len(before) :])[0][0])
    ends = [float(at) for [at] in journaled(site, "end") if stop == signal.SIGTERM]
    runner.finish()
    end_jobs(before[-1:])
    site.start(name, runner.command)
    return (began - max([sent, *ends])) * 1000


def jobs(stack: ExitStack, builds: Builds) -> None:
    """Times the move of a job, beside `etcdctl lock` with a lease as long as ours with its stopping time."""
    require("etcd", "etcdctl")
    sites = {label: stack.enter_context(Trio()) for label in [*builds, "etcd"]}
    # Callbacks run in reverse order, so by then no etcdctl is left to start another job.
    sites["etcd"].callback(lambda: end_jobs(journaled(sites["etcd"], "begin")[-1:]))
    lock = ["etcdctl", f"--endpoints={start_etcd(sites['etcd'])}", "lock", "--ttl=3", "job"]
    for name in NAMES:
        job = ["--", "bash", "-c", JOB, name]
        sites["etcd"].start(name, [*lock, *job])
        for label, build in builds.items():
            sites[label].start(name, [str(build / "node"), "run", "--on-leader", *sites[label].voter(name), *job])
    for stop in (signal.SIGTERM, signal.SIGKILL):
        sides = {label: partial(move, site, stop) for label, site in sites.items()}
        compare(f"a job's move after {stop.name}, ms", ",.1f", sides)


def etcd_rate(site: Trio, leader: str, method: str, fields: list[bytes], count: int) -> float:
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


def kv_rate(site: Trio, request: bytes, answer: bytes, count: int) -> float:
    """Returns the requests a second that the leader of the key-value example answers."""
    began = time.monotonic()
    if set(ask(site.clients[NAMES[0]], [request] * count)) != {answer}:
        sys.exit("the example did not do as asked")
    return count / (time.monotonic() - began)


def requests(stack: ExitStack, builds: Builds) -> None:
    """Compares durable writes and linearizable reads of 100 bytes."""
    require("etcd", "etcdctl", "h2load")
    sites = {label: stack.enter_context(Trio()) for label in [*builds, "etcd"]}
    leader, value = start_etcd(sites["etcd"]), b"v" * 100
    for label, build in builds.items():
        found_kv(sites[label], build)
    for title, request, answer, method, fields in (
        ("durable writes/s", b"set key %s\n" % value, b"ok", "Put", [b"key", value]),
        ("linearizable reads/s", b"get key\n", b"value " + value, "Range", [b"key"]),
    ):
        sides = {label: partial(kv_rate, sites[label], request, answer, 100_000) for label in builds}
        compare(title, ",.0f", sides | {"etcd": partial(etcd_rate, sites["etcd"], leader, method, fields, 20_000)})


def overfill(build: Path, entries: int = 2_000_000, keys: int = 200_000) -> None:
    """Writes far more than the 100 MiB that members keep, to 50 MiB of state, and then replaces a member."""

    def value(number: int) -> bytes:
        return b"%0255d" % number

    with Trio() as site:
        found_kv(site, build, KV_TIMEOUT_MS="500")
        leader = site.processes["a"]
        told, before, peak, slowest, over = len(leader.lines), leader.written(), 0, 0.0, threading.Event()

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
            # An update is a key of six bytes and its value.
            wrote, updates = leader.written() - before, entries * (6 + len(value(0)))
            site.processes["c"].kill()
            shutil.rmtree(site.home / "c")
            start_kv(site, build, ["c"], KV_TIMEOUT_MS="500")
            until(lambda: list(ask(site.clients["c"], [b"get ready\n"])) == [b"value 1"])
            joined = time.monotonic()
        finally:
            over.set()
            watcher.join()
        state = ask(site.clients["c"], (b"peek %06d\n" % key for key in range(keys)))
        if answers != {b"ok"} or list(state) != [b"value " + value(entries - keys + key) for key in range(keys)]:
            sys.exit(f"the newcomer's state differs, or a write failed: {answers}")
        print(f"{entries:,} entries in {written - began:.0f} s; the largest data directory had {peak / MIB:.0f} MiB")
        print(f"the leader wrote {wrote / MIB:,.0f} MiB to disk: {wrote / updates:.2f} bytes for each byte of updates")
        print(f"a newcomer had the same state after {joined - written:.1f} s")
        changes = len(leader.lines) - told
        print(f"{changes} changes of leader at a timeout of 500 ms; the leader answered within {slowest * 1000:.0f} ms")


def keep(_: ExitStack, builds: Builds) -> None:
    """Overfills a group of each build, one after the other."""
    for label, build in builds.items():
        print(f"retention, {label}:")
        overfill(build)


def claims(running: ExitStack, builds: Builds) -> None:
    """Times the runs of new once-keys at a sole voter whose record is full, and at one whose record is empty."""
    require("faketime")
    site = running.enter_context(Site())
    keys = (f"job-{chr(ord('a') + number % 20)}-{number}" for number in count())

    def member(name: str, *before: str) -> Member:
        options = [f"--{option}={name}" for option in ("name", "group", "data-dir")] + [f"--control={name}.sock"]
        return Member(site, [*before, str(builds["ours"] / "node"), "--voters=1", "--port=0", *options])

    def run(name: str, runs: int) -> float:
        """Returns the microseconds for each run."""
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(str(site.home / f"{name}.sock"))
            lines = connection.makefile("rw", buffering=1)
            began = time.perf_counter()
            for key in islice(keys, runs):
                for command in {"do": "once", "key": key, "wait_ms": 10_000}, {"do": "finish", "code": 0}:
                    print(json.dumps(command), file=lines, flush=True)
                    if (reply := json.loads(lines.readline()))["event"] != "reply":
                        sys.exit(reply["message"])
            return (time.perf_counter() - began) / runs * 1e6

    # Only keys that are over an hour old make room for new ones.
    earlier = member("full", "faketime", "--exclude-monotonic", "-f", "-2h")
    run("full", 10_000)
    earlier.finish()
    member("full")
    member("empty")
    compare("µs for a claim and its end", ".0f", {name: partial(run, name, 40) for name in ("full", "empty")})


if __name__ == "__main__":
    parts: dict[str, Callable[[ExitStack, Builds], None]]
    parts = {"jobs": jobs, "requests": requests, "keep": keep, "claims": claims}
    given = parse(__doc__, parts, build="")
    folders = {"ours": PROGRAMS} | ({"other build": Path(given.build).resolve()} if given.build else {})
    require(*(str(folder / name) for folder in folders.values() for name in ("node", "kv")))
    for part in given.parts:
        with ExitStack() as running:
            parts[part](running, folders)
