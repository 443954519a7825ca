"""One use of a command at one member: the clients that give it, and what has to be undone afterwards."""

import asyncio
import itertools
import json
import shlex
import subprocess
from collections.abc import Awaitable
from contextlib import AsyncExitStack, ExitStack, closing
from enum import Enum
from string import Template
from typing import TypeVar

import folkmoot
from harness.launcher import Event, Refused

from .connections import Control
from .subject import Subject

T = TypeVar("T")

NUMBERS = itertools.count()


class Interface(Enum):
    SHELL = "shell"
    JSON = "JSON"
    HTTP = "HTTP"
    PYTHON = "Python"


class Turn(ExitStack):
    """`values` replace the words such as `$old` in a command. `$fresh` is a name that nothing has yet."""

    control: Control
    node: folkmoot.Node
    loop: asyncio.AbstractEventLoop

    def __init__(self, subject: Subject) -> None:
        super().__init__()
        self.subject = subject
        fresh = f"fresh-{next(NUMBERS)}"
        self.path = subject.site.home / fresh
        self.values = subject.known | {"fresh": fresh, "path": self.path}
        self.callback(self.path.unlink, missing_ok=True)

    def connect(self, interface: Interface) -> None:
        """Opens the connection that a program would keep. The shell and HTTP open one with each command."""
        if interface is Interface.JSON:
            self.control = self.another_connection()
            self.control.ask("leader")
        if interface is Interface.PYTHON:
            self.loop = self.enter_context(closing(asyncio.new_event_loop()))
            stack = AsyncExitStack()
            self.node = self.wait(
                stack.enter_async_context(folkmoot.attach(self.subject.member.last["ready"]["control"]))
            )
            self.callback(lambda: self.wait(stack.aclose()))
            # The client first asks who is in the group, which is not the command's cost.
            self.wait(self.node.members())

    def another_connection(self) -> Control:
        return self.enter_context(closing(self.subject.connect()))

    def wait(self, work: Awaitable[T]) -> T:
        return self.loop.run_until_complete(work)

    def fill(self, template: str) -> str:
        return Template(template).substitute(self.values)

    def fields(self, template: str) -> Event:
        return dict(json.loads(self.fill(template)))

    def command_line(self, words: str) -> list[str]:
        program, control = self.subject.member.program
        subcommand, *arguments = shlex.split(self.fill(words))
        return [program, subcommand, control, *arguments]

    def shell(self, words: str) -> bytes:
        """Runs a subcommand, and returns its output."""
        result = subprocess.run(self.command_line(words), stdin=subprocess.DEVNULL, capture_output=True)
        if result.returncode:
            raise Refused(f"`{words}` has ended with {result.returncode}: {result.stdout!r} {result.stderr!r}")
        return result.stdout

    def python(self, do: str, **fields: object) -> Event:
        return self.wait(self.node.ask(do, **fields))
