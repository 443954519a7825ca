"""The commands for shared files. The files are small, so that finding them costs more than moving their bytes."""

import json
import os

from harness.launcher import Event

from ..row import Row, lists, socket_ways, ways
from ..subject import FILE_BYTES
from ..turn import Interface, Turn


def write_file(turn: Turn) -> None:
    turn.values["content"] = os.urandom(FILE_BYTES)
    turn.path.write_bytes(turn.values["content"])


def share_file(turn: Turn) -> None:
    sent = turn.subject.control.upload(os.urandom(FILE_BYTES), "pager")
    turn.values["file"] = sent["file"]["id"]
    turn.callback(turn.subject.ask, "retract", message=sent["message"])


def is_shared(reply: Event, turn: Turn) -> bool:
    turn.callback(turn.subject.ask, "retract", message=reply["message"])
    return bool(turn.subject.ask("download", file=reply["file"]["id"])["content"] == turn.values["content"])


def is_saved(_: Event, turn: Turn) -> bool:
    return bool(turn.path.read_bytes() == turn.values["content"])


def is_discarded(_: Event, turn: Turn) -> bool:
    return not turn.subject.ask("files", room="pager")["files"]


def put(turn: Turn) -> Event:
    return dict(json.loads(turn.subject.page("PUT", "/files?name=notes&room=busy-0", turn.values["content"])))


ROWS = [
    Row("`files`", ways('{"do":"files"}', "files"), lists("files", "files"), grows=True),
    Row(
        "`files` of a room",
        ways('{"do":"files","room":"work"}', "files --room work"),
        lambda reply, turn: [file["id"] for file in reply["files"]] == [turn.values["file"]],
    ),
    Row(
        "`send`",
        socket_ways('{"do":"send","path":"$path","room":"busy-0"}', "send $path --room busy-0"),
        is_shared,
        write_file,
    ),
    Row(
        "`upload`",
        {Interface.JSON: lambda turn: turn.control.upload(turn.values["content"], "busy-0"), Interface.HTTP: put},
        is_shared,
        write_file,
    ),
    Row(
        "`fetch`", socket_ways('{"do":"fetch","file":"$file","output":"$path"}', "fetch $file --output $path"), is_saved
    ),
    Row(
        "`fetch` by a short id",
        socket_ways('{"do":"fetch","file":"$short_file","output":"$path"}', "fetch $short_file --output $path"),
        is_saved,
    ),
    Row(
        "`download`",
        {
            Interface.JSON: lambda turn: turn.control.ask("download", file=turn.values["file"])["content"],
            Interface.HTTP: lambda turn: turn.subject.page("GET", turn.fill("/files/$file")),
        },
        lambda content, turn: content == turn.values["content"],
    ),
    Row("`discard`", ways('{"do":"discard","file":"$file"}', "discard $file"), is_discarded, share_file),
]
