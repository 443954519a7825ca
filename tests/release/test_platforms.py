"""The programs on the oldest glibc and the oldest arm64 processor that they are meant for."""

import os
import re
import sys
from pathlib import Path

from asking import Member, until_confirmed, until_leader
from dist import ARCHITECTURES, PackagesCase, packaged, run
from hosts import eventually

# That of a Raspberry Pi 3, which lacks the instructions that came after ARMv8.0.
QEMU = ("qemu-aarch64", "-cpu", "cortex-a53")


class Platforms(PackagesCase):
    def test_an_arm64_member_joins_x86_members_and_takes_the_lead_all_on_glibc_2_28(self):
        self.network, self.native = self.namespace(), self.tarball() / "bin/folkmoot"
        libraries = sysroot("x86_64") / "lib64"
        x86 = [libraries / "ld-2.28.so", "--library-path", libraries, self.native]
        arm = [*QEMU, "-L", sysroot("aarch64"), self.tarball("aarch64") / "bin/folkmoot"]
        run(*arm, "secret", "new", self.work / "secret")

        alice = self.member("alice", x86, "--port=8000", "--priority=2")
        until_leader([alice]).run("say", "from x86")
        bob = self.member("bob", x86, "--port=8001", "--leader=localhost:8000")
        pi = self.member("pi", arm, "--port=8002", "--leader=localhost:8000", "--priority=1")
        until_confirmed([alice, bob, pi], "from x86")
        eventually("all three vote", lambda: all(each.status().get("voters") == 3 for each in (alice, bob, pi)))
        for member in (alice, bob, pi):
            self.assertIn("/libc-2.28.so", Path(f"/proc/{member.process.pid}/maps").read_text())

        alice.process.kill()
        self.assertIs(until_leader([bob, pi]), pi)
        pi.run("say", "from arm64")
        until_confirmed([bob, pi], "from x86", "from arm64")

        # Each side checks the other's hashes, for which the two processors have different code.
        content = os.urandom(300_000)
        (self.work / "sent").write_bytes(content)
        bob.run("fetch", pi.run("send", self.work / "sent").split()[0], "--output", self.work / "fetched")
        self.assertEqual((self.work / "fetched").read_bytes(), content)

        before = pi.confirmed()
        for member in (bob, pi):
            member.process.terminate()
            self.assertEqual(member.process.wait(30), 0)
        pi = self.member("pi", arm, "--port=8002")
        eventually("it has kept its history", lambda: pi.confirmed() == before)

    def test_every_package_has_the_same_program_and_asks_for_glibc_2_28(self):
        for architecture, name in ARCHITECTURES.items():
            with self.subTest(architecture):
                depends = run("dpkg-deb", "--field", packaged(f"*_{name}.deb"), "Depends")
                self.assertEqual(re.findall(r"\blib[^,\n]+", depends), ["libc6 (>= 2.28)"])
                wheel = self.work / f"wheel-{architecture}"
                pip = [sys.executable, "-m", "pip", "install", "--no-index", "--only-binary=:all:", "--target", wheel]
                run(*pip, f"--platform=manylinux_2_28_{architecture}", packaged(f"*_{architecture}.whl"))
                prefixes = [self.tarball(architecture), self.deb(architecture), wheel, self.image(architecture) / "usr"]
                self.assertEqual(len({(prefix / "bin/folkmoot").read_bytes() for prefix in prefixes}), 1)

    def test_the_arm64_image_has_what_its_programs_need(self):
        root = self.image("aarch64")
        described = run("skopeo", "inspect", f"oci-archive:{packaged('*-aarch64-image.tar')}:latest")
        self.assertIn('"Architecture": "arm64"', described)
        self.assertIn("folkmoot", run(*QEMU, "-L", root, root / "usr/bin/folkmoot", "--version"))
        self.assertIn("tini", run(*QEMU, "-L", root, root / "usr/bin/tini", "--version"))
        self.assertEqual(run(*QEMU, "-L", root, root / "bin/sh", "-c", "echo $((6 * 7))"), "42\n")

    def test_the_arm64_program_can_be_loaded_with_larger_pages(self):
        # A Raspberry Pi 5 has pages of 16 KiB, and RHEL 8 of 64 KiB.
        headers = run("readelf", "--program-headers", "--wide", self.tarball("aarch64") / "bin/folkmoot")
        self.assertEqual(set(re.findall(r"LOAD .* (\S+)\n", headers)), {"0x10000"})

    def member(self, name, program, *options):
        """Starts a member. Its subcommands run the same program, in the same way."""
        control = f"FOLKMOOT_CONTROL={self.work}/{name}.sock"
        member = Member(name, "env", control, *program)
        # An emulator on a busy machine can be silent for longer than the default.
        options += ("--headless", f"--name={name}", f"--data-dir={name}", "--secret-file=secret", "--timeout=3s")
        member.process = self.start(self.network, *member.folkmoot, *options, cwd=self.work)
        return member

    def image(self, architecture):
        """Unpacks an image with a tool that knows only the OCI's format, and returns its root."""
        layout, bundle = self.work / f"layout-{architecture}", self.work / f"bundle-{architecture}"
        layout.mkdir()
        run("tar", "-xf", packaged(f"*-{architecture}-image.tar"), "-C", layout)
        run("umoci", "unpack", "--image", f"{layout}:latest", bundle)
        return bundle / "rootfs"


def sysroot(architecture):
    """Returns a system with glibc 2.28. MESH_SYSROOTS has conda-forge's sysroot_linux-64 and sysroot_linux-aarch64."""
    return Path(os.environ["MESH_SYSROOTS"]) / f"{architecture}-conda-linux-gnu/sysroot"
