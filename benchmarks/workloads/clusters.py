"""Folkmoot and etcd behind one interface: three members, each with a host and a disk, that keep one job running."""

import base64
import json
import socket
import subprocess
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import closing, suppress
from functools import partial
from http.client import HTTPConnection
from itertools import pairwise
from pathlib import Path

from harness.disk import Disk
from harness.launcher import Event, Process, until
from harness.namespaces import Network

from .networks import ETCD_LEADER, leader_changes
from .options import NODE
from .services import journaled
from .trio import NAMES, Trio

# Writes down its host and the id of its process. It has no child that could outlive it.
JOB = 'echo "begin $0 $$" >>journal; exec sleep 600'


class Cluster(ABC):
    """A group that is ready, with default timing and the job on its leader's host. It ends with its site."""

    # The member that leads at first, a follower that may be slowed, and the follower that takes the writes.
    leader: str
    follower: str
    entrance: str

    def __init__(self, site: Trio) -> None:
        self.site = site
        self.hosts = dict(zip(NAMES, Network(site, len(NAMES), delay=0).hosts, strict=True))
        self.disks = {name: Disk(site) for name in NAMES}
        site.peers = {name: f"{host.ip}:8000" for name, host in self.hosts.items()}
        for name in NAMES:
            self.disks[name].use(partial(site.start, name, self.hosts[name].command(*self.command(name))))

    @abstractmethod
    def command(self, name: str) -> list[str]:
        """Returns the command line of a member."""

    @abstractmethod
    def writes(self, text: str) -> Iterator[bool]:
        """Writes one entry at each step, waits, and yields whether it was confirmed. Needs a thread of its own."""

    @abstractmethod
    def leader_changes(self, since: float) -> int:
        """Returns how often the entrance has seen the lead pass to a different member."""

    def kill(self, name: str) -> None:
        """Kills a member, and with it any job on its host."""
        self.site.processes[name].kill()

    def working(self) -> list[str]:
        """Returns the hosts on which the job's process is alive."""
        latest = {name: pid for name, pid in journaled(self.site, "begin")}
        # A zombie still has its directory in /proc, but no program.
        return [name for name, pid in latest.items() if Path(f"/proc/{pid}/exe").exists()]


class Folkmoot(Cluster):
    """Three of `folkmoot run --on-leader`. Entries are chat messages, sent through the control socket."""

    leader, follower, entrance = NAMES

    def __init__(self, site: Trio) -> None:
        super().__init__(site)
        self.leaders = [(0.0, self.leader)]
        self.confirmations: dict[str, threading.Event] = {}
        until(lambda: self.working() == [self.leader])
        until(self.is_complete, pause=0.2)
        events = self.connect()
        events.sendall(b'{"do":"events"}\n')
        threading.Thread(target=self.follow, args=[events], daemon=True).start()

    def command(self, name: str) -> list[str]:
        options = [*self.site.voter(name), "--insecure", f"--bind={self.hosts[name].ip}"]
        options += [f"--control={self.socket_path(name)}", f"--priority={len(NAMES) - NAMES.index(name)}"]
        return [NODE, "run", "--on-leader", "--restart=always", *options, "--", "bash", "-c", JOB, name]

    def writes(self, text: str) -> Iterator[bool]:
        with self.connect() as connection, connection.makefile() as replies:
            while True:
                connection.sendall(json.dumps({"do": "say", "text": text}).encode() + b"\n")
                reply = json.loads(replies.readline())
                yield reply["event"] == "reply" and self.confirmation(reply["message"]).wait()

    def leader_changes(self, since: float) -> int:
        return sum(at >= since and old != new for (_, old), (at, new) in pairwise(self.leaders))

    def socket_path(self, name: str) -> str:
        return f"{self.site.home / name}.socket"

    def connect(self) -> socket.socket:
        connection = socket.socket(socket.AF_UNIX)
        connection.connect(self.socket_path(self.entrance))
        return connection

    def is_complete(self) -> bool:
        command = [NODE, "status", "--json", f"--control={self.socket_path(self.entrance)}"]
        asked = subprocess.run(command, capture_output=True)
        status: Event = json.loads(asked.stdout) if asked.returncode == 0 else {}
        return status.get("voters") == len(NAMES) and not status["missing"]

    def confirmation(self, message: str) -> threading.Event:
        # Either the reply or the event may be read first.
        return self.confirmations.setdefault(message, threading.Event())

    def follow(self, events: socket.socket) -> None:
        """Notes confirmations and leaders until the entrance ends."""
        with events, events.makefile() as lines, suppress(ConnectionError):
            for event in (json.loads(line) for line in lines if line.endswith("\n")):
                if event["event"] == "confirmed":
                    self.confirmation(event["id"]).set()
                elif event["event"] == "leader" and event["name"]:
                    self.leaders.append((time.monotonic(), event["name"]))


class Etcd(Cluster):
    """Three of etcd, each with an `etcdctl lock` beside it. Entries are puts, sent through the JSON gateway."""

    def __init__(self, site: Trio) -> None:
        super().__init__(site)
        until(lambda: all(site.processes[name].find("(ready to serve client requests)") for name in NAMES))
        elected = {at: name for name in NAMES for at, _ in site.processes[name].find("(became leader)")}
        self.leader = elected[max(elected)]
        self.follower, self.entrance = (name for name in NAMES if name != self.leader)
        self.stopped = {name: threading.Event() for name in NAMES}
        for name in (self.leader, self.follower, self.entrance):
            contender = threading.Thread(target=self.contend, args=[name])
            contender.start()
            site.callback(contender.join)
            site.callback(self.stopped[name].set)
            until(self.working)

    def command(self, name: str) -> list[str]:
        cluster = ",".join(f"{peer}=http://{address}" for peer, address in self.site.peers.items())
        urls = [f"--{kind}-peer-urls=http://{self.site.peers[name]}" for kind in ("listen", "initial-advertise")]
        return ["etcd", f"--name={name}", f"--initial-cluster={cluster}", *urls]

    def writes(self, text: str) -> Iterator[bool]:
        self.hosts[self.entrance].enter()
        put = {"key": base64.b64encode(b"key").decode(), "value": base64.b64encode(text.encode()).decode()}
        with closing(HTTPConnection("127.0.0.1:2379")) as connection:
            while True:
                connection.request("POST", "/v3/kv/put", json.dumps(put))
                yield "header" in json.load(connection.getresponse())

    def leader_changes(self, since: float) -> int:
        return leader_changes([self.site.processes[self.entrance]], ETCD_LEADER, since)

    def kill(self, name: str) -> None:
        self.stopped[name].set()
        super().kill(name)

    def contend(self, name: str) -> None:
        """Runs the job on a host whenever it holds the lock, with a lease as long as ours with its stopping time."""
        # Given the job as its command, etcdctl would leave it running after the lease has expired. Without a command,
        # it prints its key once it holds the lock, and exits when it loses it.
        command = self.hosts[name].command("etcdctl", "lock", "--ttl=3", "job")
        stopped = self.stopped[name]
        while not stopped.wait(0.1):
            lock = Process(self.site, command, subprocess.DEVNULL)
            job = None
            while lock.child.poll() is None and not stopped.wait(0.05):
                if lock.lines and not job:
                    job = Process(self.site, ["bash", "-c", JOB, name])
            lock.kill()
            if job:
                job.kill()
