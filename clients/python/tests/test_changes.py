"""After a restart of the member, `events()` says how the leader, the quorum and the members have changed."""

import asyncio
import json
import shutil
import signal
import socket
from contextlib import closing, suppress
from unittest import mock

from service import found
from test_client import NAMES, next_event
from test_restarts import AttachedCase
from test_resuming import ENDINGS, GroupCase, Log

MEMBER_EVENTS = ("joined", "left", "renamed")
AT = "2026-01-31T12:00:00.042Z"


class VotersTest(AttachedCase):
    """Three voters. The program is attached to the one that leads at first."""

    async def asyncSetUp(self):
        await super().asyncSetUp()
        self.member, *self.others = await found(self, NAMES, "--timeout=2s")
        self.bob = await self.attach(self.others[0].control)
        self.bobs_log = Log(self.bob)
        if (await self.bob.leader())["name"] != "alice":
            await self.bob.ask("step-down", name="alice")
            await self.bobs_log.until(lambda: latest(self.bobs_log, "leader").get("name") == "alice")
        self.node = await self.attach(self.member.control)
        self.log = Log(self.node)
        await self.log.confirms(await self.node.say("before"))

    async def test_the_program_hears_of_the_next_leader_before_the_missed_messages(self):
        self.assertTrue((await self.node.leader())["me"])
        await self.member.stop()
        await self.bobs_log.until(lambda: latest(self.bobs_log, "leader").get("name") in ("bob", "carol"))
        live = latest(self.bobs_log, "leader")
        await self.bob.say("missed")
        await self.member.start()
        await self.log.hears("missed")
        missed = self.log.events.index(self.log.of("message")[-1])
        earlier_leaders = [event for event in self.log.events[:missed] if event["event"] == "leader"]
        self.assertEqual([event["me"] for event in earlier_leaders[-1:]], [False])
        await self.log.until(lambda: latest(self.log, "leader")["id"] == live["id"])
        self.assertEqual(latest(self.log, "leader").keys(), live.keys())

    async def test_the_program_hears_that_the_quorum_is_lost_and_that_it_returns(self):
        for service in (self.member, *self.others):
            await service.stop()
        await self.member.start(has_quorum=False)
        await self.log.until(lambda: set(latest(self.log, "quorum").get("missing", ())) == {"bob", "carol"})
        self.assertFalse(latest(self.log, "quorum")["held"])
        await self.others[0].start()
        await self.log.until(lambda: latest(self.log, "quorum")["held"])


class MembersTest(GroupCase):
    async def test_the_program_hears_once_of_each_member_that_left_was_renamed_or_joined(self):
        seed = f"--leader=127.0.0.1:{self.leader.port}"
        carol = await self.start_service("carol", seed)
        await self.start_service("dave", seed)
        alices_log = Log(self.alice)
        log = await self.listen()
        await log.confirms(await self.alice.say("before"))
        async with self.away():
            await carol.stop(signal.SIGTERM)
            await self.alice.ask("nick", name="alicia")
            await self.start_service("erin", seed)
        await log.until(lambda: len(changes(log)) >= 3)
        await log.confirms(await self.alice.say("after"))
        self.assertCountEqual(changes(log), [("left", "carol"), ("renamed", "alice", "alicia"), ("joined", "erin")])
        for kind in MEMBER_EVENTS:
            self.assertEqual(latest(log, kind).keys(), latest(alices_log, kind).keys())

    async def test_a_member_that_rejoins_empty_is_another_one_of_the_same_name(self):
        log = await self.listen()
        await log.confirms(await self.alice.say("before"))
        former_id = self.node.id
        async with self.away(signal.SIGTERM):
            shutil.rmtree(self.home / "bot")
        await log.until(lambda: log.of("joined"))
        self.assertEqual(latest(log, "left")["id"], former_id)
        self.assertEqual((latest(log, "joined")["id"], latest(log, "joined")["known"]), (self.node.id, False))

    async def test_the_only_change_of_several_restarts_comes_once(self):
        log = await self.listen()
        await log.confirms(await self.alice.say("before"))
        async with self.away():
            await self.alice.ask("nick", name="alicia")
        await log.until(lambda: changes(log))
        for ending in ENDINGS:
            await self.member.restart(ending)
            await log.confirms(await self.alice.say("after"))
        self.assertEqual(changes(log), [("renamed", "alice", "alicia")])


