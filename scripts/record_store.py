#!/usr/bin/env python3
"""Records a small data directory of a release, for the tests to open with every later version.

    scripts/record_store.py PROGRAM tests/stores/COMMIT

Next to the directory goes the release's own account of it: its history and its proposals. A folder whose name ends
in "-group" gets the directories of three voters that were killed together instead.

This records what releases up to 0.1.0 store. Later ones need record_features.py.
"""

import json
import signal
import sqlite3
import subprocess
import sys
import time
from contextlib import closing
from pathlib import Path
from typing import Any

TEXTS = ["hello", "two\nlines\tand a tab", "Grüße, 世界, שלום 👋", "/exit", "long " * 1000]


def record(program: str, folder: Path) -> None:
    """Runs one member twice, so that its store has been through a restart."""
    folder.mkdir(parents=True)
    command = [program, "--json", "--name", "alice", "--port", "0", "--data-dir", str(folder / "data")]
    for run in range(2):
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8") as member:
            for text in TEXTS:
                ask(member, do="say", text=text)
            # The reply waits for the proposal's confirmation, and so for that of every message before it.
            ask(member, do="propose", text=f"proposal {run}")
            expected = {
                "history": ask(member, do="history", last=100)["entries"],
                "proposals": ask(member, do="proposals")["proposals"],
            }
            member.communicate()
    (folder / "expected.json").write_text(json.dumps(expected, indent=1) + "\n")


def record_group(program: str, folder: Path) -> None:
    """Runs three voters that each send their name, one of which only 687c3bb accepts."""
    folder.mkdir(parents=True)
    members: list[subprocess.Popen[str]] = []
    for name in ["alice", "bob", "/carol"]:
        command = [program, "--json", "--name", name, "--port", "0", "--data-dir", str(folder / name.strip("/"))]
        command += [f"--leader={ask(first, do='members')['members'][0]['address']}" for first in members[:1]]
        members.append(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8"))
        ask(members[-1], do="say", text=name)
    while any(ask(member, do="status")["voters"] < 3 for member in members):
        time.sleep(0.1)
    for member in members:
        ask(member, do="propose", text="lunch")
    for member in members:
        member.send_signal(signal.SIGSTOP)
    for member in members:
        member.kill()
        member.wait()
    for database in folder.glob("*/history.db"):
        with closing(sqlite3.connect(database)) as connection:
            connection.execute("PRAGMA wal_checkpoint(TRUNCATE)")


def ask(member: subprocess.Popen[str], **command: object) -> dict[str, Any]:
    """Sends a command and returns its reply."""
    print(json.dumps(command), file=member.stdin, flush=True)
    for line in member.stdout or ():
        event: dict[str, Any] = json.loads(line)
        if event["event"] == "reply":
            return event
        if event["event"] == "error":
            sys.exit(event["message"])
    sys.exit("the member ended early")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    (record_group if sys.argv[2].endswith("-group") else record)(sys.argv[1], Path(sys.argv[2]))
