"""Follows the events of an attached member through its restarts.

A restart ends the connection that brings the events. The follower then waits for the member, reads the messages that it
has missed from the history, and follows the events again. The program sees one stream, with each message once.
It also hears how the leader, the quorum and the members differ from what they were before the restart.
"""

from collections.abc import Callable
from contextlib import ExitStack, closing, suppress

from ._errors import FolkmootError
from ._lines import Connection, Event, connect, open_connection, read
from ._position import Position
from ._restarts import retry_while_away
from ._survey import Survey
from ._view import View


class Follower:
    """Passes events to `deliver`, and the status of a member that has come back to `introduce`."""

    def __init__(
        self,
        control: str,
        position: Position,
        view: View,
        deliver: Callable[[Event], None],
        introduce: Callable[[Event], None],
    ) -> None:
        self.may_resume = True
        self._control = control
        self._position = position
        self._view = view
        self._deliver = deliver
        self._introduce = introduce
        # `bye` is always the last event, so it waits until the member has failed to come back.
        self._bye: Event | None = None
        # The event with which the member's present lease began.
        self._lease: Event | None = None

    async def follow(self, following: Connection) -> None:
        """Follows the first connection to its end."""
        with closing(Survey(following, self._view)) as survey:
            while event := await read(following.reader):
                if survey.is_answer(event):
                    # This is how the program has found the group, so it is no news.
                    for finding in survey.take_answer(event):
                        self._view.note(finding)
                else:
                    survey.note(event)
                    self._pass_on(event)
        self._handle_end()

    async def resume(self) -> None:
        """Waits for the member, and follows it again. If that fails, `may_resume` is False afterwards."""
        self.may_resume = False
        try:
            following = await retry_while_away(self._control, self._subscribe)
        except FolkmootError:
            self._give_up()
            return
        self.may_resume = True
        self._bye = None
        # If the history fails to fill a later gap, this connection ends. The next starts from the same position.
        with closing(following), closing(Survey(following, self._view)) as survey, suppress(FolkmootError):
            while event := await read(following.reader):
                if survey.is_answer(event):
                    for change in survey.take_answer(event):
                        self._pass_on(change)
                    continue
                survey.note(event)
                if self._position.is_repeat(event):
                    continue
                if is_sign_of_catching_up(event):
                    await self._fill_gap()
                elif news := self._view.news_in(event):
                    self._pass_on_resumed(news)
        self._handle_end()

    async def _subscribe(self) -> Connection:
        # This comes first, or a program that acts only at the leader would act on the missed messages too.
        await self._report_leader_and_quorum()
        # A follower uses up the member's private messages. So it follows only once it knows that the gap can be filled.
        await self._fill_gap()
        with ExitStack() as unless_done:
            following = unless_done.enter_context(closing(await open_connection(self._control)))
            await following.ask("events")
            await self._fill_gap()
            unless_done.pop_all()
        return following

    async def _report_leader_and_quorum(self) -> None:
        async with connect(self._control) as member:
            status = await member.ask("status")
            leader = await member.ask("leader")
        # A program may compare the leader's id with that of its node.
        self._introduce(status)
        for change in self._view.compare_quorum(status) + self._view.compare_leader(leader, status):
            self._pass_on(change)

    async def _fill_gap(self) -> None:
        async with connect(self._control) as member:
            status = await member.ask("status")
            self._introduce(status)
            async for event in self._position.read_since(member, status):
                if not self._position.is_repeat(event):
                    self._pass_on_resumed(event)

    def _pass_on_resumed(self, event: Event) -> None:
        # The restarted member does not know which mentions the program has had.
        if event["event"] == "message" and self._position.corrects_mention(event):
            event.pop("mention", None)
        self._pass_on(event)

    def _pass_on(self, event: Event) -> None:
        if event["event"] == "bye":
            self._bye = event
            return
        if event["event"] == "lease":
            self._lease = event if event["held"] else None
        self._position.note(event)
        self._view.note(event)
        self._deliver(event)

    def _handle_end(self) -> None:
        # A killed member cannot say that its lease is over, and the stream no longer shows that by ending.
        if self._lease:
            self._pass_on({**self._lease, "held": False})
        if self._bye and self._bye["reason"] == "removed":
            self._give_up()

    def _give_up(self) -> None:
        self.may_resume = False
        if self._bye:
            self._deliver(self._bye)


def is_sign_of_catching_up(event: Event) -> bool:
    """Returns True for the events of a member that learns what was said before it rejoined.

    Those leave some messages out, and show others from before the program came. Only the history can tell what is new.
    """
    return bool(event.get("earlier")) or (event["event"] == "error" and event["code"] == "omitted")
