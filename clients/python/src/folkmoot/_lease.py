"""The guard of the leader's lease, which a connection holds until it closes."""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from ._errors import Ended, LeaseLost
from ._lines import Connection, connect, read

# The member's deadlines are on the clock that counts sleep. On macOS that is the monotonic one.
CLOCK: int = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)

# The longest time between two looks at that clock, since timers stand still while the machine sleeps.
MAX_NAP_SECONDS = 0.25

# The time for reading extensions that came while the event loop was blocked. It is well within a successor's margin.
LAST_LOOK_SECONDS = 0.01


class Leases:
    """The leases that one node holds."""

    def __init__(self, control: str) -> None:
        self._control = control
        self._is_closed = False
        self._bodies: set[asyncio.Event] = set()

    @asynccontextmanager
    async def hold(self) -> AsyncIterator[str]:
        """Waits for the lease, yields its fencing token, and cancels the body when it ends."""
        async with connect(self._control) as connection:
            # This process may have been stopped for so long that the answer is stale.
            while (guard := await connection.ask("lead"))["until"] <= time.clock_gettime(CLOCK):
                pass
            if self._is_closed:
                raise Ended("the node is closed")
            self._bodies.add(ended := asyncio.Event())
            try:
                async with asyncio.timeout(None) as lease:
                    watcher = asyncio.create_task(self._watch(connection, guard["until"], lease))
                    try:
                        yield guard["fence"]
                    finally:
                        watcher.cancel()
            except TimeoutError:
                if not lease.expired():
                    raise
                raise LeaseLost("this member no longer holds the lease") from None
            finally:
                self._bodies.remove(ended)
                ended.set()

    async def close(self) -> None:
        """Cancels the bodies in other tasks, and waits until they have ended."""
        self._is_closed = True
        for ended in list(self._bodies):
            await ended.wait()

    async def _watch(self, connection: Connection, until: float, lease: asyncio.Timeout) -> None:
        """Ends the lease when the member says so or is gone, or when it has not extended the deadline in time."""
        while not self._is_closed:
            left = until - time.clock_gettime(CLOCK)
            try:
                async with asyncio.timeout(min(left, MAX_NAP_SECONDS) if left > 0 else LAST_LOOK_SECONDS):
                    guard = await read(connection.reader)
            except TimeoutError:
                if left > 0:
                    continue
                break
            if not guard or not guard["held"]:
                break
            until = guard["until"]
        lease.reschedule(0)
