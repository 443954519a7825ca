"""PostgreSQL under Patroni on three hosts, with the configuration of docs/guide/patroni.md."""

import json
import os
import pwd
import re
import shutil
import signal
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

from trio import TrioCase, attempt, eventually, free_port, get, kill

EXAMPLE = Path(__file__).resolve().parents[2] / "examples/patroni.yml"
TTL = int(re.search(r"ttl: (\d+)", EXAMPLE.read_text())[1])
# In seconds. It is longer than the ttl, and than the retry_timeout after which Patroni would demote the primary.
OUTAGE = 45


class Host:
    """A Patroni with its PostgreSQL, and the only member that it knows."""

    def __init__(self, case, member):
        self.case, self.member, self.name, self.port = case, member, member.name, free_port()
        self.home = case.folder / f"patroni-{self.name}"
        self.programs = Path(attempt("pg_config", "--bindir").stdout.strip())
        self.home.mkdir()
        self.configure()
        self.account = {}
        # PostgreSQL refuses to run as root.
        if os.geteuid() == 0:
            nobody = pwd.getpwnam("nobody")
            self.account = {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
            case.folder.chmod(0o755)
            for path in self.home, *self.home.iterdir():
                os.chown(path, nobody.pw_uid, nobody.pw_gid)

    def configure(self):
        """Overrides only the example's name, addresses and paths. Patroni merges the files of a folder in order."""
        api, address = f"127.0.0.1:{free_port()}", f"127.0.0.1:{self.port}"
        overrides = {
            "name": self.name,
            "consul": {"host": self.member.address},
            "restapi": {"listen": api, "connect_address": api},
            "watchdog": {"device": str(self.home / "no-watchdog")},
            "postgresql": {
                "listen": address,
                "connect_address": address,
                "bin_dir": str(self.programs),
                "data_dir": str(self.home / "data"),
                "pgpass": str(self.home / "pgpass"),
                "parameters": {"unix_socket_directories": str(self.home)},
            },
        }
        shutil.copy(EXAMPLE, self.home / "1.yml")
        (self.home / "2.yml").write_text(json.dumps(overrides))

    def start(self):
        self.patroni = self.case.start(self.home.name, "patroni", self.home, **self.account)
        self.case.addCleanup(self.crash)

    def crash(self):
        """Ends Patroni and PostgreSQL at once, with no checkpoint and no release of the lock."""
        kill(self.patroni)
        pid_file = self.home / "data/postmaster.pid"
        with suppress(FileNotFoundError, ProcessLookupError):
            # The id is negative in single-user mode.
            os.kill(abs(int(pid_file.read_text().split()[0])), signal.SIGQUIT)
            eventually(f"PostgreSQL on {self.name} ends", lambda: not pid_file.exists())

    def sql(self, statement):
        """Returns the result, or nothing after an error or a warning."""
        url = f"postgresql://postgres:CHANGE-SUPERUSER@127.0.0.1:{self.port}/postgres"
        outcome = attempt(self.programs / "psql", "-XqAt", "-c", statement, url)
        return "" if outcome.returncode or outcome.stderr else outcome.stdout.strip()

    def is_primary(self):
        return self.sql("select pg_is_in_recovery()") == "f"

    def has_standbys(self):
        """Tells whether both others stream from it, and Patroni has recorded which of them it may promote."""
        recorded = json.loads(get(self.member.consul_port, "/v1/kv/service/main/sync?raw") or "{}").get("sync_standby")
        streaming = self.sql("select application_name, sync_state from pg_stat_replication").split()
        return len(streaming) == 2 and f"{recorded}|sync" in streaming

    def reign(self):
        """Returns what a lost lock or a demotion would change."""
        [key] = json.loads(get(self.member.consul_port, "/v1/kv/service/main/leader"))
        return key["Session"], key["CreateIndex"], self.started()

    def started(self):
        return self.sql("select pg_postmaster_start_time()")

    def failsafe_hosts(self):
        return json.loads(get(self.member.consul_port, "/v1/kv/service/main/failsafe?raw") or "{}")

    def insert(self):
        """Returns a new row if its commit is acknowledged."""
        return self.sql(f"insert into written values ('{uuid.uuid4()}') returning id")

    def rows(self):
        return set(self.sql("select id from written").split())


@contextmanager
def writing(hosts):
    """Offers rows to all hosts, and yields a growing list of the acknowledged ones, each with its host."""
    acknowledged, done = [], threading.Event()

    def write():
        while not done.wait(0.1):
            for host in hosts:
                if row := host.insert():
                    acknowledged.append((host, row))

    with ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            yield acknowledged
        finally:
            done.set()
        writer.result()


class Patroni(TrioCase):
    def test_the_primary_outlasts_a_killed_leader(self):
        leader, *others = self.roles()
        primary, *_ = self.cluster(*others, leader)
        reign = primary.reign()
        self.assertTrue(leader.leads())
        leader.kill()
        # By then, a session that the new leader failed to renew would have ended.
        self.assert_takes_rows(primary, 1.5 * TTL)
        self.assertEqual(primary.reign(), reign)

    def test_failsafe_mode_keeps_the_primary_without_a_quorum(self):
        leader, second, third = self.roles()
        primary, *standbys = self.cluster(second, third, leader)
        eventually("Patroni has listed all hosts", lambda: len(primary.failsafe_hosts()) == 3)
        started = primary.started()
        leader.kill()
        third.kill()
        self.assert_takes_rows(primary, OUTAGE)
        self.assertFalse(second.serves())

        leader.start()
        third.start()
        self.until_serving(self.members)
        self.assert_takes_rows(primary, TTL)
        self.assertEqual(primary.started(), started)
        self.assertEqual(get(leader.consul_port, "/v1/kv/service/main/leader?raw"), primary.name)
        self.assertFalse(any(standby.is_primary() for standby in standbys))

    def test_failsafe_mode_keeps_the_primary_without_its_member(self):
        primary, *standbys = self.cluster(*self.roles())
        eventually("Patroni has listed all hosts", lambda: len(primary.failsafe_hosts()) == 3)
        primary.member.kill()
        self.assert_takes_rows(primary, OUTAGE)
        self.assertFalse(any(standby.is_primary() for standby in standbys))

    def test_no_acknowledged_row_is_lost_when_the_host_of_the_primary_and_the_leader_dies(self):
        former, *standbys = hosts = self.cluster(*self.roles())
        with writing(hosts) as acknowledged:
            eventually("the primary takes rows", lambda: len(acknowledged) >= 20)
            former.member.kill()
            former.crash()
            eventually("a successor takes rows", lambda: sum(host in standbys for host, _ in acknowledged) >= 20)
        successor, rows = acknowledged[-1][0], {row for _, row in acknowledged}
        self.assertEqual({host.name for host, _ in acknowledged}, {former.name, successor.name})
        self.assertEqual(rows - successor.rows(), set())

        former.member.start()
        former.start()
        eventually("the former primary catches up", lambda: rows <= former.rows())
        self.assertFalse(former.is_primary())

    def assert_takes_rows(self, primary, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.assertTrue(primary.insert(), "the primary refused a row")
            time.sleep(0.2)

    def cluster(self, *members):
        """Returns a running host for each member. The first has the primary."""
        primary, *standbys = hosts = [Host(self, member) for member in members]
        primary.start()
        eventually("there is a primary", primary.is_primary)
        for standby in standbys:
            standby.start()
        eventually("it has two standbys", primary.has_standbys)
        primary.sql("create table written (id uuid)")
        return hosts
