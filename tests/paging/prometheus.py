"""Imitates the pair of Prometheus replicas that feeds a cluster's Alertmanagers.

Each replica notices an outage by itself, so the two report it with different starts. Alertmanager merges the reports.
"""

import itertools
import threading
from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta, timezone
from http.client import HTTPException

from crew import Crew, request
from monitoring import ALERTS, NAMES, Alert, Alertmanager

from harness.launcher import Event

REPLICAS = (0, 1)
# In seconds. Prometheus reports each rule at its own moment, so a restarted Alertmanager learns of a group in parts.
PAUSE_BETWEEN_RULES = 0.3
# An alert expires unless it is reported again in this time. As in Prometheus, that is about four rounds of reports.
VALIDITY = timedelta(seconds=4)


class Clock:
    """Dates the outages. At a speed of 60, those that begin a second apart seem to begin a minute apart.

    A fast clock starts in the past, because Alertmanager would wait for an end that lies in the future. Set the speed
    before the first alert fires.
    """

    def __init__(self) -> None:
        self.speed = 1
        self.catches_up_at = datetime.now(timezone.utc) + timedelta(hours=1)

    def now(self) -> datetime:
        return self.catches_up_at - self.speed * (self.catches_up_at - datetime.now(timezone.utc))


class Prometheus:
    """Keeps reporting all that fires, from each replica in turn. Alertmanager posts only the changes."""

    def __init__(self, crew: Crew, clock: Clock, alertmanager: Alertmanager) -> None:
        self.clock = clock
        self.firing_since: dict[int, dict[Alert, datetime]] = {replica: {} for replica in REPLICAS}
        # The resolutions that each replica owes to each Alertmanager. One is reported until Alertmanager has it. Any
        # more would cause posts that could repair a wrong list.
        self.resolutions: dict[Alertmanager, dict[int, dict[Alert, Event]]] = {}
        self.cut_off: set[Alert] = set()
        # It is held during a report too, so that an older one cannot overtake a newer one.
        self.lock = threading.Lock()
        self.feed(alertmanager)
        self.is_over = threading.Event()
        reporter = threading.Thread(target=self.keep_reporting)
        reporter.start()
        crew.callback(reporter.join)
        crew.callback(self.is_over.set)

    def feed(self, alertmanager: Alertmanager) -> None:
        with self.lock:
            self.resolutions[alertmanager] = {replica: {} for replica in REPLICAS}

    def forget(self, alertmanager: Alertmanager) -> None:
        with self.lock:
            del self.resolutions[alertmanager]

    def firing(self) -> set[Alert]:
        """Returns the alerts that fire at any replica."""
        return {alert for alerts in self.firing_since.values() for alert in alerts}

    def fire(self, *alerts: Alert, replicas: Sequence[int] = REPLICAS) -> None:
        for replica in replicas:
            with self.lock:
                for alert in alerts:
                    self.firing_since[replica][alert] = self.clock.now()
                    for owed in self.resolutions.values():
                        owed[replica].pop(alert, None)
            self.report(replica, alerts)

    def resolve(self, *alerts: Alert, replicas: Sequence[int] = REPLICAS) -> None:
        for replica in replicas:
            with self.lock:
                for alert in alerts:
                    resolution = describe(alert, self.firing_since[replica].pop(alert), self.clock.now())
                    for owed in self.resolutions.values():
                        owed[replica][alert] = resolution
            self.report(replica, alerts)

    def restart(self, replica: int) -> None:
        """Makes a replica forget when its alerts began, so that it reports them as if they began now."""
        self.fire(*self.firing_since[replica], replicas=[replica])

    def disconnect(self, *alerts: Alert) -> None:
        """Loses the reports about these alerts, so that they expire in Alertmanager although they still fire."""
        with self.lock:
            self.cut_off.update(alerts)

    def reconnect(self) -> None:
        """Lets all reports through again. An alert that has expired returns with the same `startsAt`."""
        with self.lock:
            self.cut_off.clear()

    def keep_reporting(self) -> None:
        for replica, name in itertools.cycle(itertools.product(REPLICAS, NAMES)):
            if self.is_over.wait(PAUSE_BETWEEN_RULES):
                return
            self.report(replica, (alert for alert in ALERTS if alert.alertname == name))

    def report(self, replica: int, alerts: Iterable[Alert]) -> None:
        with self.lock:
            reachable = [alert for alert in alerts if alert not in self.cut_off]
            for alertmanager in self.resolutions:
                self.report_to(alertmanager, replica, reachable)

    def report_to(self, alertmanager: Alertmanager, replica: int, alerts: list[Alert]) -> None:
        firing_since = self.firing_since[replica]
        resolutions = self.resolutions[alertmanager][replica]
        expiry = datetime.now(timezone.utc) + VALIDITY
        body = []
        for alert in alerts:
            if alert in firing_since:
                body.append(describe(alert, firing_since[alert], expiry))
            elif alert in resolutions:
                body.append(resolutions[alert])
        if not body:
            return
        try:
            request(alertmanager.port, "/api/v2/alerts", body)
        except (OSError, HTTPException):
            # Alertmanager is down. The next round tries again.
            return
        for alert in alerts:
            resolutions.pop(alert, None)


def describe(alert: Alert, start: datetime, end: datetime) -> Event:
    return {"labels": alert._asdict(), "startsAt": start.isoformat(), "endsAt": end.isoformat()}
