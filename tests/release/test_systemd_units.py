"""What docs/guide/systemd.md promises about the two units, on hosts with real systemd."""

import itertools
import json
import re
import time

from hosts import ROOT, SERVERS, HostsCase, eventually, package, released_package

MEMBER, JOB = "folkmoot@trial", "folkmoot-job@trial"
SETTINGS = "/etc/folkmoot/trial.env"
ONE_VOTER = "FOLKMOOT_VOTERS=1\nFOLKMOOT_PORT=8000\nFOLKMOOT_LEADER=127.0.0.1:8000\n"

# A job that takes a second to tidy up, which a SIGTERM to its whole cgroup would cut short.
TIDY_JOB = """#!/bin/sh
trap 'sleep 1 && echo tidied up; trap - TERM; kill $$' TERM
echo "began with <$1> <$2>"
folkmoot say "working on $FOLKMOOT_NAME"
while :; do sleep 0.1; done
"""


class OneHost(HostsCase):
    def setUp(self):
        super().setUp()
        self.host = self.boot("alpha")
        self.host.install(package())

    def drop_in(self, unit, directives):
        self.host.write(f"/etc/systemd/system/{unit}.service.d/override.conf", f"[Service]\n{directives}\n")
        self.host.run("sudo systemctl daemon-reload")

    def until_state(self, unit, state):
        eventually(f"{unit} is {state}", lambda: self.host.show(unit, "SubState") == state)

    def until_logged(self, unit, text, times=1):
        eventually(f"{unit} logs {text!r}", lambda: self.host.journal(unit).count(text) >= times)

    def assert_refused(self, unit, message):
        earlier = self.host.journal(unit, "err")
        code, output = self.host.attempt(f"sudo systemctl restart {unit}")
        self.assertNotEqual(code, 0)
        self.assertIn("systemctl status", output)
        # A unit that is about to restart is `activating`.
        self.assertEqual(self.host.show(unit, "ActiveState"), "failed")
        eventually("it is logged as an error", lambda: message in self.host.journal(unit, "err").removeprefix(earlier))
        self.assertIn(message, self.host.attempt(f"sudo systemctl status --full {unit}")[1])


