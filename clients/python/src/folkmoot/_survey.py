"""Asks a member about the quorum, the leader and the members, without holding up its events.

The questions travel on the connection that brings the events, where a member writes each answer behind the events that
happened before it. So no event that follows an answer is older than that answer. On a second connection, it could be.

    status -> leader -> members -> done
       ^________|__________|        after a pause, if nobody leads or an answer is in doubt
"""

import asyncio

from ._lines import Connection, Event
from ._view import VIEW_EVENTS, View, peers_in_reach

# The pause before the questions begin again. They are cheap, and end once a leader has listed the members.
PAUSE_SECONDS = 0.25


class Survey:
    """Compares a view with the member at the other end of a connection, once. The caller reads that connection."""

    def __init__(self, following: Connection, view: View) -> None:
        self._following = following
        self._view = view
        self._question = ""
        self._reference: int | None = None
        self._status: Event = {}
        # An event that has come between a question and its answer may be the newer of the two.
        self._is_overtaken = False
        self._pause: asyncio.TimerHandle | None = None
        self._ask("status")

    def note(self, event: Event) -> None:
        """Takes a line that is no answer."""
        if event["event"] in VIEW_EVENTS:
            self._is_overtaken = True

    def take_answer(self, answer: Event) -> list[Event]:
        """Returns the events by which an answer differs from the view, and goes on to the next question."""
        if answer["event"] == "error" or self._is_overtaken:
            self._begin_again()
            return []
        if self._question == "status":
            self._status = answer
            self._ask("leader")
            return self._view.compare_quorum(answer)
        if self._question == "leader":
            # Without a leader, `members` would wait, and meanwhile the member would not notice that the program has
            # gone. It would count private messages as delivered to it.
            if answer["id"]:
                self._ask("members")
            else:
                self._begin_again()
            return self._view.compare_leader(answer, self._status)
        # The list is the leader's, whereas the events are the member's own. If only the leader still lists a peer, no
        # event would ever report its departure. So the two must agree first.
        listed_peers = {member["id"] for member in answer["members"] if member["via"] == "peer"}
        if listed_peers != peers_in_reach(self._status).keys():
            self._begin_again()
            return []
        return self._view.compare_members(answer)

    def close(self) -> None:
        if self._pause:
            self._pause.cancel()

    def is_answer(self, line: Event) -> bool:
        """Returns True if a line is for `take_answer`, and not for the program."""
        return self._reference is not None and line.get("ref") == self._reference

    def _begin_again(self) -> None:
        self._pause = asyncio.get_running_loop().call_later(PAUSE_SECONDS, self._ask, "status")

    def _ask(self, question: str) -> None:
        # A write that fails would discard the member's last events, which may still wait to be read.
        if self._following.is_inherited or self._following.has_ended():
            return
        self._question = question
        self._is_overtaken = False
        self._reference = self._following.send(question)
