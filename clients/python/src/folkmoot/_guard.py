"""The right to work until a deadline, which the member extends over a connection of its own."""

import asyncio
import time
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress

from ._errors import FolkmootError, LeaseLost
from ._lines import Connection, Event, open_connection, read

# The member's deadlines are on the clock that counts sleep. On macOS that is the monotonic one.
CLOCK: int = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)

# The longest time between two looks at that clock, since timers stand still while the machine sleeps.
MAX_NAP_SECONDS = 0.25

# The time for reading extensions that came while the event loop was blocked. It is well within a successor's margin.
LAST_LOOK_SECONDS = 0.01

# The longest wait for the answer to a release. A member that hangs reads it later, or never.
RELEASE_SECONDS = 1


class Guard:
    """A granted lease or lock that ends with its connection. `release` closes that."""

    def __init__(self, connection: Connection, grant: Event) -> None:
        self.fence: str = grant["fence"]
        self._until: float = grant["until"]
        self._connection = connection
        self._following: asyncio.Task[None] | None = None
        self._is_member_silent = False

    @property
    def seconds_left(self) -> float:
        """The time until the last known deadline, which is negative once that has passed."""
        return self._until - time.clock_gettime(CLOCK)

    @property
    def cause(self) -> BaseException | None:
        """The error that has ended the guard, such as a refusal to resume it."""
        if self._following and self._following.done() and not self._following.cancelled():
            return self._following.exception()
        return None

    async def handshake(self) -> bool:
        """Tells the member that work under a lock is about to begin. Returns False if the lock is lost first."""
        reference = self._connection.send("alive")
        is_answered = False
        # Later deadlines follow a stale one, whereas asking again would cost the place in the queue.
        while not is_answered or self.seconds_left <= 0:
            line = await read(self._connection.reader)
            if line and line["event"] == "reply" and line.get("ref") == reference:
                is_answered = True
            elif not self._extend(line):
                return False
        return True

    async def watch(self, is_wanted: Callable[[], bool]) -> None:
        """Returns when the guard is lost, has not been extended in time, or is not wanted any more."""
        self._following = asyncio.create_task(self._follow())
        try:
            while is_wanted() and not self._following.done() and not self._is_member_silent:
                until = self._until
                left = self.seconds_left
                nap = min(left, MAX_NAP_SECONDS) if left > 0 else LAST_LOOK_SECONDS
                await asyncio.wait([self._following], timeout=nap)
                self._is_member_silent = left <= 0 and self._until == until
        finally:
            self._following.cancel()

    async def release(self, ending: BaseException | None) -> bool:
        """Gives the guard back, and returns True if the group confirms that. `ending` is what the work raised."""
        with closing(self._connection) as connection:
            if connection.is_inherited:
                return False
            # All members see the reason, and an exception's text may hold secrets.
            fields = {"failed": type(ending).__name__} if is_failure(ending) else {}
            reference = connection.send("release", **fields)
            if isinstance(ending, GeneratorExit):  # A coroutine that is being closed cannot wait.
                return False
            if self._following:
                self._following.cancel()
                await asyncio.wait([self._following])
            return not self._is_member_silent and await self._is_confirmed(reference)

    async def _is_confirmed(self, reference: int) -> bool:
        with suppress(FolkmootError, TimeoutError):
            async with asyncio.timeout(RELEASE_SECONDS):
                return bool((await self._connection.reply("release", reference)).get("confirmed"))
        return False

    async def _follow(self) -> None:
        """Takes each extension, until there can be no more."""
        while self._extend(await read(self._connection.reader)):
            pass

    def _extend(self, line: Event | None) -> bool:
        """Takes the deadline from a line that says the guard is held. Returns False for any other."""
        if not line or not line.get("held"):
            return False
        self._until = line["until"]
        return True


async def acquire_lease(control: str) -> Guard:
    """Waits for the leader's lease. For the member, the wait lasts until the connection closes."""
    with ExitStack() as waiting:
        connection = waiting.enter_context(closing(await open_connection(control)))
        while True:
            guard = Guard(connection, await connection.ask("lead"))
            # This process may have been stopped for so long that the deadline has passed.
            if guard.seconds_left > 0:
                waiting.pop_all()
                return guard


def is_failure(ending: BaseException | None) -> bool:
    """Returns True for any `Exception` but the loss of a lease, which a task group may have wrapped."""
    if isinstance(ending, ExceptionGroup):
        return any(map(is_failure, ending.exceptions))
    return isinstance(ending, Exception) and not isinstance(ending, LeaseLost)
