"""Network namespaces joined by a router in user space, since not every kernel has netem."""

import ctypes
import fcntl
import heapq
import os
import random
import select
import socket
import struct
import subprocess
import threading
import time
from contextlib import ExitStack
from dataclasses import dataclass

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
CLONE_NEWNET = 0x40000000
BUFFER_SECONDS = 0.3


@dataclass
class Host:
    """A namespace with one address. `rate` limits what it receives and `uplink` what it sends, in bits a second."""

    namespace: str
    ip: str
    device: int
    rate: float = float("inf")
    busy_until: float = 0
    uplink: float = float("inf")
    sending_until: float = 0

    def command(self, *words: str) -> list[str]:
        """Returns a command that runs on this host."""
        return ["ip", "netns", "exec", self.namespace, *words]

    def enter(self) -> None:
        """Moves the calling thread to this host."""
        with open(f"/run/netns/{self.namespace}") as namespace:
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET):
                raise OSError(ctypes.get_errno(), f"cannot enter {self.namespace}")

    def received(self) -> int:
        """Returns the bytes that have arrived from other hosts, including IP and TCP headers."""
        return int(subprocess.check_output(self.command("cat", "/sys/class/net/wan/statistics/rx_bytes")))

    def filter(self, verdict: str) -> None:
        """Applies an nftables verdict to all arriving TCP packets but resets."""
        chain = f"type filter hook input priority 0; tcp flags & rst == 0 {verdict};"
        subprocess.run(self.command("nft", f"flush ruleset; table ip own {{ chain in {{ {chain} }}; }}"), check=True)


class Network:
    """Delays each packet by `delay` seconds, and drops the share `loss` of them."""

    def __init__(self, stack: ExitStack, count: int, delay: float) -> None:
        self.delay, self.loss = delay, 0.0
        self.hosts = [add_host(stack, number) for number in range(1, count + 1)]
        self.closed = threading.Event()
        router = threading.Thread(target=self.route)
        router.start()
        stack.callback(router.join)
        stack.callback(self.closed.set)

    def route(self) -> None:
        """Carries packets until the network is closed."""
        by_address = {socket.inet_aton(host.ip): host for host in self.hosts}
        by_device = {host.device: host for host in self.hosts}
        under_way: list[tuple[float, int, bytes]] = []
        while not self.closed.is_set():
            wait = max(0, under_way[0][0] - time.monotonic()) if under_way else 0.1
            for device in select.select(by_device, [], [], wait)[0]:
                packet, now = os.read(device, 2048), time.monotonic()
                sender = by_device[device]
                if sender.sending_until >= now + BUFFER_SECONDS:
                    continue
                sender.sending_until = max(sender.sending_until, now) + len(packet) * 8 / sender.uplink
                to = by_address.get(packet[16:20])
                if to and random.random() >= self.loss and to.busy_until < now + BUFFER_SECONDS:
                    to.busy_until = max(to.busy_until, now) + len(packet) * 8 / to.rate
                    arrival = max(sender.sending_until, to.busy_until) + self.delay
                    heapq.heappush(under_way, (arrival, to.device, packet))
            while under_way and under_way[0][0] <= time.monotonic():
                os.write(*heapq.heappop(under_way)[1:])


def add_host(stack: ExitStack, number: int) -> Host:
    """Creates a namespace whose only way out is a TUN device."""
    host = Host(f"netbench-{os.getpid()}-{number}", f"10.78.0.{number}", os.open("/dev/net/tun", os.O_RDWR))
    stack.callback(os.close, host.device)
    # Until it has moved, the device needs a name that no other process uses.
    name = f"wan{os.getpid()}"
    fcntl.ioctl(host.device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
    subprocess.run(["ip", "netns", "add", host.namespace], check=True)
    stack.callback(subprocess.run, ["ip", "netns", "delete", host.namespace])
    subprocess.run(["ip", "link", "set", name, "netns", host.namespace, "name", "wan"], check=True)
    for step in (f"address add {host.ip}/24 dev wan", "link set wan up", "link set lo up"):
        subprocess.run(host.command("ip", *step.split()), check=True)
    return host
