"""The Compose file, started by Docker Compose through the socket of a Podman service."""

import os
import signal
import subprocess

from asking import until_confirmed, until_leader
from dist import attempt, example, run
from hosts import ROOT, eventually
from podman import Container, PodmanCase

GUIDE = "docs/guide/containers.md"


class ComposeFile(PodmanCase):
    def test_the_guides_group_survives_a_killed_leader_and_new_containers(self):
        self.follow("compose up")
        until_leader(self.members)
        self.assertIn("3 (fixed at 3): alpha, beta, gamma", self.follow("folkmoot status"))
        self.follow("compose exec alpha folkmoot say")
        until_confirmed(self.members, "db1 is out of disk")
        ids = [member.status()["id"] for member in self.members]

        # The guide kills gamma as the leader.
        leader = until_leader(self.members)
        if leader is not self.gamma:
            leader.run("step-down", "gamma")
        self.follow("compose kill")
        texts = ["db1 is out of disk", "gamma is down"]
        until_confirmed([self.alpha, self.beta], *texts)
        self.follow("compose start")
        until_confirmed(self.members, *texts)

        self.compose("stop")
        for member in self.members:
            self.assertEqual(member.inspect()["State"]["ExitCode"], 0)
        self.compose("down")
        self.compose("up", "--detach")
        until_leader(self.members).run("say", "again")
        until_confirmed(self.members, *texts, "again")
        self.assertEqual([member.status()["id"] for member in self.members], ids)

    def test_members_find_each_other_when_all_addresses_change(self):
        self.compose("up", "--detach")
        until_leader(self.members).run("say", "before")
        before = self.member_addresses()
        self.compose("rm", "--stop", "--force")
        self.compose("up", "--detach")
        self.assertFalse(before & self.member_addresses())
        until_leader(self.members).run("say", "after")
        until_confirmed(self.members, "before", "after")

    def test_a_member_that_has_lost_its_volume_catches_up_and_votes_again(self):
        self.compose("up", "--detach")
        until_leader(self.members).run("say", "before")
        self.compose("rm", "--stop", "--force", "alpha")
        run(*self.podman, "volume", "rm", "folkmoot_alpha")
        self.compose("up", "--detach", "--no-recreate")
        until_confirmed(self.members, "before")
        eventually("it has the lost member's seat", lambda: self.beta.status().get("missing") == [])
        self.compose("kill", "gamma")
        until_leader([self.alpha, self.beta])

    def test_a_member_is_healthy_while_it_waits_or_lacks_a_quorum_but_not_while_it_hangs(self):
        alpha = self.alpha
        self.compose("up", "--detach", "alpha")
        eventually("it waits", lambda: "waiting for" in alpha.attempt("status").stderr)
        self.assertTrue(alpha.is_healthy())
        self.compose("up", "--detach", "beta", "gamma")
        until_leader(self.members)
        self.assertTrue(alpha.is_healthy())
        self.compose("kill", "beta", "gamma")
        eventually("it has no quorum", lambda: alpha.status().get("quorum") is False)
        self.assertTrue(alpha.is_healthy())

        process = int(run("pgrep", "--parent", str(alpha.inspect()["State"]["Pid"]), "folkmoot"))
        os.kill(process, signal.SIGSTOP)
        self.assertFalse(alpha.is_healthy())
        os.kill(process, signal.SIGCONT)
        eventually("it is healthy again", alpha.is_healthy)

    def setUp(self):
        super().setUp()
        socket = f"unix://{self.work}/podman.sock"
        command = [*self.podman, "system", "service", "--time=0", socket]
        service = self.enterContext(subprocess.Popen(command))
        self.addCleanup(service.kill)
        # Nothing in the caller's environment or home may send Compose to another engine.
        variables = {"PATH": os.environ["PATH"], "HOME": str(self.work), "DOCKER_HOST": socket}
        folder = ROOT / "examples/compose"
        self.options = {"env": variables, "cwd": folder, "stdin": subprocess.DEVNULL}
        eventually("Podman answers", self.is_serving)
        names = ("alpha", "beta", "gamma")
        self.members = [Container(f"folkmoot-{name}-1", self.podman) for name in names]
        self.alpha, self.beta, self.gamma = self.members

    def is_serving(self):
        return attempt("docker-compose", "ls", **self.options).returncode == 0

    def compose(self, *words):
        return run("docker-compose", *words, **self.options)

    def follow(self, words):
        """Runs the guide's block of commands that has these words."""
        script = example(GUIDE, "sh", words).replace("docker compose", "docker-compose")
        return run("bash", "-euc", script, **self.options)

    def member_addresses(self):
        networks = (member.inspect()["NetworkSettings"]["Networks"] for member in self.members)
        return {network["folkmoot_default"]["IPAddress"] for network in networks}