class Member(OneHost):
    def test_systemd_finds_no_fault_and_little_exposure(self):
        for unit in MEMBER, JOB:
            self.assertEqual(self.host.run(f"systemd-analyze verify --man=no {unit}.service"), "")
            self.host.run(f"systemd-analyze security --offline=true --threshold=20 {unit}.service")

    def test_root_restores_a_backup_that_the_service_can_open(self):
        blocks = re.findall(r"```sh\n(.*?)```", (ROOT / "docs/guide/systemd.md").read_text(), re.DOTALL)
        (restore,) = [block for block in blocks if "folkmoot restore" in block]
        self.host.run(blocks[0])
        self.host.run(f"sudo systemctl start {MEMBER}")
        file_id = self.host.run("echo notes | sudo folkmoot send - 2>/dev/null").strip()
        self.host.run("sudo folkmoot say saved")
        eventually("it is confirmed", lambda: self.host.has_confirmed("trial", "saved"))
        self.host.run("sudo folkmoot backup trial.db")
        on_a_new_host = f"sudo systemctl stop folkmoot@trial; sudo rm -r /var/lib/folkmoot\n{restore}"
        # systemd changes no owners within a directory that is already the service's.
        in_its_own_directory = re.sub("systemctl clean.*trial", "find /var/lib/folkmoot -mindepth 2 -delete", restore)
        for script in restore, on_a_new_host, in_its_own_directory:
            takeover = re.search("`(folkmoot takeover [^`]*)`", self.host.run(script))[1]
            self.host.run(f"sudo {takeover}")
            self.until_quorum([self.host], "trial")
            self.assertEqual(self.host.run(f"sudo folkmoot fetch {file_id} --output -"), "notes\n")

    def test_the_trial_in_the_manual_leaves_nothing_in_the_way_of_a_real_group(self):
        manual = (ROOT / "docs/guide/systemd.md").read_text()
        self.host.run(re.search(r"```sh\n(.*?)```", manual, re.DOTALL)[1])
        self.host.run(
            "folkmoot init oncall alpha; sudo install -m 640 -g folkmoot oncall.env oncall.secret /etc/folkmoot/\n"
            "sudo systemctl enable --now folkmoot@oncall"
        )
        self.until_quorum([self.host], "oncall")
        self.host.run("sudo folkmoot say hello")

        # Whoever gives the trial voters all the same is told why that fails, and the manual has the way out.
        self.host.run("sudo systemctl stop folkmoot@oncall")
        self.host.write(SETTINGS, ONE_VOTER)
        self.assertFalse(self.host.succeeds(f"sudo systemctl start {MEMBER}"))
        self.until_logged(MEMBER, "a group without --voters")
        self.host.run(re.search(r"## Starting afresh.*?```sh\n(.*?)```", manual, re.DOTALL)[1])
        self.until_quorum([self.host], "trial")

    def test_wrong_settings_end_in_a_failed_unit_that_names_the_mistake(self):
        self.host.run("sudo folkmoot secret new /etc/folkmoot/root.secret")
        mistakes = [
            (None, SETTINGS),
            ("FOLKMOOT_PORT=8000\nexport FOLKMOOT_WEB=8080\n", "export"),
            ("\ufeffFOLKMOOT_PORT=8000\n", "byte order mark"),
            ("FOLKMOOT_PORT=eighty\n", "eighty"),
            ("FOLKMOOT_SECRET_FILE=/etc/folkmoot/root.secret\n", "root.secret"),
        ]
        for (settings, message), unit in itertools.product(mistakes, (MEMBER, JOB)):
            with self.subTest(settings=settings, unit=unit):
                if settings:
                    self.host.write(SETTINGS, f"{settings}FOLKMOOT_JOB=true\n", mode="600")
                self.assert_refused(unit, message)
        self.host.write(SETTINGS, ONE_VOTER)
        self.assert_refused(JOB, "add FOLKMOOT_JOB")
        self.host.run(f"sudo systemctl restart {MEMBER}")

    def test_a_drop_in_may_complete_the_settings_but_not_replace_their_file(self):
        self.host.run("sudo folkmoot secret new /etc/folkmoot/s; sudo chgrp folkmoot /etc/folkmoot/s")
        self.host.run("sudo chmod 640 /etc/folkmoot/s")
        self.host.write(SETTINGS, "FOLKMOOT_BIND=0.0.0.0\n")
        for directives in (
            "Environment=FOLKMOOT_SECRET_FILE=/etc/folkmoot/s",
            "ExecStart=\nExecStart=/usr/bin/folkmoot --headless --secret-file /etc/folkmoot/s",
        ):
            self.drop_in(MEMBER, directives)
            self.host.run(f"sudo systemctl restart {MEMBER}; sudo systemctl reload {MEMBER}")
        self.host.run(f"sudo rm {SETTINGS}")
        self.assertFalse(self.host.succeeds(f"sudo systemctl restart {MEMBER}"))
        self.until_state(MEMBER, "failed")

    def test_a_reload_rereads_the_secret_and_says_that_settings_need_a_restart(self):
        secret = "/etc/folkmoot/trial.secret"
        self.host.run(f"folkmoot secret new s; sudo install -m 640 -g folkmoot s {secret}")
        self.host.write(SETTINGS, f"FOLKMOOT_SECRET_FILE={secret}\n")
        self.host.run(f"sudo systemctl start {MEMBER}")
        process = self.host.show(MEMBER, "MainPID")
        self.host.run(f"sudo folkmoot secret add {secret}; echo '# rotated' | sudo tee -a {SETTINGS}")
        self.host.run(f"sudo systemctl reload {MEMBER}")
        eventually("it has both secrets", lambda: len(self.host.status("trial")["secrets"]) == 2)

        self.host.run(f"echo FOLKMOOT_WEB=8080 | sudo tee -a {SETTINGS}")
        self.assertFalse(self.host.succeeds(f"sudo systemctl reload {MEMBER}"))
        self.until_logged(MEMBER, f"run systemctl restart {MEMBER}")
        self.host.run(f"sudo sed -i /WEB/d {SETTINGS}; sudo systemctl reload {MEMBER}")
        self.assertEqual(self.host.show(MEMBER, "MainPID"), process)
        self.host.run(f"sudo systemctl stop {MEMBER}")
        self.assertEqual(self.host.show(MEMBER, "ActiveState"), "inactive")

    def test_the_pause_grows_until_an_operator_or_a_healthy_run_resets_it(self):
        self.host.write(SETTINGS, "FOLKMOOT_BIND=10.78.0.99\nFOLKMOOT_PORT=8000\nFOLKMOOT_INSECURE=1\n")
        self.assertFalse(self.host.succeeds(f"sudo systemctl start {MEMBER}"))
        self.until_logged(MEMBER, "pausing for 8 s")
        self.assertEqual(self.pauses(), [2, 4, 8])
        self.assertRegex(self.host.show(MEMBER, "StatusText"), "pausing for 8 s")
        failures = self.times_of("status=5")
        for pause, (earlier, later) in zip([2, 4, 6], itertools.pairwise(failures), strict=True):
            self.assertGreaterEqual(later - earlier, pause)

        self.assertFalse(self.host.succeeds(f"sudo systemctl restart {MEMBER}"))
        self.assertLess(self.times_of("status=5")[-1] - self.times_of("pausing for 8 s")[0], 8)
        self.until_logged(MEMBER, "pausing for 4 s", times=2)
        self.assertEqual(self.pauses(), [2, 4, 8, 2, 4])

        self.host.run("sudo ip address add 10.78.0.99/24 dev eth0")
        self.until_state(MEMBER, "running")
        # Only time makes a run healthy. It also shows that the member feeds the watchdog.
        process, before = self.host.show(MEMBER, "MainPID"), self.pauses()
        time.sleep(31)
        self.host.run(f"sudo kill -KILL {process}")
        eventually("it is back", lambda: self.host.show(MEMBER, "MainPID") not in ("0", process))
        self.assertEqual(self.pauses(), before)

    def test_the_pause_is_bounded_and_a_stop_during_it_is_no_failure(self):
        self.host.write(SETTINGS, "FOLKMOOT_DATA_DIR=/srv/missing\n")
        self.drop_in(MEMBER, "RestartSec=0")
        # The shorter pauses would take a minute together.
        self.host.write("/usr/sbin/sleep", '#!/bin/sh\n[ "$1" -lt 60 ] || exec /usr/bin/sleep "$1"\n', mode="755")
        self.assertFalse(self.host.succeeds(f"sudo systemctl start {MEMBER}"))
        self.until_logged(MEMBER, "pausing for 60 s")
        self.assertEqual(self.pauses(), [2, 4, 8, 16, 32, 60])
        self.assertIn("status=6", self.host.journal(MEMBER))
        self.host.run(f"sudo systemctl stop {MEMBER}")
        self.assertEqual(self.host.show(MEMBER, "ActiveState"), "inactive")

    def pauses(self):
        return [int(seconds) for seconds in re.findall(r"pausing for (\d+) s", self.host.journal(MEMBER))]

    def times_of(self, text):
        entries = map(json.loads, self.host.run(f"sudo journalctl --output json --unit {MEMBER}").splitlines())
        return [int(entry["__MONOTONIC_TIMESTAMP"]) / 1e6 for entry in entries if text in entry["MESSAGE"]]


