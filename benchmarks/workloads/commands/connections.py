"""Plain clients of the control socket and of HTTP, which add little CPU time of their own."""

import json
import socket
from contextlib import closing
from http.client import HTTPConnection

from harness.launcher import PATIENCE, Event, Refused


class Control:
    """A connection to a control socket."""

    def __init__(self, path: str) -> None:
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(PATIENCE)
        self.socket.connect(path)
        self.input = self.socket.makefile("rb")

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def ask(self, do: str, **fields: object) -> Event:
        """Sends a command that must succeed, and returns its reply. The bytes of any chunks are its `content`."""
        self.send(do, **fields)
        return self.read_until("reply")

    def upload(self, content: bytes, room: str) -> Event:
        self.send("upload", name="notes", size=len(content), room=room)
        self.read_until("continue")
        self.socket.sendall(content)
        return self.read_until("reply")

    def send(self, do: str, **fields: object) -> None:
        self.socket.sendall(json.dumps({"do": do, **fields}).encode() + b"\n")

    def read_until(self, kind: str) -> Event:
        """Returns the next line of a kind."""
        chunks = []
        for line in self.input:
            event: Event = json.loads(line)
            if event["event"] == "error":
                raise Refused(f"{event['code']}: {event['message']}")
            if event["event"] == "chunk":
                chunks.append(self.input.read(event["size"]))
            if event["event"] == kind:
                return event | {"content": b"".join(chunks)} if chunks else event
        raise Refused("the member has closed the connection")


def request(address: str, method: str, path: str, body: bytes = b"", token: str = "") -> bytes:
    """Returns the body of the answer to an HTTP request that must succeed."""
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    with closing(HTTPConnection(address, timeout=PATIENCE)) as connection:
        connection.request(method, path, body, headers)
        answer = connection.getresponse()
        content = answer.read()
    if answer.status != 200:
        raise Refused(f"{method} {path}: HTTP {answer.status} {content!r}")
    return content
