"""Writes a man page for the program and for each subcommand, from their help. scripts/package calls this.

help2man does not know the layout of this help: it takes headings for prose, and runs examples together.
"""

import argparse
import os
import re
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

SUMMARY = "group chat and leader election with no server"
# What the program's own page has beyond its help.
APPENDIX = Path(__file__).parents[2] / "packaging/manual.roff"
TITLES = {"USAGE": "SYNOPSIS", "ARGS": "ARGUMENTS", "FLAGS": "OPTIONS"}
# Terms are indented by at most this much, and their descriptions by more.
TERM_INDENT = 8


@dataclass
class Entry:
    """A term with its description, or without a term a paragraph."""

    term: str
    lines: list[str] = field(default_factory=list)


Sections = dict[str, list[Entry]]


class Manual:
    def __init__(self, program: Path, folder: Path) -> None:
        self._program, self._folder = program, folder
        self._version = self._ask("--version").strip()

    def write(self) -> None:
        member, control = parse(self._ask("--help")), parse(self._ask("help"))
        commands = dict(listed(control)) | {"help": "list all subcommands"}
        for name, summary in commands.items():
            sections = control if name == "help" else parse(self._ask(name, "--help"))
            # The commands that have both options ask a running member, and share their exit codes.
            if {"--member <NAME>", "--json"} <= {entry.term for entry in sections.get("OPTIONS", [])}:
                sections.setdefault("EXIT CODES", control["EXIT CODES"])
            self._write_subcommand([name], summary, sections)
        self._write_page([], SUMMARY, member, [[name] for name in sorted(commands)], APPENDIX.read_text())

    def _write_subcommand(self, words: list[str], summary: str, sections: Sections) -> None:
        below = {} if words == ["help"] else dict(listed(sections))
        for name, text in below.items():
            self._write_subcommand([*words, name], text, parse(self._ask(*words, name, "--help")))
        above = [words[:length] for length in range(len(words))]
        self._write_page(words, summary, sections, above + [[*words, name] for name in below])

    def _write_page(
        self, words: list[str], summary: str, sections: Sections, related: list[list[str]], appendix: str = ""
    ) -> None:
        name = page_name(words)
        date = time.strftime("%Y-%m-%d", time.gmtime(int(os.environ.get("SOURCE_DATE_EPOCH", time.time()))))
        summary = re.split(r"\. | \[default", summary)[0]
        lines = [
            f'.TH {name.upper()} 1 {date} "{self._version}" "User Commands"',
            # Hyphenation would break options and paths.
            ".nh\n.ad l\n.SH NAME",
            f"{name} \\- {escape(summary[0].lower() + summary[1:])}",
            *render(sections),
            *appendix.splitlines(),
            '.SH "SEE ALSO"',
            ",\n".join(f".BR {escape(page_name(other))} (1)" for other in related),
        ]
        (self._folder / f"{name}.1").write_text("\n".join(lines) + "\n")

    def _ask(self, *words: str) -> str:
        return subprocess.run([self._program, *words], env={}, check=True, stdout=subprocess.PIPE, text=True).stdout


def page_name(words: list[str]) -> str:
    return "-".join(["folkmoot", *words])


def listed(sections: Sections) -> Iterator[tuple[str, str]]:
    """Yields each subcommand but `help`, with its description."""
    for title, entries in sections.items():
        if title.endswith("COMMANDS") and title != "OTHER COMMANDS":
            yield from ((entry.term, " ".join(entry.lines)) for entry in entries if entry.term not in ("", "help"))


def parse(text: str) -> Sections:
    sections: Sections = {"SYNOPSIS": [], "DESCRIPTION": []}
    title, previous = "DESCRIPTION", ""
    for line in re.sub(r"\Afolkmoot\S* \d.*\n", "", text).splitlines():
        entries, words = sections[title], line.strip()
        indent = len(line) - len(line.lstrip())
        in_paragraph = previous and entries and not entries[-1].term
        if re.fullmatch(r"[A-Z]{2,}\b.*:", line):
            title = TITLES.get(line[:-1], line[:-1].upper())
            sections.setdefault(title, [])
        elif not words:
            pass
        elif title == "SYNOPSIS" and indent:
            entries.append(Entry(words))
        elif indent > TERM_INDENT and entries:
            entries[-1].lines.append(words)
        elif indent and ("  " in words or not in_paragraph and re.match(r"[-<\[]|sudo |folkmoot ", words)):
            term, _, description = words.partition("  ")
            entries.append(Entry(term, [description.strip()] if description else []))
        elif in_paragraph:
            entries[-1].lines.append(words)
        else:
            entries.append(Entry("", [words]))
        previous = words
    return sections


def render(sections: Sections) -> Iterator[str]:
    in_options = False
    for title, entries in sections.items():
        if not entries:
            continue
        # The member's options come in groups, which become the parts of one section.
        if title != "OPTIONS" and entries[0].term.startswith("-"):
            yield f'.SS "{title.capitalize()}"' if in_options else f'.SH OPTIONS\n.SS "{title.capitalize()}"'
            in_options = True
        else:
            yield f'.SH "{title}"' if " " in title else f".SH {title}"
            in_options = title == "OPTIONS"
        for entry in entries:
            if not entry.term:
                yield ".PP"
            else:
                term = re.sub(r"<([^>]+)>", r"\\fI\1\\fB", escape(entry.term))
                yield f".TP\n\\fB{term}\\fR" if entry.lines else f".PP\n\\fB{term}\\fR"
            if entry.lines:
                yield re.sub(r"`([^`]+)`", r"\\fB\1\\fR", escape(" ".join(entry.lines)))


def escape(text: str) -> str:
    text = text.replace("\\", r"\e").replace("-", r"\-").replace("'", r"\(aq")
    return rf"\&{text}" if text.startswith(".") else text


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    parser.add_argument("folder", type=Path)
    options = parser.parse_args()
    Manual(options.program, options.folder).write()


if __name__ == "__main__":
    main()
