"""The commands for the lease, named locks and once-keys. A row that takes something also gives it back."""

from collections.abc import Callable
from contextlib import AbstractAsyncContextManager

from harness.launcher import Event

from ..row import Row, has, lists, ways
from ..turn import Interface, Turn


def guard(turn: Turn, do: str, **fields: object) -> str:
    """Takes a guard on the control socket and releases it. Returns its fencing token."""
    fence = turn.control.ask(do, **fields)["fence"]
    if do == "lock":
        turn.control.ask("alive")
    turn.control.ask("release")
    return str(fence)


async def enter(block: AbstractAsyncContextManager[str]) -> str:
    async with block as fence:
        return fence


def hold_lock(turn: Turn) -> None:
    holder = turn.another_connection()
    holder.ask("lock", name=turn.values["fresh"])
    turn.callback(holder.ask, "release")


def abandon_lock(turn: Turn) -> None:
    holder = turn.another_connection()
    turn.values["handle"] = holder.ask("lock", name=turn.values["fresh"])["handle"]
    holder.close()


def is_released(fence: str | bytes, turn: Turn) -> bool:
    return bool(fence) and all(lock["name"] != turn.values["fresh"] for lock in turn.subject.ask("locks")["locks"])


def run_once(ask: Callable[..., Event], turn: Turn) -> None:
    ask("once", key=turn.values["fresh"])
    ask("finish", code=0)


def has_finished(_: object, turn: Turn) -> bool:
    return [run["state"] for run in turn.subject.ask("runs", key=turn.values["fresh"])["runs"]] == ["finished"]


ROWS = [
    Row(
        "`lead` and `release`",
        {
            Interface.JSON: lambda turn: guard(turn, "lead"),
            Interface.PYTHON: lambda turn: turn.wait(enter(turn.node.leading())),
        },
        lambda fence, turn: fence == turn.subject.ask("status")["fence"],
    ),
    Row(
        "`lock`, `alive` and `release`",
        {
            Interface.SHELL: lambda turn: turn.shell("lock $fresh -- printenv FOLKMOOT_FENCE"),
            Interface.JSON: lambda turn: guard(turn, "lock", name=turn.values["fresh"], heartbeat=True),
            Interface.PYTHON: lambda turn: turn.wait(enter(turn.node.lock(turn.values["fresh"]))),
        },
        is_released,
        covers=["alive", "release"],
    ),
    Row(
        "`resume` and `release`",
        {Interface.JSON: lambda turn: guard(turn, "resume", handle=turn.values["handle"])},
        is_released,
        abandon_lock,
    ),
    Row("`locks`", ways('{"do":"locks"}', "locks"), lists("locks", "locks"), grows=True),
    Row("`unlock`", ways('{"do":"unlock","name":"$fresh"}', "unlock $fresh"), has(name="$fresh"), hold_lock),
    Row(
        "`once` and `finish`",
        {
            Interface.SHELL: lambda turn: turn.shell("run --once $fresh -- true"),
            Interface.JSON: lambda turn: run_once(turn.control.ask, turn),
            Interface.PYTHON: lambda turn: run_once(turn.python, turn),
        },
        has_finished,
        covers=["run", "finish"],
    ),
    Row("`runs`", ways('{"do":"runs"}', "runs"), lists("runs", "runs"), grows=True),
    Row(
        "`runs KEY`",
        ways('{"do":"runs","key":"first"}', "runs first"),
        lambda reply, _: [run["key"] for run in reply["runs"]] == ["first"],
    ),
]
