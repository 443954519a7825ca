"""Shows that python_api.py reports each kind of break, and accepts compatible changes."""

import tempfile
import unittest
from pathlib import Path

from python_api import Fact, facts

EXPORTS = """
from ._inner import *
__all__ = ["Failure", "Member", "Option", "start"]
"""

RELEASED = """
from contextlib import asynccontextmanager
Option = str | None
class Failure(ValueError):
    def __init__(self, message: str) -> None:
        self.code = 1
class Member:
    async def ask(self, command: str, /, last: int = 20, *, to: str = "", **fields: object) -> bool: ...
    def _helper(self) -> None: ...
@asynccontextmanager
async def start(name: str) -> list[Member]:
    yield
"""

BREAKS = [
    (', "start"', ""),
    ("str | None", "str"),
    ("(ValueError)", "(Exception)"),
    ("self.code", "self.reason"),
    ("message: str", "message: str, code: int"),
    ("async def ask", "def ask"),
    ("def ask", "def request"),
    ("command: str", "command: bytes"),
    ("last:", "count:"),
    ("= 20", "= 10"),
    ("/, last", "/, first: int = 0, last"),
    ("last: int = 20, *,", "*, last: int = 20,"),
    ('to: str = ""', "to: str"),
    (", **fields: object", ""),
    ("-> bool", "-> int"),
    ("@asynccontextmanager", ""),
]

COMPATIBLE = [
    ("_inner", "_moved"),
    ("_helper", "more"),
    ("command:", "verb:"),
    ("name: str", "name: str, port: int = 0"),
    ("20, *,", "20,"),
]


def facts_after(old: str, new: str) -> set[Fact]:
    with tempfile.TemporaryDirectory() as folder:
        for name, source in [("__init__.py", EXPORTS), ("_inner.py", RELEASED)]:
            Path(folder, name.replace(old, new)).write_text(source.replace(old, new))
        return facts(Path(folder))


class PythonApi(unittest.TestCase):
    def test_breaks_and_nothing_else_lose_facts(self) -> None:
        released = facts_after("", "")
        for change in BREAKS + COMPATIBLE:
            with self.subTest(change):
                self.assertIn(change[0], EXPORTS + RELEASED)
                lost = released - facts_after(*change)
                self.assertEqual(bool(lost), change in BREAKS, lost)


if __name__ == "__main__":
    unittest.main()
