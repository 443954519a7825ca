"""The Kubernetes manifest at a real API server, without nodes. test_image.py runs the pods."""

import json
import secrets
import shutil
import subprocess

from dist import PackagesCase, attempt, example, run
from hosts import ROOT, eventually

GUIDE = "docs/guide/containers.md"
MANIFEST = ROOT / "examples/kubernetes/oncall.yaml"
PODS = ["pod/oncall-0", "pod/oncall-1", "pod/oncall-2"]


class Manifest(PackagesCase):
    def test_the_server_refuses_a_misspelt_field_in_each_object(self):
        check = [*self.kubectl, "apply", "--validate=strict", "--dry-run=server", "--filename=-"]
        run(*check, input=MANIFEST.read_text())
        for field in ("publishNotReadyAddresses", "podManagementPolicy", "maxUnavailable"):
            outcome = attempt(*check, input=MANIFEST.read_text().replace(field, field[:-1]))
            self.assertEqual(outcome.returncode, 1)
            self.assertIn("Error from server (BadRequest)", outcome.stderr)
            self.assertIn(f'unknown field "spec.{field[:-1]}"', outcome.stderr)

    def test_the_guide_makes_three_restricted_pods_of_which_one_can_be_evicted(self):
        run(*self.kubectl, "label", "ns/default", "pod-security.kubernetes.io/enforce=restricted")
        shutil.copy(MANIFEST, self.work)
        script = f"PATH={self.tarball()}/bin:$PATH\n{example(GUIDE, 'sh', 'kubectl apply')}"
        printed = run(*self.inside, "bash", "-euc", script, cwd=self.work)
        self.assertIn(example(GUIDE, "text", "service/oncall"), printed)

        self.serve(
            "kube-controller-manager",
            f"--kubeconfig={self.work}/config",
            "--controllers=statefulset,disruption,serviceaccount",
            "--leader-elect=false",
            "--secure-port=0",
        )
        eventually("all pods exist before any is ready", lambda: self.get("pods", "name") == PODS)
        for pod in PODS:
            self.report_ready(pod)
        allowed = "jsonpath={.status.disruptionsAllowed}"
        eventually("the budget spares one pod", lambda: self.get("pdb/oncall", allowed) == ["1"])
        self.assertEqual(self.evict("oncall-0").returncode, 0)
        self.assertIn("would violate the pod's disruption budget", self.evict("oncall-1").stderr)

    def setUp(self):
        """Starts etcd and the API server on their usual ports, in a network with only loopback."""
        super().setUp()
        self.network, self.servers = self.namespace(), []
        self.inside = ["ip", "netns", "exec", self.network]
        self.inside += ["env", f"HOME={self.work}", f"KUBECONFIG={self.work}/config"]
        self.kubectl = [*self.inside, "kubectl", "--warnings-as-errors"]
        token = secrets.token_hex()
        (self.work / "tokens").write_text(f"{token},admin,admin,system:masters\n")
        run("openssl", "genrsa", "-out", self.work / "accounts.key")
        self.serve("etcd")
        self.serve(
            "kube-apiserver",
            "--etcd-servers=http://127.0.0.1:2379",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            # The reconciler refuses to advertise loopback.
            "--endpoint-reconciler-type=none",
            "--cert-dir=.",
            "--token-auth-file=tokens",
            "--service-account-issuer=https://localhost",
            "--service-account-key-file=accounts.key",
            "--service-account-signing-key-file=accounts.key",
        )
        cluster = {"server": "https://127.0.0.1:6443", "certificate-authority": "apiserver.crt"}
        config = {
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "admin", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
            "current-context": "test",
        }
        (self.work / "config").write_text(json.dumps(config))
        eventually("the API server is ready", lambda: self.get("ns/default", "name"))

    def serve(self, program, *options):
        log = self.work / f"{program}.log"
        with log.open("w") as file:
            streams = {"stdout": file, "stderr": subprocess.STDOUT}
            process = self.start(self.network, program, *options, cwd=self.work, **streams)
        self.servers.append((process, log))

    def get(self, what, output):
        """Returns the words that `kubectl get` prints. A server that has ended fails the test."""
        for process, log in self.servers:
            self.assertIsNone(process.poll(), log.read_text()[-2000:])
        return attempt(*self.kubectl, "get", what, f"--output={output}").stdout.split()

    def report_ready(self, pod):
        """Stands in for the pod's kubelet."""
        status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        patch = json.dumps({"status": status})
        run(*self.kubectl, "patch", pod, "--subresource=status", "--patch", patch)

    def evict(self, name):
        """Sends the request of `kubectl drain`."""
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        path = f"/api/v1/namespaces/default/pods/{name}/eviction"
        return attempt(*self.kubectl, "create", "--raw", path, "-f-", input=json.dumps(body))
