"""Follows the guides' procedures to the next day with real processes, and checks what users own.

Each runs with somebody absent who returns, and with a step forgotten. The cell `controls` shows that the checks can
fail. Run this on Linux, with a C compiler and PYTHONPATH=scripts.
"""

import shutil
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

import alerts
import laptops
import servers
import steps
from belongings import Belongings
from controls import controls
from paging.crew import command_line, executable
from team import Team

Cell = Callable[[Team, Belongings], None]
CELLS = [controls, *servers.CELLS, *alerts.CELLS, *laptops.CELLS]


def main() -> int:
    parser = command_line(__doc__)
    parser.add_argument("--old", type=executable, required=True, help="the program of the latest release")
    parser.add_argument(
        "--only", nargs="+", default=[""], metavar="TEXT", help="parts of the names of the cells to run"
    )
    given = parser.parse_args()
    cells = [cell for cell in CELLS if any(text in cell.__name__ for text in given.only)]
    if not cells:
        parser.error("--only matches no cell")
    passed = sum(play(cell, given.program, given.old) for cell in cells)
    print(f"{passed} of {len(cells)} cells passed")
    return 0 if passed == len(cells) else 1


def play(cell: Cell, program: str, old: str) -> bool:
    """Prints the outcome of a cell, and returns true if it has passed. A failed one keeps its logs."""
    start = time.monotonic()
    with Team(program, old) as team:
        try:
            found = team.found_on_laptops if cell in laptops.CELLS else team.found_on_servers
            found(old if cell.__name__.startswith(("upgrade", "rollback")) else program)
            team.await_ready()
            # Only a group that has come from the release can go back. A new one begins at the latest level.
            if cell.__name__.startswith("rollback"):
                steps.install(program, *team.running())
            owned = Belongings(team)
            owned.work(team.machines[0], "morning")
            owned.check()
            cell(team, owned)
            if cell is not controls:
                owned.check()
                owned.work(team.running()[-1], "next-day")
                owned.check()
        except Exception:
            print(f"{traceback.format_exc()}{cell.__name__}: FAILED; see {keep_logs(team)}", flush=True)
            return False
    print(f"{cell.__name__}: passed in {time.monotonic() - start:.0f} s", flush=True)
    return True


def keep_logs(team: Team) -> Path:
    folder = Path(tempfile.mkdtemp(prefix="folkmoot-procedures-"))
    for log in team.home.glob("*.log"):
        shutil.copy(log, folder)
    for host in team.machines:
        (folder / f"{host.label}.log").write_text(host.log())
    return folder


if __name__ == "__main__":
    sys.exit(main())
