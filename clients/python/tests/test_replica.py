"""The README's program that works only on the leader, as three processes."""

import asyncio
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from test_client import free_port

import folkmoot

# The work returns when the test makes the file `finish`.
TASKS = """
import asyncio, os, sys

def note(step):
    with open("../journal", "a") as journal:
        print(step, sys.argv[1], file=journal)

async def work(fence):
    note("begin")
    try:
        while not os.path.exists("finish"):
            await asyncio.sleep(0.02)
        os.remove("finish")
    finally:
        note("end")
"""


class ReplicaTest(unittest.IsolatedAsyncioTestCase):
    async def test_the_work_moves_when_it_returns_and_when_its_replica_gets_sigterm(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.home / "journal").touch()
        ports = {name: free_port() for name in "abc"}
        replicas = {name: self.start(name, ports) for name in ports}
        async with asyncio.timeout(60):
            first = await self.worker()
            (self.home / first / "finish").touch()
            second = await self.worker(besides=first)

            replicas[second].terminate()
            self.assertEqual(await asyncio.to_thread(replicas[second].wait), 0)
            self.assertFalse((self.home / second / "control").exists(), "its member has not left yet")
            await self.worker(besides=second)
        steps = [step for step, _ in self.journal()]
        self.assertEqual(steps, ["begin", "end"] * (len(steps) // 2) + ["begin"])

    def start(self, name, ports):
        readme = (Path(__file__).parents[1] / "README.md").read_text()
        program = re.search(r"```python\n# replica.py\n(.*?)```", readme, re.DOTALL)[1]
        for of_three_hosts, on_loopback in {
            "socket.gethostname()": repr(name),
            'bind="0.0.0.0"': f"port={ports[name]}",
            'secret_file="secret"': 'control="control"',
            '["a", "b", "c"]': repr([f"127.0.0.1:{port}" for port in ports.values()]),
        }.items():
            self.assertIn(of_three_hosts, program)
            program = program.replace(of_three_hosts, on_loopback)
        folder = self.home / name
        folder.mkdir()
        (folder / "replica.py").write_text(program)
        (folder / "tasks.py").write_text(TASKS)
        environment = os.environ | {"PYTHONPATH": str(Path(folkmoot.__file__).resolve().parents[1])}
        replica = self.enterContext(subprocess.Popen([sys.executable, "replica.py", name], cwd=folder, env=environment))
        self.addCleanup(replica.terminate)
        return replica

    def journal(self):
        return [line.split() for line in (self.home / "journal").read_text().splitlines()]

    async def worker(self, besides=None):
        """Waits until a replica has worked for a second, since the lead may still move just after the founding."""
        while True:
            before = self.journal()
            await asyncio.sleep(1)
            if before and before == self.journal() and before[-1][0] == "begin" and before[-1][1] != besides:
                return before[-1][1]
