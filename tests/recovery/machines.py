"""The members of one round, on loopback, and the requests that clients make of them."""

import json
import os
import secrets
import signal
import socket
import subprocess
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPException

from harness.launcher import PATIENCE, Process, Refused, Site, free_port, until

# In seconds. A member without a quorum gives up sooner.
ANSWER_TIME = 15


def eventually(what, condition):
    """Waits until the condition returns something true without being refused, and returns that."""
    refusal = None

    def look():
        nonlocal refusal
        try:
            return condition()
        except Refused as error:
            refusal = error

    try:
        return until(look, pause=0.3)
    except TimeoutError:
        raise AssertionError(f"not within {PATIENCE} s: {what}; last refusal: {refusal}") from None


class Fleet(Site):
    """All machines of a round. They share a group's name and secret."""

    def __init__(self):
        super().__init__()
        self.group = f"recovery-{secrets.token_hex(4)}"
        self.machines = []

    def run(self, *command):
        """Returns the output of a command that must succeed."""
        outcome = subprocess.run(command, cwd=self.home, capture_output=True, text=True, timeout=PATIENCE)
        assert outcome.returncode == 0, outcome
        return outcome.stdout

    def write_private(self, name, text):
        (self.home / name).touch(mode=0o600)
        (self.home / name).write_text(text)


class Machine:
    """A member's data directory and ports. Its `label` names the directory, since members' names repeat."""

    def __init__(self, fleet, label, name, program):
        self.fleet = fleet
        self.label = label
        self.name = name
        self.program = program
        self.port = free_port()
        self.consul_port = free_port()
        self.control = fleet.home / f"{label}.socket"
        self.role = []
        self.runs = []
        fleet.machines.append(self)

    def serve_with(self, servers):
        """Starts it as one of these servers."""
        self.role = ["--voters=3", f"--group={self.fleet.group}", "--secret-file=secret"]
        self.role += [f"--leader=127.0.0.1:{server.port}" for server in servers]
        self.start()

    def observe(self, inviter):
        """Starts it as a laptop."""
        self.fleet.write_private("invitation", inviter.run("invite", f"--advertise=127.0.0.1:{inviter.port}"))
        self.role = ["open", self.fleet.group, "--invite-file=invitation", "--discover=false", "--locks"]
        self.start()

    def start(self):
        """Starts or wakes the member, unless it runs."""
        if self.is_running():
            self.runs[-1].child.send_signal(signal.SIGCONT)
            return
        options = [f"--name={self.name}", f"--data-dir={self.label}", f"--control={self.control}", "--headless", "-v"]
        options += ["--bind=127.0.0.1", f"--port={self.port}", f"--consul={self.consul_port}", "--join-timeout=60"]
        # Slow heartbeats leave the processors to the other rounds.
        options += ["--heartbeat=500", "--timeout=2000"]
        self.runs.append(Process(self.fleet, [self.program, *self.role, *options]))

    def kill(self):
        self.runs[-1].kill()

    def suspend(self):
        self.runs[-1].child.send_signal(signal.SIGSTOP)

    def is_running(self):
        return bool(self.runs) and self.runs[-1].child.poll() is None

    def log(self):
        return "".join(line for run in self.runs for _, line in run.lines)

    def run(self, *words):
        return self.fleet.run(self.program, *words, f"--control={self.control}")

    def ask(self, do, **fields):
        with self.connect() as ask:
            return ask(do, **fields)

    @contextmanager
    def connect(self):
        """Yields a function that gives commands over one connection to the control socket."""

        def ask(do, **fields):
            connection.sendall(json.dumps({"do": do, **fields}).encode() + b"\n")
            for event in map(json.loads, lines):
                if event["event"] == "reply":
                    return event
                if event["event"] == "error":
                    raise Refused(f"{self.label}: {event['message']}")
            raise Refused(f"{self.label} hung up")

        try:
            with socket.socket(socket.AF_UNIX) as connection, connection.makefile() as lines:
                connection.settimeout(ANSWER_TIME)
                connection.connect(os.fspath(self.control))
                yield ask
        except OSError as error:
            raise Refused(f"{self.label}: {error}") from error

    def kv(self, method, path, body=None, timeout=ANSWER_TIME):
        """Returns the answer of the Consul API, which is an empty list if no key matches."""
        try:
            with closing(HTTPConnection("127.0.0.1", self.consul_port, timeout=timeout)) as connection:
                connection.request(method, f"/v1/kv/{path}", body)
                answer = connection.getresponse()
                content = answer.read().decode()
        except (OSError, HTTPException) as error:
            raise Refused(f"{self.label}: {error}") from error
        if answer.status not in (200, 404):
            raise Refused(f"{self.label}: {content}")
        return json.loads(content or "[]")
