"""A member for the benchmarks that send more messages than a script should remember."""

import json
import subprocess
import time
from collections import Counter
from collections.abc import Sequence

from harness.launcher import Event, Member, Site, until

from .options import NODE

# In seconds, for storing or merging a long history.
LONG_PATIENCE = 600


class Chatter(Member):
    """A member with a data directory. It counts how often it shows each message, and times the live ones."""

    def __init__(self, site: Site, name: str, *via: Member, program: str = NODE, options: Sequence[str] = ()) -> None:
        self.name, self.program = name, [program, f"--control={site.home / name}.socket"]
        self.shown, self.delay = Counter[str](), 0.0
        super().__init__(site, [*self.program, f"--name={name}", "--port=0", f"--data-dir={name}", *options], *via)

    def say(self, text: str) -> str:
        """Sends a message and returns its text."""
        self.tell("say", text=text)
        return text

    def fill(self, count: int) -> None:
        """Stores so many messages of 100 bytes."""
        for number in range(count):
            self.say(f"line {number} ".ljust(100, "x"))
        settle([self], count)

    def shell(self, *command: str) -> Event:
        """Runs a command such as `status` through the control socket, so that it does not wait behind messages."""
        return dict(json.loads(subprocess.check_output([*self.program, "--json", *command])))

    def note(self, line: str, event: Event) -> None:
        if event["event"] == "message":
            self.shown[event["id"]] += 1
            if event["text"].startswith("live"):
                self.delay = max(self.delay, time.monotonic() - float(event["text"].split()[1]))


def settle(members: list[Chatter], least: int) -> None:
    """Waits until all have confirmed so many entries and nothing is unconfirmed."""

    def is_settled(status: Event) -> bool:
        return bool(status["confirmed"] >= least and status["unconfirmed"] == 0)

    until(lambda: all(is_settled(member.shell("status")) for member in members), LONG_PATIENCE, pause=0.1)
