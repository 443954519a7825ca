"""Decides whether the members list the right alerts, given the Alertmanagers' own lists and their posts.

A hook must list exactly the active alerts of a cluster that tells it everything. That is so if its posts are never
truncated, and come from a single Alertmanager that has never stopped or reloaded. Otherwise a firing or a resolution
may never be posted, or an outdated post may be the last, and these hold:

- An active alert is listed if the last post that named it said that it fires. Nothing that another cluster posts
  changes that, and neither does a second resolution of an earlier outage.
- An alert that is not active is not listed if the last post that named it, on any route, said that it is resolved.

An alert is listed at most once for each route on which it may be open. There are three exceptions:

- A complete post ends the alerts of its route that it omits, and Alertmanager may never name such an alert again
  although it is active: see `Word.OMITTED`.
- For any hook, a resolved alert may stay listed if its resolution has overtaken a firing: see `may_have_reopened`.
- For any hook, it may also stay if its resolution looks like a late copy of an earlier one: see `Word.OUTDATED`.

Each random story reports every difference from the active alerts, with the posts that excuse it.
"""

import re
import time
from collections import Counter

from cluster import Cluster
from crew import Crew, Host
from ledger import ENDED, OPEN, Entry, Ledger, Word
from monitoring import ALERTS, CLUSTERS, RECEIVERS, Alert, Receiver
from prometheus import Clock
from relay import Post, Relay

from harness.launcher import PATIENCE, Event

# In seconds, between two looks at the lists.
PAUSE = 1
# If a truncated post has only one alert, the members take this line of its message for a title of that alert.
LEFT_OUT = re.compile(r"^The sender has left out \d+ more\.: ")


