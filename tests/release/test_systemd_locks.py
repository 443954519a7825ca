"""Named locks at their default settings, while real systemd restarts their members."""

import json
import re
import shlex
import time

from dist import examples
from hosts import PATIENCE, SERVERS, HostsCase, eventually, package

GUIDE = "docs/guide/systemd.md"
UNIT = "folkmoot@jobs"

# A command that notes its token and any SIGTERM, and runs until it is told to end.
WORK = """#!/bin/sh
notes=/tmp/work/${1:-mail}
trap 'echo interrupted >>$notes; exit 1' TERM
echo "$FOLKMOOT_FENCE" >>$notes
until [ -e /tmp/work/end ]; do sleep 0.5; done
echo finished >>$notes
"""

# In seconds, more than the TTL and the stopping time. A hold that was not resumed has ended by then.
EXPIRY = 8

# The same for the longer TTL in the guide's crontab.
GUIDE_EXPIRY = 34


class Holder:
    """A command under a lock."""

    def __init__(self, case, host, name, script):
        self.case, self.host, self.name = case, host, name
        self.process = host.start(script)
        case.addCleanup(self.process.kill)
        (self.token,) = eventually(f"{name} is held", self.notes)

    def notes(self):
        return self.host.run(f"cat /tmp/work/{self.name} 2>/dev/null || true").split()

    def assert_finishes(self):
        self.host.run("touch /tmp/work/end")
        output, _ = self.process.communicate(timeout=PATIENCE)
        self.case.assertEqual((self.process.returncode, output), (0, ""), self.name)
        self.case.assertEqual(self.notes(), [self.token, "finished"])


class Locks(HostsCase):
    def setUp(self):
        super().setUp()
        self.hosts = [self.boot(name) for name in SERVERS]
        for host in self.hosts:
            host.install(package())
            host.write("/usr/local/bin/sync-mail", WORK, mode="755")
            host.run("mkdir -m 777 /tmp/work")
        self.hosts[0].run("folkmoot init jobs alpha beta gamma --locks; scp jobs.* beta:; scp jobs.* gamma:")
        for host in self.hosts:
            host.run("sudo install -m 640 -g folkmoot jobs.env jobs.secret /etc/folkmoot/")
            host.run(f"sudo systemctl enable --now {UNIT}")
        self.until_serving()

    def test_ten_holders_outlast_restarts_and_a_reinstall_of_every_member(self):
        holders = self.ten_holders()
        for host in 3 * self.hosts:
            self.replace_member(host, f"sudo systemctl restart {UNIT}")
        for host in self.hosts:
            self.replace_member(host, "sudo apt-get install --yes --reinstall ./folkmoot_*.deb")
        self.assert_undisturbed(holders)

    def test_ten_holders_outlast_crashes_and_the_restarts_after_them(self):
        holders = self.ten_holders()
        leader = self.until_quorum(self.hosts, "jobs")
        for host in sorted(self.hosts, key=lambda host: host is not leader):
            self.replace_member(host, f"sudo systemctl kill --signal KILL {UNIT}")
            for _ in range(2):
                self.replace_member(host, f"sudo systemctl restart {UNIT}")
            self.assertNotIn("pausing", host.journal(UNIT))
        self.assert_undisturbed(holders)

    def test_the_guide_opens_the_socket_to_one_users_crontab_for_good(self):
        host = self.hosts[0]
        (recipe,) = [block for block in examples(GUIDE, "sh") if "ExecStartPost" in block]
        (crontab,) = examples(GUIDE, "crontab")
        lock, once = map(as_cron, crontab.splitlines())
        host.run("sudo useradd --create-home app")
        host.write("/usr/local/bin/backup", "#!/bin/sh\nid -un\n", mode="755")
        self.assertEqual(host.attempt(lock)[0], 4)

        self.replace_member(host, recipe)
        holder = Holder(self, host, "mail", lock)
        self.replace_member(host, f"sudo systemctl restart {UNIT}")
        self.replace_member(host, f"sudo systemctl kill --signal KILL {UNIT}")
        self.replace_member(host, "sudo apt-get install --yes --reinstall ./folkmoot_*.deb")
        # systemd sets the directory's mode again before each command of the unit.
        host.run(f"sudo systemctl reload {UNIT}")
        self.assertEqual(host.attempt(lock)[0], 75)
        self.assertEqual(host.attempt("folkmoot locks --group jobs")[0], 4)
        self.assert_undisturbed([holder], GUIDE_EXPIRY)

        # After a power cut, the first member starts without its group.
        for each in self.hosts:
            each.control("cut")
        for each in self.hosts:
            each.control("boot")
        self.until_serving()
        self.assertEqual(host.run(once), "app\n")
        self.assertRegex(self.hosts[1].run("sudo folkmoot runs"), r"backup-[\d-]{10} +alpha .* finished +0")

    def ten_holders(self):
        places = {f"lock{number}": self.hosts[number % 3] for number in range(10)}
        return [
            Holder(self, host, name, f"sudo folkmoot lock {name} -- sync-mail {name}") for name, host in places.items()
        ]

    def replace_member(self, host, script):
        """Runs a script that ends a member's process, and waits until the next one serves."""
        process = host.show(UNIT, "MainPID")
        host.run(script)
        eventually("it is back", lambda: host.show(UNIT, "MainPID") not in ("0", process))
        self.until_serving()

    def until_serving(self):
        self.until_quorum(self.hosts, "jobs")
        eventually("all serve locks", lambda: all(host.succeeds("sudo folkmoot locks") for host in self.hosts))

    def tokens(self):
        locks = json.loads(self.hosts[0].run("sudo folkmoot locks --json"))["locks"]
        return {lock["name"]: lock["fence"] for lock in locks}

    def assert_undisturbed(self, holders, expiry=EXPIRY):
        time.sleep(expiry)
        self.assertEqual(self.tokens(), {holder.name: holder.token for holder in holders})
        for holder in holders:
            holder.assert_finishes()
        self.assertEqual(self.tokens(), {})


def as_cron(line):
    """Returns a script that runs a line of the crontab of `app` with cron's shell, variables and rule for `%`."""
    command = re.split(r"(?<!\\)%", line.split(maxsplit=5)[5])[0].replace(r"\%", "%")
    variables = "HOME=/home/app LOGNAME=app PATH=/usr/bin:/bin SHELL=/bin/sh"
    return f"sudo runuser -u app -- env -i -C /home/app {variables} sh -c {shlex.quote(command)} </dev/null"
