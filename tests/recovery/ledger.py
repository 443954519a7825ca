"""A client of keys, once-keys and a lock, which checks every answer against what one history has acknowledged."""

import copy
import random
from base64 import b64decode
from contextlib import suppress

from harness.launcher import Refused

KEYS = [f"key-{number}" for number in range(12)]


class Ledger:
    def __init__(self, seed):
        self.dice = random.Random(seed)
        self.era = "early"
        # What each key may hold: its last acknowledged value, and those of failed writes since. None means no key.
        self.possible = {key: {None} for key in KEYS}
        self.writes = []
        self.claims = 0
        self.won = set()
        self.token = ""

    def fork(self, era):
        """Returns the ledger of a history that continues this one. Its values begin with `era`."""
        forked = copy.deepcopy(self)
        forked.dice.seed(self.dice.random())
        forked.era = era
        forked.writes = []
        return forked

    def allow(self, other):
        """Accepts that the writes and claims of another fork may be part of this history."""
        self.claims = other.claims
        for key, value in other.writes:
            self.possible[key].add(value)

    def work(self, machines, steps):
        """Makes random requests at random members, any of which may be refused."""
        for _ in range(steps):
            (request,) = self.dice.choices([self.write, self.claim_next, self.claim_again, self.lock], [7, 1, 1, 1])
            with suppress(Refused):
                request(self.dice.choice(machines))

    def audit(self, machine):
        """Checks all that was acknowledged, and returns true if each kind of request succeeds."""
        for key in sorted(self.won):
            self.claim(machine, key)
        self.write(machine)
        self.lock(machine)
        return self.claim_next(machine) and self.check_keys(machine)

    def check_keys(self, machine):
        rows = machine.kv("GET", "key-?recurse")
        found = {row["Key"]: b64decode(row["Value"]).decode() for row in rows}
        for key, possible in self.possible.items():
            assert found.get(key) in possible, f"{key} is {found.get(key)} at {machine.label}, instead of {possible}"
        return True

    def write(self, machine):
        # The write would cover up a wrong value.
        self.check_keys(machine)
        key = self.dice.choice(KEYS)
        value = f"{self.era}-{len(self.writes)}" if self.dice.random() < 0.75 else None
        self.writes.append((key, value))
        self.possible[key].add(value)
        assert machine.kv("PUT" if value else "DELETE", key, value) is True, f"{machine.label} declines to write {key}"
        self.possible[key] = {value}

    def claim_next(self, machine):
        self.claims += 1
        return self.claim(machine, f"run-{self.claims}")

    def claim_again(self, machine):
        self.claim(machine, f"run-{self.dice.randint(0, self.claims)}")

    def claim(self, machine, key):
        with machine.connect() as ask:
            if not ask("once", key=key)["won"]:
                return False
            assert key not in self.won, f"{key} runs a second time, at {machine.label}"
            # Another history's withdrawal must not free the key in this one.
            if self.dice.random() < 0.2:
                ask("finish", withdraw=True)
            else:
                self.won.add(key)
                ask("finish", code=0)
            return True

    def lock(self, machine):
        with machine.connect() as ask:
            token = ask("lock", name="billing", no_wait=True)["fence"]
            assert token > self.token, f"the token {token} at {machine.label} follows {self.token}"
            self.token = token
            ask("release")
