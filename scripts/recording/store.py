#!/usr/bin/env python3
"""Records a small data directory of a release, for the tests to open with every later version.

    scripts/recording/store.py PROGRAM tests/stores/VERSION

Next to the directory goes the release's own account of it: its history and its proposals. A folder whose name ends
in "-group" gets the directories of three voters that were killed together instead.

This records what releases up to 0.1.0 store. Later ones need record_features.py.
"""

import json
import signal
import sqlite3
import sys
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from harness.launcher import Member, Site, until

TEXTS = ["hello", "two\nlines\tand a tab", "Grüße, 世界, שלום 👋", "/exit", "long " * 1000]


def record(site: Site, program: str, folder: Path) -> None:
    """Runs one member twice, so that its store has been through a restart."""
    folder.mkdir(parents=True)
    command = [program, "--name", "alice", "--port", "0", "--data-dir", str(folder / "data")]
    for run in range(2):
        member = Member(site, command)
        for text in TEXTS:
            member.ask("say", text=text)
        # The reply waits for the proposal's confirmation, and so for that of every message before it.
        member.ask("propose", text=f"proposal {run}")
        expected = {
            "history": member.ask("history", last=100)["entries"],
            "proposals": member.ask("proposals")["proposals"],
        }
        member.finish()
    (folder / "expected.json").write_text(json.dumps(expected, indent=1) + "\n")


def record_group(site: Site, program: str, folder: Path) -> None:
    """Runs three voters that each send their name, one of which only 687c3bb accepts."""
    folder.mkdir(parents=True)
    members: list[Member] = []
    for name in ["alice", "bob", "/carol"]:
        command = [program, "--name", name, "--port", "0", "--data-dir", str(folder / name.strip("/"))]
        members.append(Member(site, command, *members[:1]))
        members[-1].ask("say", text=name)
    until(lambda: all(member.ask("status")["voters"] == 3 for member in members))
    for member in members:
        member.ask("propose", text="lunch")
    for member in members:
        member.child.send_signal(signal.SIGSTOP)
    for member in members:
        member.kill()
    for database in folder.glob("*/history.db"):
        with closing(sqlite3.connect(database)) as connection:
            connection.execute("PRAGMA wal_checkpoint(TRUNCATE)")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    with Site() as running:
        recorder = record_group if sys.argv[2].endswith("-group") else record
        recorder(running, str(Path(sys.argv[1]).resolve()), Path(sys.argv[2]).resolve())
