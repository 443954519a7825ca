"""Fires and resolves random alerts in a real Alertmanager, while members are killed and restarted.

Three hooks get every alert, each grouped in another way. At rest, every member must list exactly Alertmanager's alerts
for each hook. A seed fixes the story, but not the timing. Run this with PYTHONPATH=scripts.
"""

import itertools
import json
import random
import signal
import sys
import time
from collections import Counter
from datetime import datetime, timedelta, timezone
from typing import NamedTuple

from crew import Crew, command_line, eventually, listens, play, request

from launcher import PATIENCE, Event, Process, free_port

GROUPINGS = {"by-name": "alertname", "by-namespace": "namespace", "ungrouped": "..."}
CHANGES = 200
CHANGES_BETWEEN_RESTS = 50
CHANGES_BETWEEN_FAULTS = 8
# In seconds. Alertmanager retries an outdated post for ten, so a shorter agreement might not last.
REST = 12


class Alert(NamedTuple):
    alertname: str
    instance: str
    namespace: str

    def headline(self) -> str:
        return f"{self.alertname} (instance={self.instance}, namespace={self.namespace})"


ALERTS = [Alert(*each) for each in itertools.product(["Disk", "DiskFull", "Down"], ["db1", "db10"], ["a", "b", "c"])]


class Alertmanager:
    """A lone Alertmanager that posts to every member, and the Prometheus that would feed it."""

    def __init__(self, crew: Crew) -> None:
        self.port = free_port()
        self.firing_since: dict[Alert, datetime] = {}
        (crew.home / "alertmanager.yml").write_text(json.dumps(configure(crew)))
        options = ["--config.file=alertmanager.yml", "--storage.path=alertmanager", "--cluster.listen-address="]
        options += [f"--web.listen-address=127.0.0.1:{self.port}", "--log.level=debug"]
        with open(crew.home / "alertmanager.log", "w") as log:
            Process(crew, ["prometheus-alertmanager", *options], log.fileno())
        eventually("Alertmanager listens", lambda: listens(self.port))

    def toggle(self, alert: Alert) -> None:
        now = datetime.now(timezone.utc)
        if alert in self.firing_since:
            self.report(alert, self.firing_since.pop(alert), now)
        else:
            self.firing_since[alert] = now
        self.refresh()

    def refresh(self) -> None:
        """Reports all that fires, as Prometheus keeps doing. Alertmanager posts only the changes."""
        for alert, since in self.firing_since.items():
            self.report(alert, since, since + timedelta(hours=1))

    def report(self, alert: Alert, start: datetime, end: datetime) -> None:
        body = {"labels": alert._asdict(), "startsAt": start.isoformat(), "endsAt": end.isoformat()}
        request(self.port, "/api/v2/alerts", [body])

    def alerts(self) -> list[Alert]:
        return [Alert(**alert["labels"]) for alert in json.loads(request(self.port, "/api/v2/alerts"))]


def configure(crew: Crew) -> Event:
    """Creates the hooks, and returns Alertmanager's configuration."""
    routes, receivers = [], []
    for name, label in GROUPINGS.items():
        hook = crew.hosts[0].add_hook(name)
        urls = [{"url": f"http://127.0.0.1:{host.web_port}{hook}"} for host in crew.hosts]
        receivers.append({"name": name, "webhook_configs": urls})
        routes.append({"receiver": name, "group_by": [label], "continue": True})
    # No repeat comes in time to repair a wrong list.
    timing = {"group_wait": "0s", "group_interval": "1s", "repeat_interval": "4h"}
    return {"route": {"receiver": "ungrouped", "routes": routes, **timing}, "receivers": receivers}


def story(crew: Crew, program: str, dice: random.Random) -> None:
    crew.found([program] * 3)
    alertmanager = Alertmanager(crew)
    for change in range(1, CHANGES + 1):
        alertmanager.toggle(dice.choice(ALERTS))
        time.sleep(dice.uniform(0, 0.6))
        if change % CHANGES_BETWEEN_RESTS == 0:
            revive(crew)
            rest(crew, alertmanager)
            print(f"after {change} changes, all list the same {len(alertmanager.alerts())} alerts", flush=True)
        elif change % CHANGES_BETWEEN_FAULTS == 0 and not revive(crew):
            disturb(crew, dice)


def disturb(crew: Crew, dice: random.Random) -> None:
    """Kills one or two members, or lets one leave."""
    if dice.random() < 0.25:
        dice.choice(crew.hosts).run.finish()
    else:
        for host in dice.sample(crew.hosts, dice.choice([1, 1, 2])):
            host.run.kill()


def revive(crew: Crew) -> bool:
    """Starts the members that are down, and returns true if there were any."""
    down = [host for host in crew.hosts if not host.is_running()]
    for host in down:
        assert host.run.child.returncode in (0, -signal.SIGKILL), f"{host.name} has crashed"
        host.start()
    return bool(down)


def rest(crew: Crew, alertmanager: Alertmanager) -> None:
    """Waits until the lists are right, and stay so."""
    began = wrong_at = time.monotonic()
    while time.monotonic() < wrong_at + REST:
        alertmanager.refresh()
        if found := differences(crew, alertmanager):
            wrong_at = time.monotonic()
            assert wrong_at < began + PATIENCE, "\n".join(found)
        time.sleep(0.5)


def differences(crew: Crew, alertmanager: Alertmanager) -> list[str]:
    wanted = Counter((hook, alert.headline()) for alert in alertmanager.alerts() for hook in GROUPINGS)
    lists = {host.name: host.alerts() for host in crew.hosts}
    first = crew.hosts[0].name
    found = []
    for name, alerts in lists.items():
        listed = Counter((alert["hook"], alert["headline"]) for alert in alerts)
        if listed != wanted:
            found.append(f"{name} lacks {list(wanted - listed)}, and wrongly lists {list(listed - wanted)}")
        elif alerts != lists[first]:
            own = [alert for alert in alerts if alert not in lists[first]]
            found.append(f"{name} differs from {first} in {own or 'the order or the length'}")
    return found


if __name__ == "__main__":
    parser = command_line(__doc__)
    parser.add_argument("--seed", type=int, default=random.randrange(10**9))
    given = parser.parse_args()
    passed = play(f"seed {given.seed}", lambda crew: story(crew, given.program, random.Random(given.seed)))
    sys.exit(0 if passed else 1)
