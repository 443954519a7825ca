"""Lets other processes use the client in this checkout, with the program that MESH_PROGRAM names."""

import os
from pathlib import Path

HERE = Path(__file__).resolve().parent


def environment(home, **variables):
    """Returns the variables for a process that keeps its files in `home`."""
    (home / "folkmoot").symlink_to(Path(os.environ["MESH_PROGRAM"]).resolve(strict=True))
    return {
        "PATH": f"{home}:{os.environ['PATH']}",
        "PYTHONPATH": f"{HERE}:{HERE.parent}:{HERE.parents[1] / 'src'}",
        "PYTHONDONTWRITEBYTECODE": "1",
        "HOME": str(home),
        "TMPDIR": str(home),
        **variables,
    }
