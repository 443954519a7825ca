"""Decides whether the members list the right alerts, given Alertmanager's own list and its posts.

A hook must list exactly the active alerts if Alertmanager tells it everything. That is so if its posts are never
truncated, and Alertmanager has never stopped. Otherwise a firing or a resolution may never be posted, and these hold:

- An active alert is listed if the last post that named it said that it fires.
- An alert that is not active is not listed if the last post that named it said that it is resolved.

There are two exceptions, which each random story reports:

- A complete post ends the alerts of its group that it omits, and Alertmanager may never name such an alert again
  although it is active: see `Word.OMITTED`.
- For any hook, a resolved alert may stay listed if its resolution has overtaken a firing: see `may_have_reopened`.
"""

import re
import time
from collections import Counter
from enum import Enum

from crew import Crew, Host
from monitoring import ALERTS, RECEIVERS, Alert, Alertmanager, Prometheus, Receiver
from relay import Post, Relay

from harness.launcher import PATIENCE, Event

# In seconds, between two looks at the lists.
PAUSE = 1
# If a truncated post has only one alert, the members take this line of its message for a title of that alert.
LEFT_OUT = re.compile(r"^The sender has left out \d+ more\.: ")


class Word(Enum):
    """What a post says about an alert."""

    FIRES = "fires"
    RESOLVED = "resolved"
    # A complete post has omitted an alert that was firing. Either Alertmanager has restarted and not heard of the alert
    # yet, or its resolution was cut off from an earlier post. If the alert is active later on, every further post may
    # be cut off before it. Or there is none, because a killed Alertmanager has forgotten that it omitted the alert.
    OMITTED = "omitted"


class Judge:
    """Three members with a hook for each receiver, and all that sends them alerts."""

    def __init__(self, crew: Crew, program: str) -> None:
        self.crew = crew
        founder, *_ = crew.found([program] * 3)
        self.relay = Relay(crew)
        urls = {}
        for receiver in RECEIVERS:
            hook = founder.add_hook(receiver.name)
            urls[receiver] = [self.relay.url(host, hook) for host in crew.hosts]
        self.alertmanager = Alertmanager(crew, urls)
        self.prometheus = Prometheus(crew, self.alertmanager.port)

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
        active = self.alertmanager.active()
        # Until the reports have arrived, the lists would be right too easily.
        reported = set(self.prometheus.firing_since) - self.prometheus.cut_off
        if active != reported:
            return [f"Alertmanager and Prometheus differ in {active ^ reported}"]

        allowed = {}
        for receiver in RECEIVERS:
            for alert in ALERTS:
                allowed[receiver.name, alert.headline()] = self.allowed_counts(receiver, alert, alert in active)
        lists = {host.name: host.alerts() for host in self.crew.hosts}
        first = self.crew.hosts[0].name
        found = []
        for name, alerts in lists.items():
            listed = count(alerts)
            lacking = [key for key, counts in allowed.items() if listed[key] < min(counts)]
            surplus = [key for key in listed if listed[key] not in allowed.get(key, set())]
            if lacking or surplus:
                found.append(f"{name} lacks {lacking}, and wrongly lists {surplus}")
            elif alerts != lists[first]:
                own = [alert for alert in alerts if alert not in lists[first]]
                found.append(f"{name} differs from {first} in {own or 'the order or the length'}")
        return found

    def allowed_counts(self, receiver: Receiver, alert: Alert, is_active: bool) -> set[int]:
        """Returns how many times a member may list an alert for a hook."""
        posts = self.posts_of(receiver)
        if not is_active and may_have_reopened(posts, alert):
            return {0, 1}
        if receiver.max_alerts == 0 and not self.alertmanager.has_stopped_before:
            return {1} if is_active else {0}
        words = last_words(posts, alert)
        if is_active and words == {Word.FIRES}:
            return {1}
        if not is_active and words <= {Word.RESOLVED, None}:
            return {0}
        return {0, 1}

    def exceptions(self, host: Host) -> list[str]:
        """Describes where a member's list is right only thanks to an exception."""
        listed = count(host.alerts())
        active = self.alertmanager.active()
        found = []
        for receiver in RECEIVERS:
            posts = self.posts_of(receiver)
            for alert in ALERTS:
                is_listed = listed[receiver.name, alert.headline()] > 0
                if alert in active and not is_listed and Word.OMITTED in last_words(posts, alert):
                    found.append(f"{receiver.name} lacks {alert.headline()}, which a complete post has omitted")
                if alert not in active and is_listed and may_have_reopened(posts, alert):
                    found.append(f"{receiver.name} lists {alert.headline()}, whose resolution has overtaken a firing")
        return found

    def posts_of(self, receiver: Receiver) -> list[Post]:
        return [post for post in self.relay.posts if post.receiver == receiver.name]


def count(alerts: list[Event]) -> Counter[tuple[str, str]]:
    """Counts a member's alerts by their hook and headline."""
    return Counter((alert["hook"], LEFT_OUT.sub("", alert["headline"])) for alert in alerts)


def may_have_reopened(posts: list[Post], alert: Alert) -> bool:
    """Returns true if a slow member may have posted a firing of an alert after its last resolution.

    Alertmanager gives up a post after ten seconds, and goes on to the next, but the member does not give up. The group
    cannot tell that firing from the return of an expired alert, so it takes the safe side.
    """
    resolutions: list[Post] = []
    for post in posts:
        if alert in post.firing:
            resolutions.clear()
        elif alert in post.resolved:
            resolutions.append(post)
    return any(alert in slow.firing for resolution in resolutions for slow in resolution.overtaken)


def last_words(posts: list[Post], alert: Alert) -> set[Word | None]:
    """Returns what the group may last have heard about an alert from one receiver, where `None` is nothing at all.

    There are several possibilities only if a post was not accepted, and no accepted one has settled the matter since.
    """
    words: set[Word | None] = {None}
    group = None
    for post in posts:
        if alert in post.firing:
            group = post.group
            after: set[Word | None] = {Word.FIRES}
        elif alert in post.resolved:
            after = {Word.RESOLVED}
        elif post.group == group and not post.is_truncated:
            after = {Word.OMITTED if word == Word.FIRES else word for word in words}
        else:
            continue
        words = after if post.is_accepted else words | after
    return words
