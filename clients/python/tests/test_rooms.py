"""Rooms, reactions and edits, against real members."""

import asyncio
import signal
import unittest
from urllib.request import ProxyHandler, build_opener

from test_client import next_event

import folkmoot


class RoomsTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        signal.alarm(60)
        self.addCleanup(signal.alarm, 0)
        self.alice = await self.enterAsyncContext(folkmoot.start("alice", port=0, web=0))
        self.room = await self.alice.create_room("DB", topic="db1 is down")

    async def assert_refused(self, code, command):
        with self.assertRaises(folkmoot.CommandError) as refusal:
            await command
        self.assertEqual(refusal.exception.code, code)

    async def test_a_room_has_its_own_history_and_is_read_only_while_archived(self):
        alice = self.alice
        self.assertEqual((self.room["name"], self.room["topic"]), ("db", "db1 is down"))
        self.assertEqual(await alice.rooms(), [self.room])
        disk = await alice.say("disk full", room="db")
        lunch = await alice.say("lunch?")
        self.assertTrue((await alice.archive_room("db"))["archived"])
        await self.assert_refused("archived_room", alice.say("late", room="db"))
        await self.assert_refused("unknown_room", alice.history(room="web"))
        for room, wanted in [("db", [disk]), ("main", [lunch]), (None, [disk, lunch])]:
            ids = [entry["id"] for entry in await alice.history(room=room)]
            self.assertEqual([found for found in ids if found in (disk, lunch)], wanted)
        self.assertFalse((await alice.reopen_room("db"))["archived"])

    async def test_only_the_first_edit_that_cannot_erase_yet_logs_a_warning(self):
        # A founder without a disk stays below level 4 for a minute, which is longer than a test may take.
        with self.assertLogs("folkmoot", "WARNING") as logs:
            for _ in range(2):
                await self.alice.edit(await self.alice.say("typo"), "right")
        self.assertEqual(sum("only hidden for now" in line for line in logs.output), 1)

    async def test_reactions_and_edits_stay_in_the_room_of_their_message(self):
        alice = self.alice
        typo = await alice.say("disk ful", room="db")
        for method, is_on in [(alice.react, True), (alice.unreact, False)]:
            event = await next_event(alice, "message", id=await method(typo, "👍"))
            self.assertEqual((event["room"], event["reaction"]), ("db", {"with": "👍", "on": is_on}))
        event = await next_event(alice, "message", id=await alice.edit(typo, "disk full"))
        self.assertEqual((event["text"], event["replaces"]), ("[#db] disk full", [typo]))
        await self.assert_refused("bad_reaction", alice.react(typo, "yes"))

    async def test_ack_takes_the_latest_alert_of_a_room_or_the_given_one(self):
        alerts = {}
        for room in ("db", "main"):
            hook = await self.alice.ask("hook", new=f"cron-{room}", room=room)
            (await asyncio.to_thread(build_opener(ProxyHandler({})).open, hook["url"], b"backup failed")).close()
            alerts[room] = (await next_event(self.alice, "message", hook=True))["id"]
        self.assertEqual((await self.alice.ack())["target"], alerts["main"])
        self.assertEqual((await self.alice.ack(room="db"))["target"], alerts["db"])
        self.assertEqual((await self.alice.ack(alerts["db"]))["target"], alerts["db"])
