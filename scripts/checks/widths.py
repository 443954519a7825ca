#!/usr/bin/env python3
"""Checks that no line of a Markdown file is longer than 100 columns. Only the rows of tables may be longer."""

import argparse
import os
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
MAX_COLUMNS = 100


def documents(root: Path) -> list[Path]:
    """Returns the Markdown files below a folder, except hidden ones and those in cargo's folder."""
    found = []
    for folder, subfolders, files in os.walk(root):
        subfolders[:] = [name for name in subfolders if name != "target" and not name.startswith(".")]
        found += [Path(folder, name) for name in files if name.endswith(".md") and not name.startswith(".")]
    return sorted(found)


def long_lines(text: str) -> list[tuple[int, int]]:
    """Returns the number and the width of each line that is too long."""
    found = []
    is_code = False
    for number, line in enumerate(text.split("\n"), start=1):
        if line.lstrip().startswith("```"):
            is_code = not is_code
        is_table_row = line.startswith("|") and not is_code
        if len(line) > MAX_COLUMNS and not is_table_row:
            found.append((number, len(line)))
    return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", nargs="?", type=Path, default=ROOT, help="where to look (by default, everywhere)")
    root: Path = parser.parse_args().folder
    paths = documents(root)
    if not paths:
        print(f"{root} is not a folder with Markdown files")
        return 1
    status = 0
    for path in paths:
        for number, columns in long_lines(path.read_text(encoding="utf-8", errors="replace")):
            place = f"{path.relative_to(root)}, line {number}"
            print(f"{place}: the line has {columns} columns: break it so that it has at most {MAX_COLUMNS}")
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
