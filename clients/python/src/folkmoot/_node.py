"""A running member, as a program uses it."""

import asyncio
import logging
import os
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator, Coroutine
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from functools import partial
from typing import TypeAlias

from ._commands import Commands
from ._errors import CommandError, Ended, FolkmootError
from ._follower import Follower
from ._guard import acquire_lease
from ._lease import Leases
from ._lines import Connection, Event, connect, read
from ._listeners import Listeners
from ._locks import LockRequest
from ._position import Position
from ._view import View

# The most events that wait for `Node.events`. Beyond that the oldest are dropped, and an error event says so.
MAX_WAITING_EVENTS = 10_000

# These see work through that has already begun, so they do not depend on the node's events.
WORK_COMMANDS = ("finish", "release", "resume")

# The output of a member that this program has started, or a connection to an attached one, which may restart.
EventSource: TypeAlias = asyncio.StreamReader | Connection


class Default(int):
    """A default value that can be told apart from the same number given by a caller."""


# The least that a member chooses. It chooses more if its `timeout` calls for that.
DEFAULT_TTL = Default(5)


class Node:
    """A member of a group: see `start` and `attach`. Its methods raise `CommandError` or `Ended`."""

    def __init__(self, control: str, commands: Connection, events: EventSource, status: Event) -> None:
        self.control: str = control
        self.id: str = status["id"]
        self.name: str = status["name"]
        self.address: str = status["address"]
        self._may_restart = isinstance(events, Connection)
        self._commands = Commands(control, commands, may_restart=self._may_restart)
        self._first_connection = commands
        self._listeners = Listeners(control)
        self._leases = Leases()
        self._waiting: deque[Event] = deque(maxlen=MAX_WAITING_EVENTS)
        self._dropped = 0
        self._has_warned_of_hiding = False
        self._news = asyncio.Event()
        self._position = Position(status.get("confirmed", 0))
        self._view = View(status)
        self._follower = Follower(control, self._position, self._view, self._deliver, self._introduce)
        self._is_closed = False
        reading = self._follower.follow(events) if isinstance(events, Connection) else self._read(events)
        self._reading = self._start_reading(reading)

    async def ask(self, command: str, /, **fields: object) -> Event:
        """Carries out any command of the JSON interface, and returns the reply."""
        if self._listeners.are_lost and self._has_outlived_member() and command not in WORK_COMMANDS:
            raise Ended(f"the events of this node have ended with the member at {self.control}: attach again")
        with self._listeners.watch_command():
            reply = await self._commands.ask(command, **fields)
        if command == "leader":
            self._view.note_asked_leader(reply)
        return reply

    async def say(self, text: str, *, reply_to: str | None = None, room: str | None = None) -> str:
        """Sends a message to everyone, and returns its id. Without a room, a reply goes to that of `reply_to`."""
        return str((await self.ask("say", text=text, reply_to=reply_to, room=room))["message"])

    async def edit(self, message: str, text: str) -> str:
        """Replaces the text of one of this member's messages, and returns the id of the correction.

        The logger `folkmoot` gets a warning the first time that the earlier text can only be hidden, and when the edit
        has raised the group to the level at which it is erased.
        """
        reply = await self.ask("edit", message=message, text=text)
        is_only_hidden = reply.get("only_hidden", False)
        if "level_notice" in reply and not (is_only_hidden and self._has_warned_of_hiding):
            logging.getLogger("folkmoot").warning("%s", reply["level_notice"])
            self._has_warned_of_hiding = is_only_hidden
        return str(reply["message"])

    async def react(self, message: str, emoji: str) -> str:
        """Reacts to a message with one emoji or `ack`, and returns the id of the reaction."""
        return str((await self.ask("react", message=message, **{"with": emoji}))["message"])

    async def unreact(self, message: str, emoji: str) -> str:
        """Withdraws a reaction to a message, and returns the id of the withdrawal."""
        return str((await self.ask("unreact", message=message, **{"with": emoji}))["message"])

    async def ack(self, message: str | None = None, *, room: str | None = None) -> Event:
        """Takes an alert, by default the latest that calls you, and otherwise the latest of all.

        The reply has the alert's `headline`, and its id as `target`. If your own alert has just ended, this takes
        nothing, and raises a `CommandError` with the code `unknown_message`.
        """
        return await self.ask("ack", room=room, **({} if message is None else {"message": message}))

    async def msg(self, to: str, text: str) -> bool:
        """Sends a private message. Returns True if it is known to be delivered."""
        return bool((await self.ask("msg", to=to, text=text))["delivered"])

    async def history(self, last: int = 20, *, room: str | None = None) -> list[Event]:
        """Returns the last messages of one room or of all, the oldest first, as far as they fit one page."""
        return list((await self.ask("history", last=last, room=room))["entries"])

    async def rooms(self) -> list[Event]:
        """Returns the rooms other than `main`, each with `name`, `topic`, `archived`, `by` and `changed_at`."""
        return list((await self.ask("room"))["rooms"])

    async def create_room(self, name: str, *, topic: str | None = None) -> Event:
        """Creates a room and returns it. If it exists, a `CommandError` says `name_in_use` or `archived_room`."""
        return dict((await self.ask("room", new=name, topic=topic))["room"])

    async def archive_room(self, name: str) -> Event:
        """Makes a room read-only, and returns it."""
        return dict((await self.ask("room", archive=name))["room"])

    async def reopen_room(self, name: str) -> Event:
        """Opens an archived room again, and returns it."""
        return dict((await self.ask("room", reopen=name))["room"])

    async def members(self) -> list[Event]:
        """Returns the leader's list of members."""
        return list((await self.ask("members"))["members"])

    async def leader(self) -> Event | None:
        """Returns the leader, or None during an election."""
        leader = await self.ask("leader")
        return leader if leader["id"] else None

    async def events(self) -> AsyncGenerator[Event, None]:
        """Yields what has happened since `start` or `attach`. Each event is yielded once.

        Under `start`, the iteration ends with the member. Under `attach`, it waits up to 15 s for a member that
        restarts, and goes on with the public messages that it has missed, and with the events that say how the leader,
        the quorum and the members have changed. If it cannot, it ends, and commands raise `Ended`: see `attach`.
        """
        if not self._has_outlived_member():
            self._listeners.replace_outer()
        self._listeners.begin()
        while self._waiting or not self._reading.done() or self._may_resume():
            if self._dropped:
                dropped, self._dropped = self._dropped, 0
                yield {"event": "error", "code": "lagged", "message": f"{dropped} events were not taken in time"}
            elif self._waiting:
                yield self._waiting.popleft()
            elif self._reading.done():
                # This waits for a listener, so that a node without one does not take the member's private messages.
                self._reading = self._start_reading(self._follower.resume())
            else:
                self._news.clear()
                await self._news.wait()
        self._listeners.end()

    def leading(self) -> AbstractAsyncContextManager[str]:
        """Waits until this member holds the leader's lease, and yields the fencing token.

        When the lease ends, the body is cancelled at its next `await` and `LeaseLost` is raised. A handover waits for
        the body to end, up to the member's `stop_after`. Only in a group with `voters` is there never a second holder.

        An `Exception` that leaves the body counts as a failure of the work, and the group learns the name of its type.
        After three quick failures in a row the member rests, and another gets the work.
        """
        return self._leases.hold("the lease", partial(acquire_lease, self.control))

    def lock(
        self, name: str, *, ttl: float = DEFAULT_TTL, stop_after: float = 2, wait: bool = True
    ) -> AbstractAsyncContextManager[str]:
        """Waits for a named lock, yields its fencing token, and releases it however the body ends. It is not reentrant.

        If the member cannot renew the lock for `ttl` seconds, or it is revoked, the body is cancelled at its next
        `await` and `LeaseLost` is raised. The next holder waits for the body to end, up to `stop_after` seconds.
        Unless `ttl` is given, it is 5 or three times the member's `timeout`, whichever is more.

        Under `attach`, the body outlasts a restart of the member that is over before the lock expires. Under `start`,
        the lock is lost as soon as the member ends.

        With `wait=False`, a lock that is held raises a `CommandError` with the code `held`.
        """
        request = LockRequest(
            control=self.control,
            may_restart=self._may_restart,
            name=name,
            ttl=None if ttl is DEFAULT_TTL else ttl,
            stop_after=stop_after,
            wait=wait,
        )
        return self._leases.hold(f"the lock {name!r}", request.acquire)

    async def locks(self) -> list[Event]:
        """Returns the held locks, each with `name`, `holder`, `fence`, `expired`, `waiting` and perhaps `revoked`."""
        return list((await self.ask("locks"))["locks"])

    async def unlock(self, name: str) -> Event:
        """Revokes a lock, and returns its `name`, its `holder` and `wait_ms`, the longest time until it is free.

        Raises a `CommandError` with the code `not_held`, or `needs_upgrade` in a group below level 3.
        """
        return await self.ask("unlock", name=name)

    async def runs(self, key: str | None = None) -> list[Event]:
        """Returns the runs of once-keys, the oldest first, or only those of one key or family.

        Each has `key`, `runner`, `since`, `duration_ms`, `state` and `code`. The run of `key` itself also has `output`,
        if it has failed and that was recorded. A member of 0.1.6 cannot select runs, which raises a `CommandError`.
        """
        if key is None:
            return list((await self.ask("runs"))["runs"])
        reply = await self.ask("runs", key=key)
        if "key" not in reply:
            raise CommandError("the member is too old to select runs: upgrade it, or give no key", "needs_upgrade")
        return list(reply["runs"])

    def _has_outlived_member(self) -> bool:
        return self._may_restart and self._first_connection.has_ended()

    def _may_resume(self) -> bool:
        is_usable = not self._is_closed and not self._first_connection.is_inherited
        return self._may_restart and is_usable and self._follower.may_resume

    def _start_reading(self, reading: Coroutine[None, None, None]) -> asyncio.Task[None]:
        task = asyncio.create_task(reading)
        task.add_done_callback(lambda _: self._news.set())
        return task

    async def _read(self, reader: asyncio.StreamReader) -> None:
        while event := await read(reader):
            self._deliver(event)

    def _deliver(self, event: Event) -> None:
        self._dropped += len(self._waiting) == MAX_WAITING_EVENTS
        self._waiting.append(event)
        self._news.set()

    def _introduce(self, status: Event) -> None:
        """Takes the status of a member that has restarted. Without a data directory, it has a new id."""
        self.id = status["id"]
        self.name = status["name"]
        self.address = status["address"]


