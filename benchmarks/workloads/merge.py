"""scripts/bench --merge [MESSAGES]

Merges two stored histories while chat goes on, and reports the time and the memory that it takes.

Each side has MESSAGES (200,000) of 100 bytes. Fails if one is lost, stored twice or shown twice.
"""

import sys
import time

from harness.launcher import Site, until

from .chatter import LONG_PATIENCE, Chatter, settle
from .options import message_count


def merge(site: Site, count: int) -> None:
    """Fills two lone members and starts a third that reaches both."""
    members = [Chatter(site, "alice"), Chatter(site, "bob")]
    said = [member.say(f"{member.name} {number} ".ljust(100, "x")) for number in range(count) for member in members]
    settle(members, count)
    began = time.monotonic()
    members.append(Chatter(site, "carol", *members))

    def has_merged() -> bool:
        said.extend(member.say(f"live {time.monotonic()}") for member in members)
        return any("merged" in member.last for member in members[:2])

    until(has_merged, LONG_PATIENCE, pause=0.1)
    settle(members, len(said))
    print(f"merged in {time.monotonic() - began:.1f} s")
    for member in members:
        print(f"{member.name}: peak {member.peak_mib()} MiB, live messages shown within {member.delay:.1f} s")
        stored = [entry["text"] for entry in member.shell("history", str(2 * len(said)))["entries"]]
        if sorted(stored) != sorted(said) or max(member.shown.values()) > 1:
            sys.exit(
                f"{len(stored)} of {len(said)} messages are stored; most often shown: {member.shown.most_common(1)}"
            )


if __name__ == "__main__":
    with Site() as running:
        merge(running, message_count(__doc__, 200_000))
