"""The alerts of the stories, their routes, and the real Alertmanager that posts them."""

import itertools
import json
from typing import NamedTuple

from crew import Crew, eventually, listens, request

from harness.launcher import Event, Process, free_port

NAMES = ["Disk", "DiskFull", "Down"]
INSTANCES = ["db1", "db10"]
NAMESPACES = ["a", "b", "c"]
CLUSTERS = ["eu", "us"]
# What a route can group by. Each gives other group keys, and only the last gives each cluster its own.
GROUPINGS = ["alertname", "instance", "namespace", "..."]


class Alert(NamedTuple):
    alertname: str
    instance: str
    namespace: str
    cluster: str

    def headline(self) -> str:
        return f"{self.alertname} (cluster={self.cluster}, instance={self.instance}, namespace={self.namespace})"


class Receiver(NamedTuple):
    """A receiver in Alertmanager, and the hook of the same name."""

    name: str
    # What each of its routes groups by, until somebody edits them.
    groupings: tuple[str, ...]
    # Alertmanager cuts a post off after this many alerts. Zero means that it never does.
    max_alerts: int = 0


ALERTS = [Alert(*labels) for labels in itertools.product(NAMES, INSTANCES, NAMESPACES, CLUSTERS)]
BY_NAME = Receiver("by-name", ("alertname",))
TWO_BY_NAME = Receiver("two-by-name", ("alertname",), max_alerts=2)
TWO_ROUTES = Receiver("two-routes", ("alertname", "instance"))
RECEIVERS = [
    BY_NAME,
    Receiver("by-namespace", ("namespace",)),
    Receiver("ungrouped", ("...",)),
    TWO_BY_NAME,
    Receiver("one-by-namespace", ("namespace",), max_alerts=1),
    TWO_ROUTES,
]


class Alertmanager:
    """An Alertmanager without peers that posts every alert to all URLs of the given receivers."""

    def __init__(self, crew: Crew, name: str, cluster: str, urls: dict[Receiver, list[str]]) -> None:
        self.crew = crew
        self.name = name
        # This only appears in the posts. Nothing connects to it.
        self.external_url = f"http://{cluster}.invalid"
        self.urls = urls
        self.groupings = {receiver: receiver.groupings for receiver in urls}
        self.port = free_port()
        # A stop or a reload cancels the posts that are under way, and a change may then never be posted.
        self.was_interrupted = False
        self.write_configuration()
        self.start()

    def start(self) -> None:
        options = [f"--config.file={self.name}.yml", f"--storage.path={self.name}", "--cluster.listen-address="]
        options += [f"--web.listen-address=127.0.0.1:{self.port}", f"--web.external-url={self.external_url}"]
        options += ["--log.level=debug"]
        with open(self.crew.home / f"{self.name}.log", "a") as log:
            self.run = Process(self.crew, ["prometheus-alertmanager", *options], log.fileno())
        eventually("Alertmanager listens", lambda: listens(self.port))

    def stop(self) -> None:
        """Lets it forget its alerts, but save what it has posted, so that it does not post the same again."""
        self.was_interrupted = True
        self.run.child.terminate()
        self.run.finish()

    def kill(self) -> None:
        """Makes it forget its alerts, and also what it has posted since it last started."""
        self.was_interrupted = True
        self.run.kill()

    def edit_routes(self, groupings: dict[Receiver, tuple[str, ...]]) -> None:
        """Regroups the alerts of some receivers while it runs. It posts nothing more under the old group keys."""
        self.was_interrupted = True
        self.groupings.update(groupings)
        self.write_configuration()
        request(self.port, "/-/reload", {})

    def active(self) -> set[Alert]:
        return {Alert(**alert["labels"]) for alert in json.loads(request(self.port, "/api/v2/alerts"))}

    def write_configuration(self) -> None:
        routes: list[Event] = []
        receivers = []
        for receiver, urls in self.urls.items():
            webhooks = [{"url": url, "max_alerts": receiver.max_alerts} for url in urls]
            receivers.append({"name": receiver.name, "webhook_configs": webhooks})
            for grouping in self.groupings[receiver]:
                routes.append({"receiver": receiver.name, "group_by": [grouping], "continue": True})
        # No repeat comes in time to repair a wrong list.
        timing = {"group_wait": "0s", "group_interval": "1s", "repeat_interval": "4h"}
        configuration = {"route": {"receiver": BY_NAME.name, "routes": routes, **timing}, "receivers": receivers}
        (self.crew.home / f"{self.name}.yml").write_text(json.dumps(configuration))
