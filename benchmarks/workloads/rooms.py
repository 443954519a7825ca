"""scripts/bench --rooms [MESSAGES]

Measures opening a quiet room, and a main room that is buried under another room's alerts.

One member has MESSAGES (1,000,000) and another a tenth of that, and they are asked in turn. The benchmark fails if the
larger history takes more than twice as long.
"""

import sys
import time
from statistics import median

from harness.launcher import Site

from .chatter import Chatter, settle
from .options import message_count

ROOMS = {"quiet": "a quiet room", "main": "the buried main room"}
# The page asks for 100 messages. With fewer in the room, the member must also find out that there are no more.
PAGE = 100
MESSAGES_PER_ROOM = 50
RESTARTS = 5
RUNS = 101
MAX_RATIO = 2


def fill(site: Site, name: str, count: int) -> Chatter:
    """Starts a lone member, and stores the two rooms' messages before all others."""
    member = Chatter(site, name)
    for room in ("quiet", "alerts"):
        member.ask("room", new=room)
    for number in range(MESSAGES_PER_ROOM):
        for room in ROOMS:
            member.ask("say", room=room, text=f"note {number} ".ljust(100, "x"))
    # A hook's rate is limited, so these are ordinary messages with the label that its alerts would have.
    for number in range(count - len(ROOMS) * MESSAGES_PER_ROOM):
        member.say(f"[#alerts] FIRING: disk {number} ".ljust(100, "x"))
    settle([member], count)
    return member


def open_room(member: Chatter, room: str) -> float:
    """Returns the milliseconds that a room's latest page takes."""
    began = time.monotonic()
    entries = member.ask("history", room=room, last=PAGE)["entries"]
    elapsed = time.monotonic() - began
    notes = sum("note" in entry["text"] for entry in entries)
    if notes != MESSAGES_PER_ROOM or any(entry.get("room", "main") != room for entry in entries):
        sys.exit(f"the page of {room} has the wrong messages")
    return 1000 * elapsed


def restart(site: Site, member: Chatter) -> Chatter:
    member.finish()
    member = Chatter(site, member.name)
    settle([member], 0)
    return member


def report(what: str, runs: list[list[float]]) -> bool:
    """Prints a row of medians, and returns whether it meets the goal."""
    small, large = map(median, zip(*runs, strict=True))
    print(f"| {what} | {small:.2f} ms | {large:.2f} ms | {large / small:.2f} |", flush=True)
    return bool(large <= MAX_RATIO * small)


def measure(site: Site, count: int) -> bool:
    """Prints the table, and returns whether every row meets the goal."""
    members = [fill(site, "small", count // 10), fill(site, "large", count)]
    print(f"| opening | {count // 10:,} messages | {count:,} messages | ratio |\n| --- | --- | --- | --- |")
    met = []
    for room, what in ROOMS.items():
        met.append(report(what, [[open_room(member, room) for member in members] for _ in range(RUNS)]))
    for room, what in ROOMS.items():
        runs = []
        for _ in range(RESTARTS):
            members = [restart(site, member) for member in members]
            runs.append([open_room(member, room) for member in members])
        met.append(report(f"{what}, first after a restart", runs))
    return all(met)


if __name__ == "__main__":
    messages = message_count(__doc__, 1_000_000)
    with Site() as running:
        if not measure(running, messages):
            sys.exit(f"the larger history takes more than {MAX_RATIO} times as long")
