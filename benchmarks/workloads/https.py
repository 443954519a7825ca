"""scripts/bench --https [PART]... [--build OTHER/node]

Measures the servers' CPU time for HTTPS and the Consul API, in turn with another build such as `cargo install` makes.

handshakes  a full TLS 1.3 handshake with a P-256 certificate, and one short request
requests    a short request on a kept-alive HTTPS connection
download    a MiB of a file over HTTPS
writes      a write through the Consul API, at all three members. On loopback, that API speaks plain HTTP.
reads       a consistent read there

It needs `openssl` and `h2load` (Debian: nghttp2-client).
"""

import os
import subprocess
import sys
import time
from collections.abc import Sequence
from contextlib import ExitStack
from statistics import median

from harness.launcher import Process, Visitor

from .chatter import Chatter
from .consul import KEYS, VALUE, row, start_folkmoot
from .options import builds, parse, require
from .trio import IN_FLIGHT, ROUNDS, Trio

# The work of one round.
HANDSHAKES = 4 * IN_FLIGHT
REQUESTS = 4_000
DOWNLOADS = 2
FILE_MIB = 16
WRITES = 2_000
READS = 3_000

CERTIFY = (
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert -subj /CN=localhost"
    " -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
)


class Build:
    """A lone member with a page and a file, and three with the Consul API. Each part returns its CPU seconds."""

    def __init__(self, site: Trio, program: str) -> None:
        subprocess.run(CERTIFY.split(), cwd=site.home, check=True, capture_output=True)
        self.host = Chatter(site, "host", program=program, options=["--web=0", "--web-cert=cert", "--web-key=key"])
        self.owner = Visitor(self.host.last["ready"]["web"])
        self.probe = f"{self.owner.page}alive/{self.host.last['ready']['id']}"
        (site.home / "file").write_bytes(os.urandom(FILE_MIB << 20))
        subprocess.run([*self.host.program, "send", "file"], cwd=site.home, check=True, capture_output=True)
        [self.file] = (entry["file"]["id"] for entry in self.host.shell("history")["entries"] if "file" in entry)

        self.site = site
        self.api = start_folkmoot(site, program)
        (site.home / "value").write_text(VALUE)
        with self.api.connect(self.api.roles()[0]) as client:
            for key in range(KEYS):
                client.put(f"load/{key}", VALUE)

    def handshakes(self) -> float:
        # h2load resumes no TLS sessions.
        waves = HANDSHAKES // IN_FLIGHT
        return sum(cost([self.host], IN_FLIGHT, IN_FLIGHT, self.probe) for _ in range(waves)) / waves

    def requests(self) -> float:
        return cost([self.host], REQUESTS, 8, self.probe)

    def download(self) -> float:
        authorization = f"-HAuthorization: Bearer {self.owner.token}"
        return cost([self.host], DOWNLOADS, 1, authorization, f"{self.owner.page}files/{self.file}") / FILE_MIB

    def writes(self) -> float:
        return self.ask_leader(WRITES, "", "-H:method: PUT", f"-d{self.site.home}/value")

    def reads(self) -> float:
        return self.ask_leader(READS, "?consistent")

    def ask_leader(self, count: int, query: str, *options: str) -> float:
        leader = self.site.clients[self.api.roles()[0]]
        urls = [f"http://{leader}/v1/kv/load/{key}{query}" for key in range(KEYS)]
        return cost(list(self.site.processes.values()), count, IN_FLIGHT, *options, *urls)


def cpu_clock(server: Process) -> float:
    """Returns a server's CPU seconds. The ticks of /proc are too coarse for short rounds."""
    # This is the clock that clock_getcpuclockid(3) names on Linux. Python lacks that function.
    return time.clock_gettime(~server.child.pid << 3 | 2)


def cost(servers: Sequence[Process], count: int, connections: int, *arguments: str) -> float:
    """Sends so many requests, which must all succeed, and returns the servers' CPU seconds for each."""
    before = sum(map(cpu_clock, servers))
    # Browsers use this key exchange. A slower one would hide the rest of a handshake.
    command = ["h2load", "--h1", "--groups=X25519", f"-n{count}", f"-c{connections}", *arguments]
    report = subprocess.check_output(command, text=True)
    if f" {count} succeeded, 0 failed" not in report or f" {count} 2xx" not in report:
        sys.exit(f"requests failed:\n{report}")
    return (sum(map(cpu_clock, servers)) - before) / count


PARTS = {
    "handshakes": ("a full TLS handshake", Build.handshakes),
    "requests": ("a request on a kept-alive HTTPS connection", Build.requests),
    "download": ("a MiB of a download over HTTPS", Build.download),
    "writes": ("a write through the Consul API", Build.writes),
    "reads": ("a consistent read through the Consul API", Build.reads),
}


def compare(part: str, sides: list[Build]) -> None:
    label, measure = PARTS[part]
    rounds = [[1e6 * measure(side) for side in sides] for _ in range(ROUNDS)]
    line = row(label, map(median, zip(*rounds, strict=True)), ",.1f")
    if len(sides) == 2:
        ratios = [other / ours for ours, other in rounds]
        line += f"  {median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
    print(line, flush=True)


if __name__ == "__main__":
    given = parse(__doc__, PARTS, build="")
    require("openssl", "h2load")
    programs = builds(given)
    with ExitStack() as sites:
        running = [Build(sites.enter_context(Trio()), program) for program in programs.values()]
        heading = row(f"servers' CPU time in us, median of {ROUNDS} rounds", programs, "")
        print(heading + ("  other / ours (range)" if given.build else ""))
        for chosen in given.parts:
            compare(chosen, running)
