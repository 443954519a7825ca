"""The blocks of code that wait for the leader's lease or a named lock, or run under one."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import TypeAlias

from ._errors import Ended, LeaseLost
from ._guard import Guard

Acquire: TypeAlias = Callable[[], Awaitable[Guard]]


class Leases:
    """The leases and locks that one node holds."""

    def __init__(self) -> None:
        self._is_closed = False
        self._waits: set[asyncio.Timeout] = set()
        self._bodies: set[asyncio.Event] = set()

    @asynccontextmanager
    async def hold(self, what: str, acquire: Acquire) -> AsyncIterator[str]:
        """Waits for a guard of `what`, yields its fencing token, and cancels the body when it ends."""
        guard = await self._wait(acquire)
        self._bodies.add(ended := asyncio.Event())
        ending: BaseException | None = None
        lease = asyncio.timeout(None)
        watcher = asyncio.create_task(self._watch(guard, lease))
        try:
            async with lease:
                try:
                    yield guard.fence
                except BaseException as error:
                    ending = error
                    raise
                finally:
                    watcher.cancel()
        except TimeoutError:
            if not lease.expired():
                raise
            raise LeaseLost(f"this member no longer holds {what}") from guard.cause
        finally:
            try:
                await guard.release(ending)
            finally:
                self._bodies.remove(ended)
                ended.set()

    async def close(self) -> None:
        """Ends the waits and cancels the bodies in other tasks, and waits until the bodies have ended."""
        self._is_closed = True
        for wait in self._waits:
            wait.reschedule(0)
        for ended in list(self._bodies):
            await ended.wait()

    async def _wait(self, acquire: Acquire) -> Guard:
        """Returns a valid guard, unless the node is closed first."""
        if self._is_closed:
            raise Ended("the node is closed")
        self._waits.add(wait := asyncio.timeout(None))
        try:
            async with wait:
                guard = await acquire()
        except TimeoutError:
            raise Ended("the node is closed") from None
        finally:
            self._waits.remove(wait)
        if self._is_closed:
            await guard.release(None)
            raise Ended("the node is closed")
        return guard

    async def _watch(self, guard: Guard, lease: asyncio.Timeout) -> None:
        await guard.watch(lambda: not self._is_closed)
        lease.reschedule(0)
