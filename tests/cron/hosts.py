"""Three hosts in network namespaces, and the voters that run on them."""

import argparse
import json
import os
import shutil
import signal
import subprocess
import tempfile
import time
from contextlib import suppress
from pathlib import Path

from harness.launcher import PATIENCE, Process, Site, until
from harness.namespaces import Network

NAMES = ("alpha", "beta", "gamma")


def executable(text):
    path = Path(text).resolve()
    if not shutil.which(path):
        raise argparse.ArgumentTypeError(f"{text} is not a program")
    return path


def run(*command, **options):
    """Returns the output of a command that must succeed."""
    outcome = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, **options)
    assert outcome.returncode == 0, outcome
    return outcome.stdout


def eventually(what, condition, seconds=PATIENCE):
    """Waits until the condition returns something true, and returns that."""
    try:
        return until(condition, seconds, pause=0.25)
    except TimeoutError:
        raise AssertionError(f"not within {seconds} s: {what}") from None


class Fleet(Site):
    """The hosts, which can reach only each other. The end of the `with` block kills whatever still runs on them."""

    def __init__(self):
        super().__init__()
        self.hosts = dict(zip(NAMES, Network(self, len(NAMES), delay=0.001).hosts, strict=True))
        self.callback(self.kill_leftovers)
        self.voters = []
        self.notes = []

    def processes(self):
        return {int(pid) for host in self.hosts.values() for pid in run("ip", "netns", "pids", host.namespace).split()}

    def kill_leftovers(self):
        """A `run-reporter` would otherwise wait for its member for up to a day."""
        for pid in self.processes():
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def note(self, text):
        self.notes.append((time.monotonic(), f"{text}\n"))

    def judge(self, play):
        """Prints the failures that `play` yields or raises, and returns the exit code."""
        failures = []
        try:
            failures.extend(play())
        except Exception as failure:
            failures.append(repr(failure))
        for failure in failures:
            print(f"FAILED: {failure}")
        print(f"see {self.keep_log()}" if failures else "passed")
        return 1 if failures else 0

    def keep_log(self):
        """Merges the notes and all members' output into a file that outlasts the test."""
        output = [(at, f"{voter}: {line}") for voter in self.voters for life in voter.lives for at, line in life.lines]
        with tempfile.NamedTemporaryFile("w", prefix="folkmoot-cron-", suffix=".log", delete=False) as log:
            log.writelines(f"{at:.3f} {line}" for at, line in sorted(self.notes + output))
        return log.name


class Voter:
    """One of three fixed voters. `program` holds the words that start the program on its host."""

    def __init__(self, fleet, name, program, *, group, port, data, control):
        self.fleet = fleet
        self.name = name
        self.host = fleet.hosts[name]
        self.program = program
        self.group = group
        self.control = control
        self.options = ["--voters=3", f"--name={name}", f"--group={group}", f"--data-dir={data}", "--headless", "-v"]
        self.options += [f"--control={control}", f"--bind={self.host.ip}", f"--port={port}", "--insecure"]
        self.options += [f"--leader={host.ip}:{port}" for host in fleet.hosts.values()]
        self.lives = []
        fleet.voters.append(self)

    def __str__(self):
        return f"{self.name} of {self.group}"

    def start(self, **variables):
        self.fleet.note(f"{self} starts")
        self.lives.append(Process(self.fleet, [*self.program, *self.options], **variables))

    def stop(self, how=signal.SIGTERM):
        child = self.lives[-1].child
        assert child.poll() is None, f"{self} has exited by itself, with {child.returncode}"
        self.fleet.note(f"{self} gets {how.name}")
        child.send_signal(how)
        code = child.wait(PATIENCE)
        self.fleet.note(f"{self} exits with {code}")
        assert code == 0 or how == signal.SIGKILL, f"{self} has exited with {code} after {how.name}"

    def ask(self, subcommand):
        """Returns the answer, which is empty if the command fails."""
        command = [*self.program, subcommand, "--json", f"--control={self.control}"]
        outcome = subprocess.run(command, capture_output=True, timeout=PATIENCE)
        return json.loads(outcome.stdout) if outcome.returncode == 0 else {}

    def record(self):
        """Returns the runs and the missed runs by their keys, once a quorum confirms that they are current."""
        answer = eventually(f"{self} has a quorum", lambda: (runs := self.ask("runs")).get("current") and runs)
        return tuple({row["key"]: row for row in answer[field]} for field in ("runs", "missed"))
