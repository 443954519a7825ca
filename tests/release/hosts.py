"""Debian hosts with real systemd, as `hosts.sh` runs them, and the packages to install there."""

import atexit
import contextlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "scripts"))

from harness.release_list import latest_commit

ROOT = Path(__file__).resolve().parents[2]
RELEASED = Path(os.environ.get("MESH_RELEASES", ROOT / "target/releases")).resolve() / latest_commit()
SERVERS = ("alpha", "beta", "gamma")

# In seconds, for a command and for an event. A busy machine needs a fraction of it.
PATIENCE = 90


def package():
    """Returns the package under test."""
    (path,) = Path(os.environ["MESH_DIST"]).glob("folkmoot_*_amd64.deb")
    return path


def released_package():
    """Returns the package of the latest release, which that release's own script builds once."""
    output = RELEASED / "dist"
    if not any(output.glob("*.deb")):
        build = [RELEASED / "scripts/package", "--program", RELEASED / "bin/node", "--output", output]
        subprocess.run(build, check=True, stdout=subprocess.DEVNULL)
    (path,) = output.glob("*.deb")
    return path


def eventually(what, condition):
    """Waits until the condition returns something true, and returns that."""
    deadline = time.monotonic() + PATIENCE
    while not (outcome := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {PATIENCE} s: {what}")
        time.sleep(0.2)
    return outcome


class Host:
    """A host as its operator sees it: an ordinary user with sudo, in their home directory."""

    def __init__(self, name, work):
        self.name, self.work = name, work

    def control(self, command):
        """Runs a command of `hosts.sh`, such as `boot` or `cut`, for this host."""
        subprocess.run(hosts_sh(self.work, command, self.name), check=True)

    def start(self, script):
        """Starts a shell script, whose stderr is merged into its stdout."""
        shell = ["runuser", "-u", "ops", "--", "env", "-C", "/home/ops", "bash", "-euo", "pipefail", "-c", script]
        command = hosts_sh(self.work, "on", self.name, *shell)
        return subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        )

    def attempt(self, script, stdin=""):
        """Returns the exit code and the output of a shell script."""
        process = self.start(script)
        try:
            output, _ = process.communicate(stdin, timeout=PATIENCE)
        finally:
            process.kill()
        return process.returncode, output

    def run(self, script, stdin=""):
        """Returns the output of a shell script that must succeed."""
        code, output = self.attempt(script, stdin)
        if code != 0:
            raise AssertionError(f"on {self.name}, this ended with {code}:\n{script}\n{output[-2000:]}")
        return output

    def succeeds(self, script):
        return self.attempt(script)[0] == 0

    def write(self, path, text, mode="644"):
        self.run(f"sudo install -D -m {mode} /dev/null {path}; sudo tee {path}", text)

    def receive(self, deb):
        """Puts this package, and no other, into the home directory."""
        shutil.copy(deb, self.work / "share/package.deb")
        self.run(f"rm -f folkmoot_*.deb; cp /share/package.deb {deb.name}")

    def install(self, deb):
        self.receive(deb)
        return self.run("sudo apt-get install --yes --reinstall ./folkmoot_*.deb")

    def show(self, unit, name):
        """Returns a property of a unit."""
        return self.run(f"systemctl show --value --property {name} {unit}").strip()

    def journal(self, unit, priority="debug"):
        return self.run(f"sudo journalctl --quiet --output cat --unit {unit} --priority {priority}")

    def status(self, group):
        """Returns the status of a service's member, which is empty while that does not answer."""
        code, output = self.attempt(f"sudo folkmoot status --json --control /run/folkmoot/{group}/control")
        return json.loads(output) if code == 0 else {}

    def has_confirmed(self, group, text):
        code, output = self.attempt(f"sudo folkmoot export --format jsonl --control /run/folkmoot/{group}/control")
        messages = map(json.loads, output.splitlines() if code == 0 else [])
        return any(message["text"] == text and message["index"] for message in messages)


class HostsCase(unittest.TestCase):
    """Gives each test fresh hosts. A test that fails prints the end of their journals."""

    def setUp(self):
        self.work, self.booted = Path(tempfile.mkdtemp(prefix="folkmoot-hosts-")), []
        self.addCleanup(shutil.rmtree, self.work)
        self.addCleanup(subprocess.run, hosts_sh(self.work, "clean"), check=True)
        # Ctrl-C skips the cleanups, and hosts outlive this process.
        atexit.register(self.doCleanups)
        subprocess.run(hosts_sh(self.work, "prepare"), check=True)

    def boot(self, name):
        host = Host(name, self.work)
        host.control("boot")
        self.booted.append(host)
        return host

    def tearDown(self):
        self.journals = [
            (host.name, host.attempt("sudo journalctl --unit 'folkmoot*' --lines 40")[1]) for host in self.booted
        ]

    def run(self, result):
        self.journals, before = [], len(result.failures) + len(result.errors)
        super().run(result)
        if len(result.failures) + len(result.errors) > before:
            for name, journal in self.journals:
                print(f"\n--- the journal of {name} in {self.id()}\n{journal}")
        return result

    def until_quorum(self, hosts, group):
        """Waits until these hosts have a quorum under one leader, and returns the leader's host."""

        def leader():
            views = [host.status(group) for host in hosts]
            if all(view.get("quorum") and view["leader"] == views[0]["leader"] for view in views):
                return next((h for h, view in zip(hosts, views, strict=True) if view["id"] == view["leader"]), None)

        return eventually(f"{group} has a quorum", leader)

    @contextlib.contextmanager
    def console(self, host, script):
        """Runs a member whose input stays open, and expects it to leave in good order when that ends."""
        process = host.start(script)
        try:
            yield lambda line: print(line, file=process.stdin, flush=True)
        finally:
            output, _ = process.communicate(timeout=PATIENCE)
            self.assertEqual(process.returncode, 0, output)


def hosts_sh(work, *arguments):
    return ["env", f"WORK={work}", Path(__file__).with_name("hosts.sh"), *arguments]
