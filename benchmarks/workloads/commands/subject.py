"""The member under test, and all that it has stored.

It is the only voter of its group, so that no other member's work blurs its CPU time. The things that the commands ask
for are the same at each size, and lie before all other messages, where a scan from the end finds them last.
"""

import json
import os
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Any
from urllib.parse import urlsplit

from harness.launcher import Event, Site, Visitor, free_port, until

from ..chatter import Chatter, settle
from ..options import NODE
from .connections import Control, request

# The member has one thing of each kind for so many messages. Limits allow 100 open rooms, 500 accounts and 10,000 keys.
MESSAGES_PER = {
    "rooms": 2500,
    "hooks": 2500,
    "locks": 1000,
    "guests": 1000,
    "accounts": 500,
    "alerts": 500,
    "sessions": 500,
    "edits": 500,
    "files": 200,
    "runs": 200,
    "keys": 25,
}
LEAST_MESSAGES = max(MESSAGES_PER.values())
MOST_MESSAGES = 200_000

# The number of old messages in the room `quiet`, and again in `main`.
NOTES = 50
# The number of keys under the prefix `few/`.
FEW_KEYS = 5
FILE_BYTES = 1000
# A page takes four uploads at once.
WRITERS = 3


class Subject:
    """A filled member. `known` has the ids and names that the rows' commands refer to."""

    def __init__(self, site: Site, messages: int) -> None:
        self.site = site.enter_context(Site())
        self.messages = messages
        self.counts = {kind: messages // each for kind, each in MESSAGES_PER.items()}
        self.known: dict[str, Any] = {}
        self.consul = f"127.0.0.1:{free_port()}"
        subprocess.run([NODE, "secret", "new", self.site.home / "secret"], check=True, capture_output=True)
        options = ["--voters=1", "--secret-file=secret", "--web=0", f"--consul={self.consul.split(':')[1]}"]
        self.member = Chatter(self.site, "alice", options=[*options, "--notify-person=true"])
        self.owner = Visitor(self.member.last["ready"]["web"])
        self.control = self.site.enter_context(closing(self.connect()))
        until(lambda: self.ask("status")["quorum"])
        self.ask("upgrade", to=4)
        self.store_oldest()
        self.store_messages()
        self.store_the_rest()
        settle([self.member], messages)

    def connect(self) -> Control:
        return Control(self.member.last["ready"]["control"])

    def ask(self, do: str, **fields: object) -> Event:
        return self.control.ask(do, **fields)

    def entry(self, message: str) -> Event:
        """Returns a message as the history has it."""
        return dict(self.ask("history", message=message)["entries"][0])

    def until_confirmed(self) -> None:
        until(lambda: self.ask("status")["unconfirmed"] == 0, pause=0.001)

    def door(self) -> Visitor:
        """Returns somebody with the present guest URL."""
        return Visitor(self.ask("web")["link"])

    def page(self, method: str, path: str, body: bytes = b"") -> bytes:
        """Sends a request to the page as its owner."""
        return request(urlsplit(self.owner.page).netloc, method, path, body, self.owner.token)

    def keyspace(self, method: str, path: str, body: bytes = b"") -> Any:
        """Sends a request to the Consul API."""
        return json.loads(request(self.consul, method, f"/v1/{path}", body))

    def post_alert(self, key: str, state: str = "firing") -> bytes:
        return self.page("POST", f"/hooks/{self.known['hook_token']}?key={key}&state={state}", key.encode())

    def create_session(self) -> str:
        return str(self.keyspace("PUT", "session/create", b'{"TTL":"1h","LockDelay":"0s"}')["ID"])

    def run_once(self, key: str) -> None:
        self.ask("once", key=key)
        self.ask("finish", code=0)

    def store_oldest(self) -> None:
        """Stores what the commands ask for. They write to the room `work`, so that the other answers stay the same."""
        for room in ("quiet", "work", "pager"):
            self.ask("room", new=room, topic="tea")
        for name in ("ana", "ben"):
            self.known[f"{name}_token"] = self.ask("person", add=name)["token"]
        self.known["hook_token"] = self.ask("hook", new="monitor", room="pager")["token"]
        ana = Visitor(f"{self.owner.page}#{self.known['ana_token']}")
        self.known["by_ana"] = ana.act("say", room="work", text="a needle")["message"]
        self.known["old"] = self.ask("say", room="work", text="the oldest")["message"]
        self.known["content"] = os.urandom(FILE_BYTES)
        self.known["file"] = self.control.upload(self.known["content"], "work")["file"]["id"]
        self.known["short_file"] = self.known["file"][:12]
        for number in range(NOTES):
            for room in ("quiet", "main"):
                self.ask("say", room=room, text=f"note {number} ".ljust(100, "x"))
        self.known["proposal"] = self.ask("propose", text="tea?")["proposal"]
        self.run_once("first")
        for number in range(FEW_KEYS):
            self.keyspace("PUT", f"kv/few/{number}", b"tea")
        self.known["session"] = self.create_session()
        self.until_confirmed()
        self.known["old_index"] = self.entry(self.known["old"])["index"]
        self.known["old_time"] = self.entry(self.known["old"])["sent_at"]

    def store_messages(self) -> None:
        """Spreads messages of 100 bytes over the busy rooms."""
        rooms = [self.ask("room", new=f"busy-{number}")["room"]["name"] for number in range(self.counts["rooms"])]
        for number in range(self.messages):
            self.member.tell("say", room=rooms[number % len(rooms)], text=f"line {number} ".ljust(100, "x"))
        settle([self.member], self.messages)
        self.known["middle"] = self.messages // 2
        middle = self.ask("history", **{"from": self.known["middle"], "limit": 1})["entries"][0]
        self.known["middle_time"] = middle["sent_at"]

    def store_the_rest(self) -> None:
        door = self.door()
        self.in_parallel("files", lambda _: self.page("PUT", "/files?name=notes&room=busy-0", os.urandom(FILE_BYTES)))
        self.in_parallel("guests", lambda number: door.join(f"former-{number}").act("leave"))
        self.in_parallel("accounts", lambda number: self.owner.act("person", add=f"person-{number}"))
        self.in_parallel("hooks", lambda number: self.owner.act("hook", new=f"hook-{number}"))
        self.in_parallel("alerts", lambda number: self.post_alert(f"disk-{number}"))
        self.in_parallel("keys", lambda number: self.keyspace("PUT", f"kv/many/{number}", bytes(100)))
        self.in_parallel("sessions", lambda _: self.create_session())
        for _ in range(self.counts["edits"]):
            self.ask("edit", message=self.ask("say", room="busy-0", text="a slip")["message"], text="corrected")
        for number in range(self.counts["runs"]):
            self.run_once(f"nightly-{number}")
        for number in range(self.counts["locks"]):
            holder = self.site.enter_context(closing(self.connect()))
            holder.ask("lock", name=f"held-{number}", ttl_ms=3_600_000)

    def in_parallel(self, kind: str, store: Callable[[int], object]) -> None:
        """Stores all things of a kind, with several writers so that they share the disk's syncs."""
        with ThreadPoolExecutor(WRITERS) as pool:
            list(pool.map(store, range(self.counts[kind])))
