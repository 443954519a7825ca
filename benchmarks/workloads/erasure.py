"""scripts/bench --erasure [PART]... [--build OTHER/node] [--messages N]

Measures what erasing costs a member with a data directory.

writes  confirms messages of 100 bytes and of 20 KB on disk, in turn with another build such as that of 0.1.6. Every
        page that such a message frees is overwritten. The goal is 0.9 of the other build's rate.
pause   erases one of N (1,000,000) messages, while somebody keeps chatting. It is the last but one, so that all before
        it must be hashed. The goal is that no message waits over 100 ms for its confirmation.
"""

import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from queue import SimpleQueue
from statistics import median

from harness.launcher import PATIENCE, Event, Site, until

from .chatter import LONG_PATIENCE, Chatter
from .options import NODE, builds, parse

# The bytes of a message, the number of messages in flight, and the number in one round.
LOADS = [(100, 1, 1000), (100, 64, 20_000), (20_000, 1, 300), (20_000, 16, 1000)]
ROUNDS = 7
MIN_RATIO = 0.9

SECRET = "hunter2"
MAX_PAUSE = 0.1
# In seconds. After the text has gone, the member still searches its file for stray copies.
AFTERMATH = 10


class Writer(Chatter):
    """A lone member whose confirmations can be waited for."""

    def __init__(self, site: Site, name: str, program: str = NODE) -> None:
        self.confirmations = SimpleQueue[None]()
        super().__init__(site, name, program=program)

    def note(self, line: str, event: Event) -> None:
        if event["event"] == "confirmed":
            self.confirmations.put(None)

    def write(self, text: str, in_flight: int, count: int) -> float:
        """Returns the seconds that it takes to have so many messages confirmed."""
        began = time.monotonic()
        for number in range(count + in_flight):
            if number >= in_flight:
                self.confirmations.get(timeout=PATIENCE)
            if number < count:
                self.say(text)
        return time.monotonic() - began


def measure_writes(site: Site, programs: dict[str, str]) -> bool:
    """Prints the medians of the rates, and returns whether each meets the goal."""
    members = [Writer(site, f"writer{number}", program) for number, program in enumerate(programs.values())]
    print(f"| confirmations per second | {' | '.join(programs)} | ratio |\n|{' --- |' * (len(members) + 2)}")
    is_met = True
    for size, in_flight, count in LOADS:
        rounds = [[count / member.write("x" * size, in_flight, count) for member in members] for _ in range(ROUNDS)]
        rates = [median(column) for column in zip(*rounds, strict=True)]
        ratio = median(row[0] / row[-1] for row in rounds)
        cells = " | ".join(f"{rate:,.0f}" for rate in rates)
        print(f"| {size:,} B, {in_flight} in flight | {cells} | {ratio:.2f} |", flush=True)
        is_met &= ratio >= MIN_RATIO
    return is_met


def has_secret(directory: Path) -> bool:
    for path in directory.iterdir():
        try:
            with path.open("rb") as file:
                # The secret is in the text so often that no copy is missed at the border of two pieces.
                while piece := file.read(1 << 20):
                    if SECRET.encode() in piece:
                        return True
        except (FileNotFoundError, IsADirectoryError):
            continue
    return False


def erase(site: Site, member: Chatter, message: str) -> float:
    """Retracts a message, and returns the seconds until no file had its text."""
    began = time.monotonic()
    member.shell("retract", message)
    until(lambda: not has_secret(site.home / member.name), LONG_PATIENCE, pause=0.5)
    elapsed = time.monotonic() - began
    time.sleep(AFTERMATH)
    return elapsed


def measure_pause(site: Site, count: int) -> bool:
    """Prints the longest waits for a confirmation, and returns whether they meet the goal."""
    member = Writer(site, "large")
    member.write("an ordinary message ".ljust(100, "x"), 1000, count - 2)
    message = member.ask("say", text=f"the password is {SECRET} " * 850)["message"]
    member.confirmations.get(timeout=PATIENCE)
    member.write("the last", 1, 1)
    # This builds the search index, from which the words must be taken too.
    member.shell("search", SECRET)

    print("| the chat | longest wait for a confirmation |\n| --- | --- |")
    with ThreadPoolExecutor(1) as background:
        resting = background.submit(time.sleep, AFTERMATH)
        before = 0.0
        while not resting.done():
            before = max(before, member.write("ping", 1, 1))
        erasing = background.submit(erase, site, member, message)
        during = 0.0
        while not erasing.done():
            during = max(during, member.write("ping", 1, 1))
    print(f"| before | {1000 * before:.0f} ms |")
    print(f"| while one of {count:,} is erased, which takes {erasing.result():.1f} s | {1000 * during:.0f} ms |")
    return during <= MAX_PAUSE


if __name__ == "__main__":
    given = parse(__doc__, ["writes", "pause"], build="", messages=1_000_000)
    missed = []
    with Site() as running:
        if "writes" in given.parts and not measure_writes(running, builds(given)):
            missed.append(f"writes are slower than {MIN_RATIO} of the other build's")
        if "pause" in given.parts and not measure_pause(running, given.messages):
            missed.append(f"a message has waited for more than {1000 * MAX_PAUSE:.0f} ms")
    sys.exit("; ".join(missed) or None)
