"""Traefik, which watches its routes in the keys."""

import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from trio import TrioCase, eventually, free_port, get

SERVER = "traefik/http/services/site/loadbalancer/servers/0/url"


class Routes(TrioCase):
    def test_traefik_follows_a_changed_route_through_a_killed_leader(self):
        leader, local, other = self.roles()
        other.kv("put", SERVER, self.backend("first"))
        other.kv("put", "traefik/http/routers/site/rule", "Path(`/`)")
        other.kv("put", "traefik/http/routers/site/service", "site")
        port = free_port()
        # A named file keeps Traefik from reading the machine's own configuration.
        (self.folder / "traefik.yml").write_text(
            "global: {checkNewVersion: false, sendAnonymousUsage: false}\n"
            f"entryPoints: {{web: {{address: '127.0.0.1:{port}'}}}}\n"
            f"providers: {{consul: {{endpoints: ['{local.address}']}}}}\n"
        )
        self.start("traefik", "traefik", "--configFile=traefik.yml")
        eventually("the route exists", lambda: get(port, "/") == "first")
        self.move(other, port, "first", "second")

        leader.kill()
        self.assertEqual(get(port, "/"), "second")
        self.until_serving([other])
        self.move(other, port, "second", "third")

    def move(self, member, port, old, new):
        """Changes the route, and waits for the new backend to answer. Until then, the old one must."""

        def has_moved():
            answer = get(port, "/")
            self.assertIn(answer, (old, new))
            return answer == new

        member.kv("put", SERVER, self.backend(new))
        eventually(f"the {new} backend answers", has_moved)

    def backend(self, name):
        """Returns the URL of a new server that answers with this name."""

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response_only(200)
                self.end_headers()
                self.wfile.write(name.encode())

        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}"
