"""scripts/bench --access [flood] [--seconds N]

Measures whether one guest can hinder the others.

flood  lets a guest flood a group of three for N seconds (600) and removes them. Fails if a request of the others
       fails, or if a file or waiting message of that guest remains.
"""

import json
import os
import sys
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from statistics import median

from harness.launcher import Member, Refused, Site, Visitor, until

from .chatter import LONG_PATIENCE, Chatter
from .options import parse

GUEST_QUOTA = "20MiB"
FLOOD_FILE_BYTES = 256 << 10
FLOOD_CONNECTIONS = 2
# The others stay within their own shares: fewer than 100 waiting messages, and 1,000 files and retractions.
QUIET_ROUNDS, FLOOD_ROUNDS, ROUNDS_PER_WAITING = 40, 320, 4
LEAST_PAUSE = 0.25


def links(member: Member) -> tuple[Visitor, Visitor]:
    """Returns the owner of a member's page, and somebody with its link for guests."""
    owner = Visitor(member.last["ready"]["web"])
    return owner, Visitor(owner.act("web")["link"])


class Times:
    """The durations and failures of operations, by name."""

    def __init__(self) -> None:
        self.millis: defaultdict[str, list[float]] = defaultdict(list)
        self.failures: defaultdict[str, Counter[str]] = defaultdict(Counter)

    @contextmanager
    def of(self, name: str) -> Iterator[None]:
        """Times a block, and records a refusal instead of raising it."""
        began = time.perf_counter()
        try:
            yield
        except Refused as refusal:
            self.failures[name][str(refusal)] += 1
        self.millis[name].append(1000 * (time.perf_counter() - began))

    def show(self, title: str) -> None:
        """Prints a table."""
        print(f"{title:<32}{'requests':>9}{'median ms':>11}{'worst ms':>10}  failures")
        for name, millis in sorted(self.millis.items()):
            failures = dict(self.failures.get(name, {})) or 0
            print(f"  {name:<30}{len(millis):>9}{median(millis):>11.1f}{max(millis):>10.1f}  {failures}")


def carry_on(people: dict[str, Visitor], rounds: int, seconds: float) -> Times:
    """Lets people do ordinary things, in rounds that are spread over a time."""
    times, began = Times(), time.monotonic()
    for number in range(rounds):
        for who, visitor in people.items():
            said = None
            with times.of(f"{who}: say"):
                said = visitor.act("say", text="hello")["message"]
            with times.of(f"{who}: small file"):
                visitor.upload()
            with times.of(f"{who}: retraction"):
                visitor.act("retract", message=said)
            if number % ROUNDS_PER_WAITING == 0:
                with times.of(f"{who}: waiting message"):
                    visitor.act("msg", to="absent", text="hello", keep=True)
        time.sleep(max(0, began + (number + 1) * seconds / rounds - time.monotonic()))
    return times


@contextmanager
def flooding(guest: Visitor) -> Iterator[Times]:
    """Lets a guest repeat each kind of request on several connections, as fast as the member answers."""
    times, is_over = Times(), threading.Event()
    kinds: dict[str, Callable[[], object]] = {
        "message": lambda: guest.act("say", text="x" * 1000),
        "upload": lambda: guest.upload(FLOOD_FILE_BYTES),
        "message and its retraction": lambda: guest.act("retract", message=guest.act("say", text="x")["message"]),
        "waiting message": lambda: guest.act("msg", to="absent", text="x" * 1000, keep=True),
    }

    def repeat(kind: str) -> None:
        while not is_over.is_set():
            with times.of(kind):
                kinds[kind]()

    with ThreadPoolExecutor(FLOOD_CONNECTIONS * len(kinds)) as pool:
        ends = pool.map(repeat, FLOOD_CONNECTIONS * list(kinds))
        try:
            yield times
        finally:
            is_over.set()
        list(ends)


def show_space(title: str, members: list[Chatter]) -> None:
    """Prints the space that each member's files take."""
    print(f"{title}:", ", ".join(f"{member.name} {member.shell('files')['used'] >> 10} KiB" for member in members))


def flood_files(members: list[Chatter]) -> int:
    """Returns the number of copies of the flood's files."""
    return sum(file["size"] == FLOOD_FILE_BYTES for member in members for file in member.shell("files")["files"])


def deliveries(site: Site, absent: Chatter, owner: Visitor) -> Counter[str]:
    """Brings a member back, and counts its waiting messages by author. They arrive in order."""
    owner.act("msg", to=absent.name, text="the last", keep=True)
    back, private = Member(site, absent.command), '^(.*"event":"private".*)'
    until(lambda: back.find('("text":"the last")'), LONG_PATIENCE)
    return Counter(json.loads(line)["from"] for _, line in back.find(private)[:-1])


def flood(site: Site, seconds: float) -> bool:
    """Everybody uses the same member, where they compete the most."""
    members = [Chatter(site, "alice")]
    members += [Chatter(site, name, members[0]) for name in ("bob", "carol")]
    absent, (owner, door) = Chatter(site, "absent", members[0]), links(members[0])
    absent.child.terminate()
    until(lambda: absent.child.poll() is not None and owner.act("status")["voters"] == len(members))
    people, flooder = {"member": owner, "guest": door.join("guest")}, door.join("flooder")
    before = carry_on(people, QUIET_ROUNDS, QUIET_ROUNDS * LEAST_PAUSE)
    before.show("before the flood")
    with flooding(flooder) as flooded:
        during = carry_on(people, min(FLOOD_ROUNDS, max(1, int(seconds / LEAST_PAUSE))), seconds)
    during.show("during the flood")
    flooded.show("the flood")
    waiting = sum(message["state"] == "waiting" for message in flooder.act("waiting")["messages"])
    show_space("files before the removal", members)
    print(f"the flooder has {flood_files(members)} copies of files and {waiting} waiting messages")
    began = time.monotonic()
    owner.act("remove", name="flooder")
    until(lambda: flood_files(members) == 0, LONG_PATIENCE, pause=0.1)
    show_space(f"files {time.monotonic() - began:.1f} s after it, none of them the flooder's", members)
    authors = deliveries(site, absent, owner)
    print(f"waiting messages delivered after it: {authors['flooder']} of the flooder's; in all {dict(authors)}")
    return not (before.failures or during.failures or authors["flooder"])


if __name__ == "__main__":
    given = parse(__doc__, ["flood"], seconds=600.0)
    # Every member inherits these options.
    os.environ.update(FOLKMOOT_WEB="0", FOLKMOOT_GUEST_QUOTA=GUEST_QUOTA)
    with Site() as running:
        if not flood(running, given.seconds):
            sys.exit("the goal is missed: flood")
