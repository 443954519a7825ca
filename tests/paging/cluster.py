"""Connects the monitoring of one cluster to the hooks that all clusters share."""

from crew import Crew
from monitoring import BY_NAME, RECEIVERS, TWO_ROUTES, Alertmanager, Receiver
from prometheus import Clock, Prometheus
from relay import Relay

# A replica of Alertmanager posts only to these, which keeps a story cheap.
REPLICATED = [BY_NAME, TWO_ROUTES]


class Cluster:
    """A pair of Prometheus replicas and their Alertmanager, which may get a replica too."""

    def __init__(self, crew: Crew, name: str, clock: Clock, relay: Relay, hooks: dict[Receiver, str]) -> None:
        self.crew = crew
        self.name = name
        self.relay = relay
        self.hooks = hooks
        self.alertmanager = self.start_alertmanager(f"alertmanager-{name}", RECEIVERS)
        self.prometheus = Prometheus(crew, clock, self.alertmanager)
        self.replica: Alertmanager | None = None

    def add_replica(self) -> Alertmanager:
        """Starts a second Alertmanager with the same external URL. Both post, as if their gossip were cut off."""
        self.replica = self.start_alertmanager(f"replica-{self.name}", REPLICATED)
        self.prometheus.feed(self.replica)
        return self.replica

    def tells_everything(self, receiver: Receiver) -> bool:
        """Returns true if a hook is sure to hear of every change, and to hear nothing outdated after that."""
        has_two_senders = self.replica is not None and receiver in REPLICATED
        return receiver.max_alerts == 0 and not self.alertmanager.was_interrupted and not has_two_senders

    def start_alertmanager(self, name: str, receivers: list[Receiver]) -> Alertmanager:
        urls = {}
        for receiver in receivers:
            urls[receiver] = [self.relay.url(name, host, self.hooks[receiver]) for host in self.crew.hosts]
        return Alertmanager(self.crew, name, self.name, urls)
