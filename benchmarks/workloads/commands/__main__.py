"""scripts/bench --commands [COMMAND]... [--messages N] [--rounds N]

Times each command through the shell, JSON, HTTP and Python, at a member with N (20,000) messages and at one with ten
times as many. Keys, rooms, files and accounts grow alike. It prints the table of docs/internals/performance.md.

A COMMAND, such as `history` or `consul`, selects the rows that begin with that word. Each figure is the median of
up to --rounds (7). The benchmark needs Python 3.11.

It fails if an answer is wrong, if the program has a command that is neither timed nor listed with a reason, or if a
small answer costs more than 1.5 times the CPU time at the larger member.
"""

import sys

from harness.launcher import Site

from ..options import parse
from . import table
from .coverage import check_coverage
from .rows import ROWS
from .subject import LEAST_MESSAGES, MOST_MESSAGES, Subject
from .timing import measure

GROWTH = 10
# Each round leaves private messages waiting, and only 100 can wait for one recipient.
MOST_ROUNDS = 21


def run(site: Site, commands: list[str], messages: int, rounds: int) -> list[str]:
    """Prints the table, and returns the names of the rows that miss the goal."""
    small = Subject(site, messages)
    check_coverage(small, ROWS)
    large = Subject(site, GROWTH * messages)
    print(table.HEADING)
    missed = []
    for row in ROWS:
        if row.command in commands:
            costs = {interface: measure(row, interface, small, large, rounds) for interface in row.ways}
            print(table.line(row, costs), flush=True)
            if any(table.misses_goal(row, cost) for cost in costs.values()):
                missed.append(row.name)
    return missed


if __name__ == "__main__":
    given = parse(__doc__, {row.command for row in ROWS}, messages=20_000, rounds=7)
    if not LEAST_MESSAGES <= given.messages <= MOST_MESSAGES // GROWTH:
        sys.exit(f"--messages goes from {LEAST_MESSAGES} to {MOST_MESSAGES // GROWTH}")
    if not 1 <= given.rounds <= MOST_ROUNDS:
        sys.exit(f"--rounds goes from 1 to {MOST_ROUNDS}")
    with Site() as running:
        missed = run(running, given.parts, given.messages, given.rounds)
    sys.exit(f"the goal is missed: {'; '.join(missed)}" if missed else 0)
