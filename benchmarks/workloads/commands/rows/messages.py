"""The commands that write a message, or respond to one."""

from uuid import UUID

from harness.launcher import Event

from ..row import Check, Row, given, has, ways
from ..turn import Interface, Turn

HANDLE_LETTERS = "bcdfghjkmnpqrstvwxyz"
HANDLE_LENGTH = 6
U64 = 1 << 64


def handle_of(message: str) -> str:
    """Computes a handle as chat/src/messages/handle.rs does, since no command shows that of a confirmed message."""

    def mix(value: int) -> int:
        value = (value ^ value >> 30) * 0xBF58476D1CE4E5B9 % U64
        value = (value ^ value >> 27) * 0x94D049BB133111EB % U64
        return value ^ value >> 31

    session, number = message.split(":")
    high, low = divmod(UUID(session).int, U64)
    value = mix(mix(mix(high) ^ low) ^ int(number))
    base = len(HANDLE_LETTERS)
    return "%" + "".join(HANDLE_LETTERS[value // base**place % base] for place in reversed(range(HANDLE_LENGTH)))


def find_handle(turn: Turn) -> None:
    turn.values["handle"] = handle_of(turn.values["old"])


def say_one(turn: Turn) -> None:
    turn.values["said"] = turn.subject.ask("say", room="work", text="a slip")["message"]
    turn.subject.until_confirmed()


def is_written(reply: Event, turn: Turn) -> bool:
    return bool(turn.subject.entry(reply["message"])["text"].endswith(turn.values["fresh"]))


def answers_oldest(reply: Event, turn: Turn) -> bool:
    return bool(turn.subject.entry(reply["message"])["reply_to"] == turn.values["old"])


def waits_for(name: str) -> Check:
    return lambda reply, _: any(message["to"] == name for message in reply["messages"])


ROWS = [
    Row(
        "`say`", ways('{"do":"say","room":"work","text":"$fresh","stored":true}', "say --room work $fresh"), is_written
    ),
    Row(
        "`reply` by id", ways('{"do":"reply","message":"$old","text":"yes"}', "say --reply-to $old yes"), answers_oldest
    ),
    Row(
        "`reply` by index",
        ways('{"do":"reply","message":"#$old_index","text":"yes"}', "say --reply-to $old_index yes"),
        answers_oldest,
    ),
    Row(
        "`reply` by handle",
        ways('{"do":"reply","message":"$handle","text":"yes"}', "say --reply-to $handle yes"),
        answers_oldest,
        find_handle,
    ),
    Row("`react`", ways('{"do":"react","message":"$old","with":"+1"}', "react $old +1"), answers_oldest),
    Row("`unreact`", ways('{"do":"unreact","message":"$old","with":"+1"}', "unreact $old +1"), answers_oldest),
    Row("`edit`", ways('{"do":"edit","message":"$said","text":"$fresh"}', "edit $said $fresh"), is_written, say_one),
    Row(
        "`edit last`",
        {Interface.HTTP: lambda turn: turn.subject.owner.act("type", line=turn.fill("@edit last $fresh"))},
        is_written,
        say_one,
    ),
    Row("`retract`", ways('{"do":"retract","message":"$said"}', "retract $said"), has(message="$said"), say_one),
    Row(
        "`msg`",
        ways('{"do":"msg","to":"ana","text":"hi","keep":true}', "msg ana hi --keep"),
        has(state="waiting"),
    ),
    Row(
        "`waiting`",
        ways('{"do":"waiting"}', "waiting"),
        waits_for("ben"),
        given('{"do":"msg","to":"ben","text":"hi","keep":true}'),
    ),
]
