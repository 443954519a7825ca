"""scripts/bench --unconfirmed [--build FOLDER]

Measures sending a message while 1,000 and 10,000 are unconfirmed, in two groups whose only voter is away.

The groups are asked in turn. The benchmark fails if the longer backlog makes a message cost more than twice as much, or
if any message is not confirmed once the voter is back. With --build, the leader and the voter run the `node` in FOLDER,
such as a release's.
"""

import sys
import time
from pathlib import Path
from statistics import median

from harness.launcher import Site, until

from .chatter import Chatter, settle
from .options import NODE, parse

BACKLOGS = (1_000, 10_000)
# The last messages of each backlog are timed, one at a time.
RUNS = 200
MAX_RATIO = 2


class Crew:
    """A leader and a writer, who have come back before the voter that left last."""

    def __init__(self, site: Site, backlog: int, others: str) -> None:
        self.site = site
        self.backlog = backlog
        self.others = others
        voter = self.start("voter")
        for role in ("leader", "writer"):
            member = self.start(role, voter)
            settle([member], 1)
            member.finish()
        until(lambda: voter.shell("status")["voters"] == 1)
        voter.finish()
        self.leader = self.start("leader")
        self.writer = self.start("writer", self.leader)
        until(lambda: not self.writer.shell("status")["quorum"])
        # Each message gets a batch of its own, as when a person writes.
        for _ in range(backlog - RUNS):
            self.send()

    def start(self, role: str, *via: Chatter) -> Chatter:
        return Chatter(self.site, f"{role}{self.backlog}", *via, program=NODE if role == "writer" else self.others)

    def send(self) -> float:
        """Returns the seconds that one message takes."""
        began = time.monotonic()
        self.writer.ask("say", text="x" * 100)
        return time.monotonic() - began

    def cpu_seconds(self) -> float:
        """Returns the processor time of the writer and the leader."""
        return self.writer.cpu_seconds() + self.leader.cpu_seconds()

    def confirm(self) -> float:
        """Brings the voter back, and returns the seconds until everybody has confirmed every message."""
        if self.writer.shell("status")["unconfirmed"] != self.backlog:
            sys.exit(f"the backlog does not have {self.backlog:,} messages")
        began = time.monotonic()
        voter = self.start("voter", self.leader)
        settle([self.writer, self.leader, voter], self.backlog)
        elapsed = time.monotonic() - began
        until(lambda: self.leader.shown == self.writer.shown and self.leader.shown.total() == self.backlog)
        return elapsed


def report(what: str, seconds: list[float]) -> float:
    """Prints a row, and returns its ratio."""
    short, long = seconds
    print(f"| {what} | {1000 * short:,.2f} ms | {1000 * long:,.2f} ms | {long / short:.2f} |", flush=True)
    return long / short


def measure(site: Site, others: str) -> bool:
    """Prints the table, and returns whether sending meets the goal."""
    crews = [Crew(site, backlog, others) for backlog in BACKLOGS]
    before = [crew.cpu_seconds() for crew in crews]
    runs = [[crew.send() for crew in crews] for _ in range(RUNS)]
    cpu = [(crew.cpu_seconds() - start) / RUNS for crew, start in zip(crews, before, strict=True)]
    print(f"| unconfirmed messages | {BACKLOGS[0]:,} | {BACKLOGS[1]:,} | ratio |\n| --- | --- | --- | --- |")
    latency_ratio = report("sending one", [median(column) for column in zip(*runs, strict=True)])
    cpu_ratio = report("its processor time at both members", cpu)
    report("confirming all, from the voter's start", [crew.confirm() for crew in crews])
    return max(latency_ratio, cpu_ratio) <= MAX_RATIO


if __name__ == "__main__":
    build = parse(__doc__, build="").build
    with Site() as running:
        if not measure(running, str(Path(build, "node").resolve()) if build else NODE):
            sys.exit(f"the longer backlog makes a message cost more than {MAX_RATIO} times as much")
