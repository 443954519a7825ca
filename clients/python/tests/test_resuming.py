"""Under `attach`, `events()` continues through a restart of the member, with each missed message once."""

import asyncio
import contextlib
import shutil
import signal
from unittest import mock

from service import Service
from test_restarts import HOUR, AttachedCase

import folkmoot

ENDINGS = (signal.SIGTERM, signal.SIGKILL)


class Log:
    """Collects the events of a node in the background."""

    def __init__(self, node):
        self.events = []
        self.task = asyncio.create_task(self.collect(node))

    async def collect(self, node):
        async for event in node.events():
            self.events.append(event)

    def of(self, kind):
        return [event for event in self.events if event["event"] == kind]

    def texts(self):
        return [event["text"] for event in self.of("message")]

    async def until(self, is_so):
        while not is_so():
            assert not self.task.done(), f"the events have ended: {self.events[-5:]}"
            await asyncio.sleep(0.02)

    async def hears(self, text):
        await self.until(lambda: text in self.texts())

    async def confirms(self, message):
        await self.until(lambda: any(event["id"] == message for event in self.of("confirmed")))


class GroupCase(AttachedCase):
    """Alice is the only voter, and talks to the bot, whose member restarts."""

    async def asyncSetUp(self):
        await super().asyncSetUp()
        self.leader = await self.start_service("alice")
        self.alice = await self.attach(self.leader.control)
        self.member = await self.start_service("bot", f"--leader=127.0.0.1:{self.leader.port}")

    async def start_service(self, name, *options):
        service = Service(self.home, name)
        service.options += ["--voters=1", *options]
        self.addAsyncCleanup(service.stop)
        await service.start()
        return service

    @contextlib.asynccontextmanager
    async def away(self, ending=signal.SIGKILL):
        await self.member.stop(ending)
        yield
        await self.member.start()

    async def listen(self):
        self.node = await self.attach(self.member.control)
        return Log(self.node)


class ResumingTest(GroupCase):
    async def test_each_missed_message_comes_once_and_in_order(self):
        self.enterContext(mock.patch("folkmoot._position.PAGE_MESSAGES", 7))
        await self.alice.say("before the program came")
        while not await (await self.attach(self.member.control)).history():
            await asyncio.sleep(0.02)
        log = await self.listen()
        said = {}
        for ending, count in zip((*ENDINGS, signal.SIGKILL), (3, 150, 0), strict=True):
            async with self.away(ending):
                for _ in range(count):
                    text = f"missed {len(said)}"
                    said[await self.alice.say(text)] = text
            text = f"live {len(said)}"
            said[last := await self.alice.say(text)] = text
            await log.confirms(last)
        self.assertEqual(log.texts(), list(said.values()))
        self.assertEqual([event["id"] for event in log.of("confirmed")], list(said))
        self.assertEqual([event for event in log.events if event.get("earlier")] + log.of("bye") + log.of("error"), [])

    async def test_no_missed_message_is_skipped_while_the_member_is_still_catching_up(self):
        # The member stays away while Alice talks, which on a busy machine takes longer than the client would wait.
        self.enterContext(mock.patch("folkmoot._restarts.RESTART_SECONDS", HOUR))
        log = await self.listen()
        await log.confirms(await self.alice.say("live"))
        # A returning member gets the latest messages at once. These are so long that the older ones take a while.
        missed = [f"missed {number} {'.' * 4000}" for number in range(2000)]
        async with self.away(signal.SIGTERM):
            for text in missed:
                await self.alice.say(text)
            # The program asks again at once, so that it reaches the member before that has caught up.
            self.enterContext(mock.patch("folkmoot._restarts.RETRY_SECONDS", 0.001))
        await log.confirms(await self.alice.say("the end"))
        self.assertEqual(len(log.texts()), len(missed) + 2)
        self.assertEqual(log.texts(), ["live", *missed, "the end"])

    async def test_a_missed_message_has_the_fields_of_a_live_one(self):
        await self.alice.create_room("db")
        log = await self.listen()
        question = await self.alice.say("@bot, are you there?", room="db")
        await self.alice.say("@bot, hello?", reply_to=question)
        await log.hears("[#db] @bot, hello?")
        async with self.away():
            await self.alice.say("@bot, wake up", reply_to=question)
        await log.hears("[#db] @bot, wake up")
        _, live, missed = log.of("message")
        self.assertEqual(missed.keys(), live.keys())
        self.assertEqual((missed["mention"], missed["room"], missed["reply_to"]), (True, "db", question))

    async def test_an_edit_repeats_no_order_and_a_retraction_hides_no_later_message(self):
        log = await self.listen()
        order = await self.alice.say("@bot deploy 1")
        await log.confirms(order)
        async with self.away():
            await self.alice.edit(order, "@bot deploy 2")
            await self.alice.ask("retract", message=await self.alice.say("a password"))
            await self.alice.say("the end")
        await log.hears("the end")
        heard = [(event["text"], event.get("mention")) for event in log.of("message")]
        self.assertEqual(heard, [("@bot deploy 1", True), ("@bot deploy 2", None), ("the end", None)])

    async def test_a_member_that_rejoins_empty_repeats_nothing_and_has_its_new_id(self):
        await self.alice.say("before the program came")
        while not await (await self.attach(self.member.control)).history():
            await asyncio.sleep(0.02)
        log = await self.listen()
        await log.confirms(await self.alice.say("live"))
        former_id = self.node.id
        async with self.away(signal.SIGTERM):
            shutil.rmtree(self.home / "bot")
            await self.alice.say("missed")
        await log.hears("missed")
        await log.confirms(await self.node.say("mine"))
        self.assertEqual(log.texts(), ["live", "missed", "mine"])
        self.assertEqual(log.of("message")[-1]["from_id"], self.node.id)
        self.assertNotEqual(self.node.id, former_id)

    async def test_without_a_quorum_no_waiting_message_comes_again(self):
        await self.leader.stop()
        await (await self.attach(self.member.control)).say("before the program came")
        log = await self.listen()
        await self.node.say("live")
        await log.hears("live")
        await self.member.stop(signal.SIGTERM)
        await self.member.start(has_quorum=False)
        await self.node.say("after")
        await log.hears("after")
        await self.leader.start()
        await log.confirms(await self.node.say("the end"))
        self.assertEqual(log.texts(), ["live", "after", "the end"])

    async def test_the_lease_of_a_killed_member_is_reported_as_ended(self):
        log = await self.listen()
        await self.alice.ask("step-down")
        await log.until(lambda: log.of("lease"))
        await self.member.stop()
        await log.until(lambda: len(log.of("lease")) == 2)
        self.assertEqual([event["held"] for event in log.of("lease")], [True, False])


