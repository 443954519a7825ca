"""scripts/bench --access [cost] [flood] [--scale FACTOR] [--seconds N]

Measures whether costs grow with what is stored, and whether one guest can hinder the others.

cost   compares a member with 50,000 messages, 1,000 files and 500 former guests, each times FACTOR (1), with one that
       has ten times as much. Fails if an operation takes more than twice as long there.
flood  lets a guest flood a group of three for N seconds (600) and removes them. Fails if a request of the others
       fails, or if a file or waiting message of that guest remains.
"""

import argparse
import json
import os
import subprocess
import sys
import threading
import time
import uuid
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from statistics import median

from harness.launcher import Member, Refused, Site, Visitor, until

from .chatter import LONG_PATIENCE, Chatter
from .options import parse

MESSAGES, FILES, GUESTS = 50_000, 1_000, 500
COST_ROUNDS = 101
EXPORTED = 5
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


class Store:
    """A lone member that has stored a multiple of the usual amounts."""

    def __init__(self, site: Site, scale: float) -> None:
        self.member, self.times, began = Chatter(site, "alice"), Times(), time.monotonic()
        self.owner, self.door = links(self.member)
        messages, files, guests = (round(scale * usual) for usual in (MESSAGES, FILES, GUESTS))
        self.oldest = self.owner.act("say", text="the oldest")["message"]
        self.member.fill(messages)
        # A page takes four uploads at once.
        with ThreadPoolExecutor(3) as pool:
            list(pool.map(lambda _: self.owner.upload(), range(files)))
            list(pool.map(lambda number: self.door.join(f"former-{number}").act("leave"), range(guests)))
        print(f"{messages} messages, {files} files and {guests} guests took {time.monotonic() - began:.0f} s to store")

    def measure(self, number: int) -> None:
        """Times each operation once."""
        with self.times.of("lookup of the oldest id"):
            self.owner.act("history", message=self.oldest)["entries"][0]
        with self.times.of("lookup of an unknown id"):
            try:
                self.owner.act("history", message=f"{uuid.uuid4()}:0")
            except Refused as refusal:
                if str(refusal) != "unknown_message":
                    raise
        with self.times.of("sending a small file"):
            self.owner.upload()
        with self.times.of("admitting a guest"):
            self.door.join(f"guest-{number}")
        self.owner.act("remove", name=f"guest-{number}")
        # The removal has retired the guest URL.
        _, self.door = links(self.member)
        self.export()

    def export(self) -> None:
        """Says a few messages, and times their export."""
        # Times have whole milliseconds.
        time.sleep(0.002)
        said = [self.owner.act("say", text="recent")["message"] for _ in range(EXPORTED)]
        until(lambda: self.owner.act("status")["unconfirmed"] == 0)
        since = self.owner.act("history", message=said[0])["entries"][0]["sent_at"]
        with self.times.of("export --since"):
            exported = subprocess.check_output([*self.member.program, "export", "--json", "--since", since])
        if [json.loads(line)["id"] for line in exported.splitlines()] != said:
            sys.exit(f"the export should have {said}, but is {exported!r}")


def cost(site: Site, options: argparse.Namespace) -> bool:
    """Measures both sizes in turn, so that the machine's load affects them alike."""
    usual, large = stores = [Store(site.enter_context(Site()), options.scale * factor) for factor in (1, 10)]
    for number in range(COST_ROUNDS):
        for store in stores if number % 2 else reversed(stores):
            store.measure(number)
    if failures := [dict(store.times.failures) for store in stores if store.times.failures]:
        sys.exit(f"requests failed: {failures}")
    print(f"{'median ms':<28}{'usual':>9}{'ten times':>11}{'ratio':>8}")
    medians = {name: [median(store.times.millis[name]) for store in (usual, large)] for name in usual.times.millis}
    for name, (first, second) in medians.items():
        print(f"  {name:<26}{first:>9.2f}{second:>11.2f}{second / first:>8.2f}")
    return all(second <= 2 * first for first, second in medians.values())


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


def flood(site: Site, options: argparse.Namespace) -> bool:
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
        during = carry_on(people, min(FLOOD_ROUNDS, max(1, int(options.seconds / LEAST_PAUSE))), options.seconds)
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
    parts = {"cost": cost, "flood": flood}
    given = parse(__doc__, parts, scale=1.0, seconds=600.0)
    # Every member inherits these options.
    os.environ.update(FOLKMOOT_WEB="0", FOLKMOOT_GUEST_QUOTA=GUEST_QUOTA)
    missed = []
    for part in given.parts:
        with Site() as running:
            if not parts[part](running, given):
                missed.append(part)
    sys.exit(f"the goal is missed: {', '.join(missed)}" if missed else 0)
