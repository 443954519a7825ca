"""Containers of the image under Podman, with a store and a network that last for one test."""

import itertools
import json
import os
import sys

from asking import Member
from dist import PackagesCase, attempt, packaged, run
from hosts import eventually

IMAGE = "localhost/folkmoot:latest"
# Podman's own limits can exceed what this machine lets it set. crun refuses machines with both versions of cgroups.
SETTINGS = """
[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "none"
# By default, each `compose exec` leaves a process behind for five minutes.
exit_command_delay = 5
[network]
network_backend = "netavark"
"""


class Container(Member):
    def __init__(self, name, podman):
        super().__init__(name, *podman, "exec", name, "folkmoot")
        self.podman = podman

    def inspect(self):
        return json.loads(run(*self.podman, "container", "inspect", self.name))[0]

    def execute(self, *command):
        return attempt(*self.podman, "exec", self.name, *command)

    def is_healthy(self):
        """Runs the image's own health check."""
        outcome = attempt(*self.podman, "healthcheck", "run", self.name)
        if outcome.returncode not in (0, 1):
            raise AssertionError(outcome.stderr)
        return outcome.returncode == 0

    def kill(self):
        run(*self.podman, "kill", self.name)

    def stop(self):
        """Returns the exit code, which is 137 if SIGTERM was not enough."""
        run(*self.podman, "stop", self.name)
        return self.inspect()["State"]["ExitCode"]


class PodmanCase(PackagesCase):
    """Loads the image. As in Docker's networks, a name resolves only while its container exists."""

    def setUp(self):
        super().setUp()
        (self.work / "containers.conf").write_text(SETTINGS)
        self.switch, self.addresses, self.numbers = self.namespace(), {}, itertools.count(1)
        # Podman's bridges and firewall rules stay out of the machine's own network.
        self.podman = ["nsenter", f"--net=/run/netns/{self.switch}"]
        self.podman += ["env", f"CONTAINERS_CONF={self.work}/containers.conf"]
        # The tests run health checks themselves, rather than leave that to the machine's systemd.
        self.podman += ["DISABLE_HC_SYSTEMD=true", "podman"]
        folders = ("root", "runroot", "tmpdir", "network-config-dir")
        self.podman += [f"--{folder}={self.work}/{folder}" for folder in folders]
        run("ip", "-n", self.switch, "link", "add", "switch", "up", "type", "bridge")
        self.publish_names()
        self.addCleanup(self.remove_containers)
        run(*self.podman, "load", "--input", packaged("*-x86_64-image.tar"))

    def launch(self, name, *options, command=()):
        """Starts a container, at an address that none has had before."""
        number, namespace = next(self.numbers), self.namespace()
        port = f"port{number}"
        run("ip", "-n", self.switch, "link", "add", port, "type", "veth", "peer", "eth0", "netns", namespace)
        run("ip", "-n", self.switch, "link", "set", port, "master", "switch", "up")
        run("ip", "-n", namespace, "address", "add", f"10.46.0.{number}/24", "dev", "eth0")
        run("ip", "-n", namespace, "link", "set", "eth0", "up")
        self.addresses[name] = f"10.46.0.{number}"
        self.publish_names()
        network = [f"--network=ns:/run/netns/{namespace}", "--dns=none", f"--volume={self.work}/hosts:/etc/hosts:ro"]
        options = ("--detach", "--pull=never", f"--name={name}", *network, *options)
        run(*self.podman, "run", *options, IMAGE, *command)
        return Container(name, self.podman)

    def remove(self, container):
        run(*self.podman, "rm", container.name)
        del self.addresses[container.name]
        self.publish_names()

    def publish_names(self):
        lines = [f"{address} {name}\n" for name, address in {"localhost": "127.0.0.1", **self.addresses}.items()]
        (self.work / "hosts").write_text("".join(lines))
        os.chmod(self.work / "hosts", 0o644)

    def remove_containers(self):
        for name in run(*self.podman, "ps", "--all", "--format={{.Names}}").split():
            self.logs[name] = attempt(*self.podman, "logs", "--tail=20", name).stderr
        run(*self.podman, "rm", "--all", "--force", "--time=0")
        # Podman cleans up after each container in the background, which can mount the store again.
        eventually("Podman has finished", lambda: attempt("pgrep", "--full", f"{self.work}/root").returncode == 1)
        # Podman leaves its store mounted on itself.
        attempt("umount", self.work / "root/overlay")

    def run(self, result):
        """Prints the containers' logs if the test fails."""
        self.logs, before = {}, len(result.failures) + len(result.errors)
        super().run(result)
        if len(result.failures) + len(result.errors) > before:
            for name, log in self.logs.items():
                print(f"\n--- the log of {name} in {self.id()}\n{log}", file=sys.stderr)
        return result
