"""How far a program has got in the chat, so that the history can supply what it missed during a restart."""

from collections import OrderedDict
from collections.abc import AsyncIterator
from dataclasses import dataclass

from ._errors import Ended, FolkmootError
from ._lines import Connection, Event

# The most messages that are remembered, so that none is delivered twice. A restart repeats only the latest ones.
MAX_REMEMBERED = 20_000

# The most delivered messages that are looked up to see whether the member still has the same history.
MAX_LANDMARKS = 10

# The most messages that are read at once. The program can handle each page while the next is read.
PAGE_MESSAGES = 500

# An index that no history reaches. Asking for what comes before it leaves out only the unconfirmed messages.
BEYOND_THE_END = 2**53

# The fields that an entry of the history has, but an event does not.
ENTRY_FIELDS = ("index", "original", "mention")


class Gap(FolkmootError):
    """The member will never be able to supply the missed messages. Programs do not see this: their events just end."""


@dataclass
class Delivered:
    """A message that the program has been given."""

    has_mentioned: bool = False
    # Its index, once the program has been told of it.
    index: int | None = None


class Position:
    """The latest messages that a program has been given, and the index up to which it has had all of them."""

    def __init__(self, confirmed: int) -> None:
        self._messages: OrderedDict[str, Delivered] = OrderedDict()
        self._through = confirmed

    async def skip_unconfirmed(self, member: Connection) -> None:
        """Notes the messages that were waiting for a quorum before the program came, which it must not get later."""
        async for entry in read_history(member, self._through + 1):
            if entry["id"] not in self._messages:
                self._remember(entry["id"], Delivered())

    def note(self, event: Event) -> None:
        """Takes an event that the program is given."""
        if event["event"] == "message":
            self._remember(event["id"], Delivered(has_mentioned=event.get("mention", False)))
        elif event["event"] in ("confirmed", "unconfirmed", "retracted") and event["id"] in self._messages:
            self._messages[event["id"]].index = event.get("index")
            if event["event"] == "confirmed":
                self._through = max(self._through, event["index"])
        if event["event"] == "unconfirmed":
            self._through = min(self._through, event["was"] - 1)

    def is_repeat(self, event: Event) -> bool:
        """Returns True if a restarted member reports what the program knows already."""
        if event["event"] == "message":
            return event["id"] in self._messages
        if event["event"] == "confirmed":
            message = self._messages.get(event["id"])
            return bool(message.index == event["index"] if message else event["index"] <= self._through)
        return False

    def corrects_mention(self, event: Event) -> bool:
        """Returns True for an edit of a message that has mentioned the member. It must not repeat that order."""
        earlier_versions = [self._messages.get(version) for version in event.get("replaces", ())]
        return any(version and version.has_mentioned for version in earlier_versions)

    async def read_since(self, member: Connection, status: Event) -> AsyncIterator[Event]:
        """Yields the history from this position on as events, some of which may be repeats.

        Raises `Gap` if the member cannot supply it, and `Ended` if it may be able to once it has caught up.
        """
        if await is_catching_up(member):
            raise Ended("the member has not caught up yet")
        start = await self._find_start(member, status["confirmed"])
        async for entry in read_history(member, start):
            event = {"event": "message", "at": status["at"]}
            event |= {field: value for field, value in entry.items() if field not in ENTRY_FIELDS}
            if entry["mention"]:
                event["mention"] = True
            yield event
            if entry["index"] is not None:
                yield {"event": "confirmed", "at": status["at"], "id": entry["id"], "index": entry["index"]}

    async def _find_start(self, member: Connection, confirmed: int) -> int:
        """Returns the index from which to read. Indexes mean nothing in another history, so this checks for that."""
        landmarks = [(message.index, name) for name, message in self._messages.items() if message.index]
        is_replaced = False
        for index, name in sorted(landmarks, reverse=True)[:MAX_LANDMARKS]:
            page = await member.ask("history", **{"from": index, "limit": 1})
            # If no message is at that index, it may only have been retracted or deleted for its age.
            found = [entry["id"] for entry in page["entries"] if entry["index"] == index]
            if found == [name]:
                return index + 1
            is_replaced = is_replaced or bool(found)
        if is_replaced:
            raise Gap("the member has another history than before its restart")
        if confirmed < self._through:
            status = await member.ask("status", current=True)
            if status.get("current") and status["confirmed"] < self._through:
                raise Gap("the member has a shorter history than before its restart")
            raise Ended("the member has not caught up yet")
        return self._through + 1

    def _remember(self, name: str, message: Delivered) -> None:
        self._messages[name] = message
        if len(self._messages) > MAX_REMEMBERED:
            self._messages.popitem(last=False)


async def is_catching_up(member: Connection) -> bool:
    """Returns True while the member's history has a hole.

    A member that rejoins gets the latest messages first, and then fetches those in between. Until it has them, it
    shows messages beyond the index that it has confirmed itself, and a reader would skip the others without noticing.
    """
    latest = await member.ask("history", before=BEYOND_THE_END, last=1)
    # The status comes second, so that a message which has only just been confirmed does not look like a hole.
    status = await member.ask("status")
    return any(entry["index"] and entry["index"] > status["confirmed"] for entry in latest["entries"])


async def read_history(member: Connection, start: int) -> AsyncIterator[Event]:
    """Yields the entries from an index on, then the unconfirmed ones. One that is confirmed meanwhile comes again."""
    cursor: dict[str, object] = {"from": start}
    while True:
        page = await member.ask("history", limit=PAGE_MESSAGES, mention=True, **cursor)
        if "first" in page:
            raise Gap("the member has deleted messages that the program has missed")
        previous = dict(cursor)
        for entry in page["entries"]:
            yield entry
            if entry["index"] is None:
                cursor["after_id"] = entry["id"]
            else:
                cursor = {"from": entry["index"] + 1}
        if not page["more"]:
            return
        if cursor == previous:
            raise Gap("the member repeats a page of its history")
