"""The container image, as the guide and the Kubernetes manifest run it."""

import re
import shlex
import signal

from asking import until_confirmed, until_leader
from dist import example, packaged, run
from hosts import ROOT, eventually
from podman import IMAGE, Container, PodmanCase

GUIDE = "docs/guide/containers.md"
ALONE = ("--env=FOLKMOOT_NAME=alone", "--env=FOLKMOOT_BIND=127.0.0.1")
# Unlike Podman, Docker and Kubernetes give a read-only container no writable /run or /tmp.
READ_ONLY = ("--read-only", "--read-only-tmpfs=false")
CONFINED = (*READ_ONLY, "--cap-drop=ALL", "--security-opt=no-new-privileges")


class Image(PodmanCase):
    def test_the_guides_commands_run_a_member_that_is_not_root(self):
        docker = f'docker() {{ {shlex.join(self.podman)} "$1" $([ "$1" != run ] || echo --network=none) "${{@:2}}"; }}'
        script = example(GUIDE, "sh", "docker load") + example(GUIDE, "sh", "--name alice")
        run("bash", "-euc", f"{docker}\n{script}", cwd=packaged("SHA256SUMS").parent)
        alice = Container("alice", self.podman)
        until_leader([alice]).run("say", "hello")
        until_confirmed([alice], "hello")
        self.assertEqual(set(run(*self.podman, "top", "alice", "user").split()), {"USER", "folkmoot"})
        self.assertEqual(alice.execute("stat", "-c", "%u %a", ".", "data").stdout, "65532 700\n65532 700\n")
        script = example(GUIDE, "sh", "folkmoot backup")
        restored = run("bash", "-euc", f"{docker}\n{script}", cwd=self.work)
        self.assertIn("It is restored in /var/lib/folkmoot/data", restored)
        self.assertNotIn("folkmoot@", restored)
        self.assertEqual(alice.stop(), 0)

    def test_a_member_that_waits_stops_cleanly_even_as_process_1(self):
        founder = ["--voters=3", *(f"--leader=127.0.0.1:{port}" for port in (8000, 8001, 8002))]
        for name, options in {"child": [], "first": ["--entrypoint=folkmoot"]}.items():
            member = self.launch(name, *ALONE, *CONFINED, *options, command=founder)
            eventually("it waits", lambda it=member: "waiting for" in it.attempt("status").stderr)
            self.assertEqual(member.stop(), 0)

    def test_the_console_works_as_the_guide_says(self):
        command = ["run", "--rm", "-i", "--network=none", *ALONE, "--env=FOLKMOOT_HEADLESS=0", IMAGE]
        self.assertIn("42", run(*self.podman, *command, input="@calc 6*7\n"))

    def test_checks_and_jobs_run_and_leave_no_zombies(self):
        checks = ["--voters=1", "--check-interval=0.5", "--host-check=(true &); echo >>/tmp/checks"]
        job = ["--", "sh", "-c", "(true &); folkmoot say working; exec sleep 1000"]
        member = self.launch("alone", *ALONE, command=["run", "--on-leader", *checks, *job])
        until_confirmed([member], "working")
        eventually("it has checked often", lambda: len(member.execute("cat", "/tmp/checks").stdout) > 3)
        eventually("it has no zombie", lambda: "Z" not in run(*self.podman, "top", "alone", "state"))
        self.assertEqual(member.stop(), 128 + signal.SIGTERM)

    def test_the_manifests_probes_work_on_volumes_as_kubernetes_makes_them(self):
        manifest = (ROOT / "examples/kubernetes/oncall.yaml").read_text()
        probes = re.findall(r"command: \[(.*)\]", manifest)
        started, live, ready = (words.replace('"', "").split(", ") for words in probes)
        settings = dict(re.findall(r'name: (FOLKMOOT_\w+), value: "?([^" ]+)', manifest))
        names = settings["FOLKMOOT_LEADER"].split(",")
        run(self.tarball() / "bin/folkmoot", "secret", "new", self.work / "secret")
        run("chown", "0:65532", self.work / "secret")
        run("chmod", "440", self.work / "secret")

        def pod(address):
            name = address.split(".")[0]
            run("install", "-d", "-m", "2770", "-g", "65532", self.work / name)
            options = [f"--env={key}={value.replace('$(FOLKMOOT_NAME)', name)}" for key, value in settings.items()]
            options += [f"--volume={self.work / name}:/var/lib/folkmoot", f"--env=FOLKMOOT_NAME={name}"]
            # Some clusters choose the user, which the image then does not know.
            options += [f"--volume={self.work}/secret:/etc/folkmoot/secret:ro", "--user=100123:0", "--group-add=65532"]
            return self.launch(address, "--passwd=false", *CONFINED, *options)

        first = pod(names[0])
        eventually("it has started", lambda: first.execute(*started).returncode == 0)
        self.assertEqual(first.execute(*live).returncode, 0)
        self.assertIn("503", first.execute(*ready).stderr)
        for member in [first, *map(pod, names[1:])]:
            eventually(f"{member.name} is ready", lambda member=member: member.execute(*ready).returncode == 0)

        # Without `OnRootMismatch`, each start opens all files to the group.
        first.kill()
        self.remove(first)
        run("chmod", "-R", "g+rwX", self.work / names[0].split(".")[0])
        first = pod(names[0])
        eventually("it is ready again", lambda: first.execute(*ready).returncode == 0)