class Job(OneHost):
    def start_job(self, script, settings=""):
        self.host.write("/usr/local/bin/job", script, mode="755")
        self.host.write(SETTINGS, f'{ONE_VOTER}FOLKMOOT_JOB=/usr/local/bin/job --title "Daily report"\n{settings}')
        self.host.run(f"sudo systemctl enable --now {JOB}")

    def test_a_reload_leaves_the_job_alone_and_a_stop_lets_it_tidy_up(self):
        self.start_job(TIDY_JOB)
        self.until_logged(JOB, "began with <--title> <Daily report>")
        eventually("the job reaches its member", lambda: self.host.has_confirmed("trial", "working on alpha"))
        self.host.run(f"sudo systemctl reload {JOB}; sudo folkmoot say reloaded")
        eventually("the member goes on", lambda: self.host.has_confirmed("trial", "reloaded"))
        self.host.run(f"sudo systemctl stop {JOB}")
        self.assertEqual(self.host.show(JOB, "ActiveState"), "inactive")
        self.until_logged(JOB, "tidied up")
        self.assertEqual(self.host.journal(JOB).count("began with"), 1)
        self.assertNotIn("is ignored", self.host.journal(JOB))

    def test_a_job_that_ignores_sigterm_is_killed_and_leaves_no_failed_unit(self):
        self.start_job("#!/bin/sh\ntrap '' TERM\necho began\nexec sleep 1000\n")
        self.until_logged(JOB, "began")
        self.host.run(f"sudo systemctl stop {JOB}")
        self.assertEqual(self.host.show(JOB, "ActiveState"), "inactive")
        self.assertFalse(self.host.succeeds("pgrep --uid folkmoot"))

    def test_it_restarts_after_a_stray_sigterm(self):
        self.start_job(TIDY_JOB)
        self.until_logged(JOB, "began with")
        self.host.run(f"sudo kill {self.host.show(JOB, 'MainPID')}")
        self.until_logged(JOB, "began with", times=2)

    def test_no_exit_code_of_a_member_ends_the_restarts_when_it_is_the_jobs(self):
        count = "$STATE_DIRECTORY/count"
        script = f"#!/bin/sh\necho >>{count}\ncase $(wc -l <{count}) in 1) exit 2 ;; 2) exit 7 ;; esac\n"
        self.start_job(script, "FOLKMOOT_RESTART=never\n")
        self.until_logged(JOB, "restart counter is at 3")
        self.assertRegex(self.host.journal(JOB), r"(?s)status=2/.*status=7/")

    def test_either_unit_replaces_the_other_as_the_same_member(self):
        self.start_job(TIDY_JOB)
        self.until_quorum([self.host], "trial")
        member = self.host.status("trial")["id"]
        for started, stopped in (MEMBER, JOB), (JOB, MEMBER):
            self.host.run(f"sudo systemctl start {started}")
            self.until_quorum([self.host], "trial")
            self.assertEqual(self.host.status("trial")["id"], member)
            self.assertEqual(self.host.show(stopped, "ActiveState"), "inactive")

    def test_an_upgrade_restarts_both_kinds_and_a_purge_stops_and_disables_them(self):
        self.start_job(TIDY_JOB)
        self.host.write("/etc/folkmoot/chat.env", "FOLKMOOT_PORT=8001\n")
        self.host.run("sudo systemctl enable --now folkmoot@chat")
        before = {unit: self.host.show(unit, "MainPID") for unit in (JOB, "folkmoot@chat")}
        self.host.install(package())
        for unit, process in before.items():
            self.assertNotIn(self.host.show(unit, "MainPID"), ("0", process))
        self.host.run("sudo apt-get remove --yes folkmoot")
        self.assertFalse(self.host.succeeds("pgrep --uid folkmoot"))
        self.host.run("sudo apt-get purge --yes folkmoot")
        self.assertEqual(self.host.run("systemctl --failed --no-legend; find /etc/systemd -name 'folkmoot*'"), "")


