"""A member's lines of JSON, and one connection to its control socket."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing, suppress
from itertools import count
from typing import Any, TypeAlias

from ._errors import CommandError, Ended

Event: TypeAlias = dict[str, Any]
"""One line of a member. Its field `event` is the kind, such as `message` or `leader`."""

# A member keeps at most 16 MiB for a reader, so no line is longer.
MAX_LINE_BYTES = 16 << 20


async def read(reader: asyncio.StreamReader) -> Event | None:
    """Returns the next line, or None at the end. A member that is killed may leave half of one."""
    try:
        event: Event = json.loads(await reader.readuntil())
    except (asyncio.IncompleteReadError, ConnectionError):
        return None
    return event


class Connection:
    """A connection to a control socket, which answers one command at a time."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader = reader
        self._writer = writer
        self._turn = asyncio.Lock()
        self._references = count()

    async def ask(self, command: str, /, **fields: object) -> Event:
        """Sends a command and returns its reply."""
        async with self._turn:
            reference = next(self._references)
            line = json.dumps({**fields, "do": command, "ref": reference}) + "\n"
            # A member that hangs up has said why, or the read below ends.
            with suppress(ConnectionError):
                if not self._writer.is_closing():
                    self._writer.write(line.encode())
                    await self._writer.drain()
            while answer := await read(self.reader):
                # Other references belong to callers that were cancelled. An unreadable command gets none.
                if answer["event"] == "error" and answer.get("ref") in (reference, None):
                    raise CommandError(answer["message"], answer["code"])
                if answer.get("ref") == reference or (answer["event"], command) == ("bye", "leave"):
                    return answer
            raise Ended("the member has ended")


@asynccontextmanager
async def connect(path: str) -> AsyncIterator[Connection]:
    """Connects to a control socket."""
    try:
        reader, writer = await asyncio.open_unix_connection(path, limit=MAX_LINE_BYTES)
    except OSError as error:
        raise Ended(f"no member answers at {path}: {error}") from error
    with closing(writer):
        yield Connection(reader, writer)
