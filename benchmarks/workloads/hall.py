"""scripts/bench --hall [lecture] [ngircd] [kill] [--guests N] [--seconds N] [--rate N] [--build OTHER/node]

Measures a lecture hall, in which --guests (1,000) read --rate (50) messages of 100 bytes a second for --seconds (20).

lecture  spreads the guests' event streams over five members with data directories. A follower sends the messages.
ngircd   has as many clients in one channel of ngIRCd, which it starts itself. It needs `ngircd` (Debian: ngircd).
kill     kills a follower as another lecture begins, and lets its guests move as the page does.

--build gives the lecture with another build too.

It fails if a message is lost, a guest does not come back, or the leader changes.
"""

import argparse
import os
import resource
import sys
import time
from collections import Counter
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from statistics import median

from harness.launcher import Event, Member, Process, Site, until

from .access import links
from .audience import Audience, Reader, text
from .chatter import Chatter
from .guests import SILENCE, Guest, page_of
from .irc import Channel
from .options import OURS, builds, parse, require

NAMES = ["alice", "bob", "carol", "dave", "erin"]
# More would overflow ngIRCd's queue of unaccepted connections.
JOINING_AT_ONCE = 10
# In seconds: for the news of the last joins to spread, and for the last message to arrive.
REST = 2
DRAIN_TIMEOUT = 30

LOST = "deliveries lost"
CPU = "servers' CPU time for a delivery, us"

Figures = dict[str, float]


class Host(Chatter):
    """A member that records each change of its leader, including the loss of one."""

    def __init__(self, site: Site, name: str, *via: Member, program: str) -> None:
        self.leaders: list[str | None] = []
        super().__init__(site, name, *via, program=program)

    def note(self, line: str, event: Event) -> None:
        if event["event"] == "leader" and self.leaders[-1:] != [event["name"]]:
            self.leaders.append(event["name"])


class Hall:
    """Five members, with an equal share of the guests at each."""

    def __init__(self, site: Site, count: int, program: str) -> None:
        first = Host(site, NAMES[0], program=program)
        self.members = [first, *(Host(site, name, first, program=program) for name in NAMES[1:])]
        until(lambda: all(member.ask("status")["voters"] == len(NAMES) for member in self.members))
        self.audience = Audience(site)
        self.doors = [links(member)[1] for member in self.members]
        began = time.monotonic()
        with ThreadPoolExecutor(JOINING_AT_ONCE) as pool:
            self.guests = list(pool.map(self.admit, range(count)))
        print(f"{count:,} guests joined five members in {time.monotonic() - began:.1f} s")
        self.show_setbacks()
        time.sleep(REST)

    def admit(self, number: int) -> Guest:
        return Guest(self.audience, lambda: self.doors[number % len(self.doors)].join(f"guest-{number}"))

    def followers(self) -> list[Host]:
        return [member for member in self.members if member.leaders[-1] != member.name]

    def readers(self) -> list[Reader]:
        return [guest.reader for guest in self.guests]

    def show_setbacks(self) -> None:
        """Prints the attempts that have failed since the last call, and the longest silence of a stream."""
        for reason, count in Counter(reason for guest in self.guests for reason in guest.setbacks).items():
            print(f"  {count:,} attempts were repeated ({reason})")
        for guest in self.guests:
            guest.setbacks.clear()
        silence = max(reader.longest_silence for reader in self.readers())
        print(f"  the longest silence of a stream so far is {silence:.1f} s; a page waits {SILENCE} s", flush=True)


def cpu_seconds(servers: Sequence[Process]) -> tuple[float, float]:
    """Returns the time that the servers have spent in their own code, and in the kernel."""
    stats = [Path(f"/proc/{server.child.pid}/stat").read_text().rpartition(")")[2].split() for server in servers]
    ticks = os.sysconf("SC_CLK_TCK")
    return sum(int(stat[11]) for stat in stats) / ticks, sum(int(stat[12]) for stat in stats) / ticks


def speak(say: Callable[[str], object], numbers: range, rate: int) -> dict[int, float]:
    """Sends messages at a steady rate, and returns the time of each."""
    began = time.monotonic()
    sent = {}
    for position, number in enumerate(numbers):
        time.sleep(max(0, began + position / rate - time.monotonic()))
        sent[number] = time.monotonic()
        say(text(number))
    return sent


def drain(readers: list[Reader], last: int) -> None:
    """Gives the last message time to arrive on every open connection."""
    with suppress(TimeoutError):
        until(lambda: all(last in reader.heard or reader.ended.is_set() for reader in readers), DRAIN_TIMEOUT)


