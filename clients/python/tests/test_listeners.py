"""A program that listens under `attach` learns that a restart of the member has ended its events."""

import asyncio
import signal

from service import found
from test_client import next_event, take_lock
from test_restarts import HOUR, AttachedCase, until_run

import folkmoot


async def listen(node: folkmoot.Node) -> None:
    async for _ in node.events():
        pass


class ListenerTest(AttachedCase):
    async def test_commands_fail_once_a_restart_has_ended_a_listener(self) -> None:
        for ending in (signal.SIGTERM, signal.SIGKILL):
            node = await self.attach(self.member.control)
            await asyncio.gather(listen(node), self.member.restart(ending))
            await self.assert_deaf(node)

    async def test_commands_work_until_a_listener_reaches_the_end(self) -> None:
        events = self.node.events()
        await self.node.say("before")
        await anext(events)
        await self.member.stop()
        with self.assertRaises(folkmoot.Ended):
            await self.node.say("meanwhile")
        await self.member.start()
        await self.node.say("after")
        await events.aclose()
        await self.node.leader()
        await listen(self.node)
        await self.assert_deaf(self.node)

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
            await asyncio.gather(listen(self.node), self.member.restart(signal.SIGKILL))
            await self.assert_deaf(self.node)
            await until_run(other, "running")
            await self.node.ask("finish", code=3)
            self.assertEqual((await other.locks())[0]["fence"], fence)
        self.assertEqual((await until_run(other, "finished"))["code"], 3)
        self.assertGreater(await take_lock(self.node), fence)

    async def test_listening_again_within_its_block_revives_only_that_node(self) -> None:
        unrelated = await asyncio.create_task(self.attach(self.member.control))
        await asyncio.gather(listen(self.node), listen(unrelated), self.member.restart(signal.SIGKILL))
        again = await self.attach(self.member.control)
        await self.assert_deaf(self.node)
        await asyncio.gather(next_event(again, "message", text="after"), self.node.say("after"))
        await self.assert_deaf(unrelated)

    async def test_a_node_from_before_the_restart_revives_no_other(self) -> None:
        inner = await self.attach(self.member.control)
        await asyncio.gather(listen(self.node), self.member.restart(signal.SIGKILL))
        await listen(inner)
        await self.assert_deaf(self.node)

    async def asyncSetUp(self) -> None:
        await super().asyncSetUp()
        [self.member] = await found(self, ["alice"])
        self.node = await self.attach(self.member.control)

    async def assert_deaf(self, node: folkmoot.Node) -> None:
        for command in (node.leader, node.members):
            with self.assertRaisesRegex(folkmoot.Ended, "attach again"):
                await command()
