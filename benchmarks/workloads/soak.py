"""scripts/bench --soak [--minutes N] [--pace N]

Measures whether the memory and the idle CPU time of three members level off in N minutes (60) of mixed use.

The members have data directories, locks and --keep. Each round of use has messages in several rooms, keys, a lock, a
small file, a search, and the visit of an observer. A visitor has a data directory or none, and leaves or is killed;
some return. --pace sets the rounds a minute (15). It prints a row after each of 13 quiet pauses.

A step that fails is counted and the run goes on, so that a busy machine does not end it.
"""

import os
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection, HTTPException
from queue import Empty

from harness.launcher import PATIENCE, Event, Member, Site, until

from .options import NODE, parse
from .trio import NAMES, Trio, port

ROWS = 12
# The share of the run that is quiet. The first third of each pause lets the work of the last round end.
QUIET_SHARE = 0.1
# The history reaches this limit in the first minutes, and the files their age.
LIMITS = ("--keep=1MiB", "--file-expiry=120s")
ROOMS = ("db", "deploys", "lunch")
MESSAGES_PER_ROUND = 30
KEYS_PER_ROUND = 5
KEYS = 200
LOCKS = 10
FILE_BYTES = 2000
# Every fifth visitor is one of so many that return with their data directories.
REGULARS = 4
# The harness exits when a member answers with an error.
FAILURES = (OSError, HTTPException, subprocess.SubprocessError, Empty, SystemExit)


class Host(Member):
    """A member that keeps none of its events, so that this script does not grow."""

    def __init__(self, site: Site, name: str, options: Sequence[str], *via: Member) -> None:
        self.program = [NODE, f"--control={site.home / name}.socket"]
        super().__init__(site, [*self.program, f"--name={name}", *options], *via, stderr=subprocess.DEVNULL)

    def shell(self, *command: str) -> None:
        subprocess.run([*self.program, *command], capture_output=True, timeout=PATIENCE, check=True)

    def note(self, line: str, event: Event) -> None:
        pass


class Soak:
    """Three voters, and the use that they get."""

    def __init__(self, site: Trio) -> None:
        self.site = site
        self.rounds = 0
        self.visits = 0
        self.failures = 0
        # None of them is ready before all three have met.
        with ThreadPoolExecutor(len(NAMES)) as threads:
            self.voters = list(threads.map(self.start_voter, NAMES))
        until(lambda: all(voter.ask("status")["quorum"] for voter in self.voters))
        for room in ROOMS:
            self.voters[0].ask("room", new=room)

    def start_voter(self, name: str) -> Host:
        options = [option for option in self.site.voter(name) if not option.startswith("--name")]
        return Host(self.site, name, [*options, *LIMITS, "--locks", f"--consul={port(self.site.clients[name])}"])

    def play_round(self) -> None:
        self.rounds += 1
        steps: list[Callable[[Host], None]] = [self.talk, self.write_keys, self.lock, self.share, self.read, self.visit]
        for number, step in enumerate(steps):
            try:
                step(self.voters[(self.rounds + number) % len(self.voters)])
            except FAILURES as error:
                self.failures += 1
                print(f"round {self.rounds}, {step.__name__}: {error!r}", file=sys.stderr)
        if any(voter.child.poll() is not None for voter in self.voters):
            sys.exit("a voter has ended")

    def talk(self, voter: Host) -> None:
        for number in range(MESSAGES_PER_ROUND):
            voter.tell("say", room=ROOMS[number % len(ROOMS)], text=f"round{self.rounds} {number} ".ljust(500, "x"))

    def write_keys(self, _: Host) -> None:
        address = self.site.clients[NAMES[self.rounds % len(NAMES)]]
        with closing(HTTPConnection(address, timeout=PATIENCE)) as connection:
            for number in range(KEYS_PER_ROUND):
                path = f"/v1/kv/soak/{(self.rounds * KEYS_PER_ROUND + number) % KEYS}"
                for method, body in (("PUT", os.urandom(100)), ("GET", None)):
                    connection.request(method, path, body)
                    answer = connection.getresponse()
                    answer.read()
                    if answer.status != 200:
                        raise HTTPException(f"{method} {path}: {answer.status}")

    def lock(self, host: Host) -> None:
        host.shell("lock", f"lock{self.rounds % LOCKS}", "--", "true")

    def share(self, voter: Host) -> None:
        path = self.site.home / "notes"
        path.write_bytes(os.urandom(FILE_BYTES))
        voter.shell("send", str(path))

    def read(self, voter: Host) -> None:
        voter.shell("search", f"round{self.rounds - 1}")

    def visit(self, voter: Host) -> None:
        """Lets an observer join, write, take a lock if it can, and go."""
        kind = self.rounds % 5
        is_regular = kind == 0
        has_disk = kind <= 2
        is_killed = self.rounds % 2 == 0
        name = f"regular{self.rounds // 5 % REGULARS}" if is_regular else f"visitor{self.rounds}"
        with Site() as own:
            folder = self.site.home / name if is_regular else own.home / name
            options = [f"--data-dir={folder}", *LIMITS, "--locks"] if has_disk else []
            observer = Host(own, name, ["--observer", "--port=0", *options], voter)
            self.visits += 1
            observer.shell("say", f"{name} is here")
            if has_disk:
                self.lock(observer)
            if not is_killed:
                observer.finish()

    def report(self, minute: float, pause: float) -> None:
        """Keeps quiet for so many seconds, and prints a row."""
        time.sleep(pause / 3)
        began = time.monotonic()
        before = [voter.cpu_seconds() for voter in self.voters]
        time.sleep(pause * 2 / 3)
        used = [voter.cpu_seconds() - start for voter, start in zip(self.voters, before, strict=True)]
        elapsed = time.monotonic() - began
        memory = ", ".join(f"{voter.counter('status', 'RssAnon') / 1024:.1f}" for voter in self.voters)
        idle = ", ".join(f"{1000 * seconds / elapsed:.2f}" for seconds in used)
        print(f"| {minute:.1f} | {self.visits} | {self.failures} | {memory} | {idle} |", flush=True)


def measure(site: Trio, minutes: float, pace: float) -> None:
    soak = Soak(site)
    period = 60 * minutes / ROWS
    pause = QUIET_SHARE * period
    print("| minute | visits | failed steps | private memory, MiB | idle CPU, ms a second |")
    print("| --- | --- | --- | --- | --- |", flush=True)
    soak.report(0, pause)
    began = time.monotonic()
    for row in range(1, ROWS + 1):
        quiet_at = began + row * period - pause
        while time.monotonic() < quiet_at:
            next_round = min(time.monotonic() + 60 / pace, quiet_at)
            soak.play_round()
            time.sleep(max(0, next_round - time.monotonic()))
        soak.report(row * period / 60, pause)


if __name__ == "__main__":
    given = parse(__doc__, minutes=60.0, pace=15.0)
    with Trio() as running:
        measure(running, given.minutes, given.pace)
