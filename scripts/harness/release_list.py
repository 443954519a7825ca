"""Reads the list of releases in tests/releases.txt."""

from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def commits() -> dict[str, str]:
    """Returns the commit of each version, the latest first."""
    found = {}
    for line in (ROOT / "tests/releases.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            version, commit, _level = line.split()
            found[version] = commit
    return found


def latest_commit() -> str:
    return next(iter(commits().values()))
