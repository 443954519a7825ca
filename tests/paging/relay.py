"""Passes Alertmanager's posts on to the members, and records what it has really posted and what they have answered."""

import itertools
import json
import threading
from contextlib import closing, suppress
from dataclasses import dataclass, field
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from crew import Crew, Host
from monitoring import Alert

from harness.launcher import PATIENCE


@dataclass
class Post:
    """One request that has reached a member. Alertmanager sends each member its own."""

    member: str
    receiver: str
    group: str
    firing: set[Alert]
    resolved: set[Alert]
    is_truncated: bool
    # Without the answer `ok`, the post may or may not be in the chat.
    is_accepted: bool = False
    is_finished: bool = False
    # The earlier posts of its group that a member was still working on when this one arrived.
    overtaken: list["Post"] = field(default_factory=list)

    @classmethod
    def read(cls, member: str, body: bytes) -> "Post":
        fields = json.loads(body)
        firing = {Alert(**alert["labels"]) for alert in fields["alerts"] if alert["status"] == "firing"}
        resolved = {Alert(**alert["labels"]) for alert in fields["alerts"] if alert["status"] == "resolved"}
        return cls(member, fields["receiver"], fields["groupKey"], firing, resolved, fields["truncatedAlerts"] > 0)

    def is_pending_beside(self, other: "Post") -> bool:
        return not self.is_finished and self.receiver == other.receiver and self.group == other.group


class Relay(ThreadingHTTPServer):
    """Stands between Alertmanager and all members. It changes no post, and fails whenever the member does."""

    # When many alerts change together, every group posts to every member at the same moment.
    request_queue_size = 256

    def __init__(self, crew: Crew) -> None:
        super().__init__(("127.0.0.1", 0), Passage)
        self.crew = crew
        # In the order of their arrival. Alertmanager finishes or gives up one post of a group before it makes the next.
        self.posts: list[Post] = []
        self.numbers = itertools.count(1)
        threading.Thread(target=self.serve_forever, daemon=True).start()
        crew.callback(self.server_close)
        crew.callback(self.shutdown)

    def url(self, host: Host, hook: str) -> str:
        return f"http://127.0.0.1:{self.server_port}/{host.name}{hook}"

    def forward(self, path: str, body: bytes) -> int:
        """Returns the status of the member's answer."""
        _, name, hook = path.split("/", 2)
        host = next(host for host in self.crew.hosts if host.name == name)
        with closing(HTTPConnection("127.0.0.1", host.web_port, timeout=PATIENCE)) as connection:
            # If the member is down, this fails, and nothing is recorded.
            connection.connect()
            post = Post.read(name, body)
            post.overtaken = [other for other in self.posts if other.is_pending_beside(post)]
            self.posts.append(post)
            title = f"post {next(self.numbers)} to {name}"
            self.crew.note(f"{title}: {body.decode().strip()}")
            try:
                connection.request("POST", f"/{hook}", body, {"Content-Type": "application/json"})
                answer = connection.getresponse()
                self.crew.note(f"{title} is answered: {answer.status} {answer.read().decode().strip()}")
                post.is_accepted = answer.status == HTTPStatus.OK
            finally:
                post.is_finished = True
        return answer.status


class Passage(BaseHTTPRequestHandler):
    """One request on its way through the relay."""

    server: Relay

    def do_POST(self) -> None:
        # If either side is gone, the other one sees its connection close without an answer.
        with suppress(OSError, HTTPException):
            length = int(self.headers.get("Content-Length", 0))
            body = self.rfile.read(length)
            # Alertmanager may be killed in the middle of a request.
            if not body or len(body) < length:
                return
            self.send_response(self.server.forward(self.path, body))
            self.send_header("Content-Length", "0")
            self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        """Keeps the requests out of the output. The story's log has them."""
