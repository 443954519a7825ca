"""The guard of the leader's lease, which a connection holds until it closes."""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

from ._errors import LeaseLost
from ._lines import Connection, connect, read

# The member's deadlines are on the clock that counts sleep. On macOS that is the monotonic one.
CLOCK: int = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)

# The longest time between two looks at that clock, since timers stand still while the machine sleeps.
MAX_NAP_SECONDS = 0.25


@asynccontextmanager
async def hold(path: str) -> AsyncIterator[str]:
    """Waits for the lease, yields its fencing token, and cancels the body when it ends."""
    async with connect(path) as connection:
        # This process may have been stopped for so long that the answer is stale.
        while (guard := await connection.ask("lead"))["until"] <= time.clock_gettime(CLOCK):
            pass
        try:
            async with asyncio.timeout(None) as lease:
                watcher = asyncio.create_task(watch(connection, guard["until"], lease))
                try:
                    yield guard["fence"]
                finally:
                    watcher.cancel()
        except TimeoutError:
            if not lease.expired():
                raise
            raise LeaseLost("this member no longer holds the lease") from None


async def watch(connection: Connection, until: float, lease: asyncio.Timeout) -> None:
    """Ends the lease when the member says so or is gone, or when it has not extended the deadline in time."""
    while (left := until - time.clock_gettime(CLOCK)) > 0:
        with suppress(TimeoutError):
            async with asyncio.timeout(min(left, MAX_NAP_SECONDS)):
                guard = await read(connection.reader)
            until = guard["until"] if guard and guard["held"] else 0
    lease.reschedule(0)
