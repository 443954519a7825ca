"""Three members that serve Consul's API on loopback. MESH_PROGRAM is the path of the program."""

import os
import random
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from contextlib import closing, suppress
from http.client import HTTPConnection, HTTPException
from pathlib import Path

PROGRAM = Path(os.environ["MESH_PROGRAM"]).resolve()
PATIENCE = 120
# No other variable is inherited, because it could point a client at a real cluster.
ENVIRONMENT = {"PATH": os.environ["PATH"], "LC_ALL": "C.UTF-8", "CHECKPOINT_DISABLE": "1"}
# These lie below the ephemeral ports, so no connection takes one while its server is down.
PORTS = iter(random.sample(range(20_000, 32_000), 1_000))


def free_port():
    for port in PORTS:
        with suppress(OSError), socket.create_server(("127.0.0.1", port)):
            return port
    raise AssertionError("no port is free")


def eventually(what, condition):
    """Waits until the condition returns something true, and returns that."""
    deadline = time.monotonic() + PATIENCE
    while not (outcome := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {PATIENCE} s: {what}")
        time.sleep(0.2)
    return outcome


def attempt(*command):
    return subprocess.run(command, capture_output=True, text=True, env=ENVIRONMENT, timeout=PATIENCE)


def get(port, path):
    """Returns the body of an answer with the status 200, or else None."""
    with suppress(OSError, HTTPException), closing(HTTPConnection("127.0.0.1", port, timeout=10)) as connection:
        connection.request("GET", path)
        answer = connection.getresponse()
        return answer.read().decode() if answer.status == 200 else None


def kill(process):
    """Kills a process along with its process group."""
    if process.returncode is None:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


class Member:
    def __init__(self, case, name):
        self.case, self.name, self.port, self.consul_port = case, name, free_port(), free_port()
        self.address = f"127.0.0.1:{self.consul_port}"
        self.control = f"--control={case.folder / name}.socket"

    def start(self):
        options = [f"--name={self.name}", f"--data-dir={self.name}", f"--port={self.port}", self.control]
        options += ["--voters=3", "--keep=100MiB", f"--consul={self.consul_port}"]
        options += [f"--leader=127.0.0.1:{member.port}" for member in self.case.members]
        self.process = self.case.start(self.name, PROGRAM, "--headless", *options)

    def kill(self):
        kill(self.process)

    def leads(self):
        return attempt(PROGRAM, "leader", "--check", self.control).returncode == 0

    def serves(self):
        return get(self.consul_port, "/v1/session/list") is not None

    def attempt_kv(self, verb, *words):
        return attempt("consul", "kv", verb, f"-http-addr={self.address}", *words)

    def kv(self, *words):
        """Returns the output of `consul kv`, which must succeed."""
        outcome = self.attempt_kv(*words)
        self.case.assertEqual(outcome.returncode, 0, outcome.stderr)
        return outcome.stdout.removesuffix("\n")


class TrioCase(unittest.TestCase):
    """A test with a group of its own. If it fails, it prints the end of each process's output."""

    def run(self, result):
        with tempfile.TemporaryDirectory() as folder:
            self.folder, faults = Path(folder), len(result.failures + result.errors)
            super().run(result)
            if len(result.failures + result.errors) > faults:
                for log in sorted(self.folder.glob("*.log")):
                    print(f"--- {log.name}", *log.read_text().splitlines()[-30:], sep="\n", file=sys.stderr)
        return result

    def setUp(self):
        self.members = [Member(self, name) for name in ("alpha", "beta", "gamma")]
        for member in self.members:
            member.start()
        self.until_serving(self.members)

    def start(self, name, *command, **options):
        """Starts a process that ends with the test."""
        options |= {"cwd": self.folder, "env": ENVIRONMENT, "start_new_session": True}
        with open(self.folder / f"{name}.log", "ab") as log:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **options)
        self.addCleanup(kill, process)
        return process

    def until_serving(self, members):
        for member in members:
            eventually(f"{member.name} serves", member.serves)

    def roles(self):
        """Returns the leader, and then the two others."""
        leader = eventually("a member leads", lambda: next(filter(Member.leads, self.members), None))
        return leader, *(member for member in self.members if member is not leader)
