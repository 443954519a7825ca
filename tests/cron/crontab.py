"""Runs the guides' crontab lines every minute under Debian's cron, on three hosts, through rolling restarts.

Each line has its own user and group of members, and must run exactly once a minute, without a caller failing.
The machine's users and crontabs stay untouched. Run this as root, with PYTHONPATH=scripts. It needs cron and ip, and
takes up to four minutes.
"""

import argparse
import re
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from hosts import NAMES, Fleet, Voter, eventually, executable, run

from harness.launcher import PATIENCE, Process

HERE = Path(__file__).resolve().parent
GUIDES = HERE.parents[1] / "docs/guide"
MINUTES = 3
# In seconds: how long before the top of a minute its restart begins.
LEAD = 1


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=executable)
    program = parser.parse_args().program
    with Fleet() as fleet:
        return fleet.judge(lambda: play(fleet, program))


def play(fleet, program):
    """Yields the failures."""
    machines = [Machine(fleet, name, program) for name in NAMES]
    jobs = [
        Job("once.md", "ops", [OwnMember(fleet, machine) for machine in machines]),
        Job("systemd.md", "app", [Service(fleet, machine) for machine in machines]),
    ]
    with ThreadPoolExecutor(len(fleet.voters)) as pool:
        list(pool.map(lambda voter: voter.start(), fleet.voters))
        list(pool.map(Voter.record, fleet.voters))
        for failures in pool.map(Job.play, jobs):
            yield from failures


def from_guide(page, pattern):
    found = re.findall(pattern, (GUIDES / page).read_text(), re.MULTILINE)
    assert found, f"nothing in {page} matches {pattern}"
    return found


class Machine:
    """A host's mount namespace and cron daemon."""

    def __init__(self, fleet, name, program):
        self.name = name
        self.shared = fleet.home / name
        self.shared.mkdir()
        self.shared.chmod(0o1777)
        self.cron = Process(fleet, fleet.hosts[name].command(HERE / "host.sh", program, self.shared))
        eventually(f"{name} boots", lambda: self.cron.lines)
        assert self.cron.find("^(ready)$"), self.cron.lines

    def command(self, user, *words):
        enter = ["nsenter", f"--target={self.cron.child.pid}", "--mount", "--net"]
        return [*enter, "setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups", *words]

    def run(self, user, *words, **options):
        return run(*self.command(user, *words), **options)

    def lines(self, name):
        path = self.shared / name
        return path.read_text().splitlines() if path.exists() else []


class OwnMember(Voter):
    """A member that belongs to the owner of the crontab."""

    def __init__(self, fleet, machine):
        self.machine = machine
        places = {"data": "/home/ops/data", "control": "/home/ops/folkmoot.sock"}
        super().__init__(fleet, machine.name, machine.command("ops", "folkmoot"), group="own", port=7000, **places)


class Service(Voter):
    """A member of the user `folkmoot`. This class does what systemd would do with the guide's drop-in."""

    RUNTIME = "/run/folkmoot/jobs"

    def __init__(self, fleet, machine):
        self.machine = machine
        program = machine.command("folkmoot", "folkmoot")
        places = {"data": "/home/folkmoot/data", "control": f"{self.RUNTIME}/control"}
        super().__init__(fleet, machine.name, program, group="jobs", port=7001, **places)

    def start(self):
        (mode,) = from_guide("systemd.md", r"^RuntimeDirectoryMode=(\d+)")
        self.machine.run("root", "install", "-d", "-o", "folkmoot", "-m", mode, self.RUNTIME)
        path = self.machine.shared / "notify"
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notices:
            notices.bind(str(path))
            notices.settimeout(PATIENCE)
            path.chmod(0o666)
            super().start(NOTIFY_SOCKET="/srv/notify")
            while b"READY=1" not in notices.recv(4096):
                pass
        path.unlink()
        for plus, command in from_guide("systemd.md", r"^ExecStartPost=(\+?)(.*/control)$"):
            self.machine.run("root" if plus else "folkmoot", *command.replace("%i", self.group).split())
        self.fleet.note(f"the socket of {self} is open to the crontab's user")

    def stop(self):
        super().stop()
        self.machine.run("root", "rm", "-r", self.RUNTIME)


class Job:
    """The nightly line of a guide, with a key for each minute."""

    def __init__(self, page, user, voters):
        self.page = page
        self.user = user
        self.voters = voters
        [(self.variables, line)] = from_guide(page, r"^((?:\w+=.*\n)*)0 3 \* \* \* +(folkmoot run --once .*)")
        self.line = re.sub(r"\$\(date .*?\)", lambda _: r"$(date -u +\%Y\%m\%d\%H\%M)", line)

    def play(self):
        """Returns the failures."""
        eventually("all hosts can begin with the same minute", lambda: 5 < time.time() % 60 < 55)
        tops = [60 * (time.time() // 60 + 1 + minute) for minute in range(MINUTES)]
        log = f"/srv/{self.user}"
        self.install(f"* * * * * date >>{log}.calls; {self.line} >>{log}.output 2>&1; echo $? >>{log}.codes\n")
        for minute, top in enumerate(tops):
            assert time.time() < top - LEAD, "a rolling restart has taken over a minute"
            time.sleep(top - LEAD - time.time())
            self.restart_all(minute)
        self.install("")
        eventually("all callers exit", lambda: all(len(self.logged(it, "codes")) >= MINUTES for it in self.voters))
        keys = [time.strftime("backup-%Y%m%d%H%M", time.gmtime(top)) for top in tops]
        return [f"{self.page}: {failure}" for failure in self.audit(keys)]

    def install(self, crontab):
        for voter in self.voters:
            voter.machine.run(self.user, "crontab", "-", input=self.variables + crontab)

    def logged(self, voter, kind):
        return voter.machine.lines(f"{self.user}.{kind}")

    def restart_all(self, minute):
        """The hosts take turns at going first, and so at being down when cron calls."""
        order = self.voters[minute:] + self.voters[:minute]
        for voter in order:
            voter.stop()
            eventually("cron calls", lambda: len(self.logged(order[0], "calls")) > minute)
            voter.start()
            voter.record()

    def audit(self, keys):
        ran = sorted((key, voter.name) for voter in self.voters for key in self.logged(voter, "runs"))
        codes = {voter.name: list(map(int, self.logged(voter, "codes"))) for voter in self.voters}
        print(f"{self.page}, as {self.user}: {self.line}\n  runs: {ran}\n  exit codes: {codes}", flush=True)
        if [key for key, _ in ran] != keys:
            yield f"the runs are {ran}, instead of one for each of {keys}"
        for voter in self.voters:
            runs, missed = voter.record()
            shown = sorted((key, row["runner"], row["state"], row.get("code")) for key, row in runs.items())
            if missed or shown != [(key, host, "finished", 0) for key, host in ran]:
                yield f"{voter} shows the runs {shown} and the missed runs {missed}"
            if "--quiet" in self.line and any("is not run here" in line for line in self.logged(voter, "output")):
                yield f"a caller at {voter.name} has not been quiet: {self.logged(voter, 'output')}"
            if any(codes[voter.name]):
                yield f"a caller at {voter.name} has failed despite --wait: {self.logged(voter, 'output')}"


if __name__ == "__main__":
    sys.exit(main())
