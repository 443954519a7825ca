"""What the paging campaigns share: members on loopback, their hooks, and the command line."""

import argparse
import json
import secrets
import shutil
import socket
import tempfile
import traceback
from collections.abc import Callable
from contextlib import closing
from datetime import datetime, timezone
from http.client import HTTPConnection
from pathlib import Path
from typing import TypeVar

from harness.launcher import PATIENCE, Event, Member, Refused, Site, free_port, until

T = TypeVar("T")

NAMES = ["alice", "bob", "carol"]


def command_line(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("program", type=executable)
    return parser


def executable(text: str) -> str:
    path = str(Path(text).resolve())
    if not shutil.which(path):
        raise argparse.ArgumentTypeError(f"{text} is not a program")
    return path


def play(title: str, story: Callable[["Crew"], None]) -> bool:
    """Prints the outcome of a story, and returns true if it has passed. A failed one keeps its logs."""
    with Crew() as crew:
        try:
            story(crew)
        except Exception:
            announce(f"{traceback.format_exc()}{title}: FAILED; see {crew.keep_logs()}")
            return False
    announce(f"{title}: passed")
    return True


def announce(text: str) -> None:
    """Prints a text and its line break in one piece, because other stories may be printing too."""
    print(f"{text}\n", end="", flush=True)


def eventually(what: str, look: Callable[[], T | None], seconds: float = PATIENCE) -> T:
    try:
        return until(look, seconds, pause=0.2)
    except TimeoutError:
        raise AssertionError(f"not within {seconds} s: {what}") from None


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def request(port: int, path: str, body: object = None) -> bytes:
    """Posts the body as JSON, or sends a GET if there is none. The request must succeed."""
    with closing(HTTPConnection("127.0.0.1", port, timeout=PATIENCE)) as connection:
        if body is None:
            connection.request("GET", path)
        else:
            connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
        answer = connection.getresponse()
        content = answer.read()
    assert answer.status == 200, (answer.status, content)
    return content


class Run(Member):
    """One run of a member. A refusal ends only the story, not the campaign."""

    def answer(self) -> Event:
        event = self.answers.get(timeout=PATIENCE)
        if event["event"] == "error":
            raise Refused(event["message"])
        return event


class Host:
    """A member that keeps its ports and its data directory through restarts."""

    def __init__(self, crew: "Crew", name: str, program: str, *options: str) -> None:
        self.crew, self.name, self.program = crew, name, program
        self.web_port = free_port()
        self.options = [f"--name={name}", f"--group={crew.group}", f"--data-dir={name}", f"--port={free_port()}"]
        self.options += [f"--web={self.web_port}", f"--control={crew.home / name}.socket", "-v", *options]
        # A busy machine must not look like a partition, in which both sides page.
        self.options += ["--heartbeat=500", "--timeout=3000"]
        self.start()

    def start(self) -> None:
        others = [host.run for host in self.crew.live()]
        with open(self.crew.home / f"{self.name}.log", "a") as log:
            self.run: Run = Run(self.crew, [self.program, *self.options], *others, stderr=log.fileno())

    def is_running(self) -> bool:
        return self.run.child.poll() is None

    def add_hook(self, name: str) -> str:
        """Returns the path of a new hook."""
        return f"/hooks/{self.run.ask('hook', new=name)['token']}"

    def post(self, hook: str, text: str) -> None:
        request(self.web_port, hook, {"text": text})

    def alerts(self) -> list[Event]:
        return list(self.run.ask("alerts")["alerts"])


class Crew(Site):
    """The members of one story."""

    def __init__(self) -> None:
        super().__init__()
        self.group = f"paging-{secrets.token_hex(4)}"
        self.hosts: list[Host] = []

    def found(self, programs: list[str], *options: str) -> list[Host]:
        """Starts three members, and waits until all vote."""
        for name, program in zip(NAMES, programs, strict=True):
            self.hosts.append(Host(self, name, program, *options))
        self.expect_all_to_vote()
        return self.hosts

    def expect_all_to_vote(self) -> None:
        eventually("all vote", lambda: all(host.run.ask("status")["voters"] == len(self.hosts) for host in self.hosts))

    def live(self) -> list[Host]:
        return [host for host in self.hosts if host.is_running()]

    def note(self, text: str) -> None:
        """Adds a line to the story's own log. Its time is in UTC, like those in the members' logs."""
        with open(self.home / "story.log", "a") as log:
            log.write(f"{datetime.now(timezone.utc):%H:%M:%S.%f} {text}\n")

    def lines(self, file: str) -> list[str]:
        """Returns the complete lines that commands have written to a file so far."""
        path = self.home / file
        return path.read_text().split("\n")[:-1] if path.exists() else []

    def keep_logs(self) -> Path:
        folder = Path(tempfile.mkdtemp(prefix="folkmoot-paging-"))
        for log in self.home.glob("*.log"):
            shutil.copy(log, folder)
        for host in self.hosts:
            (folder / f"{host.name}.events").write_text("".join(line for _, line in host.run.lines))
        return folder
