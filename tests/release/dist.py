"""The packages in MESH_DIST, the examples in the manual, and a place to try them."""

import os
import re
import secrets
import subprocess
import tempfile
import unittest
from pathlib import Path

from hosts import PATIENCE, ROOT

# Each architecture, with its name in Debian and in images.
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


def packaged(pattern):
    """Returns the one package with such a name."""
    found = list(Path(os.environ["MESH_DIST"]).resolve().glob(pattern))
    if len(found) != 1:
        raise AssertionError(f"MESH_DIST has {len(found)} files like {pattern}")
    return found[0]


def examples(page, language):
    """Returns the blocks of code in a page of the manual."""
    return re.findall(rf"^```{language}\n(.*?)^```", (ROOT / page).read_text(), re.DOTALL | re.MULTILINE)


def example(page, language, words):
    """Returns the one block of code in a page that has these words."""
    found = [block for block in examples(page, language) if words in block]
    if len(found) != 1:
        raise AssertionError(f"{page} has {len(found)} blocks of {language} with `{words}`")
    return found[0]


def attempt(*command, **options):
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, **options)


def run(*command, **options):
    """Returns the stdout of a command that must succeed."""
    outcome = attempt(*command, **options)
    if outcome.returncode != 0:
        raise AssertionError(f"{command} ended with {outcome.returncode}:\n{outcome.stdout}{outcome.stderr}")
    return outcome.stdout


class PackagesCase(unittest.TestCase):
    """Gives each test an empty folder, and cleans up what it starts."""

    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="folkmoot-")))

    def tarball(self, architecture="x86_64"):
        """Unpacks a tarball, and returns its prefix."""
        prefix = Path(tempfile.mkdtemp(dir=self.work))
        run("tar", "-xf", packaged(f"*-{architecture}-linux.tar.gz"), "--strip-components=1", "-C", prefix)
        return prefix

    def deb(self, architecture="x86_64"):
        """Unpacks a Debian package, and returns its prefix."""
        root = Path(tempfile.mkdtemp(dir=self.work))
        run("dpkg-deb", "--extract", packaged(f"*_{ARCHITECTURES[architecture]}.deb"), root)
        return root / "usr"

    def namespace(self):
        """Returns the name of a new network that has only loopback."""
        name = f"folkmoot-{secrets.token_hex(4)}"
        run("ip", "netns", "add", name)
        self.addCleanup(run, "ip", "netns", "delete", name)
        run("ip", "-n", name, "link", "set", "lo", "up")
        return name

    def start(self, namespace, *command, **options):
        """Starts a process in that network, until the test ends."""
        process = self.enterContext(subprocess.Popen(["ip", "netns", "exec", namespace, *command], **options))
        self.addCleanup(process.kill)
        return process
