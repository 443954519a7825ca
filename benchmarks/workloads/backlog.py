"""How many bytes a member on a thin link receives, compared with those that it lacks."""

import secrets
import sys
import time
from dataclasses import dataclass

from harness.launcher import Member, Site, until
from harness.namespaces import Host, Network

from .networks import TEXT_BYTES, group, join

LINK_KBITS = 2000
MESSAGES = 2000
# The link carries that many messages in 8 s.
LIMIT_SECONDS = 75
DELAY_SECONDS = 0.005
# The share of the link that two messages a second fill.
CHAT_SHARE = 2 * TEXT_BYTES * 8 / (LINK_KBITS * 1000)


@dataclass
class Transfer:
    """`missing` counts the bytes of texts, also of those written meanwhile. `seconds` is None if time ran out."""

    missing: int
    received: int
    seconds: float | None


def catch_up(share: float) -> Transfer:
    """Restarts a member that has missed `MESSAGES`, while new texts fill this share of its link."""
    with Site() as site:
        hosts = Network(site, 3, DELAY_SECONDS).hosts
        leader, _, absent = group(site, hosts)
        absent.kill()
        fill(leader)
        link = ThinLink(hosts[2])
        return link.watch(join(site, hosts[2], leader), leader, confirmed(leader), share)


def merge() -> Transfer:
    """Joins a lone member on a thin link with a pair that keeps chatting. Each side has `MESSAGES` of its own."""
    with Site() as site:
        hosts = Network(site, 4, DELAY_SECONDS).hosts
        winner, _ = group(site, hosts[:2])
        loser = join(site, hosts[2])
        fill(winner)
        fill(loser)
        goal = confirmed(winner) + MESSAGES
        link = ThinLink(hosts[2])
        join(site, hosts[3], winner, loser)
        transfer = link.watch(loser, winner, goal, CHAT_SHARE)
        if "unconfirmed" in winner.last:
            sys.exit("the history of the member on the thin link won the merge")
        return transfer


class ThinLink:
    """Throttles what a host receives, and counts it."""

    def __init__(self, host: Host) -> None:
        host.rate = LINK_KBITS * 1000
        self.host = host
        self.before = host.received()
        self.began = time.monotonic()

    def watch(self, behind: Member, writer: Member, goal: int, share: float) -> Transfer:
        """Writes until `behind` has confirmed the index `goal`, and all but the last half second's writes."""
        per_second = share * self.host.rate / 8 / TEXT_BYTES
        written = 0
        seconds = None
        while (elapsed := time.monotonic() - self.began) < LIMIT_SECONDS:
            if confirmed(behind) >= goal + max(0, written - per_second / 2):
                seconds = elapsed
                break
            while written < elapsed * per_second:
                writer.tell("say", text=noise())
                written += 1
            time.sleep(0.1)
        if error := writer.last.get("error"):
            sys.exit(f"the writer failed: {error['message']}")
        return Transfer((MESSAGES + written) * TEXT_BYTES, self.host.received() - self.before, seconds)


def noise() -> str:
    """Returns a random text of `TEXT_BYTES`."""
    return secrets.token_urlsafe(TEXT_BYTES)[:TEXT_BYTES]


def confirmed(member: Member) -> int:
    return int(member.ask("status")["confirmed"])


def fill(member: Member) -> None:
    """Writes `MESSAGES`, and waits until they are confirmed."""
    for _ in range(MESSAGES - 1):
        member.tell("say", text=noise())
    last = member.ask("say", text=noise())["message"]
    until(lambda: member.last.get("confirmed", {}).get("id") == last)