def lecture(
    servers: Sequence[Process],
    say: Callable[[str], object],
    audience: Audience,
    readers: list[Reader],
    options: argparse.Namespace,
) -> Figures:
    """Measures one lecture, in the same way for either system."""
    numbers = range(options.seconds * options.rate)
    deliveries = len(numbers) * len(readers)
    audience.reads = audience.size = 0
    before = cpu_seconds(servers)
    own_before = time.process_time()
    sent = speak(say, numbers, options.rate)
    drain(readers, numbers[-1])
    user, kernel = (end - start for start, end in zip(before, cpu_seconds(servers), strict=True))
    own = time.process_time() - own_before
    delays = sorted(at - sent[number] for reader in readers for number, at in reader.heard.copy().items())
    if not delays:
        sys.exit("no message arrived")
    return {
        "deliveries": len(delays),
        LOST: deliveries - len(delays),
        CPU: 1e6 * (user + kernel) / deliveries,
        "  of which in the kernel": 1e6 * kernel / deliveries,
        "readers' CPU time for a delivery, us": 1e6 * own / deliveries,
        "reads for a delivery": audience.reads / deliveries,
        "bytes for a delivery": audience.size // deliveries,
        "delay, p50, ms": 1000 * median(delays),
        "delay, p99, ms": 1000 * delays[len(delays) * 99 // 100],
        "peak memory of the largest server, MiB": max(server.peak_mib() for server in servers),
    }


def irc_lecture(site: Site, options: argparse.Namespace) -> Figures:
    channel = Channel(site)
    began = time.monotonic()
    with ThreadPoolExecutor(JOINING_AT_ONCE) as pool:
        readers = list(pool.map(channel.join, (f"guest-{number}" for number in range(options.guests))))
    print(f"{len(readers):,} clients joined ngIRCd in {time.monotonic() - began:.1f} s", flush=True)
    time.sleep(REST)
    return lecture([channel.server], channel.say, channel.audience, readers, options)


def kill(hall: Hall, options: argparse.Namespace) -> bool:
    """Kills a follower, and returns true if all its guests come back, nothing is lost and the leader stays."""
    speaker, *_, victim = hall.followers()
    known = {member: len(member.leaders) for member in hall.members if member is not victim}
    survivors = list(known)
    displaced = [guest for guest in hall.guests if guest.visitor.page == page_of(victim)]
    count = options.seconds * options.rate
    numbers = range(count, 2 * count)
    with ThreadPoolExecutor(len(displaced)) as pool:
        moves = pool.map(lambda guest: guest.move(survivors), displaced)
        killed_at = time.monotonic()
        victim.kill()
        speak(speaker.say, numbers, options.rate)
        list(moves)
    drain(hall.readers(), numbers[-1])
    show_moves(displaced, survivors, killed_at)
    behind = sum(bool(guest.unheard(numbers)) for guest in displaced)
    lost = sum(len(guest.lost(numbers)) for guest in hall.guests)
    changes = max(len(member.leaders) - before for member, before in known.items())
    print(f"  {behind:,} of them needed more history than a stream opens with")
    print(f"  deliveries lost among all guests: {lost:,}; changes of leader: {changes}")
    hall.show_setbacks()
    return all(guest.former for guest in displaced) and not lost and not changes


def show_moves(displaced: list[Guest], survivors: list[Host], killed_at: float) -> None:
    back = [guest for guest in displaced if guest.former]
    print(f"a follower was killed, and {len(back):,} of its {len(displaced):,} guests are back")
    if times := [guest.reader.opened_at - killed_at for guest in back]:
        print(f"  half of them after {median(times):.2f} s, and the last after {max(times):.2f} s")
    for member in survivors:
        taken = sum(guest.visitor.page == page_of(member) for guest in back)
        present = sum(person["name"].startswith("guest-") for person in member.ask("members")["members"])
        print(f"  {member.name} took {taken:,}, lists {present:,} guests, and peaked at {member.peak_mib()} MiB")


def show(sides: dict[str, Figures]) -> None:
    print(f"{'':40}" + "".join(f"{name:>12}" for name in sides))
    for label, example in next(iter(sides.values())).items():
        form = "12," if isinstance(example, int) else "12,.2f"
        print(f"{label:40}" + "".join(format(figures[label], form) for figures in sides.values()))
    for name, figures in sides.items():
        # A very short run may take less than one tick of the kernel's accounting.
        if OURS in sides and name != OURS and figures[CPU]:
            print(f"a delivery takes {sides[OURS][CPU] / figures[CPU]:.2f} times {name}'s CPU time")


def measure(options: argparse.Namespace) -> bool:
    """Runs the chosen parts, and returns true if they all pass."""
    sides = {}
    has_survived = True
    for name, program in builds(options).items():
        kills = "kill" in options.parts and name == OURS
        if not kills and "lecture" not in options.parts:
            continue
        with Site() as site:
            hall = Hall(site, options.guests, program)
            if "lecture" in options.parts:
                speaker = hall.followers()[0]
                sides[name] = lecture(hall.members, speaker.say, hall.audience, hall.readers(), options)
            if kills:
                has_survived = kill(hall, options)
    if "ngircd" in options.parts:
        with Site() as site:
            sides["ngIRCd"] = irc_lecture(site, options)
    if sides:
        show(sides)
    return has_survived and not any(figures[LOST] for figures in sides.values())


if __name__ == "__main__":
    given = parse(__doc__, ["lecture", "ngircd", "kill"], guests=1000, seconds=20, rate=50, build="")
    if given.guests < len(NAMES) or min(given.seconds, given.rate) < 1:
        sys.exit(f"--guests must be at least {len(NAMES)}, and --seconds and --rate at least 1")
    # Debian puts ngircd in /usr/sbin, which only root has on the path. Every member inherits the page.
    os.environ.update(PATH=f"{os.environ['PATH']}:/usr/sbin", FOLKMOOT_WEB="0")
    if "ngircd" in given.parts:
        require("ngircd")
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    sys.exit(0 if measure(given) else "a message was lost, a guest did not come back, or the leader changed")
