"""scripts/bench --instructions [message] [key] [idle] [--release COMMIT | --build PROGRAM]

Counts the instructions that five simulated members spend together on a lone message of 64 bytes, on a write of a key
and on an idle second. Fails if a count exceeds that of a release by 2 percent or more. Needs valgrind.

The counts cover the state machines, without sockets, encryption or SQLite: see member/examples/instructions.

  --release COMMIT  the release to compare with (the latest), which is built and kept below the target folder
  --build PROGRAM   instead compares with another build of that example
"""

import argparse
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from harness import release_list

from . import releases
from .options import PROGRAMS, require, stop_if_checking

EXAMPLE = "instructions"
FAILING_RISE_PERCENT = 2


class Workload(NamedTuple):
    """A row, and the lengths of its two runs. Their difference leaves out the start and the warming up."""

    title: str
    short: int
    long: int


WORKLOADS = {
    "message": Workload("a message", 100, 1100),
    "key": Workload("a key write", 100, 1100),
    "idle": Workload("an idle second", 10, 130),
}


def parse() -> argparse.Namespace:
    """Parses the command line. Unless there is a `build`, `release` becomes the full hash of its commit."""
    parser = argparse.ArgumentParser("scripts/bench", __doc__)
    parser.add_argument("parts", nargs="*", default=list(WORKLOADS), help=argparse.SUPPRESS)
    other = parser.add_mutually_exclusive_group()
    other.add_argument("--release", default=release_list.latest_commit(), help=argparse.SUPPRESS)
    other.add_argument("--build", type=Path, help=argparse.SUPPRESS)
    given = parser.parse_intermixed_args()
    if unknown := set(given.parts) - set(WORKLOADS):
        parser.error(f"there is no part named {min(unknown)}")
    if given.build:
        if not (given.build.is_file() and os.access(given.build, os.X_OK)):
            parser.error(f"--build takes the file of a program, not {given.build}")
    elif commit := releases.find(given.release):
        given.release = commit
    else:
        parser.error(f"this repository has no commit {given.release}: fetch it, or use --build")
    return given


def count(program: Path, part: str, length: int) -> int:
    """Returns the instructions of one whole run."""
    with tempfile.TemporaryDirectory() as folder:
        profile = Path(folder, "callgrind.out")
        callgrind = ["valgrind", "--quiet", "--tool=callgrind", f"--callgrind-out-file={profile}"]
        if subprocess.run([*callgrind, str(program), part, str(length)]).returncode:
            sys.exit(f"`{program} {part} {length}` has failed under valgrind")
        summary = re.search(rb"^summary: (\d+)", profile.read_bytes(), re.MULTILINE)
    if not summary:
        sys.exit(f"callgrind has counted nothing for {program}")
    return int(summary[1])


def cost(program: Path, part: str) -> int:
    """Returns the instructions for one message, write or second."""
    workload = WORKLOADS[part]
    difference = count(program, part, workload.long) - count(program, part, workload.short)
    each = round(difference / (workload.long - workload.short))
    if each <= 0:
        sys.exit(f"{program} spends nothing on {workload.title}: it is not a build of member/examples/{EXAMPLE}")
    return each


def main() -> None:
    """Prints a row for each chosen workload."""
    given = parse()
    require("valgrind")
    stop_if_checking()
    other = given.build.resolve() if given.build else releases.build_example(given.release, "member", EXAMPLE)
    name = "other build" if given.build else given.release[:8]
    print(f"{'instructions for':<16} {'this build':>12} {name:>12} {'ratio':>7}", flush=True)
    risen = []
    for part in given.parts:
        title = WORKLOADS[part].title
        ours = cost(PROGRAMS / EXAMPLE, part)
        theirs = cost(other, part)
        print(f"{title:<16} {ours:>12,} {theirs:>12,} {ours / theirs:>7.3f}", flush=True)
        if 100 * (ours - theirs) >= FAILING_RISE_PERCENT * theirs:
            risen.append(title)
    if risen:
        sys.exit(f"the count has risen by {FAILING_RISE_PERCENT} % or more for {', '.join(risen)}")


if __name__ == "__main__":
    main()
