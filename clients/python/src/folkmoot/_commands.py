"""A node's connection for commands, which is replaced when an attached member has restarted."""

import asyncio
from contextlib import suppress
from dataclasses import dataclass

from ._errors import CommandError, Ended, FolkmootError
from ._lines import Connection, Event, open_connection
from ._restarts import RESTART_SECONDS, retry

# The time between two attempts to resume a run. The group waits 30 s before it reports the run as lost.
RESUME_SECONDS = 1


@dataclass
class Run:
    """A key that `once` has won. The member counts it as running for as long as `owner` is open."""

    key: object
    claim: str
    owner: Connection


class Commands:
    """Carries out one command at a time. Only `finish` is ever sent twice."""

    def __init__(self, control: str, connection: Connection, *, may_restart: bool) -> None:
        self._control = control
        self._connection = connection
        self._may_reconnect = may_restart
        self._turn = asyncio.Lock()
        self._run: Run | None = None
        self._keeper: asyncio.Task[None] | None = None

    async def ask(self, command: str, /, **fields: object) -> Event:
        """Sends a command and returns its reply."""
        if not self._may_reconnect or self._connection.is_inherited:
            return await self._connection.ask(command, **fields)
        async with self._turn:
            if command == "finish" and self._run and fields.get("claim") in (None, self._run.claim):
                return await self._finish(self._run, fields)
            await self._restore()
            reply = await self._connection.ask(command, **fields)
            if command == "once" and reply.get("claim"):
                self._end_run()
                self._run = Run(fields["key"], reply["claim"], self._connection)
                self._keeper = asyncio.create_task(self._keep_run())
            return reply

    def close(self) -> None:
        self._may_reconnect = False
        self._end_run()
        self._connection.close()

    async def _restore(self) -> None:
        """Replaces a connection that the member has closed, and tries to make it the owner of the run."""
        if self._may_reconnect and not self._connection.is_inherited and self._connection.has_ended():
            self._connection.close()
            self._connection = await open_connection(self._control)
            if not self._may_reconnect:  # The node was closed meanwhile.
                self._connection.close()
        if (run := self._run) and run.owner is not self._connection:
            with suppress(CommandError):
                await self._connection.ask("resume", key=run.key, claim=run.claim)
                run.owner = self._connection

    async def _keep_run(self) -> None:
        while True:
            await asyncio.sleep(RESUME_SECONDS)
            with suppress(FolkmootError):
                async with self._turn:
                    await self._restore()

    async def _finish(self, run: Run, fields: Event) -> Event:
        """Reports the end of the run, and waits for a member that is away."""

        async def report() -> Event | None:
            await self._restore()
            if run.owner is self._connection:
                return await self._connection.ask("finish", **fields)
            return await self._connection.ask("finish", **{**fields, "key": run.key, "claim": run.claim})

        try:
            async with asyncio.timeout(RESTART_SECONDS):
                reply = await retry(report)
        except TimeoutError:
            self._end_run()
            raise Ended(f"no member has answered at {self._control} for {RESTART_SECONDS} s") from None
        except asyncio.CancelledError:
            # The work is over, and resuming it would show it as running for ever.
            self._end_run()
            raise
        self._end_run()
        return reply

    def _end_run(self) -> None:
        self._run = None
        if self._keeper:
            self._keeper.cancel()
