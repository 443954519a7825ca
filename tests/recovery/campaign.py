"""Plays random restores and takeovers with real processes, while old members return.

No write that the surviving history has acknowledged may be undone, no once-key may run twice in it, tokens must grow,
and the group must work at the end. A seed fixes the story, but not the timing. Run this with PYTHONPATH=scripts.
"""

import argparse
import random
import shutil
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from machines import Fleet
from story import Restore, Takeover

KINDS = {"restore": Restore, "takeover": Takeover}


def main():
    options = read_options()
    seeds = range(options.seed, options.seed + options.rounds)
    with ThreadPoolExecutor(options.parallel) as pool:
        passed = sum(pool.map(lambda seed: play(seed, options), seeds))
    print(f"{passed} of {options.rounds} rounds passed")
    return 0 if passed == options.rounds else 1


def read_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=executable)
    parser.add_argument("--old", type=executable, help="the program of the old members [default: the same]")
    parser.add_argument("--only", choices=KINDS, help="[default: even seeds restore, and odd ones take over]")
    parser.add_argument("--seed", type=int, default=random.randrange(10**9), help="that of the first round")
    parser.add_argument("--rounds", type=positive, default=50, help="[default: 50]")
    parser.add_argument("--parallel", type=positive, default=4, help="the rounds that run at once [default: 4]")
    return parser.parse_args()


def executable(text):
    path = Path(text).resolve()
    if not shutil.which(path):
        raise argparse.ArgumentTypeError(f"{text} is not a program")
    return path


def positive(text):
    if int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text} is less than 1")
    return int(text)


def play(seed, options):
    """Prints the outcome of a round, and returns true if it has passed."""
    kind = KINDS[options.only or list(KINDS)[seed % 2]]
    with Fleet() as fleet:
        story = kind(seed, fleet, options.program, options.old or options.program)
        try:
            story.play()
        except Exception as failure:
            print(f"seed {seed}, {story}: FAILED: {failure!r}; see {keep_logs(seed, fleet)}", flush=True)
            return False
    print(f"seed {seed}, {story}: passed", flush=True)
    return True


def keep_logs(seed, fleet):
    folder = Path(tempfile.mkdtemp(prefix=f"folkmoot-recovery-{seed}-"))
    for machine in fleet.machines:
        (folder / f"{machine.label}.log").write_text(machine.log())
    return folder


if __name__ == "__main__":
    sys.exit(main())
