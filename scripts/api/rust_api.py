#!/usr/bin/env python3
"""Compiles the Rust programs that a release shows to its users, with the libraries of the working tree.

    scripts/api/rust_api.py RELEASE FOLDER

RELEASE holds the release's sources. The programs are its examples, and the snippets of its manual. They become a
package in FOLDER, which cargo checks.
"""

import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

from breaks import ROOT, report

EXAMPLES = ("folkmoot/examples/*.rs", "election/examples/*.rs", "examples/*/src/main.rs")
MANUAL = ("README.md", "docs/guide/**/*.md", "docs/reference/**/*.md")

# The lock file of the working tree chooses the versions.
MANIFEST = f"""
[workspace]

[package]
name = "released"
edition = "2024"

[dependencies]
election.package = "folkmoot-election"
election.path = {json.dumps(str(ROOT / "election"))}
folkmoot.path = {json.dumps(str(ROOT / "folkmoot"))}
bytes = "*"
futures = "*"
serde = {{ version = "*", features = ["derive"] }}
serde_json = "*"
tokio = {{ version = "*", features = ["io-util", "macros", "net", "rt", "signal", "time"] }}
tracing = "*"
tracing-subscriber = {{ version = "*", features = ["env-filter"] }}
"""


def programs(release: Path, folder: Path) -> dict[str, Path]:
    """Returns the source file of each program, by its place in the release. Snippets are written to the folder."""
    found = {str(path.relative_to(release)): path for pattern in EXAMPLES for path in sorted(release.glob(pattern))}
    frame = Path(__file__).with_name("snippet.rs").read_text()
    for page in (path for pattern in MANUAL for path in sorted(release.glob(pattern))):
        text = page.read_text()
        for block in re.finditer(r"^ *```rust\n(.*?)^ *```", text, re.MULTILINE | re.DOTALL):
            line = text.count("\n", 0, block.start()) + 1
            source = folder / f"snippet_{len(found)}.rs"
            source.write_text(frame.replace("// SNIPPET", block[1]))
            found[f"{page.relative_to(release)}:{line}"] = source
    return found


def manifest(sources: list[Path]) -> str:
    """Returns the manifest of a package whose programs are named by their numbers."""
    lines = [MANIFEST]
    for number, source in enumerate(sources):
        lines += ["[[bin]]", f'name = "program_{number}"', f"path = {json.dumps(str(source))}"]
    return "\n".join(lines)


def compile_all(sources: list[Path], folder: Path) -> set[Path]:
    """Returns the sources that compile, and prints the errors of the others."""
    (folder / "Cargo.toml").write_text(manifest(sources))
    shutil.copy(ROOT / "Cargo.lock", folder)
    command = ["cargo", "check", "--quiet", "--offline", "--keep-going", "--message-format", "json"]
    output = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, text=True, check=False).stdout
    compiled = set()
    for message in map(json.loads, output.splitlines()):
        if message["reason"] == "compiler-artifact":
            compiled.add(Path(message["target"]["src_path"]))
        elif message["reason"] == "compiler-message" and message["message"]["level"] == "error":
            print(message["message"]["rendered"], file=sys.stderr)
    return compiled


def main(release: Path, folder: Path) -> int:
    folder.mkdir(parents=True, exist_ok=True)
    found = programs(release, folder)
    if not found:
        sys.exit(f"{release} has no examples and no manual")
    compiled = compile_all(list(found.values()), folder)
    facts = {f"{place} compiles": source for place, source in found.items()}
    return report(set(facts), {fact for fact, source in facts.items() if source not in compiled})


if __name__ == "__main__":
    sys.exit(main(*(Path(path).resolve() for path in sys.argv[1:])) if len(sys.argv) == 3 else __doc__)
