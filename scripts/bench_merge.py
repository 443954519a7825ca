#!/usr/bin/env python3
"""Merges two stored histories while chat goes on, and reports the time and the memory that it takes.

    scripts/bench_merge.py PROGRAM [MESSAGES]

Each side has MESSAGES (200,000) of 100 bytes. Fails if one is lost, stored twice or shown twice. Linux only.
"""

import json
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

TIMEOUT_SECONDS = 600


class Member:
    """A running member and what it has reported."""

    def __init__(self, stack: ExitStack, name: str, *via: "Member") -> None:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        self.name, self.program = name, [sys.argv[1], "--json", "--control", f"{folder}/control"]
        command = [*self.program, "--name", name, "--port", "0", "--data-dir", folder]
        command += [f"--leader={other.last['ready']['address']}" for other in via]
        self.process = stack.enter_context(
            subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        )
        stack.callback(self.process.kill)
        self.last: dict[str, dict[str, Any]] = {}
        self.shown: Counter[str] = Counter()
        self.delay = 0.0
        threading.Thread(target=self.read, daemon=True).start()
        until(lambda: "ready" in self.last)

    def read(self) -> None:
        """Follows the events, and times the other members' live messages."""
        for event in map(json.loads, self.process.stdout or ()):
            self.last[event["event"]] = event
            if event["event"] == "message":
                self.shown[event["id"]] += 1
                if event["text"].startswith("live"):
                    self.delay = max(self.delay, time.monotonic() - float(event["text"].split()[1]))

    def say(self, text: str) -> str:
        """Sends a message and returns its text."""
        print(json.dumps({"do": "say", "text": text}), file=self.process.stdin, flush=True)
        return text

    def ask(self, *command: str) -> dict[str, Any]:
        """Runs a command such as `status`."""
        return dict(json.loads(subprocess.check_output([*self.program, *command])))

    def peak_mib(self) -> int:
        """Returns the most memory that it has used."""
        return int(Path(f"/proc/{self.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) // 1024


def until(holds: Callable[[], bool]) -> None:
    """Polls ten times a second."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not holds():
        if time.monotonic() > deadline:
            sys.exit("timed out")
        time.sleep(0.1)


def is_settled(members: list[Member], least: int) -> bool:
    """Returns true once all have confirmed so many entries and nothing waits."""
    statuses = [member.ask("status") for member in members]
    return all(status["confirmed"] >= least and status["unconfirmed"] == 0 for status in statuses)


def merge(stack: ExitStack, count: int) -> None:
    """Fills two lone members and starts a third that reaches both."""
    members = [Member(stack, "alice"), Member(stack, "bob")]
    said = [member.say(f"{member.name} {number} ".ljust(100, "x")) for number in range(count) for member in members]
    until(lambda: is_settled(members, count))
    began = time.monotonic()
    members.append(Member(stack, "carol", *members))

    def has_merged() -> bool:
        said.extend(member.say(f"live {time.monotonic()}") for member in members)
        return any("merged" in member.last for member in members[:2])

    until(has_merged)
    until(lambda: is_settled(members, len(said)))
    print(f"merged in {time.monotonic() - began:.1f} s")
    for member in members:
        print(f"{member.name}: peak {member.peak_mib()} MiB, live messages shown within {member.delay:.1f} s")
        stored = [entry["text"] for entry in member.ask("history", str(2 * len(said)))["entries"]]
        if sorted(stored) != sorted(said) or max(member.shown.values()) > 1:
            sys.exit(
                f"{len(stored)} of {len(said)} messages are stored; most often shown: {member.shown.most_common(1)}"
            )


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    with ExitStack() as running:
        merge(running, int(sys.argv[2]) if len(sys.argv) == 3 else 200_000)
