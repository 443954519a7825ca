"""`scripts/checks/widths.py` fails on a long line, and says where it is."""

import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parent / "widths.py"


def check(files):
    with tempfile.TemporaryDirectory() as folder:
        for name, text in files.items():
            path = Path(folder, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
        return subprocess.run([SCRIPT, folder], capture_output=True, text=True, timeout=60)


class WidthsTest(unittest.TestCase):
    def test_only_table_rows_are_longer_than_100_columns(self):
        row = "|" + "x" * 100
        result = check({"docs/guide.md": "\n".join(["é" * 100, "x" * 101, row, "```", row, "```", row])})
        self.assertEqual(result.returncode, 1)
        places = [line.split(":")[0] for line in result.stdout.splitlines()]
        self.assertEqual(places, ["docs/guide.md, line 2", "docs/guide.md, line 5"])

    def test_hidden_and_built_documents_do_not_count(self):
        result = check({"README.md": "short", "target/a.md": "x" * 101, ".ci/b.md": "x" * 101, ".#c.md": "x" * 101})
        self.assertEqual((result.returncode, result.stdout), (0, ""))

    def test_finding_no_document_is_a_failure(self):
        self.assertEqual(check({}).returncode, 1)
