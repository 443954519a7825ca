"""What a benchmark is given: its command line, the programs under test, and other tools."""

import argparse
import os
import shutil
import sys
from collections.abc import Collection
from pathlib import Path

# `scripts/bench` sets this to its own build, unless the caller has set it.
PROGRAMS = Path(os.environ["BENCH_PROGRAMS"]).resolve()
NODE = str(PROGRAMS / "node")
OURS = "Folkmoot"


def parse(usage: str | None, parts: Collection[str] = (), **defaults: float | str) -> argparse.Namespace:
    """Returns the chosen `parts`, by default all of them, and the value of an option for each keyword."""
    parser = argparse.ArgumentParser("scripts/bench", usage)
    parser.add_argument("parts", nargs="*", default=list(parts), help=argparse.SUPPRESS)
    for name, default in defaults.items():
        parser.add_argument(f"--{name}", type=type(default), default=default, help=argparse.SUPPRESS)
    given = parser.parse_intermixed_args()
    if unknown := set(given.parts) - set(parts):
        parser.error(f"there is no part named {min(unknown)}")
    if "build" in defaults and given.build and not os.path.isdir(given.build):
        program = Path(given.build)
        if program.name != "node" or not program.is_file():
            parser.error(f"--build takes a folder of programs or its `node`, not {given.build}")
        given.build = str(program.parent)
    stop_if_checking()
    return given


def builds(given: argparse.Namespace) -> dict[str, str]:
    """Returns the `node` of this build and that of any --build, by the headings of their columns."""
    return {OURS: NODE} | ({"other build": str(Path(given.build, "node").resolve())} if given.build else {})


def message_count(usage: str | None, default: int) -> int:
    """Parses a command line that has at most a number of messages."""
    parser = argparse.ArgumentParser("scripts/bench", usage)
    parser.add_argument("messages", nargs="?", type=int, default=default, help=argparse.SUPPRESS)
    messages: int = parser.parse_args().messages
    stop_if_checking()
    return messages


def stop_if_checking() -> None:
    """Exits if `scripts/bench` only wants to know, before it builds, whether the command line is valid."""
    if os.environ.get("BENCH_CHECK_ONLY"):
        sys.exit(0)


def require(*programs: str) -> None:
    """Exits unless all these programs exist."""
    if missing := [program for program in programs if not shutil.which(program)]:
        sys.exit(f"cannot find {', '.join(missing)}: add --help to see what this benchmark needs")
