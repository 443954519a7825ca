"""A row of the table: a command, the way to give it through each interface, and a check of its answer."""

import json
from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import Any

from .turn import Interface, Turn

Way = Callable[[Turn], Any]
Check = Callable[[Any, Turn], object]
Preparation = Callable[[Turn], object]


def nothing(turn: Turn) -> None:
    """Prepares a command that needs no preparation."""


@dataclass(frozen=True)
class Row:
    # In Markdown. Its first word is the command.
    name: str
    ways: dict[Interface, Way]
    check: Check
    # This may add to the turn's values, and register what is to be undone.
    prepare: Preparation = nothing
    # True if the answer itself grows with what the member has stored, so that the goal does not apply.
    grows: bool = False
    # The further commands that its ways give.
    covers: Collection[str] = ()

    @property
    def command(self) -> str:
        return self.name.split()[0].strip("`,")


def ways(request: str, words: str = "") -> dict[Interface, Way]:
    """Returns the ways of a JSON command that HTTP takes too, and of any subcommand with these words."""
    over_http: dict[Interface, Way] = {Interface.HTTP: lambda turn: turn.subject.owner.act(**turn.fields(request))}
    return socket_ways(request, words) | over_http


def socket_ways(request: str, words: str = "") -> dict[Interface, Way]:
    """The same for a command that HTTP refuses."""
    return (shell_way(words) if words else {}) | {
        Interface.JSON: lambda turn: turn.control.ask(**turn.fields(request)),
        Interface.PYTHON: lambda turn: turn.python(**turn.fields(request)),
    }


def shell_way(words: str) -> dict[Interface, Way]:
    return {Interface.SHELL: lambda turn: json.loads(turn.shell(f"{words} --json"))}


def has(**expected: object) -> Check:
    """Checks some fields of a reply. Texts may name the turn's values."""

    def check(reply: Any, turn: Turn) -> bool:
        filled = {name: turn.fill(value) if isinstance(value, str) else value for name, value in expected.items()}
        return all(reply[name] == value for name, value in filled.items())

    return check


def lists(field: str, kind: str) -> Check:
    """Checks that a reply lists at least the things of a kind that the member was filled with."""
    return lambda reply, turn: len(reply[field]) >= turn.subject.counts[kind]


def given(*requests: str, undo: str = "") -> Preparation:
    """Prepares a command with other JSON commands, and gives a last one after it."""

    def prepare(turn: Turn) -> None:
        for request in requests:
            turn.subject.ask(**turn.fields(request))
        if undo:
            turn.callback(lambda: turn.subject.ask(**turn.fields(undo)))

    return prepare
