"""Measures the CPU time that a command costs the member and its client together.

The members are asked in turn, so that the machine's load affects them alike. A member's time runs until all its threads
sleep again, because it may answer first and write to its disk afterwards.
"""

import os
import resource
import sys
import time
from dataclasses import dataclass
from statistics import median

from harness.launcher import Process, until

from .row import Row
from .subject import Subject
from .turn import Interface, Turn

# A command that has taken this many seconds gets no further rounds, or a whole export would take most of the run.
SECONDS_PER_CELL = 1.0
# A small answer gets these in any case. Their median leaves out what only a first use costs, such as building an index.
LEAST_ROUNDS = 3


@dataclass(frozen=True)
class Cost:
    """The median CPU time at each member, in seconds."""

    small: float
    large: float

    @property
    def ratio(self) -> float:
        return self.large / self.small


def measure(row: Row, interface: Interface, small: Subject, large: Subject, rounds: int) -> Cost:
    seconds: dict[Subject, list[float]] = {small: [], large: []}
    deadline = time.monotonic() + SECONDS_PER_CELL
    least_rounds = 1 if row.grows else LEAST_ROUNDS
    for number in range(rounds):
        if number >= least_rounds and time.monotonic() > deadline:
            break
        for subject in (small, large) if number % 2 else (large, small):
            seconds[subject].append(time_once(row, interface, subject))
    return Cost(median(seconds[small]), median(seconds[large]))


def time_once(row: Row, interface: Interface, subject: Subject) -> float:
    """Returns the CPU time of one use of a command. Its preparation, its check and its undoing do not count."""
    with Turn(subject) as turn:
        row.prepare(turn)
        turn.connect(interface)
        until_asleep(subject.member)
        member_before = member_seconds(subject.member)
        client_before = client_seconds()
        answer = row.ways[interface](turn)
        client = client_seconds() - client_before
        until_asleep(subject.member)
        member = member_seconds(subject.member) - member_before
        if not row.check(answer, turn):
            sys.exit(f"{row.name} through {interface.value} has the wrong answer: {str(answer)[:1000]}")
    return member + client


def member_seconds(member: Process) -> float:
    """Reads a process's CPU clock, which is exact where the times in /proc are in ticks of 10 ms."""
    # This is how `clock_getcpuclockid`, which Python lacks, computes the clock's id on Linux.
    clock = (~member.child.pid << 3) | 2
    return time.clock_gettime(clock)


def client_seconds() -> float:
    """Returns the time of this thread and of the finished subcommands. Other threads only read the members' output."""
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.thread_time() + children.ru_utime + children.ru_stime


def until_asleep(member: Process) -> None:
    """Waits until no thread of a process runs, waits for a core, or waits for the disk."""

    threads = f"/proc/{member.child.pid}/task"

    def is_asleep() -> bool:
        before = member_seconds(member)
        all_sleep = all(sleeps(f"{threads}/{thread}/stat") for thread in os.listdir(threads))
        # The threads are read one by one. If the clock has moved, one may have woken another that was read earlier.
        return all_sleep and member_seconds(member) == before

    until(is_asleep, pause=0.001)


def sleeps(stat: str) -> bool:
    """Reads a thread's state. One that has just ended does not count as asleep, so that the caller looks again."""
    try:
        with open(stat, "rb", buffering=0) as file:
            return file.read().rpartition(b") ")[2].startswith(b"S")
    except (FileNotFoundError, ProcessLookupError):
        return False
