"""A running member, as a program uses it."""

import asyncio
import os
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from functools import partial

from ._lease import Leases, acquire_lease, acquire_lock
from ._lines import Connection, Event, connect, read

# The most events that wait for `Node.events`. Beyond that the oldest are dropped, and an error event says so.
MAX_WAITING_EVENTS = 10_000


class Node:
    """A member of a group: see `start` and `attach`. Its methods raise `CommandError` or `Ended`."""

    def __init__(self, control: str, commands: Connection, events: asyncio.StreamReader, status: Event) -> None:
        self.control: str = control
        self.id: str = status["id"]
        self.name: str = status["name"]
        self.address: str = status["address"]
        self._commands = commands
        self._leases = Leases(control)
        self._waiting: deque[Event] = deque(maxlen=MAX_WAITING_EVENTS)
        self._dropped = 0
        self._news = asyncio.Event()
        self._reading = asyncio.create_task(self._read(events))
        self._reading.add_done_callback(lambda _: self._news.set())

    async def ask(self, command: str, /, **fields: object) -> Event:
        """Carries out any command of the JSON interface, and returns the reply."""
        return await self._commands.ask(command, **fields)

    async def say(self, text: str, *, reply_to: str | None = None) -> str:
        """Sends a message to everyone, and returns its id."""
        return str((await self.ask("say", text=text, reply_to=reply_to))["message"])

    async def msg(self, to: str, text: str) -> bool:
        """Sends a private message. Returns True if it is known to be delivered."""
        return bool((await self.ask("msg", to=to, text=text))["delivered"])

    async def history(self, last: int = 20) -> list[Event]:
        """Returns the last messages, the oldest first, as far as they fit one page."""
        return list((await self.ask("history", last=last))["entries"])

    async def members(self) -> list[Event]:
        """Returns the leader's list of members."""
        return list((await self.ask("members"))["members"])

    async def leader(self) -> Event | None:
        """Returns the leader, or None during an election."""
        leader = await self.ask("leader")
        return leader if leader["id"] else None

    async def events(self) -> AsyncGenerator[Event, None]:
        """Yields what has happened since `start` or `attach`, until the member ends. Each event is yielded once."""
        while self._waiting or not self._reading.done():
            if self._dropped:
                dropped, self._dropped = self._dropped, 0
                yield {"event": "error", "code": "lagged", "message": f"{dropped} events were not taken in time"}
            elif self._waiting:
                yield self._waiting.popleft()
            else:
                self._news.clear()
                await self._news.wait()

    def leading(self) -> AbstractAsyncContextManager[str]:
        """Waits until this member holds the leader's lease, and yields the fencing token.

        When the lease ends, the body is cancelled at its next `await` and `LeaseLost` is raised. A handover waits for
        the body to end, up to the member's `stop_after`. Only in a group with `voters` is there never a second holder.

        An `Exception` that leaves the body counts as a failure of the work, and the group learns the name of its type.
        After three quick failures in a row the member rests, and another gets the work.
        """
        return self._leases.hold("the lease", acquire_lease)

    def lock(
        self, name: str, *, ttl: float = 5, stop_after: float = 2, wait: bool = True
    ) -> AbstractAsyncContextManager[str]:
        """Waits for a named lock, yields its fencing token, and releases it however the body ends. It is not reentrant.

        If the member ends, or cannot renew the lock for `ttl` seconds, the body is cancelled at its next `await` and
        `LeaseLost` is raised. The next holder waits for the body to end, up to `stop_after` seconds.

        With `wait=False`, a lock that is held raises a `CommandError` with the code `held`.
        """
        times = {"ttl_ms": round(ttl * 1000), "stop_after_ms": round(stop_after * 1000)}
        return self._leases.hold(f"the lock {name!r}", partial(acquire_lock, name=name, no_wait=not wait, **times))

    async def locks(self) -> list[Event]:
        """Returns the named locks that are held, each with `name`, `holder`, `fence`, `expired` and `waiting`."""
        return list((await self.ask("locks"))["locks"])

    async def _read(self, reader: asyncio.StreamReader) -> None:
        while event := await read(reader):
            self._dropped += len(self._waiting) == MAX_WAITING_EVENTS
            self._waiting.append(event)
            self._news.set()


@asynccontextmanager
async def serve(control: str, events: asyncio.StreamReader) -> AsyncIterator[Node]:
    """Yields the member behind a control socket, whose events come from a reader."""
    async with connect(control) as commands:
        node = Node(control, commands, events, await commands.ask("status"))
        try:
            yield node
        finally:
            if not commands.is_inherited:
                try:
                    await node._leases.close()
                finally:
                    node._reading.cancel()
                    await asyncio.wait([node._reading])


@asynccontextmanager
async def attach(control: str | os.PathLike[str]) -> AsyncIterator[Node]:
    """Uses a member that already runs, through its control socket. It stays in its group afterwards."""
    async with connect(os.fspath(control)) as following:
        await following.ask("events")
        async with serve(os.fspath(control), following.reader) as node:
            yield node