class Upgrade(HostsCase):
    def test_it_spares_a_member_whose_settings_would_be_refused(self):
        host = self.boot("alpha")
        host.install(released_package())
        host.write(SETTINGS, ONE_VOTER)
        host.run(f"sudo systemctl start {MEMBER}")
        process = host.show(MEMBER, "MainPID")
        host.write(SETTINGS, ONE_VOTER + "export FOLKMOOT_WEB=8080\n")
        self.assertRegex(host.install(package()), r"(?s)export.*still runs the former version")
        self.assertEqual(host.show(MEMBER, "MainPID"), process)

    def test_it_spares_a_member_with_a_value_that_only_the_former_version_takes(self):
        host = self.boot("alpha")
        host.install(released_package())
        host.write("/etc/extra.env", "FOLKMOOT_KEEP=6m\n")
        groups = {
            "plain": ("FOLKMOOT_KEEP=6m\n", ""),
            "completed": ("FOLKMOOT_KEEP=6m\n", "Environment=RUST_LOG=info"),
            "variable": ("", 'Environment="TITLE=a b" FOLKMOOT_FILE_EXPIRY=6m'),
            "file": ("", "EnvironmentFile=/etc/extra.env"),
            "command": ("", "ExecStart=\nExecStart=/usr/bin/folkmoot --headless --keep 6m"),
            "sound": ("FOLKMOOT_KEEP=6min\n", 'Environment="FOLKMOOT_NOTIFY=echo a b"'),
        }
        for port, (group, (settings, directives)) in enumerate(groups.items(), 8001):
            host.write(f"/etc/folkmoot/{group}.env", f"FOLKMOOT_VOTERS=1\nFOLKMOOT_PORT={port}\n{settings}")
            host.write(f"/etc/systemd/system/folkmoot@{group}.service.d/override.conf", f"[Service]\n{directives}\n")
            host.run(f"sudo systemctl daemon-reload; sudo systemctl start folkmoot@{group}")
        before = {group: host.show(f"folkmoot@{group}", "MainPID") for group in groups}
        self.assertEqual(host.install(package()).count("write 6min"), len(groups) - 1)
        for group, process in before.items():
            with self.subTest(group=group):
                self.assertEqual(host.show(f"folkmoot@{group}", "ActiveState"), "active")
                self.assertEqual(host.show(f"folkmoot@{group}", "MainPID") == process, group != "sound")