class Judge:
    """Three members with a hook for each receiver, and all that sends them alerts. It begins with one cluster."""

    def __init__(self, crew: Crew, program: str) -> None:
        self.crew = crew
        founder, *_ = crew.found([program] * 3)
        self.relay = Relay(crew)
        self.clock = Clock()
        self.hooks = {receiver: founder.add_hook(receiver.name) for receiver in RECEIVERS}
        self.clusters: dict[str, Cluster] = {}
        self.first = self.add_cluster()
        self.alertmanager = self.first.alertmanager
        self.prometheus = self.first.prometheus

    def add_cluster(self) -> Cluster:
        name = CLUSTERS[len(self.clusters)]
        self.clusters[name] = Cluster(self.crew, name, self.clock, self.relay, self.hooks)
        return self.clusters[name]

    def expect_right_lists(self, seconds: float = 0) -> None:
        """Waits until the lists are right, and have stayed so for some time. All members must be running."""
        began = time.monotonic()
        wrong_at = began
        while True:
            if mistakes := self.mistakes():
                wrong_at = time.monotonic()
                assert wrong_at < began + PATIENCE, "\n".join(mistakes)
            elif time.monotonic() >= wrong_at + seconds:
                return
            time.sleep(PAUSE)

    def mistakes(self) -> list[str]:
        active = self.active()
        # Until the reports have arrived, the lists would be right too easily.
        reported: set[Alert] = set()
        for cluster in self.clusters.values():
            reported |= cluster.prometheus.firing() - cluster.prometheus.cut_off
        if active != reported:
            return [f"Alertmanager and Prometheus differ in {active ^ reported}"]

        allowed = {}
        for receiver in RECEIVERS:
            posts = self.posts_of(receiver)
            ledger = Ledger(posts)
            for alert in self.alerts():
                if alert in active:
                    counts = self.counts_if_active(receiver, ledger, posts, alert)
                else:
                    counts = self.counts_if_resolved(receiver, ledger, posts, alert)
                allowed[receiver.name, alert.headline()] = counts
        lists = {host.name: host.alerts() for host in self.crew.hosts}
        first = self.crew.hosts[0].name
        found = []
        for name, alerts in lists.items():
            listed = count(alerts)
            lacking = [key for key, counts in allowed.items() if listed[key] < min(counts)]
            surplus = [key for key in listed if listed[key] not in allowed.get(key, ())]
            if lacking or surplus:
                found.append(f"{name} lacks {lacking}, and wrongly lists {surplus}")
            elif alerts != lists[first]:
                own = [alert for alert in alerts if alert not in lists[first]]
                found.append(f"{name} differs from {first} in {own or 'the order or the length'}")
        return found

    def counts_if_active(self, receiver: Receiver, ledger: Ledger, posts: list[Post], alert: Alert) -> range:
        """Returns how many times a member may list an active alert for a hook."""
        entries = ledger.entries[alert]
        is_told = any(entry.is_surely_open() for entry in entries.values())
        least = 1 if is_told or self.clusters[alert.cluster].tells_everything(receiver) else 0
        most = 0
        for route, entry in entries.items():
            if not entry.is_surely_ended() or entry.is_ended_by_retry or may_have_reopened(posts, route, alert):
                most += 1
        return range(least, max(1, most) + 1)

    def counts_if_resolved(self, receiver: Receiver, ledger: Ledger, posts: list[Post], alert: Alert) -> range:
        """Returns how many times a member may list an alert that is not active for a hook."""
        is_exact = self.clusters[alert.cluster].tells_everything(receiver)
        most = 0
        for route, entry in ledger.entries[alert].items():
            is_untold = not is_exact and not entry.is_surely_ended()
            if is_untold or Word.OUTDATED in entry.words() or may_have_reopened(posts, route, alert):
                most += 1
        return range(most + 1)

    def exceptions(self, host: Host) -> list[str]:
        """Describes where a member's list differs from the active alerts, once the lists count as right."""
        listed = count(host.alerts())
        active = self.active()
        found = []
        for receiver in RECEIVERS:
            posts = self.posts_of(receiver)
            ledger = Ledger(posts)
            for alert in self.alerts():
                is_listed = listed[receiver.name, alert.headline()] > 0
                entries = ledger.entries[alert]
                if alert in active and not is_listed:
                    found.append(f"{receiver.name} lacks {alert.headline()}: {why_lacking(entries)}")
                if alert not in active and is_listed:
                    found.append(f"{receiver.name} lists {alert.headline()}: {why_listed(entries, posts, alert)}")
        return found

    def alerts(self) -> list[Alert]:
        return [alert for alert in ALERTS if alert.cluster in self.clusters]

    def active(self) -> set[Alert]:
        return {alert for cluster in self.clusters.values() for alert in cluster.alertmanager.active()}

    def posts_of(self, receiver: Receiver) -> list[Post]:
        return [post for post in self.relay.posts if post.receiver == receiver.name]


def count(alerts: list[Event]) -> Counter[tuple[str, str]]:
    """Counts a member's alerts by their hook and headline."""
    return Counter((alert["hook"], LEFT_OUT.sub("", alert["headline"])) for alert in alerts)


def may_have_reopened(posts: list[Post], route: str, alert: Alert) -> bool:
    """Returns true if a slow member may have posted a firing of an alert after its last resolution on a route.

    Alertmanager gives up a post after ten seconds, and goes on to the next, but the member does not give up. The group
    cannot tell that firing from the return of an expired alert, so it takes the safe side.
    """
    resolutions: list[Post] = []
    for post in posts:
        if post.group != route:
            continue
        if alert in post.firing:
            resolutions.clear()
        elif alert in post.resolved:
            resolutions.append(post)
    overtaken = [slow for resolution in resolutions for slow in resolution.overtaken]
    return any(slow.group == route and alert in slow.firing for slow in overtaken)


def why_lacking(entries: dict[str, Entry]) -> str:
    reasons = {claim.describe() for entry in entries.values() for claim in entry.claims if claim.word not in OPEN}
    return last_of(reasons) if reasons else "no accepted post has named it"


def why_listed(entries: dict[str, Entry], posts: list[Post], alert: Alert) -> str:
    reasons = {claim.describe() for entry in entries.values() for claim in entry.claims if claim.word not in ENDED}
    if any(may_have_reopened(posts, route, alert) for route in entries):
        return "its resolution has overtaken a firing"
    return last_of(reasons)


def last_of(reasons: set[str]) -> str:
    return f"the last news is that {', or that '.join(sorted(reasons))}"
