"""Starts members and other programs for the scripts, talks to them, and ends them."""

import itertools
import json
import os
import random
import re
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing, suppress
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from queue import SimpleQueue
from typing import Any, TypeVar
from urllib.parse import urlsplit

T = TypeVar("T")
Event = dict[str, Any]

# In seconds, for an event and for an answer. A busy machine needs a fraction of it.
PATIENCE = 60
# These lie below the ephemeral ports, so no connection takes one while its member is down.
PORTS = itertools.cycle(random.sample(range(10_000, 20_000), 10_000))


def free_port() -> int:
    while True:
        port = next(PORTS)
        with suppress(OSError), socket.create_server(("127.0.0.1", port)):
            return port


def until(look: Callable[[], T | None], seconds: float = PATIENCE, pause: float = 0.05) -> T:
    """Polls for a true value, and returns it."""
    deadline = time.monotonic() + seconds
    while not (found := look()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"the condition did not hold within {seconds} s")
        time.sleep(pause)
    return found


class Site(ExitStack):
    """A temporary directory in which processes run. The end of the `with` block kills them and deletes it."""

    def __init__(self) -> None:
        super().__init__()
        self.home = Path(self.enter_context(tempfile.TemporaryDirectory()))


class Process:
    """A running program, and each line of its output with its time."""

    def __init__(
        self, site: Site, command: Sequence[str], stderr: int | None = subprocess.STDOUT, /, **variables: str
    ) -> None:
        self.command, self.lines = command, list[tuple[float, str]]()
        pipe, env = subprocess.PIPE, os.environ | variables
        self.child = subprocess.Popen(
            command, cwd=site.home, env=env, stdin=pipe, stdout=pipe, stderr=stderr, encoding="utf-8", errors="replace"
        )
        site.callback(self.kill)
        # Nothing joins this thread, because a child of the program may keep the output open.
        threading.Thread(target=self.read, daemon=True).start()

    def finish(self) -> int:
        """Closes the input, at which a member leaves, and returns the exit code."""
        assert self.child.stdin
        with suppress(BrokenPipeError):
            self.child.stdin.close()
        return self.child.wait(PATIENCE)

    def kill(self) -> None:
        self.child.kill()
        self.finish()

    def find(self, pattern: str, since: float = 0) -> list[tuple[float, str]]:
        """Returns the time and the first group of each match in the output."""
        return [(at, found[1]) for at, line in self.lines[:] if at >= since and (found := re.search(pattern, line))]

    def peak_mib(self) -> int:
        """Returns the most memory that it has used."""
        return self.counter("status", "VmHWM") // 1024

    def written(self) -> int:
        """Returns the bytes that it has sent to the disk, which the kernel counts in whole pages."""
        return self.counter("io", "write_bytes")

    def cpu_seconds(self) -> float:
        """Returns the processor time of the threads that it has."""
        threads = Path(f"/proc/{self.child.pid}/task").glob("*/schedstat")
        return sum(int(file.read_text().split()[0]) for file in threads) / 1e9

    def counter(self, file: str, name: str) -> int:
        return int(Path(f"/proc/{self.child.pid}/{file}").read_text().split(f"\n{name}:")[1].split()[0])

    def read(self) -> None:
        for line in self.child.stdout or ():
            self.lines.append((time.monotonic(), line))


class Member(Process):
    """A member that speaks JSON and is ready. It joins through the members `via`.

    `last` holds its latest event of each kind.
    """

    def __init__(self, site: Site, command: Sequence[str], *via: "Member", stderr: int | None = None) -> None:
        self.last, self.answers = dict[str, Event](), SimpleQueue[Event]()
        seeds = [f"--leader={other.last['ready']['address']}" for other in via]
        super().__init__(site, [*command, "--json", *seeds], stderr)
        self.command = [*command, *seeds]
        self.answer()

    def tell(self, do: str, **fields: object) -> None:
        """Sends a command without waiting for its reply."""
        print(json.dumps({"do": do, **fields}), file=self.child.stdin, flush=True)

    def ask(self, do: str, **fields: object) -> Event:
        """Sends a command that must succeed, and returns its reply."""
        self.tell(do, ref="asked", **fields)
        return self.answer()

    def answer(self) -> Event:
        event = self.answers.get(timeout=PATIENCE)
        return sys.exit(event["message"]) if event["event"] == "error" else event

    def read(self) -> None:
        # A kill may cut the last line short.
        for line in (line for line in self.child.stdout or () if line.endswith("\n")):
            event = json.loads(line)
            self.note(line, event)
            self.last[event["event"]] = event
            if event["event"] == "ready" or event.get("ref") == "asked":
                self.answers.put(event)
        self.answers.put({"event": "error", "message": f"this member ended early: {' '.join(self.command)}"})

    def note(self, line: str, event: Event) -> None:
        """Records an event. A subclass may keep less."""
        self.lines.append((time.monotonic(), line))


class Refused(Exception):
    """A request has failed."""


class Visitor:
    """Somebody with a link to a page."""

    def __init__(self, link: str) -> None:
        self.page, self.token = link.split("#")

    def request(self, method: str, path: str, body: bytes) -> Event:
        """Returns the reply to a request, which has a connection of its own."""
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        try:
            with closing(HTTPConnection(urlsplit(self.page).netloc, timeout=PATIENCE)) as connection:
                connection.request(method, path, body, headers)
                answer = connection.getresponse()
                content = answer.read()
        except (OSError, HTTPException) as error:
            raise Refused(type(error).__name__) from error
        reply: Event = json.loads(content) if answer.status == 200 else {"code": f"HTTP {answer.status}"}
        if reply.get("event") != "reply":
            raise Refused(reply["code"])
        return reply

    def act(self, do: str, **fields: object) -> Event:
        """Gives a command."""
        return self.request("POST", "/do", json.dumps({"do": do, **fields}).encode())

    def upload(self, size: int = 1000) -> Event:
        """Sends a file that nobody has yet."""
        return self.request("PUT", "/files?name=notes", os.urandom(size))

    def join(self, name: str) -> "Visitor":
        """Joins by the link for guests."""
        return Visitor(f"{self.page}#{self.act('join', name=name)['token']}")