@asynccontextmanager
async def serve(control: str, events: EventSource) -> AsyncIterator[Node]:
    """Yields the member behind a control socket, whose events come from `events`."""
    async with connect(control) as commands:
        status = await commands.ask("status")
        node = Node(control, commands, events, status)
        try:
            if node._may_restart and status.get("unconfirmed"):
                # A program that cannot read the history may still give commands.
                with suppress(FolkmootError):
                    await node._position.skip_unconfirmed(commands)
            yield node
        finally:
            if not commands.is_inherited:
                try:
                    await node._leases.close()
                finally:
                    node._is_closed = True
                    node._listeners.retire()
                    node._commands.close()
                    node._reading.cancel()
                    await asyncio.wait([node._reading])


@asynccontextmanager
async def attach(control: str | os.PathLike[str]) -> AsyncIterator[Node]:
    """Uses a member that already runs, through its control socket. It stays in its group afterwards.

    Commands, events, locks and once-runs carry on after a restart of the member, whereas `leading` ends with it.

    If `events` ends because the member stays away or has lost the missed messages, commands raise `Ended`, so that the
    program does not stay deaf. Locks and `finish` still work, and so does the rest once the program attaches and
    listens again within this block.
    """
    async with connect(os.fspath(control)) as following:
        await following.ask("events")
        async with serve(os.fspath(control), following) as node:
            yield node
