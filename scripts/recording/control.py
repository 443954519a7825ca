"""A connection to a member's control socket, for what the recording scripts cannot ask on its input."""

import json
import socket
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from harness.launcher import PATIENCE, Event, Member


@contextmanager
def connect(member: Member) -> Iterator[Callable[..., Event]]:
    """Yields a function like `Member.ask`. The end of the block hangs up, and abandons any lock or run."""
    with socket.socket(socket.AF_UNIX) as connection, connection.makefile("rw") as lines:
        connection.settimeout(PATIENCE)
        connection.connect(member.last["ready"]["control"])

        def ask(do: str, **fields: object) -> Event:
            print(json.dumps({"do": do, **fields}), file=lines, flush=True)
            reply: Event = json.loads(lines.readline())
            return reply if reply["event"] == "reply" else sys.exit(f"{do} was answered with {reply}")

        yield ask
