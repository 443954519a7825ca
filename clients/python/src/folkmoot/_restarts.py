"""Patience with a member that restarts."""

import asyncio
import os
from collections.abc import Awaitable, Callable
from typing import TypeVar

from ._errors import CommandError, Ended, FolkmootError
from ._lines import connect

# The longest wait for a member to come back, as in `folkmoot lock`.
RESTART_SECONDS = 15

# The pause between two attempts. It is short because a holder's deadline runs meanwhile.
RETRY_SECONDS = 0.05

Outcome = TypeVar("Outcome")


def is_absence(error: FolkmootError) -> bool:
    """Returns True if the member is leaving, gone, or not yet back in its group."""
    return isinstance(error, Ended) or (isinstance(error, CommandError) and error.code in ("left", "waiting"))


def is_transient(error: FolkmootError) -> bool:
    return is_absence(error) or (isinstance(error, CommandError) and error.code in ("busy", "no_leader"))


async def retry(attempt: Callable[[], Awaitable[Outcome | None]]) -> Outcome:
    """Repeats an attempt until it returns a true value or fails for good. The caller must bound the time."""
    process = os.getpid()
    # A fork can copy a running task, and the copy must not compete for what the parent holds.
    while os.getpid() == process:
        try:
            if outcome := await attempt():
                return outcome
        except FolkmootError as error:
            if not is_transient(error):
                raise
        await asyncio.sleep(RETRY_SECONDS)
    raise Ended("this task belongs to the parent process")


async def retry_while_away(control: str, attempt: Callable[[], Awaitable[Outcome | None]]) -> Outcome:
    """Repeats an attempt until the member is back and it succeeds. Raises `Ended` if the member stays away."""

    async def after_pause() -> Outcome | None:
        # A member that is leaving may still answer, so this pause keeps the caller from spinning.
        await asyncio.sleep(RETRY_SECONDS)
        return await attempt()

    try:
        async with asyncio.timeout(RESTART_SECONDS):
            return await retry(after_pause)
    except TimeoutError:
        raise Ended(f"no member has answered at {control} for {RESTART_SECONDS} s") from None


async def until_back(control: str) -> None:
    """Waits until the member answers again, and raises `Ended` if it stays away."""

    async def probe() -> bool:
        async with connect(control) as connection:
            return bool(await connection.ask("status"))

    await retry_while_away(control, probe)
