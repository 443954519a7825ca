"""The requests of the Consul API."""

from base64 import b64decode

from ..row import Row, Way
from ..subject import FEW_KEYS
from ..turn import Interface, Turn


def call(method: str, path: str, body: bytes = b"") -> dict[Interface, Way]:
    return {Interface.HTTP: lambda turn: turn.subject.keyspace(method, turn.fill(path), body)}


def succeeds(answer: object, _: Turn) -> bool:
    return answer is True


def is_known_session(answer: list[dict[str, str]], turn: Turn) -> bool:
    return [session["ID"] for session in answer] == [turn.values["session"]]


def delete_afterwards(turn: Turn) -> None:
    turn.callback(turn.subject.keyspace, "DELETE", turn.fill("kv/$fresh/key"))


def put_key(turn: Turn) -> None:
    turn.subject.keyspace("PUT", turn.fill("kv/$fresh/key"), b"tea")


def create_session(turn: Turn) -> None:
    turn.values["session"] = turn.subject.create_session()


def destroys(session: str, turn: Turn) -> bool:
    return turn.subject.keyspace("PUT", f"session/destroy/{session}") is True


ROWS = [
    Row("`consul` reads a key", call("GET", "kv/few/0"), lambda keys, _: b64decode(keys[0]["Value"]) == b"tea"),
    Row("`consul` reads a prefix", call("GET", "kv/few/?recurse"), lambda keys, _: len(keys) == FEW_KEYS),
    Row("`consul` lists folders", call("GET", "kv/?keys&separator=/"), lambda names, _: names == ["few/", "many/"]),
    Row(
        "`consul` lists all keys",
        call("GET", "kv/?keys"),
        lambda names, turn: len(names) == FEW_KEYS + turn.subject.counts["keys"],
        grows=True,
    ),
    Row("`consul` writes a key", call("PUT", "kv/$fresh/key", b"tea"), succeeds, delete_afterwards),
    Row("`consul` acquires a key", call("PUT", "kv/$fresh/key?acquire=$session"), succeeds, delete_afterwards),
    Row("`consul` deletes a key", call("DELETE", "kv/$fresh/key"), succeeds, put_key),
    Row("`consul` deletes a prefix", call("DELETE", "kv/$fresh/?recurse"), succeeds, put_key),
    Row("`consul` creates a session", {Interface.HTTP: lambda turn: turn.subject.create_session()}, destroys),
    Row("`consul` reads a session", call("GET", "session/info/$session"), is_known_session),
    Row("`consul` renews a session", call("PUT", "session/renew/$session"), is_known_session),
    Row("`consul` destroys a session", call("PUT", "session/destroy/$session"), succeeds, create_session),
    Row(
        "`consul` lists sessions",
        call("GET", "session/list"),
        lambda sessions, turn: len(sessions) > turn.subject.counts["sessions"],
        grows=True,
    ),
]
