"""Notices that a restart of the member has left a program deaf, which a listener in the background would not report."""

import asyncio
import os
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from weakref import WeakSet

from ._errors import FolkmootError
from ._restarts import is_absence

# Those of the nodes within whose blocks the current task runs or was created.
_enclosing: ContextVar[tuple["Listeners", ...]] = ContextVar("enclosing", default=())


def current_task() -> asyncio.Task[object] | None:
    """Returns None in a forked child, where no loop counts as running."""
    try:
        return asyncio.current_task()
    except RuntimeError:
        return None


class Listeners:
    """The tasks that read one node's events. Create it in the task that enters the node's block."""

    def __init__(self, control: str) -> None:
        self._control = os.path.abspath(control)
        self._tasks: WeakSet[asyncio.Task[object]] = WeakSet()
        # Those whose last command found the member away. That error may end them before the events do.
        self._interrupted: set[asyncio.Task[object]] = set()
        self._has_ended = False
        self._is_retired = False
        self._outer = tuple(outer for outer in _enclosing.get() if not outer._is_retired)
        _enclosing.set((*self._outer, self))

    @property
    def are_lost(self) -> bool:
        """True if a listener has ended with the member, and no later node has taken its place."""
        return not self._is_retired and (self._has_ended or any(task.done() for task in self._interrupted))

    def begin(self) -> None:
        """Notes that the current task listens. It takes the place of those that a failed command has ended."""
        self._interrupted = {task for task in self._interrupted if not task.done()}
        if task := current_task():
            self._tasks.add(task)

    def replace_outer(self) -> None:
        """Takes the place of the lost listeners of the enclosing nodes that use the same member."""
        for outer in self._outer:
            if outer._control == self._control and outer.are_lost:
                outer.retire()

    def end(self) -> None:
        """Notes that a listener has reached the end of the events."""
        self._has_ended = True

    def retire(self) -> None:
        """Notes that the program expects no more events from this node."""
        self._is_retired = True
        self._outer = ()

    @contextmanager
    def watch_command(self) -> Iterator[None]:
        """Notes whether a command finds the member away, if a listener gives it."""
        task = current_task()
        self._interrupted -= {task}
        try:
            yield
        except FolkmootError as error:
            if task and task in self._tasks and is_absence(error):
                self._interrupted.add(task)
            raise
