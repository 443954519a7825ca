"""Guests who enrol, open a stream and move to another member as node/page/connection.js does.

They load none of the page's files and, like a tab in the background, neither poll the status nor report what they read.
"""

import selectors
import socket
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from typing import TypeVar
from urllib.parse import urlsplit

from harness.launcher import PATIENCE, Member, Refused, Visitor

from .audience import MARK, Audience, Reader, read_until
from .trio import port

T = TypeVar("T")

# The page's own times, in seconds.
SILENCE = 5
PROBE_TIMEOUT = 2
PAUSE_STEP = 0.25
LONGEST_PAUSE = 2

STREAM_HEADERS = ["Last-Event-ID: ", "Folkmoot-Receipts: 1", "Folkmoot-Devices: 1"]
# The last of the replies with which a stream begins.
END_OF_OPENING = b'"ref":"status"'
HISTORY_STRIDE = 1000


def page_of(member: Member) -> str:
    return Visitor(member.last["ready"]["web"]).page


def request(page: str, path: str, *headers: str) -> socket.socket:
    """Sends a GET on a connection of its own."""
    address = urlsplit(page).netloc
    connection = socket.create_connection(("127.0.0.1", port(address)), SILENCE)
    connection.sendall("\r\n".join([f"GET /{path} HTTP/1.1", f"Host: {address}", *headers, "", ""]).encode())
    return connection


def read_success(connection: socket.socket) -> bytes:
    """Returns the beginning of an answer, which must be a success."""
    received = read_until(connection, b"\r\n\r\n")
    if not received.startswith(b"HTTP/1.1 2"):
        status = received.split()[1].decode()
        reason = received.partition(b"\r\n\r\n")[2].decode().strip()
        raise Refused(f"HTTP {status} {reason}")
    return received


def first_alive(members: Sequence[Member]) -> str:
    """Probes all members at once, and returns the page of the first that answers."""
    with selectors.DefaultSelector() as selector, ExitStack() as stack:
        probes = {}
        for member in members:
            page = page_of(member)
            probes[page] = stack.enter_context(request(page, f"alive/{member.last['ready']['id']}"))
            selector.register(probes[page], selectors.EVENT_READ, page)
        for key, _ in selector.select(PROBE_TIMEOUT):
            read_success(probes[key.data])
            return str(key.data)
    raise Refused("no answer")


class Guest:
    """A guest with an open stream. `setbacks` has the reason for each attempt that had to be repeated."""

    def __init__(self, audience: Audience, enrol: Callable[[], Visitor], headers: list[str] = STREAM_HEADERS) -> None:
        self.headers = headers
        self.audience = audience
        self.setbacks: list[str] = []
        self.visitor = self.persist("join", enrol)
        self.reader = self.persist("stream", self.open_stream)
        self.former: Reader | None = None

    def move(self, members: Sequence[Member]) -> None:
        """Waits for the stream to break, and opens one at another member. If that succeeds, `former` is the old one."""
        broken = self.reader
        broken.ended.wait(SILENCE)
        with suppress(TimeoutError):
            self.visitor.page = self.persist("probe", lambda: first_alive(members))
            self.reader = self.persist("stream", self.open_stream)
            self.former = broken

    def unheard(self, numbers: range) -> set[int]:
        """Returns the messages that no stream has brought."""
        missing = self.reader.missing(numbers)
        return self.former.missing(missing) if self.former else missing

    def lost(self, numbers: range) -> set[int]:
        """Returns the unheard messages, except for those from before a new stream's opening that the history has."""
        missing = self.unheard(numbers)
        if not (missing and self.former):
            return missing
        first = min(self.reader.heard, default=0)
        return missing - {number for number in self.persist("history", self.history) if number < first}

    def history(self) -> set[int]:
        page = self.visitor.act("history", last=HISTORY_STRIDE)
        entries = page["entries"]
        while page["more"]:
            page = self.visitor.act("history", before=page["entries"][0]["index"], last=HISTORY_STRIDE)
            entries += page["entries"]
        return {int(number) for entry in entries for number in MARK.findall(entry["text"].encode())}

    def open_stream(self) -> Reader:
        authorization = f"Authorization: Bearer {self.visitor.token}"
        with request(self.visitor.page, "events", authorization, *self.headers) as connection:
            opening = read_until(connection, END_OF_OPENING, read_success(connection))
            return self.audience.add(connection.dup(), opening)

    def persist(self, step: str, attempt: Callable[[], T]) -> T:
        """Repeats an attempt, with the page's growing pauses."""
        deadline = time.monotonic() + PATIENCE
        pause = 0.0
        while time.monotonic() < deadline:
            try:
                return attempt()
            except (OSError, Refused) as error:
                self.setbacks.append(f"{step}: {error}")
            time.sleep(pause)
            pause = min(pause + PAUSE_STEP, LONGEST_PAUSE)
        raise TimeoutError(f"a guest gave up after {PATIENCE} s ({self.setbacks[-1]})")
