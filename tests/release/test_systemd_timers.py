"""`run --once` in a unit such as a timer starts, whose remaining processes real systemd ends with it."""

import json

from hosts import HostsCase, eventually, package

CONTROL = "--control /home/ops/control"
MEMBER = f"folkmoot --headless --name alpha --voters 1 --data-dir /home/ops/data {CONTROL}"


class Timers(HostsCase):
    def setUp(self):
        super().setUp()
        self.host = self.boot("alpha")
        self.host.install(package())

    def test_an_exit_code_reaches_a_member_that_returns_after_the_unit_has_ended(self):
        self.start_member()
        for key, code in (("good", 0), ("bad", 3)):
            job = f"folkmoot run --once {key} {CONTROL} -- sh -c 'systemctl stop member; exit {code}'"
            self.assertEqual(self.host.attempt(f"sudo systemd-run --wait {job}")[0], code)
            self.start_member()
        eventually("both codes are on record", lambda: self.codes() == {"good": 0, "bad": 3})
        eventually("no reporter is left", lambda: not self.host.succeeds("pgrep --exact run-reporter"))

    def start_member(self):
        self.host.run(f"sudo systemd-run --uid ops --unit member --collect {MEMBER}")
        eventually("the member answers", lambda: self.host.succeeds(f"folkmoot runs {CONTROL}"))

    def codes(self):
        runs = json.loads(self.host.run(f"folkmoot runs --json {CONTROL}"))["runs"]
        return {run["key"]: run["code"] for run in runs}
