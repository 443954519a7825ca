"""The commands that read the history."""

import json
import time

from harness.launcher import Event

from ...audience import read_until
from ...guests import END_OF_OPENING, request
from ..row import Check, Row, Way, has, shell_way, ways
from ..subject import NOTES
from ..turn import Interface, Turn

PAGE = 20
RECENT = 5


def finds(count: int, word: str = "") -> Check:
    """Checks the number of messages, and that each has a word."""
    return lambda reply, _: [word in entry["text"] for entry in reply["entries"]] == [True] * count


def finds_only(name: str) -> Check:
    return lambda reply, turn: [entry["id"] for entry in reply["entries"]] == [turn.values[name]]


def is_page_in_the_middle(reply: Event, turn: Turn) -> bool:
    return [abs(entry["index"] - turn.values["middle"]) <= PAGE for entry in reply["entries"]] == [True] * PAGE


def is_page_of_recent(reply: Event, turn: Turn) -> bool:
    return bool([entry["id"] for entry in reply["entries"]] == turn.values["recent"])


def say_recent(turn: Turn) -> None:
    """Says a few messages, of which the first has a later time than all before."""
    time.sleep(0.002)
    turn.values["recent_ms"] = int(1000 * time.time())
    turn.values["recent"] = [turn.subject.ask("say", room="work", text="recent")["message"] for _ in range(RECENT)]
    turn.subject.until_confirmed()
    turn.values["recent_time"] = turn.subject.entry(turn.values["recent"][0])["sent_at"]


def export(options: str) -> dict[Interface, Way]:
    """Returns the way of an export whose answer is shaped like that of `history`."""
    return {
        Interface.SHELL: lambda turn: {
            "entries": [json.loads(line) for line in turn.shell(f"export --json {options}").splitlines()]
        }
    }


def open_stream(turn: Turn) -> bytes:
    """Reads all that a page is sent when it opens."""
    owner = turn.subject.owner
    with request(owner.page, "events", f"Authorization: Bearer {owner.token}") as connection:
        return read_until(connection, END_OF_OPENING)


def is_whole_backup(reply: Event, turn: Turn) -> bool:
    size = len(reply["content"]) if "content" in reply else turn.path.stat().st_size
    return bool(reply["confirmed"] > turn.subject.messages and size > 100 * turn.subject.messages)


ROWS = [
    Row("`history`", ways('{"do":"history"}', "history"), finds(PAGE)),
    Row(
        "`history` of a quiet room",
        ways('{"do":"history","room":"quiet","last":100}', "history 100 --room quiet"),
        finds(NOTES, "[#quiet] note"),
    ),
    Row(
        "`history` of the buried main room",
        ways('{"do":"history","room":"main","last":100}', "history 100 --room main"),
        finds(NOTES, "note"),
    ),
    Row("`history` from an index", ways('{"do":"history","from":$middle,"limit":20}'), is_page_in_the_middle),
    Row("`history` before an index", ways('{"do":"history","before":$middle}'), is_page_in_the_middle),
    Row(
        "`history` since a time", ways('{"do":"history","from":1,"since_ms":$recent_ms}'), is_page_of_recent, say_recent
    ),
    Row("`history` of one id", ways('{"do":"history","message":"$old"}'), finds_only("old")),
    Row("`search` for a rare word", ways('{"do":"search","query":"needle"}', "search needle"), finds_only("by_ana")),
    Row("`search` for a common word", ways('{"do":"search","query":"line"}', "search line"), finds(PAGE, "line")),
    Row("`search` for a common prefix", ways('{"do":"search","query":"lin*"}', "search lin*"), finds(PAGE, "line")),
    Row(
        "`search` in a room",
        ways('{"do":"search","query":"line","room":"quiet"}', "search line --room quiet"),
        finds(0),
    ),
    Row("`search` by author", ways('{"do":"search","query":"from:ana"}', "search from:ana"), finds_only("by_ana")),
    Row("`export --since`", export("--since $recent_time"), is_page_of_recent, say_recent),
    Row("`export --until`", export("--until 2020-01-01T00:00:00Z"), finds(0)),
    Row("`export --room`", export("--room quiet"), finds(NOTES, "note")),
    Row(
        "`export`",
        {Interface.SHELL: lambda turn: turn.shell("export --json")},
        lambda output, turn: output.count(b"] line ") == turn.subject.messages,
        grows=True,
    ),
    Row(
        "`backup`",
        shell_way("backup $path --no-files") | {Interface.JSON: lambda turn: turn.control.ask("backup")},
        is_whole_backup,
        grows=True,
    ),
    Row("`events`", {Interface.JSON: lambda turn: turn.control.ask("events")}, has(event="reply")),
    Row(
        "`events`, with a page's rooms and people",
        {Interface.HTTP: open_stream},
        lambda opening, _: b'"ref":"history"' in opening,
        grows=True,
    ),
]