class TimingTest(AttachedCase):
    """What a real member does only with unlucky timing, against a stand-in."""

    async def asyncSetUp(self):
        await super().asyncSetUp()
        self.enterContext(mock.patch("folkmoot._survey.PAUSE_SECONDS", 0.001))
        self.member = StandIn()
        control = self.home / "control"
        await self.enterAsyncContext(await asyncio.start_unix_server(self.member.serve, control))
        self.addCleanup(self.member.restart)
        self.node = await self.attach(control)
        await self.member.has_answered("members")

    async def test_nothing_is_reported_if_nothing_has_changed(self):
        self.member.restart()
        self.member.before["status"] = [joined("bob"), self.member.leader_event(), quorum(held=True)]
        self.assertEqual(await self.hear_until_answered("members"), [])

    async def test_an_election_is_reported_at_once_and_the_members_follow_its_end(self):
        self.member.restart()
        self.member.leader = None
        self.member.peers.remove("bob")
        nobody = {"id": None, "name": None, "epoch": 1, "me": False, "reason": None, "since": None}
        self.assertEqual(await self.hear_until_answered("leader"), [{"event": "leader", "at": AT, **nobody}])
        self.assertNotIn("members", self.member.answered)
        self.member.elect("alice")
        self.member.tell(self.member.leader_event())
        heard = await self.hear_until_answered("members")
        self.assertEqual([(event["event"], event["id"]) for event in heard], [("leader", "alice"), ("left", "bob")])

    async def test_a_later_term_of_the_same_leader_is_reported(self):
        self.member.restart()
        self.member.elect("alice")
        self.assertEqual(await self.hear_until_answered("members"), [self.member.leader_event()])

    async def test_changes_between_the_missed_messages_and_the_live_events_are_reported(self):
        def change():
            self.member.elect("bob")
            self.member.has_quorum = False

        self.member.restart()
        self.member.while_answering["events"] = change
        heard = await self.hear_until_answered("members")
        self.assertEqual(heard, [quorum(held=False), self.member.leader_event()])

    async def test_an_outdated_leader_never_follows_a_newer_one(self):
        def elect_bob():
            self.member.elect("bob")
            self.member.tell(self.member.leader_event())

        self.member.restart()
        self.member.while_answering["leader"] = elect_bob
        self.assertEqual(await self.hear_until_answered("members"), [self.member.leader_event()])

    async def test_an_outdated_list_does_not_bring_back_a_member(self):
        def lose_bob():
            self.member.peers.remove("bob")
            self.member.tell(left("bob"))

        self.member.restart()
        self.member.while_answering["members"] = lose_bob
        self.assertEqual(await self.hear_until_answered("members"), [left("bob")])

    async def test_a_peer_that_only_the_leader_still_lists_leaves_later(self):
        self.member.restart()
        self.member.unreached = ["bob"]
        self.assertEqual(await self.hear_until_answered("members"), [])
        self.member.peers.remove("bob")
        self.assertEqual((await next_event(self.node, "left"))["id"], "bob")

    async def test_live_events_use_the_names_that_the_program_knows(self):
        renamed = {"event": "renamed", "at": AT, "id": "bob", "from": "robert", "to": "rob"}
        self.member.restart()
        self.member.peers.remove("bob")
        self.member.before["status"] = [left("stranger"), renamed, {**left("bob"), "name": "bobby"}]
        heard = await self.hear_until_answered("members")
        self.assertEqual(heard, [{**renamed, "from": "bob"}, {**left("bob"), "name": "rob"}])

    async def test_the_users_of_a_gateway_count_as_members(self):
        self.member.restart()
        self.member.users = ["yara", "zoe"]
        heard = await self.hear_until_answered("members")
        self.assertEqual([(event["event"], event["id"]) for event in heard], [("left", "xena"), ("joined", "zoe")])
        self.assertEqual(heard[-1], {**joined("zoe"), "via": "gateway"})

    async def test_a_program_that_has_asked_during_an_election_hears_that_the_same_leader_stays(self):
        self.member.restart()
        self.member.leader = None
        self.assertIsNone(await self.node.leader())
        self.member.leader = "alice"
        self.assertEqual(await self.hear_until_answered("members"), [self.member.leader_event()])

    async def hear_until_answered(self, command):
        """Returns the events up to the next answer to a command on the connection that brings them."""
        heard = []

        async def mark_the_end():
            await self.member.has_answered(command)
            self.member.tell({"event": "topic"})

        marking = asyncio.create_task(mark_the_end())
        self.addCleanup(marking.cancel)
        async for event in self.node.events():
            if event["event"] == "topic":
                return heard
            heard.append(event)
        raise AssertionError(f"the events have ended: {heard}")


