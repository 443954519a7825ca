"""Named locks, whose holders and waiters outlast a restart of an attached member."""

import asyncio
import os
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass

from ._errors import FolkmootError
from ._guard import Guard
from ._lines import Connection, Event, connect, open_connection
from ._restarts import RESTART_SECONDS, is_absence, retry, until_back


@dataclass(frozen=True, kw_only=True)
class LockRequest:
    """What a caller asks for, with times in seconds. Without a `ttl`, the member chooses one."""

    control: str
    may_restart: bool
    name: str
    ttl: float | None
    stop_after: float
    wait: bool

    async def acquire(self) -> Guard:
        """Waits for the lock, and asks again if it is lost before the work can begin."""
        while True:
            guard = await self._queue()
            try:
                if await guard.handshake():
                    return guard
            except BaseException as error:
                await guard.release(error)
                raise
            await guard.release(None)

    async def _queue(self) -> Guard:
        """Waits for a grant, and joins the queue again after each restart of the member."""
        process = os.getpid()
        while True:
            try:
                return await self._ask()
            except FolkmootError as error:
                if not (self.may_restart and self.wait and is_absence(error)) or os.getpid() != process:
                    raise
            await until_back(self.control)

    async def _ask(self) -> Guard:
        times = {"stop_after_ms": round(self.stop_after * 1000)}
        if self.ttl is not None:
            times["ttl_ms"] = round(self.ttl * 1000)
        with ExitStack() as waiting:
            connection = waiting.enter_context(closing(await open_connection(self.control)))
            # No heartbeat is promised, because a body that blocks the event loop must keep its lock.
            grant = await connection.ask("lock", name=self.name, no_wait=not self.wait, handshake=True, **times)
            waiting.pop_all()
        if self.may_restart:
            return ResumableGuard(connection, grant, self)
        return Guard(connection, grant)


class ResumableGuard(Guard):
    """A lock that stays valid until its deadline when the connection ends, and is resumed over another."""

    def __init__(self, connection: Connection, grant: Event, request: LockRequest) -> None:
        super().__init__(connection, grant)
        # Whoever knows the handle can release the lock, so it belongs in no log or message.
        self._handle: str = grant["handle"]
        self._request = request

    async def release(self, ending: BaseException | None) -> bool:
        """Gives the lock back, and keeps trying for as long as that could free it before it expires."""
        if await super().release(ending):
            return True
        if self._connection.is_inherited or isinstance(ending, GeneratorExit):
            return False
        with suppress(FolkmootError, TimeoutError):
            async with asyncio.timeout(min(RESTART_SECONDS, self.seconds_left + self._request.stop_after)):
                return await retry(self._release_by_handle)
        return False

    async def _release_by_handle(self) -> bool:
        async with connect(self._request.control) as connection:
            return bool((await connection.ask("release", handle=self._handle))["confirmed"])

    async def _follow(self) -> None:
        """Takes each extension, and raises a final refusal to resume. `watch` cancels this at the deadline."""
        while True:
            # A member that is leaving reports a loss too, so only the answer to `resume` settles it.
            await super()._follow()
            if self._connection.is_inherited:
                return
            self._connection.close()
            self._connection = await retry(self._resume)

    async def _resume(self) -> Connection | None:
        with ExitStack() as trying:
            connection = trying.enter_context(closing(await open_connection(self._request.control)))
            if not self._extend(await connection.ask("resume", handle=self._handle)):
                return None
            trying.pop_all()
        return connection

    def _extend(self, line: Event | None) -> bool:
        """Never shortens the deadline. A leaving member may report an earlier one, but the group honours the latest."""
        promised = self._until
        is_held = super()._extend(line)
        self._until = max(self._until, promised)
        return is_held
