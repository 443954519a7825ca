#!/usr/bin/env python3
"""Records a small data directory of a release, for the tests to open with every later version.

    scripts/record_store.py PROGRAM tests/stores/COMMIT

Next to the directory goes the release's own account of it: its history and its proposals.
"""

import json
import subprocess
import sys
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
    record(sys.argv[1], Path(sys.argv[2]))
