"""scripts/bench --chat [fetch]

Measures a file's transfer beside plain TLS.

fetch  sends a file of 100 MiB among three members, and has a latecomer fetch it. It needs openssl.
"""

import filecmp
import os
import socket
import ssl
import subprocess
import sys
import time
from collections.abc import Callable
from functools import partial
from multiprocessing import Process
from pathlib import Path
from statistics import median

from harness.launcher import Site, until

from .chatter import Chatter
from .options import parse, require

MIB = 1 << 20
RUNS = 5


def timed(work: Callable[[], object]) -> float:
    """Returns the seconds that something takes."""
    began = time.monotonic()
    work()
    return time.monotonic() - began


def serve(listener: socket.socket, folder: Path) -> None:
    """Sends the file over TLS to everybody who connects."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "cert", folder / "key")
    while True:
        with context.wrap_socket(listener.accept()[0], server_side=True) as link, open(folder / "file", "rb") as file:
            while chunk := file.read(MIB):
                link.sendall(chunk)


def receive(address: tuple[str, int], folder: Path, *, syncs: bool) -> None:
    """Saves the file from `serve`. If it `syncs`, the copy is as durable as a fetched one."""
    context = ssl.create_default_context(cafile=folder / "cert")
    link = context.wrap_socket(socket.create_connection(address), server_hostname="localhost")
    with link, link.makefile("rb", MIB) as source, open(folder / "copy", "wb") as file:
        while chunk := source.read(MIB):
            file.write(chunk)
        if syncs:
            file.flush()
            os.fsync(file.fileno())


def while_chatting(members: list[Chatter], command: list[str]) -> None:
    """Runs a command while every member sends a hundred messages a second."""
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
        while process.poll() is None:
            for member in members:
                member.say(f"live {time.monotonic()}")
            time.sleep(0.01)
    if process.returncode:
        sys.exit(f"{command} failed")


def transfer(site: Site) -> None:
    """Sends a file among three members, kills its sender, and has a latecomer fetch it."""
    folder = site.home
    (folder / "file").write_bytes(os.urandom(100 * MIB))
    certify = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=localhost -keyout key -out cert"
    subprocess.run(certify.split(), cwd=folder, check=True, capture_output=True)
    listener = site.enter_context(socket.create_server(("127.0.0.1", 0)))
    server = Process(target=serve, args=(listener, folder), daemon=True)
    server.start()
    site.callback(server.kill)

    sender = Chatter(site, "alice")
    members = [Chatter(site, name, sender) for name in ("bob", "carol")]
    until(lambda: sender.shell("status")["voters"] == 3)
    before = {member: member.peak_mib() for member in [sender, *members]}
    sent = timed(partial(while_chatting, [sender, *members], [*sender.program, "send", "--json", str(folder / "file")]))
    grown = [sender.peak_mib() - before[sender]]
    file = next(entry["file"]["id"] for entry in sender.shell("history", "1000")["entries"] if "file" in entry)
    delay = max(member.delay for member in [sender, *members])
    sender.kill()
    members.append(Chatter(site, "dave", *members))
    until(lambda: members[-1].shell("status")["voters"] == 3)
    before[members[-1]] = members[-1].peak_mib()
    for member in members:
        member.delay = 0
    fetch = [*members[-1].program, "fetch", "--json", file, "--output", str(folder / "copy")]
    works: list[Callable[[], object]] = [
        partial(receive, listener.getsockname(), folder, syncs=False),
        partial(receive, listener.getsockname(), folder, syncs=True),
        partial(subprocess.check_output, fetch),
        partial(while_chatting, members, fetch),
    ]
    times: list[list[float]] = [[] for _ in works]
    for _ in range(RUNS):
        for work, seconds in zip(works, times, strict=True):
            seconds.append(timed(work))
            if not filecmp.cmp(folder / "file", folder / "copy", shallow=False):
                sys.exit("the copy differs")
            (folder / "copy").unlink()
    plain, synced, ours, _ = map(median, times)
    grown += [member.peak_mib() - before[member] for member in members]
    print(f"stored at three members after {sent:.2f} s; the slowest message meanwhile took {1000 * delay:.0f} ms")
    print(f"fetched at {100 / ours:.0f} MiB/s, plain TLS {100 / plain:.0f} MiB/s: {plain / ours:.2f} of its speed")
    print(f"plain TLS with a final sync {100 / synced:.0f} MiB/s: {synced / ours:.2f} of its speed")
    print(f"peak memory grew by at most {max(grown)} MiB")
    print(f"the slowest message during a fetch took {1000 * max(member.delay for member in members):.0f} ms")


if __name__ == "__main__":
    parse(__doc__, ["fetch"])
    require("openssl")
    with Site() as running:
        transfer(running)
