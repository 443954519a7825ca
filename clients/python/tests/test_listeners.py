"""A program that listens under `attach` learns when its events could not continue after a restart."""

import asyncio
import shutil
import signal
from unittest import mock

from service import found
from test_client import next_event, take_lock
from test_restarts import HOUR, AttachedCase, until_run

import folkmoot


async def listen(node: folkmoot.Node) -> None:
    async for _ in node.events():
        pass


class ListenerTest(AttachedCase):
    async def test_commands_fail_once_the_member_has_stayed_away_from_a_listener(self) -> None:
        for ending in (signal.SIGTERM, signal.SIGKILL):
            node = await self.attach(self.member.control)
            await self.stay_away(node, ending=ending)
            await self.assert_deaf(node)

    async def test_the_last_event_of_a_member_that_stays_away_is_its_goodbye(self) -> None:
        await self.member.stop(signal.SIGTERM)
        with mock.patch("folkmoot._restarts.RESTART_SECONDS", 0.3):
            self.assertEqual([event["event"] async for event in self.node.events()][-1], "bye")

    async def test_commands_fail_once_the_member_has_come_back_with_another_history(self) -> None:
        nodes = [self.node, await self.attach(self.member.control)]
        await self.node.say("before")
        for node in nodes:
            await next_event(node, "confirmed")
        await self.member.stop()
        shutil.rmtree(self.home / "alice")
        await self.member.start()
        other = await self.attach(self.member.control)
        # The new history is at first shorter than the old one, and then longer. Neither is worth a wait.
        self.enterContext(mock.patch("folkmoot._restarts.RESTART_SECONDS", HOUR))
        for node in nodes:
            self.assertEqual([event async for event in node.events() if event["event"] == "message"], [])
            await self.assert_deaf(node)
            for _ in range(10):
                await other.say("in another history")

    async def test_commands_fail_once_a_missed_message_has_been_deleted(self) -> None:
        self.member.options.append("--keep=1s")
        await self.member.restart(signal.SIGTERM)
        other = await self.attach(self.member.control)
        await other.say("missed")
        index = (await next_event(other, "confirmed"))["index"]
        await other.say("filler")
        while "first" not in await other.ask("history", **{"from": index}):
            await asyncio.sleep(0.1)
        with mock.patch("folkmoot._restarts.RESTART_SECONDS", HOUR):
            await listen(self.node)
        await self.assert_deaf(self.node)

    async def test_a_node_without_a_listener_gets_the_missed_messages_once_it_has_one(self) -> None:
        await self.member.stop()
        with self.assertRaises(folkmoot.Ended):
            await self.node.say("meanwhile")
        await self.member.start()
        await self.node.say("after")
        await next_event(self.node, "message", text="after")
        await self.node.leader()

    async def test_closing_the_node_ends_a_listener_that_waits_for_the_member(self) -> None:
        async with folkmoot.attach(self.member.control) as node:
            listener = asyncio.create_task(listen(node))
            await self.member.stop()
            done, _ = await asyncio.wait([listener], timeout=0.2)
            self.assertFalse(done)
        async with asyncio.timeout(5):
            await listener

    async def test_commands_fail_once_a_listener_has_died_of_its_own_command(self) -> None:
        async def answer() -> None:
            async for _ in self.node.events():
                await self.member.stop()
                await self.node.say("pong")

        await self.node.say("ping")
        with self.assertRaises(folkmoot.Ended):
            await asyncio.create_task(answer())
        await self.member.start()
        await self.assert_deaf(self.node)
        # Another listener takes its place.
        await (await self.attach(self.member.control)).say("again")
        await next_event(self.node, "message", text="again")
        await self.node.leader()

    async def test_a_node_that_no_longer_listens_outlasts_a_restart(self) -> None:
        await asyncio.gather(next_event(self.node, "message"), self.node.say("before"))
        with self.assertRaises(TimeoutError):
            await asyncio.wait_for(listen(self.node), 0.01)
        await self.member.restart(signal.SIGKILL)
        await self.node.say("after")

    async def test_a_lock_and_a_run_outlast_the_listener(self) -> None:
        other = await self.attach(self.member.control)
        await self.node.ask("once", key="report")
        async with self.node.lock("backup", ttl=HOUR) as fence:
            await self.stay_away(self.node)
            await self.assert_deaf(self.node)
            await until_run(other, "running")
            await self.node.ask("finish", code=3)
            self.assertEqual((await other.locks())[0]["fence"], fence)
        self.assertEqual((await until_run(other, "finished"))["code"], 3)
        self.assertGreater(await take_lock(self.node), fence)

    async def test_listening_again_within_its_block_revives_only_that_node(self) -> None:
        unrelated = await asyncio.create_task(self.attach(self.member.control))
        await self.stay_away(self.node, unrelated)
        again = await self.attach(self.member.control)
        await self.assert_deaf(self.node)
        await asyncio.gather(next_event(again, "message", text="after"), self.node.say("after"))
        await self.assert_deaf(unrelated)

    async def test_a_node_from_before_the_restart_revives_no_other(self) -> None:
        inner = await self.attach(self.member.control)
        await self.stay_away(self.node)
        await asyncio.gather(next_event(inner, "message"), inner.say("after"))
        await self.assert_deaf(self.node)

    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        [self.member] = await found(self, ["alice"])
        self.node = await self.attach(self.member.control)

    async def stay_away(self, *nodes: folkmoot.Node, ending: signal.Signals = signal.SIGKILL) -> None:
        """Stops the member, and starts it again only after listeners of these nodes have given up."""
        await self.member.stop(ending)
        with mock.patch("folkmoot._restarts.RESTART_SECONDS", 0.3):
            await asyncio.gather(*map(listen, nodes))
        await self.member.start()

    async def assert_deaf(self, node: folkmoot.Node) -> None:
        for command in (node.leader, node.members):
            with self.assertRaisesRegex(folkmoot.Ended, "attach again"):
                await command()
