"""A web application talks to its group while gunicorn replaces its workers."""

import asyncio
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from contextlib import closing, suppress
from http.client import HTTPConnection
from pathlib import Path
from unittest import mock

from checkout import environment

import folkmoot

PATIENCE_SECONDS = 30


class GunicornTest(unittest.IsolatedAsyncioTestCase):
    async def test_a_sync_worker_takes_its_member_along(self):
        await self.check_members_of_workers("--worker-class=sync", "application")

    async def test_a_gevent_worker_takes_its_member_along(self):
        await self.check_members_of_workers("--worker-class=gevent", "application")

    async def test_a_worker_that_is_patched_after_the_client_is_imported_takes_its_member_along(self):
        (self.home / "lazy.py").write_text(
            "import folkmoot\ndef application(*request): return __import__('application').application(*request)"
        )
        await self.check_members_of_workers("--worker-class=gevent", "--preload", "lazy")

    async def test_a_preloaded_member_outlasts_sync_workers(self):
        await self.check_member_of_master("sync", "asyncio")

    async def test_a_preloaded_member_on_uvloop_outlasts_sync_workers(self):
        await self.check_member_of_master("sync", "uvloop")

    async def test_a_preloaded_member_outlasts_gevent_workers(self):
        await self.check_member_of_master("gevent", "asyncio")

    async def test_a_preloaded_member_outlasts_workers_that_inherit_its_greenlet(self):
        await self.check_member_of_master("gevent", "gevent")

    async def asyncSetUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, environment(self.home), clear=True))
        self.listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.alice = await self.enterAsyncContext(folkmoot.start("alice", port=0))

    async def check_members_of_workers(self, *arguments):
        self.serve("asyncio", *arguments)
        for ending in (signal.SIGTERM, signal.SIGKILL):
            answer = await self.say(ending.name)
            await self.end(answer["worker"], ending)
            await self.hear("left", name=answer["member"])

    async def check_member_of_master(self, worker_class, runtime):
        master = self.serve(runtime, f"--worker-class={worker_class}", "--preload", "application")
        answer = await self.say("first")
        for ending in (signal.SIGTERM, signal.SIGKILL):
            await self.end(answer["worker"], ending)
            answer = await self.say(ending.name)
        # A stopped worker outlives its master, and must not keep the member alive.
        os.kill(answer["worker"], signal.SIGSTOP)
        master.kill()
        await self.hear("left", name=f"web-{master.pid}")

    def serve(self, runtime, *arguments):
        descriptor = self.listener.fileno()
        options = [f"--bind=fd://{descriptor}", "--log-level=warning", "--no-control-socket"]
        master = subprocess.Popen(
            [sys.executable, "-m", "gunicorn", *options, *arguments],
            cwd=self.home,
            env=os.environ | {"LEADER": self.alice.address, "TEST_RUNTIME": runtime},
            pass_fds=[descriptor],
            start_new_session=True,
        )
        self.enterContext(master)
        self.addCleanup(os.killpg, master.pid, signal.SIGKILL)
        return master

    async def say(self, word):
        """Has the application say a word, and waits until alice hears it."""
        with closing(HTTPConnection(*self.listener.getsockname(), timeout=PATIENCE_SECONDS)) as connection:
            connection.request("GET", f"/{word}", headers={"Connection": "close"})
            answer = json.load(await asyncio.to_thread(connection.getresponse))
        await self.hear("message", text=f"/{word}")
        return answer

    async def hear(self, kind, **fields):
        async with asyncio.timeout(PATIENCE_SECONDS):
            async for event in self.alice.events():
                if event["event"] == kind and fields.items() <= event.items():
                    return
        self.fail(f"alice ended without {kind} {fields}")

    async def end(self, worker, ending):
        os.kill(worker, ending)
        with suppress(ProcessLookupError):
            async with asyncio.timeout(PATIENCE_SECONDS):
                while True:
                    os.kill(worker, 0)
                    await asyncio.sleep(0.02)
