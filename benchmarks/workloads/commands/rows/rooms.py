"""The commands for rooms and their topics."""

from ..row import Check, Row, given, has, lists, ways

NEW = '{"do":"room","new":"$fresh"}'
ARCHIVE = '{"do":"room","archive":"$fresh"}'


def shows_room(**expected: object) -> Check:
    return lambda reply, turn: has(**expected)(reply["room"], turn)


ROWS = [
    Row("`room list`", ways('{"do":"room"}', "room"), lists("rooms", "rooms"), grows=True),
    Row("`room NAME`", ways('{"do":"room","name":"quiet"}'), shows_room(name="quiet", topic="tea")),
    Row("`room new`", ways(NEW, "room new $fresh"), shows_room(name="$fresh", archived=False), given(undo=ARCHIVE)),
    Row("`room archive`", ways(ARCHIVE, "room archive $fresh"), shows_room(archived=True), given(NEW)),
    Row(
        "`room reopen`",
        ways('{"do":"room","reopen":"$fresh"}', "room reopen $fresh"),
        shows_room(archived=False),
        given(NEW, ARCHIVE, undo=ARCHIVE),
    ),
    Row("`topic`", ways('{"do":"topic","room":"quiet"}', "topic --room quiet"), has(text="tea")),
    Row(
        "`topic TEXT`",
        ways('{"do":"topic","room":"work","text":"$fresh"}', "topic --room work $fresh"),
        has(text="$fresh"),
    ),
]
