"""The senders of alerts: a real Alertmanager, and an imitation of the Prometheus that feeds it."""

import itertools
import json
import threading
from collections.abc import Iterable
from datetime import datetime, timedelta, timezone
from http.client import HTTPException
from typing import NamedTuple

from crew import Crew, eventually, listens, request

from harness.launcher import Event, Process, free_port

NAMES = ["Disk", "DiskFull", "Down"]
INSTANCES = ["db1", "db10"]
NAMESPACES = ["a", "b", "c"]
# In seconds. Prometheus reports each rule at its own moment, so a restarted Alertmanager learns of a group in parts.
PAUSE_BETWEEN_RULES = 0.3
# An alert expires unless it is reported again in this time. As in Prometheus, that is about four rounds of reports.
VALIDITY = timedelta(seconds=4)


class Alert(NamedTuple):
    alertname: str
    instance: str
    namespace: str

    def headline(self) -> str:
        return f"{self.alertname} (instance={self.instance}, namespace={self.namespace})"


class Receiver(NamedTuple):
    """A receiver in Alertmanager, and the hook of the same name."""

    name: str
    group_by: str
    # Alertmanager cuts a post off after this many alerts. Zero means that it never does.
    max_alerts: int = 0


ALERTS = [Alert(*labels) for labels in itertools.product(NAMES, INSTANCES, NAMESPACES)]
BY_NAME = Receiver("by-name", "alertname")
TWO_BY_NAME = Receiver("two-by-name", "alertname", max_alerts=2)
RECEIVERS = [
    BY_NAME,
    Receiver("by-namespace", "namespace"),
    Receiver("ungrouped", "..."),
    TWO_BY_NAME,
    Receiver("one-by-namespace", "namespace", max_alerts=1),
]


class Alertmanager:
    """A lone Alertmanager that posts every alert to all URLs of every receiver."""

    def __init__(self, crew: Crew, urls: dict[Receiver, list[str]]) -> None:
        self.crew = crew
        self.port = free_port()
        self.has_stopped_before = False
        (crew.home / "alertmanager.yml").write_text(json.dumps(configuration(urls)))
        self.start()

    def start(self) -> None:
        options = ["--config.file=alertmanager.yml", "--storage.path=alertmanager", "--cluster.listen-address="]
        options += [f"--web.listen-address=127.0.0.1:{self.port}", "--log.level=debug"]
        with open(self.crew.home / "alertmanager.log", "a") as log:
            self.run = Process(self.crew, ["prometheus-alertmanager", *options], log.fileno())
        eventually("Alertmanager listens", lambda: listens(self.port))

    def stop(self) -> None:
        """Lets it forget its alerts, but save what it has posted, so that it does not post the same again."""
        self.has_stopped_before = True
        self.run.child.terminate()
        self.run.finish()

    def kill(self) -> None:
        """Makes it forget its alerts, and also what it has posted since it last started."""
        self.has_stopped_before = True
        self.run.kill()

    def active(self) -> set[Alert]:
        return {Alert(**alert["labels"]) for alert in json.loads(request(self.port, "/api/v2/alerts"))}


def configuration(urls: dict[Receiver, list[str]]) -> Event:
    routes = []
    receivers = []
    for receiver in RECEIVERS:
        webhooks = [{"url": url, "max_alerts": receiver.max_alerts} for url in urls[receiver]]
        receivers.append({"name": receiver.name, "webhook_configs": webhooks})
        routes.append({"receiver": receiver.name, "group_by": [receiver.group_by], "continue": True})
    # No repeat comes in time to repair a wrong list.
    timing = {"group_wait": "0s", "group_interval": "1s", "repeat_interval": "4h"}
    return {"route": {"receiver": BY_NAME.name, "routes": routes, **timing}, "receivers": receivers}


class Prometheus:
    """Keeps reporting all that fires. Alertmanager posts only the changes."""

    def __init__(self, crew: Crew, alertmanager_port: int) -> None:
        self.port = alertmanager_port
        self.firing_since: dict[Alert, datetime] = {}
        # A resolution is reported until Alertmanager has it. Any more would cause posts that could repair a wrong list.
        self.resolutions: dict[Alert, Event] = {}
        self.cut_off: set[Alert] = set()
        # It is held during a report too, so that an older one cannot overtake a newer one.
        self.lock = threading.Lock()
        self.is_over = threading.Event()
        reporter = threading.Thread(target=self.keep_reporting)
        reporter.start()
        crew.callback(reporter.join)
        crew.callback(self.is_over.set)

    def fire(self, *alerts: Alert) -> None:
        with self.lock:
            for alert in alerts:
                self.firing_since[alert] = datetime.now(timezone.utc)
                self.resolutions.pop(alert, None)
        self.report(alerts)

    def resolve(self, *alerts: Alert) -> None:
        with self.lock:
            for alert in alerts:
                self.resolutions[alert] = describe(alert, self.firing_since.pop(alert), datetime.now(timezone.utc))
        self.report(alerts)

    def disconnect(self, *alerts: Alert) -> None:
        """Loses the reports about these alerts, so that they expire in Alertmanager although they still fire."""
        with self.lock:
            self.cut_off.update(alerts)

    def reconnect(self) -> None:
        """Lets all reports through again. An alert that has expired returns with the same `startsAt`."""
        with self.lock:
            self.cut_off.clear()

    def keep_reporting(self) -> None:
        for name in itertools.cycle(NAMES):
            if self.is_over.wait(PAUSE_BETWEEN_RULES):
                return
            self.report(alert for alert in ALERTS if alert.alertname == name)

    def report(self, alerts: Iterable[Alert]) -> None:
        with self.lock:
            reachable = [alert for alert in alerts if alert not in self.cut_off]
            expiry = datetime.now(timezone.utc) + VALIDITY
            body = []
            for alert in reachable:
                if alert in self.firing_since:
                    body.append(describe(alert, self.firing_since[alert], expiry))
                elif alert in self.resolutions:
                    body.append(self.resolutions[alert])
            if not body:
                return
            try:
                request(self.port, "/api/v2/alerts", body)
            except (OSError, HTTPException):
                # Alertmanager is down. The next round tries again.
                return
            for alert in reachable:
                self.resolutions.pop(alert, None)


def describe(alert: Alert, start: datetime, end: datetime) -> Event:
    return {"labels": alert._asdict(), "startsAt": start.isoformat(), "endsAt": end.isoformat()}
