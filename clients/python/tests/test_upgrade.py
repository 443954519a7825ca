"""`upgrade` with a level, against stand-ins for the members of each version."""

import asyncio
import json
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

import folkmoot
from folkmoot._lines import connect


class UpgradeTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.status = {"name": "alice"}
        self.goals = []
        control = str(Path(self.enterContext(tempfile.TemporaryDirectory())) / "control")
        await self.enterAsyncContext(await asyncio.start_unix_server(self.serve, control))
        self.alice = await self.enterAsyncContext(connect(control))

    async def serve(self, reader, writer):
        with closing(writer):
            async for line in reader:
                command = json.loads(line)
                if command["do"] == "upgrade":
                    self.goals.append(command.get("to"))
                fields = self.status if command["do"] == "status" else {}
                writer.write(json.dumps({"event": "reply", "ref": command["ref"], **fields}).encode() + b"\n")

    async def assert_refused(self):
        with self.assertRaises(folkmoot.CommandError) as refusal:
            await self.alice.ask("upgrade", to=2)
        self.assertEqual((refusal.exception.code, self.goals), ("bad_command", []))

    async def test_a_level_never_reaches_a_member_that_would_ignore_it(self):
        for version in ("0.1.1", "0.1.2", "0.1.3"):
            self.status["versions"] = {"alice": version, "bob": "0.1.4"}
            await self.assert_refused()

    async def test_a_level_never_reaches_a_member_of_unknown_version(self):
        await self.assert_refused()

    async def test_a_level_reaches_a_later_member_whatever_its_peers_run(self):
        for version in ("0.1.4", "0.1.10"):
            self.status["versions"] = {"alice": version, "bob": "0.1.3"}
            await self.alice.ask("upgrade", to=2)
        self.assertEqual(self.goals, [2, 2])

    async def test_a_plain_upgrade_reaches_an_older_member(self):
        self.status["versions"] = {"alice": "0.1.3"}
        await self.alice.ask("upgrade")
        self.assertEqual(self.goals, [None])
