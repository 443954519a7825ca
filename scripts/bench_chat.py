#!/usr/bin/env python3
"""Measures a file's transfer beside plain TLS, and reading a long history.

    scripts/bench_chat.py PROGRAM [MESSAGES]

The file has 100 MiB, and the history has MESSAGES (1,000,000) of 100 bytes. It needs openssl. Linux only.
"""

import filecmp
import os
import socket
import ssl
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from multiprocessing import Process
from pathlib import Path
from statistics import median

from bench_merge import Member, is_settled, until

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


def receive(address: tuple[str, int], folder: Path) -> None:
    """Saves the file from `serve`."""
    context = ssl.create_default_context(cafile=folder / "cert")
    link = context.wrap_socket(socket.create_connection(address), server_hostname="localhost")
    with link, link.makefile("rb", MIB) as source, open(folder / "copy", "wb") as file:
        while chunk := source.read(MIB):
            file.write(chunk)


def while_chatting(members: list[Member], command: list[str]) -> None:
    """Runs a command while every member sends a hundred messages a second."""
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
        while process.poll() is None:
            for member in members:
                member.say(f"live {time.monotonic()}")
            time.sleep(0.01)
    if process.returncode:
        sys.exit(f"{command} failed")


def transfer(stack: ExitStack) -> None:
    """Sends a file among three members, kills its sender, and has a latecomer fetch it."""
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    (folder / "file").write_bytes(os.urandom(100 * MIB))
    certify = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=localhost -keyout key -out cert"
    subprocess.run(certify.split(), cwd=folder, check=True, capture_output=True)
    listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
    server = Process(target=serve, args=(listener, folder), daemon=True)
    server.start()
    stack.callback(server.kill)

    sender = Member(stack, "alice")
    members = [Member(stack, name, sender) for name in ("bob", "carol")]
    until(lambda: sender.ask("status")["voters"] == 3)
    before = {member: member.peak_mib() for member in [sender, *members]}
    sent = timed(partial(while_chatting, [sender, *members], [*sender.program, "send", str(folder / "file")]))
    grown = [sender.peak_mib() - before[sender]]
    file = next(entry["file"]["id"] for entry in sender.ask("history", "1000")["entries"] if "file" in entry)
    delay = max(member.delay for member in [sender, *members])
    sender.process.kill()
    members.append(Member(stack, "dave", *members))
    until(lambda: members[-1].ask("status")["voters"] == 3)
    before[members[-1]] = members[-1].peak_mib()
    for member in members:
        member.delay = 0
    fetch = [*members[-1].program, "fetch", file, "--output", str(folder / "copy")]
    works: list[Callable[[], object]] = [
        partial(receive, listener.getsockname(), folder),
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
    plain, ours, _ = map(median, times)
    grown += [member.peak_mib() - before[member] for member in members]
    print(f"stored at three members after {sent:.2f} s; the slowest message meanwhile took {1000 * delay:.0f} ms")
    print(f"fetched at {100 / ours:.0f} MiB/s, plain TLS {100 / plain:.0f} MiB/s: {plain / ours:.2f} of its speed")
    print(f"peak memory grew by at most {max(grown)} MiB")
    print(f"the slowest message during a fetch took {1000 * max(member.delay for member in members):.0f} ms")


def record(stack: ExitStack, count: int) -> None:
    """Fills a lone member, then searches and exports its history."""
    member = Member(stack, "alice")
    for number in range(count):
        member.say(f"line {number} ".ljust(100, "x"))
    until(lambda: is_settled([member], count))
    for word in ["line", "line 17 x", "nowhere"]:
        print(f"search for {word!r}: {1000 * timed(partial(member.ask, 'search', word)):.0f} ms")
    began, before = time.monotonic(), member.peak_mib()
    export = [word for word in member.program if word != "--json"] + ["export", "--format", "jsonl"]
    with subprocess.Popen(export, stdout=subprocess.PIPE) as process:
        lines = sum(1 for _ in process.stdout or ())
    print(f"exported {lines} lines in {time.monotonic() - began:.1f} s, {member.peak_mib() - before} MiB more memory")
    if lines != count:
        sys.exit(f"there should be {count}")


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    with ExitStack() as running:
        transfer(running)
    with ExitStack() as running:
        record(running, int(sys.argv[2]) if len(sys.argv) == 3 else 1_000_000)
