"""`scripts/manual` builds a site in which every link works, and fails if one does not or if a page is left out."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[1] / "manual"

FRONT_PAGE = """# Manual

## All pages

| Topic | Pages |
| --- | --- |
| Starting | [Overview](../README.md), [jobs](guide/jobs.md) |
| Releases | [Changelog](../CHANGELOG.md), [upgrades](upgrades) |
"""

FILES = {
    "README.md": "# Folkmoot\n\n## Try `it`\n\n[Manual](docs/README.md), [licence](LICENSE), [Rust](https://rustup.rs)",
    "CHANGELOG.md": "# Changelog",
    "LICENSE": "Free of charge",
    "docs/README.md": FRONT_PAGE,
    "docs/guide/jobs.md": "# Jobs\n\n[Try](../../README.md#try-it) --voters ![Ring](../ring.svg)",
    "docs/ring.svg": "<svg/>",
    "docs/upgrades/0.1.9.md": "# To nine",
    "docs/upgrades/0.1.10.md": "# To ten\n\nzebra",
    "examples/job/run.sh": "echo '```' [a](b) giraffe",
}


@unittest.skipUnless(shutil.which("mdbook") or os.environ.get("MESH_REQUIRE_TOOLS") == "1", "mdbook is missing")
class ManualTest(unittest.TestCase):
    def build(self, changes):
        """Returns the faults that the script prints, and checks that its exit status agrees."""
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.site = Path(folder.name, "target/manual")
        for name, text in (FILES | changes).items():
            path = Path(folder.name, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
        result = subprocess.run([SCRIPT, folder.name], capture_output=True, text=True, timeout=60)
        faults = result.stdout.splitlines()[:-1]
        self.assertEqual((result.returncode, result.stderr), (1 if faults else 0, ""))
        return faults

    def assert_fault(self, changes, words):
        faults = self.build(changes)
        self.assertTrue(any(words in fault for fault in faults), faults)

    def read(self, pattern):
        [file] = self.site.glob(pattern)
        return file.read_text(encoding="utf-8")

    def test_the_navigation_follows_the_table_and_a_folder_stands_for_its_pages(self):
        self.assertEqual(self.build({}), [])
        self.assertRegex(self.read("toc.html"), "(?s)Starting.*Overview.*Jobs.*Releases.*Upgrades.*To nine.*To ten")
        self.assertIn("zebra", self.read("searchindex*.js"))
        self.assertIn("--voters", self.read("docs/guide/jobs.html"))

    def test_a_linked_folder_and_its_files_become_pages_that_the_search_leaves_out(self):
        self.assertEqual(self.build({"docs/guide/jobs.md": "# Jobs\n\n[`job`](../../examples/job)"}), [])
        self.assertIn("[a](b) giraffe", self.read("files/examples/job/run.sh.html"))
        self.assertNotIn("giraff", self.read("searchindex*.js"))

    def test_what_looks_like_a_link_in_code_stays_as_it_is(self):
        link = "[a](../../LICENSE)"
        self.assertEqual(self.build({"docs/guide/jobs.md": f"# Jobs\n\n`{link}`\n\n```text\n`\n{link}\n```\n"}), [])
        self.assertEqual(self.read("docs/guide/jobs.html").count(link), 2)

    def test_a_broken_link_is_a_failure(self):
        for link, words in {
            "[a](gone.md)": "docs/guide/jobs.html: gone.html leads to no file",
            "![a](gone.png)": "gone.png leads to no file",
            f"[a]({SCRIPT})": "leads to no file",
            "[a](#gone)": "#gone leads to no heading",
            "[a](../../README.md#gone)": "README.html#gone leads to no heading",
            "![a](https://example.org/a.png)": "from the network",
        }.items():
            with self.subTest(link):
                self.assert_fault({"docs/guide/jobs.md": f"# Jobs\n\n{link}"}, words)

    def test_a_page_outside_the_contents_is_a_failure_even_if_another_links_to_it(self):
        changes = {"docs/guide/locks.md": "# Locks", "docs/guide/jobs.md": "# Jobs\n\n[Locks](locks.md)"}
        self.assert_fault(changes, "docs/guide/locks.md is not in the table of contents")

    def test_a_mistake_in_the_contents_is_a_failure(self):
        self.assert_fault({"docs/README.md": FRONT_PAGE + "| More | [Gone](gone.md) |"}, "docs/gone.md, which is no")
        self.assert_fault({"docs/README.md": FRONT_PAGE + "| More | [Jobs](guide/jobs.md) |"}, "jobs.md twice")
