"""Fills a member's keyspace for record_features.py: keys, sessions and named locks."""

import json
import sys
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

from harness.launcher import PATIENCE, Member, until
from recording.control import connect

Json = Any

CONSUL_PORT = 9404

# The longest TTL. It counts only while the group runs, so a recorded session outlasts every test.
TTL_SECONDS = 24 * 60 * 60


def fill(member: Member, prefix: str) -> None:
    """Writes keys, two sessions that hold a key each, and named locks. All their names begin with the prefix."""
    until(lambda: member.ask("status")["locks"]["begun"])
    consul("PUT", f"kv/{prefix}/binary?flags={2**64 - 1}", bytes(range(256)))
    consul("PUT", f"kv/{prefix}/empty")
    for value in [b"first", b"second"]:
        consul("PUT", f"kv/{prefix}/gr%C3%BC%C3%9Fe", value)
    consul("PUT", f"kv/{prefix}/deleted", b"gone")
    consul("DELETE", f"kv/{prefix}/deleted")
    for behavior in ["release", "delete"]:
        name = f"{prefix}/{behavior}"
        terms = {"Name": name, "TTL": f"{TTL_SECONDS}s", "Behavior": behavior, "LockDelay": "7s"}
        session = consul("PUT", "session/create", json.dumps(terms).encode())["ID"]
        consul("PUT", f"kv/{name}?acquire={session}", b"held")
    abandon_lock(member, prefix)
    if member.ask("status")["level"] >= 3:
        abandon_lock(member, f"{prefix}-revoked")
        member.ask("unlock", name=f"{prefix}-revoked")


def describe(member: Member) -> Json:
    """Returns the member's own account of its keyspace."""
    return {
        "keys": consul("GET", "kv/?recurse"),
        "sessions": consul("GET", "session/list"),
        "locks": member.ask("locks")["locks"],
        "locked_since": member.ask("locks")["since"],
    }


def consul(method: str, path: str, body: bytes = b"") -> Json:
    """Returns the answer to a request that must succeed."""
    with closing(HTTPConnection("127.0.0.1", CONSUL_PORT, timeout=PATIENCE)) as connection:
        connection.request(method, f"/v1/{path}", body)
        answer = connection.getresponse()
        content = answer.read()
    if answer.status != 200 or content == b"false":
        sys.exit(f"{method} {path} was answered with {answer.status} {content!r}")
    return json.loads(content)


def abandon_lock(member: Member, name: str) -> None:
    """Takes a lock and hangs up without releasing it, so that it stays held until it expires."""
    with connect(member) as ask:
        ask("lock", name=name, ttl_ms=TTL_SECONDS * 1000)
        until(lambda: name in member.ask("locks")["since"])
