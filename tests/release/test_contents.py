"""What the packages hold beside the program, and the manual's recipes for installing them."""

import os
import re
import select
import shlex
import subprocess
from collections import Counter

from asking import Member
from dist import ARCHITECTURES, PackagesCase, attempt, examples, packaged, run
from hosts import PATIENCE, eventually


class Contents(PackagesCase):
    def test_the_checksums_cover_all_eight_packages(self):
        checked = run("sha256sum", "--check", "SHA256SUMS", cwd=packaged("SHA256SUMS").parent)
        self.assertEqual(len(checked.splitlines()), 8)

    def test_the_tarballs_recipe_leaves_existing_folders_alone(self):
        local = self.work / ".local"
        modes = {local: 0o700, local / "share": 0o700, local / "share/man": 0o750, self.work / "tools": 0o711}
        for folder, mode in modes.items():
            folder.mkdir(mode)
            os.chown(folder, 1000, 1000)
        (local / "bin").symlink_to(self.work / "tools")
        self.follow_recipe("tar -xf")
        for folder, mode in modes.items():
            self.assertEqual((folder.stat().st_mode & 0o7777, folder.stat().st_uid), (mode, 1000), folder)
        self.assertIn("folkmoot", run(self.work / "tools/folkmoot", "--version"))

    def test_the_tarballs_recipe_makes_a_missing_share_private(self):
        self.follow_recipe("tar -xf")
        self.assertEqual((self.work / ".local/share").stat().st_mode & 0o7777, 0o700)

    def test_every_relative_link_in_the_manual_resolves(self):
        for prefix in (self.tarball(), self.deb()):
            manual = prefix / "share/doc/folkmoot"
            links = [(page, link) for page in manual.rglob("*.md") for link in links_in(page)]
            self.assertGreater(len(links), 100)
            self.assertEqual([(str(page.relative_to(manual)), to) for page, to in links if not resolves(page, to)], [])

    def test_each_subcommand_has_a_man_page_with_all_of_its_help(self):
        prefix = self.deb()
        commands = [[word] for word in completions(prefix, "folkmoot ")]
        commands += [["secret", word] for word in completions(prefix, "folkmoot secret ") if word != "help"]
        for expected in (["status"], ["init"], ["check"], ["run"], ["secret", "new"]):
            self.assertIn(expected, commands)
        for words in [[], *commands]:
            with self.subTest(words):
                name = "-".join(["folkmoot", *words])
                page = attempt("man", "--warnings", "--manpath", prefix / "share/man", name, env=english(prefix))
                self.assertEqual((page.returncode, page.stderr), (0, ""))
                self.assertIn(" ".join(["folkmoot", *words]) if words != ["help"] else "SYNOPSIS", page.stdout)
                self.assertIn(f'"{name} - ', run("lexgrog", prefix / f"share/man/man1/{name}.1.gz"))
                text = run(prefix / "bin/folkmoot", *words, *([] if words == ["help"] else ["--help"]))
                missing = words_in(text) - words_in(page.stdout)
                self.assertLessEqual(set(missing), {"usage", "args", "flags"})

    def test_lintian_has_no_complaint(self):
        # The package is not in Debian's archive, so it has no bug to close.
        excused = "--suppress-tags=initial-upload-closes-no-bugs"
        debs = [packaged(f"*_{name}.deb") for name in ARCHITECTURES.values()]
        run("lintian", "--allow-root", "--fail-on=error,warning", excused, *debs)

    def test_the_debian_package_has_files_only_under_usr_and_etc(self):
        root = self.deb().parent
        self.assertEqual(sorted(os.listdir(root)), ["etc", "usr"])
        self.assertTrue((root / "usr/lib/systemd/system/folkmoot@.service").is_file())

    def test_the_python_readmes_first_example_runs_alone(self):
        network, programs = self.namespace(), self.work / "venv/bin"
        self.follow_recipe("python3 -m venv")
        example = examples("clients/python/README.md", "python")[0]
        bot = self.start(network, programs / "python", "-c", example, stdout=subprocess.PIPE, text=True)
        self.assertTrue(select.select([bot.stdout], [], [], PATIENCE)[0])
        _, *options = shlex.split(bot.stdout.readline().removeprefix("Join me: "))
        alice = Member("alice", "env", f"FOLKMOOT_CONTROL={self.work}/alice.sock", programs / "folkmoot")
        self.start(network, *alice.folkmoot, *options, "--headless")
        eventually("the bot has greeted", lambda: "Hi" in alice.confirmed())
        alice.run("say", "ping")
        eventually("the bot answers", lambda: "pong" in alice.confirmed())

    def follow_recipe(self, text):
        """Runs the first recipe of the guide that has this text, in a folder with all packages."""
        recipe = next(block for block in examples("docs/guide/install.md", "sh") if text in block)
        for package in packaged("SHA256SUMS").parent.iterdir():
            (self.work / package.name).symlink_to(package)
        shell = ["ip", "netns", "exec", self.namespace(), "bash", "-euc", recipe]
        run(*shell, cwd=self.work, env=os.environ | {"HOME": str(self.work)}, input="")


def english(prefix):
    return {"PATH": f"{prefix}/bin:/usr/bin:/bin", "LC_ALL": "C.UTF-8", "HOME": str(prefix), "MANWIDTH": "80"}


def completions(prefix, line):
    """Returns the words that fish offers there. The man pages are found in another way, from the help."""
    script = f"source {prefix}/share/fish/vendor_completions.d/folkmoot.fish; complete --do-complete '{line}'"
    offers = run("fish", "--no-config", "-c", script, env=english(prefix), cwd=prefix).splitlines()
    return [offer.split("\t")[0] for offer in offers if "\t" in offer]


def words_in(text):
    return Counter(re.findall(r"\w+", text.lower()))


def prose_of(page):
    return re.sub(r"^```.*?^```", "", page.read_text(), flags=re.DOTALL | re.MULTILINE)


def links_in(page):
    return re.findall(r"\]\((?!\w+:)([^)\s]+)\)", re.sub(r"`[^`]*`", "", prose_of(page)))


def resolves(page, link):
    path, _, anchor = link.partition("#")
    target = page.parent / path if path else page
    if not anchor or not target.exists():
        return target.exists()
    headings = re.findall(r"^#+ (.*)", prose_of(target), re.MULTILINE)
    return anchor in {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}
