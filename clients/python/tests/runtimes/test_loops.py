"""All the client's tests, under each event loop. `scripts/check python` runs this folder."""

import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from itertools import product
from pathlib import Path

from checkout import environment

RUNTIMES = ["asyncio", "uvloop", "gevent"]

# The tests mostly wait for leases, so the suite runs in this many parts side by side.
PARTS = 2

# Python only warns if sitecustomize fails, so this checks the runtime. The omitted test needs an installed wheel.
SUITE = f"""
import asyncio, os, sys, unittest, test_client, test_listeners, test_restarts, test_rooms
with asyncio.Runner() as runner:
    assert os.environ["TEST_RUNTIME"] in type(runner.get_loop()).__module__ + os.fork.__module__
del test_client.ClientTest.test_the_package_carries_its_own_version_of_the_program
cases = [
    test_client.ClientTest,
    test_listeners.ListenerTest,
    test_restarts.RestartTest,
    test_restarts.ProtocolTest,
    test_rooms.RoomsTest,
]
names = [test.id() for case in cases for test in unittest.TestLoader().loadTestsFromTestCase(case)]
unittest.main("__main__", names[int(sys.argv.pop()) :: {PARTS}], verbosity=2)
"""


def run_suite(runtime, part):
    with tempfile.TemporaryDirectory() as home, tempfile.TemporaryFile("w+") as log:
        variables = environment(Path(home), TEST_RUNTIME=runtime)
        code = subprocess.call([sys.executable, "-c", SUITE, str(part)], env=variables, stderr=log)
        log.seek(0)
        return code, log.read()


class LoopTest(unittest.TestCase):
    def test_the_client_passes_its_tests_under_each_loop(self):
        with ThreadPoolExecutor(len(RUNTIMES) * PARTS) as pool:
            runs = {case: pool.submit(run_suite, *case) for case in product(RUNTIMES, range(PARTS))}
        for case, run in runs.items():
            with self.subTest(case):
                code, log = run.result()
                self.assertEqual(code, 0, log)
                self.assertNotIn("Ran 0 tests", log)
