"""Reads tests/breaks.txt, the list of what the working tree breaks on purpose."""

from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def parse(listing: str, changelog: str) -> set[str]:
    """Returns the facts that may be broken. Raises ValueError for one that the changelog does not announce."""
    # Only the section of the next version counts, however its lines are wrapped.
    announced = " ".join(changelog.split("\n## ")[1].split())
    facts = set()
    words = None
    for line in listing.splitlines():
        if not line.strip() or line.startswith("#"):
            continue
        if not line.startswith(" "):
            words = line
        elif words is not None and words in announced:
            facts.add(line.strip())
        else:
            raise ValueError(f"the changelog does not announce the break of `{line.strip()}` with the words {words!r}")
    return facts


def report(facts: set[str], broken: set[str]) -> int:
    """Prints the broken facts that are not listed, and returns the exit code."""
    accepted = parse((ROOT / "tests/breaks.txt").read_text(), (ROOT / "CHANGELOG.md").read_text())
    print(f"{len(broken)} of {len(facts)} facts are broken, {len(broken & accepted)} of them on purpose")
    for fact in sorted(broken - accepted):
        print(f"no longer true: {fact}")
    return 1 if broken - accepted else 0
