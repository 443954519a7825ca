"""The installed package, against real members: python -m unittest discover --start-directory clients/python/tests"""

import asyncio
import contextlib
import gc
import json
import os
import random
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from importlib import metadata
from pathlib import Path
from unittest import mock

import folkmoot

NAMES = ["alice", "bob", "carol"]
# These lie below the ephemeral ports, so no connection takes one while its server is down.
PORTS = iter(random.sample(range(20_000, 32_000), 10_000))


def free_port():
    for port in PORTS:
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            return port
    raise AssertionError("no port is free")


async def next_event(node, kind, **fields):
    async for event in node.events():
        if event["event"] == kind and fields.items() <= event.items():
            return event
    raise AssertionError(f"{node.name} ended without {kind} {fields}")


async def until_work(node, is_so):
    """Returns the state of the work once it is as wanted. No event reports it."""
    while not is_so(work := (await node.ask("status"))["work"]):
        await asyncio.sleep(0.05)
    return work


def part(work, name):
    return next((member for member in work["members"] if member["name"] == name), {"state": "idle"})


async def lead_for_ever(node):
    async with node.leading():
        await asyncio.Future()


async def take_lock(node, name="backup", **options):
    async with node.lock(name, **options) as fence:
        return fence


async def until_waiting(node, names):
    while (await node.locks())[0]["waiting"] != names:
        await asyncio.sleep(0.02)


class ClientTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.object(folkmoot._process.log, "disabled", True))
        # No test takes this long, so the alarm ends a wait that never would.
        signal.alarm(60)
        self.addCleanup(signal.alarm, 0)

    async def start(self, name, **options):
        return await self.enterAsyncContext(folkmoot.start(name, **{"port": 0, **options}))

    async def found(self, **options):
        ports = {name: free_port() for name in NAMES}
        options |= {"voters": 3, "leader": [f"127.0.0.1:{port}" for port in ports.values()]}
        starts = (
            self.start(name, port=ports[name], data_dir=self.home / name, priority=3 - rank, **options)
            for rank, name in enumerate(NAMES)
        )
        return await asyncio.gather(*starts)

    def send(self, name, number):
        os.kill(int((self.home / name / "lock").read_text()), number)

    async def script(self, body):
        """Runs the body of an async function as a program. `linger` forks a child that lives as long as this test."""
        script = f"""import asyncio, multiprocessing, os, sys, folkmoot
def linger():
    multiprocessing.get_context("fork").Process(target=os.read, args=(os.dup(0), 1)).start()
async def main():{body}
asyncio.run(main())"""
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        program = subprocess.Popen([sys.executable, "-uc", script], env=os.environ | {"TMPDIR": self.home}, **pipes)
        self.enterContext(program)
        self.addCleanup(program.kill)
        return program, (await asyncio.to_thread(program.stdout.readline)).decode().strip()

    def test_the_package_carries_its_own_version_of_the_program(self):
        self.assertTrue(Path(folkmoot.program()).is_relative_to(sys.prefix))
        version = subprocess.check_output([folkmoot.program(), "--version"], text=True)
        self.assertEqual(version.split(), ["folkmoot", metadata.version("folkmoot")])

    async def test_the_lead_and_the_chat_survive_a_killed_leader(self):
        alice, bob, carol = await self.found(tag={"role": "test"})
        with self.assertRaises(folkmoot.LeaseLost):
            async with alice.leading() as first:
                self.send("alice", signal.SIGKILL)
                await asyncio.Future()
        async with bob.leading() as second:
            self.assertGreater(second, first)
            said = await bob.say("zoë is on call 👋")
            self.assertEqual((await next_event(carol, "message", id=said))["text"], "zoë is on call 👋")
            await next_event(carol, "confirmed", id=said)
            self.assertEqual((await carol.leader())["tags"], {"role": "test"})
        self.assertEqual([event["event"] async for event in alice.events()].count("bye"), 0)
        with self.assertRaises(folkmoot.Ended):
            await alice.say("too late")

    async def test_work_is_cancelled_before_a_stopped_member_has_a_successor(self):
        alice, bob, _ = await self.found(stop_after=0.5)

        async def succeed():
            async with bob.leading():
                pass

        with self.assertRaises(folkmoot.LeaseLost):
            async with alice.leading():
                self.send("alice", signal.SIGSTOP)
                self.addCleanup(self.send, "alice", signal.SIGCONT)
                await asyncio.shield(successor := asyncio.create_task(succeed()))
        self.assertFalse(successor.done())
        await successor

    async def test_a_handover_waits_for_the_body_and_leaves_its_own_errors_alone(self):
        alice, bob, _ = await self.found(stop_after=30)
        with self.assertRaises(TimeoutError):
            async with alice.leading(), asyncio.timeout(0):
                await asyncio.Future()
        with self.assertRaises(folkmoot.LeaseLost):
            async with alice.leading():
                stepping = asyncio.create_task(alice.ask("step-down"))
                try:
                    await asyncio.Future()
                finally:
                    await asyncio.wait([stepping], timeout=1)
                    self.assertFalse((await bob.ask("leader"))["lease"])
        self.assertEqual((await stepping)["leader"]["name"], "bob")

    async def test_a_lease_outlasts_a_blocked_loop_and_ends_with_its_node(self):
        alice, entered = await self.start("alice", voters=1, data_dir=self.home / "alice"), asyncio.Event()

        async def lead(node):
            async with node.leading():
                time.sleep(1.5)
                await asyncio.sleep(0.1)
                entered.set()
                await asyncio.Future()

        async with folkmoot.attach(alice.control) as attached:
            task = asyncio.create_task(lead(attached))
            await asyncio.wait([task, asyncio.create_task(entered.wait())], return_when=asyncio.FIRST_COMPLETED)
            self.assertFalse(task.done())
        await asyncio.wait([task], timeout=0)
        self.assertIsInstance(task.exception(), folkmoot.LeaseLost)

    async def test_a_deep_temporary_directory_is_avoided(self):
        (deep := self.home / ("x" * 110)).mkdir()
        self.enterContext(mock.patch.object(tempfile, "tempdir", str(deep)))
        await self.start("alice", leader=set())

    async def test_an_attached_client_chats_and_leaves_the_member_running(self):
        alice = await self.start("alice")
        bob = await self.start("bob", leader=alice.address)
        async with folkmoot.attach(alice.control) as attached:
            self.assertTrue(await bob.msg("alice", "psst"))
            await next_event(attached, "private", text="psst")
            said = await asyncio.gather(*(attached.say(f"line {number}") for number in range(50)))
            self.assertEqual([line["id"] for line in await attached.history(50)], said)
        self.assertEqual([member["name"] for member in await alice.members()], ["alice", "bob"])

    async def test_a_cancelled_question_does_not_answer_the_next(self):
        alice = await self.start("alice")
        with self.assertRaises(TimeoutError):
            async with asyncio.timeout(0):
                await alice.ask("calc", expression="1+1")
        self.assertEqual((await alice.ask("calc", expression="2+2"))["value"], 4)

    async def test_dropped_events_are_reported(self):
        self.enterContext(mock.patch.object(folkmoot._node, "MAX_WAITING_EVENTS", 3))
        alice = await self.start("alice")
        for number in range(50):
            await alice.say(str(number))
        self.assertEqual((await anext(alice.events()))["code"], "lagged")

    async def test_failures_say_why(self):
        alice = await self.start("alice")
        for text, code in (("", "empty"), ("x" * 100_000, "too_long"), ("x" * 2_000_000, "bad_command")):
            with self.assertRaises(folkmoot.CommandError) as caught:
                await alice.say(text)
            self.assertEqual(caught.exception.code, code)
        with self.assertRaisesRegex(folkmoot.StartError, "1, 3, 5 or 7") as caught:
            await self.start("bob", voters=2)
        self.assertEqual(caught.exception.exit_code, 2)
        with self.assertRaisesRegex(folkmoot.Ended, "no member answers"):
            await self.enterAsyncContext(folkmoot.attach(self.home / "nothing"))

    async def test_a_member_ends_with_a_cancelled_start_and_with_its_program(self):
        ports = [free_port() for _ in NAMES]
        waiting = {"voters": 3, "port": ports[0], "leader": [f"127.0.0.1:{port}" for port in ports]}
        with self.assertRaises(TimeoutError):
            async with asyncio.timeout(1):
                await self.start("early", data_dir=self.home / "early", **waiting)
        alice = await self.start("alice", port=ports[0])
        script = f"""import asyncio, os, folkmoot
async def main():
    async with folkmoot.start("bob", port=0, leader="{alice.address}"):
        os._exit(0)
asyncio.run(main())"""
        subprocess.run([sys.executable, "-c", script], env=os.environ | {"TMPDIR": self.home}, check=True)
        await next_event(alice, "left", name="bob")

    async def test_only_an_exception_is_a_failure_and_only_its_type_is_told(self):
        alice = await self.start("alice", voters=1, data_dir=self.home / "alice")
        lost = folkmoot.LeaseLost()
        for ending in (asyncio.CancelledError(), lost, ExceptionGroup("", [lost]), *[KeyError("hunter2")] * 3):
            with self.assertRaises(type(ending)):
                async with alice.leading():
                    raise ending
        waiting = asyncio.create_task(lead_for_ever(alice))
        self.addCleanup(waiting.cancel)
        work = await until_work(alice, lambda work: part(work, "alice")["state"] == "resting")
        self.assertEqual(part(work, "alice")["restarts"], 3)
        self.assertEqual(part(work, "alice")["reason"], "its work failed (KeyError)")

    async def test_a_release_needs_neither_a_member_that_knows_it_nor_one_that_answers(self):
        heard = asyncio.Queue()

        async def old_member(reader, writer):
            until = time.clock_gettime(folkmoot._guard.CLOCK) + 100
            reply = {"event": "reply", "id": "1", "name": "old", "address": "", "fence": "1", "until": until}
            reply |= {"at": "", "quorum": True, "links": [], "members": []}
            reply |= {"epoch": 1, "me": True, "reason": "", "since": ""}
            with contextlib.closing(writer):
                async for line in reader:
                    command, answer = json.loads(line), reply
                    if command["do"] == "release":
                        heard.put_nowait(command.get("failed"))
                        answer = {"event": "error", "code": "bad_command", "message": "there is no such command"}
                    writer.write(json.dumps(answer | {"ref": command["ref"]}).encode() + b"\n")

        async with await asyncio.start_unix_server(old_member, self.home / "old"):
            async with folkmoot.attach(self.home / "old") as old, old.leading():
                pass
            self.assertIsNone(heard.get_nowait())
        for name, number in (("alice", signal.SIGSTOP), ("bob", signal.SIGKILL)):
            node = await self.start(name, voters=1, data_dir=self.home / name)
            with self.assertRaises(KeyError):
                async with node.leading():
                    self.send(name, number)
                    raise KeyError
        self.send("alice", signal.SIGCONT)

    async def test_checks_decide_whether_the_body_runs(self):
        fit, well = self.home / "is fit", self.home / "is well"
        checks = {"host_check": f"test -e '{fit}'", "job_check": f"test -e '{well}'", "check_interval": 0.25}
        alice = await self.start("alice", voters=1, data_dir=self.home / "alice", **checks)
        working = asyncio.create_task(lead_for_ever(alice))
        await until_work(alice, lambda work: work["expected"] and part(work, "alice")["state"] == "barred")
        well.touch()
        fit.touch()
        await until_work(alice, lambda work: work["at"] == "alice" and not part(work, "alice")["reason"])
        well.unlink()
        with self.assertRaises(folkmoot.LeaseLost):
            await working

    async def test_a_wait_is_no_work_once_it_is_cancelled_or_its_node_is_closed(self):
        alice = await self.start("alice", voters=1, data_dir=self.home / "alice", host_check="false")
        async with folkmoot.attach(alice.control) as attached:
            waiting = asyncio.create_task(lead_for_ever(attached))
            await until_work(alice, lambda work: work["expected"])
            waiting.cancel()
            await until_work(alice, lambda work: not work["expected"])
            waiting = asyncio.create_task(lead_for_ever(attached))
            await until_work(alice, lambda work: work["expected"])
        await until_work(alice, lambda work: not work["expected"])
        with self.assertRaisesRegex(folkmoot.Ended, "closed"):
            await waiting

    async def test_a_forked_child_does_not_hold_the_member(self):
        alice = await self.start("alice")
        program, _ = await self.script(f"""
    async with folkmoot.start("bob", port=0, leader="{alice.address}"):
        linger()
        print()
        await asyncio.Future()""")
        program.kill()
        await next_event(alice, "left", name="bob")

    async def test_a_forked_child_holds_neither_a_guard_nor_a_wait_for_one(self):
        alice = await self.start("alice", voters=1, data_dir=self.home / "alice")
        bob = await self.start("bob", voters=1, data_dir=self.home / "bob", host_check="false")
        for node, field in ((alice, "at"), (bob, "expected")):
            program, _ = await self.script(f"""
    async def lead():
        async with node.leading():
            await asyncio.Future()
    async with folkmoot.attach("{node.control}") as node:
        task = asyncio.create_task(lead())
        while not (await node.ask("status"))["work"]["{field}"]:
            await asyncio.sleep(0.05)
        linger()
        print()
        await task""")
            program.kill()
            await until_work(node, lambda work, field=field: not work[field])

    async def test_a_forked_child_that_exits_ends_nothing(self):
        program, said = await self.script(f"""
    async with folkmoot.start("alice", port=0, voters=1, data_dir="{self.home}/alice") as node, node.leading():
        if not (child := os.fork()):
            try:
                await node.say("from the child")
            except folkmoot.Ended:
                sys.exit(7)
        code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        await node.say("from the parent")
        async for event in node.events():
            if event["event"] == "message":
                async with folkmoot.attach(node.control) as attached:
                    print(code, event["text"], "at", (await attached.ask("status"))["work"]["at"])
                    await asyncio.Future()""")
        self.assertEqual(said, "7 from the parent at alice")
        program.kill()
        await asyncio.to_thread(program.wait)

    async def test_members_start_and_leave_while_another_thread_forks(self):
        _, said = await self.script("""
    import threading, time
    def fork():
        for _ in range(100):
            if not os.fork():
                # This lasts as long as the test, and lets no copied greenlet run.
                open(0, "rb", 0).read()
                os._exit(0)
            time.sleep(0.002)
    (forking := threading.Thread(target=fork)).start()
    while forking.is_alive():
        async with asyncio.timeout(20), folkmoot.start("alice", port=0):
            pass
    print("done")""")
        self.assertEqual(said, "done")

    async def test_files_that_are_opened_after_a_start_keep_their_contents(self):
        def open_reports():
            return [self.enterContext(tempfile.NamedTemporaryFile(buffering=0)) for _ in range(16)]

        for options, seconds in (({}, None), ({"voters": 2}, None), ({}, 0)):
            with contextlib.suppress(folkmoot.StartError, TimeoutError):
                async with asyncio.timeout(seconds), folkmoot.start("alice", port=0, **options):
                    pass
            reports = open_reports()
            # Transports close their descriptors a few turns later, or when they are collected.
            for _ in range(5):
                await asyncio.sleep(0)
            gc.collect()
            reports += open_reports()
            for report in reports:
                report.write(report.name.encode())
            for report in reports:
                self.assertEqual(Path(report.name).read_text(), report.name)

    async def test_a_member_does_not_hold_the_port_of_its_program(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            server.set_inheritable(True)
            address = server.getsockname()
            await self.start("alice")
        await asyncio.sleep(0.001)  # gevent closes a socket when its hub next runs.
        socket.create_server(address).close()

    async def test_a_failed_start_is_no_success_when_its_exit_code_is_lost(self):
        _, code = await self.script("""
    import signal
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    try:
        async with folkmoot.start("alice", voters=2):
            pass
    except folkmoot.StartError as error:
        print(error.exit_code)""")
        # gevent installs its own handler, and so learns the code.
        self.assertIn(code, ("2", "255"))

    async def test_a_lock_passes_to_the_waiter_that_was_not_cancelled(self):
        alice, bob, carol = await self.found(locks=True)
        async with bob.lock("backup") as first:
            held = {"name": "backup", "holder": "bob", "fence": first, "expired": False, "waiting": []}
            self.assertEqual(await alice.locks(), [held])
            cancelled = asyncio.create_task(take_lock(alice, ttl=3600))
            await until_waiting(bob, ["alice"])
            second = asyncio.create_task(take_lock(carol))
            await until_waiting(bob, ["alice", "carol"])
            cancelled.cancel()
            await until_waiting(bob, ["carol"])
        self.assertGreater(await second, first)

    async def test_a_lock_is_released_however_its_body_ends(self):
        alice = await self.start("alice", voters=1, data_dir=self.home / "alice", locks=True)
        for ending in (KeyError, asyncio.CancelledError):
            with self.assertRaises(ending):
                async with alice.lock("backup", ttl=3600):
                    raise ending
            await take_lock(alice, wait=False)

    async def test_a_body_is_cancelled_before_the_lock_of_a_stopped_member_passes_on(self):
        _, bob, carol = await self.found(locks=True)
        with self.assertRaisesRegex(folkmoot.LeaseLost, "backup"):
            async with bob.lock("backup", ttl=1, stop_after=1):
                self.send("bob", signal.SIGSTOP)
                self.addCleanup(self.send, "bob", signal.SIGCONT)
                await asyncio.shield(successor := asyncio.create_task(take_lock(carol)))
        self.assertFalse(successor.done())
        await successor

    async def test_a_refused_lock_says_why(self):
        alice = await self.start("alice", voters=1, data_dir=self.home / "alice", locks=True)
        await self.enterAsyncContext(alice.lock("backup"))
        for node, options, code in (
            (alice, {}, "held"),
            (alice, {"ttl": 0.5}, "bad_command"),
            (alice, {"stop_after": 61}, "bad_command"),
            (await self.start("bob"), {}, "no_locks"),
        ):
            with self.assertRaises(folkmoot.CommandError) as caught:
                await take_lock(node, wait=False, **options)
            self.assertEqual(caught.exception.code, code)
