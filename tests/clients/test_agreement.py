"""The same requests go to Folkmoot and to a real server of Consul, which must agree."""

import json
import time
from contextlib import closing, suppress
from http.client import HTTPConnection
from typing import NamedTuple

from trio import TrioCase, eventually, free_port

# The longest lock delay that Consul applies, in seconds.
MAX_DELAY = 60


class Answer(NamedTuple):
    status: int
    location: str | None
    body: str


class Server:
    def __init__(self, port: int) -> None:
        self.port = port

    def call(self, method: str, path: str, body: str = "") -> Answer:
        with closing(HTTPConnection("127.0.0.1", self.port, timeout=10)) as connection:
            connection.request(method, path, body)
            answer = connection.getresponse()
            return Answer(answer.status, answer.getheader("Location"), answer.read().decode().strip())

    def is_ready(self) -> bool:
        """Consul creates sessions only once it has a leader and has registered its own node."""
        with suppress(OSError):
            return self.call("PUT", "/v1/session/create", '{"TTL": "1h"}').status == 200
        return False

    def session(self, delay: str = "0s") -> str:
        answer = self.call("PUT", "/v1/session/create", json.dumps({"TTL": "1h", "LockDelay": delay}))
        assert answer.status == 200, answer
        return str(json.loads(answer.body)["ID"])

    def acquire(self, key: str, session: str) -> bool:
        """Follows a redirect with the same method, as Python's clients of Consul do."""
        answer = self.call("PUT", f"/v1/kv/{key}?acquire={session}")
        if answer.location:
            answer = self.call("PUT", answer.location)
        assert answer.status == 200, answer
        return answer.body == "true"


class Agreement(TrioCase):
    def setUp(self) -> None:
        super().setUp()
        self.consul = self.start_consul()
        self.folkmoot = Server(self.members[0].consul_port)

    def test_doubled_slashes_are_redirected_alike(self) -> None:
        for request in [
            "PUT /v1/kv/app//leader?flags=1&cas=0",
            "PUT /v1/kv//app",
            "PUT /v1/kv/app///%C3%A7+%2520%3F//",
            "PUT /v1/kv/app%2F%2fleader",
            "PUT /v1/kv/app%2Fleader",
            "GET /v1/kv/app//leader?index=1&wait=10m",
            "GET /v1/kv/app//?keys&separator=//",
            "GET /v1/kv//?recurse",
            "DELETE /v1/kv/app//leader",
            "DELETE /v1/kv/app//?recurse",
            "GET //v1/kv/app/leader",
            "GET /v1/session//list",
            "GET /v1/kv/?keys",
        ]:
            with self.subTest(request):
                ours, theirs = (server.call(*request.split()) for server in (self.folkmoot, self.consul))
                self.assertEqual((ours.status, ours.location), (theirs.status, theirs.location))
                if theirs.status == 200:
                    self.assertEqual(ours.body, theirs.body)

    def test_two_spellings_of_a_key_have_one_holder(self) -> None:
        for server in (self.consul, self.folkmoot):
            self.assertTrue(server.acquire("service/app/leader", server.session()))
            self.assertFalse(server.acquire("service/app//leader", server.session()))

    def test_a_long_lock_delay_lasts_a_minute(self) -> None:
        waiters = {server: server.session() for server in (self.consul, self.folkmoot)}
        began = time.monotonic()
        for server in waiters:
            holder = server.session("10m")
            self.assertTrue(server.acquire("leader", holder))
            server.call("PUT", f"/v1/session/destroy/{holder}")
        waits: dict[Server, float] = {}

        def have_both_acquired() -> bool:
            for server, waiter in waiters.items():
                if server not in waits and server.acquire("leader", waiter):
                    waits[server] = time.monotonic() - began
            return len(waits) == len(waiters)

        # This gives up long before the ten minutes.
        eventually("both delays are over", have_both_acquired)
        self.assertGreaterEqual(min(waits.values()), MAX_DELAY)

    def start_consul(self) -> Server:
        server = Server(free_port())
        ports = {"http": server.port, "server": free_port(), "serf_lan": free_port()}
        settings = {
            "server": True,
            "bootstrap_expect": 1,
            "data_dir": "consul",
            "bind_addr": "127.0.0.1",
            "ports": ports | {"dns": -1, "serf_wan": -1},
            "disable_update_check": True,
        }
        (self.folder / "consul.json").write_text(json.dumps(settings))
        self.start("consul", "consul", "agent", "-config-file=consul.json")
        eventually("Consul serves", server.is_ready)
        return server
