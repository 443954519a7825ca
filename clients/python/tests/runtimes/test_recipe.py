"""The README's recipe for background work, under real gunicorn."""

import asyncio
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock
from urllib.request import urlopen

from checkout import HERE, environment

import folkmoot

sys.path.append(str(HERE.parent))
from service import found  # noqa: E402

WORKERS = 3

APPLICATION = """
def application(request, respond):
    respond("204 No Content", [])
    return []
"""

TASKS = """
import asyncio

def note(line):
    with open("journal", "a") as journal:
        print(line, file=journal)

async def work(fence):
    note(f"begin {fence}")
    open(f"old-{fence}", "w").close()
    try:
        await asyncio.Future()
    finally:
        note(f"end {fence}")
"""


class RecipeTest(unittest.IsolatedAsyncioTestCase):
    async def test_one_sync_worker_does_the_work(self):
        await self.check_recipe()

    async def test_one_preloaded_worker_does_the_work(self):
        await self.check_recipe("--preload")

    async def test_one_preloaded_gevent_worker_does_the_work(self):
        await self.check_recipe("--preload", "--worker-class=gevent")

    async def asyncSetUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, environment(self.home), clear=True))
        self.listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        readme = (HERE.parents[1] / "README.md").read_text()
        files = dict(re.findall(r"```python\n# (\S+\.py)\n(.*?)```", readme, re.DOTALL))
        for name, text in (files | {"app.py": APPLICATION, "tasks.py": TASKS, "journal": ""}).items():
            (self.home / name).write_text(text)

    async def check_recipe(self, *arguments):
        async with asyncio.timeout(90):
            [self.member] = await found(self, ["alice"])
            master = self.serve(*arguments)
            await self.check_restart(signal.SIGTERM, "old")
            (self.home / "tasks.py").write_text(TASKS.replace("old-", "new-"))
            master.send_signal(signal.SIGHUP)
            # This is less than the TTL, so the old worker must have released the lock.
            async with asyncio.timeout(12):
                await self.until_settled("new")
            await self.check_restart(signal.SIGKILL, "new")
            self.assertEqual(await asyncio.to_thread(self.request), 204)
            master.terminate()
            await asyncio.to_thread(master.wait)
        fences = sorted({line.split()[1] for line in self.journal()})
        self.assertEqual(self.journal(), [f"{step} {fence}" for fence in fences for step in ("begin", "end")])

    async def check_restart(self, ending, version):
        await self.until_settled(version)
        before = self.journal()
        await self.member.restart(ending)
        await self.until_settled(version)
        self.assertEqual(self.journal(), before)

    async def until_settled(self, version):
        """Waits until one worker runs this version of the work, and the others wait."""
        async with folkmoot.attach(self.member.control) as node:
            while True:
                for lock in await node.locks():
                    is_working = (self.home / f"{version}-{lock['fence']}").exists()
                    if is_working and len(lock["waiting"]) >= WORKERS - 1:
                        return
                await asyncio.sleep(0.05)

    def serve(self, *arguments):
        descriptor = self.listener.fileno()
        options = [f"--bind=fd://{descriptor}", f"--workers={WORKERS}", "--log-level=warning", "--no-control-socket"]
        master = subprocess.Popen(
            [sys.executable, "-m", "gunicorn", *options, *arguments, "app:application"],
            cwd=self.home,
            env=os.environ | {"FOLKMOOT_CONTROL": str(self.member.control)},
            pass_fds=[descriptor],
            start_new_session=True,
        )
        self.enterContext(master)
        self.addCleanup(lambda: master.poll() is None and os.killpg(master.pid, signal.SIGKILL))
        return master

    def request(self):
        with urlopen(f"http://127.0.0.1:{self.listener.getsockname()[1]}", timeout=30) as response:
            return response.status

    def journal(self):
        return (self.home / "journal").read_text().splitlines()
