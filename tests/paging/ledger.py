"""Works out from the recorded posts what one hook may last have heard about each alert.

A *route* is a group key. An alert has an *entry* for each route that has named it. Only a post of the alert's own
cluster speaks about it: a firing or an omission on the entry's route, or a resolution on any route.

An entry holds several *claims* if the posts leave open which came last: a post that was not accepted may or may not be
in the chat, and the members may put concurrent posts of different senders or routes in either order.
"""

from collections import defaultdict
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import Enum
from typing import NamedTuple

from monitoring import Alert
from relay import Post

# An outage whose start is more than this after another's is a new one.
NEW_OUTAGE = timedelta(seconds=90)
# In seconds. For a minute after a resolution, a firing with the same start counts as a late retry. The rest of that
# minute is left for the time that posts take.
SURELY_A_RETRY = 45


class Word(Enum):
    """What a post says about an alert."""

    FIRES = "says that it fires"
    RESOLVED = "says that it is resolved"
    RESOLVED_ELSEWHERE = "says on another route that it is resolved"
    # A complete post has omitted an alert that was firing. Either Alertmanager has restarted and not heard of the alert
    # yet, or its resolution was cut off from an earlier post. If the alert is active later on, every further post may
    # be cut off before it. Or there is none, because a killed Alertmanager has forgotten that it omitted the alert.
    OMITTED = "omits it"
    # This looks like a late copy, so it must not end the outage. But Alertmanager may mean it, and then says no more,
    # if one Prometheus replica has kept the start of an outage that the other has reported anew.
    OUTDATED = "resolves an earlier outage again"


ENDED = {Word.RESOLVED, Word.RESOLVED_ELSEWHERE}
OPEN = {Word.FIRES, Word.OUTDATED}


class Claim(NamedTuple):
    word: Word
    post: Post

    def describe(self) -> str:
        kind = "a stalled replica's post" if self.post.is_late else "a post"
        doubt = "" if self.post.is_accepted else ", without being accepted"
        return f"{kind} {self.word.value}{doubt}"


@dataclass
class Entry:
    """What a hook has heard about one alert on one route."""

    claims: set[Claim] = field(default_factory=set)
    # This is true until a post about the entry is accepted.
    may_be_unknown: bool = True
    # The starts that it has fired with since it was last certainly resolved.
    starts: set[datetime] = field(default_factory=set)
    # The first accepted post of this route that has resolved each start.
    resolutions: dict[datetime, Post] = field(default_factory=dict)
    # Only a retry of another route's resolution has ended it. The members ignore that if they see that it is a copy.
    is_ended_by_retry: bool = False

    def words(self) -> set[Word]:
        return {claim.word for claim in self.claims}

    def is_surely_open(self) -> bool:
        return not self.may_be_unknown and self.words() <= OPEN

    def is_surely_ended(self) -> bool:
        return self.words() <= ENDED

    def is_surely_outdated(self, start: datetime) -> bool:
        """Returns true if a resolution with this start is about an outage before the one that is open."""
        is_newer = all(other - start > NEW_OUTAGE for other in self.starts)
        return self.is_surely_open() and start in self.resolutions and is_newer

    def hear(self, post: Post, *words: Word) -> None:
        if post.is_accepted:
            self.may_be_unknown = False
            self.claims = {claim for claim in self.claims if post.races_with(claim.post)}
        self.claims.update(Claim(word, post) for word in words)
        if self.is_surely_ended():
            self.starts.clear()

    def omit(self, post: Post) -> None:
        if self.is_surely_ended():
            return
        if post.is_accepted:
            self.claims = {claim for claim in self.claims if claim.word != Word.FIRES}
        self.claims.add(Claim(Word.OMITTED, post))


class Ledger:
    """The entries of one hook, given its posts in the order of their arrival."""

    def __init__(self, posts: list[Post]) -> None:
        self.entries: defaultdict[Alert, dict[str, Entry]] = defaultdict(dict)
        self.resolved_starts: defaultdict[Alert, set[datetime]] = defaultdict(set)
        # The posts that may end alerts by omitting them.
        self.complete: set[Post] = set()
        for post in posts:
            self.record(post)

    def record(self, post: Post) -> None:
        for alert in post.starts:
            self.entries[alert].setdefault(post.group, Entry())
        if not post.is_truncated and not self.shows_its_age(post):
            self.omit_the_rest(post)
        for alert in post.firing:
            self.fire(post, alert)
        for alert in post.resolved:
            self.resolve(post, alert)

    def omit_the_rest(self, post: Post) -> None:
        self.complete.add(post)
        for alert, entries in self.entries.items():
            if alert.cluster == post.cluster and alert not in post.starts and post.group in entries:
                entries[post.group].omit(post)

    def fire(self, post: Post, alert: Alert) -> None:
        entry = self.entries[alert][post.group]
        is_new = not entry.claims
        entry.hear(post, Word.FIRES)
        entry.starts.add(post.starts[alert])
        # A rival may have found nothing to end when it arrived, and yet take effect after this post.
        for rival in filter(post.races_with, post.overtaken):
            if rival.group == post.group and rival in self.complete and alert not in rival.starts:
                entry.claims.add(Claim(Word.OMITTED, rival))
            elif is_new and alert in rival.resolved:
                entry.claims.add(Claim(Word.RESOLVED_ELSEWHERE, rival))

    def resolve(self, post: Post, alert: Alert) -> None:
        start = post.starts[alert]
        was_resolved = start in self.resolved_starts[alert]
        is_retry = start in self.entries[alert][post.group].resolutions
        for route, entry in self.entries[alert].items():
            if route == post.group or not is_retry:
                entry.is_ended_by_retry = False
            elif not entry.is_surely_ended():
                entry.is_ended_by_retry = True
            word = Word.RESOLVED if route == post.group else Word.RESOLVED_ELSEWHERE
            if entry.is_surely_outdated(start):
                entry.hear(post, Word.OUTDATED)
            elif was_resolved and any(other - start > NEW_OUTAGE for other in entry.starts):
                entry.hear(post, Word.OUTDATED, word)
            else:
                entry.hear(post, word)
        self.resolved_starts[alert].add(start)
        if post.is_accepted:
            self.entries[alert][post.group].resolutions.setdefault(start, post)

    def shows_its_age(self, post: Post) -> bool:
        """Returns true if the group can tell that a post may be late, and so may lack the alerts that began since."""
        for alert, start in post.starts.items():
            entry = self.entries[alert][post.group]
            resolution = entry.resolutions.get(start)
            if resolution is None or resolution in post.overtaken:
                continue
            if alert in post.resolved and entry.is_surely_outdated(start):
                return True
            if alert in post.firing and post.arrived_at - resolution.arrived_at < SURELY_A_RETRY:
                return True
        return False