class DocumentedProgramsTest(GroupCase):
    """The programs that each release's README showed or described. Each must get every `ping` once."""

    async def test_the_bot_of_0_1_2_answers_for_as_long_as_its_member_returns(self):
        async def bot():
            async with folkmoot.attach(self.member.control) as node:
                await node.say("ready")
                async for event in node.events():
                    await self.answer(node, event)

        await self.check(bot)

    async def test_the_program_of_0_1_3_posts_again_while_its_listener_runs_in_the_background(self):
        async def listen(node):
            async for event in node.events():
                if event["event"] == "message" and event["text"] == "ping":
                    pings.put_nowait(event)

        async def bot():
            async with folkmoot.attach(self.member.control) as node, asyncio.TaskGroup() as tasks:
                tasks.create_task(listen(node))
                await node.say("ready")
                while True:
                    await self.answer(node, await pings.get())

        pings = asyncio.Queue()
        await self.check(bot)

    async def test_the_loop_of_0_1_4_that_attaches_again_answers_nothing_twice(self):
        async def bot():
            while True:
                with contextlib.suppress(folkmoot.FolkmootError):
                    async with folkmoot.attach(self.member.control) as node:
                        await node.say("ready")
                        async for event in node.events():
                            await self.answer(node, event)
                await asyncio.sleep(1)

        await self.check(bot)

    async def answer(self, node, event):
        if event["event"] == "message" and event["text"] == "ping" and not event.get("earlier"):
            await node.say("pong", reply_to=event["id"])

    async def check(self, bot):
        log = Log(self.alice)
        task = asyncio.create_task(bot())
        self.addCleanup(task.cancel)
        await log.hears("ready")
        pings = []

        def answered():
            assert not task.done(), task
            return [event["reply_to"] for event in log.of("message") if event["text"] == "pong"]

        for ending in ENDINGS:
            async with self.away(ending):
                pings.append(await self.alice.say("ping"))
            pings.append(await self.alice.say("ping"))
            await log.until(lambda: len(answered()) >= len(pings))
            # A restart in the middle of a command would fail it, and end these programs.
            await log.confirms(log.of("message")[-1]["id"])
        self.assertEqual(answered(), pings)
