"""What a group still achieves under steady writes, once members have turned slow or died."""

import sys
import threading
import time
from dataclasses import dataclass
from statistics import mean
from typing import Literal

from harness.launcher import until

from .backlog import noise
from .clusters import Cluster
from .trio import NAMES, Trio

SECONDS = 60
SETTLING_SECONDS = 15
WARM_UP_SECONDS = 3
WRITERS = 2
# For each writer. It keeps the processor from deciding the result, yet waiting for one sync of 0.1 s costs a third.
WRITES_PER_SECOND = 15

Victim = Literal["nobody", "follower", "leader", "all"]


@dataclass(frozen=True)
class Fault:
    """What happens to whom."""

    victim: Victim
    dead: bool = False
    sync_seconds: float = 0
    uplink_kbits: int = 0

    def __str__(self) -> str:
        if self.sync_seconds:
            return f"{self.victim}: syncs of {self.sync_seconds:g} s"
        if self.uplink_kbits:
            return f"{self.victim}: uplink of {self.uplink_kbits} kbit/s"
        return f"{self.victim}: dead" if self.dead else "healthy"

    def members(self, cluster: Cluster) -> list[str]:
        return {"nobody": [], "follower": [cluster.follower], "leader": [cluster.leader], "all": NAMES}[self.victim]

    def inflict(self, cluster: Cluster) -> None:
        for name in self.members(cluster):
            cluster.disks[name].delay = self.sync_seconds
            if self.uplink_kbits:
                cluster.hosts[name].uplink = self.uplink_kbits * 1000
            if self.dead:
                cluster.kill(name)


@dataclass
class Outcome:
    """The `SECONDS` after a fault. `settled` counts the entries confirmed after the first `SETTLING_SECONDS`."""

    confirmed: int
    settled: int
    leader_changes: int
    job_share: float


@dataclass
class Write:
    sent_at: float
    confirmed_at: float


class Load:
    """Writers that each wait for one confirmation before they write again."""

    def __init__(self, cluster: Cluster) -> None:
        self.confirmed: list[Write] = []
        self.over = threading.Event()
        cluster.site.callback(self.over.set)
        # Nothing joins these threads, because a confirmation may never come.
        self.writers = [threading.Thread(target=self.write, args=[cluster], daemon=True) for _ in range(WRITERS)]
        for writer in self.writers:
            writer.start()

    def write(self, cluster: Cluster) -> None:
        writes = cluster.writes(noise())
        due = time.monotonic()
        try:
            while not self.over.wait(due - time.monotonic()):
                sent_at = time.monotonic()
                if next(writes):
                    self.confirmed.append(Write(sent_at, time.monotonic()))
                # A writer never makes up for lost time, which would hide a stall.
                due = max(due + 1 / WRITES_PER_SECOND, time.monotonic())
        except Exception:
            # The members are killed with writes under way.
            if not self.over.is_set():
                raise


def measure(system: type[Cluster], fault: Fault) -> Outcome:
    """Starts a healthy group, puts it under load, and inflicts the fault."""
    with Trio() as site:
        cluster = system(site)
        started = time.monotonic()
        load = Load(cluster)
        until(lambda: len(load.confirmed) >= WARM_UP_SECONDS * WRITERS * WRITES_PER_SECOND)
        if cluster.leader_changes(started) or cluster.working() != [cluster.leader]:
            sys.exit(f"{system.__name__}, {fault}: the lead or the job moved before the fault; is the machine busy?")
        began = time.monotonic()
        fault.inflict(cluster)
        in_force = time.monotonic()
        job_samples = []
        while time.monotonic() < began + SECONDS:
            job_samples.append(bool(cluster.working()))
            time.sleep(0.1)
        writes = [write for write in load.confirmed if write.sent_at > in_force]
        if reason := flaw(cluster, fault, load, writes):
            sys.exit(f"{system.__name__}, {fault}: {reason}")
        times = [write.confirmed_at - began for write in writes if write.confirmed_at < began + SECONDS]
        settled = sum(at >= SETTLING_SECONDS for at in times)
        return Outcome(len(times), settled, cluster.leader_changes(began), mean(job_samples))


def flaw(cluster: Cluster, fault: Fault, load: Load, writes: list[Write]) -> str | None:
    """Returns why a run did not measure the fault, if so."""
    victims = fault.members(cluster)
    for name, member in cluster.site.processes.items():
        if member.child.poll() is not None and not (fault.dead and name in victims):
            return f"member {name} has ended:\n{''.join(line for _, line in member.lines[-10:])}"
    if not all(writer.is_alive() for writer in load.writers):
        return "a writer has failed"
    if fault.sync_seconds and not all(cluster.disks[name].delayed for name in victims):
        return "a slow disk has seen no sync"
    if fault.victim == "all" and any(write.confirmed_at - write.sent_at < fault.sync_seconds for write in writes):
        return "an entry was confirmed faster than any disk could sync it"
    return None
