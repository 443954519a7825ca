"""Locks and once-runs under `attach`, while the member restarts or stays away."""

import asyncio
import contextlib
import json
import signal
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

from service import found
from test_client import NAMES, take_lock, until_waiting

import folkmoot

# A lock with this TTL does not expire during a test, so only a release passes it on.
HOUR = 3600


def now():
    return time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))


async def until_run(node, state):
    while [run["state"] for run in await node.runs()] != [state]:
        await asyncio.sleep(0.05)
    return (await node.runs())[0]


class AttachedCase(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        # Unlike an alarm, cancelling a test that hangs lets it stop its members.
        loop = asyncio.get_running_loop()
        self.addCleanup(loop.call_later(60, lambda: [task.cancel() for task in asyncio.all_tasks()]).cancel)

    async def attach(self, control):
        return await self.enterAsyncContext(folkmoot.attach(control))


class RestartTest(AttachedCase):
    async def test_a_failed_run_is_found_by_its_key_with_its_output(self) -> None:
        node = await self.lone_member()
        for key in ("report-1", "report-2", "mail-1"):
            await node.ask("once", key=key)
            await node.ask("finish", code=1, output=f"{key} has no database")
        self.assertEqual([run["key"] for run in await node.runs("report")], ["report-1", "report-2"])
        [run] = await node.runs("report-2")
        self.assertEqual(run["output"], "report-2 has no database")
        self.assertIsInstance(run["duration_ms"], int)

    async def test_a_body_outlasts_the_termination_of_each_member(self):
        await self.check_rolling_restart(signal.SIGTERM)

    async def test_a_body_outlasts_the_killing_of_each_member(self):
        await self.check_rolling_restart(signal.SIGKILL)

    async def test_a_hundred_locks_are_taken_at_once_and_released_after_a_restart(self):
        node = await self.lone_member()
        everyone = asyncio.Barrier(101)

        async def hold(name):
            async with node.lock(name, ttl=HOUR):
                await everyone.wait()
                await everyone.wait()

        async def restart():
            await everyone.wait()
            await self.member.restart(signal.SIGTERM)
            self.assertEqual(len(await node.locks()), 100)
            await everyone.wait()

        await asyncio.gather(restart(), *(hold(f"customer-{number}") for number in range(100)))
        self.assertEqual(await node.locks(), [])

    async def test_a_body_that_ends_while_its_member_is_away_passes_the_lock_to_a_waiter(self):
        node = await self.lone_member()
        for ending in (signal.SIGTERM, signal.SIGKILL):
            async with node.lock("backup", ttl=HOUR) as first:
                second = asyncio.create_task(take_lock(node))
                await until_waiting(node, ["alice"])
                await self.member.stop(ending)
                starting = asyncio.create_task(self.member.start())
            await starting
            self.assertGreater(await second, first)

    async def test_a_body_whose_member_stays_away_ends_at_its_deadline_before_the_next_begins(self):
        alice, bob, _ = await found(self, NAMES)
        node = await self.attach(alice.control)
        rival = await self.attach(bob.control)
        with self.assertRaises(folkmoot.LeaseLost):
            async with node.lock("backup", ttl=3):
                successor = asyncio.create_task(take_lock(rival))
                killed = now()
                try:
                    await alice.stop()
                    await asyncio.shield(successor)
                finally:
                    self.assertGreater(now() - killed, 1)
                    self.assertFalse(successor.done())
        await successor

    async def test_a_wait_for_an_absent_member_ends_with_its_node_or_its_patience(self):
        node = await self.lone_member()
        async with folkmoot.attach(self.member.control) as closed:
            await self.member.stop()
            waiting = asyncio.create_task(take_lock(closed))
            await asyncio.sleep(0)
        with self.assertRaisesRegex(folkmoot.Ended, "closed"):
            await waiting
        with self.assertRaisesRegex(folkmoot.Ended, "no member answers"):
            await take_lock(node, wait=False)
        with mock.patch("folkmoot._restarts.RESTART_SECONDS", 0.2), self.assertRaisesRegex(folkmoot.Ended, "0.2 s"):
            await take_lock(node)

    async def test_a_revoked_lock_is_lost_and_passes_on(self):
        node = await self.lone_member()
        with self.assertRaises(folkmoot.LeaseLost):
            async with node.lock("backup") as first:
                revoking = asyncio.create_task(node.unlock("backup"))
                await asyncio.shield(revoking)
                await asyncio.Future()
        self.assertEqual((await revoking)["holder"], "alice")
        self.assertGreater(await take_lock(node), first)
        with self.assertRaises(folkmoot.CommandError) as caught:
            await node.unlock("backup")
        self.assertEqual(caught.exception.code, "not_held")

    async def test_a_run_is_finished_after_a_restart(self):
        node = await self.lone_member()
        await node.ask("once", key="report")
        await self.member.restart(signal.SIGTERM)
        await until_run(node, "running")
        await self.member.stop()
        await asyncio.gather(node.ask("finish", code=3), self.member.start())
        run = await until_run(node, "finished")
        self.assertEqual([run["key"], run["runner"], run["code"]], ["report", "alice", 3])

    async def test_a_resumed_run_is_lost_with_its_node(self):
        node = await self.lone_member()
        async with folkmoot.attach(self.member.control) as runner:
            await runner.ask("once", key="report")
            await self.member.restart(signal.SIGKILL)
            await until_run(runner, "running")
        async with asyncio.timeout(15):
            await until_run(node, "lost")

    async def check_rolling_restart(self, ending):
        members = await found(self, NAMES)
        node = await self.attach(members[0].control)
        ttl = 10
        async with node.lock("backup", ttl=ttl) as first:
            second = asyncio.create_task(take_lock(await self.attach(members[1].control)))
            await until_waiting(node, ["bob"])
            expiry = now() + ttl
            for member in members:
                await member.restart(ending)
            # Only a body that outlives its first deadline shows that the lock is renewed.
            await asyncio.wait([second], timeout=expiry + 1 - now())
            self.assertFalse(second.done())
            self.assertEqual((await node.locks())[0]["fence"], first)
        self.assertGreater(await second, first)
        self.assertGreater(await take_lock(node), await second)

    async def lone_member(self):
        [self.member] = await found(self, ["alice"])
        return await self.attach(self.member.control)


class ProtocolTest(AttachedCase):
    """The test plays the member, to reach moments at which a real one cannot be stopped."""

    async def test_the_member_chooses_the_ttl_unless_the_caller_does(self):
        for options, ttl in (({}, None), ({"ttl": 5}, 5000)):
            self.hold(**options)
            self.assertEqual((await self.expect("lock")).get("ttl_ms"), ttl)

    async def test_a_grant_without_a_handshake_is_released_and_asked_for_again(self):
        self.hold()
        await self.grant()
        await self.expect("alive")
        self.writer.close()
        for confirmed in (False, True):
            await self.expect("release", handle="h")
            self.answer(confirmed=confirmed)
        await self.expect("lock")
        self.assertFalse(self.entered.is_set())

    async def test_a_wait_that_is_cancelled_during_the_handshake_releases(self):
        holding = self.hold()
        await self.grant()
        await self.expect("alive")
        holding.cancel()
        await self.expect("release")

    async def test_only_a_final_refusal_to_resume_ends_the_body(self):
        holding = await self.enter()
        self.answer(event="guard", held=True, until=now())
        self.answer(event="guard", held=False, until=0)
        for code in ["left", "waiting", "busy", "no_leader"] * 2 + ["stale_handle"]:
            await self.expect("resume", handle="h")
            self.answer(event="error", code=code, message="")
        await self.expect("release", handle="h")
        self.answer(confirmed=True)
        with self.assertRaises(folkmoot.LeaseLost) as caught:
            await holding
        self.assertEqual(caught.exception.__cause__.code, "stale_handle")

    async def test_a_member_that_hangs_in_a_resume_extends_nothing(self):
        holding = await self.enter(seconds=2)
        self.writer.close()
        await self.expect("resume")
        with self.assertRaises(folkmoot.LeaseLost):
            await holding

    async def test_an_idle_node_keeps_trying_to_resume_its_run(self):
        claiming = asyncio.create_task(self.node.ask("once", key="report"))
        await self.expect("once")
        self.answer(won=True, claim="c")
        await claiming
        self.writer.close()
        for _ in range(2):
            await self.expect("resume", key="report", claim="c")
            self.answer(event="error", code="no_leader", message="")

    async def test_a_burst_waits_for_room_in_the_backlog(self):
        for _ in range(20):
            self.hold(wait=False)
        for _ in range(20):
            await self.expect("lock")

    async def asyncSetUp(self):
        await super().asyncSetUp()
        self.heard = asyncio.Queue()
        self.entered = asyncio.Event()
        server = await asyncio.start_unix_server(self.listen, self.home / "control", backlog=2)
        self.addCleanup(server.close)
        attaching = asyncio.create_task(self.attach(self.home / "control"))
        for command in ("events", "status"):
            await self.expect(command)
            self.answer(id="1", name="alice", address="", at="", quorum=True, links=[])
        self.node = await attaching
        # The node begins to ask about the group. Without an answer, no further question disturbs the test.
        await self.expect("status")

    async def listen(self, reader, writer):
        with contextlib.closing(writer), contextlib.suppress(ConnectionError, asyncio.CancelledError):
            async for line in reader:
                self.heard.put_nowait((json.loads(line), writer))

    async def expect(self, command, **fields):
        self.command, self.writer = await asyncio.wait_for(self.heard.get(), 10)
        self.assertLessEqual({"do": command, **fields}.items(), self.command.items())
        return self.command

    def answer(self, **fields):
        self.writer.write(json.dumps({"event": "reply", "ref": self.command["ref"], **fields}).encode() + b"\n")

    async def grant(self, seconds=HOUR):
        await self.expect("lock")
        self.answer(held=True, fence="1", until=now() + seconds, handle="h")

    def hold(self, **options):
        async def body():
            async with self.node.lock("backup", stop_after=0, **options):
                self.entered.set()
                await asyncio.Future()

        holding = asyncio.create_task(body())
        self.addCleanup(holding.cancel)
        return holding

    async def enter(self, seconds=HOUR):
        holding = self.hold()
        await self.grant(seconds)
        await self.expect("alive")
        self.answer()
        await self.entered.wait()
        return holding
