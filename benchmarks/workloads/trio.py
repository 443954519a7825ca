"""Three servers on loopback, as each side of a comparison with etcd or Consul has them."""

import random
import socket
from collections.abc import Sequence
from contextlib import suppress

from harness.launcher import Process, Site

NAMES = ["a", "b", "c"]
ROUNDS = 5
IN_FLIGHT = 64
# These lie below the ephemeral ports, so no connection takes one while its server is down.
PORTS = iter(random.sample(range(20_000, 32_000), 10_000))


class Trio(Site):
    """A site with addresses for three servers, and its processes by name."""

    def __init__(self) -> None:
        super().__init__()
        self.processes: dict[str, Process] = {}
        self.peers, self.clients = ({name: free_address() for name in NAMES} for _ in range(2))

    def start(self, name: str, command: Sequence[str], **variables: str) -> None:
        # The locale decides whether the times in the journal have a decimal point.
        self.processes[name] = Process(self, command, LC_ALL="C", **variables)

    def voter(self, name: str) -> list[str]:
        """Returns the options that make a member one of three fixed voters."""
        seeds = [f"--leader={address}" for address in self.peers.values()]
        return ["--voters=3", f"--name={name}", f"--data-dir={name}", f"--port={port(self.peers[name])}", *seeds]

    def journal(self) -> list[str]:
        """Returns the lines that jobs have written to the file `journal`."""
        return (self.home / "journal").read_text().splitlines() if (self.home / "journal").exists() else []


def free_address() -> str:
    """Returns an address on loopback where nobody listens."""
    for number in PORTS:
        with suppress(OSError), socket.create_server(("127.0.0.1", number)):
            return f"127.0.0.1:{number}"
    raise OSError("no port is free")


def port(address: str) -> int:
    return int(address.split(":")[1])
