"""Gives a member accounts and private conversations for record_features.py."""

import json
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from itertools import takewhile
from typing import Any
from urllib.parse import urlsplit

from harness.launcher import PATIENCE, Event, Member, Visitor, until

Json = Any

RECORD_EVENTS = ["private", "private_sent", "reading"]


def fill(member: Member) -> Json:
    """Adds the accounts ana, ben (a moderator), cy (who never signs in) and dan (who is removed)."""
    names = ["ana", "ben", "cy", "dan"]
    accounts = {name: Visitor(member.ask("person", add=name, moderator=name == "ben")["url"]) for name in names}
    member.ask("web", close=True)
    member.ask("person", remove="dan")
    member.ask("web", open=True)
    converse(accounts["ana"], accounts["ben"])
    return {
        "account_tokens": {name: account.token for name, account in accounts.items()},
        "people": describe(member),
        "records": {name: record_of(accounts[name]) for name in ["ana", "ben"]},
    }


def describe(member: Member) -> list[Event]:
    """Returns the member's own list of its accounts and guests."""
    return [without("here", person) for person in member.ask("person")["people"]]


def converse(ana: Visitor, ben: Visitor) -> None:
    """Leaves ana with a read message, an unread one, her read marks, and a message that waits for cy."""
    with device(ana), device(ben):
        read = ben.act("msg", to="ana", text="ana has read this")["message"]
        ben.act("msg", to="ana", text="ana has not read this 👋")
        call = ben.act("say", text="@ana, look at this")["message"]
        ana.act("read", messages=[read, call])
        ana.act("read", index=20, time=1_798_560_000_000)
        ana.act("read", index=30, time=1_798_560_001_000, room="db")
        ana.act("mute", conversation="#reopened", muted=True)
        ana.act("msg", to="cy", text="welcome, cy", keep=True)
        ben.act("msg", to="alice", text="hello, alice")
        until(lambda: all(event.get("state") != "waiting" for event in record_of(ben)))


def record_of(account: Visitor) -> list[Event]:
    """Returns the private messages and read marks that a new device gets."""
    with device(account) as opening:
        return [without("at", event) for event in opening if event["event"] in RECORD_EVENTS]


@contextmanager
def device(account: Visitor) -> Iterator[list[Event]]:
    """Keeps a stream open, and yields the events with which it begins."""
    headers = {"Authorization": f"Bearer {account.token}", "Folkmoot-Devices": "1"}
    with closing(HTTPConnection(urlsplit(account.page).netloc, timeout=PATIENCE)) as connection:
        connection.request("GET", "/events", headers=headers)
        with connection.getresponse() as stream:
            events = (json.loads(line.removeprefix(b"data: ")) for line in stream if line.startswith(b"data: "))
            yield list(takewhile(lambda event: event.get("ref") != "status", events))


def without(field: str, event: Event) -> Event:
    return {name: value for name, value in event.items() if name != field}
