"""A member that runs apart from its clients, as under systemd."""

import asyncio
import signal
import subprocess

from test_client import free_port

import folkmoot


class Service:
    def __init__(self, home, name):
        self.control = home / f"{name}.sock"
        self.log = home / f"{name}.log"
        self.port = free_port()
        self.options = [f"--name={name}", f"--port={self.port}", f"--data-dir={home / name}"]
        self.process = None

    async def start(self, has_quorum=True):
        """Returns once the member is in its group."""
        command = [folkmoot.program(), "--headless", "--locks", f"--control={self.control}", *self.options]
        with self.log.open("a") as log:
            self.process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=log)
        while self.process.poll() is None:
            try:
                async with folkmoot.attach(self.control) as node:
                    await (node.locks() if has_quorum else node.leader())
                    return
            except folkmoot.FolkmootError:
                await asyncio.sleep(0.05)
        raise AssertionError(f"the member exited with {self.process.returncode}: {self.log.read_text()}")

    async def stop(self, ending=signal.SIGKILL):
        self.process.send_signal(ending)
        while self.process.poll() is None:
            await asyncio.sleep(0.01)

    async def restart(self, ending):
        await self.stop(ending)
        await self.start()


async def found(test, names, *options):
    """Starts a group of voters in `test.home`, which ends with the test."""
    services = [Service(test.home, name) for name in names]
    seeds = [f"--leader=127.0.0.1:{service.port}" for service in services] if len(names) > 1 else []
    for service in services:
        service.options += [f"--voters={len(names)}", *seeds, *options]
        test.addAsyncCleanup(service.stop)
    await asyncio.gather(*(service.start() for service in services))
    return services
