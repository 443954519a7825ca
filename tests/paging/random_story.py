"""Makes up a story of changing alerts among faults of members and senders, and has the judge look at it twice.

The first half has only faults after which Alertmanager still tells everything, so the judge compares the lists exactly.
The second half adds restarts of Alertmanager, edited routes and a stalled replica.
"""

import random
import signal
import time
from collections import defaultdict
from collections.abc import Callable
from functools import partial

from cluster import Cluster
from crew import Crew, announce
from judge import Judge
from monitoring import ALERTS, GROUPINGS, NAMESPACES, RECEIVERS, Alert, Alertmanager
from prometheus import REPLICAS
from relay import Stall

CHANGES_BETWEEN_RESTS = 40
CHANGES_BETWEEN_FAULTS = 8
# Alerts stay cut off for about seven seconds, which is enough for them to expire, and Alertmanager to post that.
CHANGES_WHILE_DISCONNECTED = 24
CHANGES_WHILE_STALLED = 24
# In seconds. Alertmanager retries an outdated post for ten, so a shorter agreement might not last.
REST = 12
# In real time, all outages of an alert begin so close together that the group could take them for one.
CLOCK_SPEEDS = [1, 60, 60]


def random_story(program: str, seed: int, crew: Crew) -> None:
    announce(f"seed {seed}: begins")
    dice = random.Random(seed)
    judge = Judge(crew, program)
    judge.add_cluster()
    judge.clock.speed = dice.choice(CLOCK_SPEEDS)
    for has_faulty_senders in (False, True):
        upheaval = Upheaval(judge, dice)
        upheaval.plan_lost_connection()
        if has_faulty_senders:
            upheaval.plan_restarts_and_edits()
            upheaval.plan_stall()
        upheaval.play()
        revive(crew)
        crew.note("all rest")
        judge.expect_right_lists(REST)
        for exception in judge.exceptions(crew.hosts[0]):
            announce(f"seed {seed}: as an exception, {exception}")