class StandIn:
    """Answers like the member alice, with an empty history. Ids are the same as names."""

    def __init__(self):
        self.leader = "alice"
        self.epoch = 1
        self.has_quorum = True
        self.peers = ["alice", "bob"]
        self.unreached = []
        self.users = ["xena", "yara"]
        # These concern only the connection that brings the events, and happen once. The events of `before` precede a
        # command. A function of `while_answering` runs after the answer is made and before it is sent, and that answer
        # is left out of `answered`.
        self.before = {}
        self.while_answering = {}
        self.answered = []
        self.progress = asyncio.Event()
        self.connections = []
        self.follower = None

    def restart(self):
        self.answered.clear()
        for connection in self.connections:
            connection.transport.get_extra_info("socket").shutdown(socket.SHUT_RDWR)
        self.connections.clear()

    def elect(self, leader):
        self.leader = leader
        self.epoch += 1

    def tell(self, event):
        self.follower.write(json.dumps(event).encode() + b"\n")

    def leader_event(self):
        fields = {"id": self.leader, "name": self.leader, "epoch": self.epoch, "reason": "the oldest", "since": AT}
        if self.leader is None:
            fields = dict.fromkeys(fields)
        return {"event": "leader", "at": AT, "me": self.leader == "alice", **fields}

    async def has_answered(self, command):
        while command not in self.answered:
            self.progress.clear()
            await self.progress.wait()

    async def serve(self, reader, writer):
        self.connections.append(writer)
        with closing(writer), suppress(ConnectionError):
            async for line in reader:
                request = json.loads(line)
                command = request["do"]
                reply = {**self.answer(command), "event": "reply", "at": AT, "ref": request["ref"]}
                if command == "events":
                    self.follower = writer
                if writer is self.follower:
                    self.interfere(command)
                writer.write(json.dumps(reply).encode() + b"\n")
        if writer in self.connections:
            self.connections.remove(writer)

    def interfere(self, command):
        for event in self.before.pop(command, []):
            self.tell(event)
        if change := self.while_answering.pop(command, None):
            change()
        else:
            self.answered.append(command)
            self.progress.set()

    def answer(self, command):
        links = [joined(peer) for peer in self.peers if peer not in ("alice", *self.unreached)]
        status = {"confirmed": 0, "epoch": self.epoch, "quorum": self.has_quorum, "missing": ["carol"], "links": links}
        users = [{**joined(user), "via": "gateway"} for user in self.users]
        return {
            "events": {},
            "history": {"entries": [], "more": False},
            "leader": {**self.leader_event(), "fence": None},
            "members": {"members": [*map(joined, self.peers), *users]},
            "status": {**joined("alice"), **status},
        }[command]


def joined(name):
    return {"event": "joined", "at": AT, "id": name, "name": name, "address": "a:8000", "via": "peer", "known": True}


def left(name):
    return {"event": "left", "at": AT, "id": name, "name": name, "reason": "failed", "detail": "it reset the link"}


def quorum(*, held):
    return {"event": "quorum", "at": AT, "held": held, "missing": [] if held else ["carol"]}


def latest(log, kind):
    """Returns the last event of a kind, or an empty dictionary."""
    return log.of(kind)[-1] if log.of(kind) else {}


def changes(log):
    """Returns the kind of each event about the members, and the names in it."""
    return [
        (event["event"], *(event[field] for field in ("name", "from", "to") if field in event))
        for event in log.events
        if event["event"] in MEMBER_EVENTS
    ]
