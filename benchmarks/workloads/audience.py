"""Many connections that one thread reads, noting when each numbered message arrives. It knows no protocol."""

import re
import select
import socket
import threading
import time
from collections.abc import Iterable

from harness.launcher import Site

MARK = re.compile(rb"lecture-(\d{7})")
MARK_BYTES = len("lecture-0000000")
TEXT_BYTES = 100
READ_BYTES = 1 << 16


def text(number: int) -> str:
    """Returns the message with this number."""
    return f"lecture-{number:07} ".ljust(TEXT_BYTES, "x")


def read_until(connection: socket.socket, pattern: bytes, received: bytes = b"") -> bytes:
    """Adds to what was received until it contains a pattern."""
    while pattern not in received:
        if not (more := connection.recv(READ_BYTES)):
            raise ConnectionError("the server closed the connection")
        received += more
    return received


class Reader:
    """One connection. `heard` has the time at which each message first arrived."""

    def __init__(self, connection: socket.socket, received: bytes) -> None:
        self.connection = connection
        self.heard: dict[int, float] = {}
        self.ended = threading.Event()
        self.opened_at = self.read_at = time.monotonic()
        self.longest_silence = 0.0
        self.tail = b""
        self.note(received, self.opened_at)

    def note(self, received: bytes, now: float) -> None:
        # A mark may be split between two reads.
        received = self.tail + received
        self.tail = received[1 - MARK_BYTES :]
        for number in MARK.findall(received):
            self.heard.setdefault(int(number), now)
        self.longest_silence = max(self.longest_silence, now - self.read_at)
        self.read_at = now

    def missing(self, numbers: Iterable[int]) -> set[int]:
        return {number for number in numbers if number not in self.heard}


class Audience:
    """Reads its connections until the site ends, and counts the reads and their bytes."""

    def __init__(self, site: Site) -> None:
        self.readers: dict[int, Reader] = {}
        self.reads = self.size = 0
        self.poll = site.enter_context(select.epoll())
        self.is_over = False
        self.thread = threading.Thread(target=self.listen)
        self.thread.start()
        site.callback(self.close)

    def add(self, connection: socket.socket, received: bytes) -> Reader:
        """Takes over a connection, with the bytes that were already read from it."""
        connection.setblocking(False)
        reader = self.readers[connection.fileno()] = Reader(connection, received)
        self.poll.register(connection, select.EPOLLIN)
        return reader

    def close(self) -> None:
        self.is_over = True
        self.thread.join()
        for reader in self.readers.values():
            reader.connection.close()

    def listen(self) -> None:
        while not self.is_over:
            for descriptor, _ in self.poll.poll(0.1):
                self.read(self.readers[descriptor])

    def read(self, reader: Reader) -> None:
        try:
            received = reader.connection.recv(READ_BYTES)
        except ConnectionError:
            received = b""
        if not received:
            self.poll.unregister(reader.connection)
            reader.ended.set()
            return
        self.reads += 1
        self.size += len(received)
        reader.note(received, time.monotonic())
