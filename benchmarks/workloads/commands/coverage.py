"""Makes sure that no command escapes the benchmark. The lists of commands come from the program itself."""

import re
import subprocess
import sys
from collections.abc import Sequence

from harness.launcher import Refused

from ..options import NODE
from .row import Row
from .subject import Subject
from .turn import Interface

# The commands that are not timed, by the reason.
UNTIMED = {
    "it ends the member": {"leave"},
    "in the shell, it runs until the member ends": {"events"},
    "it starts a member": {"open", "join", "dev"},
    "it needs voters that are dead for good": {"takeover"},
    "it needs several voters, and its cost is their election": {"step-down"},
    "it asks no member": {"init", "check", "secret", "restore", "completions", "version", "help"},
}


def check_coverage(subject: Subject, rows: Sequence[Row]) -> None:
    """Exits if the program offers a command that is neither timed through that interface nor listed with a reason."""
    excused = set().union(*UNTIMED.values())
    for interface, offered in {Interface.JSON: json_commands(subject), Interface.SHELL: subcommands()}.items():
        if "status" not in offered:
            sys.exit(f"the program's list of commands for {interface.value} cannot be read")
        timed = {command for row in rows if interface in row.ways for command in (row.command, *row.covers)}
        if missing := offered - timed - excused:
            sys.exit(f"no row times these through {interface.value}, and none has a reason: {sorted(missing)}")


def json_commands(subject: Subject) -> set[str]:
    """Reads the refusal of an unknown command, which ends like `say, msg and leave are known`."""
    try:
        subject.ask("unknown")
    except Refused as refusal:
        return set(re.split(", | and ", str(refusal).rpartition(": ")[2].removesuffix(" are known")))
    return set()


def subcommands() -> set[str]:
    text = subprocess.check_output([NODE, "help"], text=True)
    sections = re.findall(r"COMMANDS:\n((?:.+\n)+)", text)
    return {name for section in sections for name in re.findall(r"^    (\S+)", section, re.MULTILINE)}
