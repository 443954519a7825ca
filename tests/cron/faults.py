"""Random faults. Each source has its own thread and dice, so that they overlap."""

import random
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial

from harness.disk import Disk

# The first partition is total and outlasts a claim, so that every seed has missed runs.
OUTAGE_SECONDS = 15


class Faults:
    def __init__(self, fleet, callers, seed, kills):
        self.fleet = fleet
        self.callers = callers
        self.seed = seed
        self.kills = kills
        self.disks = {voter: Disk(fleet) for voter in fleet.voters}
        self.over = threading.Event()
        self.kinds = []

    def start(self, voter):
        self.disks[voter].use(voter.start)

    @contextmanager
    def going_on(self):
        """Causes faults during the `with` block, and repairs them all at its end."""
        # Each source comes with its longest pause, in seconds.
        sources = [(self.partition, 30)]
        for voter in self.fleet.voters:
            sources += [(partial(self.restart, voter), 40), (partial(self.slow_down, voter), 45)]
        if self.kills:
            sources.append((self.kill_callers, 4))
        with ThreadPoolExecutor(len(sources)) as pool:
            threads = [pool.submit(self.repeat, number, *source) for number, source in enumerate(sources)]
            try:
                yield
            finally:
                self.over.set()
        for thread in threads:
            thread.result()

    def repeat(self, number, fault, pause):
        dice = random.Random(f"{self.seed}-{number}")
        while not self.over.wait(dice.uniform(2, pause)):
            self.kinds.append(fault(dice))

    def restart(self, voter, dice):
        is_kill = dice.random() < 0.5 and self.kills
        voter.stop(signal.SIGKILL if is_kill else signal.SIGTERM)
        self.over.wait(dice.choice([0, 0, 1, 3, 8]))
        self.start(voter)
        return "kills of a member" if is_kill else "clean restarts"

    def slow_down(self, voter, dice):
        disk = self.disks[voter]
        disk.delay = dice.choice([0.1, 0.4, 1, 2.5])
        self.fleet.note(f"a sync at {voter} takes {disk.delay} s")
        self.over.wait(dice.uniform(2, 10))
        disk.delay = 0
        self.fleet.note(f"the disk of {voter} recovers")
        return "slow disks"

    def partition(self, dice):
        """Cuts one link, the two links of one host, or all three."""
        hosts = self.fleet.hosts
        is_first = "partitions" not in self.kinds
        count, seconds = (3, OUTAGE_SECONDS) if is_first else (dice.randint(1, 3), dice.uniform(1, 9))
        links = dice.sample([{one, other} for one in hosts for other in hosts if one < other], count)
        self.fleet.note(f"these links are cut: {links}")
        for name, host in hosts.items():
            if unheard := ", ".join(hosts[other].ip for other in hosts if {name, other} in links):
                host.filter(f"ip saddr {{ {unheard} }} drop")
        self.over.wait(seconds)
        for host in hosts.values():
            host.filter("accept")
        self.fleet.note("the links are back")
        return "partitions"

    def kill_callers(self, dice):
        """Kills the newest ones, which are the likeliest to be between a claim and its command."""
        for child in self.callers.running[-dice.randint(1, 4) :]:
            child.kill()
        return "kills of callers"