class Upheaval:
    """Half of a story: changes of random alerts, among faults of members and the planned faults of senders."""

    def __init__(self, judge: Judge, dice: random.Random) -> None:
        self.judge = judge
        self.crew = judge.crew
        self.dice = dice
        self.changes = range(1, CHANGES_BETWEEN_RESTS + 1)
        # What happens after each change.
        self.plan: defaultdict[int, list[Callable[[], None]]] = defaultdict(list)
        self.changed: list[Alert] = []

    def play(self) -> None:
        for change in self.changes:
            self.change_an_alert()
            for event in self.plan[change]:
                event()
            if change % CHANGES_BETWEEN_FAULTS == 0 and not revive(self.crew):
                disturb(self.crew, self.dice)

    def any_cluster(self) -> Cluster:
        return self.dice.choice(list(self.judge.clusters.values()))

    def plan_lost_connection(self) -> None:
        cluster = self.any_cluster()
        begin = self.dice.choice(self.changes[:-CHANGES_WHILE_DISCONNECTED])
        self.plan[begin].append(partial(self.disconnect, cluster))
        self.plan[begin + CHANGES_WHILE_DISCONNECTED].append(partial(self.reconnect, cluster))

    def plan_restarts_and_edits(self) -> None:
        for change in self.dice.sample(self.changes, self.dice.randint(1, 3)):
            self.plan[change].append(partial(self.restart_alertmanager, self.any_cluster()))
        for change in self.dice.sample(self.changes, self.dice.randint(1, 2)):
            self.plan[change].append(partial(self.edit_routes, self.any_cluster().alertmanager))

    def plan_stall(self) -> None:
        cluster = self.any_cluster()
        replica = cluster.add_replica()
        stall = Stall()
        # The replica first needs some time to learn of the alerts, and to post them.
        begin = self.dice.choice(self.changes[CHANGES_BETWEEN_FAULTS:-CHANGES_WHILE_STALLED])
        self.plan[begin].append(partial(self.judge.relay.stall, replica.name, stall))
        self.plan[begin + CHANGES_WHILE_STALLED].append(partial(self.end_stall, cluster, replica, stall))

    def change_an_alert(self) -> None:
        # Late posts and flaps matter only for an alert that changes again soon.
        is_restless = bool(self.changed) and self.dice.random() < 0.3
        alert = self.dice.choice(self.changed[-8:] if is_restless else ALERTS)
        self.changed.append(alert)
        pause = self.dice.uniform(0, 0.6)
        if self.dice.random() < 0.2:
            # Both changes almost always fall between two flushes, so Alertmanager only changes the alert's start.
            self.toggle(alert)
            self.toggle(alert)
            time.sleep(pause)
        else:
            self.toggle(alert, lag=pause)

    def toggle(self, alert: Alert, lag: float = 0) -> None:
        """Lets one Prometheus replica see a change, and the other some seconds later."""
        prometheus = self.judge.clusters[alert.cluster].prometheus
        is_firing = alert in prometheus.firing()
        self.crew.note(f"{alert.headline()} {'resolves' if is_firing else 'fires'}")
        change = prometheus.resolve if is_firing else prometheus.fire
        first, second = self.dice.sample(REPLICAS, 2)
        change(alert, replicas=[first])
        time.sleep(lag)
        change(alert, replicas=[second])

    def disconnect(self, cluster: Cluster) -> None:
        """Cuts off all alerts, or only some, as if each namespace had its own Prometheus."""
        namespaces = self.dice.sample(NAMESPACES, self.dice.randint(1, len(NAMESPACES)))
        self.crew.note(f"Prometheus in {cluster.name} is cut off in {namespaces}")
        cluster.prometheus.disconnect(*(alert for alert in ALERTS if alert.namespace in namespaces))

    def reconnect(self, cluster: Cluster) -> None:
        if self.dice.random() < 0.5:
            self.crew.note(f"a replica of Prometheus in {cluster.name} restarts")
            cluster.prometheus.restart(self.dice.choice(REPLICAS))
        self.crew.note(f"Prometheus in {cluster.name} is back")
        cluster.prometheus.reconnect()

    def restart_alertmanager(self, cluster: Cluster) -> None:
        alertmanager = cluster.alertmanager
        if self.dice.random() < 0.5:
            self.crew.note(f"{alertmanager.name} stops")
            alertmanager.stop()
        else:
            self.crew.note(f"{alertmanager.name} is killed")
            alertmanager.kill()
        # It never hears the beginning, or the end, of an outage that changes twice meanwhile.
        alerts = [alert for alert in ALERTS if alert.cluster == cluster.name]
        for _ in range(self.dice.randint(0, 3)):
            self.toggle(self.dice.choice(alerts))
        alertmanager.start()

    def edit_routes(self, alertmanager: Alertmanager) -> None:
        """Regroups half of the receivers. A later edit may bring back group keys that they have had before."""
        groupings = {}
        for receiver in self.dice.sample(RECEIVERS, len(RECEIVERS) // 2):
            groupings[receiver] = tuple(self.dice.sample(GROUPINGS, len(receiver.groupings)))
            self.crew.note(f"{alertmanager.name} groups {receiver.name} by {groupings[receiver]}")
        alertmanager.edit_routes(groupings)

    def end_stall(self, cluster: Cluster, replica: Alertmanager, stall: Stall) -> None:
        # A replica that lives on repairs most of what its late posts break.
        if self.dice.random() < 0.5:
            self.crew.note(f"{replica.name} is killed")
            cluster.prometheus.forget(replica)
            replica.kill()
        self.crew.note(f"{replica.name} delivers {len(stall.held)} late posts")
        stall.is_over.set()


def disturb(crew: Crew, dice: random.Random) -> None:
    """Kills one or two members, or lets one leave."""
    if dice.random() < 0.25:
        host = dice.choice(crew.hosts)
        crew.note(f"{host.name} leaves")
        host.run.finish()
    else:
        for host in dice.sample(crew.hosts, dice.choice([1, 1, 2])):
            crew.note(f"{host.name} is killed")
            host.run.kill()


def revive(crew: Crew) -> bool:
    """Starts the members that are down, and returns true if there were any."""
    down = [host for host in crew.hosts if not host.is_running()]
    for host in down:
        assert host.run.child.returncode in (0, -signal.SIGKILL), f"{host.name} has crashed"
        crew.note(f"{host.name} starts")
        host.start()
    return bool(down)
