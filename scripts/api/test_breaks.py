"""Shows that a break is accepted only with its words in the changelog of the next version."""

import unittest

from breaks import parse

CHANGELOG = "# Changelog\n\n## 2.0\n\n- `say` now\n  waits.\n\n## 1.0\n\n- `ack` is gone.\n"


class BreaksTest(unittest.TestCase):
    def test_announced_facts_are_accepted(self):
        self.assertEqual(parse("# why\n\n`say` now waits\n    one\n    two\n", CHANGELOG), {"one", "two"})

    def test_other_facts_are_refused(self):
        for listing in ("    one\n", "`say` is gone\n    one\n", "`ack` is gone\n    one\n"):
            with self.subTest(listing), self.assertRaisesRegex(ValueError, "`one`"):
                parse(listing, CHANGELOG)