class ThreeHosts(HostsCase):
    def test_status_and_journal_follow_the_leader_the_work_and_the_quorum(self):
        hosts = [self.boot(name) for name in SERVERS]
        hosts[0].install(package())
        hosts[0].run("folkmoot init trial alpha beta gamma; echo FOLKMOOT_JOB=sleep infinity >>trial.env")
        for host in hosts[1:]:
            host.install(package())
            host.run("scp -p 'alpha:trial.*' .")
        for host in hosts:
            host.run("sudo install -m 640 -g folkmoot trial.env trial.secret /etc/folkmoot/")
            host.run(f"sudo systemctl enable --now {JOB}")

        first = self.until_one_works(hosts)
        first.run(f"sudo systemctl stop {JOB}")
        self.assertEqual(first.show(JOB, "ActiveState"), "inactive")
        others = [host for host in hosts if host is not first]
        second = self.until_one_works(others)
        (last,) = (host for host in others if host is not second)
        news = f"(?s)leader: {second.name}.*work: on {second.name}"
        eventually("the status names it", lambda: re.search(news, last.show(JOB, "StatusText")))
        eventually("the journal names it", lambda: re.search(news, last.journal(JOB, "info")))

        warnings = last.journal(JOB, "warning")
        second.control("cut")
        eventually("the status shows it", lambda: "quorum: no" in last.show(JOB, "StatusText"))
        eventually("it is a warning", lambda: "quorum: no" in last.journal(JOB, "warning").removeprefix(warnings))
        first.run(f"sudo systemctl start {JOB}")
        eventually("the status recovers", lambda: "quorum: yes" in last.show(JOB, "StatusText"))
        self.until_one_works([first, last])
        self.assertNotRegex(last.journal(JOB), r"(?m)^(<\d>|\d{4}-\d\d-\d\dT)")

    def until_one_works(self, hosts):
        def worker():
            leader = self.until_quorum(hosts, "trial")
            working = [host for host in hosts if host.succeeds("pgrep --uid folkmoot --exact sleep")]
            return working == [leader] and leader

        return eventually("the leader alone runs the job", worker)
