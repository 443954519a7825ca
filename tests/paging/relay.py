"""Passes Alertmanager's posts on to the members, and records what it has really posted and what they have answered."""

import json
import threading
import time
from contextlib import closing, suppress
from dataclasses import dataclass, field
from datetime import datetime
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from crew import Crew, Host
from monitoring import Alert

from harness.launcher import PATIENCE


@dataclass(eq=False)
class Post:
    """One request that has reached a member. Alertmanager sends each member its own."""

    sender: str
    cluster: str
    receiver: str
    group: str
    firing: set[Alert]
    resolved: set[Alert]
    starts: dict[Alert, datetime]
    is_truncated: bool
    # On the monotonic clock.
    arrived_at: float = 0
    # Its sender was stalled.
    is_late: bool = False
    # Without the answer `ok`, the post may or may not be in the chat.
    is_accepted: bool = False
    # The earlier posts of its cluster to its hook that a member was still working on when this one arrived.
    overtaken: list["Post"] = field(default_factory=list, repr=False)

    @classmethod
    def read(cls, sender: str, body: bytes) -> "Post":
        fields = json.loads(body)
        alerts = {Alert(**alert["labels"]): alert for alert in fields["alerts"]}
        return cls(
            sender=sender,
            cluster=fields["commonLabels"]["cluster"],
            receiver=fields["receiver"],
            group=fields["groupKey"],
            firing={alert for alert, details in alerts.items() if details["status"] == "firing"},
            resolved={alert for alert, details in alerts.items() if details["status"] == "resolved"},
            starts={alert: read_time(details["startsAt"]) for alert, details in alerts.items()},
            is_truncated=fields["truncatedAlerts"] > 0,
        )

    def races_with(self, earlier: "Post") -> bool:
        """Returns true if no sender has put the two posts in order, and the members may have swapped them."""
        is_in_order = self.sender == earlier.sender and self.group == earlier.group and not earlier.is_late
        return not is_in_order and earlier in self.overtaken


def read_time(text: str) -> datetime:
    """Reads a time in UTC. Alertmanager leaves out the zeros at the end of a fraction, which Python 3.10 needs."""
    seconds, _, fraction = text.removesuffix("Z").partition(".")
    return datetime.fromisoformat(f"{seconds}.{fraction:0<6.6}+00:00")


@dataclass
class Stall:
    """Holds back the posts of one sender."""

    held: list[Post] = field(default_factory=list)
    is_over: threading.Event = field(default_factory=threading.Event)


class Relay(ThreadingHTTPServer):
    """Stands between Alertmanager and all members. It changes no post, and fails whenever the member does."""

    # When many alerts change together, every group posts to every member at the same moment.
    request_queue_size = 256

    def __init__(self, crew: Crew) -> None:
        super().__init__(("127.0.0.1", 0), Passage)
        self.crew = crew
        # In the order of their arrival. Alertmanager finishes or gives up one post of a group before it makes the next.
        self.posts: list[Post] = []
        self.pending: list[Post] = []
        self.lock = threading.Lock()
        self.stalls: dict[str, Stall] = {}
        threading.Thread(target=self.serve_forever, daemon=True).start()
        crew.callback(self.server_close)
        crew.callback(self.shutdown)

    def url(self, sender: str, host: Host, hook: str) -> str:
        return f"http://127.0.0.1:{self.server_port}/{sender}/{host.name}{hook}"

    def stall(self, sender: str, stall: Stall) -> None:
        """Keeps a sender waiting. Its posts arrive when the stall is over, even if it has given them up or died."""
        self.crew.note(f"{sender} stalls")
        self.stalls[sender] = stall
        self.crew.callback(stall.is_over.set)

    def forward(self, path: str, body: bytes) -> int:
        """Returns the status of the member's answer."""
        _, sender, name, hook = path.split("/", 3)
        host = next(host for host in self.crew.hosts if host.name == name)
        post = Post.read(sender, body)
        stall = self.stalls.get(sender)
        if stall and not stall.is_over.is_set():
            post.is_late = True
            stall.held.append(post)
            stall.is_over.wait()
        with closing(HTTPConnection("127.0.0.1", host.web_port, timeout=PATIENCE)) as connection:
            # If the member is down, this fails, and nothing is recorded.
            connection.connect()
            title = f"post {self.record(post)} from {sender} to {name}"
            self.crew.note(f"{title}: {body.decode().strip()}")
            try:
                connection.request("POST", f"/{hook}", body, {"Content-Type": "application/json"})
                answer = connection.getresponse()
                self.crew.note(f"{title} is answered: {answer.status} {answer.read().decode().strip()}")
                post.is_accepted = answer.status == HTTPStatus.OK
            finally:
                with self.lock:
                    self.pending.remove(post)
        return answer.status

    def record(self, post: Post) -> int:
        """Notes that a post arrives at a member now, and returns its number."""
        with self.lock:
            post.arrived_at = time.monotonic()
            for other in self.pending:
                if other.receiver == post.receiver and other.cluster == post.cluster:
                    post.overtaken.append(other)
            self.pending.append(post)
            self.posts.append(post)
            return len(self.posts)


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
