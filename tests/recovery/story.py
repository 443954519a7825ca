"""One round: a group works, loses its disks, is recovered by the manual's steps, and meets its old members."""

import random
import time
from contextlib import suppress
from functools import partial

from ledger import KEYS, Ledger
from machines import Machine, eventually

from harness.launcher import Refused

NAMES = ("alpha", "beta", "gamma")
# When an old member returns, relative to the takeover. Each kind of story has its ODDS for them.
MOMENTS = ("before", "during", "after", "later")
# In seconds: how long the clients go on after old members have returned, and how long the lead must then rest.
MEETING_TIME = 4
RESTING_TIME = 2


class Story:
    """What restores and takeovers have in common. Beta, gamma and a laptop return with their old disks."""

    def __init__(self, seed, fleet, program, old_program):
        self.dice = random.Random(seed)
        self.fleet = fleet
        self.program = program
        self.ledger = Ledger(seed)
        self.founders = [Machine(fleet, f"old-{name}", name, old_program) for name in NAMES]
        self.laptop = Machine(fleet, "laptop", "laptop", old_program)
        self.absent = [*self.founders[1:], self.laptop]
        self.returns = {old: self.dice.choices(MOMENTS, self.ODDS)[0] for old in self.absent}
        self.servers = []
        self.has_taken_over = False

    def __str__(self):
        returns = ", ".join(f"{old.name} {moment}" for old, moment in self.returns.items())
        return f"{type(self).__name__.lower()} ({returns}){'' if self.has_taken_over else ', not taken over'}"

    def play(self):
        self.found()
        self.lose_disks()
        self.bring_back("before")
        self.start_servers()
        eventually("the servers meet", lambda: all(server.ask("status")["members"] >= 3 for server in self.servers))
        self.bring_back("during")
        time.sleep(self.dice.choice([0, 0, 0.1, 1]))
        eventually("the group has a quorum again", self.take_over)
        self.audit(self.servers)
        for moment in ("after", "later"):
            self.ledger.work(self.servers, self.dice.randint(3, 12))
            self.bring_back(moment)
            self.work_while_they_meet()
        self.audit(self.members())
        eventually("the lead comes to rest", self.is_at_rest)
        self.restart_all()
        self.audit(self.members())

    def found(self):
        self.fleet.run(self.program, "secret", "new", "secret")
        for founder in self.founders:
            founder.serve_with(self.founders)
        self.audit(self.founders)
        self.laptop.observe(self.founders[0])
        self.audit([self.laptop])
        self.ledger.work([*self.founders, self.laptop], self.dice.randint(5, 15))
        eventually("alpha has everything", lambda: self.ledger.check_keys(self.founders[0]))

    def write_what_will_be_lost(self):
        """Lets the old history go on, often beyond the indexes that the new one reaches. Returns its ledger."""
        lost = self.ledger.fork("lost")
        eventually("the old group goes on", lambda: lost.audit(self.absent[0]))
        lost.work(self.absent, self.dice.randint(10, 60))
        self.ledger = self.ledger.fork("new")
        self.ledger.token = lost.token
        return lost

    def take_away(self, *, leaves_writes_pending):
        """Kills or suspends the members that will return."""
        first, *others = self.absent
        self.dice.choice([first.kill, first.suspend])()
        for old in others:
            if leaves_writes_pending:
                self.write_unchecked(old, timeout=1)
            self.dice.choice([old.kill, old.suspend])()

    def write_unchecked(self, old, timeout):
        """Writes a value that the surviving history must never show."""
        with suppress(Refused):
            old.kv("PUT", self.ledger.dice.choice(KEYS), f"stray-of-{old.label}", timeout)

    def bring_back(self, moment):
        for old in self.absent:
            if self.returns[old] == moment:
                old.start()

    def start_servers(self):
        """Adds empty members to the one with the history."""
        for name in self.NEW_NAMES:
            self.servers.append(Machine(self.fleet, f"new-{name}", name, self.program))
        first, *empty = self.servers
        first.serve_with(self.servers)
        eventually("the first server is up", lambda: first.ask("status"))
        for server in empty:
            server.serve_with(self.servers)

    def take_over(self):
        """Returns true once all servers have a quorum. Until then, asks the leader to go on without the missing."""
        if all(server.ask("status")["quorum"] for server in self.servers):
            return True
        # An old voter that has just returned may lead by now, which also ends an attempt that was under way.
        present = [member for member in self.members() if self.returns.get(member) not in ("after", "later")]
        for member in present:
            status = member.ask("status")
            if status["leader"] == status["id"]:
                member.ask("takeover", lost=status["missing"])
                self.has_taken_over = True
                time.sleep(1)
        return False

    def work_while_they_meet(self):
        end = time.monotonic() + MEETING_TIME
        while time.monotonic() < end:
            self.ledger.work(self.servers, 1)
            self.let_old_members_act()
            time.sleep(0.7)

    def audit(self, machines):
        """Checks the keys at each of these members, and everything else at one of them."""
        for machine in machines:
            eventually(f"{machine.label} reads", partial(self.ledger.check_keys, machine))
        chosen = self.dice.choice(machines)
        eventually(f"{chosen.label} serves", partial(self.ledger.audit, chosen))

    def is_at_rest(self):
        views = [member.ask("leader") for member in self.members()]
        time.sleep(RESTING_TIME)
        views += [member.ask("leader") for member in self.members()]
        terms = {(view["id"], view["epoch"]) for view in views}
        tokens = {view["fence"] for view in views if view["lease"]}
        return len(terms) == len(tokens) == 1

    def restart_all(self):
        for member in self.members():
            member.kill()
        for member in self.members():
            member.start()


class Restore(Story):
    """A backup is restored at alpha's address, which the old members keep dialling. They must stay out."""

    ODDS = (1, 1, 1, 1)
    NEW_NAMES = NAMES[1:]

    def lose_disks(self):
        alpha = self.founders[0]
        alpha.run("backup", "backup.db")
        self.write_what_will_be_lost()
        alpha.kill()
        self.take_away(leaves_writes_pending=True)
        restored = Machine(self.fleet, "restored", alpha.name, self.program)
        restored.port = alpha.port
        self.servers.append(restored)
        if self.dice.random() < 0.5:
            self.fleet.run(self.program, "restore", "backup.db", "--data-dir=restored")
        else:
            self.fleet.run("sh", "-c", "mkdir -m 700 restored && cp backup.db restored/history.db")

    def let_old_members_act(self):
        # Two old voters are a quorum, and go on with their own history.
        self.write_unchecked(self.ledger.dice.choice(self.absent), timeout=0.2)

    def members(self):
        return self.servers


class Takeover(Story):
    """Only alpha survives, and it has missed the last writes. The old members must join its history."""

    # A voter that returns early usually makes the takeover unnecessary.
    ODDS = (1, 2, 8, 8)
    # An old voter would exit if its name were taken.
    NEW_NAMES = ("delta", "epsilon")

    def lose_disks(self):
        alpha = self.founders[0]
        alpha.kill()
        lost = self.write_what_will_be_lost()
        # A member that is back in time rightly brings its writes along.
        is_anybody_early = not {"before", "during"}.isdisjoint(self.returns.values())
        if is_anybody_early:
            self.ledger.allow(lost)
        self.take_away(leaves_writes_pending=not is_anybody_early)
        alpha.program = self.program
        self.servers.append(alpha)

    def let_old_members_act(self):
        """Does nothing, because a client cannot tell which history answers until the two have merged."""

    def members(self):
        return self.servers + self.absent
