"""scripts/bench --alerts [posts] [starts] [--few N] [--many N] [--posts N] [--messages N] [--build FOLDER]

Measures what the table of open alerts costs. Both sides of each row take turns, and a missed goal is a failure.

posts   compares --posts (2,000) resolutions and firings among --few (400) and --many (4,000) open alerts, without and
        with a pager that repeats each minute. A post may cost twice as much.
starts  compares starts with --messages (1,000,000) against the `node` in --build, which writes the history. After the
        first, a start may take a tenth longer. Without --build, this part is left out.
"""

import argparse
import json
import os
import shutil
import sys
import time
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from statistics import median
from urllib.parse import urlsplit

from harness.launcher import PATIENCE, Member, Site, until

from .chatter import LONG_PATIENCE, Chatter, settle
from .guests import page_of
from .hall import cpu_seconds
from .options import NODE, parse, require

# A hook may post a thousand alerts at once, so the largest run needs this many.
HOOKS = 16
PAGER = ["--notify-person=cat >/dev/null && touch $FOLKMOOT_NAME.paged", "--notify-repeat=1m"]
# In seconds. By then, the first page of every alert is due.
PAGING_DELAY = 12
STARTS = 21
MAX_POST_RATIO = 2
MAX_START_RATIO = 1.1


class Monitor:
    """Opens so many alerts at a member, in Alertmanager's format. Each calls an account."""

    def __init__(self, member: Member, count: int) -> None:
        self.member, self.count = member, count
        member.ask("person", add="ana")
        self.tokens = [member.ask("hook", new=f"monitor-{number}")["token"] for number in range(HOOKS)]
        for number in range(count):
            self.post(number, "firing")

    def post(self, number: int, status: str) -> float:
        """Returns the milliseconds until the answer."""
        number %= self.count
        labels = {"alertname": "DiskFull", "instance": f"db{number}"}
        alert = {"status": status, "labels": labels, "annotations": {"summary": "@ana the disk is full"}}
        body = json.dumps({"version": "4", "status": status, "groupKey": f"db{number}", "alerts": [alert]})
        path = f"/hooks/{self.tokens[number % HOOKS]}"
        began = time.monotonic()
        with closing(HTTPConnection(urlsplit(page_of(self.member)).netloc, timeout=PATIENCE)) as connection:
            connection.request("POST", path, body, {"Content-Type": "application/json"})
            if (answer := connection.getresponse()).status != 200:
                sys.exit(f"a post was refused: {answer.read().decode()}")
        return 1000 * (time.monotonic() - began)


def until_listed(member: Member, count: int) -> None:
    """Waits until a member has read its history, and checks the number of its alerts."""
    deadline = time.monotonic() + LONG_PATIENCE
    while True:
        member.tell("alerts", ref="asked")
        answer = member.answers.get(timeout=PATIENCE)
        if answer["event"] == "reply":
            break
        if "try again" not in answer["message"] or time.monotonic() > deadline:
            sys.exit(answer["message"])
    if len(answer["alerts"]) != count:
        sys.exit(f"{len(answer['alerts'])} alerts are listed instead of {count}")


def report(label: str, base: float, other: float) -> float:
    """Prints a row, and returns its ratio."""
    print(f"{label:52}{base:10,.2f}{other:10,.2f}{other / base:8.2f} times", flush=True)
    return other / base


def posts(site: Site, given: argparse.Namespace, pager: list[str]) -> bool:
    """Prints the cost of a post, and returns whether it meets the goal."""
    counts = {"many": given.many, "few": given.few}
    many, few = (Monitor(Chatter(site, name, options=["--web=0", *pager]), count) for name, count in counts.items())
    if pager:
        time.sleep(PAGING_DELAY)
        until(lambda: all((site.home / f"{name}.paged").exists() for name in counts))
    before = {side: sum(cpu_seconds([side.member])) for side in (few, many)}
    times = [
        [side.post(number, status) for side in (few, many)]
        for number in range(given.posts // 2)
        for status in ("resolved", "firing")
    ]
    cpu = [1000 * (sum(cpu_seconds([side.member])) - before[side]) / len(times) for side in (few, many)]
    for side in (few, many):
        until_listed(side.member, side.count)
    what = "a post with a repeating pager" if pager else "a post"
    waiting = report(f"median time for {what}, ms", *map(median, zip(*times, strict=True)))
    return max(waiting, report(f"CPU time for {what}, ms", *cpu)) <= MAX_POST_RATIO


def start(site: Site, program: str, alerts: int | None = None) -> tuple[float, float]:
    """Returns the milliseconds until a member shows its history, and until it also lists so many alerts."""
    began = time.monotonic()
    member = Chatter(site, "alice", program=program)
    member.ask("history", last=1)
    shown = time.monotonic()
    if alerts is not None:
        until_listed(member, alerts)
    listed = time.monotonic()
    settle([member], 0)
    member.finish()
    return 1000 * (shown - began), 1000 * (listed - began)


def starts(theirs: Site, ours: Site, given: argparse.Namespace) -> bool:
    """Prints the time of a start, and returns whether it meets the goal."""
    baseline = str(Path(given.build, "node").resolve())
    require(baseline)
    writer = Chatter(theirs, "alice", program=baseline, options=["--web=0"])
    Monitor(writer, given.few)
    writer.fill(given.messages)
    settle([writer], given.few + given.messages)
    writer.finish()
    shutil.copytree(theirs.home / "alice", ours.home / "alice")
    os.sync()
    runs = [(start(theirs, baseline)[0], *start(ours, NODE, given.few)) for _ in range(1 + STARTS)]
    print(f"{f'{given.messages:,} messages':52}{'baseline':>10}{'this':>10}")
    base, shown, listed = runs[0]
    report("first start, ms", base, shown)
    report("first start, until the alerts are listed, ms", base, listed)
    base, shown, listed = map(median, zip(*runs[1:], strict=True))
    ratio = report("later starts, ms", base, shown)
    report("later starts, until the alerts are listed, ms", base, listed)
    return ratio <= MAX_START_RATIO


def main() -> None:
    given = parse(__doc__, ["posts", "starts"], few=400, many=4000, posts=2000, messages=1_000_000, build="")
    if not (HOOKS <= given.few <= given.many <= 4096 and 200 <= given.posts <= 6000):
        sys.exit(f"--few and --many go from {HOOKS} to 4,096, and --posts from 200 to 6,000")
    met = []
    if "posts" in given.parts:
        print(f"{'open alerts':52}{given.few:10,}{given.many:10,}")
        for pager in ([], PAGER):
            with Site() as site:
                met.append(posts(site, given, pager))
    if "starts" in given.parts and given.build:
        with Site() as theirs, Site() as ours:
            met.append(starts(theirs, ours, given))
    elif "starts" in given.parts:
        print("starts are not measured: they need a baseline in --build FOLDER")
    if not met or not all(met):
        sys.exit("a goal is not met")


if __name__ == "__main__":
    main()
