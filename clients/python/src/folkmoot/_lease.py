"""The guard of the leader's lease or of a named lock, each on a connection of its own."""

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from typing import TypeAlias

from ._errors import Ended, FolkmootError, LeaseLost
from ._lines import Connection, Event, connect, read

# The member's deadlines are on the clock that counts sleep. On macOS that is the monotonic one.
CLOCK: int = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)

# The longest time between two looks at that clock, since timers stand still while the machine sleeps.
MAX_NAP_SECONDS = 0.25

# The time for reading extensions that came while the event loop was blocked. It is well within a successor's margin.
LAST_LOOK_SECONDS = 0.01

# The longest wait for the answer to a release. A member that hangs reads it later, or never.
RELEASE_SECONDS = 1

# Asks for a guard, and returns it unless it has lapsed before this process could use it.
Acquire: TypeAlias = Callable[[Connection], Awaitable[Event | None]]


class Leases:
    """The leases and locks that one node holds."""

    def __init__(self, control: str) -> None:
        self._control = control
        self._is_closed = False
        self._waits: set[Connection] = set()
        self._bodies: set[asyncio.Event] = set()

    @asynccontextmanager
    async def hold(self, what: str, acquire: Acquire) -> AsyncIterator[str]:
        """Waits for a guard of `what`, yields its fencing token, and cancels the body when it ends."""
        async with connect(self._control) as connection:
            guard = await self._wait(connection, acquire)
            self._bodies.add(ended := asyncio.Event())
            ending: BaseException | None = None
            lease = asyncio.timeout(None)
            watcher = asyncio.create_task(self._watch(connection, guard["until"], lease))
            try:
                async with lease:
                    try:
                        yield guard["fence"]
                    except BaseException as error:
                        ending = error
                        raise
                    finally:
                        watcher.cancel()
            except TimeoutError:
                if not lease.expired():
                    raise
                raise LeaseLost(f"this member no longer holds {what}") from None
            finally:
                try:
                    await release(connection, watcher, ending)
                finally:
                    self._bodies.remove(ended)
                    ended.set()

    async def close(self) -> None:
        """Ends the waits and cancels the bodies in other tasks, and waits until the bodies have ended."""
        self._is_closed = True
        for connection in self._waits:
            connection.close()
        for ended in list(self._bodies):
            await ended.wait()

    async def _wait(self, connection: Connection, acquire: Acquire) -> Event:
        """Returns a valid guard. For the member, the wait lasts until the connection closes."""
        self._waits.add(connection)
        try:
            while not self._is_closed:
                if (guard := await acquire(connection)) and not self._is_closed:
                    return guard
        except Ended:
            if not self._is_closed:
                raise
        finally:
            self._waits.remove(connection)
        raise Ended("the node is closed")

    async def _watch(self, connection: Connection, until: float, lease: asyncio.Timeout) -> bool:
        """Ends the lease when the member says so or is gone, or when it has not extended the deadline in time.

        Returns True in the last case, where the member is silent.
        """
        is_silent = False
        while not (self._is_closed or is_silent):
            left = until - time.clock_gettime(CLOCK)
            try:
                async with asyncio.timeout(min(left, MAX_NAP_SECONDS) if left > 0 else LAST_LOOK_SECONDS):
                    guard = await read(connection.reader)
            except TimeoutError:
                is_silent = left <= 0
                continue
            if not guard or not guard["held"]:
                break
            until = guard["until"]
        lease.reschedule(0)
        return is_silent


async def acquire_lease(connection: Connection) -> Event | None:
    guard = await connection.ask("lead")
    return guard if is_current(guard) else None


async def acquire_lock(connection: Connection, /, **fields: object) -> Event | None:
    guard: Event | None = await connection.ask("lock", **fields)
    # Later deadlines follow a stale one, whereas asking again would cost the place in the queue.
    while guard and guard["held"]:
        if is_current(guard):
            return guard
        guard = await read(connection.reader)
    await connection.ask("release")
    return None


def is_current(guard: Event) -> bool:
    """Returns False if this process was stopped for so long that the deadline has passed."""
    return bool(guard["until"] > time.clock_gettime(CLOCK))


async def release(connection: Connection, watcher: asyncio.Task[bool], ending: BaseException | None) -> None:
    """Gives the guard back, and says whether the work has failed. `ending` is what the body raised."""
    if connection.is_inherited:
        return
    # All members see the reason, and an exception's text may hold secrets.
    fields = {"failed": type(ending).__name__} if is_failure(ending) else {}
    reference = connection.send("release", **fields)
    if isinstance(ending, GeneratorExit):  # A coroutine that is being closed cannot wait.
        return
    # Version 0.1.1 refuses the command, and drops the guard with the connection.
    with suppress(FolkmootError, TimeoutError):
        async with asyncio.timeout(RELEASE_SECONDS):
            await asyncio.wait([watcher])
            if watcher.cancelled() or not watcher.result():
                await connection.reply("release", reference)


def is_failure(ending: BaseException | None) -> bool:
    """Returns True for any `Exception` but the loss of a lease, which a task group may have wrapped."""
    if isinstance(ending, ExceptionGroup):
        return any(map(is_failure, ending.exceptions))
    return isinstance(ending, Exception) and not isinstance(ending, LeaseLost)
