"""scripts/bench --accounts [--few N] [--many N] [--messages N] [--privates N]

Compares the cost of messages among --few (50) and --many (500) accounts, spread over three members with data
directories. Each account has an open stream.

First they write --privates (2,000) private messages to each other, and report each as read. Then they take turns in
writing --messages (20) public ones, and every account reports its position after each.
"""

import argparse
import os
import resource
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from harness.launcher import Site, Visitor, until

from .audience import Audience, text
from .chatter import Chatter
from .guests import Guest, page_of
from .hall import JOINING_AT_ONCE, REST, cpu_seconds
from .options import parse

NAMES = ["alice", "bob", "carol"]


class Crew:
    """Three members and their accounts."""

    def __init__(self, site: Site, count: int) -> None:
        first = Chatter(site, NAMES[0])
        self.members = [first, *(Chatter(site, name, first) for name in NAMES[1:])]
        until(lambda: all(member.ask("status")["voters"] == len(NAMES) for member in self.members))
        self.audience = Audience(site)
        self.pool = site.enter_context(ThreadPoolExecutor(JOINING_AT_ONCE))
        self.people = [self.sign_in(number) for number in range(count)]
        time.sleep(REST)

    def sign_in(self, number: int) -> Guest:
        token = self.members[0].ask("person", add=f"person-{number}")["token"]
        page = page_of(self.members[number % len(NAMES)])
        # Without receipts, a private message counts as delivered once it is written to the stream.
        return Guest(self.audience, lambda: Visitor(f"{page}#{token}"), ["Folkmoot-Devices: 1"])

    def whisper(self, number: int) -> None:
        to = number % len(self.people)
        sent = self.people[to - 1].visitor.act("msg", to=f"person-{to}", text="x" * 100, keep=True)
        if not sent["delivered"]:
            sys.exit("a private message was not delivered")
        self.people[to].visitor.act("read", messages=[sent["message"]])

    def say(self, number: int) -> None:
        self.people[number % len(self.people)].visitor.act("say", text=text(number))
        until(lambda: all(number in person.reader.heard for person in self.people))
        position = {"index": number + 1, "time": 1000 * time.time()}
        list(self.pool.map(lambda person: person.visitor.act("read", **position), self.people))

    def cost(self, send: Callable[[int], None], count: int) -> float:
        """Returns the members' CPU time for one message, in milliseconds."""
        before = sum(cpu_seconds(self.members))
        for number in range(count):
            send(number)
        return 1000 * (sum(cpu_seconds(self.members)) - before) / count


def measure(count: int, options: argparse.Namespace) -> dict[str, float]:
    with Site() as site:
        crew = Crew(site, count)
        return {
            "accounts": count,
            "CPU time for a private message, ms": crew.cost(crew.whisper, options.privates),
            "CPU time for a public message, ms": crew.cost(crew.say, options.messages),
            "peak memory of the largest member, MiB": max(member.peak_mib() for member in crew.members),
        }


if __name__ == "__main__":
    given = parse(__doc__, [], few=50, many=500, messages=20, privates=2000)
    if not 2 <= given.few <= given.many <= 500 or min(given.messages, given.privates) < 10:
        sys.exit("--few and --many go from 2 to 500, and --messages and --privates must be at least 10")
    os.environ.update(FOLKMOOT_WEB="0")
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    few, many = (measure(count, given) for count in (given.few, given.many))
    for label in few:
        print(f"{label:40}{few[label]:10,.1f}{many[label]:10,.1f}{many[label] / few[label]:8.1f} times")
