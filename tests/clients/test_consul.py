"""Consul's own command line: `consul kv` and `consul lock`."""

import base64
import json
import signal
import time
from itertools import groupby

from trio import PATIENCE, TrioCase, eventually, get

# Appends its name to the file `trace` until the file NAME.stop exists, or the test's folder is gone.
JOB = 'while [ ! -e "$0.stop" ] && echo "$0" >>trace; do sleep 0.05; done'
# A session of `consul lock` lasts 30 s from a renewal that is up to 7.5 s old, and its lock delay is 15 s.
EARLIEST_SUCCESSOR = 37.5


class Keys(TrioCase):
    def test_a_key_is_put_read_and_deleted_through_different_members(self):
        alpha, beta, gamma = self.members
        alpha.kv("put", "app/greeting", "grüß dich")
        self.assertEqual(beta.kv("get", "app/greeting"), "grüß dich")
        self.assertEqual(beta.kv("get", "-keys"), "app/")
        gamma.kv("delete", "app/greeting")
        self.assertIn("No key exists", alpha.attempt_kv("get", "app/greeting").stderr)

    def test_an_export_restores_a_deleted_tree(self):
        alpha, beta, gamma = self.members
        tree = [("app/a b", 0, "one"), ("app/deep/ç", 2**64 - 1, "two\nlines"), ("app/empty", 7, "")]
        for key, flags, value in [*tree, ("apple", 0, "outside")]:
            alpha.kv("put", f"-flags={flags}", key, value)
        export = beta.kv("export", "app/")
        found = [(each["key"], each["flags"], base64.b64decode(each["value"]).decode()) for each in json.loads(export)]
        self.assertEqual(found, tree)

        gamma.kv("delete", "-recurse", "app/")
        self.assertEqual(alpha.kv("get", "-recurse"), "apple:outside")
        beta.kv("import", export)
        self.assertEqual(gamma.kv("export", "app/"), export)


class Locks(TrioCase):
    def test_a_job_keeps_its_lock_through_a_killed_leader_and_then_hands_it_over(self):
        leader, one, two = self.roles()
        holder = self.contend(one, two)
        leader.kill()
        self.until_serving([one, two])
        before = len(self.trace())
        eventually("a job goes on", lambda: len(self.trace()) > before + 100)
        self.assertEqual(self.turns(), ["first"])

        (self.folder / "first.stop").touch()
        self.assertEqual(holder.wait(PATIENCE), 0)
        self.assert_second_follows()

    def test_two_jobs_do_not_overlap_when_the_holder_loses_its_member(self):
        _, one, two = self.roles()
        self.contend(one, two)
        one.kill()
        self.assert_second_follows()

    def test_an_isolated_job_ends_before_another_could_start(self):
        alone, *others = self.roles()
        holder = self.job("first", alone)
        eventually("the job runs", self.trace)
        cut = time.time()
        for member in others:
            member.process.send_signal(signal.SIGSTOP)
        holder.wait(PATIENCE)
        self.assertLess((self.folder / "trace").stat().st_mtime - cut, EARLIEST_SUCCESSOR)
        self.assertIn("Lock lost", (self.folder / "first.log").read_text())

    def job(self, name, member):
        options = [f"-http-addr={member.address}", f"-name={name}", "-shell=false", "-verbose"]
        return self.start(name, "consul", "lock", *options, "job", "sh", "-c", JOB, name)

    def contend(self, one, two):
        """Starts a job through each member, and returns the first, for which the second waits."""
        holder = self.job("first", one)
        eventually("the first job runs", self.trace)
        self.job("second", two)
        eventually("the second has a session", lambda: "second" in (get(two.consul_port, "/v1/session/list") or ""))
        return holder

    def trace(self):
        path = self.folder / "trace"
        return path.read_text().split() if path.exists() else []

    def turns(self):
        return [name for name, _ in groupby(self.trace())]

    def assert_second_follows(self):
        eventually("the second job runs", lambda: self.trace().count("second") > 20)
        self.assertEqual(self.turns(), ["first", "second"])
