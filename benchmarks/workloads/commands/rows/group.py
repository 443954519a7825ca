"""The commands about the members and their leader, and those with which they decide something."""

import json
import subprocess

from harness.launcher import Event

from ..row import Row, given, has, ways
from ..turn import Interface, Turn


def diagnose_in_shell(turn: Turn) -> Event:
    """Runs `doctor`, which ends with 1 at the larger member because that is near some limits."""
    return dict(json.loads(subprocess.run(turn.command_line("doctor --json"), capture_output=True).stdout))


ROWS = [
    Row("`status`", ways('{"do":"status"}', "status"), has(name="alice", quorum=True)),
    Row("`status`, current", ways('{"do":"status","current":true}'), has(current=True)),
    Row(
        "`doctor`",
        ways('{"do":"doctor"}') | {Interface.SHELL: diagnose_in_shell},
        lambda reply, _: all(finding["kind"] != "damaged_store" for finding in reply["findings"]),
        # It vouches for the whole data directory.
        grows=True,
    ),
    Row(
        "`metrics`",
        {Interface.HTTP: lambda turn: turn.subject.page("GET", "/metrics")},
        lambda text, _: b"folkmoot_ready 1" in text,
    ),
    Row("`members`", ways('{"do":"members"}', "members"), lambda reply, _: reply["members"][0]["name"] == "alice"),
    Row("`leader`", ways('{"do":"leader"}', "leader"), has(name="alice")),
    Row("`leaders`", ways('{"do":"leaders"}', "leaders"), lambda reply, _: reply["leaders"][-1]["name"] == "alice"),
    Row(
        "`nick`",
        ways('{"do":"nick","name":"$fresh"}'),
        has(name="$fresh"),
        given(undo='{"do":"nick","name":"alice"}'),
    ),
    Row("`upgrade` to the same level", ways('{"do":"upgrade","to":4}', "upgrade --to 4"), has(level=4)),
    Row("`voters`, the same number", ways('{"do":"voters","count":1}', "voters 1"), has(voters=1)),
    Row("`calc`", ways('{"do":"calc","expression":"2*(3+4)"}'), has(value=14)),
    Row(
        "`propose`",
        ways('{"do":"propose","text":"$fresh"}'),
        lambda _, turn: turn.values["fresh"] in [it["text"] for it in turn.subject.ask("proposals")["proposals"]],
    ),
    # A lone member's proposal is accepted at once, so a vote only looks up that outcome.
    Row("`consent`", ways('{"do":"consent","proposal":"$proposal"}'), has(state="accepted")),
    Row("`reject`", ways('{"do":"reject","proposal":"$proposal"}'), has(state="accepted")),
    Row("`proposals`", ways('{"do":"proposals"}'), lambda reply, _: reply["proposals"][0]["text"] == "tea?"),
]
