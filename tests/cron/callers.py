"""Calls of `run --once`, and the journal in which their commands leave proof that they ran."""

import os
import subprocess
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path

from hosts import run

from harness.launcher import PATIENCE

CONNECTED = "[connected]"


@dataclass
class Call:
    key: str
    host: str
    wait: int
    code: int
    has_reached: bool
    message: str


class Callers:
    def __init__(self, fleet, program):
        self.fleet = fleet
        self.program = program
        self.running = []
        self.journal = fleet.home / "journal"
        self.journal.touch()
        library = fleet.home / "connect.so"
        run("cc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("connect.c"))
        self.variables = os.environ | {"LD_PRELOAD": str(library)}

    def call(self, voter, key, wait=0, length=0):
        """Offers a command that takes `length` seconds. This moves the calling thread to the voter's host."""
        voter.host.enter()
        command = [self.program, "run", "--once", key, f"--control={voter.control}"]
        command += [f"--wait={wait}s"] if wait else []
        command += ["--", "sh", "-c", f'echo {key} {voter.name} >>"$0"; exec sleep {length}', self.journal]
        self.fleet.note(f"{key} is called at {voter.name}")
        child = subprocess.Popen(
            command, env=self.variables, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
        )
        self.running.append(child)
        _, errors = child.communicate(timeout=2 * (wait + PATIENCE))
        self.running.remove(child)
        call = Call(key, voter.name, wait, child.returncode, CONNECTED in errors, errors.replace(CONNECTED, "").strip())
        self.fleet.note(call)
        assert call.has_reached or call.code != 0, f"no connection was seen; is the program linked statically? {call}"
        return call

    def runners(self):
        """Returns the hosts on which each key has run."""
        hosts = defaultdict(list)
        for key, host in map(str.split, self.journal.read_text().splitlines()):
            hosts[key].append(host)
        return hosts
