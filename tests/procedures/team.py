"""The members of one cell, on loopback: three servers and a laptop, or three laptops. Each has a page."""

import os
import shutil
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPException, HTTPResponse
from pathlib import Path
from unittest.mock import patch

from recovery.machines import Fleet, Machine, eventually

from harness.launcher import PATIENCE, Process, Refused, Visitor, free_port

PAGER = '--notify-person=cat >>"pages-$FOLKMOOT_PERSON.log"'


class Host(Machine):
    def __init__(self, team: "Team", name: str, program: str) -> None:
        super().__init__(team, f"{name}-{len(team.machines)}", name, program)
        self.web_port = free_port()
        self.secret = f"{self.label}.secret"
        self.is_on = False

    def serve(self, secret: str, *seeds: "Host") -> None:
        """Starts it as a server, with its own copy of the secret."""
        self.take_secret(secret)
        self.role = ["--voters=3", f"--group={self.fleet.group}", f"--secret-file={self.secret}", PAGER]
        self.role += [f"--leader=127.0.0.1:{seed.port}" for seed in seeds]
        self.start()

    def open(self, *options: str) -> None:
        """Starts it as a laptop. Later starts omit the options."""
        self.role = ["open", self.fleet.group, "--discover=false"]
        if not self.fleet.servers:
            # These addresses stand in for discovery.
            self.role += [f"--leader=127.0.0.1:{host.port}" for host in self.fleet.running()]
            self.role.append(PAGER)
        self.start(*options)
        eventually(f"{self.label} answers", lambda: self.ask("status"))

    def accept_invitation(self, inviter: "Host", *options: str) -> None:
        self.fleet.write_private("invitation", inviter.run("invite", f"--advertise=127.0.0.1:{inviter.port}"))
        self.open("--invite-file=invitation", *options)

    def take_secret(self, secret: str) -> None:
        shutil.copy(self.fleet.home / secret, self.fleet.home / self.secret)

    def start(self, *options: str) -> None:
        command = [self.program, *self.role, *options, f"--name={self.name}", f"--data-dir={self.label}", "--headless"]
        command += ["--bind=127.0.0.1", f"--port={self.port}", f"--web={self.web_port}", f"--control={self.control}"]
        # A busy machine must not look like a partition, in which both sides page.
        command += ["--heartbeat=500", "--timeout=3000", "-v"]
        if self.fleet.servers:
            command.append(f"--consul={self.consul_port}")
        if self in self.fleet.servers:
            command += self.fleet.options
        self.runs.append(Process(self.fleet, command))
        self.is_on = True

    def kill(self) -> None:
        self.is_on = False
        super().kill()

    def terminate(self) -> None:
        self.runs[-1].child.terminate()

    def stop(self) -> None:
        self.terminate()
        self.await_exit(0)

    def resume(self) -> None:
        self.start()
        self.await_ready()

    def await_ready(self) -> None:
        eventually(f"{self.label} is ready", lambda: self.fetch("/ready"))

    def await_exit(self, code: int) -> None:
        self.is_on = False
        found = self.runs[-1].child.wait(2 * PATIENCE)
        assert found == code, f"{self.label} exits with {found} instead of {code}"

    def await_finding(self, kind: str) -> None:
        eventually(
            f"{self.label} finds {kind}", lambda: kind in [row["kind"] for row in self.ask("doctor")["findings"]]
        )

    def visit(self, token: str) -> Visitor:
        return Visitor(f"http://127.0.0.1:{self.web_port}/#{token}")

    def fetch(self, path: str, body: str | None = None) -> bytes:
        with self.request(path, body) as answer:
            return answer.read()

    @contextmanager
    def request(self, path: str, body: str | None = None, token: str = "") -> Iterator[HTTPResponse]:
        """Yields the page's answer to a GET, or to a POST if there is a body."""
        headers = {"Authorization": f"Bearer {token}", "Folkmoot-Devices": "1"} if token else {}
        try:
            with closing(HTTPConnection("127.0.0.1", self.web_port, timeout=PATIENCE)) as connection:
                connection.request("POST" if body else "GET", path, body, headers)
                answer = connection.getresponse()
                if answer.status != 200:
                    raise Refused(f"HTTP {answer.status}", answer.read())
                yield answer
        except (OSError, HTTPException) as error:
            raise Refused(f"{self.label}: {error}") from error


class Team(Fleet):
    """The machines of one cell. It sets this process's environment, so only one can exist at a time."""

    def __init__(self, program: str, old: str) -> None:
        super().__init__()
        self.program = program
        self.old = old
        self.servers: list[Host] = []
        # Every server gets these at its next start.
        self.options: list[str] = []
        self.enter_context(patch.dict(os.environ, HOME=str(self.home), XDG_DATA_HOME=str(self.home)))

    def found_on_servers(self, program: str) -> None:
        self.run(program, "secret", "new", "first.secret")
        self.servers = [Host(self, name, program) for name in ("alpha", "beta", "gamma")]
        for server in self.servers:
            server.serve("first.secret", *self.servers)
        self.await_ready()
        self.laptop = Host(self, "laptop", program)
        self.laptop.accept_invitation(self.servers[0])

    def found_on_laptops(self, program: str) -> None:
        first, *others = [Host(self, name, program) for name in ("kim", "lou", "mia")]
        first.open("--new")
        for laptop in others:
            laptop.accept_invitation(first)
        eventually("all vote", lambda: first.ask("status")["voters"] == 3)
        shutil.copy(self.home / first.label / "secret", self.home / "first.secret")

    def successor(self, old: Host, name: str) -> Host:
        """Returns a host with an empty disk, which has not started. One with the same name gets the same address."""
        new = Host(self, name, self.program)
        if name == old.name:
            new.port = old.port
        self.servers[self.servers.index(old)] = new
        return new

    def running(self) -> list[Host]:
        """Returns the hosts that the story has left on, including any that has crashed."""
        return [host for host in self.machines if host.is_on]

    def await_ready(self) -> None:
        for host in self.running():
            host.await_ready()

    def pass_night(self) -> None:
        """Stops all members, and starts them with their clocks a day later."""
        hosts = self.running()
        for host in hosts:
            host.stop()
        self.run("cc", "-shared", "-fPIC", "-o", "tomorrow.so", Path(__file__).with_name("tomorrow.c"))
        os.environ["LD_PRELOAD"] = str(self.home / "tomorrow.so")
        assert int(self.run("date", "+%s")) > time.time() + 23 * 3600, "the clock has not moved"
        for host in hosts:
            host.start()
        self.await_ready()

    def lines(self, file: str) -> list[str]:
        path = self.home / file
        return path.read_text().split("\n")[:-1] if path.exists() else []
