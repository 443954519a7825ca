"""The scripts explain themselves, and refuse mistaken options, before they build anything."""

import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parents[1]

# Only cargo and other scripts run these.
INTERNAL = {"packages/base", "packages/build", "structure"}

MODULES = [
    "--access",
    "--alerts",
    "--chat",
    "--commands",
    "--consul",
    "--erasure",
    "--hall",
    "--https",
    "--instructions",
    "--merge",
    "--networks",
    "--services",
    "--slow",
    "--soak",
    "--unconfirmed",
]

BUILDING = "cargo would build now"

CARGO = f"""#!/bin/sh
if [ "$1" = metadata ]; then exec echo '{{"target_directory": "'"$0.target"'"}}'; fi
echo {BUILDING} >&2
exit 1
"""


class HelpTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        # `bench --instructions` looks for valgrind before it builds.
        for name, script in {"cargo": CARGO, "valgrind": "#!/bin/sh\nexit 1\n"}.items():
            program = Path(folder.name, name)
            program.write_text(script)
            program.chmod(0o755)
        self.environment = {"PATH": f"{folder.name}:{os.environ['PATH']}", "PYTHONDONTWRITEBYTECODE": "1"}

    def run_script(self, name, line):
        streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        return subprocess.run([SCRIPTS / name, *line.split()], env=self.environment, text=True, timeout=60, **streams)

    def test_every_script_answers_help_without_building(self):
        paths = [*SCRIPTS.glob("*"), *SCRIPTS.glob("*/*")]
        names = {str(path.relative_to(SCRIPTS)) for path in paths if path.is_file() and os.access(path, os.X_OK)}
        self.assertIn("bench", names)
        self.assertIn("checks/circles", names)
        for name in names - INTERNAL:
            with self.subTest(name):
                output = self.run_script(name, "--help").stdout
                self.assertNotIn(BUILDING, output)
                self.assertNotIn("Traceback", output)
                self.assertIn(Path(name).name, output)

    def test_every_benchmark_answers_help_without_building(self):
        for line in ("-h", "--runs 3 --help", "--scenarios --help", *(f"{module} --help" for module in MODULES)):
            with self.subTest(line):
                result = self.run_script("bench", line)
                self.assertEqual(result.returncode, 0, result.stdout)
                self.assertIn("usage: scripts/bench", result.stdout)

    def test_bench_names_a_mistake_without_building(self):
        mistakes = ["--quik", "fast", "--runs", "--runs 0", "--runs x", "--largest 201", "--only fun", "--json --chat"]
        mistakes += ["--against /no/file", "--json --scenarios", "--chat many", "--services --build /no/folder"]
        mistakes += ["--members 30", "--only growth --members 201"]
        mistakes += [f"--instructions {rest}" for rest in ("fun", "--release no-such-commit", "--build /no/file")]
        for line in (*mistakes, *(f"{module} --quik" for module in MODULES)):
            with self.subTest(line):
                result = self.run_script("bench", line)
                self.assertEqual(result.returncode, 2, result.stdout)
                self.assertIn(line.split()[-1], result.stdout.splitlines()[-1])

    def test_bench_lists_each_option_once_and_accepts_it(self):
        options = re.findall(r"^  (--\w+)(?: ([A-Z]+))?", self.run_script("bench", "--help").stdout, re.MULTILINE)
        self.assertIn(("--omnipaxos", ""), options)
        self.assertCountEqual(options, set(options))
        values = {"": "", "N": "9", "ROWS": "growth", "PROGRAM": "/bin/sh"}
        for option, value in set(options) - {("--help", "")}:
            with self.subTest(option):
                rest = {"--members": "--only growth", "--instructions": "--build /bin/sh"}.get(option, "")
                self.assertIn(BUILDING, self.run_script("bench", f"{option} {values[value]} {rest}").stdout)
