"""Builds an example as an earlier commit has it. The working tree's may use names that this commit lacks."""

import json
import subprocess
import sys
import tempfile
from pathlib import Path

from .options import require

ROOT = Path(__file__).resolve().parents[2]


def find(name: str) -> str | None:
    """Returns the full hash of a commit, if the repository has it."""
    require("git")
    command = ["git", "rev-parse", "--verify", "--quiet", "--end-of-options", f"{name}^{{commit}}"]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    return None if result.returncode else result.stdout.strip()


def build_example(commit: str, package: str, example: str) -> Path:
    """Returns the program, built with the commit's own `dist` profile. Cargo repeats only what has changed."""
    require("cargo", "tar")
    tree = unpack(commit)
    build = ["cargo", "build", "--locked", "--profile", "dist", "--package", package, "--example", example]
    messages = run(tree, *build, "--target-dir", "target", "--message-format", "json-render-diagnostics")
    programs = (json.loads(message).get("executable") for message in messages.splitlines())
    return Path(next(program for program in programs if program))


def unpack(commit: str) -> Path:
    """Returns the folder with a commit's files, below the target folder."""
    metadata = json.loads(run(ROOT, "cargo", "metadata", "--no-deps", "--format-version", "1"))
    tree = Path(metadata["target_directory"], "bench-releases", commit)
    if not tree.exists():
        tree.parent.mkdir(parents=True, exist_ok=True)
        # An interrupted run must not leave half a tree for the next.
        with tempfile.TemporaryDirectory(dir=tree.parent) as folder:
            run(ROOT, "git", "archive", "--prefix=tree/", f"--output={folder}/tree.tar", commit)
            run(Path(folder), "tar", "-xf", "tree.tar")
            Path(folder, "tree").rename(tree)
    return tree


def run(folder: Path, *command: str) -> str:
    """Returns what a command prints, or exits if it fails."""
    result = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, text=True)
    if result.returncode:
        sys.exit(f"`{' '.join(command[:2])}` has failed in {folder}: see above")
    return result.stdout
