"""Folkmoot, Serf and etcd on the hosts of a network, each with its default timing."""

import json
import re
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack
from typing import Any

from .network import Host

TIMEOUT_SECONDS = 300


def until(holds: Callable[[], object]) -> float:
    """Polls a condition, and returns the seconds that it took."""
    began = time.monotonic()
    while not holds():
        if time.monotonic() > began + TIMEOUT_SECONDS:
            sys.exit("timed out")
        time.sleep(0.02)
    return time.monotonic() - began


class Process:
    """A running program, and each line of its output with its time."""

    def __init__(self, stack: ExitStack, command: list[str]) -> None:
        pipe = subprocess.PIPE
        self.child = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, text=True)
        stack.enter_context(self.child)
        self.lines: list[tuple[float, str]] = []
        reader = threading.Thread(target=self.read)
        reader.start()
        stack.callback(reader.join)
        stack.callback(self.child.kill)

    def read(self) -> None:
        """Records the output until it ends."""
        for line in self.child.stdout or ():
            self.lines.append((time.monotonic(), line))

    def find(self, pattern: str, since: float = 0) -> list[tuple[float, str]]:
        """Returns the time and the first group of each match in the output."""
        return [(at, found[1]) for at, line in self.lines[:] if at >= since and (found := re.search(pattern, line))]


class Member(Process):
    """A member of a Folkmoot group."""

    def __init__(self, stack: ExitStack, program: str, host: Host, first: Host) -> None:
        words = [program, "--json", "--insecure", "--control=none", f"--name={host.ip}", f"--bind={host.ip}"]
        words += ["--data-dir", stack.enter_context(tempfile.TemporaryDirectory())]
        super().__init__(stack, host.command(*words, *([] if host is first else [f"--leader={first.ip}"])))
        until(lambda: self.find('("event":"ready")'))

    def tell(self, **command: str) -> None:
        """Sends a command."""
        print(json.dumps(command), file=self.child.stdin, flush=True)

    def status(self) -> dict[str, Any]:
        """Asks for the status."""
        asked, pattern = time.monotonic(), '^(.*"ref":"status".*)'
        self.tell(do="status", ref="status")
        until(lambda: self.find(pattern, asked))
        return dict(json.loads(self.find(pattern, asked)[0][1]))


def group(stack: ExitStack, program: str, hosts: list[Host]) -> list[Member]:
    """Starts a member on each host, and waits until all vote."""
    members = [Member(stack, program, host, hosts[0]) for host in hosts]
    until(lambda: members[0].status()["voters"] == len(hosts))
    return members


def serf(stack: ExitStack, hosts: list[Host]) -> list[Process]:
    """Starts an agent on each host, and waits until all know each other."""
    words = ["serf", "agent", f"-retry-join={hosts[0].ip}"]
    agents = [Process(stack, host.command(*words, f"-node={host.ip}", f"-bind={host.ip}")) for host in hosts]
    until(lambda: all(len(agent.find("(EventMemberJoin)")) >= len(hosts) for agent in agents))
    return agents


def etcd(stack: ExitStack, hosts: list[Host]) -> list[Process]:
    """Starts a server on each host, and waits until all know a leader."""
    folder = stack.enter_context(tempfile.TemporaryDirectory())
    cluster = ",".join(f"{host.ip}=http://{host.ip}:2380" for host in hosts)

    def start(host: Host) -> Process:
        urls = [f"--{kind}-peer-urls=http://{host.ip}:2380" for kind in ("listen", "initial-advertise")]
        words = ["etcd", f"--name={host.ip}", f"--data-dir={folder}/{host.ip}", f"--initial-cluster={cluster}"]
        return Process(stack, host.command(*words, *urls))

    servers = [start(host) for host in hosts]
    until(lambda: all(server.find("(elected leader)") for server in servers))
    return servers
