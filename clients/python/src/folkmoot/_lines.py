"""A member's lines of JSON, and one connection to its control socket."""

import asyncio
import json
import os
from collections.abc import AsyncIterator
from contextlib import ExitStack, asynccontextmanager, closing, suppress
from itertools import count
from socket import socket as Socket
from typing import Any, TypeAlias

from ._errors import CommandError, Ended
from ._forks import private_socket

Event: TypeAlias = dict[str, Any]
"""One line of a member. Its field `event` is the kind, such as `message` or `leader`."""

# A member keeps at most 16 MiB for a reader, so no line is longer.
MAX_LINE_BYTES = 16 << 20

# The pause before another attempt to connect while the member's listen backlog is full.
BACKLOG_SECONDS = 0.02


async def read(reader: asyncio.StreamReader) -> Event | None:
    """Returns the next line, or None at the end. A member that is killed may leave half of one."""
    try:
        event: Event = json.loads(await reader.readuntil())
    except (asyncio.IncompleteReadError, ConnectionError):
        return None
    return event


class Connection:
    """A connection to a control socket, which answers one command at a time."""

    def __init__(self, socket: Socket, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._socket = socket
        self.reader = reader
        self._writer = writer
        self._turn = asyncio.Lock()
        self._references = count()
        self._process = os.getpid()

    @property
    def is_inherited(self) -> bool:
        """True in a forked child, where the connection is dead."""
        return os.getpid() != self._process

    def has_ended(self) -> bool:
        """Returns True if either side has hung up, even if the event loop has not noticed yet."""
        if self._writer.is_closing() or self.reader.at_eof():
            return True
        try:
            self._socket.send(b"")
        except OSError as error:
            return isinstance(error, ConnectionError)
        return False

    async def ask(self, command: str, /, **fields: object) -> Event:
        """Sends a command and returns its reply."""
        if self.is_inherited:
            raise Ended("this node belongs to the parent process: attach to its control socket instead")
        async with self._turn:
            return await self.reply(command, self.send(command, **fields))

    def send(self, command: str, /, **fields: object) -> int:
        """Sends a command without waiting for anything, and returns its reference."""
        reference = next(self._references)
        line = json.dumps({**fields, "do": command, "ref": reference}) + "\n"
        if not self._writer.is_closing():
            self._writer.write(line.encode())
        return reference

    async def reply(self, command: str, reference: int) -> Event:
        """Returns the reply to a command that was sent."""
        # A member that hangs up has said why, or the read below ends.
        with suppress(ConnectionError):
            if not self._writer.is_closing():
                await self._writer.drain()
        while answer := await read(self.reader):
            # Other references belong to callers that were cancelled. An unreadable command gets none.
            if answer["event"] == "error" and answer.get("ref") in (reference, None):
                raise CommandError(answer["message"], answer["code"])
            if answer.get("ref") == reference or (answer["event"], command) == ("bye", "leave"):
                return answer
        raise Ended("the member has ended")

    def close(self) -> None:
        """Ends the connection. The member learns of it at once, even if the event loop is blocked next."""
        if self._writer.is_closing():  # Under uvloop, `write_eof` would raise a RuntimeError.
            return
        with suppress(OSError):
            self._writer.write_eof()
        self._writer.close()


@asynccontextmanager
async def connect(path: str) -> AsyncIterator[Connection]:
    """Connects to a control socket for the length of a block."""
    with closing(await open_connection(path)) as connection:
        yield connection


async def open_connection(path: str) -> Connection:
    """Returns a connection to a control socket, which the caller must close."""
    with ExitStack() as unconnected:
        try:
            socket = unconnected.enter_context(private_socket())
            socket.setblocking(False)
            await enter_backlog(socket, path)
            reader, writer = await asyncio.open_unix_connection(sock=socket, limit=MAX_LINE_BYTES)
        except OSError as error:
            raise Ended(f"no member answers at {path}: {error}") from error
        unconnected.pop_all()
    return Connection(socket, reader, writer)


async def enter_backlog(socket: Socket, path: str) -> None:
    """Connects once the listener has room. The loop's `sock_connect` mistakes a full backlog for success."""
    while True:
        with suppress(BlockingIOError):
            return socket.connect(path)
        await asyncio.sleep(BACKLOG_SECONDS)
